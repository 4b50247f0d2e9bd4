// Runs a read of the state within the room of its response (ADR 0105). A short read with a small result takes none.
// Any other takes room between its slices. If there is none, the read drops what it has, waits, and starts again.

import type { EngineView, Read } from '@queen-ts/engine';
import { RESULT_ROW_BYTES } from '@queen-ts/engine';
import { SMALL_BYTES_MAX } from '../http/budgets/byte-budget.ts';
import type { Reservation } from '../http/budgets/byte-budget.ts';
import type { ResponseRoom } from '../http/budgets/response-room.ts';

/** A read that outgrows its room takes this many times what it has, so it seldom starts again. */
const GROWTH = 4;

/** The same beyond half of the budget, where it would otherwise wait for room that it is unlikely to need. */
const LATE_GROWTH = 1.5;

/** A read that waits with its whole result asks for more, because the state may grow meanwhile. */
const MARGIN = 1.125;

type Attempt<T> = { readonly result: T } | { readonly wait: Promise<void> };

/** Afterwards `room` holds the size of the result. Rejects with `overloaded` or ClientGoneError. */
export async function readInRoom<T>(
  room: ResponseRoom,
  read: (view: EngineView) => Read<T>,
  run: (attempt: (view: EngineView) => Read<Attempt<T>>) => Promise<Attempt<T>>,
): Promise<T> {
  let held: Reservation | undefined;
  const grow = (bytes: number): Promise<void> | undefined => {
    const { part, wait } = room.take(Math.ceil(bytes), held);
    held = part;
    // The read may fail before anything awaits this.
    wait?.catch(() => {});
    return wait;
  };
  function* attempt(view: EngineView): Read<Attempt<T>> {
    const slices = read(view);
    for (; ; yield) {
      room.check();
      const slice = slices.next();
      const [kept, heldBytes] = [view.keptBytes, held?.bytes ?? 0];
      if (slice.done === true) {
        const size = Math.max(kept, RESULT_ROW_BYTES * countRows(slice.value));
        const bytes = size < room.countedBytesMin ? 0 : size;
        const wait = bytes > heldBytes ? grow(bytes * MARGIN) : undefined;
        if (wait !== undefined) return { wait };
        held?.narrow(bytes);
        return { result: slice.value };
      }
      if (heldBytes > 0 && kept <= heldBytes) continue;
      const next = Math.max(LATE_GROWTH * kept, Math.min(GROWTH * kept, room.bytesMax / 2));
      const wait = grow(kept <= SMALL_BYTES_MAX ? SMALL_BYTES_MAX : next);
      if (wait !== undefined) return { wait };
    }
  }
  for (;;) {
    const outcome = await run(attempt);
    if ('result' in outcome) return outcome.result;
    await outcome.wait;
  }
}

/** The rows of a result that is a list of objects, or has such lists as its members. */
function countRows(result: unknown): number {
  if (typeof result !== 'object' || result === null) return 0;
  let count = 0;
  for (const list of Array.isArray(result) ? [result] : Object.values(result))
    if (Array.isArray(list) && typeof list[0] === 'object') count += list.length;
  return count;
}
