// Reads the results of a job's dependencies.

import { BrokerError } from '@queen-ts/protocol';
import { BLOCK_READ_UNITS } from '../../../state/view.ts';
import type { EngineView, Read } from '../../../state/view.ts';
import { dependenciesOf } from '../dependencies/links.ts';
import { dataBytes, loggedBytes, sizeOfData, withLoadedData } from '../records/data.ts';
import { JOB_FLAG, hasFlag, isResultLost } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { JOB_PAGE_BYTES, JOB_READ_UNITS, requireJob, withPageReads } from './read.ts';

/** The most results that a response without pages has. Those of release 0.5.0 were smaller. */
const UNPAGED_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Reads all dependencies, or a page from a position on. The caller that has named them could see them, and has passed
 * their results on to whoever sees the job. Throws `job_not_found` or `too_large`.
 */
export function* readDependencies(
  view: EngineView,
  id: string,
  from: number | undefined,
): Read<{ readonly jobs: Job[]; readonly next: number | undefined }> {
  const owner = requireJob(view, id);
  // The submitter of a follow-up has not named the job before it.
  const named = hasFlag(owner, JOB_FLAG.FOLLOW_UP) ? [] : dependenciesOf(view.state, owner);
  const list = (named ?? []).slice(from);
  const get = (serial: number): Job | undefined =>
    withPageReads(view, () => view.state.feature(Jobs).get(serial));
  let resultBytes = 0;
  for (const [, serial] of from === undefined ? list : []) {
    resultBytes += sizeOfData(get(serial)?.result);
    if (resultBytes > UNPAGED_BYTES_MAX)
      throw new BrokerError(
        'too_large',
        `the results of the job's dependencies total over ${UNPAGED_BYTES_MAX} bytes: read them in pages with "from", or upgrade the SDK`,
      );
    if (view.spend(JOB_READ_UNITS)) yield;
  }
  const jobs: Job[] = [];
  let bytes = 0;
  for (const [other, serial] of list) {
    if (from !== undefined && bytes >= JOB_PAGE_BYTES) return { jobs, next: from + jobs.length };
    const job = get(serial);
    if (job === undefined || job.state === 'erased' || isResultLost(job))
      throw new BrokerError(
        'job_not_found',
        `the result of dependency ${other} was lost, erased or deleted, or has expired`,
      );
    jobs.push(withLoadedData(view.state, job));
    bytes += dataBytes(job);
    view.keep(dataBytes(job));
    if (view.spend(JOB_READ_UNITS + (loggedBytes(job) && BLOCK_READ_UNITS))) yield;
  }
  return { jobs, next: undefined };
}
