// Text for terminals: escaping of control characters, column widths, and readable quantities.

import cliTruncate from 'cli-truncate';
import prettyBytes from 'pretty-bytes';
import prettyMs from 'pretty-ms';
import stringWidth from 'string-width';

/** Control characters, line separators, bidirectional controls and unpaired surrogates. */
const UNSAFE = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

const LISTED_MAX = 5;

/** Wider than any terminal. Measuring a whole payload would take about 0.4 s for each megabyte. */
const MEASURED_LENGTH_MAX = 2048;

/** Replaces every character that a terminal would act on with its JSON escape. */
export function safeText(text: string): string {
  return text.replace(
    UNSAFE,
    (character) =>
      SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Like {@link safeText}, but keeps line feeds. */
export function safeLines(text: string): string {
  return text.split('\n').map(safeText).join('\n');
}

/** The number of terminal columns that `text` takes. Of a long one, only the start counts. */
export function widthOf(text: string): number {
  return stringWidth(startOf(text));
}

/** Cuts `text` to `widthMax` columns, marking the cut. */
export function truncate(text: string, widthMax: number): string {
  return cliTruncate(startOf(text), widthMax);
}

function startOf(text: string): string {
  return text.length > MEASURED_LENGTH_MAX ? `${text.slice(0, MEASURED_LENGTH_MAX)}…` : text;
}

/** A count with its noun, such as `1 queue` or `1,200 queues`. */
export function plural(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}

/** The first few items, and how many more there are. */
export function listOf(items: readonly (string | number)[]): string {
  const more = items.length - LISTED_MAX;
  return items.slice(0, LISTED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** A size such as `1.5 MiB`. */
export function formatBytes(bytes: number): string {
  return prettyBytes(bytes, { binary: true });
}

/** A duration in its two largest units, such as `2h5m`. */
export function formatDuration(seconds: number): string {
  const ms = Math.max(0, Math.round(seconds)) * 1000;
  return ms === 0 ? '0s' : prettyMs(ms, { unitCount: 2, hideYear: true }).replace(' ', '');
}
