// The check of `doctor` that warns before the memory budget of the state is full, and names who holds it.

import { QueenError } from '@queen-ts/client';
import type { Queen } from '@queen-ts/client';
import { budgetHoldersText, HEALTH_THRESHOLDS } from '@queen-ts/client/internal';
import { formatBytes } from '../conventions/text.ts';
import type { Finding } from './finding.ts';

export async function checkStateBudget(queen: Queen): Promise<Finding> {
  const budget = await queen.admin.getStateBudget().catch((error: unknown) => {
    if (error instanceof QueenError && error.status === 403) return error.status;
    throw error;
  });
  if (budget === 403) return { status: 'skip', detail: 'this token may not see the state budget' };
  const { usedBytes, maxBytes, usedRatio } = budget;
  const used = `the state takes ${formatBytes(usedBytes)} of ${formatBytes(maxBytes)}`;
  if (usedRatio <= HEALTH_THRESHOLDS.stateUsedRatio) return { status: 'ok', detail: used };
  return {
    status: usedRatio >= HEALTH_THRESHOLDS.stateFullRatio ? 'fail' : 'warn',
    detail: `${used}. ${budgetHoldersText(budget, formatBytes)}`,
    fix: 'Finish or cancel jobs, remove finished ones with `queen-ts job remove --queue NAME` or the queue option keepFinishedJobs, delete keys or timers, keep records and keys for less time, or raise QUEEN_STATE_MAX_BYTES.',
  };
}
