// Metrics of the log beside appending: where it starts, and snapshots.

import type { Broker, LogUpkeepCounters } from '@queen-ts/cluster';
import type { Registry } from 'prom-client';
import { counter, gauge, labelledCounter } from '../monitoring/families.ts';

export function addLogUpkeep(registry: Registry, broker: Broker): void {
  const log = (): LogUpkeepCounters => broker.status().log;
  gauge(registry, 'queen_raft_log_first_index', 'First entry that is not compacted.', () => {
    return log().logFirstIndex;
  });
  labelledCounter(registry, 'queen_raft_snapshots_total', {
    help: 'Snapshots sent, failed and installed.',
    label: 'outcome',
    values: () => {
      const { snapshotsSentTotal, snapshotsFailedTotal, snapshotsInstalledTotal } = log();
      return [
        ['sent', snapshotsSentTotal],
        ['failed', snapshotsFailedTotal],
        ['installed', snapshotsInstalledTotal],
      ];
    },
  });
  counter(
    registry,
    'queen_raft_snapshot_sent_bytes_total',
    'Bytes of snapshots sent to members.',
    () => log().snapshotSentBytesTotal ?? 0,
  );
  gauge(registry, 'queen_raft_snapshots_sending', 'Snapshots being sent.', () => {
    return log().snapshotsSending;
  });
  gauge(registry, 'queen_raft_snapshot_receiving', '1 while a snapshot is being received.', () => {
    return log().isReceivingSnapshot ? 1 : 0;
  });
}
