// The limits of the message store that follow from the settings and the memory limit.

import { STORE_LIMITS_DEFAULT } from '@queen-ts/storage';
import type { StoreLimits } from '@queen-ts/storage';
import type { Config } from '../../config/config.ts';
import { fitted } from '../../config/memory-fit.ts';

/** Below these sizes, a sweep has more files to read at once than its cache can hold pages of. */
const MOVE_BYTES_MIN = 8 * 1024 * 1024;
const CACHE_BYTES_MIN = 24 * 1024 * 1024;

const POLL_US_MIN = 20_000;

/** A move takes half of what lies between two checkpoints, so a node with a short log also has small segments. */
export function storeLimitsOf(config: Config): StoreLimits {
  const defaults = STORE_LIMITS_DEFAULT;
  const { checkpointEveryBytes, eraseWithinSeconds = defaults.eraseWithinUs / 1e6 } = config;
  const moveBytes = Math.min(
    checkpointEveryBytes / 2,
    Math.max(MOVE_BYTES_MIN, fitted(config, defaults.moveBytes)),
  );
  const eraseWithinUs = eraseWithinSeconds * 1e6;
  // The intervals shrink with a log that is far shorter than usual.
  const scale = Math.min(1, Math.max(1 / 20, moveBytes / MOVE_BYTES_MIN));
  return {
    ...defaults,
    moveBytes,
    gatherBytesMin: moveBytes / 2,
    eraseWithinUs,
    cacheBytes: Math.max(CACHE_BYTES_MIN, fitted(config, defaults.cacheBytes)),
    moveAgeUs: defaults.moveAgeUs * scale,
    pollUs: Math.max(POLL_US_MIN, defaults.pollUs * scale),
    surveyUs: defaults.surveyUs * scale,
    dropUs: defaults.dropUs * scale,
  };
}
