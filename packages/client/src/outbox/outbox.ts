// The application's side of the outbox: it adds rows with the application's own connection.

import { Telemetry, withTraceContext } from '../core/telemetry.ts';
import type { OpenTelemetryApi } from '../core/telemetry.ts';
import { invalidArgument, QueenError } from '../errors.ts';
import { encodeJob } from '../features/jobs/submit.ts';
import type { SubmitOptions } from '../features/jobs/submit.ts';
import { durationMs, knownKeys, nonEmpty } from '../input/arguments.ts';
import { mintJobId } from '../platform/ids.ts';
import { backoffMs, SYSTEM_TIMERS } from '../platform/time.ts';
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

const SENT_POLL = { baseMs: 5, capMs: 500 };

const SUBMIT_OPTIONS = ['partition', 'headers', 'group', 'delay', 'dependsOn', 'ttl', 'keep'];

export interface OutboxOptions {
  /** A name or `schema.name`. Default: `queen_outbox`. */
  readonly table?: string | undefined;
  /** The module `@opentelemetry/api`. Each row then carries the trace context in which it was added. */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
}

export type OutboxSendOptions = Pick<SendOptions, 'partition' | 'headers' | 'transactionId'>;

/** `key` and `transactionId` are missing, because with them the broker might choose another job than the id names. */
export interface OutboxSubmitOptions extends Omit<SubmitOptions, 'key' | 'transactionId'> {
  /** The group whose workers run the job, if several read the queue. */
  readonly group?: string | undefined;
}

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

  /** Like {@link send}, for a job. The broker knows its id once the relay has sent the row. */
  async submit(
    connection: Database,
    queue: string,
    payload: unknown,
    options: OutboxSubmitOptions = {},
  ): Promise<{ readonly id: string }> {
    checkOptions('submit()', options, SUBMIT_OPTIONS);
    const { group, headers, ...rest } = options;
    const id = mintJobId();
    const text = encodeJob({ id, queue, partition: undefined, group }, 'null', rest, undefined);
    const { partition, ...fields } = JSON.parse(text) as Record<string, unknown>;
    const job = { ...fields, queue: undefined, payload: undefined };
    await this.#insert(connection, queue, { partition, headers, payload }, job);
    return { id };
  }

  /** Call it after the commit. It resolves once the job has left the table, or rejects with `job_timeout`, by default after `'30s'`. */
  async sent(
    database: Database,
    jobId: string,
    options: { readonly timeout?: string | undefined } = {},
  ): Promise<void> {
    checkOptions('sent()', options, ['timeout']);
    const endMs = SYSTEM_TIMERS.now() + durationMs('timeout', options.timeout ?? '30s');
    const sql = `SELECT error FROM ${this.#table.rows} WHERE job IS NOT NULL AND job ->> 'id' = $1`;
    for (let tries = 1; ; tries += 1) {
      const { rows } = await database.query(sql, [nonEmpty('the job id', jobId)]);
      const [row] = rows as { error: string | null }[];
      if (row === undefined) return;
      const cause = row.error ?? 'see "queen-ts outbox status"';
      if (SYSTEM_TIMERS.now() >= endMs)
        throw new QueenError('job_timeout', `the job is still in the outbox: ${cause}`, {
          retryable: true,
        });
      await new Promise<void>((resolve) =>
        SYSTEM_TIMERS.schedule(backoffMs(tries, SENT_POLL), resolve),
      );
    }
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
    throw invalidArgument(`the options of ${method} must be an object`);
  knownKeys(`the outbox's ${method}`, options, known);
}
