// Metrics of the message store.

import type { StoreStatus } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import type { Registry } from 'prom-client';
import { counter, gauge, labelledCounter } from '../monitoring/families.ts';

/** Adds the metrics. The broker must have a disk. */
export function addMessageStore(registry: Registry, broker: Broker): void {
  const store = (): StoreStatus => broker.status().log.store!;
  gauge(registry, 'queen_store_segments', 'Segment files.', () => store().segments);
  gauge(registry, 'queen_store_bytes', 'Size of the segment files.', () => store().fileBytes);
  gauge(
    registry,
    'queen_store_moved_index',
    'Last entry whose messages are in segments.',
    () => store().movedIndex,
  );
  gauge(
    registry,
    'queen_store_erased_index',
    'What was removed up to this entry is in no file.',
    () => store().erasedIndex,
  );
  gauge(
    registry,
    'queen_store_converted_ratio',
    "Part of an older release's archive that is converted.",
    () => store().convertedRatio,
  );
  gauge(
    registry,
    'queen_store_damaged_segments',
    'Segments that wait for their repair.',
    () => store().damagedSegments,
  );
  counter(
    registry,
    'queen_store_repairs_total',
    'Damaged segments that were replaced.',
    () => store().repairsTotal,
  );
  labelledCounter(registry, 'queen_store_written_bytes_total', {
    help: 'Bytes written to segments, by reason.',
    label: 'reason',
    values: () => Object.entries(store().writtenBytesTotal),
  });
  counter(
    registry,
    'queen_store_read_bytes_total',
    'Bytes read from segments for requests and retention.',
    () => store().readBytesTotal,
  );
  counter(
    registry,
    'queen_store_blocking_reads_total',
    'Reads of segments that the core thread waited for.',
    () => store().blockingReadsTotal,
  );
}
