// Chooses a leader for each partition by rendezvous hashing: all members choose alike, and when a member leaves, only
// its own partitions move.

import type { Topic } from '../admin/topic-commands.ts';
import { ERROR } from '../wire/error-codes.ts';

/** One partition in a Metadata response. */
interface PartitionResponse {
  readonly errorCode: number;
  readonly partitionIndex: number;
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly replicaNodes: readonly number[];
  readonly isrNodes: readonly number[];
}

/** The partitions of a topic. Without `nodeIds` they have no leader. */
export function partitionsOf(
  { id, partitions }: Topic,
  nodeIds: readonly number[],
  leaderEpoch: number,
): PartitionResponse[] {
  // Kafka's tools take the first replica for the preferred leader.
  const replicasOf = nodeIds.map((leader) => [leader, ...nodeIds.filter((it) => it !== leader)]);
  const seeds = nodeIds.map((nodeId) => mix(id[2] ^ mix(id[3] ^ mix(nodeId))));
  const errorCode = nodeIds.length === 0 ? ERROR.LEADER_NOT_AVAILABLE : ERROR.NONE;
  return Array.from({ length: partitions }, (_, partitionIndex) => {
    const scores = seeds.map((seed) => mix(seed + Math.imul(partitionIndex, 0x9e3779b9)));
    const replicaNodes = replicasOf[scores.indexOf(Math.max(...scores))] ?? [];
    const leaderId = replicaNodes[0] ?? -1;
    return {
      errorCode,
      partitionIndex,
      leaderId,
      leaderEpoch,
      replicaNodes,
      isrNodes: replicaNodes,
    };
  });
}

/** The finalizer of MurmurHash3. */
function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
