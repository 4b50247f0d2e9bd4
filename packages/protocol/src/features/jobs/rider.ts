// The `jobs` array of a transaction.

import type { Rider } from '../../messaging/transaction/rider.ts';
import { mintedJobId } from './convention.ts';
import type { JobsCommand, JobsOutcome } from './feature.ts';
import { readJobs } from './request.ts';

/** The items and results of `POST /api/v1/jobs`. */
export const JOBS_RIDER: Rider<JobsCommand, JobsOutcome> = {
  field: 'jobs',
  resultType: 'job',
  parse: readJobs,
  count: ({ items }) => items.length,
  render({ items }, outcome, position) {
    const refused = outcome.refused.find((it) => it.position === position);
    if (refused !== undefined)
      return `"error":${JSON.stringify(refused.error)},"code":"${refused.code}"`;
    const found = outcome.found.find((it) => it.position === position);
    const id = found?.id ?? items[position]!.id ?? mintedJobId(outcome.idBase, position);
    return `"id":"${id}","created":${found === undefined}`;
  },
};
