// The messages that the ack of a later one has passed (ADR 0111). Acks write these records, so there is no command.

import type { ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';

const CURSOR = { group: field.uint, partition: field.uint };

export const OVERTAKEN = {
  commands: [],
  effects: [
    // `bounds` has the first and the end offset of each range, ascending.
    storedRecord('overtaken', { ...CURSOR, leaseId: field.id, bounds: field.list(field.uint) }),
    // An ack has named the messages at these ascending offsets.
    storedRecord('overtakenNamed', { ...CURSOR, offsets: field.list(field.uint) }),
    // Only checkpoints have this one: a page of rows.
    storedRecord('overtakenRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
