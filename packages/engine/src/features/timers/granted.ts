// A grant for timers may name partitions. Only a timer's record has its partition, so that is checked here, and not
// with the names of a request. If such a caller wants a key that another partition's timer has, its timer is stored
// under a qualified key: the key, `TIMER_KEY_QUALIFIER` and the partition. The caller goes on using the plain key.

import type { Refused, TimerAddress } from '@queen-ts/protocol';
import { allows, TIMER_KEY_QUALIFIER } from '@queen-ts/protocol/internal';
import type { Need } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { readHead } from './record.ts';
import { decodeRow, Timers } from './state.ts';
import type { TimerRow } from './state.ts';

export const ALL_PARTITIONS = { prefix: '' } as const;

/** It does not name the partition, which belongs to someone else. */
export const OTHERS_TIMER: Refused = {
  kind: 'refused',
  code: 'scope_denied',
  message:
    'the timer of this key belongs to a partition for which the caller has no grant: use another key',
};

/** Whether the caller may read or change a pending timer. */
export function isTimerGranted(
  { narrowing }: Scope,
  op: 'read' | 'write',
  { queue: name, timerKey: key }: TimerAddress,
  partition: Need['partition'],
): boolean {
  return (
    narrowing === undefined ||
    allows(narrowing.layers, { kind: 'timers', op, name, key, partition })
  );
}

/** Whether the caller may read the timers of every partition under a key prefix. */
export function readsAllPartitions({ narrowing }: Scope, name: string, prefix: string): boolean {
  const all = { key: { prefix }, partition: ALL_PARTITIONS };
  return (
    narrowing === undefined ||
    allows(narrowing.layers, { kind: 'timers', op: 'read', name, ...all })
  );
}

/** The table key of a timer whose plain key was taken. */
export function qualifiedKey(
  { tenant }: Scope,
  { queue, timerKey }: TimerAddress,
  partition: string,
): Uint8Array {
  return tableKey(tenant, queue, timerKey + TIMER_KEY_QUALIFIER + partition);
}

/** The key that a timer was scheduled with. */
export function plainKeyOf(timerKey: string, partition: string): string {
  const suffix = TIMER_KEY_QUALIFIER + partition;
  return timerKey.endsWith(suffix) ? timerKey.slice(0, -suffix.length) : timerKey;
}

/** The caller's timer of a key. One that is qualified with the given partition comes first, and then the plain one. */
export function findTimer(
  { state, scope }: Pick<PlanContext, 'state' | 'scope'>,
  op: 'read' | 'write',
  at: TimerAddress & { readonly partition?: string },
  plainKey: Uint8Array = tableKey(scope.tenant, at.queue, at.timerKey),
): TimerRow | undefined {
  const timers = state.feature(Timers);
  const { mayHaveQualified } = timers;
  const qualified =
    mayHaveQualified && at.partition !== undefined
      ? timers.get(qualifiedKey(scope, at, at.partition))
      : undefined;
  const first = qualified ?? timers.get(plainKey);
  if (isTimerGranted(scope, op, at, ALL_PARTITIONS)) return first;
  if (at.timerKey.includes(TIMER_KEY_QUALIFIER)) return undefined;
  const isOwn = (row: TimerRow): boolean =>
    isTimerGranted(scope, op, at, readHead(state, row).partition);
  if (first !== undefined && isOwn(first)) return first;
  if (!mayHaveQualified || qualified !== undefined) return undefined;
  const grants = scope.narrowing!.layers.flat().filter(({ kind }) => kind === 'timers');
  for (const pattern of new Set(grants.map(({ partition }) => partition))) {
    const isPrefix = pattern.endsWith('*');
    const name = isPrefix ? pattern.slice(0, -1) : pattern;
    const prefix = qualifiedKey(scope, at, name);
    const [stored] = timers.table.rows({ prefix });
    if (stored === undefined || (!isPrefix && stored.key.length > prefix.length)) continue;
    if (!isTimerGranted(scope, op, at, isPrefix ? { prefix: name } : name)) continue;
    const row = decodeRow(stored);
    return timers.ownerOf(row.key).queue === at.queue && isOwn(row) ? row : undefined;
  }
  return undefined;
}
