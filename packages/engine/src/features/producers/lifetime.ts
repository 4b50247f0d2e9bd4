// Creates producers, keeps those that write, and removes those that are silent. A removed producer can go on writing:
// only a repeat of its last batches is no longer recognized.

import type { OutcomeFor } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { asRestored } from './sequences.ts';
import { producerKey, Producers } from './state.ts';

const MINUTE_US = 60_000_000;

/** A producer expires after this much silence, and up to a minute more: its row is rewritten once a minute. */
const SILENCE_US = 24 * 60 * MINUTE_US;

/** When memory runs out, this much silence is enough. By default, clients give up a batch within five minutes. */
const SHORT_SILENCE_US = 15 * MINUTE_US;

/** The rows may take as much as this part of the state memory budget, on top of that budget. */
const STATE_SHARE = 8;

/** More than the two rows that one batch can add. */
const BATCH_GROWTH_BYTES_MAX = 1024;

/** Rows removed in one step. */
export const REMOVED_MAX = 512;

const COMPLETE = Uint8Array.of(0);
const MAY_HAVE_EXPIRED = Uint8Array.of(1);

/** Whether rows of a producer may have been removed. `row` is its own. */
export function mayHaveExpired(row: Row | undefined): boolean {
  return row?.value[0] !== COMPLETE[0];
}

/**
 * Gives out an id. Ids are at least the log time, so a cluster that was restored from a backup does not repeat those
 * that running producers got after the backup.
 */
export function planInitProducer(context: PlanContext): OutcomeFor<'initProducer'> {
  const { state, scope } = context;
  const { table, lastId } = state.feature(Producers);
  makeRoom(context, 1);
  let id = Math.max(lastId + 1, state.nowUs);
  // A client may have written with an id that it did not get here.
  while (table.get(producerKey(scope.tenant, id)) !== undefined) id += 1;
  context.emit({ kind: 'producerIdTaken', id });
  const key = producerKey(scope.tenant, id);
  const growthBytes = table.growthOf(key, COMPLETE.length);
  // An error here would end a Java producer for good. Without a row it counts as expired, and its batches get the error.
  if (growthBytes <= roomFor(context) && !context.quotas.isGrowthRefused(context, growthBytes)) {
    context.emit({ kind: 'producerRowPut', key, value: COMPLETE, expiresUs: expiryOf(context) });
  }
  return { kind: 'initProducer', producerId: id };
}

/** Notes that a producer has written. `row` is its own row, as it was read under `key`. */
export function keepProducer(context: PlanContext, key: Uint8Array, row: Row | undefined): void {
  if (row !== undefined && row.deadlineUs >= context.state.nowUs + SILENCE_US) return;
  const value = mayHaveExpired(row) ? MAY_HAVE_EXPIRED : COMPLETE;
  context.emit({ kind: 'producerRowPut', key, value, expiresUs: expiryOf(context) });
}

/** The bytes that the caller's rows may still grow by. */
export function roomFor({ state, scope, limits }: PlanContext): number {
  const producers = state.feature(Producers);
  const usage = { total: producers.table.usedBytes, own: producers.bytesOf(scope.tenant) };
  return roomOf(scope.tenant, { max: Math.floor(limits.stateBytesMax / STATE_SHARE), ...usage });
}

/** Removes some producers early, the longest silent first, if that many batches might not fit. */
export function makeRoom(context: PlanContext, batchCount: number): void {
  if (roomFor(context) >= batchCount * BATCH_GROWTH_BYTES_MAX) return;
  const { table } = context.state.feature(Producers);
  for (let left = REMOVED_MAX; left > 0;) {
    const row = table.firstDue(context.state.nowUs + SILENCE_US - SHORT_SILENCE_US);
    if (row === undefined) return;
    left -= removeProducer(context, row, left);
  }
}

/** Removes a producer, or about `rowsMax` of its rows. Returns how many rows it has changed. */
export function removeProducer(context: PlanContext, row: Row, rowsMax = REMOVED_MAX): number {
  const expiresUs = row.deadlineUs;
  const [key, ...laneKeys] = firstKeys(
    context.state.feature(Producers).table,
    row.key,
    rowsMax + 1,
  );
  for (const laneKey of laneKeys) context.emit({ kind: 'producerRowRemove', key: laneKey });
  chargeWork(context.state, (laneKeys.length + 1) * WORK.ROW);
  // The producer's own row stays while it may have others, since it has their deadline.
  if (laneKeys.length < rowsMax) context.emit({ kind: 'producerRowRemove', key: key! });
  else context.emit({ kind: 'producerRowPut', key: key!, value: MAY_HAVE_EXPIRED, expiresUs });
  return laneKeys.length + 1;
}

/** Removes a bounded number of a tenant's rows; true when none is left. */
export function deleteProducersOf(context: PlanContext, tenant: string): boolean {
  const { table } = context.state.feature(Producers);
  const keys = firstKeys(table, tableKey(tenant, ''), REMOVED_MAX);
  const isLast = keys.length < REMOVED_MAX;
  // The last producer may have more rows. Its own stays, so that they expire if the deletion is abandoned.
  const kept = isLast ? undefined : keys.findLast((key) => key.at(-1) === 0);
  for (const key of keys) if (key !== kept) context.emit({ kind: 'producerRowRemove', key });
  return isLast;
}

/**
 * Lets each producer continue where it is, although its latest batches may be lost. It emits nothing: only for a
 * checkpoint that replaces the log, and for applying a promotion.
 */
export function admitSequenceGaps({ state }: Pick<PlanContext, 'state'>): void {
  const producers = state.feature(Producers);
  const rows = Array.from(producers.table.rows(), ({ key, value, deadlineUs }) => ({
    key: key.slice(),
    value: value.length === COMPLETE.length ? MAY_HAVE_EXPIRED : asRestored(value),
    deadlineUs,
  }));
  for (const row of rows) producers.put(row);
}

function expiryOf({ state }: PlanContext): number {
  return state.nowUs + SILENCE_US + MINUTE_US;
}
