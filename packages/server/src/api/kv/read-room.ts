// Takes room for the values that a KV call reads. The leader plans the call, so `readState` does not see them.

import { completed } from '@queen-ts/engine';
import type { EngineView, Read } from '@queen-ts/engine';
import { readKvRows, RESULT_ROW_BYTES } from '@queen-ts/engine/internal';
import { KV_LIMITS } from '@queen-ts/protocol';
import type { KvConditionalOp, KvOp } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { SMALL_BYTES_MAX } from '../../http/budgets/byte-budget.ts';
import { LARGE_BODY_BYTES } from '../../http/response/responses.ts';
import { readState } from '../control.ts';

type KvRead = Exclude<KvOp, KvConditionalOp>;

/** Whether an operation only reads, and has no condition. */
export function isUnconditional(op: KvOp): op is KvRead {
  return !('required' in op);
}

/** Takes the most that the reads can return. If that is not free, it waits for their size in this node's state. */
export function takeReadRoom(edge: Edge, ops: readonly KvOp[]): Promise<void> | undefined {
  const { room } = edge;
  if (room === undefined) return undefined;
  const reads = ops.filter(isUnconditional);
  const bytesMax = bytesMaxOf(reads);
  if (bytesMax <= SMALL_BYTES_MAX || room.takeIfFree(bytesMax)) return undefined;
  return readState(edge, (view) => measure(view, reads)).then((bytes) =>
    bytes < LARGE_BODY_BYTES ? undefined : room.take(bytes).wait,
  );
}

function bytesMaxOf(reads: readonly KvRead[]): number {
  const { valueBytes, readBytes, keyBytes } = KV_LIMITS;
  let [gets, listed] = [0, 0];
  for (const op of reads) {
    if (op.op === 'get') gets += 1;
    else listed += op.op === 'getMany' ? op.keys.length : op.limit;
  }
  const listedBytes = Math.min(listed * valueBytes, readBytes + valueBytes);
  return gets * valueBytes + listedBytes + (gets + listed) * (RESULT_ROW_BYTES + keyBytes);
}

// oxlint-disable-next-line require-yield -- in one slice, so that the values are garbage at once
function* measure(view: EngineView, reads: readonly KvRead[]): Read<number> {
  const outcome = completed(readKvRows(view, reads));
  const rows = outcome.kind === 'kv' ? outcome.results.flatMap((it) => it.rows) : [];
  return rows.reduce(
    (sum, { key, value = '' }) => sum + RESULT_ROW_BYTES + key.length + value.length,
    0,
  );
}
