// Jobs by state, queue and partition, or the job with an id.

import type { JobListOptions, JobPage } from '@queen-ts/client';
import { JOB_STATES } from '@queen-ts/client/internal';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { hrefWith, useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { useQueues } from '../../broker/queries.ts';
import { formatCompact, formatCount, plural } from '../../text/format.ts';
import { Search } from '../../ui/fields.tsx';
import { Card, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE } from '../../ui/table.tsx';
import { findJob } from './find-job.ts';
import { JobDrawer } from './job-drawer.tsx';
import { JobTable } from './job-table.tsx';
import { TONES } from './job-values.tsx';
import { RemoveJobs } from './remove-jobs.tsx';

const CODE = `const job = await queen.queue('reports').submit({ month: 5 });`;

/** These have a count only while there are such jobs. */
const RARE_STATES = new Set(['purged', 'expired', 'erased', 'removed']);

/** A prefix is found by reading every job. */
const SCANNING = { refetchInterval: 15_000 };

/** The page. */
export function JobsPage(): ReactNode {
  const { params } = useAddress();
  const { id, job, after, queue } = params;
  const state = JOB_STATES.find((it) => it === params['state']);
  const { partition, prefix } = params;
  const filter = { queue, state, partition, partitionPrefix: prefix };
  const queryKey = ['jobs', id, after, filter];
  const list = useQuery({
    queryKey,
    queryFn: () =>
      id ? pageOf(id.trim()) : queen.listJobs({ ...filter, after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
    ...(prefix && SCANNING),
  });
  return (
    <Page title="Jobs" actions={!id && <RemoveJobs {...filter} />}>
      <Counts {...filter} />
      <Card>
        <div className="card-body row job-filters">
          <QueueFilter queue={queue} />
          <Search label="Partition" param="partition" />
          <Search label="Partition starts with" param="prefix" />
          <Search label="Job id" param="id" />
        </div>
        <Loaded query={list}>
          {({ rows, nextAfter }) => (
            <>
              {rows.length > 0 ? (
                <JobTable key={JSON.stringify(queryKey)} rows={rows} nowMs={list.dataUpdatedAt} />
              ) : id || after || queue || state || partition || prefix ? (
                <Empty title="No job matches">A job is listed until its record expires.</Empty>
              ) : (
                <Empty title="There are no jobs" code={CODE} />
              )}
              {!id && <CursorPager summary={plural(rows.length, 'job')} next={nextAfter} />}
            </>
          )}
        </Loaded>
      </Card>
      {job && <JobDrawer key={job} id={job} />}
    </Page>
  );
}

async function pageOf(id: string): Promise<JobPage> {
  const job = await findJob(id);
  return { rows: job ? [job] : [], nextAfter: null };
}

function QueueFilter({ queue }: Pick<JobListOptions, 'queue'>): ReactNode {
  const { data } = useQueues({ search: queue, limit: PAGE_SIZE });
  return <Search label="Queue" param="queue" suggestions={data?.queues.map(({ name }) => name)} />;
}

function Counts({ state: current, ...filter }: JobListOptions): ReactNode {
  const { data: counts } = useQuery({
    queryKey: ['job-counts', filter],
    queryFn: () => queen.countJobs({ ...filter, withLeaseExpired: true }),
    ...(filter.partitionPrefix && SCANNING),
  });
  const states = JOB_STATES.filter((it) => !RARE_STATES.has(it) || it === current || counts?.[it]);
  const total = counts && JOB_STATES.reduce((sum, state) => sum + counts[state], 0);
  return (
    <nav className="job-counts" aria-label="States">
      {[undefined, ...states].map((state) => {
        const count = state ? counts?.[state] : total;
        return (
          <a
            key={state ?? 'all'}
            className="card"
            href={hrefWith({ state, id: undefined, after: undefined })}
            aria-current={state === current || undefined}
          >
            {state ?? 'all'}
            {state === 'running' && counts?.leaseExpired
              ? ` (${formatCompact(counts.leaseExpired)} expired)`
              : ''}
            <strong>
              <span className={state && count ? `toned ${TONES[state]}` : undefined}>
                {count === undefined ? '–' : (count < 100_000 ? formatCount : formatCompact)(count)}
              </span>
            </strong>
          </a>
        );
      })}
    </nav>
  );
}
