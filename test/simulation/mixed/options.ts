// The queue options that the mixed workload sets. Its times are short, because a run lasts seconds.

import type { QueueOptionsPatch } from '@queen-ts/protocol';
import type { Dice } from '../world/dice.ts';
import { QUEUES } from './scene.ts';

const VALUES = {
  leaseTime: [1, 2],
  retryLimit: [0, 1, 2, null],
  deadLetterQueue: [true, false],
  dlqAfterMaxRetries: [true, false],
  dedupWindowSeconds: [0, 1, null],
  delayedProcessing: [0, 0, 1],
  windowBuffer: [0, 0, 1],
  retentionEnabled: [true, true, false],
  retentionSeconds: [0, 0, 0, 2],
  completedRetentionSeconds: [0, 1, 1],
  maxWaitTimeSeconds: [0, 0, 0, 3],
  encryptionEnabled: [true, false],
  retentionSinkHold: ['', '', 'sink'],
  retentionSinkHoldMaxSeconds: [2, null],
  minPopWaitTime: [0, 10],
  priority: [0, 7],
  retryDelay: [0, null],
  ttl: [1, null],
  maxSize: [1, null],
  namespace: ['', 'n'],
  task: ['', 't'],
  maxDeliveries: [0, 1, 3],
  backoffMs: [[], [100], [0, 400]],
  windowBufferMaxSeconds: [0, 1],
  dlqRetentionSeconds: [0, 2],
  idRetentionSeconds: [0, 1, 5000],
  keepFinishedJobs: [0, 1, 4],
  kafkaPartitions: [0, 2],
  kafkaKeys: ['partition', 'ignore'],
  deadLetterNoticeQueue: ['', ...QUEUES],
  backoffJitterPercent: [0, 50],
  kafkaCleanup: [true, false, false],
  preset: ['jobs', 'events', 'live', null],
  pauseOnFailure: [true, false],
  maxExpiries: [0, 1, 3],
} as const;

/** A preset, with limits so low that a short run reaches them. */
export function presetOptions(dice: Dice): QueueOptionsPatch {
  return {
    preset: dice.pick(['jobs', 'jobs', 'events'] as const),
    completedRetentionSeconds: 1,
    retryLimit: dice.below(2),
    maxExpiries: dice.between(1, 3),
    backoffMs: [100],
  };
}

/** A few options with any values. */
export function anyOptions(dice: Dice): QueueOptionsPatch {
  const chosen = Object.entries<readonly unknown[]>(VALUES).filter(() => dice.chance(0.3));
  return Object.fromEntries(
    chosen.map(([name, values]) => [name, values[dice.below(values.length)]]),
  );
}
