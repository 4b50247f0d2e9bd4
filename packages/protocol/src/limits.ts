// Named limits of the wire. Everything bounded has its bound here.

/** Reserved group name of queue mode. */
export const QUEUE_MODE_GROUP = '__QUEUE_MODE__';

/** Partition of a push that names none. */
export const DEFAULT_PARTITION = 'Default';

/** Tenant of every request while tenancy is off. */
export const DEFAULT_TENANT = '00000000-0000-0000-0000-000000000001';

/** bytes(tenant) + bytes(queue) + max(bytes(partition), bytes(group)) (wire contract §0.4). */
export const NAME_BUDGET_BYTES = 447;

/**
 * The most items of one push. A tiny item takes ten times its size in memory while it is handled, and parsing a body
 * of such items occupies the thread.
 */
export const PUSH_ITEMS_MAX = 2 ** 18;

/**
 * The most items, partitions and payload bytes of one push that the leader plans at a time, unless a single partition
 * has more. Planning that much takes tens of milliseconds, even if each partition creates a queue.
 */
export const PUSH_PART = {
  ITEMS_MAX: 16_384,
  GROUPS_MAX: 1024,
  BYTES_MAX: 4 * 1024 * 1024,
} as const;

/** Longest namespace or task label of a queue in bytes of UTF-8. */
export const LABEL_BYTES_MAX = 411;

/** Most items of one ack, and most acks of one transaction: as many as one pop can deliver. */
export const ACK_ITEMS_MAX = 65_536;

/** Longest transaction id in bytes of UTF-8. */
export const TRANSACTION_ID_BYTES_MAX = 65_535;

/** Longest error text of an ack in UTF-16 units; a longer one is cut and ends in `…`. */
export const ACK_ERROR_TEXT_LENGTH_MAX = 4096;

/** Longest `sub` of a token that is stored with a message, in bytes of UTF-8. */
export const PRODUCER_SUB_BYTES_MAX = 65_535;

/**
 * Deepest nesting of arrays and objects in what a scanner skips as one value: a payload, or all operations
 * of a transaction.
 */
export const JSON_DEPTH_MAX = 20_000;

/** Default of `QUEEN_MAX_BODY_BYTES`. */
export const BODY_BYTES_MAX_DEFAULT = 64 * 1024 * 1024;

/** Most that a binary body may inflate to, in bytes, even where `QUEEN_MAX_BODY_BYTES` is higher. */
export const INFLATED_BYTES_MAX = 256 * 1024 * 1024;

/** Default of `QUEEN_RAFT_ENTRY_MAX_BYTES`: the largest planned command. */
export const ENTRY_BYTES_MAX_DEFAULT = 96 * 1024 * 1024;

/** Longest `Idempotency-Key` in bytes of UTF-8. */
export const IDEMPOTENCY_KEY_BYTES_MAX = 255;

/** The default batch size of a pop. */
export const POP_BATCH_DEFAULT = 200;

/** Most that one pop delivers, in bytes, unless a single message is larger. */
export const POP_BYTES_MAX_DEFAULT = 16 * 1024 * 1024;

/** Most partitions that a conflating pop asks for by itself (wire contract §2.1). */
export const CONFLATED_PARTITIONS_MAX = 64;

/** The default length of a lease extension, in seconds. */
export const EXTEND_SECONDS_DEFAULT = 60;

/** Longest lease extension in seconds. */
export const EXTEND_SECONDS_MAX = 2 ** 31 - 1;

/** Longest `timeout` of a pop in milliseconds. */
export const POP_TIMEOUT_MS_MAX = 600_000;

/** Longest wait before a redelivery: a week. */
export const WAIT_MS_MAX = 604_800_000;

/** Most values of a list of waits. */
export const BACKOFF_VALUES_MAX = 32;
