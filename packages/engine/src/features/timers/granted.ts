// A grant for timers may name partitions. Only a timer's record has its partition, so that is checked here, and not
// with the names of a request.

import type { Refused, TimerAddress } from '@queen-ts/protocol';
import { allows } from '@queen-ts/protocol';
import type { Scope } from '../../state/tenancy/scope.ts';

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
  partition: string,
): boolean {
  return (
    narrowing === undefined ||
    allows(narrowing.layers, { kind: 'timers', op, name, key, partition })
  );
}

/** Whether the caller may read the timers of every partition under a key prefix. */
export function readsAllPartitions({ narrowing }: Scope, name: string, prefix: string): boolean {
  const all = { key: { prefix }, partition: { prefix: '' } };
  return (
    narrowing === undefined ||
    allows(narrowing.layers, { kind: 'timers', op: 'read', name, ...all })
  );
}
