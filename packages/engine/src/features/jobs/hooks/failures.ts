// Fails the jobs whose messages a group gives up, and keeps the errors of encrypted jobs out of dead letters.

import {
  BLOCK_FRAME,
  BrokerError,
  jobIdIn,
  jobTransactionId,
  originalIdOf,
  splitContent,
} from '@queen-ts/protocol';
import { transactionIdOf } from '../../../messaging/dead-letters/record.ts';
import { storedBlock } from '../../../messaging/pop/spans.ts';
import { openBlock } from '../../../messaging/stored-blocks.ts';
import type {
  AckReports,
  AckedBatch,
  GroupAt,
  GroupMessage,
  MessageFate,
} from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { Routes } from '../../../state/routing/routes.ts';
import type { State } from '../../../state/state.ts';
import { isAwaitedByCaller } from '../history/child-ends.ts';
import { keepOpen, owesUndos } from '../history/guard.ts';
import { amend, raise } from '../lifecycle/raise.ts';
import { jobAt } from '../places.ts';
import { withLoadedData } from '../records/data.ts';
import type { Job } from '../records/record.ts';
import { isWithheld } from '../records/record.ts';
import { fitError } from '../records/room.ts';
import { hasCipher, isSecretJob, openJobError } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';

const HIDDEN_ERROR = "The error is encrypted: see the job's record";
const DROPPED_ERROR = 'The error is not stored: its job is encrypted, and has ended or moved';

function jobOfMessage(state: State, { partition, group, offset }: GroupMessage): Job | undefined {
  const at = { group: state.groups.get(group)!, row: state.partitions.numbers.get(partition) };
  return at.group.queue.jobCount === 0 ? undefined : jobAt(state, at, offset);
}

/** See `JobHooks.ending`. */
export function fateOf(context: PlanContext, message: GroupMessage, text: string): MessageFate {
  const { state } = context;
  const job = jobOfMessage(state, message);
  if (job === undefined) return undefined;
  if (!owesUndos(job)) return isAwaitedByCaller(state.feature(Jobs), job) ? 'reported' : undefined;
  keepOpen(context, job, text.includes(HIDDEN_ERROR) ? (secretErrorOf(state, job) ?? text) : text);
  return 'kept';
}

/** Undefined if this node cannot decrypt it. */
function secretErrorOf(state: State, job: Job): string | undefined {
  const opener = state.feature(Routes).cipherOf?.(job.tenant).opener;
  try {
    return opener && openJobError(withLoadedData(state, job), opener)?.error;
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

/** See `JobHooks.gaveUp`. */
export function failJob(
  context: PlanContext,
  message: GroupMessage,
  text: string,
  letter: number,
): void {
  const job = jobOfMessage(context.state, message);
  if (job === undefined) return;
  if (isWithheld(job)) return void amend(context, job, { kind: 'lettered', letter });
  const error = text.includes(HIDDEN_ERROR) ? job.error : fitError(context, job, text);
  raise(context, job, { kind: 'failed', error, letter });
}

/** The error texts of some items for dead letters and notes, which are not encrypted. */
export function publicErrors(
  state: State,
  at: GroupAt,
  errors: AckReports['errors'],
  marks: AckedBatch['marks'],
): AckReports['errors'] {
  if (errors === undefined || (state.feature(Jobs).places.sealed.size === 0 && !hasCipher(state)))
    return errors;
  const texts: (string | null)[] = [];
  marks.items.forEach((item, i) => {
    texts[item] = errors[item]! && publicError(state, at, marks.offsets[i]!, errors[item]);
  });
  return texts;
}

function publicError(state: State, at: GroupAt, offset: number, text: string): string {
  const job = jobAt(state, at, offset);
  if (job === undefined) return wasSecretJob(state, at, offset) ? DROPPED_ERROR : text;
  return isSecretJob(state, job) ? HIDDEN_ERROR : text;
}

/** Whether a message of an encrypted queue was a job of the group. It reads the message, because no record may be left. */
function wasSecretJob(state: State, { group, row }: GroupAt, offset: number): boolean {
  if (!group.queue.options.encryptionEnabled) return false;
  if (state.feature(Jobs).lastSerial === 0 || offset < state.partitions.logStart.get(row))
    return false;
  const block = openBlock(state, storedBlock(state.blocks.firstAtOrAfter(row, offset), offset));
  const ordinal = offset - block.baseOffset;
  if (!block.hasTransactionId(ordinal)) return false;
  state.openBlocks.charge(block.frameSize(ordinal));
  const { bytes, spans } = block.frame(ordinal);
  const start = spans[BLOCK_FRAME.PAYLOAD_START]!;
  const { headers } = splitContent(
    bytes.subarray(start, start + spans[BLOCK_FRAME.PAYLOAD_LENGTH]!),
  );
  const original = originalIdOf(headers) ?? transactionIdOf(bytes, spans, block.messageId(ordinal));
  const id = jobIdIn(original);
  return (
    id !== undefined && [group.name, undefined].some((it) => jobTransactionId(id, it) === original)
  );
}
