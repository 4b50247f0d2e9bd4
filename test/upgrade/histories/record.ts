// Records the history of a version before it is released: node --conditions=source test/upgrade/histories/record.ts <name>
// A file that exists is never written again: it stands for logs that are out there.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRng } from '@queen-ts/base';
import { CLUSTER_VERSION_MAX, CONSUMPTION, SEALING } from '@queen-ts/protocol';
import type { KeyChange } from '@queen-ts/protocol';
import { EngineDriver, pushCommand, setMode, settle } from '@queen-ts/engine/testing';
import type { AckItem, Popped } from '@queen-ts/engine/testing';
import { link } from '../../model/link.ts';
import { expireMarks, fillEntities } from './entity-steps.ts';
import { drainFeatures, fillFeatures } from './feature-steps.ts';
import { formatHistory } from './history-file.ts';
import { fillArchive, fillHistories, fillJobs, fillRanges, fillTasks } from './job-steps.ts';
import { fillKafkaGroups } from './kafka-group-steps.ts';
import { compactLane, fillLanes } from './lane-steps.ts';
import { expireProducers, fillProducers } from './producer-steps.ts';
import { fillSchedules, pushDelayed } from './schedule-steps.ts';
import { fillTransactions } from './transaction-steps.ts';

const [name = ''] = process.argv.slice(2);
const driver = new EngineDriver(
  { protections: ['jwt', 'tenant-claim'], jobPages: { jobsMax: 2, waitUs: 2_000_000 } },
  CLUSTER_VERSION_MAX - 1,
);
appendAcrossUpgrade();
fillQueues();
sharePartitions();
noteDeliveries();
completeBatches();
overtakeMessages();
driver.cycle(() => driver.engine.planProtections());
fillSchedules(driver);
controlFlow();
fillPool();
pushDelayed(driver);
fillEntities(driver);
fillFeatures(driver);
fillLanes(driver);
compactLane(driver);
fillKafkaGroups(driver);
fillProducers(driver);
fillTransactions(driver);
switchSite();
holdLog();
deleteSources();
driver.push({ queue: 'unread' });
driver.deleteQueue('unread');
driver.configure('watched', { preset: 'live' });
driver.push({ queue: 'watched' });
route();
copyMatches();
changeKeys();
appendConditionally();
linkMessages('linked-before');
sendDirectly();
deleteAhead();
fillJobs(driver);
fillArchive(driver);
fillHistories(driver);
fillRanges(driver);
fillTasks(driver);
moveClock(7_200_000_000);
const frozenAt = driver.entries.at(-1)?.index ?? 0;
const frozen = driver.engine.freeze();
const pieces = [...frozen.pieces()];
frozen.release();
moveClock(-86_400_000_000);
removeThings();
drainFeatures(driver);
driver.wait(3 * 3600);
driver.cycle(() => driver.engine.planDue());
expireProducers(driver);
expireMarks(driver);
linkMessages('linked-after');
const { entries } = driver;
const content = formatHistory({ entries, frozenAt, pieces, digest: driver.engine.digest() });
writeFileSync(join(import.meta.dirname, `${name}.history`), content, { flag: 'wx' });

/** Partitions that have blocks of the version before and of this one in one chain. */
function appendAcrossUpgrade(): void {
  const push = (id: string) =>
    driver.push(['a', 'b', 'b'].map((partition, i) => ({ queue: 'mixed', partition, id: id + i })));
  push('before');
  driver.cycle(() => driver.engine.planClusterVersion(CLUSTER_VERSION_MAX));
  push('after');
  push('later');
}

/** Queues, groups in order, leases, dead letters, requests that are remembered, flags. */
function fillQueues(): void {
  driver.configure('orders', { retryLimit: 0, maxWaitTimeSeconds: 600, namespace: 'größe' });
  driver.push(
    ['a', 'b', 'c', 'd'].map((id) => ({ queue: 'orders', partition: 'p1', id, data: 1 })),
  );
  driver.push([{ queue: 'mails.eu', data: { text: '😀' } }, { queue: 'mails.eu' }]);
  const { hashKey } = driver;
  const ids = { idBase: driver.mintId(), hashKey, producerSub: 'somebody' };
  const request = { words: driver.mintId(), isClientKey: true };
  const push = pushCommand([{ queue: 'orders', partition: 'p2', id: 'e' }], ids);
  driver.cycle(() => driver.engine.plan(push, request));
  const popped = driver.pop({ queue: 'orders', partition: 'p1', group: 'billing' });
  const items = acksOf(popped, ['completed', 'failed', 'dlq']);
  driver.ack(items, 'billing');
  driver.pop({ queue: 'orders', group: 'billing', leaseSeconds: 60 });
  driver.pop({ queue: 'mails.eu', group: 'late', subscription: { mode: 'new' } });
  driver.pop({ queue: 'mails.eu', group: 'newest', conflation: true });
  driver.pop({ namespace: 'mails', autoAck: true, batch: 1 });
  driver.admin({ kind: 'maintenance', requests: 'pop', paused: true }, 'maintenance');
  driver.admin({ kind: 'maintenance', requests: 'pop', paused: false }, 'maintenance');
  driver.admin({ kind: 'declareEphemeral', queue: 'live', options: '{}' }, 'declareEphemeral');
}

/** The last message of a batch is acked first, and then one of the others. */
function overtakeMessages(): void {
  driver.push([0, 1, 2, 3].map((data) => ({ queue: 'parallel', data })));
  const popped = driver.pop({ queue: 'parallel' });
  const items = acksOf(popped, ['completed', 'failed', 'completed', 'completed']);
  for (const position of [3, 1]) driver.ack([items[position]!]);
}

/** A group in pop mode: hand-outs that are settled, failed, or still out. */
function sharePartitions(): void {
  driver.push(Array.from({ length: 8 }, (_, data) => ({ queue: 'q', data })));
  setMode(driver, { options: { maxDeliveries: 5 } });
  const { messages } = driver.pop({
    queue: 'q',
    group: 'g',
    batch: 6,
    shared: { worker: 7, invisibleMs: 9000, attemptId: [1, 2, 3, 4] },
  });
  const [first, second, third] = messages;
  settle(driver, [
    { receipt: second?.receipt },
    { receipt: first?.receipt, status: 'failed', delayMs: 5000, error: 'not yet' },
    { receipt: third?.receipt, status: 'dlq' },
  ]);
  driver.push({ queue: 'q', partition: 'second' });
  driver.pop({ queue: 'q', partition: 'second', group: 'g' });
  // These hand-outs share their terms.
  driver.push(['a', 'b', 'b'].map((partition) => ({ queue: 'shared', partition })));
  setMode(driver, { queue: 'shared' });
  driver.pop({ queue: 'shared', group: 'g', batch: 3, partitions: 0 });
}

/** A message that has failed with an error, and is leased again by a worker with a name. */
function noteDeliveries(): void {
  const pop = { queue: 'retried', shared: { worker: 9, workerName: 'größe-1' } };
  driver.push({ queue: 'retried' });
  driver.ack(acksOf(driver.pop(pop), ['failed']));
  driver.pop(pop);
}

/** One lease on several partitions, of which some are completed and one stays leased. */
function completeBatches(): void {
  driver.push(['a', 'a', 'b', 'c'].map((partition) => ({ queue: 'entities', partition })));
  const popped = driver.pop({ queue: 'entities', partitions: 0 });
  driver.ack(acksOf(popped, ['completed', 'completed', 'completed']));
}

/** A paused queue, and a paused group with limits whose buckets are not full. */
function controlFlow(): void {
  const at = { queue: 'limited', group: 'g' };
  const rate = { count: 3, perMs: 60_000, burst: 2 };
  const pause = { by: 'größe', reason: 'why', durationMs: 60_000 };
  driver.push({ queue: at.queue });
  driver.plan({ kind: 'setLimits', ...at, limits: { rate, partitionRate: rate, maxInFlight: 5 } });
  driver.pop(at);
  for (const group of [at.group, undefined]) driver.plan({ kind: 'setPause', ...at, group, pause });
}

/** A pool with an override, a pause and used tokens, and messages with priorities. */
function fillPool(): void {
  const [at, key] = [
    { queue: 'pooled', group: 'g' },
    { pool: 'p', key: 'größe' },
  ];
  const rate = { count: 3, perMs: 86_400_000, burst: 2 };
  const definition = {
    key: '{key}/*',
    groups: [at],
    perKey: { concurrency: 2, rate },
    total: { rate },
  };
  driver.plan({ kind: 'setPool', pool: key.pool, definition });
  driver.plan({ kind: 'setPoolKey', ...key, override: { weight: 3 } });
  driver.plan({ kind: 'pausePoolKey', target: key, pause: { by: 'ops', reason: 'why' } });
  const items = [3, 9].map((priority) => ({
    queue: at.queue,
    partition: `a/${priority}`,
    priority,
  }));
  driver.push(items);
  const push = pushCommand(items, { idBase: driver.mintId(4), hashKey: driver.hashKey });
  driver.plan({ ...push, delays: Float64Array.of(1e12, 1e12) });
  driver.pop(at);
}

/** A handover, and the promotion that follows it. */
function switchSite(): void {
  driver.plan({ kind: 'setFence', isFenced: true, successors: ['a1'], isForced: false });
  const fork = { forkIndex: 9, forkTerm: 1, dateUs: driver.nowUs, copiedUntilUs: driver.nowUs };
  const rng = new SeededRng(1);
  driver.cycle(() => driver.engine.planPromotion({ clusterId: [5, 6, 7, 8], rng, ...fork }));
}

/** A hold that stays and one that is removed. */
function holdLog(): void {
  for (const name of ['kept', 'removed']) driver.plan({ kind: 'setLogHold', name, afterIndex: 3 });
  driver.plan({ kind: 'setLogHold', name: 'removed' });
}

/** A reading queue with a changed filter and a match without a partition, and a filtered group that is behind. */
function route(): void {
  const where = (op: string): string => JSON.stringify([{ field: 'data.n', op, value: 1 }]);
  const read = (op: string): unknown => {
    const from = [{ queue: 'routed', where: where(op) }];
    const change = { from, where: undefined, partitionBy: 'data.to', start: 'all' } as const;
    return driver.plan({
      kind: 'configure',
      queue: 'reader',
      mode: 'merge',
      options: {},
      queueId: driver.mintId(),
      route: change,
    });
  };
  driver.push(
    [{ n: 1, to: 'größe' }, { n: 1 }, { n: 2, to: 7 }].map((data) => ({ queue: 'routed', data })),
  );
  read('=');
  driver.plan({ kind: 'setFilter', queue: 'routed', group: 'g', where: where('>'), start: 'all' });
  driver.push({ queue: 'routed', data: { n: 1, to: 'late' } });
  read('>=');
}

/** A filtered group with a block of two copies, a single copy, and a dead letter. */
function copyMatches(): void {
  const where = JSON.stringify([{ field: 'data', op: '>', value: 9 }]);
  const at = { queue: 'filtered', group: 'g' };
  driver.configure(at.queue);
  driver.plan({ kind: 'setFilter', ...at, where, start: 'now' });
  for (const values of [[1, 10, 2, 11], [12]]) {
    driver.push(values.map((data) => ({ queue: at.queue, data })));
    driver.cycle(() => driver.engine.planRoutes());
  }
  driver.ack(acksOf(driver.pop({ ...at, batch: 1 }), ['dlq']), at.group);
}

/** A reading queue with one source that has returned and one that has not, and their deleted filtered groups. */
function deleteSources(): void {
  const where = JSON.stringify([{ field: 'data.n', op: '=', value: 1 }]);
  const from = ['returned', 'awaited'].map((queue) => ({ queue, where }));
  for (const { queue } of from) {
    driver.configure(queue);
    driver.plan({ kind: 'setFilter', queue, group: 'g', where, start: 'now' });
  }
  const change = { from, where: undefined, partitionBy: undefined, start: undefined };
  const hub = { kind: 'configure', queue: 'hub', mode: 'merge', options: {} } as const;
  driver.plan({ ...hub, queueId: driver.mintId(), route: change });
  for (const { queue } of from) driver.plan({ kind: 'deleteQueue', queue, isForced: true });
  driver.push({ queue: 'returned', data: { n: 1 } });
  driver.cycle(() => driver.engine.planRoutes());
}

/** A key that is rotated and has a block, one that is revoked, and one that goes with its tenant. */
function changeKeys(): void {
  const change = (id: string, it: KeyChange) => driver.plan({ kind: 'changeKey', id, change: it });
  for (const id of ['kept', 'revoked', 'removed']) {
    const policy = '{"grants":[],"limits":{},"token_ttl_max_s":60}';
    change(id, {
      op: 'create',
      tenant: `of-${id}`,
      name: 'größe',
      hash: id,
      signingKey: '07',
      policy,
    });
    for (const sub of ['a', 'b']) change(id, { op: 'block', sub, reason: 'why' });
  }
  change('kept', { op: 'unblock', sub: 'a' });
  change('kept', { op: 'rotate', hash: 'new', graceSeconds: 60 });
  change('revoked', { op: 'revoke' });
  driver.plan({ kind: 'deleteTenant', tenant: 'of-removed' });
}

/** A partition that the cleanup keeps when it is empty, one that goes with its queue, and one in a queue from before the upgrade. */
function appendConditionally(): void {
  const items = ['orders', 'mails.eu', 'mixed'].map((queue) => ({
    queue,
    partition: 'conditional',
  }));
  const push = pushCommand(items, { idBase: driver.mintId(), hashKey: driver.hashKey });
  driver.plan({ ...push, expectedOffsets: Float64Array.of(0, 0, 0) });
}

/** More links with one transaction id than the index keeps under that id alone. */
function linkMessages(queue: string): void {
  driver.configure(queue, { dedupWindowSeconds: 365 * 86_400 });
  driver.push(Array.from({ length: 6 }, (_, i) => ({ queue, partition: `${i}`, id: 'same' })));
  for (const message of driver.pop({ queue, partitions: 0, batch: 9, autoAck: true }).messages)
    link(driver, message, { queue, partition: 'links' });
}

/** A timer that fires into a reading queue at once. */
function sendDirectly(): void {
  driver.plan({ kind: 'setSwitches', timersSchedule: true });
  const message = {
    txn: undefined,
    headers: new Uint8Array(0),
    payload: Uint8Array.of(49),
    sealing: SEALING.NONE,
  };
  driver.plan({
    kind: 'timers',
    operations: [
      { op: 'schedule', queue: 'hub', timerKey: 'k', partition: 'c', delayUs: 0, ...message },
    ],
    idBase: driver.mintId(),
    producerSub: null,
  });
  driver.plan({ kind: 'setSwitches', timersSchedule: false });
}

/** A route whose count of missed messages is an upper bound, because it is still reading a former source. */
function deleteAhead(): void {
  const read = (queue: string): unknown => {
    const change = {
      from: [{ queue, where: undefined }],
      where: undefined,
      partitionBy: undefined,
      start: undefined,
    };
    return driver.engine.plan({
      kind: 'configure',
      queue: 'behind',
      mode: 'merge',
      options: {},
      queueId: driver.mintId(),
      route: change,
    });
  };
  driver.configure('ahead');
  driver.cycle(() => {
    read('ahead');
    driver.engine.plan(
      pushCommand([{ queue: 'ahead' }], { idBase: driver.mintId(), hashKey: driver.hashKey }),
    );
    read('returned');
    driver.engine.plan({ kind: 'deleteQueue', queue: 'ahead', isForced: true });
  });
}

function moveClock(stepUs: number): void {
  const dateUs = driver.engine.calendar.dateUs(driver.nowUs) + stepUs;
  driver.cycle(() => driver.engine.plan({ kind: 'setClock', dateUs, mayGoBack: true }));
}

/** What takes rows away again. */
function removeThings(): void {
  const seek = { kind: 'seek', queue: 'q', partition: 'second', group: 'g' } as const;
  driver.admin({ ...seek, target: { kind: 'end' }, from: 0, budget: 9 }, 'seek');
  setMode(driver, { mode: CONSUMPTION.ORDERED, inFlight: 'force' });
  driver.admin(
    { kind: 'purgeDeadLetters', queue: 'q', group: undefined, budget: 9 },
    'deletedDeadLetters',
  );
  driver.admin(
    {
      kind: 'deleteGroup',
      queue: 'mails.eu',
      group: 'newest',
      withRegistration: true,
      from: 0,
      budget: 9,
    },
    'deleteGroup',
  );
  driver.wait(700);
  driver.cycle(() => driver.engine.planRetention(100));
  driver.cycle(() => driver.engine.planCleanup({ budget: 100, idleUs: 1_000_000 }));
  driver.deleteQueue('mails.eu');
  driver.cycle(() => driver.engine.planHousekeeping(100));
  driver.push({ queue: 'orders', partition: 'p1', id: 'z' });
}

function acksOf(popped: Popped, statuses: readonly NonNullable<AckItem['status']>[]): AckItem[] {
  return statuses.map((status, i) => {
    const { partitionNumber: partition, id } = popped.messages[i]!;
    return { partition, id, lease: popped.lease, status, error: 'no such customer' };
  });
}
