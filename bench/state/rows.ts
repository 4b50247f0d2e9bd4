// What many small KV rows cost in an engine: memory, and the pauses of their checkpoint.

import type { KvOp } from '@queen-ts/protocol';
import { Leader } from '../engine/leader.ts';
import { residentBytes } from '../engine/timing.ts';
import type { Figure } from '../figure.ts';

const NAMESPACE = 'sessions';
const PUTS_PER_CYCLE = 250;

/** Writes `rowCount` rows with a TTL, in scattered order. */
export function measureRows(rowCount: number): Figure[] {
  const leader = new Leader();
  const before = memory();
  let payloadBytes = 0;
  for (let from = 0; from < rowCount; from += PUTS_PER_CYCLE) {
    const ops = Array.from({ length: Math.min(PUTS_PER_CYCLE, rowCount - from) }, (_, i): KvOp => {
      // An odd factor permutes the 32-bit integers.
      const key = `user/${(Math.imul(from + i, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}`;
      const value = `{"plan":"pro","n":${from + i}}`;
      payloadBytes += key.length + value.length;
      const condition = { expect: 0, required: false };
      return { op: 'put', ns: NAMESPACE, key, value, ttlSeconds: 86_400, ...condition };
    });
    const [outcome] = leader.run([{ kind: 'kv', ops }], 1);
    if (outcome?.kind !== 'kv') throw new Error(`the puts came to ${JSON.stringify(outcome)}`);
  }
  const after = memory();
  const beyond = (bytes: number): number => (bytes - payloadBytes) / rowCount;
  const rows = `${rowCount} rows with ${Math.round(payloadBytes / rowCount)} B of key and value each`;
  const bar = { kind: 'atMost', value: 100 } as const;
  return [
    {
      name: 'memory of a KV row beyond key and value',
      bar,
      measured: beyond(after.live - before.live),
      unit: 'B',
      note: `heap and buffers after a full GC; ${rows}`,
    },
    {
      name: '… as resident memory',
      bar: undefined,
      measured: beyond(after.resident - before.resident),
      unit: 'B',
      note: 'includes what the allocator and the collector keep in reserve',
    },
    checkpointPause(leader),
  ];
}

function memory(): { readonly live: number; readonly resident: number } {
  const resident = residentBytes();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return { live: heapUsed + arrayBuffers, resident };
}

function checkpointPause({ engine }: Leader): Figure {
  let lastMs = performance.now();
  let [longestMs, size] = [0, 0];
  const lap = (): void => {
    longestMs = Math.max(longestMs, performance.now() - lastMs);
    lastMs = performance.now();
  };
  const frozen = engine.freeze();
  lap();
  for (const piece of frozen.pieces()) {
    size += piece.length;
    lap();
  }
  frozen.release();
  return {
    name: 'longest step of their checkpoint',
    bar: undefined,
    measured: longestMs,
    unit: 'ms',
    note: `the freeze or one piece; ${Math.round(size / 1e6)} MB in all`,
  };
}
