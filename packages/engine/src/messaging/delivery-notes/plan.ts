// Writes and removes delivery notes. A note that does not fit its budget or quota is left out: no ack or pop fails for it.

import { encodeUtf8 } from '@queen-ts/base';
import type { CursorPutEffect, PopCommand } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { writeU56 } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { storedError } from '../ack/error-text.ts';
import type { RowBudget } from '../pop-mode/forget.ts';
import { DeliveryNotes, errorKey, OFFSET_BYTES, skipKey, workerKey } from './state.ts';
import type { CursorPlace } from './state.ts';

/** Longest error that is kept, stack included, in bytes of UTF-8. */
const ERROR_BYTES_MAX = 2048;

/** The notes' memory limit. They also take at most a sixteenth of the state memory budget. */
const NOTES_BYTES_MAX = 32 * 1024 * 1024;
const STATE_SHARE = 16;

/** One tenant's errors may take a quarter of that limit, and so may its worker names. */
const TENANT_SHARE = 4;

const HOUR_US = 3_600_000_000;

/** An error is kept this long after its backoff, unless its cursor moves first. */
const ERROR_KEPT_US = 7 * 24 * HOUR_US;

const SKIP_KEPT_US = 90 * 24 * HOUR_US;

/** The notes of skips that one step removes in a partition. */
const FORGOTTEN_MAX = 1000;

/** Records why the message at `offset` is delivered again. `cursor` is its row after the ack. */
export function noteError(
  context: PlanContext,
  queue: QueueState,
  cursor: CursorPutEffect,
  { offset, text }: { readonly offset: number; readonly text: string },
): void {
  const { state } = context;
  const bytes = encodeUtf8(storedError(state, queue, text, ERROR_BYTES_MAX));
  const value = new Uint8Array(OFFSET_BYTES + bytes.length);
  writeU56(value, 0, offset);
  value.set(bytes, OFFSET_BYTES);
  const key = errorKey(queue.tenant, cursor);
  const deadlineUs = Math.max(state.nowUs, cursor.retries?.backoffUntilUs ?? 0) + ERROR_KEPT_US;
  state.openBlocks.charge(value.length);
  if (put(context, { key, value, deadlineUs })) return;
  // The new error did not fit. Remove the previous one, so that it is not mistaken for the latest.
  if (state.feature(DeliveryNotes).table.get(key)) context.emit({ kind: 'noteRemove', key });
}

/** Records that a repair has skipped a message, which a cursor cannot tell from completing it. */
export function noteSkip(context: PlanContext, place: CursorPlace, offset: number): void {
  const { state, scope } = context;
  put(context, {
    key: skipKey(scope.tenant, place, offset),
    value: new Uint8Array(0),
    deadlineUs: state.nowUs + SKIP_KEPT_US,
  });
}

/** Removes the notes of the skipped messages that a group will get again. Returns false if more may be left. */
export function forgetSkips(
  context: PlanContext,
  place: CursorPlace,
  from: number,
  budget: RowBudget,
): boolean {
  const { state, scope } = context;
  const offsets = state.feature(DeliveryNotes).skipped(scope.tenant, place, FORGOTTEN_MAX, from);
  for (const offset of offsets)
    context.emit({ kind: 'noteRemove', key: skipKey(scope.tenant, place, offset) });
  budget.left -= offsets.length;
  return offsets.length < FORGOTTEN_MAX;
}

/**
 * Stores the name of a pop's worker at least until `untilUs`. A busy worker's row is rewritten once
 * an hour.
 */
export function noteWorker(
  context: PlanContext,
  shared: PopCommand['shared'],
  untilUs: number,
): void {
  if (untilUs === 0 || shared?.worker === undefined || shared.workerName === undefined) return;
  const key = workerKey(context.scope.tenant, shared.worker);
  const known = context.state.feature(DeliveryNotes).table.get(key);
  if (known !== undefined && known.deadlineUs >= untilUs + HOUR_US) return;
  put(context, { key, value: encodeUtf8(shared.workerName), deadlineUs: untilUs + 2 * HOUR_US });
}

/** Keeps the name of a worker whose lease was extended to `untilUs`. */
export function keepWorker(context: PlanContext, worker: number, untilUs: number): void {
  const workerName = context.state.feature(DeliveryNotes).workerName(context.scope.tenant, worker);
  if (workerName !== undefined) noteWorker(context, { worker, workerName }, untilUs);
}

/** Writes a row. Returns false when it does not fit. */
function put(context: PlanContext, { key, value, deadlineUs }: Row): boolean {
  const notes = context.state.feature(DeliveryNotes);
  const bytesMax = Math.min(NOTES_BYTES_MAX, context.limits.stateBytesMax / STATE_SHARE);
  const growthBytes = notes.table.growthOf(key, value.length);
  const isFull =
    notes.table.usedBytes + growthBytes > bytesMax ||
    notes.shareOf(key) + growthBytes > bytesMax / TENANT_SHARE ||
    context.quotas.isGrowthRefused(context, growthBytes);
  if (growthBytes > 0 && isFull) return false;
  context.emit({ kind: 'notePut', key, value, expiresUs: deadlineUs });
  return true;
}
