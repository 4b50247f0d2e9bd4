// The cost of encoding and decoding a forwarded push and its response. There is no network.

import { CALL, decodeCall, decodeResponse, encodeCall, encodeResponse } from '@queen-ts/cluster';
import { pushCommand } from '@queen-ts/engine/testing';
import type { PushOutcome } from '@queen-ts/protocol';
import { defineBenchmark } from '../runner/benchmark.ts';
import type { Turn } from '../runner/run.ts';
import { times } from '../runner/timing.ts';

const STEP_MS = 50;
const WORDS = [0xfeed_0001, 0xfeed_0002, 0xfeed_0003, 5] as const;

export const benchmark = defineBenchmark({
  what: 'encoding a forwarded push and its response',
  options: {},
  quick: '',
  rounds: 15,
  isInProcess: true,
  measure: async (run) => {
    for (const count of [1, 100, 10_000]) {
      await run.turns({}, async () => ({
        [`push of ${count}`]: turnOf(count),
      }));
    }
  },
});

function turnOf(count: number): Turn {
  const items = times(count, (i) => ({
    queue: 'orders',
    partition: `customer-${i}`,
    id: `transaction-${i}`,
    data: 'x'.repeat(254),
  }));
  const command = pushCommand(items, { idBase: [1, 2, 3, 4], hashKey: Uint32Array.of(5, 6, 7, 8) });
  const body = { command, requestId: { words: WORDS, isClientKey: false } };
  const call = { kind: CALL.SUBMIT, body };
  const request = encodeCall(call);
  const value: PushOutcome = {
    kind: 'push',
    statuses: new Uint8Array(count),
    offsets: new Float64Array(count),
    messageIds: new Uint32Array(4 * count),
    errors: undefined,
  };
  const result = { index: 1_000_000, value };
  return async () => ({
    'call (B)': request.bytes.length,
    'encode (µs)': microsecondsOf(() => encodeCall(call)),
    'decode (µs)': microsecondsOf(() => decodeCall(request)),
    'response (µs)': microsecondsOf(() => decodeResponse(encodeResponse(result))),
  });
}

function microsecondsOf(step: () => unknown): number {
  const startMs = performance.now();
  let count = 0;
  for (; performance.now() - startMs < STEP_MS; count += 10) {
    for (let i = 0; i < 10; i += 1) step();
  }
  return ((performance.now() - startMs) * 1000) / count;
}
