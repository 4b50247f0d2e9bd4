// The application's side of the outbox: it adds rows with the application's own connection.

import { Telemetry, withTraceContext } from '../core/telemetry.ts';
import type { OpenTelemetryApi } from '../core/telemetry.ts';
import { invalidArgument } from '../errors.ts';
import { knownKeys, nonEmpty } from '../input/arguments.ts';
import { encodePayload, readItem } from '../produce/items.ts';
import type { SendOptions } from '../produce/push-types.ts';
import { withDatabase } from './postgres.ts';
import { startRelay } from './relay.ts';
import type { Relay, RelayOptions } from './relay.ts';
import { readStatus } from './status.ts';
import type { OutboxStatus } from './status.ts';
import { installationOf, schemaOf, tableNamed } from './table.ts';
import type { Database, Table } from './table.ts';

/** PostgreSQL's text cannot hold NUL, and the driver would replace an unpaired surrogate in silence. */
const UNSTORABLE = /[\0\p{Surrogate}]/u;

export interface OutboxOptions {
  /** A name or `schema.name`. Default: `queen_outbox`. */
  readonly table?: string | undefined;
  /** The module `@opentelemetry/api`. Each row then carries the trace context in which it was added. */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
}

export type OutboxSendOptions = Pick<SendOptions, 'partition' | 'headers' | 'transactionId'>;

/**
 * A table of messages that reach the broker if their PostgreSQL transaction commits.
 *
 * @example
 * await client.query('BEGIN');
 * await client.query('UPDATE orders SET paid = true WHERE id = $1', [id]);
 * await outbox.send(client, 'orders', { paid: true }, { partition: id });
 * await client.query('COMMIT');
 */
export class Outbox {
  readonly #table: Table;
  readonly #telemetry: Telemetry | undefined;

  constructor(options: OutboxOptions = {}) {
    knownKeys('Outbox', options, ['table', 'openTelemetry']);
    this.#table = tableNamed(options.table ?? 'queen_outbox');
    this.#telemetry = options.openTelemetry && new Telemetry(options.openTelemetry, []);
  }

  /** The SQL that creates the tables, for a migration. */
  get schema(): string {
    return schemaOf(this.#table);
  }

  /** Creates the tables unless they exist. Every process may call it at its start, with a pool, a connection or a URL. */
  async install(database: Database | string): Promise<void> {
    await withDatabase(database, (it) => it.query(installationOf(this.#table)));
  }

  /** Adds a message to the open transaction of `connection`. Rejects with `invalid_argument` or the database's error. */
  async send(
    connection: Database,
    queue: string,
    payload: unknown,
    options: OutboxSendOptions = {},
  ): Promise<{ readonly transactionId: string }> {
    checkOptions('send()', options, ['partition', 'headers', 'transactionId']);
    return { transactionId: await this.#insert(connection, queue, { ...options, payload }) };
  }

  /** Counts the rows that wait, and lists the first that the broker has refused. */
  status(database: Database | string): Promise<OutboxStatus> {
    return withDatabase(database, (it) => readStatus(it, this.#table));
  }

  /** Starts a relay. It rejects if it cannot use the database now, and outlasts every later outage. */
  relay(options: RelayOptions): Promise<Relay> {
    return startRelay(this.#table, options);
  }

  async #insert(
    connection: Database,
    queue: string,
    envelope: object,
    job?: object,
  ): Promise<string> {
    if (typeof connection?.query !== 'function' || 'idleCount' in connection)
      throw invalidArgument(
        'pass the connection that runs your transaction, not a pool: use pool.connect()',
      );
    const item = readItem(envelope, {
      queue: nonEmpty('the queue name', queue),
      partition: undefined,
    });
    const { partition, transactionId, headers } = withTraceContext(
      item,
      this.#telemetry?.activeHeaders(),
    );
    const names = [queue, partition, transactionId];
    if ([...names, ...Object.values(headers ?? {})].some((it) => UNSTORABLE.test(it)))
      throw invalidArgument(
        'PostgreSQL cannot store NUL or an unpaired surrogate in a name, id or header',
      );
    // As text, so that no driver encodes the JSON a second time.
    await connection.query(
      `INSERT INTO ${this.#table.rows} (queue, partition, transaction_id, payload, headers, job)
       VALUES ($1, $2, $3, $4::text::json, $5::text::jsonb, $6::text::jsonb)`,
      [
        ...names,
        encodePayload(item.payload),
        JSON.stringify(headers) ?? null,
        JSON.stringify(job) ?? null,
      ],
    );
    return transactionId;
  }
}

function checkOptions(method: string, options: object, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw invalidArgument(`the options of ${method} must be an object, such as { partition }`);
  knownKeys(`the outbox's ${method}`, options, known);
}
