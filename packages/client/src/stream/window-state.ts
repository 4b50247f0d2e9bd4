// The open windows of one partition during one cycle: values go in, and closed windows come out.

import type { Item, Reducer } from './pipeline.ts';
import type { StreamContext } from './types.ts';
import { startsAt } from './windows.ts';
import type { Window } from './windows.ts';

const SEPARATOR = '\u001f';
const WATERMARK_KEY = '__wm__';

/** A window as the broker stores it. */
type Row =
  | { acc: unknown; windowStart: number; windowEnd: number }
  | { acc: unknown; sessionStart: number; lastEventTime: number };

/** The state of one partition, with what a cycle has changed in it. */
export interface PartitionState {
  readonly source: Pick<StreamContext, 'partition' | 'partitionId'>;
  readonly rows: Map<string, unknown>;
  /** New values by key; undefined deletes. */
  readonly changes: Map<string, unknown>;
}

/** Changes the rows that it is given, and records each change. */
export class OpenWindows {
  readonly #window: Window;
  readonly #reducer: Reducer;
  readonly #state: PartitionState;
  readonly #closed: Item[] = [];

  constructor(window: Window, reducer: Reducer, state: PartitionState) {
    this.#window = window;
    this.#reducer = reducer;
    this.#state = state;
  }

  /** The newest event time less the allowed lateness. */
  get watermarkMs(): number {
    const row = this.#state.rows.get(WATERMARK_KEY) as { eventTimeMs: number } | undefined;
    return row?.eventTimeMs ?? -Infinity;
  }

  /** Raises the watermark for an event time. */
  observe(timeMs: number): void {
    const eventTimeMs = timeMs - this.#window.latenessMs;
    if (eventTimeMs > this.watermarkMs) this.#set(WATERMARK_KEY, { eventTimeMs });
  }

  /** Folds a value into the windows that contain its time. */
  async add({ value, context }: Item, timeMs: number): Promise<void> {
    const { tag, shape } = this.#window;
    if (shape.kind === 'session') {
      const key = [tag, 'open', context.key].join(SEPARATOR);
      await this.#addToSession(key, { value, timeMs, gapMs: shape.gapMs });
      return;
    }
    for (const windowStart of startsAt(shape, timeMs)) {
      const key = [tag, new Date(windowStart).toISOString(), context.key].join(SEPARATOR);
      const acc = await this.#fold(this.#state.rows.get(key) as Row | undefined, value);
      this.#set(key, { acc, windowStart, windowEnd: windowStart + shape.sizeMs });
    }
  }

  /** Closes up to `closedMax` windows that are due at `clockMs`, oldest first. `nextDueMs` is that of the rest. */
  close(
    clockMs: number,
    { closedMax }: { readonly closedMax: number },
  ): { readonly results: Item[]; readonly nextDueMs: number } {
    const { tag, graceMs } = this.#window;
    const open = [...(this.#state.rows as Map<string, Row>)]
      .filter(([key]) => key.startsWith(tag + SEPARATOR))
      .map(([key, row]) => ({ key, row, dueMs: this.#boundsOf(row).windowEnd + graceMs }))
      .toSorted((a, b) => a.dueMs - b.dueMs);
    const due = open.filter(({ dueMs }) => dueMs <= clockMs).slice(0, closedMax);
    for (const { key, row } of due) {
      this.#closed.push(this.#resultOf(key, row));
      this.#set(key, undefined);
    }
    return { results: this.#closed, nextDueMs: open[due.length]?.dueMs ?? Infinity };
  }

  async #addToSession(
    key: string,
    event: { value: unknown; timeMs: number; gapMs: number },
  ): Promise<void> {
    const { value, timeMs, gapMs } = event;
    let open = this.#state.rows.get(key) as Extract<Row, { sessionStart: number }> | undefined;
    if (open !== undefined && timeMs < open.sessionStart - gapMs) {
      // A key has one open session. An event too early to join it is a session of its own.
      const acc = await this.#fold(undefined, value);
      this.#closed.push(this.#resultOf(key, { acc, sessionStart: timeMs, lastEventTime: timeMs }));
      return;
    }
    if (open !== undefined && timeMs > open.lastEventTime + gapMs) {
      this.#closed.push(this.#resultOf(key, open));
      open = undefined;
    }
    this.#set(key, {
      acc: await this.#fold(open, value),
      sessionStart: Math.min(timeMs, open?.sessionStart ?? timeMs),
      lastEventTime: Math.max(timeMs, open?.lastEventTime ?? timeMs),
    });
  }

  #fold(row: Row | undefined, value: unknown): unknown {
    return this.#reducer.step(row === undefined ? this.#reducer.start() : row.acc, value);
  }

  #resultOf(stateKey: string, row: Row): Item {
    const bounds = this.#boundsOf(row);
    // The user's key may contain the separator.
    const key = stateKey.split(SEPARATOR).slice(2).join(SEPARATOR);
    const windowKey = new Date(bounds.windowStart).toISOString();
    const context = { ...this.#state.source, key, windowKey, ...bounds };
    return { message: undefined, value: this.#reducer.finish(row.acc), context };
  }

  #boundsOf(row: Row): { windowStart: number; windowEnd: number } {
    const { shape } = this.#window;
    if ('windowEnd' in row) return { windowStart: row.windowStart, windowEnd: row.windowEnd };
    const gapMs = shape.kind === 'session' ? shape.gapMs : 0;
    return { windowStart: row.sessionStart, windowEnd: row.lastEventTime + gapMs };
  }

  #set(key: string, value: unknown): void {
    const { rows, changes } = this.#state;
    if (value === undefined) rows.delete(key);
    else rows.set(key, value);
    changes.set(key, value);
  }
}
