// Delivery notes: the last errors of ordered groups and the names of workers, which `explain` shows. They have
// no command, because acks and pops write them.

import type { ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';

export const DELIVERY_NOTES = {
  commands: [],
  effects: [
    storedRecord('notePut', { key: field.bytes, value: field.bytes, expiresUs: field.uint }),
    storedRecord('noteRemove', { key: field.bytes }),
    // Only checkpoints have this one: a page of rows.
    storedRecord('noteRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
