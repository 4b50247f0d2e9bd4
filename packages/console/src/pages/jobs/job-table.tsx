// A page of jobs, of which the person can select some.

import type { JobStatus } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { useAccess } from '../../app/access.ts';
import { links } from '../../app/links.ts';
import { withVisibleControls } from '../../text/format.ts';
import { useShown } from '../../ui/shown.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, NameLink, None, RelativeTime } from '../../ui/values.tsx';
import { findJob } from './find-job.ts';
import { JobActions } from './job-actions.tsx';
import { durationOf, JobLink, State, Summary } from './job-values.tsx';

/** While jobs are selected, no row comes or goes: new jobs would push the selected ones off the page. */
export function JobTable(props: {
  readonly rows: readonly JobStatus[];
  readonly nowMs: number;
}): ReactNode {
  const canWrite = useAccess().can('write');
  const { isStale } = useShown();
  const [ids, setIds] = useState<readonly string[]>([]);
  const [held, setHeld] = useState(props.rows);
  const gone =
    ids.length === 0 ? [] : held.filter((job) => !props.rows.some(({ id }) => id === job.id));
  const { data: found = [] } = useQuery({
    queryKey: ['held-jobs', gone.map(({ id }) => id)],
    queryFn: () => Promise.all(gone.map(({ id }) => findJob(id))),
    placeholderData: keepPreviousData,
  });
  const current = [...props.rows, ...found];
  const rows =
    ids.length === 0
      ? props.rows
      : held.map((job) => current.find((it) => it?.id === job.id) ?? job);
  const select = (chosen: readonly string[]): void => {
    setHeld(rows);
    setIds(chosen);
  };
  const deselect = (id: string): void => setIds((all) => all.filter((it) => it !== id));
  const columns: (Column<JobStatus> | false)[] = [
    canWrite && {
      header: 'Selected',
      kind: 'actions',
      cell: ({ id }) => (
        <input
          type="checkbox"
          aria-label={`Select ${id}`}
          disabled={isStale}
          checked={ids.includes(id)}
          onChange={({ target }) => (target.checked ? select([...ids, id]) : deselect(id))}
        />
      ),
    },
    ...columnsAt(props.nowMs),
    canWrite && { header: 'Actions', kind: 'actions', cell: (job) => <JobActions jobs={[job]} /> },
  ];
  return (
    <div className="jobs">
      {canWrite && (
        <div className="row job-selection">
          <label>
            <input
              type="checkbox"
              disabled={isStale}
              checked={ids.length > 0}
              ref={(box) => {
                if (box) box.indeterminate = ids.length > 0 && ids.length < rows.length;
              }}
              onChange={({ target }) => select(target.checked ? rows.map(({ id }) => id) : [])}
            />
            {ids.length > 0 ? `${ids.length} selected` : 'Select this page'}
          </label>
          <JobActions jobs={rows.filter(({ id }) => ids.includes(id))} onDone={deselect} />
        </div>
      )}
      <Table label="Jobs" columns={columns} rows={rows} rowKey={({ id }) => id} />
    </div>
  );
}

function columnsAt(nowMs: number): Column<JobStatus>[] {
  const figure = { kind: 'number', isOptional: true } as const;
  return [
    { header: 'Job', kind: 'name', cell: (job) => <Name job={job} /> },
    { header: 'State', cell: (job) => <State job={job} /> },
    { header: 'Details', kind: 'fill', cell: (job) => <Summary job={job} /> },
    { ...figure, header: 'Attempts', cell: (job) => <Count value={job.attempts ?? null} /> },
    { ...figure, header: 'Duration', cell: (job) => durationOf(job, nowMs) ?? <None /> },
    { ...figure, header: 'Updated', cell: (job) => <RelativeTime value={job.updatedAt} /> },
  ];
}

/** The queue and the partition filter the list. */
function Name({ job: { id, queue, partition } }: { readonly job: JobStatus }): ReactNode {
  return (
    <>
      <JobLink id={id} />
      <small title={withVisibleControls(partition ? `${queue} / ${partition}` : queue)}>
        <NameLink href={partition ? links.jobs({ queue }) : links.queue(queue)}>{queue}</NameLink>
        {partition && (
          <>
            {' '}
            / <NameLink href={links.jobs({ queue, partition })}>{partition}</NameLink>
          </>
        )}
      </small>
    </>
  );
}
