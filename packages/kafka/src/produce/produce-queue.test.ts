// The queue of one connection, with a manual clock.

import { expect, it } from 'vitest';
import { batchOf } from '../testing/batches.ts';
import { ERROR } from '../wire/error-codes.ts';
import { invalidBatch } from './batch-error.ts';
import { ProduceCall } from './produce-call.ts';
import { ProduceQueue } from './produce-queue.ts';

it('decodes no batch after the timeout of its request', async () => {
  let nowUs = 0;
  const decode = () => {
    nowUs += 2_000_000;
    throw invalidBatch('slow and invalid');
  };
  const port = {
    clock: { monotonicUs: () => nowUs },
    pushBudget: { open: () => ({ release() {} }) },
  };
  const queue = new ProduceQueue({ port, decoding: { decode }, monitor: { noteFailed() {} } });
  const context = {
    broker: { topic: () => ({ name: 't', partitions: 1, options: {}, configs: new Map() }) },
    options: (timeoutMs) => ({ deadlineUs: nowUs + timeoutMs * 1000 }),
  };
  const partitionData = Array(5).fill({ index: 0, records: batchOf([{}]) });
  const request = { timeoutMs: 5000, topicData: [{ name: 't', partitionData }] };
  const { responses } = await new Promise((done) =>
    queue.add(new ProduceCall(request, context, done)),
  );
  expect(responses[0].partitionResponses.map((it) => it.errorCode)).toEqual([
    ...Array(3).fill(ERROR.INVALID_RECORD),
    ...Array(2).fill(ERROR.REQUEST_TIMED_OUT),
  ]);
});
