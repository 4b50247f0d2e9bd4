// The memory of small KV rows, and the longest step of their checkpoint.

import type { KvOp } from '@queen-ts/protocol';
import { atMost } from '../../runner/figure.ts';
import type { Values } from '../../runner/figure.ts';
import { times } from '../../runner/timing.ts';
import { Leader } from '../leader.ts';
import { memoryInUse, StallMeter } from '../timing.ts';

const PUTS_PER_CYCLE = 250;

/** Writes `count` small rows with a TTL, in scattered order. */
export function kvRows(count: number): Values {
  const leader = new Leader();
  const before = memoryInUse();
  let payloadBytes = 0;
  for (let from = 0; from < count; from += PUTS_PER_CYCLE) {
    const ops = times(Math.min(PUTS_PER_CYCLE, count - from), (i): KvOp => {
      // An odd factor permutes the 32-bit integers.
      const key = `user/${(Math.imul(from + i, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}`;
      const value = `{"plan":"pro","n":${from + i}}`;
      payloadBytes += key.length + value.length;
      return {
        op: 'put',
        ns: 'sessions',
        key,
        value,
        ttlSeconds: 86_400,
        expect: 0,
        required: false,
      };
    });
    const [outcome] = leader.run([{ kind: 'kv', ops }], 1);
    if (outcome?.kind !== 'kv') throw new Error(`the puts returned ${JSON.stringify(outcome)}`);
  }
  const after = memoryInUse();
  const beyond = (kind: keyof typeof after): number =>
    (after[kind] - before[kind] - payloadBytes) / count;
  return {
    'memory beyond key and value (B)': [beyond('live'), atMost(100)],
    'the same, resident (B)': beyond('resident'),
    'longest step of their checkpoint (ms)': longestStepMs(leader),
  };
}

function longestStepMs({ engine }: Leader): number {
  const steps = new StallMeter();
  const frozen = steps.time(() => engine.freeze());
  const pieces = frozen.pieces();
  while (steps.time(() => pieces.next()).done !== true);
  frozen.release();
  return steps.wallMs;
}
