// A pause as responses show it: as JSON, and in `Queen-Pop-Reason`.

import type { Calendar, ScopedPause } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Pause } from './schemas.ts';

/** What a string of a structured header cannot hold, and the separators that simple parsers split at. */
const UNSAFE = /[^\x20-\x7e]+|["%,;\\]/g;

/** The `Pause` of the API; null for none. */
export function pauseBody(
  pause: ScopedPause | undefined,
  calendar: Calendar,
): z.infer<typeof Pause> | null {
  if (pause === undefined) return null;
  const { scope, by = null, reason = null, sinceUs, untilUs } = pause;
  const until = untilUs === undefined ? null : calendar.formatMs(untilUs);
  // Released clients know two scopes.
  const what =
    scope === 'partition' ? ({ scope: 'group', partitionOnly: true } as const) : { scope };
  return { ...what, by, reason, at: calendar.formatMs(sinceUs), until };
}

/** The reason `paused` with parameters, as an item of RFC 8941. Unsafe characters of `by` are percent-encoded. */
export function pauseReason(pause: ScopedPause, calendar: Calendar): string {
  const { scope, by, sinceUs, untilUs } = pause;
  const parts = ['paused', `scope=${scope}`];
  if (by !== undefined)
    parts.push(`by="${by.toWellFormed().replace(UNSAFE, (it) => encodeURIComponent(it))}"`);
  parts.push(`at="${calendar.formatMs(sinceUs)}"`);
  if (untilUs !== undefined) parts.push(`until="${calendar.formatMs(untilUs)}"`);
  return parts.join('; ');
}
