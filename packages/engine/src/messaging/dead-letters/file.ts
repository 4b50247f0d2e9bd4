// Files a dead letter: the message is copied into this entry's payload as a block of one message,
// so that retention of the original cannot remove it. The error text follows the block.

import { encodeUtf8 } from '@queen-ts/base';
import { copyMessage, copySizeMax, EFFECT, TRANSACTION_ID_BYTES_MAX } from '@queen-ts/protocol';
import type { BlockReader } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { Priorities } from '../../state/pools/priorities.ts';
import { SEALED_TEXT_OVERHEAD } from '../../state/sealed-text.ts';
import type { State } from '../../state/state.ts';
import { COST_BYTES_PER_WORK, partitionWork, WORK } from '../../state/work.ts';
import { storedError } from '../ack/error-text.ts';
import { storedBlock } from '../pop/spans.ts';
import { openBlock } from '../stored-blocks.ts';

/** Most stored bytes per UTF-16 code unit: three in UTF-8, which sealing makes four. */
const STORED_BYTES_PER_UNIT = 4;

/** The minimum cost of a dead letter, which covers the work that is independent of its size. */
const COST_BYTES_MIN = 4096;

/** Longest error text that is kept, in bytes of UTF-8. */
const ERROR_BYTES_MAX = 8192;

/** Longest error text in a notice, in UTF-16 code units. */
export const NOTICE_ERROR_LENGTH_MAX = 1024;

/** The size of an escaped character. */
const JSON_BYTES_PER_UNIT = 6;

/** Separates the error text from the details. This byte never occurs in UTF-8. */
export const DETAILS_MARK = 0xff;

/** Comes before the error text, with a priority in the next byte. It never occurs in UTF-8 either. */
export const PRIORITY_MARK = 0xfe;
export const PRIORITY_BYTES = 2;

/** A dead letter to be filed. */
export interface DeadLetter {
  readonly partition: number;
  readonly group: number;
  readonly offset: number;
  readonly retryCount: number;
  readonly error: string;
  /** Stored in place of `error`, whole. The caller seals it. */
  readonly storedError?: string;
  /** The encoded delivery history from pop mode, stored after the error text. */
  readonly details?: Uint8Array;
}

/** Writes the record and applies the effect. The message must be retained, and `context.letters` must have room. */
export function fileDeadLetter(context: PlanContext, letter: DeadLetter): void {
  const { state, payload } = context;
  const block = blockOf(state, letter);
  const recordStart = payload.length;
  const blockSize = copyMessage(payload, block, letter.offset - block.baseOffset);
  const queue = state.queueOf(state.partitions.numbers.get(letter.partition))!;
  // A block has no priorities, so this is the one with which the message was delivered.
  const priority = state.feature(Priorities).from(letter.partition, letter.offset);
  if (priority > 0) payload.raw(Uint8Array.of(PRIORITY_MARK, priority));
  const error = letter.storedError ?? storedError(state, queue, letter.error, ERROR_BYTES_MAX);
  payload.raw(encodeUtf8(error));
  if (letter.details !== undefined) {
    payload.u8(DETAILS_MARK);
    payload.raw(letter.details);
  }
  const recordSize = payload.length - recordStart;
  const noticeBytes = noticeCostOf(state, letter, block);
  if (noticeBytes > 0) context.noticesDue.push(state.nextDeadLetter);
  const costBytes = Math.max(recordSize, COST_BYTES_MIN) + noticeBytes;
  context.letters.spend(costBytes);
  state.openBlocks.charge(costBytes);
  context.jobs.gaveUp(letter, letter.error, state.nextDeadLetter);
  context.emit({
    kind: EFFECT.DEAD_LETTER_PUT,
    deadLetter: state.nextDeadLetter,
    partition: letter.partition,
    group: letter.group,
    offset: letter.offset,
    retryCount: letter.retryCount,
    failedUs: state.nowUs,
    recordStart,
    blockSize,
    recordSize,
  });
}

/** Upper bound on the cost of filing a dead letter, in bytes. */
export function deadLetterCostMax(
  state: State,
  letter: Pick<DeadLetter, 'partition' | 'offset' | 'error'>,
): number {
  const block = blockOf(state, letter);
  const errorSize = Math.min(
    ERROR_BYTES_MAX,
    letter.error.length * STORED_BYTES_PER_UNIT + SEALED_TEXT_OVERHEAD,
  );
  const recordSize =
    copySizeMax(block, letter.offset - block.baseOffset) + PRIORITY_BYTES + errorSize;
  return Math.max(COST_BYTES_MIN, recordSize) + noticeCostOf(state, letter, block);
}

/** Upper bound on the size and the work of a dead letter's notice; 0 if its queue asks for none. */
function noticeCostOf(
  state: State,
  { partition, offset, error }: Pick<DeadLetter, 'partition' | 'offset' | 'error'>,
  block: BlockReader,
): number {
  const queue = state.queueOf(state.partitions.numbers.get(partition));
  if (queue?.options.deadLetterNoticeQueue === undefined) return 0;
  const target = state.tenants.queuesOf(queue.tenant).get(queue.options.deadLetterNoticeQueue);
  const work = target === undefined ? WORK.NEW_QUEUE : Math.ceil(partitionWork(target));
  const idsSize = Math.min(
    copySizeMax(block, offset - block.baseOffset),
    2 * TRANSACTION_ID_BYTES_MAX,
  );
  const textSize = idsSize + Math.min(error.length, NOTICE_ERROR_LENGTH_MAX);
  return COST_BYTES_MIN + textSize * JSON_BYTES_PER_UNIT + work * COST_BYTES_PER_WORK;
}

/** The block that holds a message. */
function blockOf(
  state: State,
  { partition, offset }: Pick<DeadLetter, 'partition' | 'offset'>,
): BlockReader {
  const row = state.partitions.numbers.get(partition);
  return openBlock(state, storedBlock(state.blocks.firstAtOrAfter(row, offset), offset));
}
