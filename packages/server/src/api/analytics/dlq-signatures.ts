// The newest dead letters of a queue, grouped by their error with ids and numbers folded away.

import { errorSignature, readDeadLetterSample } from '@queen-ts/engine';
import type { SampledDeadLetter } from '@queen-ts/engine';
import type { Edge } from '../../edge.ts';
import type { Shown } from '../contract/index.ts';
import { readState } from '../control.ts';
import { rounded } from './history-query.ts';
import { sum } from './processes.ts';
import type { DlqSignatures } from './schemas.ts';

/** How many dead letters are looked at. */
export const SAMPLE_SIZE = { default: 200, max: 1000 } as const;

const SIGNATURES_MAX = 8;

/** Shows the signatures. */
export async function showDlqSignatures(
  edge: Edge,
  { queue, group, limit }: { queue: string; group: string; limit: number },
): Promise<Shown<typeof DlqSignatures>> {
  const { total, letters } = await readState(edge, (view) =>
    readDeadLetterSample(view, { queue, group, limit }),
  );
  const failedAt = (letter: SampledDeadLetter | undefined): string | null =>
    letter === undefined ? null : edge.broker.calendar.formatUs(letter.failedUs);
  const signatures = tally(letters, ({ error }) => errorSignature(error)).slice(0, SIGNATURES_MAX);
  const days = tally(letters, (letter) => failedAt(letter)!.slice(0, 10));
  return {
    queue,
    rowsNow: total,
    sample: letters.length,
    retryCounts: tally(letters, (it) => it.retryCount).map(({ key, n }) => ({
      retryCount: key,
      n,
    })),
    groups: tally(letters, (it) => it.group).map(({ key, n }) => ({ group: key, n })),
    oldest: failedAt(letters.at(-1)),
    newest: failedAt(letters[0]),
    avgBytes: Math.round(sum(letters, (it) => it.payloadBytes) / Math.max(1, letters.length)),
    signatures: signatures.map(({ key, n, first }) => ({
      text: key,
      n,
      share: rounded(n / letters.length),
      example: first.error,
    })),
    byDay: days.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ key, n }) => ({ day: key, n })),
  };
}

/** Counts items by a key, the most frequent first, with the first item of each. */
export function tally<T, K>(
  items: readonly T[],
  keyOf: (item: T) => K,
): { readonly key: K; readonly n: number; readonly first: T }[] {
  const groups = Map.groupBy(items, keyOf);
  return Array.from(groups, ([key, all]) => ({ key, n: all.length, first: all[0]! })).sort(
    (a, b) => b.n - a.n,
  );
}
