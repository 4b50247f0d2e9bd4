import { SharedRing } from '@queen-ts/base';
import { describe, expect, it } from 'vitest';
import { BatchReader, BatchWriter } from '../batch-codec.ts';
import { ClaimedPayloads, readClaimed } from './claimed-payloads.ts';

const payloadOf = (index: number) => Uint8Array.from({ length: 9000 }, (_, at) => at * index + 1);

/** Entries 1 and 2 are on disk only. */
function logOf(options: { failsOnThread?: boolean } = {}) {
  const reads = { own: [] as number[], thread: [] as number[] };
  const coldReader = {
    isCold: (index: number) => index <= 2,
    async readCold(ranges: Float64Array) {
      const parts = [];
      for (let i = 0; i < ranges.length; i += 3) {
        reads.thread.push(ranges[i]);
        parts.push(payloadOf(ranges[i]).subarray(ranges[i + 1], ranges[i + 2]));
      }
      return options.failsOnThread ? undefined : Buffer.concat(parts);
    },
  };
  const payload = ({ index, from, toExclusive }) => {
    reads.own.push(index);
    return payloadOf(index).subarray(from, toExclusive);
  };
  return { reads, payloads: { payload, coldReader } };
}

/** Reads blocks as the core thread does, and checks the bytes that a worker gets, in both orders. */
async function deliver(blocks: number[][], payloads): Promise<void> {
  const claims = blocks.map(([entryIndex, blockStart, blockSize]) => ({
    spans: [{ entryIndex, blockStart, blockSize }],
  }));
  const writer = new BatchWriter();
  writer.add([await readClaimed({ claims }, payloads), Float64Array.of(7)]);
  let received;
  new BatchReader().read(writer.finish(), (value) => (received = value));
  expect(received[1]).toEqual(Float64Array.of(7));
  const claimed = new ClaimedPayloads(received[0]);
  for (const [index, from, size] of [...blocks, ...blocks.toReversed()]) {
    const range = { index, from: from + 1, toExclusive: from + size };
    expect(claimed.payload(range)).toEqual(payloadOf(index).slice(from + 1, from + size));
  }
  expect(() => claimed.payload({ index: 9, from: 0, toExclusive: 1 })).toThrow('not claimed');
}

const MIXED = [
  [3, 0, 301],
  [1, 500, 33],
  [4, 10, 20],
  [2, 0, 5000],
];

describe('the payloads of a pop', () => {
  it('come from the log thread if they are on disk, and else from memory', async () => {
    const { reads, payloads } = logOf();
    await deliver(MIXED, payloads);
    expect(reads).toEqual({ own: [3, 4], thread: [1, 2] });
  });

  it('are read again by the log if its thread cannot read them', async () => {
    const { reads, payloads } = logOf({ failsOnThread: true });
    await deliver(MIXED, payloads);
    expect(reads.own).toEqual([3, 4, 1, 2]);
  });

  it('do not stay borrowed while the log thread reads', async () => {
    const { reads, payloads } = logOf();
    const shared = SharedRing.ofSize(2 ** 20).copyOf(payloadOf(3));
    payloads.coldReader.borrow = ({ index, from, toExclusive }) =>
      index === 3 ? shared.subarray(from, toExclusive) : undefined;
    const delivered = deliver(MIXED, payloads);
    shared.fill(0);
    await delivered;
    expect(reads.own).toEqual([4]);
  });

  it('are read in few ranges if their blocks are adjacent', async () => {
    const blocks = Array.from({ length: 20 }, (_, i) => [3, i * 400, 400]);
    const { reads, payloads } = logOf();
    await deliver(blocks, payloads);
    expect(reads.own).toHaveLength(2);
    await deliver(blocks, { payload: payloads.payload });
    expect(reads.own).toHaveLength(22);
  });
});
