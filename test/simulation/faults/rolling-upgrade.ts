// The members restart with the newest release one after the other, while all other faults go on.

import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import type { Cluster } from '../nodes/cluster.ts';
import type { World } from '../world/world.ts';

/** The highest cluster version that the release supports which a node would start with now. */
export function supportedVersion({ profile, time }: World, nodeId: number): number {
  const { upgrade } = profile;
  const isOld = upgrade !== undefined && time.nowUs < upgrade.atUs[nodeId - 1]!;
  return isOld ? upgrade.from : CLUSTER_VERSION_MAX;
}

export function scheduleUpgrade({ world, nodes }: Cluster): void {
  for (const [i, atUs] of world.profile.upgrade?.atUs.entries() ?? []) {
    const node = nodes[i]!;
    world.time.after(atUs - world.time.nowUs, 'fault', node.id, () => node.crash('to be upgraded'));
  }
}
