// Reads the `priority` of a pushed item, a job or a timer.

import type { SentObject } from '../../input/sent-object.ts';
import { readInteger } from '../../input/values.ts';
import type { JsonScanner } from '../../json/scanner.ts';
import { POOL_LIMITS } from './feature.ts';

/** Undefined unless the value is a priority. */
export function priorityIn(value: Parameters<typeof readInteger>[0]): number | undefined {
  const priority = readInteger(value ?? 0) ?? -1;
  return priority >= 0 && priority <= POOL_LIMITS.priorityMax ? priority : undefined;
}

/** An invalid value asks for the review of the body, which refuses the request. */
export function readPriority(
  value: Parameters<typeof readInteger>[0],
  scanner: JsonScanner,
): number {
  const priority = priorityIn(value);
  if (priority === undefined) scanner.needsReview = true;
  return priority ?? 0;
}

/** The same for an object. Undefined stands for 0. */
export function priorityOf(
  sent: Pick<SentObject<'priority'>, 'get' | 'source'>,
): number | undefined {
  const source = sent.source('priority');
  return (source && readPriority(sent.get('priority'), source.scanner)) || undefined;
}
