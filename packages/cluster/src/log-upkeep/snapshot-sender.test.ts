// What becomes of a transfer that cannot go on. Whole transfers are tested in snapshots.test.ts.

import { SeededRng } from '@queen-ts/base';
import type { NodeId, OutgoingSnapshot, SnapshotStore } from '@queen-ts/raft';
import { expect, it, vi } from 'vitest';
import { ManualTime } from '../testing/manual-scheduler.ts';
import { LOG_LIMITS_DEFAULT } from './limits.ts';
import { decodeSnapshotCall, encodeSnapshotResponse } from './snapshot-calls.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import type { SnapshotReport, SnapshotRequester } from './snapshot-sender.ts';

const COMMITTED_INDEX = 20;

function senderOf(
  snapshot: Partial<OutgoingSnapshot>,
  response?: Uint8Array,
  giveUpUs = 0,
  request?: SnapshotRequester,
) {
  const time = new ManualTime();
  const failures: unknown[] = [];
  const reports: SnapshotReport[] = [];
  const position = { index: 9, term: 1, checksum: 0 };
  const outgoing = { position, membership: new Uint8Array(0), ...snapshot };
  const store = { open: () => Promise.resolve(outgoing) } as unknown as SnapshotStore;
  const sender = new SnapshotSender({
    store,
    incarnation: 1,
    versions: { range: { min: 1, max: 2 } },
    request:
      request ??
      (() => (response ? Promise.resolve(response) : Promise.reject(new Error('out of reach')))),
    clock: time,
    scheduler: time,
    rng: new SeededRng(1),
    limits: { ...LOG_LIMITS_DEFAULT, pieceUs: 1, giveUpUs },
    report: (report) => reports.push(report),
    cover: (index) => index <= COMMITTED_INDEX,
    onFailure: (error) => failures.push(error),
  });
  return { sender, time, failures, reports };
}

const REQUEST = { to: 2 as NodeId, term: 1, minIndex: 5 };

it('reports a transfer that nobody answers as failed, and closes the snapshot', async () => {
  let closes = 0;
  const { sender, time, failures, reports } = senderOf({
    close: () => {
      closes += 1;
      return Promise.resolve();
    },
  });
  sender.send(REQUEST);
  await time.pass(1_000_000);
  expect(reports).toEqual([{ to: 2, outcome: 'failed', index: 0 }]);
  expect([closes, failures]).toEqual([1, []]);
});

it('repeats the final call, and so learns soon that the peer has restarted', async () => {
  const replies = ['go', 'lost', 'unknown'] as const;
  let calls = 0;
  const { sender, time, reports } = senderOf(
    { next: () => Promise.resolve(undefined), close: () => Promise.resolve() },
    undefined,
    0,
    (_to, _bytes, { deadlineUs }) =>
      new Promise((resolve, reject) => {
        const status = replies[calls++]!;
        if (status !== 'lost') resolve(encodeSnapshotResponse({ status, next: 0 }));
        else time.after(deadlineUs - time.monotonicUs(), () => reject(new Error('no response')));
      }),
  );
  sender.send(REQUEST);
  await time.pass(1_000_000);
  expect(reports).toEqual([{ to: 2, outcome: 'failed', index: 0 }]);
});

/** Begins to send 16 pieces of 1 MiB. Each read and each piece's round trip takes the given time. */
function sendPieces(readUs: number, roundTripUs: number, status: 'go' | 'invalid' = 'go') {
  const wait = (us: number) => new Promise<void>((resolve) => fixture.time.after(us, resolve));
  const events: string[] = [];
  const piece = new Uint8Array(2 ** 20);
  const next = async () => {
    await wait(readUs);
    return events.push('read') <= 16 ? piece : undefined;
  };
  const close = async () => void events.push('close');
  const fixture = senderOf({ next, close }, undefined, 0, async (_to, bytes) => {
    const call = decodeSnapshotCall(bytes);
    if (call.kind !== 'piece')
      return encodeSnapshotResponse({ status: call.kind === 'offer' ? 'go' : 'done', next: 0 });
    await wait(roundTripUs);
    return encodeSnapshotResponse({ status, next: call.number + 1 });
  });
  fixture.sender.send(REQUEST);
  return { ...fixture, events };
}

it.each([
  ['the rate limit', 5000, 10_000, 15_625],
  ['the reads', 200_000, 100_000, 200_000],
  ['the round trips', 100_000, 200_000, 200_000],
])('sends at the pace of its slowest step: %s', async (_, readUs, roundTripUs, pieceUs) => {
  const { time, reports } = sendPieces(readUs, roundTripUs);
  await time.pass(readUs + 15 * pieceUs);
  expect(reports).toEqual([]);
  await time.pass(2 * pieceUs);
  expect(reports).toEqual([{ to: 2, outcome: 'finished', index: 9 }]);
});

it('closes the snapshot of a rejected piece only when no read is running', async () => {
  const { time, reports, events } = sendPieces(200_000, 1000, 'invalid');
  await time.pass(1_000_000);
  expect(reports).toEqual([{ to: 2, outcome: 'failed', index: 0 }]);
  expect(events).toEqual(['read', 'read', 'close']);
});

it('tells the owner when a snapshot cannot be closed', async () => {
  const broken = new Error('cannot close');
  const { sender, time, failures } = senderOf({ close: () => Promise.reject(broken) });
  sender.send(REQUEST);
  await time.pass(1_000_000);
  expect(failures).toEqual([broken]);
  await sender.stop();
});

it('closes a refused snapshot at once, and pauses before Raft may ask again', async () => {
  const close = vi.fn(() => Promise.resolve());
  const refusal = encodeSnapshotResponse({ status: 'unknown', next: 0 });
  const { sender, time, reports } = senderOf({ close }, refusal);
  sender.send(REQUEST);
  await time.pass(1_000_000);
  expect([close.mock.calls.length, reports]).toEqual([1, []]);
  await time.pass(6_000_000);
  expect(reports).toEqual([{ to: 2, outcome: 'failed', index: 0 }]);
});

it.each([
  ['waits for a checkpoint of committed entries', COMMITTED_INDEX, 0],
  ['sends its older checkpoint if it cannot take a newer one', COMMITTED_INDEX + 1, 1],
])('for a peer with segments of a newer snapshot, %s', async (_, neededIndex, reads) => {
  const next = vi.fn(() => Promise.resolve(undefined));
  const go = encodeSnapshotResponse({ status: 'go', next: 0, held: Uint8Array.of(1) });
  const { sender, time } = senderOf({ next, omit: () => neededIndex, close: async () => {} }, go);
  sender.send(REQUEST);
  await time.pass(1_000_000);
  expect(next).toHaveBeenCalledTimes(reads);
});

it.each([
  ['has caught up', 1, 130, 130],
  ['no longer gains on the leader', 1, 130, 170],
  ['has made no progress for too long', 11, 100, 130],
])(
  'holds the entries after a snapshot until its receiver %s',
  async (_, seconds, match, commit) => {
    const done = encodeSnapshotResponse({ status: 'done', next: 0 });
    const { sender, time } = senderOf({ close: () => Promise.resolve() }, done, 10_000_000);
    const heldAfter = async (passed: number, matchIndex: number, committedIndex: number) => {
      await time.pass(passed * 1_000_000);
      sender.followed(REQUEST.to, matchIndex, committedIndex);
      return sender.heldIndex;
    };
    sender.send(REQUEST);
    expect(await heldAfter(1, 9, 100)).toBe(9);
    expect(await heldAfter(8, 10, 120)).toBe(10);
    expect(await heldAfter(8, 100, 130)).toBe(100);
    expect(await heldAfter(seconds, match, commit)).toBe(Infinity);
  },
);
