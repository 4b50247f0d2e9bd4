// Ends the fan-outs whose remaining children were purged, erased, skipped or expired, which nobody reports. That is
// certain once the group has no pending message as old as the children, and all reports up to then are counted.

import type { GroupPartition, GroupPartitionPage } from '../../admin/responses.ts';
import type { ClientParts } from '../../core/client-parts.ts';
import { messageOf } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { api, queryString } from '../../http/paths.ts';
import { sleep } from '../../platform/time.ts';
import { Kv } from '../kv/kv.ts';
import type { KvPage } from '../kv/types.ts';
import { countRestAsDead } from './collect.ts';
import { FAN_OUT, reportQueueOf } from './convention.ts';
import type { Progress } from './convention.ts';

/** The messages and the rows of one transaction have times that differ by less than this. */
const STAMP_SLACK_MS = 1000;

/** A worker reads one page of open fan-outs in each interval. */
const INTERVAL_MS = 10_000;
const PAGE_ROWS = 100;
const PAGE_PARTITIONS = 1000;

/** The keys of open fan-outs begin with the time, as a UUIDv7 does. No other key in the namespace begins with a digit. */
const KEY_PREFIX = '0';

/** The `after` of the next page to read: undefined for the first, and null after the last. */
type Position = string | null | undefined;

/** How far the checks of one fan-out have come. */
interface Watch {
  version: number;
  /** No child is newer. */
  readonly sentMs: number;
  children?: Position;
  reports?: Position;
  /** The end of each report partition with a backlog, when it was first read after the children were gone. */
  readonly tails: Map<string, number>;
}

/** Checks the fan-outs of a queue that make no progress, until `signal` aborts. It never rejects. */
export async function watchForLostChildren(
  parts: ClientParts,
  queue: string,
  signal: AbortSignal,
): Promise<void> {
  const { connection } = parts;
  const kv = new Kv(connection);
  const warn = (error: unknown): undefined => {
    if (signal.aborted) return;
    connection.log('warn', `the check for removed children failed: ${messageOf(error)}`, { queue });
  };
  let [before, watches] = [new Map<string, Watch>(), new Map<string, Watch>()];
  let after: Position;
  for (; !signal.aborted; await sleep(connection.settings.timers, INTERVAL_MS, signal)) {
    const page: KvPage<Progress> | undefined = await kv
      .getPrefix<Progress>(FAN_OUT, KEY_PREFIX, { after, limit: PAGE_ROWS })
      .catch(warn);
    if (page === undefined) continue;
    for (const { key, value, version, updatedAt } of page.rows) {
      if (value?.queue !== queue || signal.aborted) continue;
      const sentMs = Date.parse(updatedAt) + STAMP_SLACK_MS;
      const watch = before.get(key) ?? { version: 0, sentMs, tails: new Map() };
      if (watch.version === version) await check(parts, key, value, watch).catch(warn);
      watches.set(key, { ...watch, version });
    }
    after = page.nextAfter ?? undefined;
    if (after === undefined) [before, watches] = [watches, new Map<string, Watch>()];
  }
}

async function check(
  parts: ClientParts,
  key: string,
  { queue, group, prefix }: Progress,
  watch: Watch,
): Promise<void> {
  const children = { queue, group, search: prefix, after: watch.children };
  watch.children = await findPage(
    parts,
    children,
    ({ oldestPendingAt }) =>
      oldestPendingAt === null || Date.parse(oldestPendingAt) <= watch.sentMs,
  ).catch((error: QueenError) => {
    // A 404 from a proxy says nothing about the queue.
    if (error.status !== 404 || !error.message.includes('Queue not found')) throw error;
    return null;
  });
  if (watch.children !== null) return;
  const reports = { queue: reportQueueOf(queue), group: FAN_OUT, after: watch.reports };
  watch.reports = await findPage(parts, reports, ({ partitionId, cursor, tail }) => {
    if (!watch.tails.has(partitionId)) watch.tails.set(partitionId, tail);
    return (cursor ?? 0) < watch.tails.get(partitionId)!;
  });
  if (watch.reports === null) await countRestAsDead(parts, key, 'removed');
}

/** The position of the first page with a partition that has pending messages and passes the test; null if there is none. */
async function findPage(
  { connection }: ClientParts,
  scan: { queue: string; group: string; search?: string | undefined; after: Position },
  test: (partition: GroupPartition) => boolean,
): Promise<Position> {
  const path = api`/consumer-groups/${scan.group}/queues/${scan.queue}/partitions`;
  let { after } = scan;
  while (after !== null) {
    const query = { search: scan.search, after, limit: PAGE_PARTITIONS, consistent: true };
    const page: GroupPartitionPage = await connection.http.send({
      method: 'GET',
      path: path + queryString(query),
      repeat: 'safe',
      isLenient: true,
    });
    const found = page.partitions.filter((it) => it.pending > 0 && test(it));
    // An older broker may respond from a state that does not have the children yet.
    if (found.length > 0 || page.consistent !== true) break;
    after = page.next;
  }
  return after;
}
