// A pipeline as a tree: each job with its steps, and each step with its children. In a step, what has failed, is retried or is open comes first.

import type { JobListOptions, JobPage, JobStatus } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { Loaded } from '../../ui/states.tsx';
import { Text } from '../../ui/values.tsx';
import { findJob } from './find-job.ts';
import { JobLink, State, Summary } from './job-values.tsx';

const CHILDREN_SHOWN = 10;
const CHILDREN_MAX = 1000;
const SHOWN_FIRST: readonly JobListOptions[] = [
  { state: 'failed' },
  { state: 'cancelled' },
  { retrying: true },
  { state: 'running' },
  { state: 'waiting' },
];

/** The whole pipeline that a job belongs to, opened down to that job and to the first failure. */
export function PipelineTree({ job }: { readonly job: JobStatus }): ReactNode {
  const query = useQuery({
    queryKey: ['job-ancestors', job.id],
    queryFn: () => ancestorsOf(job),
  });
  return (
    <>
      <h3>Pipeline</h3>
      <Loaded query={query}>
        {(ancestors) => (
          <ul className="job-tree" aria-label="Pipeline">
            <Node job={ancestors[0] ?? job} path={[...ancestors, job]} opens />
          </ul>
        )}
      </Loaded>
    </>
  );
}

/** The root comes first. */
async function ancestorsOf({ parent: id }: JobStatus): Promise<JobStatus[]> {
  const parent = id === undefined ? null : await findJob(id);
  return parent === null ? [] : [...(await ancestorsOf(parent)), parent];
}

interface Props {
  readonly job: JobStatus;
  /** From the root to the job of the drawer. */
  readonly path: readonly JobStatus[];
}

function Node({ job, path, opens }: Props & { readonly opens: boolean }): ReactNode {
  const [choice, setChoice] = useState<boolean>();
  const isOpen = choice ?? (opens || path.some(({ id }) => id === job.id));
  return (
    <li>
      <div className="job-node" aria-current={job.id === path.at(-1)!.id || undefined}>
        <State job={job} />
        <JobLink id={job.id} />
        <small>
          <Text>{`${job.queue} / ${job.partition}`}</Text>
        </small>
        <div className="job-node-summary">
          {!(isOpen && job.failedWith === 'child') && <Summary job={job} />}
        </div>
        {job.step !== undefined && (
          <button
            type="button"
            className="button small"
            aria-expanded={isOpen}
            onClick={() => setChoice(!isOpen)}
          >
            {isOpen ? 'Hide children' : 'Show children'}
          </button>
        )}
      </div>
      {job.step !== undefined && isOpen && <Steps job={job} path={path} />}
    </li>
  );
}

function Steps({ job, path }: Props): ReactNode {
  const [limit, setLimit] = useState(CHILDREN_SHOWN);
  const query = useQuery({
    queryKey: ['job-children', job.id, limit],
    async queryFn() {
      const list = (filter?: JobListOptions): Promise<JobPage> =>
        queen.listJobs({ ...filter, parent: job.id, limit });
      const newest = await list();
      // The newest children may hide those that need attention.
      const hidden = newest.nextAfter === null ? [] : await Promise.all(SHOWN_FIRST.map(list));
      const first = SHOWN_FIRST.map((it) => newest.rows.filter(({ state }) => state === it.state));
      return [...hidden, ...first.map((rows) => ({ rows, nextAfter: null })), newest];
    },
    placeholderData: keepPreviousData,
  });
  return (
    <Loaded query={query}>
      {(pages) => {
        const found = [
          ...pages.flatMap(({ rows }) => rows.toReversed()),
          ...path.filter(({ parent }) => parent === job.id),
        ];
        const children = [...new Map(found.map((it) => [it.id, it])).values()];
        const firstFailed = children.find(({ state }) => state === 'failed');
        const steps = [...new Set(children.map(({ parentStep }) => parentStep ?? 0))];
        const hasMore = pages.some(({ nextAfter }) => nextAfter !== null);
        return (
          <ul>
            {steps
              .toSorted((a, b) => a - b)
              .map((step) => (
                <li key={step}>
                  <strong>Step {step}</strong> {step + 1 === job.step && <Counts job={job} />}
                  <ul>
                    {children
                      .filter(({ parentStep = 0 }) => parentStep === step)
                      .map((it) => (
                        <Node key={it.id} job={it} path={path} opens={it === firstFailed} />
                      ))}
                  </ul>
                </li>
              ))}
            {hasMore && (
              <li>
                {limit < CHILDREN_MAX ? (
                  <button
                    type="button"
                    className="button small"
                    onClick={() => setLimit(limit * 10)}
                  >
                    Show more children
                  </button>
                ) : (
                  <small>
                    <code>queen-ts job list --parent</code> lists the older children.
                  </small>
                )}
              </li>
            )}
          </ul>
        );
      }}
    </Loaded>
  );
}

function Counts({ job: { children } }: Pick<Props, 'job'>): ReactNode {
  const counts = Object.entries(children ?? {}).filter(
    ([name, n = 0]) => name !== 'total' && n > 0,
  );
  return <small>{counts.map(([state, count]) => `${count} ${state}`).join(', ')}</small>;
}
