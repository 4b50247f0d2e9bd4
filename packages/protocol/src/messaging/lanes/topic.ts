// A topic is a queue with the option `kafkaPartitions`. Its Kafka partitions are lanes: logs of pointers to the
// queue's messages (ADR 0063). This file has their limits, and the rule that assigns a message to a lane.

/** The bounds of a topic. */
export const TOPIC_LIMITS = {
  partitionsMax: 1024,
  configsMax: 64,
  /** UTF-8 of the names and values of all its configs. */
  configBytesMax: 4096,
} as const;

/** In `PushCommand.lanes`: the messages of this group go to no lane. */
export const NO_LANE = 0xffffffff;

const TOPIC_NAME = /^(?!\.\.?$)[A-Za-z0-9._-]{1,249}$/;

const MURMUR_SEED = 0x9747b28c;
const MURMUR_FACTOR = 0x5bd1e995;

/** Whether Kafka allows this name for a topic. */
export function isTopicName(name: string): boolean {
  return TOPIC_NAME.test(name);
}

/** A number that identifies a lane forever, because queue numbers are never reused. */
export function laneNumber(queue: number, lane: number): number {
  return queue * TOPIC_LIMITS.partitionsMax + lane;
}

/** The lane of a partition name. Kafka's Java producer chooses the same one for that key. */
export function laneOf(bytes: Uint8Array, start: number, length: number, lanes: number): number {
  return (murmur2(bytes, start, length) & 0x7fffffff) % lanes;
}

/** The 32-bit MurmurHash2, with Kafka's seed. */
function murmur2(bytes: Uint8Array, start: number, length: number): number {
  const end = start + length;
  let hash = MURMUR_SEED ^ length;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const word =
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    const mixed = Math.imul(word, MURMUR_FACTOR);
    hash = Math.imul(hash, MURMUR_FACTOR) ^ Math.imul(mixed ^ (mixed >>> 24), MURMUR_FACTOR);
  }
  if (at < end) {
    for (let shift = 0; at < end; at += 1, shift += 8) hash ^= bytes[at]! << shift;
    hash = Math.imul(hash, MURMUR_FACTOR);
  }
  hash = Math.imul(hash ^ (hash >>> 13), MURMUR_FACTOR);
  return hash ^ (hash >>> 15);
}

/** The queue options for a `retention.ms`. 0 seconds mean no limit, also for more than 68 years. `retentionEnabled` governs other rules too. */
export function retentionOptionsOf(retentionMs: string | null | undefined): {
  retentionEnabled?: true;
  retentionSeconds: number;
} {
  const ms = Number(retentionMs ?? -1);
  const retentionSeconds = Math.max(1, Math.ceil(ms / 1000));
  if (ms < 0 || retentionSeconds >= 2 ** 31) return { retentionSeconds: 0 };
  return { retentionEnabled: true, retentionSeconds };
}

/** Whether `retention.ms` and `retention.bytes` apply under these configs. */
export function hasDeletePolicy(configs: ReadonlyMap<string, string>): boolean {
  return (configs.get('cleanup.policy') ?? 'delete').includes('delete');
}
