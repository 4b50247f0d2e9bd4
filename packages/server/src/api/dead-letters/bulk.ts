// Dead letters by filter: search, count, redrive and purge. A request is one bounded step, and its
// response names the cursor of the next, so that the client sets the pace and can stop at any time.

import { countDeadLetters, findDeadLetterIds, findDeadLetters } from '@queen-ts/engine';
import type { DeadLetterSearch, DeadLetterView } from '@queen-ts/engine';
import {
  BrokerError,
  QueryError,
  readInstant,
  renderDeadLetterRows,
  shown,
  TIME_WORDS,
} from '@queen-ts/protocol';
import type { DeadLetterRange, ReplayDeadLetterCommand } from '@queen-ts/protocol';
import type { z } from 'zod';
import { verbatim } from '../../http/response/paced-json.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, refuseLongNames, submitCommand } from '../control.ts';
import { STEP_LIMIT } from './bulk-schemas.ts';
import type {
  DeadLetterCountStep,
  FILTERS,
  DeadLetterPurgeStep,
  DeadLetterPurgeBody,
  DeadLetterRedriveBody,
  DeadLetterRedriveStep,
  DeadLetterSearchStep,
} from './bulk-schemas.ts';
import { PAGE_BYTES_MAX } from './dead-letters.ts';

/** Payload bytes that one step of a redrive copies, beyond its last dead letter. */
const REDRIVE_BYTES_MAX = 1024 * 1024;

const NUMBER_MAX = 2 ** 48 - 1;

type Filter = { readonly [Name in keyof typeof FILTERS]?: string | null | undefined };

/** Lists the matches of one step. */
export async function searchStep({
  edge,
  query,
}: Call<unknown, Filter & { limit: number; order: string | undefined }>): Promise<
  Shown<typeof DeadLetterSearchStep>
> {
  const { order = 'newest', limit } = query;
  if (order !== 'newest' && order !== 'oldest')
    throw new QueryError(`query parameter order must be newest or oldest, not ${shown(order)}`);
  const search = { ...searchOf(query), isNewestFirst: order === 'newest' };
  const page = { limit, bytesMax: PAGE_BYTES_MAX };
  const found = await readState(edge, (view) => findDeadLetters(view, search, page));
  const { broker, encryption } = edge;
  const messages = verbatim(
    renderDeadLetterRows(found.deadLetters, encryption.opener, broker.calendar),
  );
  return { messages, next: cursorOf(found.rest) };
}

/** Counts the matches of one step. */
export async function countStep({
  edge,
  query,
}: Call<unknown, Filter>): Promise<Shown<typeof DeadLetterCountStep>> {
  const search = searchOf(query);
  const { count, searched, rest } = await readState(edge, (view) => countDeadLetters(view, search));
  return { count, next: cursorOf(rest), start: cursorOf({ ...searched, after: 0 })! };
}

/** Replays the matches of one step, oldest first. */
export async function redriveStep({
  edge,
  write,
  body: request,
}: Call<unknown, unknown, z.infer<typeof DeadLetterRedriveBody>>): Promise<
  Shown<typeof DeadLetterRedriveStep>
> {
  const replay = replayOf(request);
  const search = searchOf(request);
  const page = { limit: request.limit ?? STEP_LIMIT.usual, bytesMax: REDRIVE_BYTES_MAX };
  const found = await readState(edge, (view) => findDeadLetters(view, search, page), 'leader');
  const { deadLetters, searched, rest } = found;
  const submit = (mustSeal: (letter: DeadLetterView) => boolean) => {
    const replays = deadLetters.map((letter) => {
      const command = { ...replay, id: letter.id, messageId: edge.ids.mint(1) };
      return mustSeal(letter) ? edge.encryption.sealReplay({ letter, command }) : command;
    });
    const command = { kind: 'redrive', queue: request.queue, replays, searched, rest } as const;
    return submitCommand(edge, write, command);
  };
  const outcome = await submit((letter) => letter.isEncrypted).catch((error: unknown) => {
    // The destination encrypts, and these messages were stored before it did or elsewhere.
    if (!(error instanceof BrokerError) || error.code !== 'encryption_required') throw error;
    return submit(() => true);
  });
  const { moved, duplicates } = outcome;
  return { moved, duplicates, next: cursorOf(outcome.rest) };
}

/** Deletes the matches of one step, oldest first. */
export async function purgeStep({
  edge,
  write,
  body: request,
}: Call<unknown, unknown, z.infer<typeof DeadLetterPurgeBody>>): Promise<
  Shown<typeof DeadLetterPurgeStep>
> {
  const search = searchOf(request);
  const limit = request.limit ?? STEP_LIMIT.usual;
  const found = await readState(edge, (view) => findDeadLetterIds(view, search, limit), 'leader');
  const { ids, rest } = found;
  const command = { kind: 'discard', queue: request.queue, ids, rest } as const;
  const outcome = await submitCommand(edge, write, command);
  return { deleted: outcome.deleted, next: cursorOf(outcome.rest) };
}

/** What all replays of a redrive have in common. */
function replayOf(
  request: z.infer<typeof DeadLetterRedriveBody>,
): Omit<ReplayDeadLetterCommand, 'id' | 'messageId'> {
  const queue = request.destination?.queue ?? undefined;
  const partition = request.destination?.partition ?? undefined;
  refuseLongNames({ queue: queue ?? request.queue, partition });
  const onlyFailedGroup = request.onlyFailedGroup ?? undefined;
  return { kind: 'replayDeadLetter', queue, partition, onlyFailedGroup };
}

function searchOf(filter: Filter): DeadLetterSearch {
  return {
    queue: filter.queue ?? undefined,
    group: filter.consumerGroup ?? undefined,
    partition: filter.partition ?? undefined,
    error: filter.error ?? undefined,
    signature: filter.signature ?? undefined,
    fromUs: instantOf(filter, 'from'),
    toUs: instantOf(filter, 'to'),
    range: rangeOf(filter.cursor ?? undefined),
  };
}

function instantOf(filter: Filter, name: 'from' | 'to'): number | undefined {
  const text = filter[name] ?? undefined;
  const us = text === undefined ? undefined : readInstant(text);
  if (text === undefined || us !== undefined) return us;
  throw new BrokerError('bad_request', `${name} must be ${TIME_WORDS}, not ${shown(text)}`);
}

function rangeOf(cursor: string | undefined): DeadLetterRange | undefined {
  if (cursor === undefined) return undefined;
  const [, after = NaN, before = NaN] = /^(\d{1,15})-(\d{1,15})$/.exec(cursor)?.map(Number) ?? [];
  if (after <= NUMBER_MAX && before <= NUMBER_MAX) return { after, before };
  const message = `cursor must be the "next" of an earlier response, not ${shown(cursor)}`;
  throw new BrokerError('bad_request', message);
}

function cursorOf(range: DeadLetterRange | undefined): string | null {
  return range === undefined ? null : `${range.after}-${range.before}`;
}
