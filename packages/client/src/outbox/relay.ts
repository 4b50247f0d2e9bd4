// The relay's loop: it keeps a connection and the lease, sends while there are rows, and waits for a notification.
// The lease only keeps two relays from wasting each other's work. The sender is correct without it.

import { newWorkerId } from '../consume/job-owner.ts';
import { ATTACHMENTS } from '../core/client-parts.ts';
import type { Attachment } from '../core/client-parts.ts';
import { invalidArgument, messageOf, QueenError } from '../errors.ts';
import { knownKeys, wholeNumber } from '../input/arguments.ts';
import { backoffMs, sleep, SYSTEM_TIMERS } from '../platform/time.ts';
import type { Queen } from '../queen.ts';
import { connectPostgres } from './postgres.ts';
import type { PostgresClient } from './postgres.ts';
import { Sender } from './sender.ts';
import { metricsText, readStatus } from './status.ts';
import type { OutboxStatus } from './status.ts';
import { Store } from './store.ts';
import type { Table } from './table.ts';

/** How often the lease is renewed or asked for. */
const TICK_MS = 1000;

/** Counting and releasing rows takes at most this share of the time, however many there are. */
const REVIEW_SHARE = 0.05;

const BACKOFF = { baseMs: 100, capMs: 3000 };

/** How long `close()` waits for a database that does not respond. */
const CLOSE_MS = 3000;

export interface RelayOptions {
  /** Closing this client closes the relay. */
  readonly queen: Queen;
  /** A URL, or the options of a `pg.Client`. The relay opens one connection of its own. */
  readonly database: string | object;
  /** Whether to use `LISTEN`. Turn it off behind a pooler in transaction mode. Default: true. */
  readonly listen?: boolean | undefined;
  /** How often to look for rows without a notification, at most 1000. Default: 1000, or 50 without `listen`. */
  readonly pollMillis?: number | undefined;
}

/** A running relay. */
export interface Relay extends AsyncDisposable {
  /** Its metrics in Prometheus' text format. */
  metrics(): string;
  /** Stops, and lets another relay take over. Unsent rows stay in the table. Never rejects. */
  close(): Promise<void>;
}

/** Resolves once the relay has reached its tables. */
export async function startRelay(table: Table, options: RelayOptions): Promise<Relay> {
  knownKeys('relay()', options, ['queen', 'database', 'listen', 'pollMillis']);
  const { queen, database, listen = true, pollMillis = listen ? TICK_MS : 50 } = options;
  const client = ATTACHMENTS.get(queen);
  if (client === undefined)
    throw invalidArgument('queen must be a Queen client that is not closed');
  if (
    !database ||
    (typeof database !== 'string' && (typeof database !== 'object' || 'query' in database))
  )
    throw invalidArgument(
      'database must be a URL or the options of a pg.Client, such as pool.options',
    );
  if (typeof listen !== 'boolean') throw invalidArgument('listen must be true or false');
  if (wholeNumber('pollMillis', pollMillis, 1) > TICK_MS)
    throw invalidArgument(`pollMillis must be at most ${TICK_MS}`);
  const relay = new RelayLoop(client, { table, database, listen, pollMillis });
  await relay.start();
  return relay;
}

interface Settings {
  readonly table: Table;
  readonly database: string | object;
  readonly listen: boolean;
  readonly pollMillis: number;
}

class RelayLoop implements Relay {
  readonly #client: Attachment;
  readonly #settings: Settings;
  readonly #name: string;
  readonly #counts = { sent: 0, duplicates: 0, failures: 0 };
  readonly #closing = new AbortController();
  #wake = new AbortController();
  #session: { readonly postgres: PostgresClient; readonly store: Store } | undefined;
  /** Set while it has the lease. */
  #sender: Sender | undefined;
  #status: OutboxStatus | undefined;
  #tickAtMs = 0;
  #reviewAtMs = 0;
  #ended: Promise<void> | undefined;

  constructor(client: Attachment, settings: Settings) {
    this.#client = client;
    this.#settings = settings;
    this.#name = newWorkerId(client.connection);
  }

  async start(): Promise<void> {
    const { dependents } = this.#client;
    dependents.add(this);
    const started = this.#tick();
    this.#ended = started
      .then(
        () => this.#run(),
        () => {},
      )
      .then(() => this.#disconnect())
      .finally(() => dependents.delete(this));
    await started;
  }

  metrics(): string {
    return metricsText(this.#sender !== undefined, this.#counts, this.#status);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#wake.abort();
    const cancel = SYSTEM_TIMERS.schedule(CLOSE_MS, () => void this.#session?.postgres.end());
    await this.#ended;
    cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    for (let failures = 0; !signal.aborted;) {
      try {
        // A notification that comes during the read must not be lost.
        if (this.#wake.signal.aborted) this.#wake = new AbortController();
        if (SYSTEM_TIMERS.now() >= this.#tickAtMs) await this.#tick();
        const isBusy = await this.#sender?.step();
        failures = 0;
        if (isBusy === undefined)
          await sleep(SYSTEM_TIMERS, Math.max(1, this.#tickAtMs - SYSTEM_TIMERS.now()), signal);
        else if (!isBusy) await sleep(SYSTEM_TIMERS, this.#settings.pollMillis, this.#wake.signal);
      } catch (error) {
        if (!signal.aborted) await this.#recover(error, (failures += 1));
      }
    }
  }

  /** It gives up the lease, because another relay may still reach the broker. */
  async #recover(error: unknown, failures: number): Promise<void> {
    const isOfBroker = error instanceof QueenError;
    const text = `the outbox relay cannot use the ${isOfBroker ? 'broker' : 'database'}, retrying: ${messageOf(error)}`;
    // One error for each outage. A single failure is routine.
    this.#client.connection.log(failures === 2 ? 'error' : 'warn', text, {
      table: this.#settings.table.name,
    });
    this.#counts.failures += 1;
    if (!isOfBroker) {
      this.#status = undefined;
      void this.#session?.postgres.end();
      this.#session = undefined;
    }
    await this.#resign();
    await sleep(SYSTEM_TIMERS, backoffMs(failures, BACKOFF), this.#closing.signal);
  }

  async #resign(): Promise<void> {
    this.#sender = undefined;
    this.#tickAtMs = 0;
    // If this fails, the lease expires.
    await this.#session?.store.endLease().catch(() => {});
  }

  async #disconnect(): Promise<void> {
    await this.#resign();
    void this.#session?.postgres.end();
  }

  async #connect(): Promise<void> {
    const { database, table, listen } = this.#settings;
    const postgres = await connectPostgres(database);
    this.#session = { postgres, store: new Store(postgres, table, this.#name) };
    for (const event of ['notification', 'error'] as const)
      postgres.on(event, () => this.#wake.abort());
    if (listen) await postgres.query(`LISTEN "${table.name}"`);
  }

  async #tick(): Promise<void> {
    if (this.#session === undefined) await this.#connect();
    const { postgres, store } = this.#session!;
    const key = await store.lease();
    const host = {
      connection: this.#client.connection,
      store,
      counts: this.#counts,
      call: this.#call,
    };
    this.#sender = key === undefined ? undefined : (this.#sender ?? new Sender(host, key));
    const startMs = SYSTEM_TIMERS.now();
    this.#tickAtMs = startMs + TICK_MS;
    if (startMs < this.#reviewAtMs) return;
    await this.#sender?.review();
    this.#status = await readStatus(postgres, this.#settings.table);
    this.#reviewAtMs = startMs + Math.min((SYSTEM_TIMERS.now() - startMs) / REVIEW_SHARE, 60_000);
  }

  /** Without these renewals, two relays on a slow link would fence each other's batches for ever. */
  readonly #call = async <T>(request: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    const { store } = this.#session!;
    let renewal: Promise<unknown> | undefined;
    const timer = setInterval(() => {
      // The next statement reports a failure.
      renewal ??= store.lease().then(
        () => (renewal = undefined),
        () => {},
      );
    }, TICK_MS);
    try {
      return await request(this.#closing.signal);
    } finally {
      clearInterval(timer);
      await renewal;
    }
  };
}
