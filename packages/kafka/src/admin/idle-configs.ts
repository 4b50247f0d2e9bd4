// Finds the configs that were set and do nothing. Kafka's responses have no place for a warning, so they are logged.

import type { TopicView } from '@queen-ts/engine';

const ALWAYS_USED = new Set(['max.message.bytes', 'message.timestamp.type']);

/** The cleanup policy that each of the other configs with an effect needs. */
const POLICY_OF: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'compact'],
  ['delete.retention.ms', 'compact'],
  ['max.compaction.lag.ms', 'compact'],
  ['min.compaction.lag.ms', 'compact'],
  ['retention.bytes', 'delete'],
  ['retention.ms', 'delete'],
  ['segment.ms', 'compact'],
]);

/** Why a config of a topic has no effect; undefined if it has one. */
export function whyIdle(
  { name: topic, options, configs }: TopicView,
  name: string,
): string | undefined {
  const policy = configs.get('cleanup.policy') ?? 'delete';
  if (ALWAYS_USED.has(name) || (name === 'cleanup.policy' && policy === 'delete')) return undefined;
  const needed = POLICY_OF.get(name);
  if (needed === undefined) return `${name} is only stored`;
  if (!policy.includes(needed)) return `${name} needs cleanup.policy=${needed}`;
  return options.kafkaCleanup || name === 'retention.ms'
    ? undefined
    : `${name} needs \`queen-ts queue configure ${topic} kafkaCleanup=true\``;
}
