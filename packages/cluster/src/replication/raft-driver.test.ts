import { SeededRng } from '@queen-ts/base';
import { RaftNode, toNodeId } from '@queen-ts/raft';
import { MemoryHardStateStore, MemoryLogStore } from '@queen-ts/raft/testing';
import { expect, it } from 'vitest';
import { RaftDriver } from './raft-driver.ts';
import type { RaftDriverEvents, RaftDriverParts } from './raft-driver.ts';

const versions = { beforeAppend: () => undefined };

const NO_WORK = {
  messages: [],
  messagesAfterPersist: [],
  entries: [],
  committed: [],
  readStates: [],
  snapshotsToSend: [],
  restoredPeers: [],
  mustSync: false,
};

/** A core with one batch after the other, each of which carries messages only. */
function talkingCore(batches: (readonly unknown[])[]): RaftDriverParts['raft'] {
  const core = {
    hasReady: () => batches.length > 0,
    ready: () => ({ ...NO_WORK, messages: batches[0] }),
    advance: () => batches.shift(),
  };
  return core as unknown as RaftDriverParts['raft'];
}

/** A core with one batch that wants an entry persisted, and does not take the news of its end. */
function brokenCore(): RaftDriverParts['raft'] {
  const batch = { ...NO_WORK, persistUpTo: { index: 1, term: 1 }, mustSync: true };
  let isReady = true;
  const core = {
    hasReady: () => isReady,
    ready: () => batch,
    advance: () => (isReady = false),
    persisted: () => {
      throw new Error('the core is broken');
    },
  };
  return core as unknown as RaftDriverParts['raft'];
}

it('reports what fails at the end of a persist, and hands out nothing more', async () => {
  const failures: unknown[] = [];
  const calls: string[] = [];
  const events = {
    failed: (error: unknown) => failures.push(error),
    persisted: () => calls.push('persisted'),
  } as unknown as RaftDriverEvents;
  const parts = {
    raft: brokenCore(),
    log: {},
    hardState: {},
    versions,
    send: () => calls.push('send'),
  };
  const driver = new RaftDriver(parts as unknown as RaftDriverParts, events);
  driver.pump();
  await driver.settled();
  driver.pump();
  expect(failures).toEqual([new Error('the core is broken')]);
  expect(calls).toEqual([]);
  expect(driver.isPersisting).toBe(false);
});

it('holds news of commits back until it is told to, and leaves out what an entry has taken along', () => {
  const news = (to: number, commitIndex: number) => ({
    kind: 'append',
    to,
    entries: [],
    commitIndex,
  });
  const append = { kind: 'append', to: 2, entries: [{}], commitIndex: 7 };
  const heartbeat = { kind: 'heartbeat', to: 2 };
  const batches = [[news(2, 5), news(3, 5), heartbeat], [news(3, 6)], [append]];
  const sent: unknown[] = [];
  const parts = {
    raft: talkingCore(batches),
    send: (messages: readonly unknown[]) => sent.push(...messages),
  };
  const driver = new RaftDriver(parts as unknown as RaftDriverParts, {} as RaftDriverEvents);
  driver.pump();
  expect(sent).toEqual([heartbeat, append]);
  driver.sendCommitUpdates();
  driver.sendCommitUpdates();
  expect(sent).toEqual([heartbeat, append, news(3, 6)]);
});

it('saves no commit index of a snapshot that a stop leaves uninstalled', async () => {
  const [id, leader] = [toNodeId(1), toNodeId(2)];
  const log = new MemoryLogStore();
  const hardState = new MemoryHardStateStore(1);
  const start = () =>
    new RaftNode({
      id,
      incarnation: 1,
      voters: [id, leader],
      learners: [],
      log,
      hardState: hardState.current,
      appliedIndex: 0,
      rng: new SeededRng(1),
      electionTicks: 10,
      heartbeatTicks: 1,
      limits: { maxAppendBytes: 1000, maxInflightBytes: 1000, maxUncommittedBytes: 1000 },
    });
  const raft = start();
  const clock = { monotonicUs: () => 0 };
  const parts = {
    raft,
    log,
    hardState,
    clock,
    versions,
    limits: { checkpointLogBytesMin: 1000 },
    send: () => {},
  };
  const events = { roleChanged: () => {}, persisted: () => {} } as unknown as RaftDriverEvents;
  const driver = new RaftDriver(parts, events);
  const envelope = { from: leader, to: id, term: 1, incarnation: 2 };
  raft.step({ ...envelope, kind: 'heartbeat', readRound: 0 });
  driver.pump();
  // It waits for the persist of the term, which a stop lets end as the last.
  const snapshot = { index: 50, term: 1, membership: raft.status.membership };
  raft.step({ ...envelope, kind: 'snapshot', snapshot });
  driver.pump();
  await driver.settled();
  await driver.saveCommitIndex();
  expect(start().status).toMatchObject({ term: 1, commitIndex: 0 });
});

it('lets no saves of the commit index pile up, for which a vote would have to wait', async () => {
  const bytes = new Uint8Array(1000);
  const committed = Array.from({ length: 100 }, (_, i) => ({
    index: i + 1,
    head: bytes,
    payload: bytes,
  }));
  const batches = [{ ...NO_WORK, committed }];
  const raft = {
    hasReady: () => batches.length > 0,
    ready: () => batches[0],
    advance: () => batches.shift(),
  };
  const saved: unknown[] = [];
  const hardState = { current: { commitIndex: 0 }, save: (state: unknown) => saved.push(state) };
  const parts = { raft, hardState, limits: { checkpointLogBytesMin: 1000 } };
  const events = { committed: () => {} } as unknown as RaftDriverEvents;
  const driver = new RaftDriver(parts as unknown as RaftDriverParts, events);
  driver.pump();
  await driver.settled();
  expect(saved).toHaveLength(1);
});

it('sums the time of appends, and not the time between them', async () => {
  let nowUs = 0;
  const batches: unknown[] = [];
  const raft = {
    hasReady: () => batches.length > 0,
    ready: () => batches[0],
    advance: () => batches.shift(),
    persisted: () => {},
  };
  const log = { append: () => Promise.resolve().then(() => (nowUs += 300)) };
  const parts = { raft, log, versions, clock: { monotonicUs: () => nowUs } };
  const events = { persisted: () => {} } as unknown as RaftDriverEvents;
  const driver = new RaftDriver(parts as unknown as RaftDriverParts, events);
  for (const index of [1, 2]) {
    nowUs += 5000;
    batches.push({ ...NO_WORK, entries: [{ index }], persistUpTo: { index, term: 1 } });
    driver.pump();
    await driver.settled();
  }
  expect(driver.appendUsTotal).toBe(600);
});

it('announces the entries that wait behind a running append, and none when the log is idle', async () => {
  const [running, waiting] = [1, 2].map((index) => [{ index, head: [], payload: [] }]);
  const batches = [{ ...NO_WORK, entries: running, persistUpTo: { index: 1, term: 1 } }];
  const raft = {
    hasReady: () => batches.length > 0,
    ready: () => batches[0],
    advance: () => batches.shift(),
    persisted: () => {},
    waitingEntries: waiting,
  };
  const calls: unknown[] = [];
  const log = {
    append: async (entries: unknown) => calls.push(['append', entries]),
    prepare: (entries: unknown) => calls.push(['prepare', entries]),
  };
  const parts = { raft, log, versions, clock: { monotonicUs: () => 0 } };
  const events = { persisted: () => {} } as unknown as RaftDriverEvents;
  const driver = new RaftDriver(parts as unknown as RaftDriverParts, events);
  driver.pump();
  await driver.settled();
  driver.pump();
  expect(calls).toEqual([
    ['append', running],
    ['prepare', waiting],
  ]);
});
