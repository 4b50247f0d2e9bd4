// The open windows of one partition during one cycle: values go in, and closed windows come out.
// The clock moves after each message, so nothing here depends on where a batch begins or ends.

import type { Message } from '../../consume/message.ts';
import { digitsIn, recall } from './numbers.ts';
import type { Digits } from './numbers.ts';
import type { Input, Item, Reducer, Report } from './pipeline.ts';
import type { StreamContext } from './types.ts';
import { startsAt } from './windows.ts';
import type { FixedShape, Window } from './windows.ts';

const SEPARATOR = '\u001f';
const WATERMARK_KEY = '__wm__';
const ROUNDED =
  'reduce() computes with integers beyond 2^53, which JavaScript rounds: pass bigInts: true to run()';

type Folded = { acc: unknown; digits?: Digits; placed?: Digits };

type Session = Folded & { sessionStart: number; lastEventTime: number };

/** A window as the broker stores it. */
type Row = Session | (Folded & { windowStart: number; windowEnd: number });

/** The row of the watermark. Releases up to 0.4.0 write only `eventTimeMs`. */
interface Watermark {
  readonly eventTimeMs?: number | undefined;
  /** Of the message that moved it last. A later message with an earlier push time shows a reset of the cluster's clock. */
  readonly pushedAtMs?: number;
  readonly offset?: number;
  /** The date of the latest reset, while messages have that date: they may be from before it. */
  readonly resetAtMs?: number | undefined;
}

/** When the window under a state key closes. */
interface Due {
  readonly key: string;
  readonly dueMs: number;
}

/** One value of a message. `limitMs` is the latest time that is credible for that message. */
interface Event {
  readonly item: Item;
  readonly timeMs: number;
  readonly limitMs: number;
}

/** The state of one partition, with what a cycle has changed in it. */
export interface PartitionState {
  readonly source: Pick<StreamContext, 'partition' | 'partitionId'>;
  readonly rows: Map<string, unknown>;
  /** New values by key; undefined deletes. */
  readonly changes: Map<string, unknown>;
  /** The broker's time of the last write to any of the rows. */
  readonly writtenAtMs: number;
  readonly report: Report;
}

/** Changes the rows that it is given, and records each change. */
export class OpenWindows {
  /** The results of the closed windows, in the order of closing. */
  readonly results: Item[] = [];
  /** Messages that came after one of their windows had closed. */
  lateCount = 0;
  readonly #window: Window;
  readonly #reducer: Reducer;
  readonly #state: PartitionState;
  /** One for each open window. The next to close is last. */
  readonly #dues: Due[];

  constructor(window: Window, reducer: Reducer, state: PartitionState) {
    this.#window = window;
    this.#reducer = reducer;
    this.#state = state;
    this.#dues = [...(state.rows as Map<string, Row>)]
      .filter(([key]) => key.startsWith(window.tag + SEPARATOR))
      .map(([key, row]) => this.#dueOf(key, row))
      .toSorted(lastFirst);
  }

  /** The newest event time less the allowed lateness. Windows by push time have none. */
  get watermarkMs(): number {
    return this.#watermark.eventTimeMs ?? -Infinity;
  }

  get #watermark(): Watermark {
    return (this.#state.rows.get(WATERMARK_KEY) as Watermark | undefined) ?? {};
  }

  /** When the first open window closes, by the partition's clock. */
  get nextDueMs(): number {
    return this.#dues.at(-1)?.dueMs ?? Infinity;
  }

  /**
   * Before a message that follows a reset of the cluster's clock, closes the windows of the wrong dates and forgets
   * their watermark. Returns as {@link close} does.
   */
  followClock(message: Message, resultsMax: number): boolean {
    const { pushedAtMs, offset } = placeOf(message);
    if (this.#window.eventTime === undefined) return this.closeAhead(pushedAtMs, resultsMax);
    const row = this.#watermark;
    const isFirst = offset > (row.offset ?? Infinity) && pushedAtMs < row.pushedAtMs!;
    if (!isFirst && pushedAtMs <= (row.resetAtMs ?? Infinity)) return true;
    const isAhead = this.watermarkMs + this.#window.latenessMs > pushedAtMs;
    if (isAhead && !this.closeAhead(pushedAtMs, resultsMax)) return false;
    const eventTimeMs = isAhead ? undefined : row.eventTimeMs;
    const resetAtMs = isFirst ? pushedAtMs : undefined;
    this.#set(WATERMARK_KEY, { eventTimeMs, pushedAtMs, offset, resetAtMs });
    return true;
  }

  /** Closes the windows that start after `clockMs`, and sessions with a later event. Returns as {@link close} does. */
  closeAhead(clockMs: number, resultsMax: number): boolean {
    const { shape, graceMs } = this.#window;
    const dueMs = clockMs + graceMs + (shape.kind === 'session' ? shape.gapMs : shape.sizeMs);
    let count = 0;
    while ((this.#dues[count]?.dueMs ?? -Infinity) > dueMs) count += 1;
    for (; count > 0; count -= 1) {
      if (this.results.length >= resultsMax) return false;
      this.#closeWindow(this.#dues[count - 1]!);
    }
    return true;
  }

  /** Folds the values of a message into their windows, and moves the watermark. */
  async add({ message, items, timeMs }: Input): Promise<void> {
    const { eventTime, maxFutureMs, latenessMs, shape } = this.#window;
    const limitMs = Date.parse(message.createdAt) + maxFutureMs;
    // Earlier releases let any event move the watermark.
    if (this.watermarkMs > limitMs) this.#set(WATERMARK_KEY, undefined);
    let isLate = false;
    for (const item of items) {
      const event = { item, timeMs, limitMs };
      const isInTime = await (shape.kind === 'session'
        ? this.#addToSession(event, shape.gapMs)
        : this.#addToFixed(event, shape));
      isLate ||= !isInTime;
    }
    if (isLate) this.lateCount += 1;
    if (eventTime === undefined || items.length === 0) return;
    if (timeMs <= limitMs) return this.#raiseWatermark(timeMs - latenessMs, message);
    const text =
      `message ${message.transactionId} was pushed at ${message.createdAt} with the event time ` +
      `${new Date(timeMs).toISOString()}, so it does not move the watermark: correct its producer, or raise maxFuture`;
    this.#state.report('future_event_time', text);
  }

  /** Moves the watermark for a time without messages, if that closes a window, and no further than the last one. */
  passIdleTime(idleMs: number): void {
    const clockMs = this.watermarkMs + idleMs;
    const due = this.#dues.find(({ dueMs }) => dueMs <= clockMs);
    if (due !== undefined) this.#raiseWatermark(due === this.#dues[0] ? due.dueMs : clockMs);
  }

  /** Closes the windows that are due at `clockMs`. False if it stopped because there are `resultsMax` results. */
  close(clockMs: number, resultsMax: number): boolean {
    while (this.nextDueMs <= clockMs) {
      if (this.results.length >= resultsMax) return false;
      this.#closeWindow(this.#dues.at(-1)!);
    }
    return true;
  }

  #closeWindow({ key }: Due): void {
    this.#emit(key, this.#state.rows.get(key) as Row);
    this.#put(key, undefined);
  }

  /** False if one of its windows has closed. */
  async #addToFixed({ item, timeMs }: Event, shape: FixedShape): Promise<boolean> {
    let isInTime = true;
    for (const windowStart of startsAt(shape, timeMs)) {
      const windowEnd = windowStart + shape.sizeMs;
      const isClosed = this.#hasClosed(windowEnd);
      if (isClosed) isInTime = false;
      if (isClosed && this.#window.onLate === 'drop') continue;
      const key = this.#keyOf(new Date(windowStart).toISOString(), item);
      const folded = await this.#fold(this.#state.rows.get(key) as Row | undefined, item);
      this.#put(key, { ...folded, windowStart, windowEnd });
    }
    return isInTime;
  }

  /** False if it joins no open session, and one of its own would have closed. */
  async #addToSession({ item, timeMs, limitMs }: Event, gapMs: number): Promise<boolean> {
    const key = this.#keyOf('open', item);
    const open = this.#state.rows.get(key) as Session | undefined;
    if (open && timeMs >= open.sessionStart - gapMs && timeMs <= open.lastEventTime + gapMs) {
      this.#put(key, {
        ...(await this.#fold(open, item)),
        sessionStart: Math.min(timeMs, open.sessionStart),
        lastEventTime: Math.max(timeMs, open.lastEventTime),
      });
      return true;
    }
    const isInTime = !this.#hasClosed(timeMs + gapMs);
    if (!isInTime && this.#window.onLate === 'drop') return false;
    const own = {
      ...(await this.#fold(undefined, item)),
      sessionStart: timeMs,
      lastEventTime: timeMs,
    };
    // A key has one open session: the latest whose time is credible.
    const isOpenLater = open && open.sessionStart > timeMs && open.sessionStart <= limitMs;
    if (isOpenLater === true || timeMs > limitMs) {
      this.#emit(key, own);
    } else {
      if (open) this.#emit(key, open);
      this.#put(key, own);
    }
    return isInTime;
  }

  #hasClosed(windowEnd: number): boolean {
    return windowEnd + this.#window.graceMs <= this.watermarkMs;
  }

  #raiseWatermark(eventTimeMs: number, message?: Message): void {
    if (eventTimeMs <= this.watermarkMs) return;
    this.#set(WATERMARK_KEY, { ...this.#watermark, eventTimeMs, ...(message && placeOf(message)) });
  }

  async #fold(row: Row | undefined, item: Item): Promise<Folded> {
    const { report } = this.#state;
    const before = row === undefined ? this.#reducer.start() : row.acc;
    recall(before, row?.placed);
    const acc = await this.#reducer.step(before, item);
    if (!this.#reducer.keepsValues) return { acc };
    const { digits, placed, hasComputed } = digitsIn(acc, item.message, row?.digits);
    if (hasComputed) report('lossy_value', ROUNDED);
    return digits.length === 0 ? { acc } : { acc, digits, ...(placed.some(Boolean) && { placed }) };
  }

  #keyOf(windowKey: string, { context }: Item): string {
    return [this.#window.tag, windowKey, context.key].join(SEPARATOR);
  }

  #emit(stateKey: string, row: Row): void {
    const bounds = this.#boundsOf(row);
    // The user's key may contain the separator.
    const key = stateKey.split(SEPARATOR).slice(2).join(SEPARATOR);
    const windowKey = new Date(bounds.windowStart).toISOString();
    const context = { ...this.#state.source, key, windowKey, ...bounds };
    recall(row.acc, row.placed);
    const value = this.#reducer.finish(row.acc);
    this.results.push({ message: undefined, digits: row.digits, value, context });
  }

  #dueOf(key: string, row: Row): Due {
    return { key, dueMs: this.#boundsOf(row).windowEnd + this.#window.graceMs };
  }

  #boundsOf(row: Row): { windowStart: number; windowEnd: number } {
    const { shape } = this.#window;
    if ('windowEnd' in row) return { windowStart: row.windowStart, windowEnd: row.windowEnd };
    const gapMs = shape.kind === 'session' ? shape.gapMs : 0;
    return { windowStart: row.sessionStart, windowEnd: row.lastEventTime + gapMs };
  }

  /** Stores or deletes a window, and keeps the order of closing. */
  #put(key: string, row: Row | undefined): void {
    const old = this.#state.rows.get(key) as Row | undefined;
    const [before, after] = [old && this.#dueOf(key, old), row && this.#dueOf(key, row)];
    this.#set(key, row);
    if (before?.dueMs === after?.dueMs) return;
    if (before) this.#dues.splice(positionOf(before, this.#dues), 1);
    if (after) this.#dues.splice(positionOf(after, this.#dues), 0, after);
  }

  #set(key: string, value: unknown): void {
    const { rows, changes } = this.#state;
    if (value === undefined) rows.delete(key);
    else rows.set(key, value);
    changes.set(key, value);
  }
}

function placeOf({ createdAt, offset }: Message): { pushedAtMs: number; offset: number } {
  return { pushedAtMs: Date.parse(createdAt), offset };
}

/** Windows that are due together close in the order of their keys. */
function lastFirst(a: Due, b: Due): number {
  return b.dueMs - a.dueMs || Number(b.key > a.key) - Number(b.key < a.key);
}

/** Where `due` is, or belongs, in a sorted list. */
function positionOf(due: Due, dues: readonly Due[]): number {
  let [low, high] = [0, dues.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (lastFirst(dues[middle]!, due) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
