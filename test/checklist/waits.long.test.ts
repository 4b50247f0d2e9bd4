// SIGTERM ends every request that waits, with the response that it gets when its time is over.

import { buildDocument } from '@queen-ts/server';
import { expect, onTestFinished, test } from 'vitest';
import { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';
import type { MemberProcess } from '../e2e/cluster/harness/member-process.ts';
import { JOIN, MembershipRoutes } from '../e2e/cluster/harness/membership.ts';
import { BrokerProcess } from '../support/broker-process.ts';

const SHORT_MS = 300;
const LONG_MS = 30_000;

/** Less than a member gives its open requests before it fails them. */
const STOP_MS_MAX = 3500;

type Wait = (ms: number) => readonly [path: string, body?: object];

const pop =
  (path: string): Wait =>
  (ms) => [`${path}wait=true&timeout=${ms}`];

/** By operation. A stream has no time limit, so its short form is the one that does not wait. */
const WAITS: Readonly<Record<string, readonly Wait[]>> = {
  popQueue: [pop('/pop/queue/idle?')],
  popPartition: [pop('/pop/queue/idle/partition/p?')],
  popLabels: [pop('/pop?namespace=none&')],
  ephemeralPop: [pop('/ephemeral/pop?queue=idle&'), pop('/ephemeral/pop?queue=idle&partition=p&')],
  fetch: [(ms) => ['/fetch', { entries: [{ queue: 'idle', offset: 0 }], maxWaitMs: ms }]],
  feed: [(ms) => ['/feed', { queues: ['idle'], maxWaitMs: ms }]],
  getJob: [pop('/jobs/open?')],
  readJobs: [
    (timeout) => ['/jobs/read', { ids: ['open'], wait: true, timeout }],
    (timeout) => [
      '/jobs/read',
      { ids: ['open'], wait: true, timeout, subscription: `subscription-${timeout}` },
    ],
  ],
  watch: [(ms) => [`/watch/queue/idle/partition/p?wait=${ms === LONG_MS}`]],
  watchJob: [(ms) => [`/jobs/open/watch?wait=${ms === LONG_MS}`]],
};

const CHANGES = 'ends as the addition of a learner does, which has a test below';

const EXEMPT: Readonly<Record<string, string>> = {
  ackLeases: 'shares the parameters of a pop, and never waits',
  declareTask: 'only stores the wait of a debounce',
  addLearner: CHANGES,
  promote: CHANGES,
  setVoters: CHANGES,
  removeMember: CHANGES,
  transferLeadership: CHANGES,
};

test('every route with a parameter for waiting is tried', () => {
  const document = buildDocument();
  const namesIn = (part: unknown): string => JSON.stringify(part ?? {});
  const ids = Object.values(document.paths)
    .flatMap((methods) => Object.values(methods))
    .filter(({ parameters, requestBody }) => {
      const [, body = ''] = /#\/components\/schemas\/(\w+)/.exec(namesIn(requestBody)) ?? [];
      const names = namesIn([parameters, requestBody, document.components.schemas[body]]);
      return /"name":"(wait|timeout)\w*"|"(wait|maxWaitMs|timeout)(Ms)?":\{/.test(names);
    })
    .map(({ operationId }) => operationId);
  expect(ids.toSorted()).toEqual(Object.keys({ ...WAITS, ...EXEMPT }).toSorted());
});

async function startAlone(workers: string): Promise<BrokerProcess> {
  const broker = await BrokerProcess.launch({ env: { QUEEN_HTTP_WORKERS: workers } });
  onTestFinished(() => broker.dispose());
  return broker;
}

async function found(workers: string): Promise<MemberCluster> {
  const environment = { QUEEN_HTTP_WORKERS: workers };
  const cluster = await MemberCluster.found({ size: 1, hasSpare: true, environment });
  onTestFinished(() => cluster.dispose());
  return cluster;
}

async function startFollower(workers: string): Promise<MemberProcess> {
  const cluster = await found(workers);
  const { process: follower, place } = cluster.spare!;
  await follower.start(JOIN);
  await new MembershipRoutes(cluster.member(1).client, 60_000).addLearner(place);
  await follower.healthy();
  return follower;
}

/** The status and the body, without times and log positions. Of a stream, only the status. */
async function send(url: string, [path, body]: ReturnType<Wait>): Promise<string> {
  const init = body && { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`${url}/api/v1${path}`, init);
  const isStream = response.headers.get('content-type')?.startsWith('text/event-stream');
  const text = await (isStream ? response.text().catch(() => '') : response.text());
  const shown = isStream ? '' : text.replaceAll(/"(resolvedTs|next|applied)":[^,]+/g, '');
  return `${path.replace(/(timeout|wait)=.*/, '')} ${response.status} ${shown}`;
}

async function expectQuickStop(node: BrokerProcess | MemberProcess): Promise<void> {
  const signalledMs = performance.now();
  expect((await node.terminate()).code).toBe(0);
  expect.soft(performance.now() - signalledMs).toBeLessThan(STOP_MS_MAX);
}

test.for([
  { where: 'a single node with workers', start: () => startAlone('2') },
  { where: 'a leader', start: async () => (await found('0')).member(1) },
  { where: 'a follower with workers', start: () => startFollower('2') },
])('SIGTERM ends all waits at $where', async ({ start }) => {
  const node = await start();
  await node.client.configure('idle', {});
  await node.client.post('/api/v1/jobs', { jobs: [{ queue: 'jobs', id: 'open', payload: 1 }] });
  const sendAll = (ms: number): Promise<string[]> =>
    Promise.all(
      Object.values(WAITS)
        .flat()
        .map((wait) => send(node.url, wait(ms))),
    );
  const interrupted = sendAll(LONG_MS);
  const timedOut = await sendAll(SHORT_MS);
  for (const response of timedOut) expect(response).toMatch(/^\S+ 20[04] /);
  await expectQuickStop(node);
  expect(await interrupted).toEqual(timedOut);
});

test('SIGTERM ends the wait for a change of the membership, whose outcome stays open', async () => {
  const cluster = await found('2');
  const node = cluster.member(1);
  const { id, raft, http } = cluster.spare!.place;
  const addAbsent = (ms: number): Promise<string> =>
    send(node.url, [`/system/raft/membership/learners?timeoutMs=${ms}`, { id, raft, http }]);
  const interrupted = addAbsent(LONG_MS);
  await addAbsent(SHORT_MS);
  await expectQuickStop(node);
  expect(await interrupted).toMatch(/ 504 .*"code":"timeout"/);
});
