// Moves rows to the broker: the oldest first, and between their batches those whose turn it is. It finds a row that
// fails by halving its batch, and holds it.

import { messageOf, QueenError, toQueenError } from '../errors.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';
import { dependenciesOf, Receipt } from './receipt.ts';
import type { BrokerAccess } from './receipt.ts';
import type { Session } from './session.ts';
import { isEncodingError } from './sql.ts';
import type { RelayCounts } from './status.ts';
import { addressOf, BATCH_BYTES, setOf } from './store.ts';
import type { Candidate, Row, RowSet, Store } from './store.ts';
import { Turns } from './turns.ts';

/** The receipt of so many rows fits a KV value. */
const BATCH_ROWS = 1000;

/** Refused rows that one review releases. Each that fails again costs requests, for which other rows wait. */
const RETRIES = { min: 8, max: 1000, growth: 4 };

/**
 * A turn ends after so many refusals. Finding its rows and its refusals takes at most this share of the time. Turns are
 * rarer while only one queue has rows, because they cost more than batches of the oldest rows.
 */
const TURN = { refusalsMax: 8, share: 0.2, pauseMsOfOneQueue: 100, pauseMsMax: 10_000 };

/** These refuse any message, whatever it is. */
const OUTAGES = new Set(['maintenance', 'storage_full']);

/** What a sender needs of its relay. */
interface SenderHost extends BrokerAccess {
  readonly session: Session;
  readonly store: Store;
  readonly counts: RelayCounts;
}

/** `sent`: all rows but those `left` are gone. `refused`: that row is held. `failed`: the cause is in one of several. */
type Outcome =
  | { readonly kind: 'sent'; readonly left: readonly Candidate[] }
  | { readonly kind: 'refused'; readonly row: Candidate }
  | { readonly kind: 'failed' };

/** It serves one tenure of a relay, and must not be used after it has thrown. */
export class Sender {
  /** The outbox's key in the broker. */
  readonly key: string;
  readonly #host: SenderHost;
  readonly #receipt: Receipt;
  readonly #turns: Turns;
  #isFenced = false;
  /** It halves after a failure and doubles after a success. */
  #batchRows = BATCH_ROWS;
  #turnAtMs = 0;
  #retryRows = RETRIES.min;
  #hasFollowers = false;
  /** While batches have repeats, it asks for them first. */
  #expectsRepeats = false;
  /** The error codes that rows were found to cause since the last review. */
  readonly #codesOfRows = new Set<string>();

  constructor(host: SenderHost, key: string) {
    this.key = key;
    this.#host = host;
    this.#receipt = new Receipt(host, key);
    this.#turns = new Turns(host.session, host.store);
  }

  /** Handles the next rows. False if there were none. */
  async step(): Promise<boolean> {
    const { store } = this.#host;
    if (!this.#isFenced) await this.#start();
    const count = this.#batchRows;
    const oldest = await store.oldest(count);
    if (oldest.length === 0) {
      if (!this.#hasFollowers) return false;
      await this.#release(0);
      return true;
    }
    const isWhole = await this.#send(await this.#batchOf(oldest), false);
    const hasBacklog = !isWhole || oldest.length === count || bytesOf(oldest) >= BATCH_BYTES;
    if (hasBacklog && SYSTEM_TIMERS.now() >= this.#turnAtMs) await this.#takeTurn();
    return true;
  }

  /** Releases the held rows that may go now. */
  async review(): Promise<void> {
    this.#codesOfRows.clear();
    const count = await this.#release(this.#retryRows);
    this.#retryRows = Math.min(Math.max(count * RETRIES.growth, RETRIES.min), RETRIES.max);
  }

  async #release(dueMax: number): Promise<number> {
    const { due, followers } = await this.#host.store.review(dueMax);
    this.#hasFollowers = followers > 0;
    return due;
  }

  async #takeTurn(): Promise<void> {
    const startMs = SYSTEM_TIMERS.now();
    const candidates = await this.#turns.next();
    const foundMs = SYSTEM_TIMERS.now();
    const isWhole = await this.#send(await this.#batchOf(candidates), true);
    const costMs = (isWhole ? foundMs : SYSTEM_TIMERS.now()) - startMs;
    const isOneQueue = candidates.every(({ queue }) => queue === candidates[0]!.queue);
    const pauseMs = Math.max(costMs / TURN.share, isOneQueue ? TURN.pauseMsOfOneQueue : 0);
    this.#turnAtMs = startMs + Math.min(pauseMs, TURN.pauseMsMax);
  }

  /** Holds the rows that are blocked, and returns those of the others that fit a batch, by id. */
  async #batchOf(candidates: readonly Candidate[]): Promise<Candidate[]> {
    const blocked = candidates.filter((it) => it.isBlocked);
    if (blocked.length > 0) await this.#host.store.hold(setOf(blocked));
    let bytes = 0;
    return candidates
      .filter((it) => !it.isBlocked && (bytes += Number(it.bytes)) - Number(it.bytes) < BATCH_BYTES)
      .toSorted(({ id: a }, { id: b }) => a.length - b.length || (a < b ? -1 : 1));
  }

  /** Sends rows until one is refused. A turn then goes on without that row's key or queue. True if one request took all. */
  async #send(batch: readonly Candidate[], isTurn: boolean): Promise<boolean> {
    const refusals: Candidate[] = [];
    // So many of the first rows include one that fails.
    let suspects = 0;
    for (let rest = batch; rest.length > 0;) {
      const part = suspects > 0 ? rest.slice(0, Math.ceil(suspects / 2)) : rest;
      const outcome = await this.#attempt(part, isTurn, part === batch && 'payload' in part[0]!);
      if (!isTurn && (outcome.kind !== 'sent' || part === batch))
        this.#batchRows =
          outcome.kind === 'sent'
            ? Math.min(2 * this.#batchRows, BATCH_ROWS)
            : Math.ceil(part.length / 2);
      if (outcome.kind === 'failed') suspects = part.length;
      else if (outcome.kind === 'sent') {
        if (part === batch) return outcome.left.length === 0;
        const waiting = new Set(outcome.left.map(addressOf));
        rest = rest.slice(part.length).filter((it) => !waiting.has(addressOf(it)));
        suspects = Math.max(0, suspects - part.length);
      } else {
        const { row } = outcome;
        const isQueue = refusals.some(({ queue }) => queue === row.queue);
        if (!isTurn || refusals.push(row) === TURN.refusalsMax) break;
        rest = rest.filter(
          (it) => it.queue !== row.queue || (!isQueue && keyOf(it) !== keyOf(row)),
        );
        suspects = 0;
      }
    }
    return batch.length === 0;
  }

  /** After a failure it must read the rows anew, because a fence may have deleted them. */
  async #attempt(part: readonly Candidate[], isTurn: boolean, isLoaded: boolean): Promise<Outcome> {
    let rows: readonly Row[];
    try {
      rows = isLoaded ? (part as (Candidate & Row)[]) : await this.#host.store.load(setOf(part));
    } catch (error) {
      if (!isEncodingError(error)) throw error;
      if (part.length > 1) return { kind: 'failed' };
      return this.#refuse(
        part[0]!,
        new QueenError('invalid_encoding', `the row cannot be read as UTF-8: ${messageOf(error)}`),
      );
    }
    const batch = sendable(rows, isTurn);
    const error = batch.length === 0 ? undefined : await this.#deliver(batch);
    if (error !== undefined && !(await this.#onFailure(batch, error))) {
      if (batch.length > 1) return { kind: 'failed' };
      return this.#refuse(
        part.find(({ id }) => id === batch[0]!.id)!,
        error,
        batch[0],
      );
    }
    if (batch.length === rows.length) return { kind: 'sent', left: [] };
    const [loaded, sent] = [setOf(rows), setOf(batch)];
    return { kind: 'sent', left: part.filter(({ id }) => id in loaded && !(id in sent)) };
  }

  /** Stores a batch and deletes its rows, or returns the broker's error. */
  async #deliver(batch: readonly Row[]): Promise<QueenError | undefined> {
    const { store, counts } = this.#host;
    const [set, hasAsked] = [setOf(batch), this.#expectsRepeats];
    const repeats = hasAsked ? await this.#receipt.findRepeats(batch) : new Set<Row>();
    this.#expectsRepeats = repeats.size > 0;
    let duplicates = repeats.size;
    try {
      duplicates += await this.#receipt.commit(
        batch.filter((it) => !repeats.has(it)),
        set,
      );
    } catch (cause) {
      const error = toQueenError(cause, 'internal');
      if (error.code !== 'duplicate' || hasAsked || batch.length === 1) return error;
      this.#expectsRepeats = true;
      return this.#deliver(batch);
    }
    counts.sent += Math.max(0, (await store.delete(set)) - duplicates);
    counts.duplicates += duplicates;
    return undefined;
  }

  async #start(): Promise<void> {
    const { store } = this.#host;
    for (const set of await this.#receipt.open(await store.place()))
      if (Object.keys(set).length > 0) await store.delete(set);
    await this.#fence();
  }

  /** Deletes the rows of the last batch that was stored, and makes every request that is still on its way fail. */
  async #fence(stored?: RowSet): Promise<RowSet> {
    const { store, counts } = this.#host;
    const set = stored ?? (await this.#receipt.read());
    if (Object.keys(set).length > 0) counts.sent += await store.delete(set);
    await this.#receipt.commit([], {});
    this.#isFenced = true;
    return set;
  }

  /** True if the broker has the batch after all. Throws unless the cause may be in the rows. */
  async #onFailure(batch: readonly Row[], error: QueenError): Promise<boolean> {
    const { store, counts } = this.#host;
    const isOwn = (set: RowSet): boolean => batch.every(({ id, nonce }) => set[id] === nonce);
    if (OUTAGES.has(error.code)) throw error;
    if (error.code === 'kv_precondition') {
      // The repeat of a request whose response was lost fails like a second relay's request.
      const stored = await this.#receipt.read();
      if (!isOwn(stored)) throw error;
      return isOwn(await this.#fence(stored));
    }
    if (error.code === 'duplicate') {
      if (batch.length === 1) counts.duplicates += await store.delete(setOf(batch));
      return batch.length === 1;
    }
    const isKnown = error.outcomeKnown && !error.retryable && this.#codesOfRows.has(error.code);
    // If the broker takes the fence's empty batch, the cause was in the rows.
    if (!isKnown && isOwn(await this.#fence())) return true;
    this.#codesOfRows.add(error.code);
    if (batch.length === 1 && error.status === 429) throw error;
    return false;
  }

  async #refuse(row: Candidate, error: QueenError, names?: Row): Promise<Outcome> {
    this.#retryRows = RETRIES.min;
    if ((await this.#host.store.refuse(setOf([row]), `${error.code}: ${error.message}`)) === 1)
      this.#host.connection.log(
        'error',
        `a row of the outbox was refused, and holds up its partition: ${error.message}`,
        { id: row.id, queue: names?.queue, partition: names?.partition },
      );
    return { kind: 'refused', row };
  }
}

/**
 * The rows that one transaction can take. It has one list of messages and one of jobs, so where a partition changes
 * between them, its rest must wait. So must a job that would overtake its dependency, until it is the oldest row.
 */
function sendable(rows: readonly Row[], isTurn: boolean): readonly Row[] {
  if (rows.every(({ job }) => job === null)) return rows;
  if (!isTurn && rows[0]!.dependencies !== null) return rows.slice(0, 1);
  const kinds = new Map<string, 'message' | 'job' | 'waits'>();
  const taken = new Set<string>();
  return rows.filter((row) => {
    const [address, kind] = [addressOf(row), row.job === null ? 'message' : 'job'] as const;
    const mayGo =
      (kinds.get(address) ?? kind) === kind && dependenciesOf(row).every((id) => taken.has(id));
    kinds.set(address, mayGo ? kind : 'waits');
    if (mayGo) taken.add(row.id);
    return mayGo;
  });
}

/** The partition's name up to its first "/". */
function keyOf({ partition }: Candidate): string {
  return /^(?:..)*?2f/.exec(partition)?.[0] ?? partition;
}

function bytesOf(candidates: readonly Candidate[]): number {
  return candidates.reduce((sum, { bytes }) => sum + Number(bytes), 0);
}
