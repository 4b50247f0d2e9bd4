// The queue of one connection, with a manual clock.

import { BrokerError } from '@queen-ts/protocol';
import { expect, it, vi } from 'vitest';
import { batchOf } from '../testing/batches.ts';
import { ERROR } from '../wire/error-codes.ts';
import { invalidBatch } from './batch-error.ts';
import { InflatesBeyond } from './compression/output.ts';
import { ProduceCall } from './produce-call.ts';
import { ProduceQueue } from './produce-queue.ts';

const { INVALID_RECORD, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT } = ERROR;

/** A command has room for one of these. */
const PUSH = { itemCount: 16_384, groupColumns: [], body: [], text: [] };

/** A connection whose commands each take `commandS`. The first one fails with `error`, if that is given. */
function connectionWith({ commandS = 0, error, decode = () => PUSH, threads }) {
  const time = { nowUs: 0 };
  const reservation = {
    bytes: 0,
    widenNow: () => true,
    widen: async (bytes) => void (reservation.bytes = bytes),
    release: () => void (reservation.bytes = 0),
  };
  const port = {
    clock: { monotonicUs: () => time.nowUs },
    threads,
    broker: {},
    settings: { storedBytesMax: 2 ** 26 },
    pushBudget: { open: () => reservation },
  };
  const submit = vi.fn(async (_command, { deadlineUs }) => {
    time.nowUs += commandS * 1e6;
    if (time.nowUs >= deadlineUs) throw new BrokerError('timeout', 'too slow');
    if (error && submit.mock.calls.length === 1) throw new BrokerError(error, 'failed');
    return { kind: 'produce', results: [{ verdict: 'stored' }], throttleMs: 0 };
  });
  const connection = { isClientGone: false, drain: vi.fn() };
  const context = {
    connection,
    broker: { topic: () => ({ name: 't', partitions: 1, options: {}, configs: new Map() }) },
    encryption: { submit },
    options: (timeoutMs) => ({ deadlineUs: time.nowUs + timeoutMs * 1000 }),
  };
  const queue = new ProduceQueue({
    port,
    decoding: {
      decode: (_batch, target) => decode(time, target, reservation),
      bodies: { giveBack() {} },
    },
    monitor: { noteFailed() {}, noteStored() {} },
  });
  /** Sends requests with a timeout of 5 s at once, and resolves with the error of each batch. */
  async function send(requestCount, { batchCount = 1, acks = -1 } = {}) {
    const partitionData = Array(batchCount).fill({ index: 0, records: batchOf([{}]) });
    const request = { acks, timeoutMs: 5000, topicData: [{ name: 't', partitionData }] };
    const call = () => new Promise((done) => queue.add(new ProduceCall(request, context, done)));
    const responses = await Promise.all(Array.from({ length: requestCount }, call));
    return responses.flatMap((it) => it.responses[0].partitionResponses).map((it) => it.errorCode);
  }
  return { send, submit, connection };
}

it('decodes no batch after the timeout of its request', async () => {
  const decode = (time) => {
    time.nowUs += 12_000_000;
    throw invalidBatch('slow and invalid');
  };
  expect(await connectionWith({ decode }).send(1, { batchCount: 5 })).toEqual([
    ...Array(3).fill(INVALID_RECORD),
    REQUEST_TIMED_OUT,
    NOT_LEADER_OR_FOLLOWER,
  ]);
});

it('stores batches however long they wait for earlier ones, and through a stall beyond their timeout', async () => {
  expect(await connectionWith({ commandS: 6 }).send(30)).toEqual(Array(30).fill(0));
});

it.each([
  ['timeout', [REQUEST_TIMED_OUT, NOT_LEADER_OR_FOLLOWER], 1],
  ['no_leader', [NOT_LEADER_OR_FOLLOWER, NOT_LEADER_OR_FOLLOWER], 1],
  ['storage_full', [KAFKA_STORAGE_ERROR, KAFKA_STORAGE_ERROR], 0],
])('lets no batch overtake one that fails with %s', async (error, codes, drains) => {
  const { send, submit, connection } = connectionWith({ error });
  expect(await send(2)).toEqual(codes);
  expect(submit).toHaveBeenCalledOnce();
  expect(connection.drain).toHaveBeenCalledTimes(drains);
});

it.each([
  [-1, 2],
  [0, 4],
])('with acks=%i stores %i of 4 slow batches of a client that has left', async (acks, stored) => {
  const { send, submit, connection } = connectionWith({ commandS: 3 });
  connection.isClientGone = true;
  await send(4, { acks });
  expect(submit).toHaveBeenCalledTimes(stored);
});

it('sends many small batches to a thread as one task, and stores none after its death', async () => {
  const decode = vi.fn(() => Promise.reject(new BrokerError('shutting_down', 'died')));
  const { send, submit, connection } = connectionWith({ threads: { decode } });
  expect(await send(3, { batchCount: 10 })).toEqual(Array(30).fill(NOT_LEADER_OR_FOLLOWER));
  expect(decode.mock.calls.map(([{ inputs }]) => inputs.length)).toEqual([30]);
  expect(submit).not.toHaveBeenCalled();
  expect(connection.drain).toHaveBeenCalledOnce();
});

it('inflates more than 2 MiB only while it holds three times as much of the budget', async () => {
  const attempts = [];
  const decode = (_time, { roomBytes }, { bytes }) => {
    attempts.push(`${roomBytes / 2 ** 20} of ${bytes / 2 ** 20}`);
    throw new InflatesBeyond(roomBytes);
  };
  expect(await connectionWith({ decode }).send(1)).toEqual([ERROR.MESSAGE_TOO_LARGE]);
  expect(attempts).toEqual(['2 of 0', '8 of 24', '16 of 48']);
});
