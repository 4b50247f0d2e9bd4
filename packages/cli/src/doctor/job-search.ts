// Reads the newest jobs for the checks of `doctor`.

import { QueenError } from '@queen-ts/client';
import type { JobState, JobStatus, Queen } from '@queen-ts/client';
import type { Finding } from './finding.ts';

const PAGE_SIZE = 1000;
const PAGES_MAX = 10;

/** The newest jobs in a state, newest first. `hasMore` means that older jobs were left unread. */
export async function newestJobs(
  queen: Queen,
  state: JobState,
): Promise<{ jobs: JobStatus[]; hasMore: boolean }> {
  const jobs: JobStatus[] = [];
  let after: string | null = null;
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const { rows, nextAfter } = await queen.listJobs({ state, limit: PAGE_SIZE, after });
    jobs.push(...rows);
    after = nextAfter;
    if (after === null) break;
  }
  return { jobs, hasMore: after !== null };
}

/** Skips a check whose request was refused, for example to a token that may not list jobs. Throws any other error. */
export function skipIfRefused(error: unknown): Finding {
  if (!(error instanceof QueenError) || (error.status ?? 0) >= 500) throw error;
  return { status: 'skip', detail: error.message };
}
