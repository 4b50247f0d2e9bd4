// The metrics of a standby and of its source.

import type { Registry } from 'prom-client';
import { gauge, labelledGauge } from '../monitoring/families.ts';
import type { LinkStatus } from '../monitoring/link-status.ts';

const ROLES = ['primary', 'fenced', 'standby', 'promoted'] as const;

export function addLink(registry: Registry, status: () => LinkStatus): void {
  labelledGauge(registry, 'queen_link_role', {
    help: '1 for the part that this node plays in a pair of sites.',
    label: 'role',
    values() {
      const { role } = status();
      return ROLES.map((it) => [it, Number(it === role)]);
    },
  });
  gauge(
    registry,
    'queen_link_lag_seconds',
    'How far a standby is behind its source; 0 on other nodes.',
    () => (status().follower?.lagMs ?? 0) / 1000,
  );
  gauge(registry, 'queen_link_failing', '1 while a standby reports an error.', () =>
    Number(typeof status().follower?.error === 'string'),
  );
  gauge(
    registry,
    'queen_link_source_writable',
    '1 if this node was promoted, and its former source responds without a fence.',
    () => Number(status().sourceWritable === true),
  );
}
