// The entries of the navigation.

import type { IconName } from '../ui/icon.tsx';
import { useAccess } from './access.ts';
import type { Permission } from './access.ts';

/** A top-level page, and the views below it. */
export interface Section {
  /** The first segment of their addresses. */
  readonly segment: string;
  readonly label: string;
  readonly icon: IconName;
  readonly needs: Permission;
  /** The heading of the group of entries that starts with this one. */
  readonly heading?: string;
}

/** Every section, in the order of the navigation. */
export const SECTIONS: readonly Section[] = [
  { segment: '', label: 'Overview', icon: 'overview', needs: 'read' },
  { segment: 'cluster', label: 'Cluster', icon: 'cluster', needs: 'readCluster' },
  { segment: 'keys', label: 'Keys', icon: 'key', needs: 'adminCluster' },
  { segment: 'queues', label: 'Queues', icon: 'queues', needs: 'read', heading: 'Messaging' },
  { segment: 'find', label: 'Find messages', icon: 'search', needs: 'read' },
  { segment: 'groups', label: 'Consumer groups', icon: 'groups', needs: 'read' },
  { segment: 'pools', label: 'Pools', icon: 'pools', needs: 'read' },
  { segment: 'jobs', label: 'Jobs', icon: 'good', needs: 'read' },
  { segment: 'dead-letters', label: 'Dead letters', icon: 'deadLetters', needs: 'read' },
  { segment: 'ephemeral', label: 'Ephemeral queues', icon: 'ephemeral', needs: 'read' },
  { segment: 'traces', label: 'Traces', icon: 'traces', needs: 'read' },
  { segment: 'kv', label: 'KV', icon: 'key', needs: 'read', heading: 'State' },
  { segment: 'locks', label: 'Locks', icon: 'lock', needs: 'read' },
  { segment: 'timers', label: 'Timers', icon: 'clock', needs: 'read' },
  { segment: 'schedules', label: 'Schedules', icon: 'calendar', needs: 'read' },
  { segment: 'streams', label: 'Streams', icon: 'streams', needs: 'write' },
];

/** The sections that the token allows. */
export function useSections(): readonly Section[] {
  const { can } = useAccess();
  return SECTIONS.filter(({ needs }) => can(needs));
}
