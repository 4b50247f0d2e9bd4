// Generates every effect that has a hand-written codec. The effects of features get their types from their codecs.

import {
  BYTES,
  fixed,
  ID,
  listOf,
  maybe,
  NAME,
  POSITIVE,
  recordOf,
  TEXT,
  U32,
  UINT,
} from '@queen-ts/base/testing/generators';
import type { FieldsOf, KindsOf } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { EFFECT, EXIT, SUBSCRIPTION_START, HELD_US, ZERO_ID } from '../entry/effects.ts';
import type {
  Consumption,
  CoreEffect,
  CursorPutEffect,
  CursorRetries,
  Drain,
  GroupModeEffect,
  HandoutPutEffect,
  LaneAppendsEffect,
} from '../entry/effects.ts';
import { CONSUMPTION } from '../messaging/pop-mode/pop-mode.ts';
import type { PopOptions } from '../messaging/pop-mode/pop-mode.ts';
import type { ReceiptKey } from '../messaging/pop-mode/receipt.ts';
import type { QueueOptionDescriptor } from '../messaging/queues/option-table.ts';
import {
  CONFIGURED_QUEUE_DEFAULTS,
  patchQueueOptions,
  QUEUE_OPTION_LIST,
} from '../messaging/queues/queue-options.ts';
import type { QueueOptions, QueueOptionsPatch } from '../messaging/queues/queue-options.ts';

const BOOLEAN = fc.boolean();
const ROW_COUNT = fc.integer({ min: 1, max: 4 });
const WAITS = fc.array(U32, { maxLength: 3 });
const MODE = fc.constantFrom(...Object.values(CONSUMPTION));
const ID_OR_ZERO = fc.oneof(ID, fc.constant(ZERO_ID));

function optionValue(row: QueueOptionDescriptor): fc.Arbitrary<unknown> {
  if (row.type === 'integer') return fc.integer();
  if (row.type === 'integers') return WAITS;
  if (row.type === 'choice') return fc.constantFrom(...row.values);
  return row.type === 'boolean' ? BOOLEAN : TEXT;
}

/** The options up to some row of their table are set, because the last one decides how many are stored. */
export const QUEUE_OPTIONS: fc.Arbitrary<QueueOptions> = fc
  .tuple(fc.nat(QUEUE_OPTION_LIST.length), fc.tuple(...QUEUE_OPTION_LIST.map(optionValue)))
  .map(([count, values]) => {
    const entries = QUEUE_OPTION_LIST.slice(0, count).map(({ name }, i) => [name, values[i]]);
    const patch = Object.fromEntries(entries) as QueueOptionsPatch;
    return patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, patch);
  });

const POP_OPTIONS = recordOf<PopOptions>({
  invisibleMs: maybe(U32),
  maxInvisibleMs: maybe(U32),
  maxInFlight: maybe(U32),
  maxUnsettled: maybe(U32),
  shareWorkers: maybe(U32),
  maxDeliveries: maybe(U32),
  retryLimit: maybe(U32),
  backoffMs: maybe(WAITS),
  expiryBackoffMs: maybe(WAITS),
  lateAck: maybe(fc.constantFrom('reject', 'accept')),
  deadLetter: maybe(fc.constantFrom('inherit', 'on', 'off')),
});

const CONSUMPTION_FIELDS: FieldsOf<Consumption> = {
  mode: MODE,
  version: UINT,
  epoch: UINT,
  options: POP_OPTIONS,
  drain: maybe(recordOf<Drain>({ mode: MODE, options: POP_OPTIONS, deadlineUs: UINT })),
  drainTimedOutUs: maybe(UINT),
};

function withOneDrain<T extends Consumption>(it: T): T {
  return it.drain === undefined ? it : { ...it, drainTimedOutUs: undefined };
}

export const GROUP_CONSUMPTION: fc.Arbitrary<Consumption> = recordOf(
  CONSUMPTION_FIELDS,
  withOneDrain,
);

export const RECEIPT_KEY: fc.Arbitrary<ReceiptKey> = recordOf({
  id: POSITIVE,
  secret: BYTES,
  retiredUs: UINT,
});

const RETRIES = recordOf<CursorRetries>({
  failedFrom: UINT,
  failedToExclusive: UINT,
  failedHash: U32,
  backoffUntilUs: UINT,
  batchExpiries: UINT,
  batchToExclusive: UINT,
  soloExpiries: UINT,
  soloOffset: UINT,
  soloLease: fc.nat(1),
});

/** Takes the end of each range as its size. A part whose size, count or time is 0 is all zeros. */
function consistentCursor(it: CursorPutEffect): CursorPutEffect {
  return {
    ...it,
    ...(it.leaseToExclusive === 0
      ? { leaseId: ZERO_ID, leaseExpiresUs: 0, leaseFrom: 0 }
      : { leaseToExclusive: it.leaseFrom + it.leaseToExclusive }),
    ...(it.leasedUs === 0 && { worker: 0 }),
    ...(it.attemptCount === 0 && { attemptFrom: 0 }),
    ...(it.settledToExclusive === 0
      ? { settledLeaseId: ZERO_ID, settledFrom: 0 }
      : { settledToExclusive: it.settledFrom + it.settledToExclusive }),
  };
}

const HANDOUT = recordOf<HandoutPutEffect>({
  ...fixed({ kind: EFFECT.HANDOUT_PUT }),
  partition: POSITIVE,
  group: POSITIVE,
  offset: UINT,
  count: POSITIVE,
  claimId: ID_OR_ZERO,
  attemptId: ID_OR_ZERO,
  // A first delivery has a short form: both counts are 1, and both times are equal.
  attempt: fc.oneof(fc.constant(1), UINT),
  charged: fc.oneof(fc.constant(1), UINT),
  deliveredUs: fc.oneof(fc.constant(5), UINT),
  firstUs: fc.oneof(fc.constant(5), UINT),
  generation: UINT,
  failures: UINT,
  visibleUs: fc.oneof(UINT, fc.constant(HELD_US)),
  worker: U32,
  error: TEXT,
});

function laneAppends(rangeCounts: readonly number[]): fc.Arbitrary<LaneAppendsEffect> {
  const column = listOf(rangeCounts.length, UINT);
  return recordOf({
    ...fixed({ kind: EFFECT.LANE_APPENDS, rangeCounts }),
    queue: POSITIVE,
    blockStart: UINT,
    lanes: column,
    baseOffsets: column,
    counts: column,
    createdUs: column,
    maxTimestamps: listOf(rangeCounts.length, fc.maxSafeInteger()),
    blockSizes: column,
    ranges: listOf(2 * rangeCounts.reduce((sum, count) => sum + count), UINT),
  });
}

/** By their tags. Their times fit an entry of any date until 2041. */
export const CORE_EFFECTS: KindsOf<CoreEffect> = {
  [EFFECT.GENESIS]: recordOf({ ...fixed({ kind: EFFECT.GENESIS }), clusterId: ID, hashKey: ID }),
  [EFFECT.QUEUE_PUT]: recordOf({
    ...fixed({ kind: EFFECT.QUEUE_PUT }),
    tenant: maybe(NAME),
    queue: POSITIVE,
    name: TEXT,
    id: ID,
    createdUs: UINT,
    options: QUEUE_OPTIONS,
  }),
  [EFFECT.QUEUE_DELETE]: recordOf({ ...fixed({ kind: EFFECT.QUEUE_DELETE }), queue: POSITIVE }),
  [EFFECT.PARTITION_PUT]: recordOf({
    ...fixed({ kind: EFFECT.PARTITION_PUT }),
    queue: POSITIVE,
    name: BYTES,
  }),
  [EFFECT.PARTITION_DELETE]: recordOf({
    ...fixed({ kind: EFFECT.PARTITION_DELETE }),
    partition: POSITIVE,
  }),
  [EFFECT.APPEND]: recordOf({
    ...fixed({ kind: EFFECT.APPEND }),
    partition: POSITIVE,
    baseOffset: UINT,
    count: POSITIVE,
    createdUs: UINT,
    blockStart: UINT,
    blockSize: UINT,
  }),
  [EFFECT.APPENDS]: ROW_COUNT.chain((rows) =>
    recordOf({
      ...fixed({ kind: EFFECT.APPENDS }),
      blockStart: UINT,
      partitions: listOf(rows, POSITIVE),
      baseOffsets: listOf(rows, UINT),
      counts: listOf(rows, POSITIVE),
      createdUs: listOf(rows, UINT),
      blockSizes: listOf(rows, UINT),
    }),
  ),
  [EFFECT.LANE_APPENDS]: fc.array(fc.nat(2), { minLength: 1, maxLength: 4 }).chain(laneAppends),
  [EFFECT.LOG_START]: recordOf(
    {
      ...fixed({ kind: EFFECT.LOG_START }),
      partition: POSITIVE,
      offset: UINT,
      retainedBlocks: UINT,
      retainedBytes: UINT,
      oldestUs: UINT,
    },
    (it) => (it.retainedBlocks === 0 ? { ...it, oldestUs: 0 } : it),
  ),
  [EFFECT.GROUP_PUT]: recordOf(
    {
      ...fixed({ kind: EFFECT.GROUP_PUT }),
      group: POSITIVE,
      queue: POSITIVE,
      name: NAME,
      registered: BOOLEAN,
      registeredUs: UINT,
      mode: fc.constantFrom(...Object.values(SUBSCRIPTION_START)),
      fromUs: UINT,
      conflation: BOOLEAN,
    },
    (it) => (it.mode === SUBSCRIPTION_START.ALL ? { ...it, fromUs: 0 } : it),
  ),
  [EFFECT.GROUP_DELETE]: recordOf({ ...fixed({ kind: EFFECT.GROUP_DELETE }), group: POSITIVE }),
  [EFFECT.CURSOR_PUT]: recordOf(
    {
      ...fixed({ kind: EFFECT.CURSOR_PUT }),
      partition: POSITIVE,
      group: POSITIVE,
      next: UINT,
      retryCount: UINT,
      leaseId: ID,
      leaseExpiresUs: UINT,
      leaseFrom: UINT,
      leaseToExclusive: UINT,
      leasedUs: UINT,
      worker: U32,
      attemptFrom: UINT,
      attemptCount: UINT,
      settledLeaseId: ID,
      settledFrom: UINT,
      settledToExclusive: UINT,
      retries: maybe(RETRIES),
    },
    consistentCursor,
  ),
  [EFFECT.CURSORS_LEASE]: ROW_COUNT.chain((rows) =>
    recordOf({
      ...fixed({ kind: EFFECT.CURSORS_LEASE }),
      group: POSITIVE,
      leaseId: ID,
      leaseExpiresUs: UINT,
      worker: U32,
      partitions: listOf(rows, POSITIVE),
      froms: listOf(rows, UINT),
      sizes: listOf(rows, POSITIVE),
    }),
  ),
  [EFFECT.CURSORS_COMPLETE]: ROW_COUNT.chain((rows) =>
    recordOf({
      ...fixed({ kind: EFFECT.CURSORS_COMPLETE }),
      group: POSITIVE,
      partitions: listOf(rows, POSITIVE),
      nexts: listOf(rows, UINT),
    }),
  ),
  [EFFECT.CURSOR_DELETE]: recordOf({
    ...fixed({ kind: EFFECT.CURSOR_DELETE }),
    partition: POSITIVE,
    group: POSITIVE,
  }),
  [EFFECT.DEAD_LETTER_PUT]: recordOf({
    ...fixed({ kind: EFFECT.DEAD_LETTER_PUT }),
    deadLetter: POSITIVE,
    partition: POSITIVE,
    group: POSITIVE,
    offset: UINT,
    retryCount: UINT,
    failedUs: UINT,
    recordStart: UINT,
    blockSize: UINT,
    recordSize: UINT,
  }),
  [EFFECT.DEAD_LETTER_DELETE]: recordOf({
    ...fixed({ kind: EFFECT.DEAD_LETTER_DELETE }),
    deadLetter: POSITIVE,
  }),
  [EFFECT.MAINTENANCE]: recordOf({
    ...fixed({ kind: EFFECT.MAINTENANCE }),
    pushPaused: BOOLEAN,
    popPaused: BOOLEAN,
    ephemeralPaused: BOOLEAN,
  }),
  [EFFECT.EPHEMERAL_QUEUE]: recordOf({
    ...fixed({ kind: EFFECT.EPHEMERAL_QUEUE }),
    tenant: maybe(NAME),
    name: NAME,
    options: TEXT,
  }),
  [EFFECT.RECEIPT_KEYS]: recordOf({
    ...fixed({ kind: EFFECT.RECEIPT_KEYS }),
    keys: fc.array(RECEIPT_KEY, { minLength: 1, maxLength: 3 }),
  }),
  [EFFECT.GROUP_MODE]: recordOf<GroupModeEffect>(
    { ...fixed({ kind: EFFECT.GROUP_MODE }), group: POSITIVE, ...CONSUMPTION_FIELDS },
    withOneDrain,
  ),
  [EFFECT.HANDOUT_PUT]: HANDOUT,
  [EFFECT.HANDOUT_SETTLE]: recordOf({
    ...fixed({ kind: EFFECT.HANDOUT_SETTLE }),
    partition: POSITIVE,
    group: POSITIVE,
    offset: UINT,
    count: POSITIVE,
    exit: fc.constantFrom(...Object.values(EXIT)),
  }),
  [EFFECT.HANDOUT_RESET]: recordOf({
    ...fixed({ kind: EFFECT.HANDOUT_RESET }),
    partition: POSITIVE,
    group: POSITIVE,
    turn: UINT,
    fresh: UINT,
  }),
};
