// Pending timers: the queues that have some, those of one queue, and one timer in full.

import type { PendingTimer } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { hrefWith, replaceParams, useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { parseExact } from '../../text/exact-json.ts';
import { literal, plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Json } from '../../ui/code.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Search } from '../../ui/fields.tsx';
import { Card, Facts, Page } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { CursorPager, PAGE_SIZE, Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Count, Id, NameLink, RelativeTime, Text, Time } from '../../ui/values.tsx';
import { Headers } from '../headers.tsx';
import { SwitchNotice } from './switch-notice.tsx';

const QUEUE_COLUMNS: readonly Column<{ queue: string; count: number }>[] = [
  {
    header: 'Queue',
    kind: 'name',
    cell: ({ queue }) => <NameLink href={links.timers(queue)}>{queue}</NameLink>,
  },
  { header: 'Pending timers', kind: 'number', cell: ({ count }) => <Count value={count} /> },
];

const TIMER_COLUMNS: readonly Column<PendingTimer>[] = [
  {
    header: 'Key',
    kind: 'name',
    cell: ({ timerKey }) => <NameLink href={hrefWith({ key: timerKey })}>{timerKey}</NameLink>,
  },
  {
    header: 'Partition',
    kind: 'name',
    isOptional: true,
    cell: ({ partition }) => <Text>{partition}</Text>,
  },
  {
    header: 'Failed attempts',
    kind: 'number',
    isOptional: true,
    cell: (row) => <Count value={row.attempts} tone="bad" />,
  },
  {
    header: 'Scheduled',
    kind: 'number',
    isOptional: true,
    cell: (row) => <RelativeTime value={row.updatedAt} />,
  },
  { header: 'Due', kind: 'number', cell: (row) => <RelativeTime value={row.deliverAt} /> },
];

const close = (): void => replaceParams({ key: undefined });

/** The queues that have pending timers. */
export function TimerQueuesPage(): ReactNode {
  const { after } = useAddress().params;
  const list = useQuery({
    queryKey: ['timer-queues', after],
    queryFn: () => queen.admin.timerQueues({ after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  return (
    <Page
      title="Timers"
      subtitle="Messages that the broker pushes later, unless they are cancelled."
    >
      <SwitchNotice of="timersScheduleEnabled" />
      <SwitchNotice of="timersFireEnabled" />
      <Card title="By queue">
        <Loaded query={list}>
          {({ queues, nextAfter }) => (
            <>
              {queues.length === 0 ? (
                <NoTimers queue="reminders" />
              ) : (
                <Table
                  label="Queues with timers"
                  columns={QUEUE_COLUMNS}
                  rows={queues}
                  rowKey={({ queue }) => queue}
                />
              )}
              <CursorPager summary={plural(queues.length, 'queue')} next={nextAfter} />
            </>
          )}
        </Loaded>
      </Card>
    </Page>
  );
}

/** The timers of one queue. */
export function TimersPage({ queue }: { readonly queue: string }): ReactNode {
  const { prefix, after, key } = useAddress().params;
  const count = useQuery({
    queryKey: ['timer-count', queue],
    queryFn: () => queen.timer(queue).count(),
  }).data;
  const list = useQuery({
    queryKey: ['timers', queue, prefix, after],
    queryFn: () => queen.timer(queue).list({ prefix, after, limit: PAGE_SIZE }),
    placeholderData: keepPreviousData,
  });
  return (
    <Page
      title={queue}
      actions={
        <a className="button" href={links.queue(queue)}>
          Open queue
        </a>
      }
      subtitle={count !== undefined && plural(count, 'pending timer')}
      crumbs={[{ label: 'Timers', href: links.timerQueues() }]}
    >
      <SwitchNotice of="timersScheduleEnabled" />
      <SwitchNotice of="timersFireEnabled" />
      <Card title="By key" tools={<Search label="Key starts with" param="prefix" />}>
        <Loaded query={list}>
          {({ rows, nextAfter }) => (
            <>
              {rows.length > 0 && (
                <Table
                  label="Timers"
                  columns={TIMER_COLUMNS}
                  rows={rows}
                  rowKey={({ timerKey }) => timerKey}
                />
              )}
              {rows.length === 0 &&
                (prefix || after ? <Empty title="No timer matches" /> : <NoTimers queue={queue} />)}
              <CursorPager summary={plural(rows.length, 'timer')} next={nextAfter} />
            </>
          )}
        </Loaded>
      </Card>
      {key && <TimerDrawer queue={queue} timerKey={key} />}
    </Page>
  );
}

function NoTimers({ queue }: { readonly queue: string }): ReactNode {
  const code = `await queen.timer(${literal(queue)}).key('cart-42').delay('15m').payload({ cart: 42 }).schedule();`;
  return <Empty title="No timers are pending" code={code} />;
}

function TimerDrawer({ queue, timerKey }: { queue: string; timerKey: string }): ReactNode {
  const peeked = useQuery({
    queryKey: ['timer', queue, timerKey],
    queryFn: () => queen.timer(queue).key(timerKey).peek(),
  });
  return (
    <Dialog title="Timer" isDrawer onClose={close}>
      <Loaded query={peeked}>
        {(timer) =>
          timer.found ? (
            <div className="stack">
              <Facts
                of={{
                  Key: <Id>{timerKey}</Id>,
                  Partition: <Text>{timer.partition}</Text>,
                  Due: (
                    <>
                      <Time value={timer.deliverAt} /> (<RelativeTime value={timer.deliverAt} />)
                    </>
                  ),
                  Scheduled: <Time value={timer.updatedAt} />,
                  'Transaction id': <Id>{timer.txn}</Id>,
                  Producer: timer.producerSub && <Text>{timer.producerSub}</Text>,
                  Encrypted: timer.encrypted && 'At rest',
                  'Failed attempts': timer.attempts > 0 && timer.attempts,
                  'Last error': timer.lastError ? <Text>{timer.lastError}</Text> : null,
                }}
              />
              <Headers headers={timer.headers} />
              <h3>Payload</h3>
              <Json value={exactPayload(timer.payload)} />
              <div className="dialog-actions">
                <Action label="Cancel timer" needs="write" look="danger">
                  <CancelDialog queue={queue} timerKey={timerKey} />
                </Action>
                <Action label="Fire now" needs="write" look="primary">
                  <FireDialog queue={queue} timerKey={timerKey} />
                </Action>
              </div>
            </div>
          ) : (
            <Empty title="This timer is not pending">It has fired, or was cancelled.</Empty>
          )
        }
      </Loaded>
    </Dialog>
  );
}

/** The SDK's parsed copy has rounded large numbers. */
function exactPayload(base64: string): unknown {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  return parseExact(new TextDecoder().decode(bytes));
}

function CancelDialog({ queue, timerKey }: { queue: string; timerKey: string }): ReactNode {
  const run = async (): Promise<string> => {
    const { ok } = await queen.timer(queue).key(timerKey).cancel();
    if (!ok) throw new Error('The timer has already fired, or was cancelled.');
    close();
    return `Cancelled the timer ${timerKey}.`;
  };
  return (
    <Confirm title="Cancel timer" verb="Discard message" isDestructive run={run}>
      <p>
        The message of <Subject>{timerKey}</Subject> is discarded, and never reaches{' '}
        <Subject>{queue}</Subject>.
      </p>
    </Confirm>
  );
}

function FireDialog({ queue, timerKey }: { queue: string; timerKey: string }): ReactNode {
  const run = async (): Promise<string> => {
    const { ok, duplicate } = await queen.timer(queue).key(timerKey).fire();
    if (!ok) throw new Error('The timer has already fired, or was cancelled.');
    close();
    if (duplicate)
      throw new Error(
        'Nothing was pushed: the partition already has a message with this transaction id. The timer is removed.',
      );
    return `Fired the timer ${timerKey}.`;
  };
  return (
    <Confirm title="Fire timer now" verb="Push message" run={run}>
      <p>
        The message of <Subject>{timerKey}</Subject> enters <Subject>{queue}</Subject> now, and not
        again when the timer would have been due.
      </p>
    </Confirm>
  );
}
