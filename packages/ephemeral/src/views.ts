// Builds the listing and depth responses for a node's queues (wire contract §15.1).

import { DEFAULT_TENANT, isGranted, splitTenantKey } from '@queen-ts/protocol';
import type { Access, EphemeralOptions, SentEphemeralOptions } from '@queen-ts/protocol';
import type { Drops } from './contents.ts';
import type { EphemeralQueue } from './queue.ts';
import type { EphemeralStore } from './store.ts';

/** One queue in a listing. */
export interface QueueRow {
  readonly queue: string;
  readonly tier: 'declared' | 'implicit';
  /** The number of messages. */
  readonly depth: number;
  readonly bytes: number;
  /** The number of partitions that have messages. */
  readonly partitions: number;
  readonly groups: number;
  readonly drops: Drops;
  readonly options: EphemeralOptions;
  /** The options of its declaration. */
  readonly ownOptions?: SentEphemeralOptions;
}

/** The queues that one caller may see. */
export interface EphemeralListing {
  readonly queues: readonly QueueRow[];
  /**
   * The sum of the queues' `bytes`. For an unrestricted caller on a node that has only ever had the
   * default tenant, it is the store's total memory use.
   */
  readonly bytes: number;
}

/** A queue's pending messages, for one group or for the whole queue. */
export interface DepthView {
  readonly queue: string;
  readonly group: string | null;
  readonly tier: 'declared' | 'implicit';
  readonly pending: number;
  readonly partitionsPending: number;
  readonly bytes: number;
  readonly partitions: readonly {
    readonly partition: string;
    readonly pending: number;
    readonly bytes: number;
  }[];
  readonly groups: readonly {
    readonly group: string;
    readonly pending: number;
    readonly skipped: number;
  }[];
}

/** The most partitions that a depth response lists. */
const PARTITIONS_LISTED_MAX = 10_000;

/** Lists the queues of a caller, without looking at those of other tenants. */
export function listingOf(store: EphemeralStore, access: Access | undefined): EphemeralListing {
  const queues = Array.from(store.queuesOf(access?.tenant ?? DEFAULT_TENANT), queueRowOf).filter(
    ({ queue }) => isGranted(access?.grants, queue),
  );
  const isAll = access === undefined && !store.isMultiTenant;
  return { queues, bytes: isAll ? store.bytes : queues.reduce((sum, { bytes }) => sum + bytes, 0) };
}

/** Builds a queue's row in a listing. */
function queueRowOf({ name, sent, contents, options }: EphemeralQueue): QueueRow {
  return {
    queue: splitTenantKey(name).name,
    tier: sent === undefined ? 'implicit' : 'declared',
    depth: contents.count,
    bytes: contents.bytes,
    partitions: contents.partitions.size,
    groups: contents.groups.size,
    drops: { ...contents.drops },
    options,
    ...(sent && { ownOptions: sent }),
  };
}

/** Reports a queue's depth. For a group that has never popped, every stored message is pending. */
export function depthOf(
  { name, sent, contents }: EphemeralQueue,
  groupName: string | undefined,
): DepthView {
  const group = groupName === undefined ? undefined : contents.groups.get(groupName);
  const partitions: { partition: string; pending: number; bytes: number }[] = [];
  let partitionsPending = 0;
  for (const partition of contents.partitions.values()) {
    const cell = group && partition.cells.get(group);
    const pending = cell?.pendingCount ?? partition.count;
    if (pending > 0) partitionsPending += 1;
    if (partitions.length === PARTITIONS_LISTED_MAX) continue;
    partitions.push({ partition: partition.name, pending, bytes: partition.bytes });
  }
  return {
    queue: splitTenantKey(name).name,
    group: groupName ?? null,
    tier: sent === undefined ? 'implicit' : 'declared',
    pending: group?.pendingCount ?? contents.count,
    partitionsPending,
    bytes: contents.bytes,
    partitions,
    groups: [...contents.groups.values()].map((each) => ({
      group: each.name,
      pending: each.pendingCount,
      skipped: each.skipped,
    })),
  };
}

/** Adds up the listings of several nodes. */
export function mergeListings(parts: readonly EphemeralListing[]): EphemeralListing {
  const byName = Map.groupBy(
    parts.flatMap((it) => it.queues),
    (it) => it.queue,
  );
  const queues = Array.from(byName.values(), (rows) => ({
    ...rows[0]!,
    ...sums(rows, ['depth', 'bytes', 'partitions']),
    // Every owner knows every group.
    groups: Math.max(...rows.map((it) => it.groups)),
    drops: sums(
      rows.map((it) => it.drops),
      ['bounds', 'ttl', 'retry'],
    ),
  }));
  return { queues, ...sums(parts, ['bytes']) };
}

/** Adds up the parts that several nodes have of a queue; undefined without any. */
export function mergeDepths(parts: readonly DepthView[]): DepthView | undefined {
  const byName = Map.groupBy(
    parts.flatMap((it) => it.groups),
    (it) => it.group,
  );
  return (
    parts[0] && {
      ...parts[0],
      ...sums(parts, ['pending', 'partitionsPending', 'bytes']),
      partitions: parts.flatMap((it) => it.partitions).slice(0, PARTITIONS_LISTED_MAX),
      groups: Array.from(byName, ([group, rows]) => ({
        group,
        ...sums(rows, ['pending', 'skipped']),
      })),
    }
  );
}

function sums<Name extends string>(
  rows: readonly Readonly<Record<NoInfer<Name>, number>>[],
  names: readonly Name[],
): Record<Name, number> {
  const entries = names.map((name) => [name, rows.reduce((sum, row) => sum + row[name], 0)]);
  return Object.fromEntries(entries) as Record<Name, number>;
}
