// What clients that watch a partition need: a notice of its changes, and its messages after a position.

import type { BlockSpan, Id128 } from '@queen-ts/protocol';
import {
  ancestorsOf,
  isHandedOver,
  requireNewestGeneration,
} from '../../features/site/generations.ts';
import { SiteState } from '../../features/site/state.ts';
import type { State } from '../../state/state.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { readRecords } from './offset-reads.ts';
import type { FetchedEntry } from './offset-reads.ts';

/** Called while an entry is planned or applied, so the change may not be committed yet. */
export interface PartitionListener {
  /** Whether a queue of this name is watched in any tenant. Called for every append. */
  watches(queue: string): boolean;
  changed(tenant: string, queue: string, partition: string): void;
}

/** Where a watcher is. */
export interface WatchedPlace {
  readonly queue: string;
  readonly partition: string;
  /** The log that `offset` belongs to: a partition of a cluster. Empty if the watcher has seen none. */
  readonly log: string;
  /** The next offset to send, or where to begin. */
  readonly offset: number | 'start' | 'end';
}

/** What follows a place. */
export interface WatchedPage extends Pick<WatchedPlace, 'queue' | 'partition' | 'log'> {
  /** The partition's number, which segments are sorted by. */
  readonly number: number;
  /** The partition was removed since, or has lost messages that the watcher saw, so the watcher starts again. */
  readonly isReset: boolean;
  /** The first offset that the watcher has missed. It equals `from` if there is none. */
  readonly removedFrom: number;
  /** The offset of the first message, and the one after the last. */
  readonly from: number;
  readonly to: number;
  readonly spans: readonly BlockSpan[];
  readonly sizeBytes: number;
  readonly hasMore: boolean;
  readonly isHandedOver: boolean;
}

const listeners = new WeakMap<State, PartitionListener | undefined>();

/** Sets or removes the one listener. Returns true if this state had another, as after a rebuild. */
export function listenToPartitions(
  { state }: EngineView,
  listener: PartitionListener | undefined,
): boolean {
  if (listeners.get(state) === listener) return false;
  listeners.set(state, listener);
  state.onPartitionChange =
    listener &&
    ((row) => {
      const queue = state.queues.get(state.partitions.queue.get(row));
      if (queue === undefined || !listener.watches(queue.name)) return;
      listener.changed(queue.tenant, queue.name, state.partitions.names.nameText(row));
    });
  return true;
}

/** Whether the first page of a watcher must be read again at the leader's commit, because this member may lag. */
export function needsLeader(
  { log, offset }: Pick<WatchedPlace, 'log' | 'offset'>,
  page: WatchedPage,
): boolean {
  // It must not take a partition that it has not seen yet for a removed one, nor send the messages of a removed one
  // to a watcher that has had its reset.
  return page.isReset || offset === 'end' || (log === '' && offset === 0);
}

/** Reads about `bytesMax` of messages, and at least one unless that is 0. */
export function* readWatched(
  view: EngineView,
  place: WatchedPlace,
  bytesMax: number,
): Read<WatchedPage> {
  const { queue, partition, offset } = place;
  const read = function* (from: number, maxBytes: number): Read<FetchedEntry> {
    return (yield* readRecords(view, [{ queue, partition, offset: from, maxBytes }], maxBytes))[0]!;
  };
  for (;;) {
    const { number, logStartOffset, highWatermark } = yield* read(0, 0);
    const log = logOf(view.state.identity!.clusterId, number);
    const named = offset === 'start' ? logStartOffset : offset === 'end' ? highWatermark : offset;
    let isReset = place.log !== '' && place.log !== log;
    if (isReset && !isKnown(view.state, place.log)) requireNewestGeneration(view);
    const ancestor = isReset
      ? ancestorsOf(view.state).find((it) => logOf(it.clusterId, number) === place.log)
      : undefined;
    if (ancestor?.isCut === true && named > 0) {
      // The watcher's last message must precede the cut. If that one is removed, a later one can prove it.
      const [last] = (yield* read(Math.max(named - 1, logStartOffset), 1)).spans;
      isReset = last === undefined || last.entryIndex > ancestor.lastIndex;
    } else if (ancestor !== undefined) isReset = false;
    const removedFrom = isReset ? 0 : named;
    const from = Math.max(removedFrom, logStartOffset);
    // A watcher that begins at the end must learn its position before any message.
    const fetched = yield* read(from, offset === 'end' ? 0 : bytesMax);
    // Retention or an erasure came between the two reads.
    if (fetched.number !== number || fetched.logStartOffset > from) continue;
    const { spans, sizeBytes } = fetched;
    const to = spans.reduce((sum, { count }) => sum + count, from);
    const hasMore = to < fetched.highWatermark;
    const origin = {
      queue,
      partition,
      number,
      log,
      isHandedOver: isHandedOver(view.state.feature(SiteState).site),
    };
    return { ...origin, isReset, removedFrom, from, to, spans, sizeBytes, hasMore };
  }
}

/** Whether a position is of an earlier generation, or of a partition that this state has created. */
function isKnown(state: State, log: string): boolean {
  const number = Number(log.split('-')[1]);
  if (logOf(state.identity!.clusterId, number) === log) return number < state.nextPartition;
  return ancestorsOf(state).some(({ clusterId }) => logOf(clusterId, number) === log);
}

/** Another generation may give the same offsets to other messages. */
function logOf(clusterId: Id128, number: number): string {
  return number === 0 ? '' : `${clusterId[3].toString(36)}-${number}`;
}
