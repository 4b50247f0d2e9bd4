// Generates the outcomes that a node remembers in a hand-written form, each with the command that reads it back.

import { idPlus } from '@queen-ts/base';
import {
  ABSENT,
  columnOf,
  fixed,
  ID,
  listOf,
  maybe,
  NAME,
  recordOf,
  TEXT,
  U32,
  UINT,
} from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import type { EndedDeliveries } from '../commands/admin-commands.ts';
import { ID_WORDS, PUSH_GROUP, PUSH_ITEM } from '../commands/commands.ts';
import type { AckCommand, PushCommand } from '../commands/commands.ts';
import { PUSH_STATUS, repeatStatus } from '../commands/outcomes.ts';
import type { AckOutcome, PopOutcome, PushOutcome } from '../commands/outcomes.ts';
import type { Command, Outcome, OutcomeOf } from '../commands/unions.ts';
import { ZERO_ID } from '../entry/effects.ts';
import type { FeatureOutcome } from '../features/feature-records.ts';
import { SETTLED_AS } from '../messaging/pop-mode/receipt-outcomes.ts';
import type { SettleOutcome } from '../messaging/pop-mode/receipt-outcomes.ts';
import { hasClientId } from '../messaging/push/client-ids.ts';
import { ACK_COMMAND, PUSH_COMMAND } from './commands.ts';
import { GROUP_CONSUMPTION, QUEUE_OPTIONS } from './effects.ts';
import { ERROR_CODE, POP_OUTCOME } from './outcomes.ts';

/** The command has only the fields that reading needs. */
export interface Remembered<O = Outcome, C = { readonly kind: Command['kind'] }> {
  readonly command: C;
  readonly outcome: O;
}

type RememberedKind = Exclude<
  Outcome['kind'],
  FeatureOutcome['kind'] | 'refused' | 'rolledBack' | 'extend' | 'release' | 'renew'
>;

const BOOLEAN = fc.boolean();

/** An outcome whose `next` is set is not remembered. */
const COMPLETE = { next: ABSENT };

const VERDICT = fc.record({
  status: fc.constantFrom(...Object.values(PUSH_STATUS)),
  offset: UINT,
  id: ID,
  error: fc.record({ code: ERROR_CODE, message: TEXT }, { noNullPrototype: true }),
});

type Verdict = typeof VERDICT extends fc.Arbitrary<infer V> ? V : never;

/** Stores the items whose verdict is QUEUED, as the planner does: each group is one append, and ids count up. */
function pushOutcomeOf(
  command: PushCommand,
  verdicts: readonly Verdict[],
): fc.Arbitrary<PushOutcome> {
  const { itemCount, itemColumns, groupColumns, order, clientIds } = command;
  const statuses = new Uint8Array(itemCount);
  const offsets = new Float64Array(itemCount);
  const messageIds = new Uint32Array(itemCount * ID_WORDS);
  const errors = new Map<number, Verdict['error']>();
  const idAt = (ids: Uint32Array, i: number) => ids.subarray(i * ID_WORDS, (i + 1) * ID_WORDS);
  let stored = 0;
  for (let row = 0; row < groupColumns.length; row += PUSH_GROUP.WIDTH) {
    const start = groupColumns[row + PUSH_GROUP.ORDER_START]!;
    let tail = verdicts[order[start]!]!.offset;
    for (const i of order.subarray(start, start + groupColumns[row + PUSH_GROUP.ORDER_COUNT]!)) {
      const first = itemColumns[i * PUSH_ITEM.WIDTH + PUSH_ITEM.FIRST_POSITION]!;
      const { status, offset, id, error } = verdicts[first]!;
      const isError = status === PUSH_STATUS.ERROR;
      if (isError) errors.set(i, error);
      statuses[i] = first === i ? status : repeatStatus(status);
      if (first !== i) {
        offsets[i] = offsets[first]!;
        idAt(messageIds, i).set(idAt(messageIds, first));
        continue;
      }
      const isNew = isError || status === PUSH_STATUS.QUEUED;
      offsets[i] = isError ? 0 : isNew ? tail++ : offset;
      idAt(messageIds, i).set(isNew ? idPlus(command.idBase, stored++) : id);
      if (status !== PUSH_STATUS.DUPLICATE && hasClientId(command, i))
        idAt(messageIds, i).set(idAt(clientIds!, i));
    }
  }
  return recordOf({
    ...fixed({ kind: 'push', statuses, offsets, messageIds }),
    errors: fc.constant(errors.size === 0 ? undefined : errors),
    // The engine's test of prebuilt pushes compares their repeats.
    baseOffsets: ABSENT,
  });
}

const QUEUED = VERDICT.map((it) => ({ ...it, status: PUSH_STATUS.QUEUED }));

/** A push that stored everything has a short form. */
const PUSH = PUSH_COMMAND.chain((command) =>
  fc
    .oneof(listOf(command.itemCount, VERDICT), listOf(command.itemCount, QUEUED))
    .chain((verdicts) => pushOutcomeOf(command, verdicts))
    .map((outcome) => ({ command, outcome })),
);

/** So has an ack whose items have the same verdict. */
const ACK: fc.Arbitrary<Remembered<AckOutcome, AckCommand>> = fc
  .tuple(ACK_COMMAND, BOOLEAN)
  .chain(([command, isSame]) => {
    const column = (max: number): fc.Arbitrary<Uint8Array> =>
      columnOf(Uint8Array, command.itemCount, fc.nat(max)).map((it) =>
        isSame ? it.fill(it[0]!) : it,
      );
    return recordOf<AckOutcome>({
      ...fixed({ kind: 'ack', statuses: command.statuses as unknown as AckOutcome['statuses'] }),
      ...COMPLETE,
      errors: column(7),
      leaseReleased: column(1),
      deadLettered: column(1),
      noops: column(1),
    }).map((outcome) => ({ command, outcome }));
  });

/** A message that was acked in time has no reason, exit or time, and only a dead letter has an id. */
function consistentSettle(outcome: SettleOutcome): SettleOutcome {
  const { codes, results, late, reasons, exits, visibleUs, deadLetters } = outcome;
  for (const [i, result] of results.entries()) {
    if (result !== SETTLED_AS.DEAD_LETTERED) deadLetters.fill(0, i * ID_WORDS, (i + 1) * ID_WORDS);
    if (result === SETTLED_AS.ACKED && codes[i]! + late[i]! === 0)
      for (const column of [reasons, exits, visibleUs]) column[i] = 0;
  }
  return outcome;
}

const SETTLE = fc.integer({ min: 1, max: 4 }).chain((itemCount) => {
  const column = (max: number): fc.Arbitrary<Uint8Array> =>
    columnOf(Uint8Array, itemCount, fc.oneof(fc.nat(1), fc.nat(max)));
  return recordOf<SettleOutcome>(
    {
      ...fixed({ kind: 'settle' }),
      ...COMPLETE,
      codes: column(20),
      results: column(7),
      reasons: column(3),
      exits: column(5),
      late: column(1),
      attempts: columnOf(Uint32Array, itemCount, U32),
      failures: columnOf(Uint32Array, itemCount, U32),
      visibleUs: columnOf(Float64Array, itemCount, UINT),
      deadLetters: columnOf(Uint32Array, itemCount * ID_WORDS, U32),
    },
    consistentSettle,
  ).map((outcome) => ({ command: { kind: 'settle', itemCount } as const, outcome }));
});

/** Only a pop that commits on delivery is remembered. It has messages, and no lease or receipts. */
function committedPop(pop: PopOutcome): Remembered<PopOutcome> {
  // The engine adds `filtered` from the state of the group.
  const {
    pause: _1,
    holdsSlots: _2,
    attempts: _3,
    receipts: _4,
    filtered: _5,
    sharesSlots: _6,
    ...rest
  } = pop;
  const claims = pop.claims.map((claim) => {
    const { handouts: _, ...kept } = claim;
    return kept;
  });
  const settled = { autoAck: true, leaseId: ZERO_ID, emptyReason: undefined, isCut: false };
  const command = { kind: 'pop', group: pop.group } as const;
  return { command, outcome: { ...rest, ...settled, claims } };
}

const RIDER = UINT.map((nowUs) => ({
  command: { kind: 'kv' } as const,
  outcome: { kind: 'kv', nowUs, results: [] },
}));

const few = <T>(part: fc.Arbitrary<T>, minLength: number): fc.Arbitrary<T[]> =>
  fc.array(part, { minLength, maxLength: 2 });

const TRANSACTION = fc
  .tuple(few(ACK, 0), maybe(PUSH), maybe(few(SETTLE, 1)), maybe(few(RIDER, 1)))
  .chain(([acks, push, settles, riders]) => {
    const command = {
      kind: 'transaction',
      acks: acks.map((it) => it.command),
      push: push?.command,
      settles: settles?.map((it) => it.command),
      riders: riders?.map((it) => it.command),
    } as const;
    return recordOf<OutcomeOf<'transaction'>>({
      ...fixed({ kind: 'transaction', push: push?.outcome }),
      transactionId: ID,
      acks: fc.constant(acks.map((it) => it.outcome)),
      settles: fc.constant(settles?.map((it) => it.outcome)),
      riders: fc.constant(riders?.map((it) => it.outcome)),
    }).map((outcome) => ({ command, outcome }));
  });

const REPLAYED_PUSH = recordOf<PushOutcome>({
  ...fixed({ kind: 'push', statuses: Uint8Array.of(PUSH_STATUS.QUEUED), errors: undefined }),
  offsets: columnOf(Float64Array, 1, UINT),
  messageIds: columnOf(Uint32Array, ID_WORDS, U32),
  baseOffsets: ABSENT,
});

/** For an outcome that takes no more from its command than the name of the queue `q`. */
function answering<O>(
  kind: Command['kind'],
  outcome: fc.Arbitrary<O>,
): fc.Arbitrary<Remembered<O>> {
  return outcome.map((it) => ({ command: { kind, queue: 'q' }, outcome: it }));
}

/** By the kind of the outcome. A request without effects is not remembered, so each has found what it names. */
export const REMEMBERED: {
  readonly [Kind in RememberedKind]: fc.Arbitrary<Remembered<OutcomeOf<Kind>>>;
} = {
  push: PUSH,
  ack: ACK,
  settle: SETTLE,
  transaction: TRANSACTION,
  pop: POP_OUTCOME.filter(({ claims }) => claims.length > 0).map(committedPop),
  configure: answering(
    'configure',
    recordOf({
      ...fixed({ kind: 'configure', queue: 'q' }),
      queueId: ID,
      options: QUEUE_OPTIONS,
      // It only adds a warning to the first response.
      endsEncryption: ABSENT,
    }),
  ),
  deleteQueue: answering(
    'deleteQueue',
    recordOf({ ...fixed({ kind: 'deleteQueue', queue: 'q' }), ...COMPLETE, existed: BOOLEAN }),
  ),
  seek: answering(
    'seek',
    recordOf({
      ...fixed({ kind: 'seek', found: true }),
      ...COMPLETE,
      partitionsUpdated: UINT,
      ended: maybe(recordOf<EndedDeliveries>({ revoked: UINT, clearedSettled: UINT })),
    }),
  ),
  deleteGroup: answering(
    'deleteGroup',
    recordOf({
      ...fixed({ kind: 'deleteGroup' }),
      ...COMPLETE,
      cursorsDeleted: UINT,
      registrationDeleted: BOOLEAN,
    }),
  ),
  subscribe: answering(
    'subscribe',
    recordOf({ ...fixed({ kind: 'subscribe' }), ...COMPLETE, queuesUpdated: UINT }),
  ),
  replayDeadLetter: answering(
    'replayDeadLetter',
    recordOf({
      ...fixed({ kind: 'replayDeadLetter', result: 'moved' }),
      id: ID,
      queue: NAME,
      partition: NAME,
      group: NAME,
      originalTransactionId: NAME,
      push: REPLAYED_PUSH,
    }),
  ),
  deletedDeadLetters: answering(
    'purgeDeadLetters',
    recordOf({ ...fixed({ kind: 'deletedDeadLetters' }), ...COMPLETE, deleted: UINT }),
  ),
  maintenance: answering(
    'maintenance',
    recordOf({
      ...fixed({ kind: 'maintenance' }),
      pushPaused: BOOLEAN,
      popPaused: BOOLEAN,
      ephemeralPaused: BOOLEAN,
    }),
  ),
  declareEphemeral: answering(
    'declareEphemeral',
    recordOf({ ...fixed({ kind: 'declareEphemeral' }), wasDeclared: BOOLEAN }),
  ),
  setMode: answering(
    'setMode',
    recordOf({
      ...fixed({ kind: 'setMode', message: '' }),
      ...COMPLETE,
      result: fc.constantFrom('done', 'draining'),
      previous: GROUP_CONSUMPTION,
      consumption: GROUP_CONSUMPTION,
    }),
  ),
  rotateReceiptKey: answering(
    'rotateReceiptKey',
    recordOf({ ...fixed({ kind: 'rotateReceiptKey' }), keyId: UINT, keyCount: UINT }),
  ),
  reclaim: answering(
    'reclaim',
    recordOf({ ...fixed({ kind: 'reclaim', found: true }), ...COMPLETE, released: UINT }),
  ),
};
