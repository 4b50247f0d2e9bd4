// The memory of the records of completed jobs, with their indexes and the remembered ids of their messages.

import { encodeUtf8 } from '@queen-ts/base';
import { SEALING } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';
import { atMost } from '../../runner/figure.ts';
import type { Values } from '../../runner/figure.ts';
import { times } from '../../runner/timing.ts';
import { Leader, QUEUE } from '../leader.ts';
import { memoryInUse } from '../timing.ts';

const JOBS_PER_CYCLE = 250;
/** They allocate what the engine needs for any number of jobs. */
const WARM_UP_CYCLES = 20;
const RESULT = '{"url":"/reports/may.pdf"}';
const JOB = {
  queue: QUEUE,
  group: 'billing',
  transactionId: undefined,
  key: undefined,
  delayUs: 0,
  dependsOn: [],
  ttlSeconds: 604_800,
  keepSeconds: 86_400,
  headers: new Uint8Array(0),
  payload: encodeUtf8('1'),
  sealing: SEALING.NONE,
};

/** What each of about `count` completed jobs takes beyond its short result. */
export function jobRecords(count: number): Values {
  const { live, resident } = bytesPerJob(count, RESULT);
  return {
    'a record beyond its result (B)': [live - RESULT.length, atMost(300)],
    'the same, resident (B)': resident - RESULT.length,
  };
}

/** All that a completed job with a large result takes. It measures at most 20,000, which write 400 MB. */
export function jobResults(count: number): Values {
  const { live } = bytesPerJob(Math.min(count, 20_000), JSON.stringify('x'.repeat(20_000)));
  return { 'a finished job with a result of 20 KB (B)': [live, atMost(200)] };
}

/** Submits, delivers and completes about `count` jobs, whose ids are like the SDK's. */
function bytesPerJob(count: number, result: string): Record<'live' | 'resident', number> {
  const leader = new Leader();
  const cycles = Math.ceil(count / JOBS_PER_CYCLE);
  let before = memoryInUse();
  for (let cycle = -WARM_UP_CYCLES; cycle < cycles; cycle += 1) {
    if (cycle === 0) before = memoryInUse();
    const ids = times(
      JOBS_PER_CYCLE,
      (i) => (2 ** 47 - cycle).toString(16) + String(i).padStart(12, '0'),
    );
    const commands: Command[] = [
      {
        kind: 'jobs',
        items: ids.map((id) => ({ ...JOB, id, partition: `p${cycle}` })),
        idBase: leader.mint(ids.length),
        producerSub: null,
      },
      leader.pop({ batch: JOBS_PER_CYCLE, partitions: 1, autoAck: true }),
      ...ids.map((id): Command => ({
        kind: 'changeJob',
        id,
        action: 'complete',
        result,
        progress: undefined,
      })),
    ];
    const last = leader.run(commands, commands.length).at(-1);
    if (last?.kind !== 'changeJob' || last.state !== 'completed')
      throw new Error(`a completion returned ${JSON.stringify(last)}`);
    leader.payloads.spill();
  }
  const after = memoryInUse();
  // This use keeps the engine alive through the measurement.
  leader.cycle(() => {});
  const each = (kind: keyof typeof after): number =>
    (after[kind] - before[kind]) / (cycles * JOBS_PER_CYCLE);
  return { live: each('live'), resident: each('resident') };
}
