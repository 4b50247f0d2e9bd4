// Schedules: their list, and one in full with the buttons that run, pause and delete it.

import type { ScheduleDetail, ScheduleRow } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { hrefWith, replaceParams, useAddress } from '../../app/location.ts';
import { orMissing, queen } from '../../broker/client.ts';
import { formatDuration, plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Json } from '../../ui/code.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Search } from '../../ui/fields.tsx';
import { Card, Facts, Page } from '../../ui/page.tsx';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Badge, Count, Id, NameLink, RelativeTime, Text, Time } from '../../ui/values.tsx';
import { Headers } from '../headers.tsx';
import { ScheduleAction } from './schedule-action.tsx';
import { SwitchNotice } from './switch-notice.tsx';

const EXAMPLE =
  "await queen.schedules.put('daily-report', { queue: 'reports', cron: '0 9 * * *', payload: {} });";

const AFTER_OUTAGE = {
  latest: 'Fires the latest missed run',
  all: 'Fires every missed run',
  none: 'Skips the missed runs',
} as const;

const COLUMNS: readonly Column<ScheduleRow>[] = [
  {
    header: 'Name',
    kind: 'name',
    cell: ({ name }) => <NameLink href={hrefWith({ name })}>{name}</NameLink>,
  },
  {
    header: 'Queue',
    kind: 'name',
    isOptional: true,
    cell: ({ queue }) => <NameLink href={links.queue(queue)}>{queue}</NameLink>,
  },
  { header: 'When', kind: 'name', isOptional: true, cell: (row) => <When schedule={row} /> },
  {
    header: 'Runs',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.runs + (row.manualRuns ?? 0)} />,
  },
  {
    header: 'Last run',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={lastRunOf(row)} />,
  },
  { header: 'Next run', kind: 'number', cell: (row) => <NextRun schedule={row} /> },
];

const close = (): void => replaceParams({ name: undefined });

/** The schedules of the tenant. */
export function SchedulesPage(): ReactNode {
  const { prefix, after, name } = useAddress().params;
  const list = useQuery({
    queryKey: ['schedules', prefix, after],
    queryFn: () => queen.schedules.list({ prefix, after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  return (
    <Page
      title="Schedules"
      subtitle="Messages that the broker pushes by a cron expression or at an interval."
      actions={<ScheduleAction />}
    >
      <SwitchNotice of="timersScheduleEnabled" />
      <SwitchNotice of="timersFireEnabled" />
      <Card title="By name" tools={<Search label="Name starts with" param="prefix" />}>
        <Loaded query={list}>
          {({ schedules, nextAfter }) => (
            <>
              {schedules.length > 0 ? (
                <Table
                  label="Schedules"
                  columns={COLUMNS}
                  rows={schedules}
                  rowKey={(row) => row.name}
                />
              ) : prefix || after ? (
                <Empty title="No schedule matches" />
              ) : (
                <Empty title="There are no schedules" code={EXAMPLE} />
              )}
              <CursorPager summary={plural(schedules.length, 'schedule')} next={nextAfter} />
            </>
          )}
        </Loaded>
      </Card>
      {name && <ScheduleDrawer name={name} />}
    </Page>
  );
}

function When({ schedule }: { readonly schedule: ScheduleRow }): ReactNode {
  const { cron, timezone, everyMs } = schedule;
  if (everyMs !== null) return `Every ${formatDuration(everyMs / 1000)}`;
  return (
    <>
      <code>{cron}</code> {timezone}
    </>
  );
}

/** The later of the last scheduled run and the last one by hand. */
function lastRunOf({ lastRunAt, lastManualRunAt }: ScheduleRow): string | null {
  return lastManualRunAt !== undefined && lastManualRunAt > (lastRunAt ?? '')
    ? lastManualRunAt
    : lastRunAt;
}

function NextRun({ schedule }: { readonly schedule: ScheduleRow }): ReactNode {
  if (schedule.paused) return <Badge tone="warning">Paused</Badge>;
  if (schedule.attempts > 0) return <Badge tone="bad">Failing</Badge>;
  return <RelativeTime value={schedule.nextRunAt} />;
}

function ScheduleDrawer({ name }: { readonly name: string }): ReactNode {
  const query = useQuery({
    queryKey: ['schedule', name],
    queryFn: () => orMissing(queen.schedules.get(name)),
  });
  return (
    <Dialog title="Schedule" isDrawer onClose={close}>
      <Loaded query={query}>
        {(schedule) =>
          schedule === null ? (
            <Empty title="This schedule does not exist" />
          ) : (
            <div className="stack">
              {!schedule.paused && schedule.lastError !== null && (
                <Notice tone="bad" title="The next run cannot fire">
                  {plural(schedule.attempts, 'attempt')} failed with{' '}
                  <code>{schedule.lastError}</code>. The broker keeps trying.
                </Notice>
              )}
              {schedule.warning && (
                <Notice tone="warning">
                  <Text>{schedule.warning}</Text>
                </Notice>
              )}
              <ScheduleFacts schedule={schedule} />
              <Headers headers={schedule.headers} />
              <h3>Payload</h3>
              <Json value={schedule.payload} />
              <ScheduleActions schedule={schedule} />
            </div>
          )
        }
      </Loaded>
    </Dialog>
  );
}

function ScheduleFacts({ schedule }: { readonly schedule: ScheduleDetail }): ReactNode {
  const nextRuns = schedule.nextRuns.map((time) => (
    <div key={time}>
      <Time value={time} />
    </div>
  ));
  return (
    <Facts
      of={{
        Name: <Id>{schedule.name}</Id>,
        Queue: <Text>{schedule.queue}</Text>,
        Partition: <Text>{schedule.partition}</Text>,
        Priority: schedule.priority,
        'Each run': schedule.job && 'Submits a job',
        When: <When schedule={schedule} />,
        'Next runs': schedule.paused ? (
          <NextRun schedule={schedule} />
        ) : (
          <>
            {nextRuns}
            <span className="muted">In your time zone</span>
          </>
        ),
        'Last run': (
          <>
            <Time value={lastRunOf(schedule)} />
            {lastRunOf(schedule) === schedule.lastManualRunAt && (
              <span className="muted"> by hand</span>
            )}
          </>
        ),
        'Runs by hand': schedule.manualRuns,
        'After an outage': AFTER_OUTAGE[schedule.missed],
        'Skipped while unfinished': schedule.skipped?.toString(),
        Changed: <Time value={schedule.updatedAt} />,
        Encrypted: schedule.encrypted && 'At rest',
      }}
    />
  );
}

function ScheduleActions({ schedule }: { readonly schedule: ScheduleDetail }): ReactNode {
  const { name, queue, paused } = schedule;
  const act = (action: 'pause' | 'resume' | 'delete', done: string) => async () => {
    await queen.schedules[action](name);
    if (action === 'delete') close();
    return `${done} the schedule ${name}.`;
  };
  const run = async (): Promise<string> => {
    await queen.schedules.run(name);
    return `Ran the schedule ${name}: its message is in ${schedule.partition} of ${queue}.`;
  };
  const subject = <Subject>{name}</Subject>;
  return (
    <div className="dialog-actions">
      <Action label="Run now" needs="write">
        <Confirm title="Run now" verb="Push message" run={run}>
          <p>
            The message of {subject} goes to <Subject>{queue}</Subject> now. The next run stays as
            it is.
          </p>
        </Confirm>
      </Action>
      {paused ? (
        <Action label="Resume schedule" needs="write">
          <Confirm title="Resume schedule" verb="Resume" run={act('resume', 'Resumed')}>
            <p>{subject} continues with its first occurrence after now.</p>
          </Confirm>
        </Action>
      ) : (
        <Action label="Pause schedule" needs="write">
          <Confirm title="Pause schedule" verb="Pause" run={act('pause', 'Paused')}>
            <p>{subject} pushes nothing until it is resumed, and does not catch up afterwards.</p>
          </Confirm>
        </Action>
      )}
      <Action label="Delete schedule" needs="write" look="danger">
        <Confirm title="Delete schedule" verb="Delete" isDestructive run={act('delete', 'Deleted')}>
          <p>{subject} is removed. A service that defines it at its start creates it again.</p>
        </Confirm>
      </Action>
    </div>
  );
}
