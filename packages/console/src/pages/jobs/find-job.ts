// Reads a job that may be gone.

import { QueenError } from '@queen-ts/client';
import type { JobStatus } from '@queen-ts/client';
import { queen } from '../../broker/client.ts';

/** Resolves with null if there is no such job. */
export async function findJob(id: string, payload = false): Promise<JobStatus | null> {
  try {
    return await queen.job(id).status({ payload });
  } catch (error) {
    if (error instanceof QueenError && ['job_not_found', 'invalid_argument'].includes(error.code))
      return null;
    throw error;
  }
}
