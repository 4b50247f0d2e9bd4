// One partition: why a group is or is not moving in it, and its messages.

import type { Explanation } from '@queen-ts/client';
import type { GroupRow } from '@queen-ts/client/internal';
import { skipToken, useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { replaceParams, useAddress } from '../../app/location.ts';
import { orMissing, queen } from '../../broker/client.ts';
import { groupLabel, QUEUE_MODE } from '../../broker/group-names.ts';
import { useGroups } from '../../broker/queries.ts';
import { shownGroup } from '../../broker/targets.ts';
import {
  formatCount,
  formatDuration,
  literal,
  withLocalTimes,
  withVisibleControls,
} from '../../text/format.ts';
import { Action } from '../../ui/action.tsx';
import { Code } from '../../ui/code.tsx';
import { Card, Facts, Page } from '../../ui/page.tsx';
import { Showing } from '../../ui/shown.tsx';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { Count, Lag, NameLink, RelativeTime, Text } from '../../ui/values.tsx';
import { PartitionPauseAction } from '../flow-control/pauses.tsx';
import { SeekDialog } from '../groups/group-dialogs.tsx';
import { PushAction } from '../queues/push-action.tsx';
import { EraseDialog } from './erase-dialog.tsx';
import { Messages } from './messages.tsx';
import { RepairActions } from './repair-actions.tsx';
import { describeReason } from './wait-reasons.tsx';

const EXPLAIN_MS = 1000;

interface Place {
  readonly queue: string;
  readonly partition: string;
}

/** The page. */
export function PartitionPage({ queue, partition }: Place): ReactNode {
  const crumbs = [
    { label: 'Queues', href: links.queues() },
    { label: queue, href: links.queue(queue) },
    { label: 'Partitions', href: links.queue(queue, { tab: 'partitions' }) },
  ];
  return (
    <Page
      title={partition}
      crumbs={crumbs}
      shows={{ names: { Queue: queue, Partition: partition } }}
      actions={
        <>
          <Action label="Erase" needs="admin" look="danger">
            <EraseDialog queue={queue} partition={partition} />
          </Action>
          <PushAction queue={queue} partition={partition} />
        </>
      }
    >
      <Loaded query={useGroups(queue)}>
        {(groups) => <Partition queue={queue} partition={partition} rows={groups} />}
      </Loaded>
    </Page>
  );
}

/** The group that lags most in a partition. */
async function furthestBehind({ queue, partition }: Place, groups: string[]): Promise<string> {
  if (groups.length <= 1) return groups[0] ?? QUEUE_MODE;
  const all = await Promise.all(
    groups.map((it) => orMissing(queen.admin.explain(queue, it, partition))),
  );
  const lags = all.map((it) => it?.pending ?? -1);
  return groups[lags.indexOf(Math.max(...lags))]!;
}

function Partition({ queue, partition, rows }: Place & { rows: readonly GroupRow[] }): ReactNode {
  const { group: chosen, message } = useAddress().params;
  const groups = rows.map(({ name }) => name);
  // Without a group, an offset in the address is the queue's. A filtered group has its own offsets.
  const compared = rows.flatMap(({ name, filtered }) => (filtered && message ? [] : name));
  const worst = useQuery({
    queryKey: ['furthest-behind', queue, partition, compared],
    queryFn: chosen ? skipToken : () => furthestBehind({ queue, partition }, compared),
    refetchInterval: ({ state }) => state.data === undefined && EXPLAIN_MS,
    gcTime: 0,
  });
  const group = chosen ?? worst.data;
  const shown = useQuery({
    queryKey: ['explain', queue, partition, group],
    queryFn: group ? () => orMissing(queen.admin.explain(queue, group, partition)) : skipToken,
    refetchInterval: EXPLAIN_MS,
  });
  // The address gets the group once it is known, so that the page does not switch by itself.
  const toPin = !chosen && groups.length > 0 ? group : undefined;
  useEffect(() => {
    if (toPin !== undefined) replaceParams({ group: toPin });
  }, [toPin]);
  if (group === undefined) return <Loaded query={worst}>{() => null}</Loaded>;
  const filter = rows.find(({ name }) => name === group)?.where;
  const code = `await queen.queue(${literal(queue)}).send({}, { partition: ${literal(partition)} });`;
  return (
    <Loaded query={shown}>
      {(explanation) =>
        explanation === null ? (
          <Card tools={filter !== undefined && <GroupChoice group={group} groups={groups} />}>
            {filter === undefined ? (
              <Empty title="This partition does not exist" code={code}>
                Its first push creates it.
              </Empty>
            ) : (
              <Empty title="No message of this partition matches the group's filter" />
            )}
          </Card>
        ) : (
          <Showing {...(groups.includes(group) && shownGroup(queue, group))}>
            <Delivery explanation={explanation} groups={groups} />
            {filter !== undefined && (
              <Notice tone="info" title="This group is filtered">
                It gets only the messages with{' '}
                <code>
                  <Text>{filter}</Text>
                </code>
                , which have offsets of their own.
              </Notice>
            )}
            <Messages explanation={explanation} />
          </Showing>
        )
      }
    </Loaded>
  );
}

function GroupChoice({ group, groups }: { group: string; groups: readonly string[] }): ReactNode {
  return (
    <select
      className="input inline"
      aria-label="Consumer group"
      value={group}
      onChange={(event) => replaceParams({ group: event.target.value })}
    >
      {[...new Set([...groups, group])].map((name) => (
        <option key={name} value={name}>
          {withVisibleControls(groupLabel(name))}
        </option>
      ))}
    </select>
  );
}

function Delivery({
  explanation,
  groups,
}: {
  explanation: Explanation;
  groups: readonly string[];
}): ReactNode {
  const { queue, group, partition, reason, pending, cap } = explanation;
  const { lastErrorStack } = explanation.failures;
  const [title, tone] = describeReason(reason);
  // An action would create a group that does not exist.
  const hasGroup = groups.includes(group);
  const tools = groups.length > 0 && (
    <>
      <GroupChoice group={group} groups={groups} />
      {hasGroup && (
        <>
          <PartitionPauseAction explanation={explanation} />
          <Action label="Seek" needs="write">
            <SeekDialog group={group} queue={queue} partition={partition} pending={pending} />
          </Action>
        </>
      )}
    </>
  );
  return (
    <Card title="Delivery" tools={tools}>
      <div className="card-body stack">
        <Notice tone={cap ? 'warning' : tone} title={cap ? `${title}, at ${cap.name}` : title}>
          <Text>{withLocalTimes(explanation.explanation)}</Text>
        </Notice>
        {hasGroup && <RepairActions explanation={explanation} />}
        <div className="columns narrow">
          <Position explanation={explanation} hasGroup={hasGroup} />
          <Attempts explanation={explanation} />
        </div>
        {lastErrorStack && <Code text={withVisibleControls(lastErrorStack)} />}
      </div>
    </Card>
  );
}

function Position({
  explanation,
  hasGroup,
}: {
  explanation: Explanation;
  hasGroup: boolean;
}): ReactNode {
  const { queue, group, cursor, pending, inFlight, lagSeconds, receipts } = explanation;
  return (
    <Facts
      of={{
        Group: hasGroup ? (
          <NameLink href={links.group(group, queue)}>{groupLabel(group)}</NameLink>
        ) : (
          'None yet'
        ),
        Cursor: cursor === null ? 'Nothing delivered yet' : `At offset ${cursor}`,
        'Lag in messages': `${formatCount(pending)}, with ${formatCount(inFlight)} in flight`,
        'Lag in time': <Lag seconds={lagSeconds} />,
        Receipts:
          receipts &&
          `${receipts.leased} leased, ${receipts.waiting} waiting, ${receipts.ready} ready`,
      }}
    />
  );
}

function Attempts({ explanation }: { readonly explanation: Explanation }): ReactNode {
  const { queue, group, partition, lease, holder, failures, until } = explanation;
  const { deliveries, failed, expired, deadLetters, lastError } = failures;
  return (
    <Facts
      of={{
        Lease:
          lease === null ? (
            'None'
          ) : (
            <>
              Offsets {lease.fromOffset} to {lease.toOffset},{' '}
              {lease.expired ? 'expired' : 'expires'} <RelativeTime value={lease.expiresAt} />
              <code className="line muted">{lease.id}</code>
            </>
          ),
        'Held for': holder && formatDuration(holder.ageSeconds),
        Worker: holder?.worker ? <Text>{holder.worker}</Text> : null,
        'Next change': lease === null && until !== null && <RelativeTime value={until} />,
        Attempts: `${formatCount(deliveries)} delivered, ${formatCount(failed)} failed, ${formatCount(expired)} given back or expired`,
        'Last error': lastError ? <Text>{lastError}</Text> : null,
        'Dead letters':
          deadLetters === 0 ? (
            <Count value={0} />
          ) : (
            <a href={links.deadLetters(queue, { group, partition })}>{formatCount(deadLetters)}</a>
          ),
      }}
    />
  );
}
