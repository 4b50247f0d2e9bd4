// The queues and partitions that a page of the feed asks for. A stretch of history outlives its page, so it refers to this
// and not to the read, which refers to the stretch before.

import { encodeUtf8 } from '@queen-ts/base';
import type { QueueState } from '../../state/queue-state.ts';
import { partitionsOf } from '../../state/routing/history.ts';
import type { HistorySource } from '../../state/routing/history.ts';
import { partitionRow } from '../../state/view.ts';
import type { EngineView } from '../../state/view.ts';

/** What a query selects by name. */
export interface SelectedNames {
  readonly hasQueue: (name: string) => boolean;
  readonly partitions: ReadonlySet<string> | undefined;
}

export class FeedSelection {
  readonly #view: EngineView;
  readonly #names: SelectedNames;
  readonly #known = new Map<QueueState, boolean>();

  constructor(view: EngineView, names: SelectedNames) {
    this.#view = view;
    this.#names = names;
  }

  has(queue: QueueState): boolean {
    return !queue.isHidden && this.#view.scope.has(queue) && this.#names.hasQueue(queue.name);
  }

  /** As {@link has}, for a queue that is asked about for each of its blocks. */
  hasCached(queue: QueueState): boolean {
    if (!this.#known.has(queue)) this.#known.set(queue, this.has(queue));
    return this.#known.get(queue)!;
  }

  /** The source of one stretch. */
  source(): HistorySource {
    return {
      partitions: this.#partitions(),
      hasQueue: this.#names.partitions ? undefined : (queue) => this.hasCached(queue),
    };
  }

  *#partitions(): Generator<number> {
    const { state, scope } = this.#view;
    const { partitions } = this.#names;
    const names = partitions && [...partitions].map((name) => encodeUtf8(name));
    for (const queue of state.tenants.queuesOf(scope.tenant).values()) {
      if (!this.has(queue)) yield 0;
      else if (names === undefined) yield* partitionsOf(state, [queue]);
      else {
        for (const name of names) {
          const row = partitionRow(this.#view, queue, name);
          yield row === 0 ? 0 : state.partitions.number.get(row);
        }
      }
    }
  }
}
