// Shares the memory for history among the readers of the feed. When it is full, they take turns (ADR 0091).

import { accessKey, BrokerError } from '@queen-ts/protocol';
import { startOf } from '../../state/routing/append-list.ts';
import type { Feeds, HistoryHint, Stretch, Waiter } from '../../state/routing/feeds.ts';
import { History } from '../../state/routing/history.ts';
import type { EngineView } from '../../state/view.ts';
import type { FeedSelection } from './feed-selection.ts';

/** The memory for history, in full stretches; that of one tenant; and how long an unused stretch is protected. */
const STRETCHES_MAX = 6;
const TENANT_STRETCHES_MAX = 4;
const STRETCH_WEIGHT_MIN = 1 / 32;
const STRETCH_IDLE_US = 5_000_000;

/** A memory limit that lowers the store's cache below this size leaves room for fewer stretches. */
const SMALL_NODE = { CACHE_BYTES: 48 * 1024 * 1024, STRETCHES_MAX: 2.5 } as const;

/** While readers wait, a new stretch has this share of the full size, and is protected for so long after its first use. */
const TURN = { SHARE: 1 / 4, US: 2_000_000 } as const;

/** Most readers that wait, on the node and of one tenant, and the time within which each must ask again. */
const WAITERS = { MAX: 256, TENANT_MAX: 64, PATIENCE_US: 1_000_000 } as const;

/** The stretches as one read sees them. Readers of the same queues share theirs. */
export class FeedStretches {
  readonly #view: EngineView;
  readonly #feeds: Feeds<History>;
  readonly #selection: FeedSelection;
  readonly #key: string;
  readonly #share: number;

  /** @param share scales the size of all stretches. */
  constructor(view: EngineView, selection: FeedSelection, key: string, share = 1) {
    this.#view = view;
    this.#feeds = view.state.feeds as Feeds<History>;
    this.#selection = selection;
    this.#key = `${accessKey(view.scope)}\n${key}`;
    this.#share = share;
  }

  /** The stretch that holds an entry; undefined until it is this reader's turn. Throws `overloaded` if too many wait. */
  at(entry: number): Stretch<History> | undefined {
    const { waiters, usedUs } = this.#feeds;
    const { tenant } = this.#view.scope;
    const place = `${entry} ${this.#key}`;
    const waiter = waiters.get(place) ?? { tenant, hint: this.#leaveBefore(entry), usedUs };
    waiter.usedUs = usedUs;
    const stretch =
      this.#find(entry) ?? (this.#makeRoom(waiter) ? this.#add(entry, waiter.hint) : undefined);
    if (stretch !== undefined) {
      waiters.delete(place);
      stretch.usedUs = usedUs;
      return stretch;
    }
    this.#feeds.crowdedUs = usedUs;
    if (waiters.has(place)) return undefined;
    const own = [...waiters.values()].filter((it) => it.tenant === tenant);
    if (waiters.size >= WAITERS.MAX || own.length >= WAITERS.TENANT_MAX) {
      const message = "too many readers are in the feed's history: retry, or use another node";
      throw new BrokerError('overloaded', message);
    }
    waiters.set(place, waiter);
    return undefined;
  }

  /** Lets the store copy the next stretch while this one is read, unless another reader needs the memory. */
  readAhead({ history }: Stretch<History>): void {
    const { stretches, usedUs } = this.#feeds;
    const { entry } = history.end;
    const { closedIndex, payload } = this.#view.state;
    const isMoved = entry <= Math.min(closedIndex, payload.stored?.movedIndex ?? 0);
    const next = this.#find(entry);
    if (next !== undefined) next.usedUs = usedUs;
    else if (
      isMoved &&
      stretches.size === 1 &&
      !this.#isCrowded &&
      this.#weightOf() + 1 <= this.#weightMax
    )
      this.#add(entry, history.nextHint);
  }

  /** Frees a stretch once all who began to read it have reached its end. */
  leave(stretch: Stretch<History>): void {
    stretch.readers -= 1;
    if (stretch.readers <= 0) this.#feeds.stretches.delete(stretch);
  }

  get #isCrowded(): boolean {
    return this.#feeds.usedUs <= this.#feeds.crowdedUs + STRETCH_IDLE_US;
  }

  get #weightMax(): number {
    const cacheBytes = this.#view.state.payload.stored?.cacheBytes ?? Infinity;
    return cacheBytes < SMALL_NODE.CACHE_BYTES ? SMALL_NODE.STRETCHES_MAX : STRETCHES_MAX;
  }

  #leaveBefore(entry: number): HistoryHint {
    const before = [...this.#feeds.stretches].find(
      ({ key, history }) => key === this.#key && history.isReady && history.end.entry === entry,
    );
    if (before !== undefined) this.leave(before);
    return before?.history.nextHint ?? { floorUs: 0 };
  }

  /** The end of an unfinished stretch is not known yet. */
  #find(entry: number): Stretch<History> | undefined {
    const holds = ({ from, end, isReady }: History): boolean =>
      from.entry === entry || (isReady && from.entry < entry && entry < end.entry);
    return [...this.#feeds.stretches].find((it) => it.key === this.#key && holds(it.history));
  }

  #add(entry: number, hint: HistoryHint): Stretch<History> {
    const { state, scope } = this.#view;
    const { stretches, usedUs } = this.#feeds;
    const share = this.#share * (this.#isCrowded ? TURN.SHARE : 1);
    const range = { from: startOf(entry), end: startOf(state.closedIndex + 1), share };
    const history = new History(state, this.#selection.source(), range, hint);
    const stretch = {
      key: this.#key,
      tenant: scope.tenant,
      history,
      usedUs,
      firstReadUs: Infinity,
      readers: 0,
    };
    stretches.add(stretch);
    return stretch;
  }

  /** The memory of a tenant's stretches, or of all. An unfinished one may get an entry of any size, and counts as full. */
  #weightOf(tenant?: string): number {
    let sum = 0;
    for (const { history, tenant: owner } of this.#feeds.stretches) {
      if (owner !== (tenant ?? owner)) continue;
      sum += history.isReady ? Math.max(STRETCH_WEIGHT_MIN, history.weight / this.#share) : 1;
    }
    return sum;
  }

  /** Returns whether a reader may begin a stretch. For the first in line, it frees those whose turn is over. */
  #makeRoom(waiter: Waiter): boolean {
    const { stretches, waiters, usedUs } = this.#feeds;
    for (const stretch of stretches) {
      const { gathering } = stretch.history;
      const isCopying = gathering !== undefined && gathering.result === undefined;
      if (!isCopying && stretch.usedUs + STRETCH_IDLE_US < usedUs) stretches.delete(stretch);
    }
    const hasShare = ({ tenant }: Waiter): boolean =>
      this.#weightOf(tenant) + 1 <= TENANT_STRETCHES_MAX;
    for (const [place, other] of waiters) {
      if (other === waiter) break;
      if (other.usedUs + WAITERS.PATIENCE_US < usedUs) waiters.delete(place);
      else if (other.tenant === waiter.tenant || hasShare(other)) return false;
    }
    const fits = (): boolean => hasShare(waiter) && this.#weightOf() + 1 <= this.#weightMax;
    for (const stretch of stretches) {
      if (fits()) return true;
      const isInTheWay = stretch.tenant === waiter.tenant || hasShare(waiter);
      if (isInTheWay && stretch.firstReadUs + TURN.US < usedUs) stretches.delete(stretch);
    }
    return fits();
  }
}
