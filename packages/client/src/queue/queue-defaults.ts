// The broker's defaults for the options of a configured queue.
// `npm run openapi` generates this file: do not edit it.

/** The broker's defaults for a configured queue. `create()` replaces `retryLimit` in a new one. */
export const QUEUE_DEFAULTS = Object.freeze({
  leaseTime: 300,
  retryLimit: 3,
  priority: 0,
  delayedProcessing: 0,
  windowBuffer: 0,
  maxSize: 0,
  retentionSeconds: 0,
  completedRetentionSeconds: 0,
  encryptionEnabled: false,
});

/** The retries of the presets. */
export const PRESET_RETRIES = {
  retryLimit: 160,
  backoffMs: [1000, 2000, 4000, 8000, 15000, 30000, 60000, 120000, 300000, 600000],
  backoffJitterPercent: 20,
  maxExpiries: 20,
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
