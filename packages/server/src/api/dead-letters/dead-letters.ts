// Dead letters: list, replay, removal (wire contract §8).

import { parseUuid } from '@queen-ts/base';
import { readDeadLetterById, readDeadLetterId, readDeadLetters } from '@queen-ts/engine';
import {
  BrokerError,
  NO_PARTITION,
  parsePartitionId,
  renderDeadLetters,
  renderReplay,
  REPLAY_GONE,
  splitEditedPayload,
  ZERO_ID,
} from '@queen-ts/protocol';
import type { Id128, ReplayDeadLetterCommand, ReplayDeadLetterOutcome } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import { queryOf, readState, refuseLongNames, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readOptionalBody } from '../../http/body/json-body.ts';
import { pacedJson } from '../../http/response/paced-json.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { requestIds } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { pathSegment } from '../../http/request/target.ts';
import { ReplayBody } from './schemas.ts';

/** Position of the id in `/api/v1/dlq/:id/replay`. */
const ID_SEGMENT = 3;

/** Positions in `/api/v1/messages/:partitionId/:transactionId`. */
const PARTITION_SEGMENT = 3;
const TRANSACTION_SEGMENT = 4;

/** Rows of a page. */
const LIMIT_DEFAULT = 100;
const LIMIT_MAX = 1000;

/** Size of the payloads of a page; a page with larger ones is shorter. */
export const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/** Lists a page of dead letters. */
export async function listDeadLetters(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const page = queryPage(query, { limitDefault: LIMIT_DEFAULT, limitMax: LIMIT_MAX });
  const filter = {
    queue: query.text('queue') ?? '',
    group: query.text('consumerGroup') ?? '',
    bytesMax: PAGE_BYTES_MAX,
    ...page,
  };
  const list = await readState(edge, (view) => readDeadLetters(view, filter));
  // A page that hit the payload limit reports a smaller limit, so that the next page starts at offset + limit.
  const isCut =
    list.deadLetters.length < page.limit && page.offset + list.deadLetters.length < list.total;
  const limit = isCut && list.deadLetters.length > 0 ? list.deadLetters.length : page.limit;
  const shown = { ...list, limit, offset: page.offset };
  return pacedJson(
    edge.clock,
    renderDeadLetters(shown, edge.encryption.opener, edge.broker.calendar),
  );
}

/** Deletes the dead letters of a queue. */
export async function purgeDeadLetters(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const queue = query.text('queue') ?? '';
  const group = query.text('consumerGroup');
  if (queue === '') {
    edge.counters.countError('bad_request');
    const message =
      'set the query parameter queue to the queue whose dead letters you want to delete';
    return json({ success: false, error: 'queue is required', message }, 400);
  }
  if (group === '') {
    const message =
      'nothing was deleted because consumerGroup is empty: name a group, or leave the parameter out to select all';
    throw new BrokerError('bad_request', message);
  }
  const { deleted } = await submitCommand(
    edge,
    { exchange },
    { kind: 'purgeDeadLetters', queue, group },
  );
  return json({ success: true, queue, consumerGroup: group ?? null, deleted });
}

/** Replays the dead letter whose id is in the path. */
export async function replayById(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  return replay(edge, { exchange, body }, async () => parseUuid(pathSegment(exchange, ID_SEGMENT)));
}

/** Replays the dead letter whose id is in the path, with the payload of the body in place of its own. */
export async function replayEdited(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const findId = async (): Promise<Id128 | undefined> =>
    parseUuid(pathSegment(exchange, ID_SEGMENT));
  return replay(edge, { exchange, body }, findId, splitEditedPayload(body));
}

/** Replays the first dead letter of the message in the path. */
export async function replayByMessage(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  return replay(edge, { exchange, body }, async () => {
    const address = addressOf(exchange);
    if (address.partition === NO_PARTITION) return undefined;
    const id = await readState(edge, (view) => readDeadLetterId(view, address), 'leader');
    // On a retry the dead letter is gone. An id that matches nothing still fetches the outcome that is remembered
    // under the key.
    return id ?? (requestIds(edge, { exchange, body }) === undefined ? undefined : ZERO_ID);
  });
}

async function replay(
  edge: Edge,
  write: Write & { readonly body: Uint8Array },
  findId: () => Promise<Id128 | undefined>,
  edit?: ReturnType<typeof splitEditedPayload>,
): Promise<Response> {
  const destination = readDestination(edit?.rest ?? write.body);
  if ('error' in destination) {
    edge.counters.countError('bad_request');
    return json({ success: false, error: destination.error }, 400);
  }
  const { queue, partition } = destination;
  refuseLongNames({ queue, partition });
  const id = await findId();
  if (id === undefined) return jsonBytes(REPLAY_GONE.body, REPLAY_GONE.status);
  const messageId = edge.ids.mint(1);
  const command = { kind: 'replayDeadLetter', id, ...destination, messageId } as const;
  const outcome = await (edit === undefined
    ? submitReplay(edge, write, command)
    : submitEdited(edge, write, { ...command, payload: edit.payload }));
  if (outcome === undefined) return jsonBytes(REPLAY_GONE.body, REPLAY_GONE.status);
  const response = renderReplay(outcome);
  return jsonBytes(response.body, response.status);
}

/**
 * Submits a replay; its payload is sealed for the destination once the leader has asked for that.
 * Undefined when the dead letter is gone.
 */
export async function submitReplay(
  edge: Edge,
  write: Write,
  command: ReplayDeadLetterCommand,
): Promise<ReplayDeadLetterOutcome | undefined> {
  try {
    return await submitCommand(edge, write, command);
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'encryption_required') throw error;
  }
  const letter = await readState(edge, (view) => readDeadLetterById(view, command.id), 'leader');
  if (letter === undefined) return undefined;
  return submitCommand(edge, write, edge.encryption.sealReplay({ letter, command }));
}

/** As {@link submitReplay}. A payload that will be stored encrypted is sealed before it leaves this node. */
async function submitEdited(
  edge: Edge,
  write: Write,
  command: ReplayDeadLetterCommand,
): Promise<ReplayDeadLetterOutcome | undefined> {
  const letter = await readState(edge, (view) => readDeadLetterById(view, command.id), 'leader');
  if (letter === undefined) {
    // The leader may still remember the outcome under the request's idempotency key.
    return submitReplay(edge, write, { ...command, payload: new Uint8Array(0), id: ZERO_ID });
  }
  const { queue = letter.queue, partition = letter.partition } = command;
  refuseLongNames({ queue, partition });
  if (!letter.isEncrypted && !edge.broker.encrypts(queue)) {
    return submitReplay(edge, write, command);
  }
  return submitCommand(edge, write, edge.encryption.sealReplay({ letter, command }));
}

interface Destination {
  readonly queue: string | undefined;
  readonly partition: string | undefined;
  readonly onlyFailedGroup: boolean | undefined;
}

/** The destination of a replay, or what is wrong with the body. */
function readDestination(body: Uint8Array): Destination | { readonly error: string } {
  try {
    const read = readOptionalBody(ReplayBody, body);
    const place = { queue: read?.queue ?? undefined, partition: read?.partition ?? undefined };
    return { ...place, onlyFailedGroup: read?.onlyFailedGroup ?? undefined };
  } catch (error) {
    // This route reports a bad body in its own format instead of the error envelope.
    if (!(error instanceof BrokerError)) throw error;
    const or = 'omit it to replay to the original queue and partition';
    return { error: `${error.message}; ${or}` };
  }
}

/** Deletes all dead letters of the message in the path. */
export async function deleteByMessage(edge: Edge, exchange: Exchange): Promise<Response> {
  const { partition, transactionId } = addressOf(exchange);
  const partitionId = pathSegment(exchange, PARTITION_SEGMENT);
  const { deleted } =
    partition === NO_PARTITION
      ? { deleted: 0 }
      : await submitCommand(
          edge,
          { exchange },
          { kind: 'deleteDeadLetters', partition, transactionId },
        );
  if (deleted > 0) return json({ success: true, partitionId, transactionId, deleted });
  const error = 'Message not found';
  const message =
    'no dead letter has this partition id and transaction id, and live messages cannot be deleted';
  return json({ success: false, partitionId, transactionId, error, message }, 404);
}

/** The address in the path; `NO_PARTITION` when the id is none. */
export function addressOf(exchange: Exchange): {
  readonly partition: number;
  readonly transactionId: string;
} {
  return {
    partition: parsePartitionId(pathSegment(exchange, PARTITION_SEGMENT)),
    transactionId: pathSegment(exchange, TRANSACTION_SEGMENT),
  };
}
