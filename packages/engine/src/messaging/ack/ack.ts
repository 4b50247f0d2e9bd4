// Plans an ack (wire contract §3.2). Whole batches are completed first, in one loop. The remaining items are grouped
// into targets by partition and lease, and each target is checked, resolved to offsets and settled on its own.

import { assert } from '@queen-ts/base';
import { ACK_ERROR } from '@queen-ts/protocol';
import type { AckCommand, AckOutcome, AckStatus } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { AckBudget } from './ack-budget.ts';
import { refuseTarget, settleTarget } from './ack-target.ts';
import type { AckTarget, AckVerdicts } from './ack-work.ts';
import { targetsOf } from './targets.ts';
import { WholeBatches } from './whole-batches.ts';

type AckProgress = NonNullable<AckOutcome['next']>;

/** The progress of an ack between two of its steps. */
class AckRest implements AckProgress {
  readonly kind = 'ackProgress';
  readonly verdicts: AckVerdicts;
  readonly batches: WholeBatches;
  /** The targets that the loop over whole batches did not settle. Undefined until that loop ends. */
  targets: readonly AckTarget[] | undefined;
  /** The targets before this one are decided. */
  position = 0;
  steps = 0;

  constructor(context: PlanContext, command: AckCommand) {
    this.verdicts = newVerdicts(context, command);
    this.batches = new WholeBatches(context, command, this.verdicts);
  }
}

/**
 * Plans an ack, or one step of it. A step ends when it has done enough work, and its outcome says where to
 * continue. Steps may be in different entries, because partitions are independent of each other.
 */
export function planAck(context: PlanContext, command: AckCommand): AckOutcome {
  const rest = command.from ?? new AckRest(context, command);
  assert(rest instanceof AckRest, 'an ack continues where no step ended');
  const { verdicts, batches } = rest;
  const budget = new AckBudget(context);
  rest.steps += 1;
  const isLastStep = rest.steps >= context.limits.ackStepsMax;
  batches.run(context, budget);
  if (batches.position < command.itemCount && !isLastStep) {
    return { ...ackOutcome(context, command, verdicts), next: rest };
  }
  const targets = (rest.targets ??= remainingTargets(context, command, rest));
  for (; rest.position < targets.length && budget.mayGoOn; rest.position += 1) {
    settleTarget(context, { command, target: targets[rest.position]!, verdicts, budget });
  }
  const outcome = ackOutcome(context, command, verdicts);
  if (rest.position < targets.length && !isLastStep) return { ...outcome, next: rest };
  for (let i = rest.position; i < targets.length; i += 1) {
    refuseTarget({ target: targets[i]!, verdicts }, ACK_ERROR.TOO_MUCH);
  }
  const { noops, noopOffsets } = verdicts;
  if ((command.reports ?? noopOffsets) !== undefined)
    for (let item = noops.indexOf(1); item >= 0; item = noops.indexOf(1, item + 1))
      context.jobs.ackedLate(command, item, noopOffsets?.get(item));
  if (batches.others.length === 0 && batches.queueChanges === 1 && command.itemCount > 1) {
    context.activity?.noteOneQueue(outcome);
  }
  return outcome;
}

function remainingTargets(
  context: PlanContext,
  command: AckCommand,
  { batches, verdicts }: AckRest,
): readonly AckTarget[] {
  const items = batches.others;
  for (let item = batches.position; item < command.itemCount; item += 1) items.push(item);
  return items.length === 0 ? [] : targetsOf(context, command, { verdicts, byLease: true, items });
}

/** The verdicts of a command before anything is decided. Each says success. */
export function newVerdicts({ slab }: PlanContext, { itemCount }: AckCommand): AckVerdicts {
  return {
    errors: slab.bytes(itemCount),
    leaseReleased: slab.bytes(itemCount),
    deadLettered: slab.bytes(itemCount),
    noops: slab.bytes(itemCount),
  };
}

/** The outcome that reports the verdicts. It copies the statuses, because the command's buffers are only lent. */
export function ackOutcome(
  { slab }: PlanContext,
  command: AckCommand,
  { errors, leaseReleased, deadLettered, noops }: AckVerdicts,
): AckOutcome {
  const copy: ArrayLike<number> = slab.copyBytes(command.statuses, command.itemCount);
  const statuses = copy as ArrayLike<AckStatus>;
  return { kind: 'ack', errors, leaseReleased, deadLettered, noops, statuses };
}
