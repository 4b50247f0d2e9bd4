// A page of a queue's partitions by name. Names are compared as the bytes that they are stored as.

import type { QueueState } from '../../state/queue-state.ts';
import { TopList } from '../../state/top-list.ts';
import { eachPartition } from '../../state/view.ts';
import type { EngineView, PageFilter, Read } from '../../state/view.ts';

interface NamedPartition {
  readonly name: Uint8Array;
  readonly number: number;
}

/**
 * Numbers of a page of a queue's partitions by name, in the order of UTF-8. It visits all partitions, and counts
 * the rows for `view.keep`.
 */
export function* pageByName(view: EngineView, queue: QueueState, page: PageFilter): Read<number[]> {
  if (page.limit === 0) return [];
  const names = new NamePage(view, page);
  yield* eachPartition(view, queue, (row) => names.offer(row));
  return yield* names.drain();
}

class NamePage {
  readonly #view: EngineView;
  readonly #from: number;
  readonly #top: TopList<NamedPartition>;

  constructor(view: EngineView, { limit, offset }: PageFilter) {
    this.#view = view;
    this.#from = offset;
    this.#top = new TopList(offset + limit, (a, b) => compareBytes(a.name, b.name));
  }

  /** Offers a partition of the queue; names inside a queue are unique. */
  offer(row: number): void {
    const { names, number } = this.#view.state.partitions;
    const last = this.#top.last;
    const start = names.nameStart(row);
    const nameView = names.nameChunk(row).subarray(start, start + names.nameLength(row));
    if (last !== undefined && compareBytes(nameView, last.name) >= 0) return;
    if (last === undefined) this.#view.keep(nameView.length);
    this.#top.offer({ name: nameView.slice(), number: number.get(row) });
  }

  /** Returns the numbers of the page's partitions, in name order, and empties the page. */
  *drain(): Read<number[]> {
    const named = yield* this.#top.drain(this.#view);
    return named.slice(this.#from).map(({ number }) => number);
  }
}

/** Order of UTF-8 texts by bytes, which is that of their code points. */
function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) {
    if (a[i] !== b[i]) return a[i]! - b[i]!;
  }
  return a.length - b.length;
}
