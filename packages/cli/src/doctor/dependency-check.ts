// The check of `doctor` for dependent jobs that a retry would repair.

import type { JobStatus, Queen, QueenError } from '@queen-ts/client';
import { isJobOpen } from '@queen-ts/client/internal';
import { plural } from '../conventions/text.ts';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';
import { newestJobs, skipIfRefused } from './job-search.ts';

/** The most causes whose repair is looked into. */
const CAUSES_MAX = 20;

/** Groups the newest failed jobs by the job whose retry opens them. */
export function checkDependencies(queen: Queen): Promise<Finding> {
  return findCauses(queen).catch(skipIfRefused);
}

async function findCauses(queen: Queen): Promise<Finding> {
  const { jobs, hasMore } = await newestJobs(queen, 'failed');
  const problems: string[] = [];
  const commands: string[] = [];
  for (const [job, others] of groupByCause(jobs)) {
    if (problems.length === CAUSES_MAX) break;
    if (!(await canRunAgain(queen, job))) continue;
    problems.push(describe(job, others));
    commands.push(`queen-ts job retry ${job.id} --dependents`);
  }
  const scope = hasMore ? `, among the newest ${jobs.length} failed jobs` : '';
  return warnOf(
    problems,
    `no dependent job waits on a failure${scope}`,
    `See why with \`queen-ts job get ID\`. Then repair each, as in \`${commands[0]}\`.`,
  );
}

/** The jobs to retry, each with the number of jobs that depend on it and have failed. */
function groupByCause(failed: readonly JobStatus[]): Map<JobStatus, number> {
  const causes = new Map<JobStatus, number>();
  const causeOf = new Map<string, JobStatus>();
  // Oldest first: dependencies are older than their jobs.
  for (const job of failed.toReversed()) {
    const { id, failedWith, dependsOn = [] } = job;
    if (failedWith !== 'dependency') {
      causeOf.set(id, job);
      continue;
    }
    const cause = dependsOn.map((it) => causeOf.get(it)).find((it) => it !== undefined) ?? job;
    causeOf.set(id, cause);
    causes.set(cause, (causes.get(cause) ?? 0) + Number(cause !== job));
  }
  return causes;
}

/** No retry helps once a dependency was cancelled or removed. */
async function canRunAgain(queen: Queen, job: JobStatus): Promise<boolean> {
  const { failedWith, dependsOn = [] } = job;
  if (failedWith !== 'dependency') return true;
  const states = await Promise.all(
    dependsOn.map((id) =>
      queen
        .job(id)
        .status()
        .catch((error: QueenError) => {
          if (error.code !== 'job_not_found') throw error;
        }),
    ),
  );
  return states.every((it) => isJobOpen(it?.state) || it?.state === 'completed');
}

function describe({ id, queue, failedWith }: JobStatus, others: number): string {
  const rest = others === 0 ? '' : `, and ${plural(others, 'dependent job')} with it`;
  const cause = failedWith === 'dependency' ? ' with a dependency that was retried since' : '';
  return `job ${id} of ${queue} has failed${cause}${rest}`;
}
