// The relay's loop: it keeps a connection and the lease, sends while there are rows, and waits for a notification.
// The lease only keeps two relays from wasting each other's work. The sender is correct without it.

import { newWorkerId } from '../consume/job-owner.ts';
import { ATTACHMENTS } from '../core/client-parts.ts';
import type { Attachment } from '../core/client-parts.ts';
import { invalidArgument, messageOf, QueenError } from '../errors.ts';
import { knownKeys, wholeNumber } from '../input/arguments.ts';
import { backoffMs, sleep, SYSTEM_TIMERS } from '../platform/time.ts';
import type { Queen } from '../queen.ts';
import { Connector } from './postgres.ts';
import { Sender } from './sender.ts';
import { Session, StatementTimeout } from './session.ts';
import { literal, toAscii } from './sql.ts';
import { metricsText, readStatus } from './status.ts';
import type { OutboxStatus } from './status.ts';
import { LEASE_SECONDS, Store } from './store.ts';
import { locate, tableNamed } from './table.ts';
import type { Table } from './table.ts';
import { prismaOptionsOf } from './url.ts';

/** How often the lease is renewed or asked for. */
const TICK_MS = 1000;

/** Counting takes at most this share of the time. The gauges disappear when the next count is overdue. */
const COUNT = { rows: 10_000, share: 0.05, pauseMsMax: 5000, overdueMs: 3000 };

const BACKOFF = { baseMs: 100, capMs: 2000 };

/** Most attempts to connect are short, so that a silent host costs little. The others give a slow one its time. */
const CONNECT = { shortMs: 3000, longMs: 10_000, longEvery: 8 };

/** A takeover causes one conflict over the receipt. Two within this time point to a copy of the server's files. */
const CONFLICT_MS = 60_000;

/** How long `close()` waits for a database that does not respond. */
const CLOSE_MS = 3000;

export interface RelayOptions {
  /** Closing this client closes the relay. */
  readonly queen: Queen;
  /** A URL, or the options of a `pg.Client`. The relay opens one connection of its own. */
  readonly database: string | object;
  /** Whether to use `LISTEN`. Turn it off behind a pooler in transaction mode. Default: true, unless the URL has `pgbouncer=true`. */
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
  const { queen, database, listen = !prismaOptionsOf(database).isPooled } = options;
  const { pollMillis = listen ? TICK_MS : 50 } = options;
  const client = ATTACHMENTS.get(queen);
  if (client === undefined)
    throw invalidArgument('queen must be a Queen client that is not closed');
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
  readonly #connector: Connector;
  readonly #timeout = new StatementTimeout();
  readonly #counts = { sent: 0, duplicates: 0, failures: 0 };
  readonly #closing = new AbortController();
  /** Where the latest connection has found it. */
  #table: Table;
  #wake = new AbortController();
  #database: { readonly session: Session; readonly store: Store } | undefined;
  /** Set while it has the lease. */
  #sender: Sender | undefined;
  #status: OutboxStatus | undefined;
  /** Failures since the last round that succeeded. */
  #failures = 0;
  #tickAtMs = 0;
  #countAtMs = 0;
  #leaseEndMs = 0;
  #conflict = { atMs: -Infinity, reportedAtMs: -Infinity };
  #ended: Promise<void> | undefined;

  constructor(client: Attachment, settings: Settings) {
    this.#client = client;
    this.#settings = settings;
    this.#table = settings.table;
    this.#name = toAscii(newWorkerId(client.connection));
    this.#connector = new Connector(settings.database);
  }

  async start(): Promise<void> {
    const { dependents } = this.#client;
    dependents.add(this);
    const started = this.#tick().then(() => this.#reportOtherTable());
    this.#ended = started
      .then(
        () => this.#run(),
        () => {},
      )
      .then(() => this.#resign())
      .finally(() => {
        this.#disconnect();
        dependents.delete(this);
      });
    await started;
  }

  metrics(): string {
    const nowMs = SYSTEM_TIMERS.now();
    const status = nowMs < this.#countAtMs + COUNT.overdueMs ? this.#status : undefined;
    return metricsText(
      this.#sender !== undefined && nowMs < this.#leaseEndMs,
      this.#counts,
      status,
    );
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#wake.abort();
    const cancel = SYSTEM_TIMERS.schedule(CLOSE_MS, () => this.#database?.session.close());
    await this.#ended;
    cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    this.#timeout.onProgress();
    while (!signal.aborted) {
      try {
        // A notification that comes during the read must not be lost.
        if (this.#wake.signal.aborted) this.#wake = new AbortController();
        if (SYSTEM_TIMERS.now() >= this.#tickAtMs) await this.#tick();
        const isBusy = await this.#sender?.step();
        this.#failures = 0;
        this.#timeout.onProgress();
        const untilTickMs = Math.max(1, this.#tickAtMs - SYSTEM_TIMERS.now());
        if (isBusy === undefined) await sleep(SYSTEM_TIMERS, untilTickMs, signal);
        else if (!isBusy)
          await sleep(
            SYSTEM_TIMERS,
            Math.min(untilTickMs, this.#settings.pollMillis),
            this.#wake.signal,
          );
      } catch (error) {
        if (!signal.aborted) await this.#recover(error);
      }
    }
  }

  /** It gives up the lease, because another relay may still reach the broker. */
  async #recover(error: unknown): Promise<void> {
    const isOfBroker = error instanceof QueenError;
    this.#failures += 1;
    this.#counts.failures += 1;
    if (isOfBroker && error.code === 'kv_precondition') this.#reportConflict();
    // One error for each outage. A single failure is routine.
    else
      this.#log(
        this.#failures === 2 ? 'error' : 'warn',
        `the outbox relay cannot use the ${isOfBroker ? 'broker' : 'database'}, retrying: ${messageOf(error)}`,
      );
    if (!isOfBroker) this.#disconnect();
    await this.#resign();
    await sleep(SYSTEM_TIMERS, backoffMs(this.#failures, BACKOFF), this.#closing.signal);
  }

  #reportConflict(): void {
    const [nowMs, { atMs, reportedAtMs }] = [SYSTEM_TIMERS.now(), this.#conflict];
    const isError = nowMs - atMs < CONFLICT_MS && nowMs - reportedAtMs >= CONFLICT_MS;
    this.#conflict = { atMs: nowMs, reportedAtMs: isError ? nowMs : reportedAtMs };
    this.#log(
      isError ? 'error' : 'warn',
      'another relay has sent rows of this outbox meanwhile. If that repeats, a copy of the database uses the same broker, ' +
        `and messages can be sent twice: stop the copy's relays, and run "UPDATE ${this.#table.relay} SET outbox_id = gen_random_uuid()" in the copy`,
    );
  }

  /** Writers that name a table without its schema may use a table of the same name in the search path. */
  async #reportOtherTable(): Promise<void> {
    const [table, { table: named }] = [this.#table, this.#settings];
    if (named.home === undefined && named.urlSchema === undefined) return;
    const ofWriters = tableNamed(undefined).home;
    const [other] = await this.#database!.session.run<{ schema: string }>(`
      SELECT relnamespace::regnamespace::text AS schema FROM pg_class
      WHERE relname = '${table.name}' AND (pg_table_is_visible(oid) OR relnamespace = to_regnamespace(quote_ident(${ofWriters}))) AND oid <> ${literal(table.rows)}::regclass`);
    if (other === undefined) return;
    const name = `${other.schema}.${table.name}`;
    this.#log(
      'error',
      `the relay sends the rows of ${table.rows}, and not those of ${name}: if your writers use that table, give the relay its full name`,
    );
  }

  #log(level: 'warn' | 'error', text: string): void {
    this.#client.connection.log(level, text, { table: this.#settings.table.name });
  }

  async #resign(): Promise<void> {
    const hadLease = this.#sender !== undefined;
    this.#sender = undefined;
    this.#tickAtMs = 0;
    try {
      await this.#database?.store.endLease();
      if (hadLease) await this.#listen('UNLISTEN');
    } catch {
      // The lease expires, and a new connection does not listen.
      this.#disconnect();
    }
  }

  #disconnect(): void {
    this.#database?.session.close();
    this.#database = this.#status = undefined;
    this.#countAtMs = 0;
  }

  async #connect(): Promise<void> {
    const isLong = this.#failures % CONNECT.longEvery === 0;
    const postgres = await this.#connector.connect({
      connectMs: isLong ? CONNECT.longMs : CONNECT.shortMs,
      queryMs: 0,
    });
    for (const event of ['notification', 'error'] as const)
      postgres.on(event, () => this.#wake.abort());
    const session = new Session(postgres, this.#timeout);
    this.#table = await locate(this.#settings.table, (sql) => session.run(sql)).catch(
      (error: unknown) => {
        session.close();
        throw error;
      },
    );
    this.#database = { session, store: new Store(session, this.#table, this.#name) };
  }

  /** Only the sender listens, because every commit that notifies wakes every connection that listens. */
  async #listen(command: 'LISTEN' | 'UNLISTEN'): Promise<void> {
    const { listen, table } = this.#settings;
    if (listen) await this.#database?.session.run(`${command} "${table.name}"`);
  }

  async #tick(): Promise<void> {
    if (this.#database === undefined) await this.#connect();
    const { session, store } = this.#database!;
    await store.floor.advance();
    const status = await this.#count();
    if (status?.needsUpgrade)
      throw new Error('the outbox lacks an index: run "queen-ts outbox upgrade"');
    const holder = status?.relay ?? this.#name;
    // A relay that waits writes nothing.
    const key = holder === this.#name || this.#sender ? await this.#lease() : undefined;
    this.#tickAtMs = SYSTEM_TIMERS.now() + TICK_MS;
    if (key !== this.#sender?.key) {
      const host = {
        connection: this.#client.connection,
        session,
        store,
        counts: this.#counts,
        call: this.#call,
      };
      this.#sender = key === undefined ? undefined : new Sender(host, key);
      await this.#listen(key === undefined ? 'UNLISTEN' : 'LISTEN');
    }
    await this.#sender?.review();
  }

  async #lease(): Promise<string | undefined> {
    const startMs = SYSTEM_TIMERS.now();
    const key = await this.#database!.store.lease();
    this.#leaseEndMs = key === undefined ? 0 : startMs + LEASE_SECONDS * 1000;
    return key;
  }

  /** Reads the status, if that is due. */
  async #count(): Promise<OutboxStatus | undefined> {
    const [{ session, store }, startMs] = [this.#database!, SYSTEM_TIMERS.now()];
    if (startMs < this.#countAtMs) return undefined;
    const extent = { counted: COUNT.rows, listed: 0, floor: store.floor.sql() };
    this.#status = await readStatus((sql) => session.run(sql), store.table, extent);
    this.#countAtMs =
      startMs + Math.min((SYSTEM_TIMERS.now() - startMs) / COUNT.share, COUNT.pauseMsMax);
    return this.#status;
  }

  /** Without these renewals, two relays on a slow link would fence each other's batches for ever. */
  readonly #call = async <T>(request: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    let renewal: Promise<unknown> | undefined;
    const renew = (): void => {
      // The next statement reports a failure.
      renewal ??= this.#lease()
        .then(() => this.#count())
        .then(
          () => (renewal = undefined),
          () => {},
        );
    };
    // A step that finds refused rows makes many short requests.
    if (SYSTEM_TIMERS.now() > this.#leaseEndMs - (LEASE_SECONDS * 1000) / 2) renew();
    const timer = setInterval(renew, TICK_MS);
    try {
      return await request(this.#closing.signal);
    } finally {
      clearInterval(timer);
      await renewal;
    }
  };
}
