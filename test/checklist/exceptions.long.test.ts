// An exception at a random call of every route and background job, on three members: no member stops, the states
// stay equal, and another client loses nothing.

import { SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { TestMembers } from '@queen-ts/cluster/testing';
import { dump, FEATURES, pushCommand } from '@queen-ts/engine/testing';
import { CALLER_CIPHERS, memberSender } from '@queen-ts/server/testing';
import { afterAll, expect, test } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { createData, READS, WRITES } from './every-route.ts';
import { ExceptionInjector } from './exception-injector.ts';

const injector = await ExceptionInjector.install();
afterAll(() => injector.uninstall());

/** The trials of each route, in each of its scopes. */
const TRIALS = caseCount(10);

/** Parsing, queries and rendering run outside the engine's methods. */
const ROUTE_SCOPES = [(scopes) => scopes.length === 0, (scopes) => scopes[0] === 'plan'];

async function startScene() {
  const cluster = await TestMembers.start({}, {}, CALLER_CIPHERS);
  cluster.internalErrors = [];
  let [senders, term] = [[], 0];
  const connect = () => {
    senders = [cluster.leader, cluster.followers[0]].map((it) => memberSender(cluster, it));
    term = cluster.leader.local.raftStatus.term;
  };
  connect();
  let [tenants, pushed] = [0, 0];
  return {
    cluster,
    /** A sender for a new tenant, in turn through the leader and a follower. */
    newTenant() {
      tenants += 1;
      const tenant = `aaaaaaaa-0000-4000-8000-${String(tenants).padStart(12, '0')}`;
      const submit = (command) => {
        const options = { deadlineUs: cluster.time.monotonicUs() + 1e7 };
        return cluster.finish(
          cluster.followers[0].broker.submit({ ...command, access: { tenant } }, options),
          10_000,
        );
      };
      return { send: (call) => senders[tenants % 2]({ tenant }, call), submit };
    },
    /** Restarts all members 40 days later, when everything has expired. */
    async skipAhead() {
      cluster.time.wallOffsetUs += 40 * 86_400e6;
      await cluster.restartTogether([1, 2, 3]);
      connect();
    },
    /** Checks the cluster after a trial. */
    async verify() {
      const why = injector.thrown?.stack;
      const items = [{ queue: 'bystander', payload: (pushed += 1) }];
      expect((await senders[1]({}, ['POST', '/push', { items }])).status, why).toBe(201);
      const path = `/pop/queue/bystander?consumerGroup=g${pushed}&batch=1000&wait=false&autoAck=true`;
      const { messages } = JSON.parse((await senders[0]({}, ['GET', path])).text);
      expect(
        messages.map(({ data }) => data),
        why,
      ).toEqual(Array.from({ length: pushed }, (_, i) => i + 1));
      await cluster.time.pass(2000);
      expect([cluster.failures, cluster.leader.local.raftStatus.term], why).toEqual([[], term]);
      const reported = cluster.internalErrors.splice(0).map(({ error }) => error);
      expect(reported, why).toEqual(injector.thrown ? [injector.thrown] : []);
      const [first, ...others] = [...cluster.members.values()].map(({ local: { replica } }) => [
        replica.engine.digest(),
        dump(replica.engine),
      ]);
      expect(others, why).toEqual([first, first]);
    },
  };
}

/** Counts the calls of one undisturbed trial, and then throws at random ones. Returns how often it threw. */
async function runTrials(scene, isCounted, { count, seed, prepare }) {
  const rng = new SeededRng(testSeed() + seed);
  let [calls, thrown] = [Infinity, 0];
  for (let trial = 0; trial <= count && calls > 0; trial += 1) {
    const { act, check } = await prepare(scene.newTenant());
    injector.arm(trial === 0 ? Infinity : rng.u32() % calls, isCounted);
    const result = await act().finally(() => injector.disarm());
    if (trial === 0) calls = injector.count;
    if (injector.thrown !== undefined) thrown += 1;
    await check(result);
    await scene.verify();
  }
  return thrown;
}

test.for([...WRITES, ...READS].map((it, seed) => ({ ...it, seed })))(
  'an exception in $name costs that request',
  async ({ callOf, seed }) => {
    const scene = await startScene();
    const prepare = async ({ send }) => {
      const call = callOf(await createData(send));
      const check = ({ status, text }) => {
        if (injector.thrown === undefined) expect(status).toBeLessThan(500);
        // The acks of a request stand when the pop that follows them fails.
        else if (status === 200)
          expect(JSON.parse(text).popError?.code, injector.thrown.stack).toBe('internal');
        else expect(status, injector.thrown.stack).toBe(500);
      };
      return { act: () => send(call), check };
    };
    for (const scope of ROUTE_SCOPES)
      await runTrials(scene, scope, { count: TRIALS, seed, prepare });
  },
);

/** Commands that only the Kafka port sends, in an order in which they succeed. */
function kafkaCommands({ hashKey }) {
  const member = { kind: 'kafkaGroup', group: 'g', memberId: 'm', generation: 1 };
  const push = pushCommand([{ queue: 't', partition: 'key' }], { idBase: [1, 2, 3, 4], hashKey });
  const topic = { queue: 't', queueId: [1, 2, 3, 4], options: { kafkaPartitions: 1 }, configs: [] };
  const client = { isNew: true, clientId: 'c', clientHost: 'h', topics: ['t'], membersMax: 9 };
  const times = { sessionTimeoutMs: 6000, rebalanceTimeoutMs: 6000, joinDelayMs: 0 };
  const protocols = [{ name: 'range', metadata: new Uint8Array(1) }];
  return [
    { kind: 'configureTopic', action: 'create', ...topic },
    { kind: 'initProducer' },
    {
      kind: 'kafkaTransaction',
      op: 'init',
      transactionalId: 'x',
      producerId: -1,
      producerEpoch: -1,
      timeoutMs: 1000,
    },
    { kind: 'produce', batches: [{ push, lane: 0, producer: { id: 1, epoch: 0, sequence: 0 } }] },
    { ...member, op: 'join', protocolType: 'consumer', protocols, ...client, ...times },
    { ...member, op: 'sync', assignments: [{ memberId: 'm', assignment: new Uint8Array(1) }] },
    { kind: 'trimLanes', queue: 't', lanes: [{ lane: 0, offset: 1 }] },
  ];
}

test('an exception in a command of the Kafka port costs that command', async () => {
  const scene = await startScene();
  const prepare = ({ submit }) => ({
    async act() {
      const codes = [];
      for (const command of kafkaCommands(scene.cluster.leader.broker))
        await submit(command).catch(({ code }) => codes.push(code));
      return codes;
    },
    check: (codes) => expect(codes).toEqual(injector.thrown ? ['internal'] : []),
  });
  const count = 10 * TRIALS;
  expect(await runTrials(scene, ROUTE_SCOPES[1], { count, seed: 0, prepare })).toBeGreaterThan(0);
});

const JOBS = [
  ...new Set(FEATURES.flatMap(({ background = [] }) => background.map(({ job }) => job))),
  'queue removal',
  'retention',
  'topic cleanup',
  'key cleanup',
  'partition cleanup',
  'delivery sweep',
  'openCycle',
  'advanceTo',
  'drainSignals',
  'closeCycle',
];

/** Gives every job something to do 40 days later. */
async function createDueWork({ send, submit }, broker) {
  const { leased } = await createData(send);
  for (const command of kafkaCommands(broker)) await submit(command);
  const configs = [
    ['cleanup.policy', 'compact'],
    ['delete.retention.ms', '1'],
  ];
  await submit({ ...kafkaCommands(broker)[0], queue: 'c', queueId: [5, 6, 7, 8], configs });
  const options = { retentionEnabled: true, retentionSeconds: 9000, dlqRetentionSeconds: 9000 };
  const failed = { ...leased, consumerGroup: 'g', status: 'failed', error: 'kept as a note' };
  for (const call of [
    ['POST', '/configure', { queue: 'orders', options }],
    ['POST', '/ack', failed],
    [
      'POST',
      '/push',
      { items: [{ queue: 'c', payload: null, headers: { 'kafka.value': 'null' } }] },
    ],
    ['POST', '/consumer-groups/w/queues/jobs/partitions/waiting/pause', { durationMs: 1e8 }],
    ['POST', '/pools/llm/keys/timed/pause', { durationMs: 1e8 }],
    ['POST', '/push', { items: [{ queue: 'jobs', payload: 1, priority: 1 }] }],
    ['DELETE', '/resources/queues/t/partitions/key'],
    ['PUT', '/consumer-groups/r/queues/orders/limits', { partitionRate: { count: 1, perMs: 1e6 } }],
    ['GET', '/pop/queue/orders?consumerGroup=r&wait=false'],
    ['POST', '/push/delayed', { items: [{ queue: 'later', payload: 1, delayMs: 1e9 }] }],
    ['PUT', '/schedules/once', { queue: 'later', everyMs: 30 * 86_400e3, payload: 2 }],
  ]) {
    const { status, text } = await send(call);
    expect(status, text).toBeLessThan(300);
  }
}

test.for(JOBS)('an exception in %s delays only that work', async (job) => {
  const scene = await startScene();
  const prepare = async (tenant) => {
    await createDueWork(tenant, scene.cluster.leader.broker);
    if (job === 'routing') {
      await tenant.send(['POST', '/configure', { queue: 'later', options: {} }]);
      await tenant.send(['POST', '/configure', { queue: 'copy', options: { from: 'later' } }]);
    }
    return {
      async act() {
        await scene.skipAhead();
        await tenant.send(['DELETE', '/resources/queues/orders']);
        await scene.cluster.time.pass(30e6);
      },
      async check() {
        const { text } = await tenant.send([
          'GET',
          '/pop/queue/later?wait=false&batch=9&partitions=9',
        ]);
        expect(
          JSON.parse(text)
            .messages.map(({ data }) => data)
            .toSorted((a, b) => a - b),
        ).toEqual([1, 2]);
        expect(scene.cluster.leader.local.replica.engine.state.deletedQueues).toEqual([]);
      },
    };
  };
  const trials = { count: TRIALS + 1, seed: 0, prepare };
  expect(await runTrials(scene, (scopes) => scopes.includes(job), trials)).toBeGreaterThan(0);
});
