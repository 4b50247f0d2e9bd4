// The partitions that have had a conditional append. Pushes write these records, so there is no command.

import type { ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';

export const KEPT_OFFSETS = {
  commands: [],
  effects: [
    storedRecord('offsetKept', { partition: field.uint }),
    // The next numbers when the cluster left version 5.
    storedRecord('offsetsUnmarked', { queue: field.uint, partition: field.uint }),
    storedRecord('queueOffsetsKept', { queue: field.uint }),
    // Only checkpoints have this one: a page of rows.
    storedRecord('keptOffsetRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
