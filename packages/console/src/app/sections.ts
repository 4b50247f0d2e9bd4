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
}

/** Every section, in the order of the navigation. */
export const SECTIONS: readonly Section[] = [
  { segment: '', label: 'Overview', icon: 'overview', needs: 'read' },
  { segment: 'queues', label: 'Queues', icon: 'queues', needs: 'read' },
  { segment: 'groups', label: 'Consumer groups', icon: 'groups', needs: 'read' },
  { segment: 'dead-letters', label: 'Dead letters', icon: 'deadLetters', needs: 'read' },
  { segment: 'ephemeral', label: 'Ephemeral queues', icon: 'ephemeral', needs: 'read' },
  { segment: 'cluster', label: 'Cluster', icon: 'cluster', needs: 'readCluster' },
];

/** The sections that the token allows. */
export function useSections(): readonly Section[] {
  const { can } = useAccess();
  return SECTIONS.filter(({ needs }) => can(needs));
}
