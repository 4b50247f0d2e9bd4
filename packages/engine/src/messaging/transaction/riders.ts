// Riders: feature commands that apply inside a transaction, all or nothing. Each is decided first and
// committed later, because nothing that was emitted can be undone.

import type { Refused, TransactionCommand } from '@queen-ts/protocol';
import { admitCost } from '../../state/cost.ts';
import type { PreparedRider, RiderFailure } from '../../state/feature-types.ts';
import type { PlanContext } from '../../state/plan-context.ts';

/**
 * Decides all riders of a transaction. Positions are decided first, and the first failure is
 * returned.
 * @param isFinishing whether the transaction acks, which lets its riders use the reserve.
 */
export function prepareRiders(
  context: PlanContext,
  transaction: TransactionCommand,
  isFinishing: boolean,
): readonly PreparedRider[] | RiderFailure | Refused {
  const { riders: commands = [] } = transaction;
  const isFirst = (position: number): number => Number(commands[position]!.kind === 'positions');
  const prepared: PreparedRider[] = [];
  let growthBytes = 0;
  for (const position of [...commands.keys()].toSorted((a, b) => isFirst(b) - isFirst(a))) {
    const decision = context.features.prepare(context, commands[position]!, transaction);
    if (decision.kind !== 'prepared') return decision;
    prepared[position] = decision;
    growthBytes += decision.growthBytes;
  }
  const parts = () =>
    prepared.flatMap((it) => it.growthParts?.() ?? { holder: undefined, bytes: it.growthBytes });
  const growth = { bytes: growthBytes, isFinishing, parts };
  return context.quotas.refuseStateGrowth(context, growth) ?? prepared;
}

/** Commits a rider that was sent on its own, unless it costs too much or exceeds the memory budget. */
export function commitAlone<O>(context: PlanContext, rider: PreparedRider<O>): O | Refused {
  const refusal =
    admitCost(context, rider.cost) ??
    context.quotas.refuseStateGrowth(context, {
      bytes: rider.growthBytes,
      parts: rider.growthParts,
    });
  return refusal ?? rider.commit();
}
