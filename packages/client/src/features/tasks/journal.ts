// Makes the requests of one run, and adds the entries of their responses to its history.

import { GIVE_BACK } from '../../consume/failure.ts';
import { stringifyExact } from '../../input/exact-json.ts';
import type { Draft, Entry } from './entries.ts';
import type { History } from './history.ts';
import type { Exchanged, Port } from './port.ts';

/** A shorter entry counts with its length in place of its bytes. */
const SHORT_LENGTH = 1024;

/** What one request sends. `texts` has the JSON of the drafts. */
export interface Writing {
  readonly drafts: readonly Draft[];
  readonly texts: readonly string[];
  readonly dueMs?: number | undefined;
  readonly suspend: boolean;
}

/** Keeps a history up to date with that of the broker. */
export class Journal {
  /** The size of all entries as JSON. */
  bytes = 0;
  /** The broker's clock at the latest response. */
  clockMs = 0;
  /** Once the lease is lost, the journal does not wait for entries. */
  isLost = false;
  readonly #history: History;
  /** That of the first response. In another epoch, the entries may not be those of the job. */
  #epoch: number | undefined;

  constructor(history: History) {
    this.#history = history;
  }

  /** Rejects with the error that ends the delivery. */
  async exchange(port: Port, { drafts, texts, dueMs, suspend }: Writing): Promise<Exchanged> {
    const history = this.#history;
    const request = { from: history.length, epoch: this.#epoch, entries: texts, dueMs, suspend };
    const response = await port.exchange(request);
    if (response.status === 'refused') return response;
    const { status, epoch, clockMs, entries } = response;
    const isWritten = status === 'stored' || status === 'suspended';
    this.#epoch ??= epoch;
    if (!isWritten && epoch !== this.#epoch) throw GIVE_BACK;
    this.clockMs = clockMs;
    if (entries !== undefined) this.#addAll(entries);
    else if (isWritten)
      drafts.forEach((draft, i) => {
        const due = draft.delayMs === undefined ? undefined : clockMs + draft.delayMs;
        this.#add(Object.assign(draft, { clockMs, dueMs: due }), texts[i]!);
      });
    while (history.length < response.length && status !== 'suspended') {
      const page = await port.exchange({ from: history.length, entries: [], suspend: false });
      // It has no entries if those of other jobs have filled the response.
      if (page.status === 'refused' || !page.entries || page.length <= history.length)
        throw GIVE_BACK;
      if (page.epoch !== this.#epoch || (this.isLost && page.entries.length === 0)) throw GIVE_BACK;
      this.#addAll(page.entries);
    }
    return response;
  }

  #addAll(entries: readonly unknown[]): void {
    for (const entry of entries) this.#add(entry as Entry, stringifyExact(entry)!);
  }

  #add(entry: Entry, text: string): void {
    const bytes = text.length < SHORT_LENGTH ? text.length : new TextEncoder().encode(text).length;
    this.bytes += bytes;
    this.#history.add(entry, bytes);
  }
}
