// Three members whose wall clocks are wrong and get corrected, on virtual time.

import { randomBelow, SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { TestMembers } from '@queen-ts/cluster/testing';
import { expect, test } from 'vitest';
import { createLog } from '../../logging/log.ts';
import { memberEdge, memberSender } from '../../testing/callers.ts';
import { ClockWatch } from './clock-watch.ts';

const SECOND_US = 1_000_000;
const HOUR_US = 3600 * SECOND_US;
const DAY_US = 24 * HOUR_US;
const IDS = [1, 2, 3];

async function startCluster() {
  const cluster = await TestMembers.start();
  const lines: string[] = [];
  const sink = { write: (line) => void lines.push(JSON.parse(line).msg) };
  const log = createLog({ logLevel: 'info', logJson: true, nodeId: 1 }, sink);
  const watches = new Map();
  const senders = new Map();
  const attach = (id) => {
    const watch = new ClockWatch({ ...memberEdge(cluster, cluster.member(id)), log });
    watches.set(id, watch);
    senders.set(id, memberSender(cluster, cluster.member(id)));
    watch.start(cluster.time);
  };
  IDS.forEach(attach);
  const leaderId = () => cluster.leader.broker.status().nodeId;
  const ask = async (...call) => {
    const { text } = await senders.get((leaderId() % 3) + 1)({}, call);
    return JSON.parse(text || 'null');
  };
  return {
    cluster,
    lines,
    leaderId,
    ask,
    pass: (seconds) => cluster.time.pass(seconds * SECOND_US),
    setWall: (errorUs, ids = IDS) => ids.forEach((id) => cluster.wallErrorsUs.set(id, errorUs)),
    /** Restarts members at the same moment, from their checkpoints if they have one. */
    async restart(ids) {
      for (const id of ids) watches.get(id).stop();
      await cluster.restartTogether(ids);
      ids.forEach(attach);
    },
    push: async (queue, transactionId) =>
      (await ask('POST', '/push', { items: [{ queue, transactionId, payload: 1 }] }))[0],
    pop: async (queue, query = '') =>
      (await ask('GET', `/pop/queue/${queue}?wait=false&batch=100${query}`))?.messages ?? [],
    /** How far a date is from the leader's wall clock, in seconds. */
    secondsAhead: (date) =>
      (Date.parse(date) * 1000 - cluster.clockOf(leaderId()).wallUs()) / SECOND_US,
  };
}

/** Starts one of everything that ends after `seconds`. Returns a function that names those that have ended. */
async function startDeadlines({ ask, push, pop }, seconds) {
  const configure = (queue, options) => ask('POST', '/configure', { queue, options });
  await configure('lease', { leaseTime: seconds });
  await configure('delay', { delayedProcessing: seconds });
  await configure('dedup', { dedupWindowSeconds: seconds });
  await configure('backoff', { backoffMs: [seconds * 1000] });
  await configure('retention', { retentionEnabled: true, retentionSeconds: seconds });
  await ask('PUT', '/consumer-groups/w/queues/lease/mode', {
    mode: 'pop',
    options: { invisibleMs: seconds * 1000 },
  });
  for (const queue of ['lease', 'delay', 'dedup', 'backoff', 'retention']) await push(queue, 'm');
  expect([...(await pop('lease')), ...(await pop('lease', '&consumerGroup=w'))]).toHaveLength(2);
  await ask('POST', '/ack', { ...(await pop('backoff'))[0], status: 'failed' });
  const timer = { queue: 'timer', timerKey: 'k', delayMs: seconds * 1000, payload: 'MQ==' };
  await ask('POST', '/timers', [{ op: 'schedule', ...timer }]);
  await ask('PUT', '/kv/n/k', { value: 1, ttlSeconds: seconds });
  await ask('POST', '/locks', [{ op: 'acquire', name: 'l', ttlSeconds: seconds }]);
  return async () => ({
    lease: (await pop('lease')).length > 0,
    receipt: (await pop('lease', '&consumerGroup=w')).length > 0,
    delay: (await pop('delay')).length > 0,
    backoff: (await pop('backoff')).length > 0,
    timer: (await pop('timer')).length > 0,
    dedup: (await push('dedup', 'm')).status === 'queued',
    retention: (await ask('GET', '/resources/queues/retention')).totals.total === 0,
    kv: !(await ask('GET', '/kv/n/k')).found,
    lock: !(await ask('POST', '/locks', [{ op: 'get', name: 'l' }])).results[0].held,
  });
}

const those = (states, hasEnded) => Object.keys(states).filter((key) => states[key] === hasEnded);

test('a clock that was behind is caught up, and a restart after that ends nothing early @slow', async () => {
  const it = await startCluster();
  const ended = await startDeadlines(it, 60);
  it.setWall(2 * HOUR_US);
  await it.pass(2);
  expect(it.lines.join()).toMatch(/clock is behind.*moved the cluster's clock forward/);
  await it.push('q', 'a');
  expect(it.secondsAhead((await it.pop('q'))[0].createdAt)).toBeCloseTo(0, -0.5);
  expect(it.secondsAhead((await it.ask('GET', '/timers/timer/k')).deliverAt)).toBeCloseTo(58, -0.5);
  await it.restart(IDS);
  expect(those(await ended(), true)).toEqual([]);
  await it.pass(70);
  expect(those(await ended(), false)).toEqual([]);
});

test('after a start with the clock a day ahead, a reset brings the stamps back @slow', async () => {
  const it = await startCluster();
  await it.push('q', 'right');
  it.setWall(DAY_US);
  await it.restart(IDS);
  await it.push('q', 'ahead');
  it.setWall(0);
  await it.restart(IDS);
  const ended = await startDeadlines(it, 60);
  await it.pass(2);
  expect(it.lines.filter((line) => line.includes('reset-clock'))).toHaveLength(3);
  const listed = async () =>
    (await it.ask('GET', '/messages?queue=q')).messages.map(({ transactionId }) => transactionId);
  expect(await listed()).toEqual(['ahead', 'right']);
  const { members } = await it.ask('GET', '/status/members');
  for (const member of members) expect(member.clusterClockOffsetMs / 1000).toBeCloseTo(86_400, -2);

  expect((await it.ask('POST', '/system/clock/reset')).movedMs / 1000).toBeCloseTo(-86_400, -2);
  expect((await it.ask('POST', '/system/clock/reset')).movedMs).toBe(0);
  await it.pass(2);
  expect(it.lines.filter((line) => line.includes('agrees'))).toHaveLength(3);
  await it.restart(IDS);
  expect((await it.push('q', 'ahead')).status).toBe('duplicate');
  await it.push('q', 'after');
  const messages = await it.pop('q');
  expect(messages.map(({ transactionId }) => transactionId)).toEqual(['right', 'ahead', 'after']);
  const dates = messages.map(({ createdAt }) => createdAt);
  expect(dates).toEqual([...new Set<string>(dates)].toSorted());
  expect(it.secondsAhead(dates[2])).toBeCloseTo(0, -0.5);
  expect(await listed()).toEqual(['after', 'ahead', 'right']);
  expect(those(await ended(), true)).toEqual([]);
  await it.pass(70);
  expect(those(await ended(), false)).toEqual([]);
});

test("the leader's clock alone moves nothing, and clocks that disagree refuse a reset", async () => {
  const it = await startCluster();
  it.setWall(DAY_US, [it.leaderId()]);
  await it.pass(3);
  expect((await it.ask('POST', '/system/clock/reset')).movedMs).toBe(0);
  it.setWall(-DAY_US, [(it.leaderId() % 3) + 1]);
  await it.pass(3);
  expect(await it.ask('POST', '/system/clock/reset')).toMatchObject({ code: 'clocks_disagree' });
  expect(it.cluster.leader.broker.calendar.steps).toEqual([]);
});

test.each(Array.from({ length: caseCount(12) }, (_, seed) => seed + 1))(
  'deadlines and order hold through corrections, restarts, checkpoints and leader changes: seed %i @slow',
  async (seed) => {
    const rng = new SeededRng(seed);
    const it = await startCluster();
    const { cluster } = it;
    const endUs = cluster.time.monotonicUs() + 100 * SECOND_US;
    const ended = await startDeadlines(it, 100);
    const correct = async () => {
      it.setWall((randomBelow(rng, 97) - 48) * HOUR_US);
      await it.pass(3);
      if (cluster.leader.broker.status().clockOffsetUs > HOUR_US / 2) {
        await it.ask('POST', '/system/clock/reset');
      }
    };
    const checkpoint = async () => {
      for (const { local } of cluster.members.values()) {
        local.requestCheckpoint(local.replica.appliedIndex);
      }
      await it.pass(2);
    };
    const transfer = () => it.ask('POST', '/system/raft/transfer');
    const restarts = [() => it.restart([it.leaderId()]), () => it.restart(IDS)];
    const events = [correct, correct, correct, checkpoint, transfer, ...restarts];
    const pushed = [];
    while (cluster.time.monotonicUs() < endUs - 20 * SECOND_US) {
      await events[randomBelow(rng, events.length)]();
      pushed.push((await it.push('q', `m${pushed.length}`)).transaction_id);
      const [newest] = (await it.ask('GET', '/messages?queue=q&limit=1')).messages;
      expect(newest.transactionId).toBe(pushed.at(-1));
      expect(it.secondsAhead(newest.createdAt)).toBeCloseTo(0, -0.5);
      expect(those(await ended(), true)).toEqual([]);
    }
    await cluster.time.pass(endUs + 20 * SECOND_US - cluster.time.monotonicUs());
    expect(those(await ended(), false)).toEqual([]);
    const messages = await it.pop('q');
    expect(messages.map(({ transactionId }) => transactionId)).toEqual(pushed);
    const dates = messages.map(({ createdAt }) => createdAt);
    expect(dates).toEqual(dates.toSorted());
    expect(cluster.failures).toEqual([]);
  },
);
