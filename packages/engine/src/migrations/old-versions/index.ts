// How entries of cluster versions below 7 differ when they are applied, and what the step from such a version needs.
// No command is planned at those versions. A change here would give an old log another meaning.

interface Versioned {
  readonly clusterVersion: number;
}

/** Version 1 has no stored record: it is that of a state that was never raised. */
export function wasRaised({ clusterVersion }: Versioned): boolean {
  return clusterVersion > 1;
}

/** Whether a counter that has used its 32-bit numbers continues in a wide range. */
export function hasWideNumbers({ clusterVersion }: Versioned): boolean {
  return clusterVersion >= 5;
}

/** Whether conditional appends exist, but do not mark their partitions. */
export function leavesOffsetsUnmarked({ clusterVersion }: Versioned): boolean {
  return clusterVersion === 5;
}

/** Whether a link is also remembered under a key of its own. */
export function hasLinkKeys({ clusterVersion }: Versioned): boolean {
  return clusterVersion >= 6;
}

/** Whether deleted sources and filters are remembered. */
export function hasLastingRoutes({ clusterVersion }: Versioned): boolean {
  return clusterVersion >= 6;
}

/** Whether clients keep the records of their jobs in KV. */
export function hasJobsInKv({ clusterVersion }: Versioned): boolean {
  return clusterVersion < 6;
}

/** Whether a restore or a promotion records the cluster that it continues. */
export function hasGenerations({ clusterVersion }: Versioned): boolean {
  return clusterVersion >= 6;
}

/** Whether transaction ids are remembered in the class of their queue. */
export function hasIdClasses({ clusterVersion }: Versioned): boolean {
  return clusterVersion >= 7;
}
