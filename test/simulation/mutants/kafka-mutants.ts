// Planted bugs of Kafka producers and groups.

import { ByteReader, ByteWriter } from '@queen-ts/base';
import { Engine } from '@queen-ts/engine';
import { PlanContext } from '@queen-ts/engine/testing';
import type { Effect, KafkaOwnershipRow } from '@queen-ts/protocol';
import { KAFKA_ROWS } from '@queen-ts/protocol';
import type { Mutant } from './mutant.ts';
import { replaceMethod } from './mutant.ts';

/** The leader neither logs nor applies these effects. */
function dropEffects(isDropped: (effect: Effect) => boolean): () => void {
  return replaceMethod(PlanContext.prototype, 'emit', (emit) => {
    return function (this: PlanContext, effect): void {
      if (!isDropped(effect)) emit.call(this, effect);
    };
  });
}

/** The leader stores other rows for the members of the consumer protocol. */
function changeOwnership(change: (row: KafkaOwnershipRow) => KafkaOwnershipRow): () => void {
  return replaceMethod(PlanContext.prototype, 'emit', (emit) => {
    return function (this: PlanContext, effect): void {
      if (effect.kind !== 'kafkaGroupPut' || !Buffer.from(effect.key).includes('\0o\0'))
        return emit.call(this, effect);
      const writer = new ByteWriter();
      KAFKA_ROWS.write(
        writer,
        change(KAFKA_ROWS.read(new ByteReader(effect.value)) as KafkaOwnershipRow),
      );
      emit.call(this, { ...effect, value: writer.written() });
    };
  });
}

/** Planted bugs of Kafka producers and groups. */
export const KAFKA_MUTANTS: readonly Mutant[] = [
  {
    name: 'forget-sequences',
    what: "a producer's sequence numbers are not stored",
    install: () => dropEffects(({ kind }) => kind === 'producerRowPut'),
  },
  {
    name: 'keep-old-assignments',
    what: 'a generation that ends before its sync keeps the assignments of the one before',
    install: () =>
      dropEffects((it) => it.kind === 'kafkaGroupRemove' && Buffer.from(it.key).includes('\0a\0')),
  },
  {
    name: 'confirm-fenced-commit',
    what: 'a member that the group has dropped is told that its commit is stored',
    install: () =>
      replaceMethod(Engine.prototype, 'plan', (plan) => {
        return function (this: Engine, command, request) {
          const outcome = plan.call(this, command, request);
          const isCommit = command.kind === 'kafkaGroup' && command.op === 'commit';
          return isCommit && outcome.kind === 'kafkaGroup'
            ? { ...outcome, error: 'NONE' }
            : outcome;
        };
      }),
  },
  {
    name: 'grant-held-partition',
    what: 'a member of the consumer protocol gets a partition that another has not given up',
    install: () => changeOwnership((row) => ({ ...row, holders: [] })),
  },
  {
    name: 'backdate-assignment',
    what: 'a partition that a member has kept counts as held since the first epoch',
    install: () =>
      changeOwnership((row) => ({ ...row, kept: row.kept?.map((it) => ({ ...it, epoch: 1 })) })),
  },
  {
    name: 'accept-overtaken-heartbeat',
    what: 'a heartbeat with an old fencing token takes effect, although its client has not repeated it',
    install: () =>
      replaceMethod(Engine.prototype, 'plan', (plan) => {
        return function (this: Engine, command, request) {
          const outcome = plan.call(this, command, request);
          const isBeat = command.kind === 'kafkaGroup' && command.op === 'consumerHeartbeat';
          return isBeat &&
            outcome.kind === 'kafkaGroup' &&
            outcome.error === 'COORDINATOR_LOAD_IN_PROGRESS'
            ? plan.call(this, { ...command, fencingToken: outcome.fencingToken })
            : outcome;
        };
      }),
  },
  {
    name: 'commit-aborted-transaction',
    what: 'the abort of a Kafka transaction commits it',
    install: () =>
      replaceMethod(Engine.prototype, 'plan', (plan) => {
        return function (this: Engine, command, request) {
          const isAbort = command.kind === 'kafkaTransaction' && command.op === 'abort';
          return plan.call(this, isAbort ? { ...command, op: 'commit' } : command, request);
        };
      }),
  },
  {
    name: 'commit-without-offsets',
    what: 'a Kafka transaction stores its records and loses its offsets',
    install: () =>
      replaceMethod(Engine.prototype, 'plan', (plan) => {
        return function (this: Engine, command, request) {
          const hasOffsets = command.kind === 'kafkaTransaction' && command.op === 'offsets';
          return plan.call(this, hasOffsets ? { ...command, commits: [] } : command, request);
        };
      }),
  },
  {
    name: 'confirm-fenced-transaction',
    what: 'a fenced producer is told that its transaction has committed',
    install: () =>
      replaceMethod(Engine.prototype, 'plan', (plan) => {
        return function (this: Engine, command, request) {
          const outcome = plan.call(this, command, request);
          const isCommit = command.kind === 'kafkaTransaction' && command.op === 'commit';
          const isFenced =
            outcome.kind === 'kafkaTransaction' && outcome.error === 'PRODUCER_FENCED';
          return isCommit && isFenced ? { ...outcome, error: 'NONE' } : outcome;
        };
      }),
  },
];
