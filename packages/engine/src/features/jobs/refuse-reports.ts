// Refuses the acks whose results, progress or errors cannot be stored, before their first effect.

import { RECEIPT } from '@queen-ts/protocol';
import type { AckCommand, Refused, SettleCommand } from '@queen-ts/protocol';
import { hasUnadopted } from '../../legacy/job-adoption/index.ts';
import { refuseCost } from '../../state/cost.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { plannedJob } from './access.ts';
import { eachJobIn, placeAt } from './places.ts';
import { hasCompactJobs } from './records/data.ts';
import { refuseResults } from './records/room.ts';
import { partitionOfItem } from './records/secret-commands.ts';
import { LEADER_LACKS_KEY, hasCipher } from './records/secrets.ts';
import { recordBytes } from './records/size.ts';
import { Jobs } from './records/state.ts';

type Ack = AckCommand | SettleCommand;

/** A failure writes a record up to twice: for its error, and for its dead letter. */
const ACK_WRITES = 2;

/** See `JobEvents.refuseReports`. */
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
  return (
    refuseResults(context, reports) ??
    (hasCompactJobs(state) ? undefined : refuseRewrites(context, commands))
  );
}

/** At cluster version 6 an ack writes whole records, and those may have grown since their pop. */
function refuseRewrites(context: PlanContext, commands: readonly Ack[]): Refused | undefined {
  const count = commands.reduce(
    (sum, it) => sum + ((it.reports ?? it.errors) ? it.itemCount : 0),
    0,
  );
  const bound = count * ACK_WRITES * context.state.feature(Jobs).largestBytes;
  if (bound < context.limits.commandBytesMax / 4) return undefined;
  const held = commands.reduce((sum, it) => sum + heldBytes(context, it), 0);
  return refuseCost(context, { bytes: Math.min(bound, ACK_WRITES * held), work: 0 });
}

/** The size of the records that have the receipts of an ack, or that are in its leases. */
function heldBytes({ state, scope }: PlanContext, command: Ack): number {
  const { cursors } = state;
  const seen = new Set<number>();
  let bytes = 0;
  for (let item = 0; item < command.itemCount; item += 1) {
    if (!command.reports?.[item] && !command.errors?.[item]) continue;
    const row = scope.partitionRow(partitionOfItem(command, item));
    if (row === 0 || seen.has(row)) continue;
    if (command.kind === 'settle') {
      const offset = command.receipts[item * RECEIPT.WIDTH + RECEIPT.OFFSET]!;
      const job = state.feature(Jobs).at(placeAt(state, row, offset));
      bytes += job ? recordBytes(job) : 0;
      continue;
    }
    seen.add(row);
    const group = scope.queueOf(row)?.groupByName(command.group);
    const cursorRow = group === undefined ? 0 : cursors.find(row, group.number);
    if (cursorRow === 0) continue;
    const range = [
      cursors.next.get(cursorRow),
      cursors.deliveries.leaseToExclusive.get(cursorRow),
    ] as const;
    eachJobIn(state, { group: group!, row }, range, (job) => (bytes += recordBytes(job)));
  }
  return bytes;
}
