// What a queue reads, and the filter of a group, in a configuration file.

import type { Queen, QueueConfig, QueueRoute, Where } from '@queen-ts/client';
import { checked, mapping, oneOf, text } from './yaml-fields.ts';
import type { Field } from './yaml-fields.ts';
import { stringifyJson } from '../conventions/json.ts';

/** The options that a reading queue takes from its sources. */
const INHERITED = new Set([
  'retentionEnabled',
  'retentionSeconds',
  'completedRetentionSeconds',
  'maxWaitTimeSeconds',
  'retentionSinkHold',
  'retentionSinkHoldMaxSeconds',
  'encryptionEnabled',
  'dedupWindowSeconds',
]);

/** The field `reads` of a queue. */
export interface Reads {
  readonly from: readonly { readonly queue: string; readonly where?: Where }[];
  readonly partitionBy?: string | undefined;
  readonly start?: 'now' | 'all' | undefined;
}

export const where = checked<Where>(
  'text or a list of conditions',
  (it) => typeof it === 'string' || Array.isArray(it),
);

const sources = checked<Reads['from']>(
  'a list of {queue, where}',
  (it) =>
    Array.isArray(it) && it.length > 0 && it.every((source) => typeof source?.queue === 'string'),
);

export const reads: Field<Reads> = mapping(
  { from: sources, partitionBy: text, start: oneOf('now', 'all') },
  'from',
);

export function withoutInherited(options: QueueConfig, kept: QueueConfig = {}): QueueConfig {
  return Object.fromEntries(
    Object.entries(options).filter(([name]) => name in kept || !INHERITED.has(name)),
  );
}

/** The field `reads` for a queue's route; undefined if it reads nothing. */
export function readsOf(route: QueueRoute | undefined): Reads | undefined {
  if (!route?.from.length) return undefined;
  const from = route.from.map((it) => ({
    queue: it.queue,
    ...(it.where !== '' && { where: exported(it) }),
  }));
  return { from, partitionBy: route.partitionBy === 'same' ? undefined : route.partitionBy };
}

/** A filter as text, unless only the list can express it. */
export function exported(filter: Pick<QueueRoute['from'][number], 'where' | 'conditions'>): Where {
  const isLiteral = (value: unknown): boolean => typeof value !== 'object' || value === null;
  // The command line keeps each `value` of a response as text.
  const conditions: typeof filter.conditions = JSON.parse(stringifyJson(filter.conditions));
  const isText = conditions.every(
    ({ field, op, value }) =>
      /^[\p{L}\p{N}_.-]+$/u.test(field) &&
      (op === 'in' ? (value as unknown[]) : [value]).every(isLiteral),
  );
  return isText ? filter.where : conditions;
}

/** The normal form of a filter as text. The broker refuses a bad one. */
export async function normalText(queen: Queen, filter: Where | undefined): Promise<string> {
  return filter === undefined ? '' : queen.admin.checkFilter(filter);
}

/** How the file's `reads` differ from a queue's route. */
export async function routeChanges(
  queen: Queen,
  route: QueueRoute | undefined,
  wanted: Reads | undefined,
): Promise<string[]> {
  const describe = (
    from: readonly { queue: string; where: string }[],
    partitionBy = 'same',
  ): string => {
    const parts = from.map((it) => it.queue + (it.where && ` where ${it.where}`)).sort();
    return parts.length === 0
      ? 'nothing'
      : `${parts.join('; ')}${partitionBy === 'same' ? '' : ` by ${partitionBy}`}`;
  };
  const from = [];
  for (const it of wanted?.from ?? [])
    from.push({ queue: it.queue, where: await normalText(queen, it.where) });
  const [before, after] = [
    describe(route?.from ?? [], route?.partitionBy),
    describe(from, wanted?.partitionBy),
  ];
  return before === after ? [] : [`reads: ${before} -> ${after}`];
}

/** The options that make a queue read exactly this. */
export function routeOptions(wanted: Reads | undefined): QueueConfig {
  return wanted === undefined
    ? { from: null }
    : { where: null, ...wanted, partitionBy: wanted.partitionBy ?? 'same' };
}
