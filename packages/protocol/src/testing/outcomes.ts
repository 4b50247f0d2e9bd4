// Generates the outcomes and errors that have a packed form between threads or members.

import {
  columnOf,
  fixed,
  ID,
  maybe,
  NAME,
  POSITIVE,
  recordOf,
  similarItems,
  TEXT,
  U32,
  UINT,
} from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import type { BlockSpan, Claim, ClaimedHandouts, PopOutcome } from '../commands/outcomes.ts';
import { BrokerError, ERRORS } from '../errors.ts';
import type { ErrorCode } from '../errors.ts';
import type { ScopedPause } from '../messaging/flow-control/feature.ts';
import { RECEIPT_KEY } from './effects.ts';

const TRUE = fc.constant(true as const);

export const ERROR_CODE: fc.Arbitrary<ErrorCode> = fc.constantFrom(
  ...(Object.keys(ERRORS) as ErrorCode[]),
);

/** The stack and the cause stay where the error was thrown. */
export const BROKER_ERROR: fc.Arbitrary<BrokerError> = recordOf<
  Omit<BrokerError, 'name' | 'stack' | 'cause'>
>({
  code: ERROR_CODE,
  message: TEXT,
  details: maybe(fc.dictionary(NAME, UINT, { maxKeys: 2, noNullPrototype: true })),
  retryAfterSeconds: maybe(U32),
}).map((fields) => Object.assign(new BrokerError(fields.code, fields.message), fields));

const SPAN = recordOf<BlockSpan>({
  entryIndex: POSITIVE,
  blockStart: U32,
  blockSize: U32,
  baseOffset: UINT,
  first: U32,
  count: U32,
});

const HANDOUTS = recordOf<ClaimedHandouts>({
  group: POSITIVE,
  epoch: UINT,
  turn: UINT,
  attempts: columnOf(Uint32Array, 1, U32),
  generations: columnOf(Uint32Array, 1, U32),
  failures: columnOf(Uint32Array, 1, U32),
  deliveredUs: columnOf(Float64Array, 1, UINT),
  visibleUs: columnOf(Float64Array, 1, UINT),
});

const ASCENDING = fc
  .array(UINT, { minLength: 2, maxLength: 4 })
  .map((it) => it.toSorted((a, b) => a - b));

const CLAIM = recordOf<Claim>({
  // Neighbours with one queue have a short form.
  queue: fc.oneof(fc.constant('q'), NAME),
  partition: NAME,
  partitionNumber: POSITIVE,
  deliveryAttempt: U32.map((it) => it || 1),
  spans: fc.array(SPAN, { minLength: 1, maxLength: 2 }),
  handouts: maybe(HANDOUTS),
  jobs: maybe(ASCENDING),
  steps: maybe(ASCENDING),
});

const PAUSE = recordOf<ScopedPause>({
  scope: fc.constantFrom('queue', 'group', 'partition'),
  sinceUs: UINT,
  untilUs: maybe(UINT),
  by: maybe(NAME),
  reason: maybe(NAME),
});

const ATTEMPT = recordOf<NonNullable<PopOutcome['attempts']>[number]>({
  partition: U32.map((it) => it || 1),
  fromOffset: UINT,
  toOffset: UINT,
  attempt: U32,
  isLastAttempt: fc.boolean(),
  isSuspect: maybe(TRUE),
  expiriesLeft: maybe(U32),
});

/** Its claims are on both sides of the number from which they are packed. Their spans point to no real blocks. */
export const POP_OUTCOME: fc.Arbitrary<PopOutcome> = recordOf(
  {
    ...fixed({ kind: 'pop', messageCount: 0 }),
    leaseId: ID,
    autoAck: fc.boolean(),
    group: NAME,
    claims: similarItems(CLAIM, { maxLength: 7 }),
    emptyReason: maybe(fc.constantFrom('empty', 'paused', 'leased')),
    pause: maybe(PAUSE),
    isCut: fc.boolean(),
    conflation: fc.boolean(),
    conflationConflict: fc.boolean(),
    holdsSlots: maybe(TRUE),
    sharesSlots: maybe(TRUE),
    filtered: maybe(fc.constantFrom('current', 'catching-up', 'stalled')),
    attempts: maybe(fc.array(ATTEMPT, { minLength: 1, maxLength: 2 })),
    receipts: maybe(
      recordOf<NonNullable<PopOutcome['receipts']>>({ key: RECEIPT_KEY, nowUs: UINT }),
    ),
  },
  (pop) => {
    const spans = pop.claims.flatMap((claim) => claim.spans);
    return { ...pop, messageCount: spans.reduce((sum, { count }) => sum + count, 0) };
  },
);
