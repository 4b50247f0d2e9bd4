// What finished jobs cost: their memory, and the time of a status and of a list. Each job is in one of 100,000
// partitions. The engine reads its log from a file, which the system has in its cache.

import { encodeUtf8 } from '@queen-ts/base';
import { completed, readJob, readJobPage } from '@queen-ts/engine';
import { ackCommand } from '@queen-ts/engine/testing';
import { SEALING, jobTransactionId } from '@queen-ts/protocol';
import { atMost } from '../../runner/figure.ts';
import type { Values } from '../../runner/figure.ts';
import { median } from '../../runner/statistics.ts';
import { times } from '../../runner/timing.ts';
import { HASH_KEY, Leader, QUEUE, asPop } from '../leader.ts';
import { memoryInUse, spend } from '../timing.ts';

const JOBS_PER_CYCLE = 250;
const PARTITIONS = 100_000;

/** A thousand jobs a second. */
const CYCLE_US = 250_000;

/** After this time no message's transaction id is remembered, and every record still lasts. */
const REST_SECONDS = 7200;
const SAMPLES = 51;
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

/** As long as the SDK's. */
const idOf = (n: number): string => `fe64892557ff${n.toString(36).padStart(13, '0')}`;
const partitionOf = (n: number): string => `user-${(n * 7919) % PARTITIONS}`;

export function finishedJobs(count: number): Values {
  const leader = new Leader();
  const before = rested(leader, () => runJobs(leader, 0, PARTITIONS, '1'));
  let cpuUs = 0;
  const after = rested(leader, () => {
    ({ cpuUs } = spend(() => runJobs(leader, PARTITIONS, count, '{"url":"/reports/may.pdf"}')));
  });
  const view = leader.engine.view(leader.nowUs);
  const serialOf = (n: number): number => completed(readJob(view, idOf(n))).job.serial;
  const list = (filter: object): unknown =>
    completed(
      readJobPage(view, { queue: QUEUE, state: undefined, limit: 100, before: 2 ** 53, ...filter }),
    );
  const ms = (read: (n: number) => unknown): number =>
    median(
      times(SAMPLES, (i) => spend(() => read(Math.floor((i * count) / SAMPLES))).wallUs / 1000),
    );
  return {
    'memory of a finished job (B)': [(after.live - before.live) / count, atMost(8)],
    'the same, resident (B)': (after.resident - before.resident) / count,
    'engine time from a submit to the archive (µs)': cpuUs / count,
    'status of an old job (ms)': [ms(serialOf), atMost(2)],
    'a page of a list, anywhere (ms)': [ms((n) => list({ before: serialOf(n) })), atMost(50)],
    "a page of a partition's list (ms)": [
      ms((n) => list({ partition: partitionOf(n) })),
      atMost(50),
    ],
  };
}

/** It measures at most 20,000, which write 800 MB. */
export function jobResults(wanted: number): Values {
  const [leader, count] = [new Leader(), Math.min(wanted, 20_000)];
  const before = rested(leader, () => runJobs(leader, 0, PARTITIONS, '1'));
  const result = JSON.stringify('x'.repeat(20_000));
  const after = rested(leader, () => runJobs(leader, PARTITIONS, count, result));
  // This use keeps the engine alive through the measurement.
  leader.cycle(() => {});
  return { 'a finished job with a result of 20 KB (B)': (after.live - before.live) / count };
}

function rested(leader: Leader, run: () => void): ReturnType<typeof memoryInUse> {
  run();
  // Each cycle frees a part of the expired ids.
  for (let i = 0; i < REST_SECONDS; i += 1) {
    leader.wait(1_000_000);
    leader.cycle(() => {});
  }
  leader.payloads.spill();
  return memoryInUse();
}

/** Submits, delivers and completes the jobs with the numbers from `first` on. */
function runJobs(leader: Leader, first: number, count: number, result: string): void {
  for (let from = first; from < first + count; from += JOBS_PER_CYCLE) {
    const items = times(JOBS_PER_CYCLE, (i) => ({
      ...JOB,
      id: idOf(from + i),
      partition: partitionOf(from + i),
    }));
    const ids = new Map(items.map(({ id, partition }) => [partition, id]));
    const submit = {
      kind: 'jobs',
      items,
      idBase: leader.mint(ids.size),
      producerSub: null,
    } as const;
    const popped = asPop(
      leader.run([submit, leader.pop({ batch: ids.size, partitions: 0 })], 2)[1],
    );
    const acks = popped.claims.map(({ partition, partitionNumber }) => ({
      partition: partitionNumber,
      id: jobTransactionId(ids.get(partition)!, JOB.group),
      lease: popped.leaseId,
    }));
    if (acks.length !== ids.size) throw new Error(`${acks.length} jobs were delivered`);
    const ack = ackCommand(acks, { group: JOB.group, hashKey: HASH_KEY });
    leader.run([{ ...ack, reports: acks.map(() => ({ result })) }], 1);
    leader.wait(CYCLE_US);
    leader.payloads.spill();
  }
}
