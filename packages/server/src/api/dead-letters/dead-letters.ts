// Replays a dead letter (wire contract §8).

import { readDeadLetterById } from '@queen-ts/engine';
import {
  BrokerError,
  parsePartitionId,
  renderReplay,
  REPLAY_GONE,
  ZERO_ID,
} from '@queen-ts/protocol';
import type {
  Id128,
  ReplayDeadLetterCommand,
  ReplayDeadLetterOutcome,
  splitEditedPayload,
} from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { readOptionalBody } from '../../http/body/json-body.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { Reply } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, refuseLongNames, submitCommand } from '../control.ts';
import type { Unsuccessful } from '../error-schemas.ts';
import type { Write } from '../request-options.ts';
import { ReplayBody } from './schemas.ts';

/** Size of the payloads of a page; a page with larger ones is shorter. */
export const PAGE_BYTES_MAX = 16 * 1024 * 1024;

export async function replay(
  { edge, write, body }: Call<unknown, unknown, Uint8Array>,
  findId: () => Id128 | undefined | Promise<Id128 | undefined>,
  edit?: ReturnType<typeof splitEditedPayload>,
): Promise<Response | Reply<400, Shown<typeof Unsuccessful>>> {
  const destination = readDestination(edit?.rest ?? body);
  if ('error' in destination) {
    edge.counters.countError('bad_request');
    return new Reply(400, { success: false, error: destination.error });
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

/** The address in a path; `NO_PARTITION` when the id is none. */
export function addressOf({
  partitionId,
  transactionId,
}: Record<'partitionId' | 'transactionId', string>): {
  readonly partition: number;
  readonly transactionId: string;
} {
  return { partition: parsePartitionId(partitionId), transactionId };
}
