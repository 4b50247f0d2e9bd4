// Kafka's topic configs: their types and defaults, their validation, and their translation to and from a queue.
// `retention.ms` and `queen.keys` are queue options. All but `queen.keys` are stored as text, and most have no effect.

import type { TopicView } from '@queen-ts/engine';
import { hasDeletePolicy, retentionOptionsOf } from '@queen-ts/protocol';
import type { QueueOptionsPatch } from '@queen-ts/protocol';
import { failure } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import { BATCH_BYTES_MAX_DEFAULT } from '../produce/batch-target.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { TopicChange } from './topic-commands.ts';

/** Kafka's numbers for the types of configs. */
export const CONFIG_TYPE = { BOOLEAN: 1, STRING: 2, INT: 3, LONG: 5, DOUBLE: 6, LIST: 7 } as const;

/** Kafka's numbers for where a value comes from. */
export const CONFIG_SOURCE = { TOPIC: 1, STATIC_BROKER: 4, DEFAULT: 5 } as const;

/** One config in a response. */
export interface DescribedConfig {
  readonly name: string;
  readonly value: string;
  readonly configType: number;
  readonly configSource: number;
  readonly readOnly: boolean;
}

/** A name with its new value; null resets it. */
export type ConfigValue = readonly [name: string, value: string | null];

interface Definition {
  readonly type: number;
  readonly fallback: string;
  /** What a valid value is, in words. */
  readonly expected: string;
  readonly accepts: (value: string) => boolean;
}

const INT_MAX = 2n ** 31n - 1n;
const LONG_MAX = 2n ** 63n - 1n;

function integer(
  type: number,
  max: bigint,
): (fallback: number | bigint, min?: number) => Definition {
  return (fallback, min = 0) => ({
    type,
    fallback: String(fallback),
    expected: `a whole number from ${min} to ${max}`,
    accepts: (value) => /^-?\d{1,19}$/.test(value) && BigInt(value) >= min && BigInt(value) <= max,
  });
}

const int = integer(CONFIG_TYPE.INT, INT_MAX);
const long = integer(CONFIG_TYPE.LONG, LONG_MAX);

function matching(type: number, fallback: string, pattern: RegExp, expected: string): Definition {
  return { type, fallback, expected, accepts: (value) => pattern.test(value) };
}

/** The first word is the default. */
function oneOf(...words: string[]): Definition {
  const pattern = new RegExp(`^(${words.join('|')})$`);
  return matching(CONFIG_TYPE.STRING, words[0]!, pattern, words.join(' or '));
}

const OFF = matching(CONFIG_TYPE.BOOLEAN, 'false', /^(true|false)$/i, 'true or false');
const REPLICAS = matching(CONFIG_TYPE.LIST, '', /^[\d:,*]*$/, 'a list of partition:broker');
const POLICIES = /^(delete|compact)(,(delete|compact))?$/;

/** The topic configs of Kafka 4.1, three that older clients still set, and our own. */
const DEFINITIONS: ReadonlyMap<string, Definition> = new Map(
  Object.entries({
    'cleanup.policy': matching(CONFIG_TYPE.LIST, 'delete', POLICIES, 'delete, compact or both'),
    'compression.gzip.level': int(-1, -1),
    'compression.lz4.level': int(9),
    'compression.type': oneOf('producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'),
    'compression.zstd.level': int(3, -131_072),
    'delete.retention.ms': long(86_400_000),
    'file.delete.delay.ms': long(60_000),
    'flush.messages': long(1),
    'flush.ms': long(0),
    'follower.replication.throttled.replicas': REPLICAS,
    'index.interval.bytes': int(4096),
    'leader.replication.throttled.replicas': REPLICAS,
    'local.retention.bytes': long(-2, -2),
    'local.retention.ms': long(-2, -2),
    'max.compaction.lag.ms': long(LONG_MAX),
    'max.message.bytes': int(BATCH_BYTES_MAX_DEFAULT),
    'message.downconversion.enable': OFF,
    'message.format.version': matching(CONFIG_TYPE.STRING, '3.0-IV1', /^[\w.-]+$/, 'a version'),
    'message.timestamp.after.max.ms': long(LONG_MAX),
    'message.timestamp.before.max.ms': long(LONG_MAX),
    'message.timestamp.difference.max.ms': long(LONG_MAX),
    'message.timestamp.type': oneOf('CreateTime', 'LogAppendTime'),
    'min.cleanable.dirty.ratio': matching(CONFIG_TYPE.DOUBLE, '0.5', /^[\d.E-]+$/i, 'a ratio'),
    'min.compaction.lag.ms': long(0),
    'min.insync.replicas': int(1, 1),
    preallocate: OFF,
    'queen.keys': oneOf('partition', 'ignore'),
    'remote.log.copy.disable': OFF,
    'remote.log.delete.on.disable': OFF,
    'remote.storage.enable': OFF,
    'retention.bytes': long(-1, -1),
    'retention.ms': long(-1, -1),
    'segment.bytes': int(1_073_741_824),
    'segment.index.bytes': int(10_485_760),
    'segment.jitter.ms': long(0),
    'segment.ms': long(604_800_000),
    'unclean.leader.election.enable': OFF,
  }),
);

/** The memory of one topic's configs in a response, as objects and encoded. */
export const DESCRIBED_TOPIC_BYTES = 8192;

/** Whether a config is a list, to which items can be appended. */
export function isList(name: string): boolean {
  return DEFINITIONS.get(name)?.type === CONFIG_TYPE.LIST;
}

/** Translates new values into a change of the topic, or says which one is invalid. */
export function changeOf(
  values: readonly ConfigValue[],
): Required<Pick<TopicChange, 'options' | 'configs'>> | Failure {
  let options: QueueOptionsPatch = {};
  const configs: ConfigValue[] = [];
  const seen = new Set<string>();
  for (const [name, given] of values) {
    const definition = DEFINITIONS.get(name);
    if (definition === undefined) return invalid(`unknown topic config ${JSON.stringify(name)}`);
    if (seen.has(name)) return failure(ERROR.INVALID_REQUEST, `${name} is given more than once`);
    seen.add(name);
    const value = given === null ? null : itemsOf(given).join(',');
    if (value !== null && !definition.accepts(value)) {
      return invalid(`${name} must be ${definition.expected}, not ${JSON.stringify(given)}`);
    }
    if (name === 'retention.ms') options = { ...options, ...retentionOptionsOf(value) };
    if (name === 'queen.keys')
      options = { ...options, kafkaKeys: value as 'ignore' | 'partition' | null };
    else configs.push([name, value]);
  }
  return { options, configs };
}

/** The items of a comma-separated list, each once. */
export function itemsOf(list: string): string[] {
  return [...new Set(list.split(',', 256).map((item) => item.trim()))].filter((it) => it !== '');
}

/** Every config of a topic. */
export function describeTopic({
  options,
  configs,
}: {
  options: QueueOptionsPatch;
  configs: TopicView['configs'];
}): DescribedConfig[] {
  const fromOptions = new Map([
    ['retention.ms', retentionMsOf(options, configs)],
    ['queen.keys', options.kafkaKeys ?? undefined],
  ]);
  return [...DEFINITIONS].map(([name, { type: configType, fallback }]) => {
    const own = (fromOptions.has(name) ? fromOptions : configs).get(name);
    const configSource = own === undefined ? CONFIG_SOURCE.DEFAULT : CONFIG_SOURCE.TOPIC;
    // MirrorMaker copies every config that is not read-only, and Kafka would refuse ours.
    const readOnly = name === 'queen.keys';
    return { name, value: own ?? fallback, configType, configSource, readOnly };
  });
}

/** Tools compare a config with what they set, so the stored text is reported for as long as the options agree with it. */
function retentionMsOf(
  options: QueueOptionsPatch,
  configs: TopicView['configs'],
): string | undefined {
  const stored = configs.get('retention.ms');
  if (!hasDeletePolicy(configs)) return stored;
  const seconds = options.retentionEnabled === true ? (options.retentionSeconds ?? 0) : 0;
  if (retentionOptionsOf(stored).retentionSeconds === seconds) return stored;
  return seconds > 0 ? String(seconds * 1000) : undefined;
}

function invalid(message: string): Failure {
  return failure(ERROR.INVALID_CONFIG, message);
}
