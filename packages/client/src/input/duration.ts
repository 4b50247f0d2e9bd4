// Durations as text, such as `250ms`, `15m` or `1h30m`. The SDK and the command line share this parser.

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const PART = /(\d+(?:\.\d+)?)\s*(ms|s|m|h|d)/g;
const SIMPLE = /^(\d+)(ms|s|m|h|d)$/;

/** The milliseconds of a duration, or undefined if the text is not one. Every number needs a unit. */
export function readDuration(text: string): number | undefined {
  // Options such as `keep` are read for every message, and nearly all have this form.
  const simple = SIMPLE.exec(text);
  if (simple !== null) return Number(simple[1]) * UNIT_MS[simple[2]!]!;
  const parts = [...text.matchAll(PART)];
  if (parts.length === 0 || text.replace(PART, '').trim() !== '') return undefined;
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0);
}
