// What a route record says about input that the route does not know (docs/reference/input.md).

import type { ErrorCode } from '@queen-ts/protocol';
import type { Operation } from '../operation.ts';

type Located = Operation & {
  readonly method: string;
  readonly path: string;
};

/** Every rule is optional: known names come from the record's `query` and `body.schema`. */
export interface InputRules {
  /**
   * The route deletes or skips data, so an unknown name that looks like a filter is refused instead of
   * ignored. Every DELETE route is destructive without saying so.
   */
  readonly isDestructive?: true;
  /** The route creates the queues, partitions or groups that its body or query names. */
  readonly createsNames?: true;
  /** Fields and parameters of features that are not implemented. Refused unless null or empty. */
  readonly unsupported?: readonly string[];
  /** Fields and parameters that Queen MQ's clients send and that change no result. Never a warning. */
  readonly tolerated?: readonly string[];
  /** Fields that an ack may repeat from its message, although a push in its place has similar ones. Never a refusal there. */
  readonly echoed?: readonly string[];
  /** The handler calls `reportFindings`, so a small body is reviewed only when its parser asks for it. */
  readonly reviewsBodyOnDemand?: true;
  /** So is a large one: the parser works in steps and builds nothing beyond its own limit on items. */
  readonly boundsBodyItself?: true;
  /** Fields of any type hold settings, not payloads. So the values are counted before the review scans them all. */
  readonly countsValuesFirst?: true;
}

/** No smaller body can hold enough values to matter. */
const LARGE_BODY_BYTES = 1024 * 1024;

/** The size from which a body is reviewed, and its values are counted, before its parser sees it. */
export function reviewsFirstFromBytes(rules: InputRules | undefined): number {
  if (rules?.reviewsBodyOnDemand !== true) return 0;
  return rules.boundsBodyItself === true ? Infinity : LARGE_BODY_BYTES;
}

/** Probes, metrics and pages outside `/api` and `/streams` are not checked: the tools that call them add what they like. */
export function isChecked({ path }: Located): boolean {
  return path.startsWith('/api/') || path.startsWith('/streams/');
}

/** Whether a body is read only to be checked: some clients send the filters of a DELETE there. */
export function checksUnusedBody({ method, body }: Located): boolean {
  return method === 'DELETE' && body === undefined;
}

/** The errors that the checks add to those of a route. */
export function inputErrors(route: Located): readonly ErrorCode[] {
  if (!isChecked(route)) return [];
  const readsBody = route.body !== undefined || route.errors.includes('bad_body');
  return [
    'bad_request',
    'not_supported',
    ...(readsBody ? (['unsupported_encoding'] as const) : []),
  ];
}
