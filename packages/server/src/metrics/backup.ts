// The metrics of a continuous backup. The node exports them, so that they are there when the backup has died.

import type { Broker, IncrementSource } from '@queen-ts/cluster';
import type { Registry } from 'prom-client';
import { gauge, labelledGauge } from '../monitoring/families.ts';

export function addBackup(
  registry: Registry,
  increments: IncrementSource,
  broker: Pick<Broker, 'status'>,
): void {
  const help =
    'Last moment that the continuous backup can restore, as it told this node; 0 without one.';
  gauge(
    registry,
    'queen_backup_restorable_timestamp_seconds',
    help,
    () => increments.storedUntilMs / 1000,
  );
  labelledGauge(registry, 'queen_raft_log_held_entries', {
    help: 'Committed entries after each hold that this node has not given up.',
    label: 'hold',
    values() {
      const { commitIndex, log } = broker.status();
      const kept = (log.holds ?? []).filter(({ isLost }) => !isLost);
      return kept.map(({ name, afterIndex }) => [name, commitIndex - afterIndex]);
    },
  });
}
