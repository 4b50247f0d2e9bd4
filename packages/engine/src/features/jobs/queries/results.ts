// Reads what a job runs with: the results of its dependencies, or of the children of its latest step.

import { BrokerError } from '@queen-ts/protocol';
import { BLOCK_READ_UNITS } from '../../../state/view.ts';
import type { EngineView, Read } from '../../../state/view.ts';
import { mayUseJob } from '../access.ts';
import { childrenOf, dependenciesOf } from '../dependencies/links.ts';
import { CopiedResults } from '../pipelines/copied-results.ts';
import { dataBytes, loggedBytes, sizeOfData, withLoadedData } from '../records/data.ts';
import {
  JOB_FLAG,
  hasFlag,
  isDurable,
  isPending,
  isPipeline,
  isResultLost,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { JOB_PAGE_BYTES, JOB_READ_UNITS, requireJob, withPageReads } from './read.ts';

/** The most results that a response without pages has. Those of release 0.5.0 were smaller. */
const UNPAGED_BYTES_MAX = 64 * 1024 * 1024;

/** A dependency or child. Only a step that continues after failures gets one that `hasFailed`, or has no record. */
export interface AwaitedJob {
  readonly id: string;
  readonly job: Job | undefined;
  readonly hasFailed: boolean;
}

/** `parent` is the job itself, if it is past its first step. */
interface Results {
  readonly jobs: AwaitedJob[];
  readonly next: number | undefined;
  readonly parent: Job | undefined;
  /** Whether the caller may see the state that the step before has passed on. Only workers may. */
  readonly showsState: boolean;
  readonly continues: boolean;
}

/**
 * Reads all of them, or a page from a position on. The caller that has named them could see them, and has passed their
 * results on to whoever sees the job. Throws `job_not_found`, `job_not_held` or `too_large`.
 * @param step the step that the caller runs. A worker that knows no steps names none, and expects the dependencies.
 */
export function* readDependencies(
  view: EngineView,
  id: string,
  from: number | undefined,
  step?: number,
): Read<Results> {
  const owner = requireJob(view, id);
  if (step && isDurable(owner))
    throw new BrokerError('bad_request', 'this job has durable steps: read its history instead');
  if (step && step !== owner.step)
    throw new BrokerError('job_not_held', `the job is at step ${owner.step}, not at step ${step}`);
  const isParent =
    (step ?? (hasFlag(owner, JOB_FLAG.DEPENDENT) ? 0 : Number(isPipeline(owner)))) > 0;
  const isTolerant = hasFlag(owner, JOB_FLAG.TOLERANT) && (isParent || !isPipeline(owner));
  // The submitter of a follow-up has not named the job before it.
  const named = isTolerant || isParent ? [] : dependenciesOf(view.state, owner);
  const list = (isParent ? childrenOf(view.state, owner) : (named ?? [])).slice(from);
  const copies = new CopiedResults();
  const get = (other: string, serial: number): Job | undefined => {
    const job = withPageReads(view, () =>
      view.state.feature(Jobs).get(serial < 0 ? owner.serial : serial),
    );
    if (serial >= 0) return job;
    return job?.step === owner.step ? copies.childOf(view.state, job, other, serial) : undefined;
  };
  // The address of its data may not outlast a slice.
  const parent = isParent ? withLoadedData(view.state, owner) : undefined;
  view.keep(isParent ? dataBytes(owner) : 0);
  let resultBytes = 0;
  for (const [other, serial] of from === undefined ? list : []) {
    resultBytes += sizeOfData(get(other, serial)?.result);
    if (resultBytes > UNPAGED_BYTES_MAX)
      throw new BrokerError(
        'too_large',
        `the results of the job's dependencies total over ${UNPAGED_BYTES_MAX} bytes: read them in pages with "from", or upgrade the SDK`,
      );
    if (view.spend(JOB_READ_UNITS)) yield;
  }
  const jobs: AwaitedJob[] = [];
  const found = {
    jobs,
    parent,
    showsState: mayUseJob(view.scope, owner, 'consume'),
    continues: isParent && isTolerant,
  };
  let bytes = 0;
  for (const [other, serial] of list) {
    if (from !== undefined && bytes >= JOB_PAGE_BYTES)
      return { ...found, next: from + jobs.length };
    const job = get(other, serial);
    const isLost = job === undefined || job.state === 'erased' || isResultLost(job);
    const hasFailed = isLost || (isParent && (job.state !== 'completed' || isPending(job)));
    if (hasFailed && !isTolerant)
      throw new BrokerError(
        'job_not_found',
        isLost
          ? `the result of ${isParent ? 'child' : 'dependency'} ${other} was lost, erased or deleted, or has expired`
          : `child ${other} has no result: it is ${job.state}`,
      );
    jobs.push({ id: other, job: job && withLoadedData(view.state, job), hasFailed });
    if (job === undefined) continue;
    bytes += dataBytes(job);
    view.keep(dataBytes(job));
    if (view.spend(JOB_READ_UNITS + (loggedBytes(job) && BLOCK_READ_UNITS))) yield;
  }
  return { ...found, next: undefined };
}
