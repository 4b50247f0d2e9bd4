// When records leave a lane, and what the lane keeps on disk and in a quota until then.

import { nextStep, TRIM_ERROR } from '@queen-ts/protocol';
import { describe, expect, test, vi } from 'vitest';
import { readBackupFilter } from '../../store/backup-filter.ts';
import { completed } from '../../state/view.ts';
import { popCommand, pushCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { laneRecords } from '../../testing/lanes.ts';
import { withManualPasses } from '../../testing/manual-passes.ts';
import { liveHead, liveRanges } from '../../testing/live-ranges.ts';

const TENANT = '00000000-0000-0000-0000-0000000000aa';
const COMPLETED = { retentionEnabled: true, completedRetentionSeconds: 10 };

function start(options = {}) {
  const driver = new EngineDriver();
  driver.configure('t', { kafkaPartitions: 1, ...options });
  return driver;
}

const push = (driver, ...list) => driver.push(list.map((data) => ({ queue: 't', data })));
const values = (engine, lane = 0) => laneRecords(engine, 't', { lane }).map(({ text }) => +text);
const topic = ({ engine }) => engine.view(0).queueNamed('t');
const trim = (driver, ...lanes) => driver.plan({ kind: 'trimLanes', queue: 't', lanes }).starts;
const keptBytes = ({ engine, entries }) =>
  entries
    .flatMap((entry) => liveRanges(engine.state, entry))
    .reduce((sum, { from, toExclusive }) => sum + toExclusive - from, 0);

function bounds(driver, lane = 0) {
  const { lanes } = driver.engine.state;
  return [lanes.start(topic(driver), lane), lanes.end(topic(driver), lane)];
}

/** Lets time pass, and runs retention and the cleanup of idle partitions. */
function retire(driver, seconds) {
  driver.wait(seconds);
  while (!driver.cycle(() => driver.engine.planRetention(2)));
  while (!driver.cycle(() => driver.engine.planCleanup({ budget: 2, idleUs: 1 })));
}

/** Overwrites every byte of the log that the state does not refer to, as a sweep of the archive drops it. */
function sweep({ engine, entries }) {
  for (const entry of entries) {
    const kept = liveRanges(engine.state, { ...entry, head: liveHead(engine.state, entry) });
    const before = entry.payload.slice();
    entry.payload.fill(0);
    for (const { from, toExclusive } of kept) {
      entry.payload.set(before.subarray(from, toExclusive), from);
    }
  }
}

function runSteps(driver, first, between = () => {}) {
  for (let command = first, steps = 1; ; steps += 1) {
    const outcome = driver.plan(command);
    command = nextStep(command, outcome);
    if (command === undefined) return { ...outcome, steps };
    between();
  }
}

describe('retention', () => {
  test('empties a lane by age, and its offsets go on after the cleanup and a restart', () => {
    const driver = start({ maxWaitTimeSeconds: 10 });
    push(driver, 0, 1);
    driver.wait(6);
    push(driver, 2);
    retire(driver, 6);
    expect([bounds(driver), values(driver.replica)]).toEqual([[2, 3], [2]]);
    retire(driver, 6);
    expect([bounds(driver), driver.engine.partitionCount()]).toEqual([[3, 3], 0]);
    expect([keptBytes(driver), topic(driver).laneBytes]).toEqual([0, 0]);
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
    push(driver, 3);
    const records = laneRecords(restoredFrom(driver), 't', { lane: 0 });
    expect(records).toMatchObject([{ offset: 3, partitionOffset: 0, text: '3' }]);
  });

  test('keeps what workers have completed until every Kafka group has committed it', () => {
    const driver = start({ ...COMPLETED, kafkaPartitions: 2 });
    driver.checksRows = false;
    const commits = [0, 0];
    const lowestCommit = vi.spyOn(driver.engine.state.features, 'lowestCommit');
    lowestCommit.mockImplementation((_state, _queue, lane) => commits[lane]);
    for (let i = 0; i < 400; i += 4) {
      driver.push([0, 1, 2, 3].map((k) => ({ queue: 't', partition: `p${k}`, data: i + k })));
    }
    const all = [0, 1].map((lane) => values(driver.engine, lane));
    driver.pop({ queue: 't', batch: 1000, partitions: 0, autoAck: true });
    retire(driver, 11);
    expect(driver.engine.partitionCount()).toBe(0);
    sweep(driver);
    expect([0, 1].map((lane) => values(restoredFrom(driver), lane))).toEqual(all);

    // A commit inside a block keeps that block.
    const perBlock = all[0].length / 100;
    expect(perBlock).toBeGreaterThan(1);
    commits[0] = 70 * perBlock + 1;
    retire(driver, 0);
    sweep(driver);
    const left = [all[0].slice(70 * perBlock), all[1]];
    expect([0, 1].map((lane) => values(driver.replica, lane))).toEqual(left);
    expect(topic(driver).laneBytes).toBe(keptBytes(driver));
  });

  test('of completed messages goes by age alone without a Kafka group, and workers keep theirs', () => {
    const driver = start(COMPLETED);
    push(driver, 0);
    retire(driver, 9);
    expect(bounds(driver)).toEqual([0, 1]);
    retire(driver, 2);
    sweep(driver);
    expect(bounds(driver)).toEqual([1, 1]);
    expect(driver.pop({ queue: 't' }).messages).toMatchObject([{ data: 0 }]);
  });

  test.each([
    ['compact', [0]],
    ['compact,delete', []],
  ])('with the cleanup policy %s leaves %j', (policy, left) => {
    const driver = start({ maxWaitTimeSeconds: 1 });
    const configs = [['cleanup.policy', policy]];
    driver.plan({ kind: 'configureTopic', action: 'alter', queue: 't', options: {}, configs });
    push(driver, 0);
    retire(driver, 2);
    expect(values(driver.engine)).toEqual(left);
  });

  test('finds the new start of a long lane in few reads', () => {
    const driver = start({ maxWaitTimeSeconds: 10 });
    driver.checksRows = false;
    for (let i = 0; i < 2000; i += 1) push(driver, i);
    const cold = withManualPasses(restoredFrom(driver));
    cold.openCycle({ index: 9999, nowUs: driver.nowUs + 9_500_500, payloadSizeHint: 0 });
    while (!cold.planRetention(10));
    expect(values(cold)).toHaveLength(500);
    expect(cold.state.lanes.blocks.reads).toBeLessThan(50);
  });
});

describe('a trim', () => {
  test('moves the start to any offset, never back, and leaves the messages to workers', () => {
    const driver = start({ kafkaPartitions: 1 });
    push(driver, 0, 1);
    push(driver, 2, 3, 4);
    expect(trim(driver, { lane: 0, offset: 3 }, { lane: 0, offset: 1 })).toEqual([3, 3]);
    sweep(driver);
    expect(values(restoredFrom(driver))).toEqual([3, 4]);
    expect(laneRecords(driver.engine, 't', { lane: 0, offset: 2 })).toEqual([]);
    expect(trim(driver, { lane: 0, offset: -1 })).toEqual([5]);
    sweep(driver);
    expect(driver.pop({ queue: 't', batch: 10 }).messages).toHaveLength(5);
  });

  test('reports lanes that do not exist and offsets beyond the end', () => {
    const driver = start();
    const lanes = [1, -1, 0, 0, 0].map((lane, i) => ({ lane, offset: [0, 0, 1, -2, 0][i] }));
    const { UNKNOWN, OUT_OF_RANGE } = TRIM_ERROR;
    expect(trim(driver, ...lanes)).toEqual([UNKNOWN, UNKNOWN, OUT_OF_RANGE, OUT_OF_RANGE, 0]);
    driver.deleteQueue('t');
    expect(trim(driver, { lane: 0, offset: 0 })).toEqual([UNKNOWN]);
  });
});

describe('the most lanes of a topic', () => {
  const LANES = Array.from({ length: 1024 }, (_, lane) => lane);

  /** Adds two records to every lane. */
  function fill(driver) {
    const items = [...LANES, ...LANES].map((lane) => ({ queue: 't', partition: `p${lane}` }));
    const ids = { idBase: driver.mintId(items.length), hashKey: driver.hashKey };
    driver.plan({ ...pushCommand(items, ids), lanes: Uint32Array.from(LANES) });
  }

  function filled() {
    const driver = start({ kafkaPartitions: 1024 });
    driver.checksRows = false;
    fill(driver);
    return driver;
  }

  test('are trimmed in several steps', () => {
    const lanes = LANES.map((lane) => ({ lane, offset: 1 }));
    const { starts, steps } = runSteps(filled(), { kind: 'trimLanes', queue: 't', lanes });
    expect(starts).toEqual(LANES.map(() => 1));
    expect(steps).toBeGreaterThan(1);
  });

  test('are purged of what they had, and keep what arrives during the steps', () => {
    const driver = filled();
    driver.limits.stepRowsMax = 600;
    const between = vi.fn().mockImplementationOnce(() => fill(driver));
    const { steps } = runSteps(driver, { kind: 'purgeQueue', queue: 't' }, between);
    expect(steps).toBeGreaterThan(2);
    expect(LANES.map((lane) => bounds(driver, lane))).toEqual(LANES.map(() => [2, 4]));
  });
});

describe('the bytes of a topic', () => {
  const access = { tenant: TENANT };
  const stored = (driver) => driver.engine.state.tenants.storedBytesOf(TENANT);

  function startOfTenant() {
    const driver = start();
    const options = { kafkaPartitions: 1, ...COMPLETED };
    const queueId = driver.mintId();
    driver.plan({ kind: 'configure', queue: 't', mode: 'merge', options, queueId, access });
    return driver;
  }

  function pushAsTenant(driver, size) {
    const ids = { idBase: driver.mintId(), hashKey: driver.hashKey };
    return driver.plan({ ...pushCommand([{ queue: 't', data: 'x'.repeat(size) }], ids), access });
  }

  test('count once for a quota, also after only the lane keeps them', () => {
    const driver = startOfTenant();
    const empty = stored(driver);
    pushAsTenant(driver, 10_000);
    expect(stored(driver) - empty).toBeLessThan(11_000);
    vi.spyOn(driver.engine.state.features, 'lowestCommit').mockReturnValue(0);
    driver.plan({ ...popCommand({ queue: 't', autoAck: true }, driver.mintId()), access });
    retire(driver, 11);
    expect(driver.engine.partitionCount()).toBe(0);
    expect(stored(driver) - empty).toBeGreaterThan(10_000);
    driver.plan({ kind: 'trimLanes', queue: 't', lanes: [{ lane: 0, offset: -1 }], access });
    expect(stored(driver) - empty).toBeLessThan(2000);
  });

  test('never exceed a quota', () => {
    const driver = startOfTenant();
    const quota = { enabled: true, maxBytes: 5000 };
    driver.plan({ kind: 'setQuota', tenant: TENANT, quota });
    while (pushAsTenant(driver, 1).kind === 'push');
    expect(pushAsTenant(driver, 1).code).toBe('storage_quota_exceeded');
    expect(stored(driver)).toBeLessThanOrEqual(5000);
    expect(stored(driver)).toBeGreaterThan(3000);
  });

  test('are gone with their tenant, and a backup keeps only those of other tenants', () => {
    const driver = startOfTenant();
    driver.cycle(() => [pushAsTenant(driver, 10_000), push(driver, 7)]);
    const entry = driver.entries.at(-1);
    runSteps(driver, { kind: 'deleteTenant', tenant: TENANT });
    expect(driver.engine.state.lanes.count).toBe(1);
    const filter = completed(readBackupFilter(driver.engine.view(0)));
    expect(filter.keep(entry).kept).toEqual(liveRanges(driver.engine.state, entry));
    expect(keptBytes(driver)).toBe(topic(driver).laneBytes);
  });

  test('are gone with their queue, and a new topic of its name starts at 0', () => {
    const driver = start();
    push(driver, 0);
    driver.deleteQueue('t');
    driver.cycle(() => driver.engine.planHousekeeping(10));
    expect(keptBytes(driver)).toBe(0);
    driver.configure('t', { kafkaPartitions: 1 });
    push(driver, 1);
    expect([bounds(driver), values(driver.replica)]).toEqual([[0, 1], [1]]);
  });
});
