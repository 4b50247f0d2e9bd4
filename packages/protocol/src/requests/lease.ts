// `POST /api/v1/lease/:leaseId/extend` (wire contract §4). Nothing in this request is refused:
// a body that says nothing means the default, and an id that is none matches nothing.

import { parseUuid } from '@queen-ts/base';
import type { ExtendCommand } from '../commands.ts';
import { RawNumber, readDocument } from '../json/document.ts';
import { EXTEND_SECONDS_DEFAULT, EXTEND_SECONDS_MAX } from '../limits.ts';

/** Reads an extension. `seconds` that is no integer counts as absent; it is held to [1, 2^31). */
export function parseExtend(leaseId: string, body: Uint8Array): ExtendCommand {
  const asked = readSeconds(body) ?? EXTEND_SECONDS_DEFAULT;
  const seconds = Math.min(Math.max(1, asked), EXTEND_SECONDS_MAX);
  return { kind: 'extend', leaseId: parseUuid(leaseId), seconds };
}

function readSeconds(body: Uint8Array): number | undefined {
  const document = readDocument(body);
  // The wire contract treats an unreadable body like an empty one.
  if (!document.ok) return undefined;
  const { value } = document;
  if (typeof value !== 'object' || value === null || !('seconds' in value)) return undefined;
  const { seconds } = value;
  // One that is too large for a number is as good as the largest.
  if (seconds instanceof RawNumber && seconds.isInteger) return Number(seconds.text);
  return typeof seconds === 'number' ? seconds : undefined;
}
