// How the data has been protected. The leader writes the record from its own settings, so there is no command.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { ProtocolFeature } from '../feature.ts';

export const SERVED_WITH = {
  commands: [],
  effects: [storedRecord('servedWith', { protection: field.oneOf('jwt', 'tenant-claim') })],
} as const satisfies ProtocolFeature;
