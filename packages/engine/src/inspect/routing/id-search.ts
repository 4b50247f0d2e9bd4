// Searches a partition for the ids of copies that were made before cluster version 6.

import { uuidTimeMs } from '@queen-ts/base';
import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { eachId, offsetAt } from './message-ids.ts';
import type { Copy } from './message-ids.ts';

/** Finds a message with each copy's id, beginning at the times where it is likely. */
export function* findByTime(
  view: EngineView,
  partition: number,
  copies: readonly (Copy | undefined)[],
): Read<(number | undefined)[]> {
  const keys = copies.map((it) => it?.id.join() ?? '');
  const search = new Search(view, partition, keys);
  const sought = copies.flatMap((it, i) => (it === undefined ? [] : { ...it, key: keys[i]! }));
  // A route that has caught up copies at once. Otherwise the time in the id is usually near the original's.
  for (const timeOf of [
    ({ createdUs }: Copy) => createdUs,
    ({ id }: Copy) => view.state.calendar.logUs((uuidTimeMs(id, 0) ?? 0) * 1000),
  ]) {
    // The ranges overlap. Taken newest first, each goes on where the one before has stopped.
    const ranges = sought.map((it) => ({ key: it.key, us: timeOf(it) }));
    let below = Infinity;
    for (const { key, us } of ranges.sort((a, b) => b.us - a.us)) {
      if (!search.found.has(key)) below = yield* search.scan(us - STAMP_SLACK_US, us, [key], below);
      if (view.spend(8)) yield;
    }
  }
  const latestUs = sought.reduce(
    (us, it) => (search.found.has(it.key) ? us : Math.max(us, it.createdUs)),
    0,
  );
  if (latestUs > 0) yield* search.scan(0, latestUs, keys);
  return keys.map((key) => search.found.get(key));
}

class Search {
  readonly found = new Map<string, number>();
  readonly #view: EngineView;
  readonly #partition: number;
  readonly #sought: ReadonlySet<string>;

  constructor(view: EngineView, partition: number, keys: readonly string[]) {
    this.#view = view;
    this.#partition = partition;
    this.#sought = new Set(keys);
  }

  /**
   * Compares the messages of a range of time that lie below an offset, newest first, until all of `keys` are found.
   * Returns the offset below which it has compared none.
   */
  *scan(fromUs: number, toUs: number, keys: readonly string[], below = Infinity): Read<number> {
    const open = new Set(keys.filter((key) => key !== '' && !this.found.has(key)));
    const range = {
      partition: this.#partition,
      from: offsetAt(this.#view, this.#partition, fromUs),
      below: Math.min(below, offsetAt(this.#view, this.#partition, toUs + STAMP_SLACK_US)),
      isDone: () => open.size === 0,
    };
    return yield* eachId(this.#view, range, (key, offset) => {
      if (this.#sought.has(key) && !this.found.has(key)) this.found.set(key, offset);
      open.delete(key);
    });
  }
}
