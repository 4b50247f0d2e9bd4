// Releases a claim that nobody received, as if it had not been made.

import type { ReleaseCommand, ReleaseOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { NO_ATTEMPT, readCursor, released } from '../groups/cursor-row.ts';
import { putCursor } from '../groups/moves.ts';
import { releaseClaim } from '../pop-mode/reclaim.ts';
import { liveLeases } from './leases.ts';

/** Plans a release. It takes the delivery attempt back, and keeps the retry count. */
export function planRelease(context: PlanContext, command: ReleaseCommand): ReleaseOutcome {
  const rows = liveLeases(context.state, command.leaseId);
  for (const row of rows) releaseCursor(context, row);
  return { kind: 'release', released: rows.length + releaseClaim(context, command.leaseId) };
}

/** Ends the lease of one cursor, and takes its delivery attempt back. */
export function releaseCursor(context: PlanContext, row: number): void {
  const cursor = readCursor(context.state, row);
  const attempt =
    cursor.attemptCount > 1
      ? { attemptFrom: cursor.attemptFrom, attemptCount: cursor.attemptCount - 1 }
      : NO_ATTEMPT;
  putCursor(context, { ...released(cursor), ...attempt });
}
