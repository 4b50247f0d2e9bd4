// The check of `doctor` for pipelines and dependent jobs that a retry would repair.

import { QueenError } from '@queen-ts/client';
import type { JobStatus, Queen } from '@queen-ts/client';
import { isJobOpen } from '@queen-ts/client/internal';
import { plural } from '../conventions/text.ts';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';

const PAGE_SIZE = 1000;
const PAGES_MAX = 10;

/** The most causes whose repair is looked into. */
const CAUSES_MAX = 20;

/** It groups the newest failed jobs by the job whose retry opens them. */
export async function checkPipelines(queen: Queen): Promise<Finding> {
  const failed = new Map<string, JobStatus>();
  let after: string | null = null;
  try {
    for (let page = 0; page === 0 || (after !== null && page < PAGES_MAX); page += 1) {
      const { rows, nextAfter } = await queen.listJobs({
        state: 'failed',
        limit: PAGE_SIZE,
        after,
      });
      for (const job of rows) failed.set(job.id, job);
      after = nextAfter;
    }
  } catch (error) {
    if (!(error instanceof QueenError) || isOutage(error)) throw error;
    return { status: 'skip', detail: error.message };
  }
  const problems: string[] = [];
  const commands: string[] = [];
  for (const [job, others] of groupByCause(failed)) {
    if (problems.length === CAUSES_MAX) break;
    if (!(await canRunAgain(queen, job))) continue;
    problems.push(describe(job, others));
    commands.push(`queen-ts job retry ${job.id} --dependents`);
  }
  const scope = after === null ? '' : `, among the newest ${failed.size} failed jobs`;
  return warnOf(
    problems,
    `no pipeline or dependent job waits on a failure${scope}`,
    `See why with \`queen-ts job get ID\`. Then repair each, as in \`${commands[0]}\`.`,
  );
}

function isOutage({ status }: QueenError): boolean {
  return status !== undefined && status >= 500;
}

/** The jobs to retry, each with the number of jobs that depend on it and have failed. */
function groupByCause(failed: ReadonlyMap<string, JobStatus>): Map<JobStatus, number> {
  const causes = new Map<JobStatus, number>();
  const causeOf = new Map<string | undefined, JobStatus>();
  // Oldest first: dependencies and parents are older than their jobs.
  for (const job of [...failed.values()].toReversed()) {
    const { id, failedWith, dependsOn = [], parent = '' } = job;
    const dependency =
      failedWith === 'dependency' ? dependsOn.find((it) => failed.has(it)) : undefined;
    const pipeline = failed.get(parent)?.failedWith === 'child' ? parent : undefined;
    const cause = causeOf.get(dependency ?? pipeline) ?? job;
    causeOf.set(id, cause);
    const isInside = pipeline !== undefined && causeOf.get(pipeline) === cause;
    if (failedWith !== undefined && !isInside)
      causes.set(cause, (causes.get(cause) ?? 0) + Number(cause !== job));
  }
  return causes;
}

/** No retry helps once a job that it waits for was cancelled or removed. */
async function canRunAgain(queen: Queen, job: JobStatus): Promise<boolean> {
  const { failedWith, children, dependsOn = [] } = job;
  if (failedWith === 'child' && children !== undefined)
    return (
      children.waiting + children.running + children.completed + children.failed === children.total
    );
  if (failedWith === undefined) return true;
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

function describe({ id, queue, failedWith, children }: JobStatus, others: number): string {
  const rest = others === 0 ? '' : `, and ${plural(others, 'dependent job')} with it`;
  if (failedWith === 'child')
    return `pipeline ${id} of ${queue} has failed with ${children?.failed} of its ${children?.total} children${rest}`;
  const cause = failedWith === undefined ? '' : ' with a dependency that was retried since';
  return `job ${id} of ${queue} has failed${cause}${rest}`;
}
