// Refuses the acks whose results, progress or errors cannot be stored, before their first effect.

import type { AckCommand, Refused, SettleCommand } from '@queen-ts/protocol';
import { hasUnadopted } from '../../../migrations/job-adoption/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { plannedJob } from '../access.ts';
import { refuseResults } from '../records/room.ts';
import { partitionOfItem } from '../records/secret-commands.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import { hasCipher } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';

type Ack = AckCommand | SettleCommand;

/** See `JobHooks.refuseReports`. */
export function refuseReports(context: PlanContext, commands: readonly Ack[]): Refused | undefined {
  const { state, scope } = context;
  const { sealed } = state.feature(Jobs).places;
  const mayLackKey = sealed.size > 0 && !hasCipher(state);
  const mustAdopt = hasUnadopted(state);
  for (const command of mayLackKey || mustAdopt ? commands : []) {
    for (const [item, report] of (command.reports ?? []).entries()) {
      if (report?.id !== undefined && mustAdopt) plannedJob(context, report.id);
      if (!mayLackKey || report === null) continue;
      const queue = scope.queueOf(scope.partitionRow(partitionOfItem(command, item)));
      if (sealed.has(queue?.number ?? 0)) return LEADER_LACKS_KEY;
    }
  }
  const reports = commands.flatMap((it) => it.reports ?? []);
  return refuseResults(context, reports);
}
