// Lets a mirror fetch a long response in parts, and go on after a cut. The offset of a request confirms the bytes before it.

import { BrokerError } from '@queen-ts/protocol';
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { NO_STORE } from '../../http/response/responses.ts';
import { BACKUP_TYPE } from '../backup/backup.ts';

const TRANSFERS_MAX = 16;
const PART_BYTES_MAX = 8 * 1024 * 1024;

/** A part is sent after this time, however small it is, so that no proxy sees a silent response. */
const PART_WAIT_MS = 1000;
const POLL_MS = 10;

/** A transfer without a request for this long is dropped, or sooner if its mirror begins another. */
const IDLE_MS = 60_000;
const ABANDONED_MS = 4000;

const HEADERS = { ...NO_STORE, 'Content-Type': BACKUP_TYPE };

type Source = () => Promise<AsyncIterable<Uint8Array> | Iterable<Uint8Array>>;

/** The transfers of one node. */
export class Transfers {
  readonly #byId = new Map<string, Transfer>();

  /** The response only names the transfer. Two standbys may give their mirrors the same name. */
  begin(mirror: string, source: Source): Response {
    for (const it of this.#byId.values()) if (it.mirror === mirror && it.isOver) it.close();
    if (this.#byId.size >= TRANSFERS_MAX)
      throw new BrokerError('overloaded', `this node is already serving ${TRANSFERS_MAX} mirrors`);
    const id = randomUUID();
    this.#byId.set(id, new Transfer(mirror, source, () => this.#byId.delete(id)));
    return new Response(null, { headers: { ...HEADERS, 'Queen-Link-Transfer': id } });
  }

  /** Rejects with `link_conflict` if this node lacks the transfer, and with the error of its source. */
  part(id: string, offset: number, length: number): Promise<Response> {
    const transfer = this.#byId.get(id);
    if (transfer !== undefined) return transfer.part(offset, Math.min(length, PART_BYTES_MAX));
    throw new BrokerError('link_conflict', 'this node has no such transfer: begin again');
  }
}

class Transfer {
  readonly mirror: string;
  readonly #onClose: () => void;
  readonly #idle: NodeJS.Timeout;
  /** The bytes [start, end) of the source. */
  readonly #pieces: Uint8Array[] = [];
  #start = 0;
  #end = 0;
  #state: 'reading' | 'complete' | 'closed' | Error = 'reading';
  #overAtMs = performance.now() + ABANDONED_MS;

  constructor(mirror: string, source: Source, onClose: () => void) {
    this.mirror = mirror;
    this.#onClose = onClose;
    this.#idle = setTimeout(() => this.close(), IDLE_MS).unref();
    this.#fill(source).catch((error: Error) => (this.#state = error));
  }

  /** Whether its last part was sent, or its mirror seems to have restarted. */
  get isOver(): boolean {
    return performance.now() >= this.#overAtMs;
  }

  close(): void {
    this.#onClose();
    clearTimeout(this.#idle);
    this.#state = 'closed';
  }

  async part(offset: number, length: number): Promise<Response> {
    this.#idle.refresh();
    this.#overAtMs = performance.now() + ABANDONED_MS;
    if (offset <= this.#end) this.#dropBefore(offset);
    const untilMs = performance.now() + PART_WAIT_MS;
    while (this.#state === 'reading' && this.#end < offset + length && performance.now() < untilMs)
      await pause(POLL_MS);
    if (typeof this.#state !== 'string') throw this.#state;
    if (offset !== this.#start)
      throw new BrokerError('bad_request', `offset must be from ${this.#start} to ${this.#end}`);
    const bytes = Buffer.concat(this.#pieces, Math.min(length, this.#end - offset));
    const total = this.#state === 'complete' && { 'Queen-Link-Total': String(this.#end) };
    if (total && offset + bytes.length === this.#end) this.#overAtMs = 0;
    return new Response(bytes, { headers: { ...HEADERS, ...total } });
  }

  #dropBefore(offset: number): void {
    while (this.#start < offset) {
      const piece = this.#pieces.shift()!;
      const rest = piece.subarray(offset - this.#start);
      this.#start += piece.length - rest.length;
      if (rest.length > 0) this.#pieces.unshift(rest);
    }
  }

  async #fill(source: Source): Promise<void> {
    for await (const piece of await source()) {
      this.#pieces.push(piece);
      this.#end += piece.length;
      while (this.#state === 'reading' && this.#end - this.#start >= 2 * PART_BYTES_MAX)
        await pause(POLL_MS, undefined, { ref: false });
      if (this.#state === 'closed') return;
    }
    this.#state = 'complete';
  }
}
