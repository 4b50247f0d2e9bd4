// Takes room for the values that a KV call reads. The leader plans the call, so `readState` does not see them.

import { completed, readKvRows } from '@queen-ts/engine';
import type { EngineView, Read } from '@queen-ts/engine';
import type { KvOp } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readState } from '../control.ts';
import { bytesMaxOf, isSmallRead, isUnconditional, ROW_BYTES } from './read-size.ts';
import type { KvRead } from './read-size.ts';

/** Takes the most that the call can return. If that is not free, it waits for the size in this node's state. */
export function takeReadRoom(
  edge: Edge,
  exchange: Exchange,
  ops: readonly KvOp[],
): Promise<void> | undefined {
  const { room } = edge;
  if (room === undefined) return undefined;
  const reads = ops.flatMap(readsOf);
  const bytesMax = bytesMaxOf(reads);
  if (isSmallRead(exchange, bytesMax) || room.takeIfFree(bytesMax)) return undefined;
  return readState(edge, (view) => measure(view, reads)).then((bytes) => room.reserve(bytes));
}

/** An operation that loses its condition returns the stored value. */
function readsOf(op: KvOp): KvRead | readonly [] {
  if (isUnconditional(op)) return op;
  const mayLose = op.op === 'putIfAbsent' || op.expect !== undefined;
  return mayLose && !op.required ? { op: 'get', ns: op.ns, key: op.key } : [];
}

// oxlint-disable-next-line require-yield -- in one slice, so that the values are garbage at once
function* measure(view: EngineView, reads: readonly KvRead[]): Read<number> {
  const outcome = completed(readKvRows(view, reads));
  const rows = outcome.kind === 'kv' ? outcome.results.flatMap((it) => it.rows) : [];
  return rows.reduce((sum, { key, value = '' }) => sum + ROW_BYTES + key.length + value.length, 0);
}
