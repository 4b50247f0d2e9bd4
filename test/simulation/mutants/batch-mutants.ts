// Planted bugs of the column loops of push, pop and ack, and of their effects (ADRs 0057 to 0059).

import { Engine } from '@queen-ts/engine';
import { PlanContext, Totals } from '@queen-ts/engine/testing';
import { EFFECT } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { Mutant } from './mutant.ts';
import { replaceMethod } from './mutant.ts';

/** The leader logs and applies `change(effect)` in place of each effect that it plans. */
function changeEffects(change: (effect: Effect, state: Engine['state']) => Effect): () => void {
  return replaceMethod(PlanContext.prototype, 'emit', (emit) => {
    return function (this: PlanContext, effect): void {
      emit.call(this, change(effect, this.state));
    };
  });
}

const duplicateStaysInLoop: Mutant = {
  name: 'duplicate-stays-in-loop',
  what: 'a push to several partitions looks for duplicates in only one of them',
  install: () =>
    replaceMethod(Engine.prototype, 'plan', (plan) => {
      return function (this: Engine, command) {
        if (command.kind !== 'push') return plan.call(this, command);
        let first: number | undefined;
        const undo = replaceMethod(this.state.dedup, 'find', (find) => (partition, ...rest) => {
          first ??= partition;
          return partition === first ? find.call(this.state.dedup, partition, ...rest) : 0;
        });
        const outcome = plan.call(this, command);
        undo();
        return outcome;
      };
    }),
};

const overtakenForgotten: Mutant = {
  name: 'overtaken-forgotten',
  what: 'an ack does not record the messages that it passes unnamed',
  install: () =>
    replaceMethod(PlanContext.prototype, 'emit', (emit) => {
      return function (this: PlanContext, effect): void {
        if (effect.kind !== 'overtaken') emit.call(this, effect);
      };
    }),
};

const totalsCountBlocks: Mutant = {
  name: 'totals-count-blocks',
  what: 'totals that are updated in place count an append as one message',
  install: () =>
    replaceMethod(Totals.prototype, 'beforeAppend', (beforeAppend) => {
      return function (this: Totals, queue, row, count, createdUs): void {
        beforeAppend.call(this, queue, row, queue.groups.length > 1 ? count : 1, createdUs);
      };
    }),
};

const leaseOmitsLastRow: Mutant = {
  name: 'lease-omits-last-row',
  what: 'a pop of several partitions delivers the last one without leasing it',
  install: () =>
    changeEffects((effect) => {
      if (effect.kind !== EFFECT.CURSORS_LEASE || effect.partitions.length < 2) return effect;
      const { partitions, froms, sizes } = effect;
      return {
        ...effect,
        partitions: partitions.slice(0, -1),
        froms: froms.slice(0, -1),
        sizes: sizes.slice(0, -1),
      };
    }),
};

const completeToTail: Mutant = {
  name: 'complete-to-tail',
  what: 'completing a whole batch moves the cursor past messages that came after the pop',
  install: () =>
    changeEffects((effect, { partitions, cursors }) => {
      if (effect.kind !== EFFECT.CURSORS_COMPLETE) return effect;
      const nexts = effect.partitions.map((number, i) => {
        const row = partitions.numbers.get(number);
        const cursorRow = cursors.find(row, effect.group);
        const isLeased = cursorRow !== 0 && !cursors.isIdle(cursorRow);
        return isLeased ? partitions.tail.get(row) : effect.nexts[i]!;
      });
      return { ...effect, nexts };
    }),
};

const leaseAckIgnoresException: Mutant = {
  name: 'lease-ack-ignores-exception',
  what: 'an ack by lease completes every partition that it lists, even one with an exception',
  install: () =>
    replaceMethod(Engine.prototype, 'plan', (plan) => {
      return function (this: Engine, command) {
        if (command.kind !== 'ackLeases') return plan.call(this, command);
        const leases = command.leases.map((lease) => ({
          ...lease,
          except: lease.except.filter(({ partition }) => lease.only?.includes(partition) === false),
        }));
        return plan.call(this, { ...command, leases });
      };
    }),
};

/** Planted bugs of the batch path. */
export const BATCH_MUTANTS: readonly Mutant[] = [
  duplicateStaysInLoop,
  overtakenForgotten,
  totalsCountBlocks,
  leaseOmitsLastRow,
  completeToTail,
  leaseAckIgnoresException,
];
