// Up to cluster version 3, retained messages stayed in the records before the log's start: the archive (ADR 0069).

import type { Engine } from '@queen-ts/engine';

const SEGMENTS_VERSION = 4;

/**
 * Whether the archive must stay as it is. A member of the last release purges the records under such a state, and
 * expects no segments in its snapshot.
 */
export function keepsArchive({ clusterVersion }: Engine): boolean {
  return clusterVersion < SEGMENTS_VERSION;
}
