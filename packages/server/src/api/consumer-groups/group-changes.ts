// Consumer groups: seek, subscription, deletion (wire contract §9).

import {
  BrokerError,
  ignoredValue,
  readInstant,
  readWhere,
  shown,
  TIME_WORDS,
} from '@queen-ts/protocol';
import type { SeekTarget } from '@queen-ts/protocol';
import type { z } from 'zod';
import { warn } from '../../http/input/warn.ts';
import { Reply } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { refuseLongNames, submitCommand } from '../control.ts';
import type { Unsuccessful } from '../error-schemas.ts';
import type {
  DeletedGroup,
  NoFilter,
  SeekAnswer,
  SeekBody,
  SeekNotFound,
  SubscriptionAnswer,
  SubscriptionBody,
} from './schemas.ts';

/** Queues from which a group is deleted at once. */
const DELETIONS_AT_ONCE = 32;

/** Deletes a group from some queues; a repeated call goes on where a failed one ended. */
export async function deleteGroup(
  {
    edge,
    exchange,
    params: { group, queue: queueName },
    query: { deleteMetadata: withRegistration },
  }: Call<{ group: string; queue?: string }, { deleteMetadata: boolean }>,
  from: readonly string[],
): Promise<Shown<typeof DeletedGroup>> {
  const queues: string[] = [];
  let deletedPartitions = 0;
  let metadataDeleted = false;
  for (let start = 0; start < from.length; start += DELETIONS_AT_ONCE) {
    const names = from.slice(start, start + DELETIONS_AT_ONCE);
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
    queueName: queueName ?? null,
    deletedPartitions,
    metadataDeleted,
    queues,
  };
}

/** Changes where a group starts in partitions that it has not read. */
export async function subscribe({
  edge,
  write,
  params: { group },
  body,
}: Call<{ group: string }, unknown, z.infer<typeof SubscriptionBody>>): Promise<
  Shown<typeof SubscriptionAnswer> | Reply<404, Shown<typeof NoFilter>>
> {
  const { subscriptionTimestamp, queue, where, start } = body;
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
    const { found } = await submitCommand(edge, write, { kind: 'setFilter', ...filter });
    if (found) return { success: true, consumerGroup: group, queueName: queue, where: 'set' };
    return new Reply(404, {
      success: false,
      error: 'the group has no filter in this queue: send start to create it',
    });
  }
  if ((queue ?? start ?? null) !== null || readWhere(where).length > 0)
    throw new BrokerError('bad_request', form);
  const fromUs = readInstant(subscriptionTimestamp);
  if (fromUs === undefined) {
    const message = `subscriptionTimestamp must be ${TIME_WORDS}, not ${shown(subscriptionTimestamp)}`;
    throw new BrokerError('bad_request', message);
  }
  const command = { kind: 'subscribe', group, fromUs } as const;
  const { queuesUpdated } = await submitCommand(edge, write, command);
  return {
    success: true,
    consumerGroup: group,
    newTimestamp: subscriptionTimestamp,
    rowsUpdated: queuesUpdated,
  };
}

type SeekCall = Call<
  { group: string; queue: string; partition?: string },
  { timestamp: string | undefined; toEnd: boolean | undefined },
  z.infer<typeof SeekBody> | undefined
>;

/** Moves a group in one partition, or in all of a queue. */
export async function seek(
  call: SeekCall,
): Promise<
  | Shown<typeof SeekAnswer>
  | Reply<400, Shown<typeof Unsuccessful>>
  | Reply<404, Shown<typeof SeekNotFound>>
> {
  const { edge, write } = call;
  const { group: consumerGroup, queue: queueName, partition } = call.params;
  const target = readTarget(call);
  if ('error' in target) {
    edge.counters.countError('bad_request');
    return new Reply(400, { success: false, error: target.error });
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
  const { found, partitionsUpdated, ended } = await submitCommand(edge, write, command);
  if (!found) {
    const error = `${partition === undefined ? 'Queue' : 'Queue or partition'} not found`;
    return new Reply(404, {
      success: false,
      error,
      consumerGroup,
      queueName,
      partitionsUpdated: 0,
    });
  }
  return {
    success: true,
    consumerGroup,
    queueName,
    partitionName: partition ?? null,
    seekToEnd: target.to.kind === 'end',
    targetTimestamp: target.timestamp,
    partitionsUpdated,
    updated: true,
    ...ended,
  };
}

/** Where a seek goes, with the time as it was sent. */
interface Target {
  readonly to: SeekTarget;
  readonly timestamp: string | null;
}

/** The target in the body or the query, or what is wrong with it. */
function readTarget({
  exchange,
  query,
  body: sent,
}: SeekCall): Target | { readonly error: string } {
  const queryTimestamp = query.timestamp;
  const toEnd = sent?.toEnd ?? query.toEnd;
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
