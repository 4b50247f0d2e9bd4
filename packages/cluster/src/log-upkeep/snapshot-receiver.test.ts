// What the sender hears of a snapshot that the core does not take. Whole transfers are tested in
// snapshots.test.ts.

import { encodeMembership, membershipOf } from '@queen-ts/raft';
import type { IncomingSnapshot, NodeId, SnapshotStore } from '@queen-ts/raft';
import { expect, it, vi } from 'vitest';
import { ManualTime } from '../testing/manual-scheduler.ts';
import { LOG_LIMITS_DEFAULT } from './limits.ts';
import { decodeSnapshotResponse, encodeSnapshotCall } from './snapshot-calls.ts';
import type { SnapshotCall } from './snapshot-calls.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

const POSITION = { index: 9, term: 1, checksum: 0 };
const FROM = 2 as NodeId;

it.each([
  { what: 'takes it', isTaken: true, isKnown: false, status: 'done' },
  { what: 'refuses it', isTaken: false, isKnown: false, status: 'unknown' },
  { what: 'has got there otherwise', isTaken: false, isKnown: true, status: 'done' },
])('a whole snapshot is answered $status if the core $what', async (way) => {
  const time = new ManualTime();
  const membership = encodeMembership(membershipOf([]));
  let abandons = 0;
  const incoming: IncomingSnapshot = {
    accept: () => Promise.resolve(),
    finish: () => Promise.resolve({ position: POSITION, membership }),
    abandon: () => {
      abandons += 1;
      return Promise.resolve();
    },
  };
  let isWanted = true;
  const receiver = new SnapshotReceiver({
    nodeId: 1 as NodeId,
    store: {
      open: () => Promise.resolve(undefined),
      receive: () => Promise.resolve(incoming),
    } satisfies SnapshotStore,
    versions: { beforeWrite: () => Promise.resolve() },
    clock: time,
    scheduler: time,
    limits: LOG_LIMITS_DEFAULT,
    isWanted: () => isWanted,
    take: () => {
      isWanted = !way.isKnown;
      return way.isTaken;
    },
    onFailure: (error) => {
      throw error;
    },
  });
  const call = async (what: SnapshotCall): Promise<string> => {
    return decodeSnapshotResponse(await receiver.serve(FROM, encodeSnapshotCall(what))).status;
  };
  const transfer = 77;
  const offer = { kind: 'offer', transfer, term: 1, incarnation: 5, clusterVersion: 1 } as const;
  expect(await call({ ...offer, position: POSITION, membership })).toBe('go');
  expect(await call({ kind: 'finish', transfer })).toBe(way.status);
  expect([receiver.isReceiving, abandons]).toEqual([way.isTaken, way.isTaken ? 0 : 1]);
  await receiver.stop();
});

it.each([7, 8])(
  'marks the directory with cluster version %i before it writes',
  async (clusterVersion) => {
    const time = new ManualTime();
    const marked = Promise.withResolvers();
    const versions = { beforeWrite: vi.fn(() => marked.promise) };
    const store = { receive: vi.fn(() => Promise.resolve({ abandon: () => Promise.resolve() })) };
    const parts = { store, versions, clock: time, scheduler: time, limits: LOG_LIMITS_DEFAULT };
    const receiver = new SnapshotReceiver({ ...parts, isWanted: () => true });
    const offer = { kind: 'offer', transfer: 7, term: 1, incarnation: 5, position: POSITION };
    const bytes = encodeSnapshotCall({ ...offer, membership: new Uint8Array(0), clusterVersion });
    expect([...bytes]).toEqual([1, 1, 7, 1, 5, 9, 1, 0, 0, clusterVersion]);
    const response = receiver.serve(FROM, bytes);
    await time.settle();
    expect(versions.beforeWrite).toHaveBeenCalledWith(clusterVersion);
    expect(store.receive).not.toHaveBeenCalled();
    marked.resolve();
    expect(decodeSnapshotResponse(await response).status).toBe('go');
    await receiver.stop();
  },
);
