// Where the messages of a reading queue may have come from. A copy does not name its source, so only its queue can tell.

import { encodeUtf8 } from '@queen-ts/base';
import { hasDirectMessages } from '../../messaging/push/direct-messages.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { partitionRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';

/** A queue and all that it has ever read, directly or not. Undefined stands for deleted ones. It does not look behind `end`. */
export function withOrigins(
  view: EngineView,
  queue: QueueState | undefined,
  end?: QueueState,
): Set<QueueState | undefined> {
  const found = new Set([queue]);
  for (const it of found) {
    const origins = it === end ? [] : (it?.routing?.route?.origins ?? []);
    for (const { source } of origins) {
      const origin = view.state.queues.get(source);
      found.add(origin?.isDeleted === false ? origin : undefined);
    }
    view.charge(1 + origins.length);
  }
  return found;
}

/** Those of a queue's copy holders whose partition of this name may also have messages that never were in that queue. */
export function* readSharedHolders(
  view: EngineView,
  at: { readonly queue: string; readonly partition: string },
  holders: readonly string[],
): Read<string[]> {
  const source = view.queueNamed(at.queue);
  const names = new Set(holders);
  const isForeign = (it: QueueState | undefined): boolean =>
    it !== source &&
    (it === undefined || !names.has(it.name) || wasPushedTo(view, it, at.partition, source));
  const shared = [];
  for (const name of holders) {
    if ([...withOrigins(view, view.scope.queueNamed(name), source)].some(isForeign))
      shared.push(name);
    if (view.spend(8)) yield;
  }
  return shared;
}

/** Puts each queue that may be shared before its sources, so that erasing them in turn is not refused. */
export function* inErasureOrder<T extends { readonly queue: string }>(
  view: EngineView,
  partition: string,
  parts: readonly T[],
): Read<T[]> {
  const ranks = new Map<T, number>();
  for (const part of parts) {
    const all = [...withOrigins(view, view.scope.queueNamed(part.queue))];
    const isShared = all.some(
      (it) =>
        it?.routing?.route !== undefined &&
        (it.routing.route.origins.length > 1 || wasPushedTo(view, it, partition)),
    );
    ranks.set(part, isShared ? all.length : 0);
    if (view.spend(8)) yield;
  }
  return parts.toSorted((a, b) => ranks.get(b)! - ranks.get(a)!);
}

/** Whether a partition has direct messages, or was appended to after its queue had stopped reading. */
function wasPushedTo(
  view: EngineView,
  queue: QueueState,
  partition: string,
  source?: QueueState,
): boolean {
  const { state } = view;
  const row = partitionRow(view, queue, encodeUtf8(partition));
  if (row === 0) return false;
  const readEntry = queue.routing?.route?.position.entry ?? 0;
  return (
    hasDirectMessages(state, row, source) ||
    (!queue.isReader && state.blocks.tails.entryIndex(row) > readEntry)
  );
}
