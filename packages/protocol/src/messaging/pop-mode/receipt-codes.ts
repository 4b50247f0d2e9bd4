// The result codes of a receipt, in the order in which they are checked, and their texts. Clients and test suites
// match words in the texts.

/** Verdicts on one receipt; the numbers are in remembered outcomes: add, never reuse. */
export const RECEIPT_CODE = {
  OK: 0,
  MALFORMED: 1,
  INVALID: 2,
  WRONG_GROUP: 3,
  MISMATCH: 4,
  PARTITION_GONE: 5,
  REVOKED: 6,
  MESSAGE_GONE: 7,
  ALREADY_SETTLED: 8,
  STALE_ATTEMPT: 9,
  SUPERSEDED: 10,
  ALREADY_RELEASED: 11,
  EXPIRED: 12,
  INVISIBLE_LIMIT: 13,
  UNKNOWN_STATUS: 14,
  TOO_MUCH: 15,
  REQUIRED: 16,
} as const;
export type ReceiptCode = (typeof RECEIPT_CODE)[keyof typeof RECEIPT_CODE];

const LEASE = 'invalid or expired lease';

const ROWS: Readonly<Record<ReceiptCode, readonly [name: string, text: string]>> = {
  [RECEIPT_CODE.OK]: ['ok', ''],
  [RECEIPT_CODE.MALFORMED]: [
    'receipt_malformed',
    `${LEASE}: the value is not a receipt; send the leaseId of the message as it was popped`,
  ],
  [RECEIPT_CODE.INVALID]: [
    'receipt_invalid',
    `${LEASE}: the receipt was not issued by this cluster`,
  ],
  [RECEIPT_CODE.WRONG_GROUP]: [
    'receipt_wrong_group',
    `${LEASE}: the receipt belongs to another consumerGroup; omit consumerGroup or send the group of the pop`,
  ],
  [RECEIPT_CODE.MISMATCH]: [
    'receipt_mismatch',
    `${LEASE}: partitionId, transactionId or leaseId does not match the receipt`,
  ],
  [RECEIPT_CODE.PARTITION_GONE]: [
    'partition_gone',
    `${LEASE}: the partition was deleted since the message was delivered`,
  ],
  [RECEIPT_CODE.REVOKED]: [
    'receipt_revoked',
    `${LEASE}: the group was moved, deleted or changed its mode since the delivery`,
  ],
  [RECEIPT_CODE.MESSAGE_GONE]: [
    'message_gone',
    'the message is not stored any more: retention removed it before it was acknowledged',
  ],
  [RECEIPT_CODE.ALREADY_SETTLED]: [
    'already_settled',
    'unresolvable: the message is already committed and will not be delivered again',
  ],
  [RECEIPT_CODE.STALE_ATTEMPT]: [
    'receipt_stale_attempt',
    `${LEASE}: the message has been redelivered with a new receipt`,
  ],
  [RECEIPT_CODE.SUPERSEDED]: [
    'receipt_superseded',
    `${LEASE}: a renewal replaced the receipt; send the newest one`,
  ],
  [RECEIPT_CODE.ALREADY_RELEASED]: [
    'already_released',
    `${LEASE}: the message was already released with this receipt`,
  ],
  [RECEIPT_CODE.EXPIRED]: [
    'receipt_expired',
    `${LEASE}: the visibility timeout has passed and the message will be delivered again`,
  ],
  [RECEIPT_CODE.INVISIBLE_LIMIT]: [
    'invisible_limit',
    'the delivery has reached maxInvisibleMs and cannot be renewed further',
  ],
  [RECEIPT_CODE.UNKNOWN_STATUS]: [
    'unknown_status',
    'missing or unknown status: send "completed", "failed", "retry" or "dlq"',
  ],
  [RECEIPT_CODE.TOO_MUCH]: [
    'too_much',
    'the request is too large: this message was not settled; send fewer items at a time',
  ],
  [RECEIPT_CODE.REQUIRED]: [
    'receipt_required',
    'receipt required: this group consumes in pop mode; send the leaseId of the message as it was popped',
  ],
};

/** The code as clients see it. */
export function receiptCodeName(code: number): string {
  return ROWS[code as ReceiptCode][0];
}

/** The error text of a refused item. */
export function receiptCodeText(code: number): string {
  return ROWS[code as ReceiptCode][1];
}
