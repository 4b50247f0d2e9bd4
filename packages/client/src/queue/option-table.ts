// The options of a queue but its labels, for the command line and the console.
// `npm run openapi` generates this file: do not edit it.

import type { QueueOptions } from '../admin/responses.ts';

export interface QueueOptionRow {
  /** The value of a configured queue that does not set the option. It also gives the option's type. */
  readonly default: number | boolean | string | readonly number[] | null;
  /** The words that the option takes. */
  readonly values?: readonly string[];
  /** The broker stores the nearest bound for a value outside these. */
  readonly clamp?: readonly [min: number, max: number];
  /** It has an effect only if one of these options also differs from its default. */
  readonly needs?: readonly (keyof QueueOptions)[];
  /** A change can remove stored messages. */
  readonly mayRemove?: true;
  /** An `unused` option is stored, but has no effect. */
  readonly section: 'presets' | 'delivery' | 'retention' | 'unused' | 'kafka';
  readonly text: string;
}

/** The preset comes first, because the defaults of the others depend on it. */
export const QUEUE_OPTION_ROWS: Readonly<Record<keyof QueueOptions, QueueOptionRow>> = {
  preset: {
    default: null,
    values: ['jobs', 'events', 'live'],
    mayRemove: true,
    section: 'presets',
    text: 'Other defaults: retries with growing waits for about a day. Then jobs makes a dead letter, and events pauses the partition. live keeps messages for a day and expects no consumer. Options that you set win.',
  },
  leaseTime: {
    default: 300,
    clamp: [1, 2147483647],
    section: 'delivery',
    text: 'Seconds for which a pop leases its batch, at least 1. It is 60 in a queue created by a push or a pop.',
  },
  retryLimit: {
    default: 3,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Failures of one message that are redelivered. The next one creates a dead letter.',
  },
  deadLetterQueue: {
    default: true,
    needs: ['dlqAfterMaxRetries'],
    section: 'delivery',
    text: 'Keeps messages that exceed retryLimit or maxDeliveries as dead letters.',
  },
  dlqAfterMaxRetries: {
    default: true,
    needs: ['deadLetterQueue'],
    section: 'delivery',
    text: 'The same as deadLetterQueue. Messages are dropped only when both options are false.',
  },
  dedupWindowSeconds: {
    default: 3600,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Seconds for which a transactionId is remembered. 0 turns deduplication off.',
  },
  delayedProcessing: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Seconds between a push and the first delivery.',
  },
  windowBuffer: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Seconds without a push before a partition delivers. It debounces bursts.',
  },
  retentionEnabled: {
    default: false,
    needs: ['retentionSeconds', 'completedRetentionSeconds'],
    mayRemove: true,
    section: 'retention',
    text: 'Turns on retentionSeconds and completedRetentionSeconds.',
  },
  retentionSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    needs: ['retentionEnabled'],
    mayRemove: true,
    section: 'retention',
    text: 'Removes messages of this age, consumed or not. 0: never.',
  },
  completedRetentionSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    needs: ['retentionEnabled'],
    mayRemove: true,
    section: 'retention',
    text: 'Removes messages of this age that every group has completed. 0: never.',
  },
  maxWaitTimeSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    mayRemove: true,
    section: 'retention',
    text: 'Like retentionSeconds, but independent of retentionEnabled and of a sink hold.',
  },
  encryptionEnabled: {
    default: false,
    section: 'retention',
    text: 'Encrypts the payloads of new messages at rest.',
  },
  retentionSinkHold: {
    default: '',
    mayRemove: true,
    section: 'retention',
    text: 'Name of an export sink. No sink reports progress to Queen TS, so any name holds messages for retentionSinkHoldMaxSeconds.',
  },
  retentionSinkHoldMaxSeconds: {
    default: 604800,
    needs: ['retentionSinkHold'],
    mayRemove: true,
    section: 'retention',
    text: 'With a sink hold, the minimum age at which retentionSeconds and completedRetentionSeconds remove a message. From 60 to 31,536,000.',
  },
  minPopWaitTime: {
    default: 0,
    clamp: [0, 60000],
    section: 'delivery',
    text: 'Milliseconds that a long poll waits for its batch to fill. From 0 to 60,000.',
  },
  priority: { default: 0, section: 'unused', text: 'Stored, but has no effect.' },
  retryDelay: { default: 1000, section: 'unused', text: 'Stored, but has no effect.' },
  ttl: { default: 3600, section: 'unused', text: 'Stored, but has no effect.' },
  maxSize: { default: 0, section: 'unused', text: 'Stored, but has no effect.' },
  maxDeliveries: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Ordered groups: deliveries after which an unsettled message is given up.',
  },
  backoffMs: {
    default: [],
    section: 'delivery',
    text: 'Ordered groups: milliseconds that a partition waits after the 1st, 2nd, … failure of a message. The last value repeats. One number or up to 32, each from 0 to 604,800,000.',
  },
  windowBufferMaxSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    needs: ['windowBuffer'],
    section: 'delivery',
    text: 'Seconds after which windowBuffer delivers a partition although pushes go on, counted from its oldest waiting message.',
  },
  dlqRetentionSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    mayRemove: true,
    section: 'retention',
    text: 'Removes dead letters this long after they were created. It is independent of retentionEnabled.',
  },
  kafkaPartitions: {
    default: 0,
    section: 'kafka',
    text: 'Makes the queue a Kafka topic with this many partitions. Kafka consumers see the messages that are stored from then on. The number can only grow, "mode":"replace" keeps it, and 0 removes the topic. From 0 to 1,024.',
  },
  kafkaKeys: {
    default: 'partition',
    values: ['partition', 'ignore'],
    needs: ['kafkaPartitions'],
    section: 'kafka',
    text: "With partition, the key of a Kafka record names the message's partition. With ignore, each Kafka partition gets one.",
  },
  kafkaCleanup: {
    default: false,
    needs: ['kafkaPartitions'],
    section: 'kafka',
    text: 'Applies compaction and retention.bytes. Without worker groups, removed records also leave the queue. It is on in a queue that the Kafka port creates, and "mode":"replace" keeps it.',
  },
  deadLetterNoticeQueue: {
    default: '',
    section: 'delivery',
    text: 'The queue that gets a notice for each dead letter.',
  },
  backoffJitterPercent: {
    default: 0,
    section: 'delivery',
    text: 'Shortens each wait of backoffMs by a random part of up to this share. It also applies to the backoffMs of groups in pop mode. From 0 to 100.',
  },
  pauseOnFailure: {
    default: false,
    section: 'delivery',
    text: 'Pauses the partition for the group instead of giving a message up.',
  },
  maxExpiries: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Expired leases after which a message is given up, in both group modes. Failures do not count.',
  },
  idRetentionSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'retention',
    text: 'Seconds for which transaction ids are kept, in place of completedRetentionSeconds, which applies if this is 0. They stay for at least dedupWindowSeconds and 15 minutes. Older ids are found only by searching the messages.',
  },
  keepFinishedJobs: {
    default: 0,
    clamp: [0, 2147483647],
    mayRemove: true,
    section: 'retention',
    text: 'Keeps only the records of this many jobs, those that have ended last. 0: no limit.',
  },
  jobKeepSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'retention',
    text: 'The keepSeconds and ttlSeconds of new jobs whose submit has neither.',
  },
  jobDeadlineSeconds: {
    default: 0,
    clamp: [0, 2147483647],
    section: 'delivery',
    text: 'Cancels each new job that is still open this long after it became due.',
  },
  durableSteps: {
    default: false,
    section: 'delivery',
    text: 'Its workers replay steps, so a cancellation reaches the code of a running job before its first stored step too.',
  },
};
