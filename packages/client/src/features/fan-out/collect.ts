// Counts reports, and sends the final message in the transaction that deletes the row. A report that is delivered
// again finds its bit set or the row gone, so its ack need not be part of that transaction.

import type { ClientParts } from '../../core/client-parts.ts';
import { Kv } from '../kv/kv.ts';
import { Transaction } from '../transaction.ts';
import { childOf, endedKeyOf, FAN_OUT, isJobKey, KEPT } from './convention.ts';
import type { Ended, Progress, Report } from './convention.ts';

/** With the bits of the most children, their positions fit a KV value. */
const DEAD_CHILDREN_MAX = 1000;

/**
 * Counts the reports about the messages of `queue`. Those about other groups are skipped, and so are those about
 * messages that have the id of a child, but are in another queue or partition than the children.
 */
export async function collect(
  parts: ClientParts,
  queue: string,
  reports: readonly Report[],
): Promise<void> {
  const keys = reports.map((report) => childOf(report)?.key);
  for (const key of new Set(keys)) {
    if (key === undefined) continue;
    const own = reports.filter((_, i) => keys[i] === key);
    await count(parts, key, (progress) =>
      progress.queue === queue ? own.reduce(withReport, progress) : progress,
    );
  }
}

/** Ends a fan-out that is cancelled, or for which no report can come any more. */
export function countRestAsDead(
  parts: ClientParts,
  key: string,
  state: 'cancelled' | 'removed',
): Promise<void> {
  return count(parts, key, withRestDead, state);
}

/** Adds the final message, and for a job the row that it is read from afterwards. */
export function addEnd(
  transaction: Transaction,
  key: string,
  { id, total, completed, dead, deadChildren, queue, group, doneQueue }: Progress,
  state: Ended['state'],
): void {
  const result = { id, total, completed, dead };
  const ended: Ended = { ...result, deadChildren, queue, group, state };
  if (isJobKey(key)) transaction.kv.put(FAN_OUT, endedKeyOf(key), ended, KEPT);
  if (doneQueue !== undefined) transaction.queue(doneQueue).send(result);
}

/** It repeats only after another collector has counted a child, so it ends. */
async function count(
  parts: ClientParts,
  key: string,
  update: (progress: Progress) => Progress,
  state: Ended['state'] = 'completed',
): Promise<void> {
  for (;;) {
    const row = await new Kv(parts.connection).get<Progress>(FAN_OUT, key);
    if (!row.found) return;
    const progress = update(row.value);
    if (progress === row.value) return;
    const { total, completed, dead } = progress;
    const unchanged = { expect: row.version, required: true };
    const transaction = new Transaction(parts);
    if (completed + dead < total)
      transaction.kv.put(FAN_OUT, key, progress, { ...unchanged, forever: true });
    else addEnd(transaction.kv.delete(FAN_OUT, key, unchanged), key, progress, state);
    if ((await transaction.commit()).success) return;
  }
}

function withRestDead(progress: Progress): Progress {
  const { ended, total, completed } = progress;
  const deadChildren = [...(progress.deadChildren ?? [])];
  for (let index = 0; index < total && deadChildren.length < DEAD_CHILDREN_MAX; index += 1) {
    if ((Number.parseInt(ended[index >> 2]!, 16) & (1 << (index & 3))) === 0)
      deadChildren.push(index);
  }
  return { ...progress, dead: total - completed, deadChildren };
}

function withReport(progress: Progress, report: Report): Progress {
  const { key, index } = childOf(report)!;
  const { ended, group, total, deadChildren = [] } = progress;
  if (report.consumerGroup !== group || index >= total) return progress;
  if (report.partition?.startsWith(progress.prefix ?? '') === false) return progress;
  const [at, bit] = [index >> 2, 1 << (index & 3)];
  const digit = Number.parseInt(ended[at]!, 16);
  if ((digit & bit) !== 0) return progress;
  const outcome = report.deadLetterId === undefined ? 'completed' : 'dead';
  const isNamed = outcome === 'dead' && isJobKey(key) && deadChildren.length < DEAD_CHILDREN_MAX;
  return {
    ...progress,
    ...(isNamed && { deadChildren: [...deadChildren, index] }),
    [outcome]: progress[outcome] + 1,
    ended: ended.slice(0, at) + (digit | bit).toString(16) + ended.slice(at + 1),
  };
}
