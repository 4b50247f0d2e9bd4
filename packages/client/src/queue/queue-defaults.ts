// The broker's defaults for the options of a configured queue.
// `npm run openapi` generates this file: do not edit it.

export const CONFIGURED_DEFAULTS = {
  leaseTime: 300,
  retryLimit: 3,
  deadLetterQueue: true,
  dlqAfterMaxRetries: true,
  dedupWindowSeconds: 3600,
  delayedProcessing: 0,
  windowBuffer: 0,
  retentionEnabled: false,
  retentionSeconds: 0,
  completedRetentionSeconds: 0,
  maxWaitTimeSeconds: 0,
  encryptionEnabled: false,
  retentionSinkHold: '',
  retentionSinkHoldMaxSeconds: 604800,
  minPopWaitTime: 0,
  priority: 0,
  retryDelay: 1000,
  ttl: 3600,
  maxSize: 0,
} as const;

/** The defaults that each preset replaces. */
export const PRESET_DEFAULTS = {
  jobs: {
    retryLimit: 160,
    backoffMs: [1000, 2000, 4000, 8000, 15000, 30000, 60000, 120000, 300000, 600000],
    backoffJitterPercent: 20,
    maxExpiries: 20,
    retentionEnabled: true,
    completedRetentionSeconds: 604800,
  },
  events: {
    retryLimit: 160,
    backoffMs: [1000, 2000, 4000, 8000, 15000, 30000, 60000, 120000, 300000, 600000],
    backoffJitterPercent: 20,
    maxExpiries: 20,
    pauseOnFailure: true,
  },
  live: {
    retryLimit: 160,
    backoffMs: [1000, 2000, 4000, 8000, 15000, 30000, 60000, 120000, 300000, 600000],
    backoffJitterPercent: 20,
    maxExpiries: 20,
    maxWaitTimeSeconds: 86400,
  },
} as const;
