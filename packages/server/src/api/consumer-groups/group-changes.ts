// Consumer groups: seek, subscription, deletion (wire contract §9).

import { readGroupQueues } from '@queen-ts/engine';
import {
  BrokerError,
  ignoredValue,
  readInstant,
  readWhere,
  shown,
  TIME_WORDS,
} from '@queen-ts/protocol';
import type { SeekTarget } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState, refuseLongNames, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { warn } from '../../http/input/warn.ts';
import { readJsonBody, readOptionalBody } from '../../http/body/json-body.ts';
import { requestIds } from '../request-options.ts';
import { pathSegment } from '../../http/request/target.ts';
import { SeekBody, SubscriptionBody } from './schemas.ts';
import { partitionOfPath } from '../name-in-query.ts';

/** Positions in `/api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/seek`. */
const GROUP_SEGMENT = 3;
const QUEUE_SEGMENT = 5;
const PARTITION_SEGMENT = 7;

/** Queues from which a group is deleted at once. */
const DELETIONS_AT_ONCE = 32;

/** Deletes a group from all queues. */
export async function deleteEverywhere(edge: Edge, exchange: Exchange): Promise<Response> {
  const group = pathSegment(exchange, GROUP_SEGMENT);
  const requestIdOf = requestIds(edge, { exchange });
  // On a retry the group is already gone, so this includes the queues that have a remembered outcome.
  const queues = await readState(
    edge,
    (view) => readGroupQueues(view, group, requestIdOf),
    'leader',
  );
  return json(await deleteGroup(edge, exchange, { group, queues, queueName: null }));
}

/** Deletes a group from one queue. */
export async function deleteFromQueue(edge: Edge, exchange: Exchange): Promise<Response> {
  const group = pathSegment(exchange, GROUP_SEGMENT);
  const queueName = pathSegment(exchange, QUEUE_SEGMENT);
  return json(await deleteGroup(edge, exchange, { group, queues: [queueName], queueName }));
}

/** Deletes a group from some queues; a repeated call goes on where a failed one ended. */
async function deleteGroup(
  edge: Edge,
  exchange: Exchange,
  from: {
    readonly group: string;
    readonly queues: readonly string[];
    readonly queueName: string | null;
  },
): Promise<unknown> {
  const { group, queueName } = from;
  const query = queryOf(exchange);
  const withRegistration =
    query.text('deleteMetadata') === '' || query.boolean('deleteMetadata') !== false;
  const queues: string[] = [];
  let deletedPartitions = 0;
  let metadataDeleted = false;
  for (let start = 0; start < from.queues.length; start += DELETIONS_AT_ONCE) {
    const names = from.queues.slice(start, start + DELETIONS_AT_ONCE);
    const outcomes = await Promise.all(
      names.map((queue) =>
        submitCommand(
          edge,
          { exchange, part: queue },
          { kind: 'deleteGroup', queue, group, withRegistration },
        ),
      ),
    );
    for (const [position, outcome] of outcomes.entries()) {
      const { cursorsDeleted, registrationDeleted } = outcome;
      deletedPartitions += cursorsDeleted;
      metadataDeleted ||= registrationDeleted;
      if (cursorsDeleted > 0 || registrationDeleted) queues.push(names[position]!);
    }
  }
  return {
    success: true,
    consumerGroup: group,
    queueName,
    deletedPartitions,
    metadataDeleted,
    queues,
  };
}

/** Changes where a group starts in partitions that it has not read. */
export async function subscribe(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const group = pathSegment(exchange, GROUP_SEGMENT);
  const { subscriptionTimestamp, queue, where, start } = readJsonBody(SubscriptionBody, body);
  const form = 'send either subscriptionTimestamp, or queue and where';
  if (subscriptionTimestamp === undefined) {
    if (!queue?.isWellFormed() || where === undefined) throw new BrokerError('bad_request', form);
    refuseLongNames({ queue, group });
    const filter = {
      queue,
      group,
      where: JSON.stringify(readWhere(where)),
      start: start ?? undefined,
    };
    const { found } = await submitCommand(
      edge,
      { exchange, body },
      { kind: 'setFilter', ...filter },
    );
    if (found) return json({ success: true, consumerGroup: group, queueName: queue, where: 'set' });
    return json(
      { success: false, error: 'the group has no filter in this queue: send start to create it' },
      404,
    );
  }
  if ((queue ?? start ?? null) !== null || readWhere(where).length > 0)
    throw new BrokerError('bad_request', form);
  const fromUs = readInstant(subscriptionTimestamp);
  if (fromUs === undefined) {
    const message = `subscriptionTimestamp must be ${TIME_WORDS}, not ${shown(subscriptionTimestamp)}`;
    throw new BrokerError('bad_request', message);
  }
  const command = { kind: 'subscribe', group, fromUs } as const;
  const { queuesUpdated } = await submitCommand(edge, { exchange, body }, command);
  return json({
    success: true,
    consumerGroup: group,
    newTimestamp: subscriptionTimestamp,
    rowsUpdated: queuesUpdated,
  });
}

/** Moves a group in all partitions of a queue. */
export function seekQueue(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  return seek(edge, { exchange, body, partition: undefined });
}

/** Moves a group in one partition. */
export function seekPartition(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  return seek(edge, { exchange, body, partition: partitionOfPath(exchange, PARTITION_SEGMENT) });
}

async function seek(
  edge: Edge,
  request: {
    readonly exchange: Exchange;
    readonly body: Uint8Array;
    readonly partition: string | undefined;
  },
): Promise<Response> {
  const { exchange, body, partition } = request;
  const consumerGroup = pathSegment(exchange, GROUP_SEGMENT);
  const queueName = pathSegment(exchange, QUEUE_SEGMENT);
  const target = readTarget(exchange, body);
  if ('error' in target) {
    edge.counters.countError('bad_request');
    return json({ success: false, error: target.error }, 400);
  }
  // A seek creates the group, so its name must fit the name budget.
  refuseLongNames({ queue: queueName, partition, group: consumerGroup });
  const command = {
    kind: 'seek',
    queue: queueName,
    partition,
    group: consumerGroup,
    target: target.to,
  } as const;
  const { found, partitionsUpdated, ended } = await submitCommand(
    edge,
    { exchange, body },
    command,
  );
  if (!found) {
    const error = `${partition === undefined ? 'Queue' : 'Queue or partition'} not found`;
    return json({ success: false, error, consumerGroup, queueName, partitionsUpdated: 0 }, 404);
  }
  return json({
    success: true,
    consumerGroup,
    queueName,
    partitionName: partition ?? null,
    seekToEnd: target.to.kind === 'end',
    targetTimestamp: target.timestamp,
    partitionsUpdated,
    updated: true,
    ...ended,
  });
}

/** Where a seek goes, with the time as it was sent. */
interface Target {
  readonly to: SeekTarget;
  readonly timestamp: string | null;
}

/** The target in the body or the query, or what is wrong with it. */
function readTarget(exchange: Exchange, body: Uint8Array): Target | { readonly error: string } {
  const query = queryOf(exchange);
  const sent = readOptionalBody(SeekBody, body);
  const queryTimestamp = query.text('timestamp');
  const toEnd = sent?.toEnd ?? query.boolean('toEnd');
  const timestamp = sent?.timestamp ?? queryTimestamp;
  if (queryTimestamp !== undefined && (toEnd === true || queryTimestamp !== timestamp)) {
    return { error: 'the query parameter timestamp conflicts with another target: send only one' };
  }
  if (toEnd === true) {
    if (timestamp) warn(exchange, ignoredValue('timestamp is ignored, because toEnd is true'));
    return { to: { kind: 'end' }, timestamp: null };
  }
  if (typeof timestamp !== 'string') {
    return { error: `the body has no seek target: send {"toEnd":true} or {"timestamp":"…"}` };
  }
  const atUs = readInstant(timestamp);
  if (atUs !== undefined) return { to: { kind: 'instant', atUs }, timestamp };
  return { error: `timestamp must be ${TIME_WORDS}, not ${shown(timestamp)}` };
}
