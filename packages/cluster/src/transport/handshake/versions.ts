// The versions that a node offers in a handshake. The peer protocol version and the cluster version are
// one number, so the handshake is also how a member reports which cluster version it supports.

import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from '@queen-ts/protocol';

/** An inclusive range of versions. */
export interface VersionRange {
  /** The cluster version of this node's data: a peer that supports less could not read it. */
  readonly min: number;
  /** The newest version of this build, unless the operator holds it back. */
  readonly max: number;
}

/** All versions that this build speaks. */
export const ALL_VERSIONS: VersionRange = { min: CLUSTER_VERSION_MIN, max: CLUSTER_VERSION_MAX };

/** The highest version in both ranges; undefined if there is none. */
export function commonVersion(a: VersionRange, b: VersionRange): number | undefined {
  const version = Math.min(a.max, b.max);
  return version >= Math.max(a.min, b.min) ? version : undefined;
}
