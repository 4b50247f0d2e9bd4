// The presets: named sets of defaults for a queue's options. A queue stores the values, so a later
// release can change a preset without changing a queue.

/** The names of the presets. */
export const PRESET_NAMES = ['jobs', 'events', 'live'] as const;

export type PresetName = (typeof PRESET_NAMES)[number];

/** The waits of 160 retries add up to between 20 and 25 hours, and those between 20 expiries to more than an hour. */
const RETRIES = {
  retryLimit: 160,
  backoffMs: [1000, 2000, 4000, 8000, 15_000, 30_000, 60_000, 120_000, 300_000, 600_000],
  backoffJitterPercent: 20,
  maxExpiries: 20,
} as const;

/** The defaults that each preset replaces. */
export const PRESETS = {
  jobs: { ...RETRIES, retentionEnabled: true, completedRetentionSeconds: 604_800 },
  events: { ...RETRIES, pauseOnFailure: true },
  live: { ...RETRIES, maxWaitTimeSeconds: 86_400 },
} as const satisfies Record<PresetName, object>;
