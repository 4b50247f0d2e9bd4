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

/** Submits, delivers and completes about `count` jobs, whose ids are like the SDK's. */
export function jobRecords(count: number): Values {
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
        result: RESULT,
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
  const beyond = (kind: keyof typeof after): number =>
    (after[kind] - before[kind]) / (cycles * JOBS_PER_CYCLE) - RESULT.length;
  return {
    'a record beyond its result (B)': [beyond('live'), atMost(300)],
    'the same, resident (B)': beyond('resident'),
  };
}
