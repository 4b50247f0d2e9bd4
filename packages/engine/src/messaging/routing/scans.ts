// The payload scans of routes. A large payload is scanned over several steps, and one at a time, which bounds the memory.

import { PayloadFields } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { comparePositions } from '../../state/routing/append-list.ts';
import { SCAN_BYTES } from '../../state/routing/history.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { PlanContext } from '../../state/plan-context.ts';

/** Announces the fields that some routes read. */
export function wantFields(fields: PayloadFields, routes: readonly Route[]): PayloadFields {
  for (const { matches, stored } of routes.flatMap(({ rules }) => rules)) {
    fields.want(matches.fields);
    if (stored.partitionBy.startsWith('data'))
      fields.want([{ path: stored.partitionBy, containers: [] }]);
  }
  return fields;
}

/** The scanner that the readers of a source share for small payloads. It is kept until their rules change. */
export function fieldsOf({ scanners }: Routes, source: QueueState): PayloadFields {
  const { readers, journal } = source.routing!;
  const known = scanners.get(journal!);
  if (known !== undefined && readers.every((it, i) => it.rules === known.rules[i]))
    return known.fields;
  const fields = wantFields(new PayloadFields(), readers);
  scanners.set(journal!, { fields, rules: readers.map(({ rules }) => rules) });
  return fields;
}

/** Does a step of the large payload's scan, or drops it if no route is about to read that message. */
export function stepScan({ state, limits }: PlanContext): void {
  const routes = state.feature(Routes);
  if (routes.scan === undefined) return;
  const { source, position, fields } = routes.scan;
  const isNeeded = source.routing!.readers.some(
    (it) =>
      comparePositions(it.position, position) === 0 &&
      it.retryUs <= state.nowUs &&
      !routes.waiting.has(it),
  );
  if (isNeeded) fields.scan(limits.scanBytesMax ?? SCAN_BYTES);
  else routes.scan = undefined;
}
