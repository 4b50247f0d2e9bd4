// One line of progress on standard error, rewritten in place. Silent unless that is a terminal.

import type { CliContext } from '../host.ts';
import { safeText, truncate } from './text.ts';

const INTERVAL_MS = 100;
const ERASE_LINE = '\r\u001b[K';

/** The progress line of one command. */
export class Progress {
  readonly #context: CliContext;
  #shownAtMs: number | undefined;

  constructor(context: CliContext) {
    this.#context = context;
  }

  /** Shows `text`, unless the line has only just been written. */
  update(text: string): void {
    const { terminal, writeError } = this.#context;
    const nowMs = performance.now();
    if (!terminal.isError || nowMs - (this.#shownAtMs ?? -Infinity) < INTERVAL_MS) return;
    this.#shownAtMs = nowMs;
    writeError(ERASE_LINE + truncate(safeText(text), terminal.columns - 1));
  }

  /** Removes the line. Call it before any other output. */
  clear(): void {
    if (this.#shownAtMs !== undefined) this.#context.writeError(ERASE_LINE);
    this.#shownAtMs = undefined;
  }
}
