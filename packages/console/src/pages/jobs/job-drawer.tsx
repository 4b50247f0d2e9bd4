// Everything about one job, with its timeline and the jobs that it depends on.

import type { JobStatus } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { replaceParams } from '../../app/location.ts';
import { formatCount, withVisibleControls } from '../../text/format.ts';
import { Code, Json } from '../../ui/code.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Facts } from '../../ui/page.tsx';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Id, NameLink, Text, Time } from '../../ui/values.tsx';
import { Headers } from '../headers.tsx';
import { findJob } from './find-job.ts';
import { JobActions } from './job-actions.tsx';
import { durationOf, JobLink, Progress, State, Summary } from './job-values.tsx';
import { Timeline } from './timeline.tsx';

const DEPENDENCY_COLUMNS: readonly Column<{ id: string; job: JobStatus | null }>[] = [
  { header: 'Job', kind: 'name', cell: ({ id }) => <JobLink id={id} /> },
  { header: 'State', cell: ({ job }) => (job ? <State job={job} /> : 'no record') },
  {
    header: 'Details',
    kind: 'fill',
    isOptional: true,
    cell: ({ job }) => job && <Summary job={job} />,
  },
];

/** The drawer. */
export function JobDrawer({ id }: { readonly id: string }): ReactNode {
  const query = useQuery({ queryKey: ['job', id], queryFn: () => findJob(id, true) });
  return (
    <Dialog title="Job" isDrawer onClose={() => replaceParams({ job: undefined })}>
      <Loaded query={query}>
        {(job) =>
          job ? (
            <Details job={job} nowMs={query.dataUpdatedAt} />
          ) : (
            <Empty title="There is no such job">Its record may have expired.</Empty>
          )
        }
      </Loaded>
    </Dialog>
  );
}

function Details({ job, nowMs }: { readonly job: JobStatus; readonly nowMs: number }): ReactNode {
  const { queue, partition, group, key, error, errorStack, dependsOn = [] } = job;
  const progress = typeof job.progress === 'object' ? job.progress : undefined;
  return (
    <div className="stack">
      <div className="row">
        <State job={job} />
        {job.waitingFor && <Summary job={job} />}
        <JobActions jobs={[job]} />
      </div>
      {error && (
        <Notice tone={job.state === 'failed' ? 'bad' : 'warning'}>
          <Text>{error}</Text>
        </Notice>
      )}
      {Boolean(job.historyLength) && <Timeline key={job.id} job={job} nowMs={nowMs} />}
      <Facts
        of={{
          Id: <Id>{job.id}</Id>,
          Queue: <NameLink href={links.queue(queue)}>{queue}</NameLink>,
          Partition: partition && (
            <NameLink href={links.partition(queue, partition)}>{partition}</NameLink>
          ),
          Group: group && <NameLink href={links.group(group, queue)}>{group}</NameLink>,
          Key: key && <Id>{key}</Id>,
          'Called by': job.parent && <JobLink id={job.parent} />,
          Progress: job.progress !== undefined && <Progress job={job} />,
          Attempts: job.attempts,
          Submitted: job.submittedAt && <Time value={job.submittedAt} />,
          Due: job.dueAt && <Time value={job.dueAt} />,
          Deadline: job.deadlineAt && <Time value={job.deadlineAt} />,
          Started: job.startedAt && <Time value={job.startedAt} />,
          Finished: job.finishedAt && <Time value={job.finishedAt} />,
          Duration: durationOf(job, nowMs),
        }}
      />
      <Value title="Payload" value={job.payload} />
      {partition && job.payload === undefined && (
        <p className="muted">The payload is no longer stored.</p>
      )}
      <Value title="Result" value={job.result} />
      {dependsOn.length > 0 && <Dependencies ids={dependsOn} />}
      {errorStack && (
        <>
          <h3>Stack</h3>
          <div className="job-stack">
            <Code text={withVisibleControls(errorStack)} />
          </div>
        </>
      )}
      <Value title="Progress" value={progress} />
      <Headers headers={job.headers} />
    </div>
  );
}

function Value({ title, value }: { readonly title: string; readonly value: unknown }): ReactNode {
  return (
    value !== undefined && (
      <>
        <h3>{title}</h3>
        <Json value={value} />
      </>
    )
  );
}

function Dependencies({ ids }: { readonly ids: readonly string[] }): ReactNode {
  const [count, setCount] = useState(PAGE_SIZE);
  const shown = [...new Set(ids.slice(0, count))];
  const query = useQuery({
    queryKey: ['job-dependencies', shown],
    queryFn: () => Promise.all(shown.map(async (id) => ({ id, job: await findJob(id) }))),
    placeholderData: keepPreviousData,
  });
  return (
    <>
      <h3>Depends on</h3>
      <Loaded query={query}>
        {(rows) => (
          <Table
            label="Dependencies"
            columns={DEPENDENCY_COLUMNS}
            rows={rows}
            rowKey={({ id }) => id}
          />
        )}
      </Loaded>
      {count < ids.length && (
        <button type="button" className="button" onClick={() => setCount(ids.length)}>
          Show all {formatCount(ids.length)}
        </button>
      )}
    </>
  );
}
