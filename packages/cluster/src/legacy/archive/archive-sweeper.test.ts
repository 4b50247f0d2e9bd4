// Dead records leave the archive, and nothing that any state refers to ever does: also not when a node has
// to start from the older of its checkpoints. Three brokers in virtual time on stores in memory.

import { randomBelow, SeededRng, UuidMinter } from '@queen-ts/base';
import { liveRanges } from '@queen-ts/engine';
import { popCommand, pushCommand } from '@queen-ts/engine/testing';
import { EntryWriter } from '@queen-ts/protocol';
import type { EntryType } from '@queen-ts/raft';
import type { MemoryLogStore } from '@queen-ts/raft/testing';
import { describe, expect, it, vi } from 'vitest';
import { LogMarks } from '../../member/log-marks.ts';
import { ManualTime } from '../../testing/manual-scheduler.ts';
import { TestCluster } from '../../testing/test-cluster.ts';
import { ArchiveSweeper } from './archive-sweeper.ts';
import { LOG_LIMITS_DEFAULT } from '../../log-upkeep/limits.ts';

const ARCHIVE_VERSION = 3;
const EAGER = {
  checkpointLogBytesMin: 4000,
  checkpointRestFactor: 0,
  retentionIntervalUs: 500_000,
};
const SHORT = {
  holdUs: 0,
  holdBytesMax: 8000,
  trailBytesMin: 2000,
  startMoveUs: 10_000,
  sweepPauseUs: 50_000,
  purgeRecordsMax: 8,
  stretchBytes: 1000,
  reclaimBytesMin: 1000,
};
const HOUR_US = 3_600_000_000;

/** Every entry that was ever committed, so that what was purged can be judged, too. */
class History {
  readonly heads: {
    readonly index: number;
    readonly type: EntryType;
    readonly head: Uint8Array;
  }[] = [];

  observe(cluster: TestCluster): void {
    const { log } = cluster.disks.get(cluster.leader().id)!;
    const { commitIndex } = cluster.leader().broker.status();
    const from = (this.heads.at(-1)?.index ?? 0) + 1;
    if (commitIndex < from) return;
    const range = { from, toExclusive: commitIndex + 1, maxBytes: Infinity };
    for (const { index, type, head } of log.entries(range)) this.heads.push({ index, type, head });
  }

  /** Reads whatever the state of a node refers to; returns how much that is. */
  readAll(cluster: TestCluster, id: number): { live: number; dead: number } {
    const { log } = cluster.disks.get(id)!;
    const { state } = cluster.brokers.get(id)!.replica.engine;
    let live = 0;
    for (const entry of this.heads) {
      if (entry.type !== 'command') continue;
      const ranges = liveRanges(state, entry);
      for (const { from, toExclusive } of ranges) {
        const bytes = log.payload({ index: entry.index, from, toExclusive });
        expect(bytes.length).toBe(toExclusive - from);
      }
      live += ranges.length;
    }
    const dead = this.heads.filter(({ index }) => !isStored(log, index)).length;
    return { live, dead };
  }
}

function isStored(log: MemoryLogStore, index: number): boolean {
  return index >= log.firstIndex || log.archive.next(index, index + 1) !== undefined;
}

/** Pushes, pops and acks at random; queue `short` is emptied by retention, `long` is kept. */
async function work(cluster: TestCluster, rng: SeededRng, rounds: number, history: History) {
  const ids = new UuidMinter(cluster.time, rng);
  for (let round = 0; round < rounds; round += 1) {
    const { broker } = cluster.leader();
    const items = Array.from({ length: 1 + randomBelow(rng, 4) }, () => ({
      queue: randomBelow(rng, 10) === 0 ? 'long' : 'short',
      partition: `p-${randomBelow(rng, 4)}`,
      data: 'x'.repeat(randomBelow(rng, 400)),
    }));
    const push = pushCommand(items, { idBase: ids.mint(items.length), hashKey: broker.hashKey });
    const pop = popCommand({ queue: 'short', batch: 20, autoAck: true }, ids.mint(1));
    const { signal } = new AbortController();
    const responses = Promise.all([
      broker.submit(push, { deadlineUs: HOUR_US }),
      broker.pop(pop, { deadlineUs: HOUR_US, wait: false, signal }),
    ]);
    await cluster.time.pass(100_000);
    await responses;
    history.observe(cluster);
  }
}

async function configure(cluster: TestCluster): Promise<void> {
  const { broker } = cluster.leader();
  const options = { retentionEnabled: true, completedRetentionSeconds: 2 };
  const queueId = [1, 2, 3, 4] as const;
  const response = broker.submit(
    { kind: 'configure', queue: 'short', mode: 'merge', options, queueId },
    { deadlineUs: HOUR_US },
  );
  await cluster.time.pass(500_000);
  await response;
}

function storedBytes(log: MemoryLogStore): number {
  return log.keptUpTo(log.lastIndex).reduce((sum, { entry, kept }) => {
    const ranges = kept ?? [{ from: 0, toExclusive: entry.payload.length }];
    return ranges.reduce((bytes, it) => bytes + it.toExclusive - it.from, sum + entry.head.length);
  }, 0);
}

describe('a quiet cluster with the default hold and no checkpoint due', () => {
  const SMALL = { stretchBytes: 1000, coverBytesMin: 1000, reclaimBytesMin: 1000 };
  const TWO_MINUTES_US = 120_000_000;

  async function interleaved() {
    const cluster = await TestCluster.start(
      { checkpointStopBytesMin: 1000 },
      SMALL,
      ARCHIVE_VERSION,
    );
    for (const { log } of cluster.disks.values()) log.isRewriting = true;
    const history = new History();
    await work(cluster, new SeededRng(3), 150, history);
    return { cluster, history };
  }

  async function deleteShort(cluster: TestCluster, waitUs = TWO_MINUTES_US): Promise<void> {
    const command = { kind: 'deleteQueue', queue: 'short' } as const;
    const response = cluster.leader().broker.submit(command, { deadlineUs: HOUR_US });
    await cluster.time.pass(waitUs);
    await response;
  }

  function expectReclaimed(cluster: TestCluster, history: History): void {
    for (const [id, { log }] of cluster.disks) {
      const { state } = cluster.brokers.get(id)!.replica.engine;
      const retained = [...state.queues.values()].reduce((sum, it) => sum + it.retainedBytes, 0);
      expect(history.readAll(cluster, id).live).toBeGreaterThan(20);
      expect(storedBytes(log), `node ${id}`).toBeLessThan(2 * retained);
    }
  }

  it('frees what was deleted just before a graceful restart @slow', async () => {
    const { cluster, history } = await interleaved();
    await deleteShort(cluster, 1_000_000);
    for (const id of [1, 2, 3]) {
      const stopped = cluster.brokers.get(id)!.stop();
      await cluster.time.pass(1_000_000);
      await stopped;
      cluster.crash(id);
      await cluster.restart(id);
      cluster.disks.get(id)!.log.isRewriting = true;
    }
    await cluster.time.pass(TWO_MINUTES_US);
    expectReclaimed(cluster, history);
  });

  it('keeps little more than what is retained two minutes after a deletion @slow', async () => {
    const { cluster, history } = await interleaved();
    await deleteShort(cluster);
    expectReclaimed(cluster, history);
    // Members rewrite a record at different times, so its head is no evidence of another history.
    const { log } = cluster.disks.get(1)!;
    const { index } = log.keptUpTo(log.lastIndex).find(({ kept }) => kept !== undefined)!.entry;
    const local = { log, raftStatus: cluster.brokers.get(1)!.raftStatus };
    expect(new LogMarks(local).at(index)).toBeUndefined();
    // What was rewritten is not rewritten again.
    const purge = vi.spyOn(cluster.disks.get(1)!.log.archive, 'purge');
    cluster.brokers.get(1)!.replica.engine.state.releases += 1;
    await cluster.time.pass(TWO_MINUTES_US);
    expect(purge).not.toHaveBeenCalled();
  });
});

describe('the archive', () => {
  it('loses what is dead on every node, and nothing that is not @slow', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT, ARCHIVE_VERSION);
    const history = new History();
    await configure(cluster);
    await work(cluster, new SeededRng(7), 150, history);
    await cluster.time.pass(2_000_000);
    for (const [id, broker] of cluster.brokers) {
      const { live, dead } = history.readAll(cluster, id);
      expect(live).toBeGreaterThan(10);
      expect(dead).toBeGreaterThan(50);
      const { purgedRecordsTotal, purgedBytesTotal, reclaimsTotal } = broker.status().log;
      expect(purgedRecordsTotal).toBe(dead);
      expect(purgedBytesTotal).toBeGreaterThan(10_000);
      expect(reclaimsTotal).toBeGreaterThan(0);
    }
    expect(cluster.failures).toEqual([]);
  });

  it('loses it while the log goes on, however far checkpoints are apart @slow', async () => {
    const limits = { ...EAGER, checkpointLogBytesMin: 10_000 };
    const cluster = await TestCluster.start(
      limits,
      { ...SHORT, startMoveUs: 300_000 },
      ARCHIVE_VERSION,
    );
    const history = new History();
    await configure(cluster);
    await work(cluster, new SeededRng(9), 400, history);
    for (const id of cluster.brokers.keys()) {
      // All but what the last two checkpoints do not cover yet.
      const { live, dead } = history.readAll(cluster, id);
      expect(dead).toBeGreaterThan((history.heads.length - live) / 2);
    }
  });

  it('is whole for the older checkpoint, too, whenever a node loses the newest one @slow', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT, ARCHIVE_VERSION);
    const history = new History();
    const rng = new SeededRng(11);
    await configure(cluster);
    for (let round = 0; round < 8; round += 1) {
      await work(cluster, rng, 25, history);
      const id = 1 + randomBelow(rng, 3);
      cluster.crash(id);
      const { checkpoints } = cluster.disks.get(id)!;
      if (checkpoints.indexes.length === 2) checkpoints.loseNewest();
      await cluster.restart(id);
      // What it started from, before it has caught up with anything.
      history.readAll(cluster, id);
      await cluster.time.pass(5_000_000);
      history.readAll(cluster, id);
    }
    const digests = [...cluster.brokers.values()].map(({ replica }) => replica.engine.digest());
    expect(new Set(digests).size).toBe(1);
    expect(cluster.failures).toEqual([]);
  });

  it('gives space back later when it cannot at once, though nothing more dies @slow', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT, ARCHIVE_VERSION);
    const { broker, id } = cluster.leader();
    const { archive } = cluster.disks.get(id)!.log;
    const refusal = vi.spyOn(archive, 'reclaim').mockResolvedValue(false);
    await configure(cluster);
    await work(cluster, new SeededRng(7), 80, new History());
    await cluster.time.pass(10_000_000);
    expect(refusal).toHaveBeenCalled();
    refusal.mockRestore();
    await cluster.time.pass(1_000_000);
    expect(broker.status().log.reclaimsTotal).toBe(1);
  });

  it('is read again only when something has died', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT, ARCHIVE_VERSION);
    await work(cluster, new SeededRng(13), 60, new History());
    await cluster.time.pass(1_000_000);
    const { broker, id } = cluster.leader();
    const next = vi.spyOn(cluster.disks.get(id)!.log.archive, 'next');
    await cluster.time.pass(500_000);
    expect(next.mock.calls.length).toBeGreaterThan(5);
    expect(Math.min(...next.mock.calls.map(([from]) => from))).toBeGreaterThan(1);
    const deleted = broker.submit({ kind: 'deleteQueue', queue: 'short' }, { deadlineUs: HOUR_US });
    await cluster.time.pass(500_000);
    await deleted;
    expect(Math.min(...next.mock.calls.map(([from]) => from))).toBe(1);
  });
});

describe('a record with many effects', () => {
  const [EFFECTS, EFFECT_US] = [3000, 10];

  /** Sweeps one record, whose effect number `i` keeps byte `2 * i` if `i` is even. */
  function sweep() {
    const time = new ManualTime();
    const writer = new EntryWriter();
    writer.open({ nowUs: 1, firstPartition: 1 });
    for (let i = 0; i < EFFECTS; i += 1) {
      writer.effect({ kind: 'timerDelete', key: Uint8Array.of(i >> 8, i) });
    }
    const sizes = { keptBytes: 2 * EFFECTS, storedBytes: 50_000 };
    const record = { index: 1, type: 'command', head: writer.finish(), payloadBytes: 1e4, sizes };
    const seen = { busyUs: 0, usByTurn: new Map(), purged: [], isAllLive: false };
    const livePayload = (_, { key }) => {
      seen.busyUs += EFFECT_US;
      const turn = time.monotonicUs();
      seen.usByTurn.set(turn, (seen.usByTurn.get(turn) ?? 0) + EFFECT_US);
      const i = key[0] * 256 + key[1];
      if (seen.isAllLive) return [{ from: 2 * i, toExclusive: 2 * i + 2 }];
      return i % 2 === 0 ? [{ from: 2 * i, toExclusive: 2 * i + 1 }] : [];
    };
    const engine = { state: { releases: 0, releasedBytes: 0, features: { livePayload } } };
    const archive = {
      next: (from) => (from === 1 ? record : undefined),
      purge: async (records) => seen.purged.push(...records),
      unreclaimedBytes: () => 0,
    };
    const sweeper = new ArchiveSweeper({
      log: { firstIndex: 2, archive },
      checkpoints: { coveredIndex: 1 },
      coverage: { addDeadBytes: () => {} },
      clock: { monotonicUs: () => time.monotonicUs() + seen.busyUs },
      scheduler: time,
      limits: { ...LOG_LIMITS_DEFAULT, stretchBytes: 1000 },
      isDiskFull: () => false,
      state: () => ({ engine, index: 1 }),
      onFailure: (error) => expect.fail(String(error)),
    });
    sweeper.start();
    return { time, sweeper, seen };
  }

  it('is judged over several turns', async () => {
    const { time, seen } = sweep();
    await time.pass(2 * LOG_LIMITS_DEFAULT.sweepPauseUs);
    expect(seen.purged.map(({ kept }) => kept.length)).toEqual([EFFECTS / 2]);
    expect(Math.max(...seen.usByTurn.values())).toBeLessThan(2 * LOG_LIMITS_DEFAULT.sweepSliceUs);
  });

  it('is judged from its start when the state is discarded meanwhile', async () => {
    const { time, sweeper, seen } = sweep();
    await time.pass(LOG_LIMITS_DEFAULT.sweepPauseUs);
    for (let turns = 0; seen.busyUs < (EFFECTS * EFFECT_US) / 2 && turns < 100; turns += 1) {
      await time.pass(100_000);
    }
    seen.isAllLive = true;
    sweeper.reset();
    await time.pass(LOG_LIMITS_DEFAULT.sweepPauseUs);
    expect(seen.purged).toEqual([]);
  });
});

describe('an archive of 40 dead records', () => {
  /** Returns the sizes of the purges. `onRead` gets the log for each record, and returns the time taken. */
  async function purgesOf(onRead, heldUs = 0) {
    const time = new ManualTime();
    const storedBytes = LOG_LIMITS_DEFAULT.purgeBytesMax / 2;
    const [head, sizes] = [new Uint8Array(0), { keptBytes: storedBytes, storedBytes }];
    const purges = [];
    let busyUs = 0;
    let heldUntilUs = 0;
    const archive = {
      get isHeld() {
        return time.monotonicUs() < heldUntilUs;
      },
      next: (index, toExclusive) => {
        busyUs += onRead(log);
        return index < toExclusive ? { index, type: 'noop', head, sizes } : undefined;
      },
      purge: async (records) => {
        if (!archive.isHeld) purges.push(records.length);
        heldUntilUs = time.monotonicUs() + heldUs;
      },
      unreclaimedBytes: () => 0,
    };
    const log = { firstIndex: 41, archive };
    new ArchiveSweeper({
      log,
      checkpoints: { coveredIndex: 1e6 },
      coverage: { addDeadBytes: () => {} },
      clock: { monotonicUs: () => time.monotonicUs() + busyUs },
      scheduler: time,
      limits: LOG_LIMITS_DEFAULT,
      isDiskFull: () => false,
      state: () => ({ engine: { state: { releases: 0, releasedBytes: 0 } }, index: 1e6 }),
      onFailure: (error) => expect.fail(String(error)),
    }).start();
    await time.pass(LOG_LIMITS_DEFAULT.sweepPauseUs + 2_000_000 + 3 * heldUs);
    return purges;
  }

  it('is deleted in larger batches than records that are rewritten', async () => {
    expect(await purgesOf(() => 0)).toEqual([16, 16, 8]);
  });

  it('is purged whole although a backup begins after each batch', async () => {
    expect(await purgesOf(() => 0, 5_000_000)).toEqual([16, 16, 8]);
  });

  it('is purged although it grows as fast as it is read', async () => {
    const grow = (log) => {
      log.firstIndex += 1;
      return LOG_LIMITS_DEFAULT.sweepSliceUs;
    };
    expect(await purgesOf(grow)).toEqual([16, 16, 8]);
  });
});

describe('the share of time that a pass takes', () => {
  it.each([
    ['an idle node', 0.01, {}],
    ['a node whose log grows', 0.05, { growth: 1 }],
    ['a node on which much has died', 0.05, { releasedBytes: LOG_LIMITS_DEFAULT.coverBytesMin }],
    ['a full disk', 0.05, { isDiskFull: true }],
  ])('on %s is %d', async (_, share, { growth = 0, releasedBytes = 0, isDiskFull = false }) => {
    const time = new ManualTime();
    // An endless archive of live records. Judging one takes a slice.
    const writer = new EntryWriter();
    writer.open({ nowUs: 1, firstPartition: 1 });
    writer.effect({ kind: 'timerDelete', key: Uint8Array.of(1) });
    const head = writer.finish();
    let busyUs = 0;
    const next = (index) => {
      busyUs += LOG_LIMITS_DEFAULT.sweepSliceUs;
      return { index, type: 'command', head, payloadBytes: 1 };
    };
    const features = { livePayload: () => [{ from: 0, toExclusive: 1 }] };
    const engine = { state: { releases: 0, releasedBytes, features } };
    let index = 1e6;
    new ArchiveSweeper({
      log: { firstIndex: 1e6, archive: { next } },
      clock: { monotonicUs: () => time.monotonicUs() + busyUs },
      scheduler: time,
      limits: { ...LOG_LIMITS_DEFAULT, sweepPauseUs: 0 },
      isDiskFull: () => isDiskFull,
      state: () => ({ engine, index: (index += growth) }),
      onFailure: (error) => expect.fail(String(error)),
    }).start();
    await time.pass(10_000_000);
    expect(busyUs / (10_000_000 + busyUs)).toBeCloseTo(share, 2);
  });
});
