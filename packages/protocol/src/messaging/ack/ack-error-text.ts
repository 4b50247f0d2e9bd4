// The error texts of failed ack items. Clients and test suites match words in them.

import { ACK_ERROR } from '../../commands/outcomes.ts';
import { ACK_ERROR_TEXT_LENGTH_MAX } from '../../limits.ts';
import { RECEIPT_CODE, receiptCodeText } from '../pop-mode/receipt-codes.ts';

const TEXTS: Readonly<Record<number, string>> = {
  [ACK_ERROR.UNKNOWN_PARTITION]:
    'unknown partition: send the partitionId of the message as it was popped',
  [ACK_ERROR.INVALID_LEASE]: 'invalid or expired lease: the messages may have been delivered again',
  [ACK_ERROR.UNRESOLVABLE]:
    'unresolvable transactionId: no such message is waiting for this group in the partition, ' +
    'or it is already committed; send the consumerGroup of the pop',
  [ACK_ERROR.UNKNOWN_STATUS]:
    'missing or unknown status: send "completed", "failed", "retry" or "dlq"',
  [ACK_ERROR.TOO_MUCH]:
    'the ack request is too large: this message was not settled and may be delivered again; ' +
    'send fewer items at a time',
  [ACK_ERROR.RECEIPT_REQUIRED]: receiptCodeText(RECEIPT_CODE.REQUIRED),
  [ACK_ERROR.NO_RECEIPT]: receiptCodeText(RECEIPT_CODE.MALFORMED),
};

/** Instead of the text of UNKNOWN_PARTITION, for an item that names none. */
export const NO_PARTITION_ID_TEXT =
  'unknown partition: partitionId is missing or malformed; send it as it was popped';

/** The same for a single ack, which may be a batch with a misspelled field name. */
export const NO_PARTITION_ID_ALONE_TEXT = `${NO_PARTITION_ID_TEXT}, and several acks as {"acknowledgments":[…]}`;

/** Instead of UNRESOLVABLE's, for an item without a transaction id. */
export const NO_TRANSACTION_ID_TEXT =
  'unresolvable: transactionId must be a string, so no message was found, ' +
  'whether pending or already committed; send it as it was popped';

/** The text of an {@link ACK_ERROR} other than NONE. */
export function ackErrorText(error: number): string {
  return TEXTS[error] ?? `error ${error}`;
}

/** The `error` that a client sent with an ack, as it is kept: well-formed, and cut to its limit. */
export function cutErrorText(text: string): string {
  if (text.length <= ACK_ERROR_TEXT_LENGTH_MAX) return text.toWellFormed();
  return `${text.slice(0, ACK_ERROR_TEXT_LENGTH_MAX - 1).toWellFormed()}…`;
}
