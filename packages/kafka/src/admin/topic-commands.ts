// What the admin calls share: the checks of a topic's name, its commands, and the loop over the entries of a request.

import { assert } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/base';
import { readTopics } from '@queen-ts/engine';
import type { TopicView } from '@queen-ts/engine';
import { BrokerError, isGranted, isTopicName, notGranted } from '@queen-ts/protocol';
import type { ConfigureTopicCommand, Outcome } from '@queen-ts/protocol';
import { caughtFailure, failure, failureOf } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import type { RequestContext } from '../port/route.ts';
import { ERROR } from '../wire/error-codes.ts';
import { whyIdle } from './idle-configs.ts';

/** Topics or resources in one admin request. */
const ENTRIES_MAX = 10_000;

/** Entries that are processed at once. */
const BATCH_SIZE = 64;

/** The fields of a response without an error. */
export const SUCCESS = { errorCode: ERROR.NONE, errorMessage: null } as const;

/** The response for a name that is no topic. */
export const UNKNOWN_TOPIC: Failure = failure(
  ERROR.UNKNOWN_TOPIC_OR_PARTITION,
  'the topic does not exist',
);

/** The topics in which Kafka keeps its own state. Ours is elsewhere, but as in Kafka no client may write to them. */
export const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
]);

/** What identifies a topic and its partitions. */
export type Topic = Pick<TopicView, 'name' | 'id' | 'partitions'>;

/** The part of a command that a request decides. */
export type TopicChange = Partial<
  Pick<ConfigureTopicCommand, 'options' | 'configs' | 'replacesConfigs' | 'isDryRun'>
>;

/** A topic id as Kafka encodes it. */
export function idBytes(id: Id128): Uint8Array {
  const bytes = Buffer.allocUnsafe(16);
  id.forEach((word, i) => bytes.writeUInt32BE(word, 4 * i));
  return bytes;
}

/** Why the caller cannot use this name, whether or not the topic exists. */
export function nameProblem(name: string, { access }: RequestContext): Failure | undefined {
  if (!isTopicName(name)) {
    const message = 'a topic name has 1 to 249 of the characters A-Z, a-z, 0-9, ".", "_" and "-"';
    return failure(ERROR.INVALID_TOPIC_EXCEPTION, message);
  }
  return isGranted(access?.grants, name) ? undefined : failureOf(notGranted(name), 'admin');
}

/** The caller's topics with these names, or all of them, by name. The read is linearizable. */
export async function findTopics(
  names: readonly string[] | undefined,
  context: RequestContext,
): Promise<ReadonlyMap<string, TopicView>> {
  const options = { ...context.options(), from: 'leader', caller: context.caller } as const;
  const topics = await context.broker.read((view) => readTopics(view, names), options);
  return new Map(topics.map((topic) => [topic.name, topic]));
}

/** Creates or changes a topic. A refusal is thrown as a BrokerError. */
export async function configureTopic(
  action: ConfigureTopicCommand['action'],
  queue: string,
  change: TopicChange,
  context: RequestContext,
): Promise<Extract<Outcome, { kind: 'configureTopic' }> & { readonly isNewQueue: boolean }> {
  const unchanged = { options: {}, configs: [], replacesConfigs: false, isDryRun: false };
  const queueId = context.port.ids.mint(1);
  const outcome = await context.broker.submit(
    { kind: 'configureTopic', action, queue, queueId, ...unchanged, ...change },
    context.options(),
  );
  if (outcome.kind === 'refused') throw new BrokerError(outcome.code, outcome.message);
  assert(outcome.kind === 'configureTopic', () => `configureTopic ended in ${outcome.kind}`);
  if (outcome.result === 'done' && !change.isDryRun)
    await reportIdleConfigs(queue, change, context);
  return { ...outcome, isNewQueue: outcome.queueId.every((word, i) => word === queueId[i]) };
}

/** The change is committed, so a read that fails only costs the warning. */
async function reportIdleConfigs(
  name: string,
  { configs = [] }: TopicChange,
  context: RequestContext,
): Promise<void> {
  if (configs.length === 0) return;
  const topic = (await findTopics([name], context).catch(() => undefined))?.get(name);
  if (topic === undefined) return;
  const reasons = configs.flatMap(([config, value]) =>
    value === null ? [] : (whyIdle(topic, config) ?? []),
  );
  if (reasons.length > 0)
    context.port.log.warn({ topic: name }, `topic configs without effect: ${reasons.join('; ')}`);
}

/** Creates a topic, by default with `QUEEN_KAFKA_DEFAULT_PARTITIONS`. Resolves with the existing one if there is one. */
export async function createTopic(
  name: string,
  change: TopicChange,
  context: RequestContext,
): Promise<Topic & { readonly isNew: boolean }> {
  const options = { kafkaPartitions: context.port.settings.defaultPartitions, ...change.options };
  const fields = {
    queue: name,
    tenant: context.access?.tenant,
    subject: context.subject,
    clientId: context.clientId,
  };
  if (!context.hasRole('read-write')) {
    const trial = await configureTopic('create', name, { options, isDryRun: true }, context);
    if (trial.result === 'done' && !trial.isNewQueue) {
      const message =
        'a Kafka client named a queue that is no topic, and making it one needs the role read-write: set its kafkaPartitions';
      context.port.warnings.warn('no_topic', fields, message);
      throw new BrokerError('forbidden', message);
    }
  }
  const outcome = await configureTopic('create', name, { ...change, options }, context);
  if (outcome.result === 'done' && !outcome.isNewQueue && change.isDryRun !== true) {
    context.port.log.warn(
      fields,
      'a Kafka client made an existing queue a topic: set kafkaPartitions to 0 to undo that',
    );
  }
  const { queueId: id, partitions, result } = outcome;
  return { name, id, partitions, isNew: result === 'done' };
}

/** Throws unless one request may have so many entries. */
export function checkEntryCount({ length }: readonly unknown[]): void {
  if (length <= ENTRIES_MAX) return;
  throw new BrokerError('too_large', `a request may name at most ${ENTRIES_MAX} topics`);
}

/**
 * Runs `change` for each entry, and returns each entry with its result or failure. Entries with the same key get one
 * failure together, as in Kafka. Nothing more is started once the client is gone.
 */
export async function changeEach<Entry, Result>(
  entries: readonly Entry[],
  { keyOf, change }: { keyOf: (entry: Entry) => string; change: (entry: Entry) => Promise<Result> },
  { port, connection }: RequestContext,
): Promise<(readonly [Entry, Result | Failure])[]> {
  checkEntryCount(entries);
  const counts = new Map<string, number>();
  for (const key of entries.map(keyOf)) counts.set(key, (counts.get(key) ?? 0) + 1);
  const distinct = [...new Map(entries.map((entry) => [keyOf(entry), entry])).values()];
  const results: (Result | Failure)[] = [];
  const run = async (entry: Entry): Promise<Result | Failure> => {
    if (counts.get(keyOf(entry))! > 1) {
      return failure(ERROR.INVALID_REQUEST, 'the request names this topic more than once');
    }
    if (results.length > 0 && connection.signal.aborted) {
      return failure(ERROR.REQUEST_TIMED_OUT, 'the connection is closing');
    }
    return change(entry).catch((error: unknown) => caughtFailure(error, 'admin'));
  };
  for (let from = 0; from < distinct.length; from += BATCH_SIZE) {
    if (from > 0) await new Promise<void>((resolve) => port.scheduler.defer(resolve));
    results.push(...(await Promise.all(distinct.slice(from, from + BATCH_SIZE).map(run))));
  }
  return results.map((result, i) => [distinct[i]!, result]);
}
