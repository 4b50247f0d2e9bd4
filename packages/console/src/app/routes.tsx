// Chooses the page for an address. links.ts builds the addresses.

import type { ReactNode } from 'react';
import { ClusterPage } from '../pages/cluster/cluster-page.tsx';
import { DeadLetterQueuesPage } from '../pages/dead-letters/dead-letter-queues-page.tsx';
import { DeadLettersPage } from '../pages/dead-letters/dead-letters-page.tsx';
import { EphemeralQueuePage, EphemeralQueuesPage } from '../pages/ephemeral/ephemeral-pages.tsx';
import { FindPage } from '../pages/find/find-page.tsx';
import { GroupPage } from '../pages/groups/group-page.tsx';
import { GroupsPage } from '../pages/groups/groups-page.tsx';
import { KeysPage } from '../pages/keys/keys-page.tsx';
import { OverviewPage } from '../pages/overview/overview-page.tsx';
import { PartitionPage } from '../pages/partition/partition-page.tsx';
import { PoolPage, PoolsPage } from '../pages/pools/pool-pages.tsx';
import { PushAction } from '../pages/queues/push-action.tsx';
import { QueuePage } from '../pages/queues/queue-page.tsx';
import { QueuesPage } from '../pages/queues/queues-page.tsx';
import { JobsPage } from '../pages/jobs/jobs-page.tsx';
import { KvNamespacePage, KvNamespacesPage } from '../pages/state/kv-pages.tsx';
import { LocksPage } from '../pages/state/locks-page.tsx';
import { SchedulesPage } from '../pages/state/schedules-page.tsx';
import { StreamPage, StreamsPage } from '../pages/state/stream-pages.tsx';
import { TimerQueuesPage, TimersPage } from '../pages/state/timer-pages.tsx';
import { TraceNamesPage, TracePage } from '../pages/traces/trace-pages.tsx';
import { Card, Page } from '../ui/page.tsx';
import { Empty } from '../ui/states.tsx';
import { useAccess } from './access.ts';
import { links } from './links.ts';
import { SECTIONS } from './sections.ts';

/** By pattern. Words and names alternate in an address, and `*` stands for a name. */
const PAGES = new Map<string, (first: string, second: string) => ReactNode>([
  ['', () => <OverviewPage />],
  ['queues', () => <QueuesPage />],
  ['queues/*', (queue) => <QueuePage queue={queue} />],
  ['queues/*/partitions/*', (queue, name) => <PartitionPage queue={queue} partition={name} />],
  ['find', () => <FindPage />],
  ['groups', () => <GroupsPage />],
  ['groups/*/queues/*', (group, queue) => <GroupPage group={group} queue={queue} />],
  ['pools', () => <PoolsPage />],
  ['pools/*', (name) => <PoolPage name={name} />],
  ['jobs', () => <JobsPage />],
  ['dead-letters', () => <DeadLetterQueuesPage />],
  ['dead-letters/*', (queue) => <DeadLettersPage queue={queue} />],
  ['ephemeral', () => <EphemeralQueuesPage />],
  ['ephemeral/*', (queue) => <EphemeralQueuePage queue={queue} />],
  ['traces', () => <TraceNamesPage />],
  ['traces/*', (name) => <TracePage name={name} />],
  ['kv', () => <KvNamespacesPage />],
  ['kv/*', (namespace) => <KvNamespacePage namespace={namespace} />],
  ['locks', () => <LocksPage />],
  ['timers', () => <TimerQueuesPage />],
  ['timers/*', (queue) => <TimersPage queue={queue} />],
  ['schedules', () => <SchedulesPage />],
  ['streams', () => <StreamsPage />],
  ['streams/*', (name) => <StreamPage name={name} />],
  ['keys', () => <KeysPage />],
  ['cluster', () => <ClusterPage />],
]);

/** The page at `segments`. */
export function Routes({ segments }: { readonly segments: readonly string[] }): ReactNode {
  const { can } = useAccess();
  const render = PAGES.get(segments.map((word, i) => (i % 2 === 0 ? word : '*')).join('/'));
  const section = SECTIONS.find(({ segment }) => segment === (segments[0] ?? ''));
  if (render === undefined || section === undefined) {
    return (
      <Page title="Not found">
        <Card>
          <Empty title="The console has no page at this address">
            <a href={links.overview()}>Go to the overview</a>
          </Empty>
        </Card>
      </Page>
    );
  }
  if (can(section.needs)) return render(segments[1] ?? '', segments[3] ?? '');
  const [word, queue, , partition] = segments;
  const isEphemeral = word === 'ephemeral';
  const target = isEphemeral || word === 'queues' ? { queue, partition, isEphemeral } : {};
  return (
    <Page title={section.label} actions={<PushAction {...target} />}>
      <Card>
        <Empty title="Your token does not allow this page">
          {section.needs === 'write'
            ? 'It needs the role read-write or admin.'
            : section.needs === 'adminCluster'
              ? 'It needs the role admin, without a tenant or a list of queues.'
              : can('read')
                ? 'It needs a token without a tenant or a list of queues.'
                : 'It needs the role read-only, read-write or admin.'}
        </Empty>
      </Card>
    </Page>
  );
}
