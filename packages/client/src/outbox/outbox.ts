// The application's side of the outbox: it adds rows with the application's own connection.

import { Telemetry, withTraceContext } from '../core/telemetry.ts';
import type { OpenTelemetryApi } from '../core/telemetry.ts';
import { invalidArgument, QueenError } from '../errors.ts';
import { encodeJob } from '../features/jobs/encode.ts';
import type { SubmitOptions } from '../features/jobs/encode.ts';
import {
  findDefinition,
  PLAIN_SUBMITTER,
  readDeliverAt,
  readJob,
  TASK_GROUP,
} from '../features/tasks/definition.ts';
import type { TaskJob } from '../features/tasks/definition.ts';
import type { TaskArguments, TaskRef, TaskSubmitOptions } from '../features/tasks/types.ts';
import { durationMs, knownKeys, nonEmpty } from '../input/arguments.ts';
import { parseExact } from '../input/exact-json.ts';
import { defaultPartition, readPriority } from '../input/priority.ts';
import { mintJobId } from '../platform/ids.ts';
import { backoffMs, SYSTEM_TIMERS } from '../platform/time.ts';
import { encodePayload, readItem } from '../produce/items.ts';
import type { SendOptions } from '../produce/push-types.ts';
import { queryOf, transactionQueryOf } from './drivers.ts';
import type { AnyDatabase, Query } from './drivers.ts';
import { insertRows } from './insert.ts';
import type { NewRow } from './insert.ts';
import { isShared, withConnection } from './postgres.ts';
import type { PostgresClient } from './postgres.ts';
import { startRelay } from './relay.ts';
import type { Relay, RelayOptions } from './relay.ts';
import { timeLimit } from './sql.ts';
import { readStatus } from './status.ts';
import type { OutboxStatus } from './status.ts';
import {
  INDEPENDENT,
  installationOf,
  isUpgraded,
  locate,
  PARTITION_HEADER,
  PRIORITY_HEADER,
  schemaOf,
  tableNamed,
  upgradeTable,
} from './table.ts';
import type { Table } from './table.ts';
import { prismaOptionsOf } from './url.ts';

const SENT_POLL = { baseMs: 5, capMs: 500 };

const NO_POOLER =
  'the upgrade needs a session of its own, which a pooler in transaction mode does not give: connect to PostgreSQL directly, without pgbouncer=true';

const SEND_OPTIONS = ['partition', 'headers', 'transactionId', 'priority'];
const SUBMIT_OPTIONS = [
  'partition',
  'headers',
  'group',
  'delay',
  'dependsOn',
  'ttl',
  'keep',
  'priority',
];

type JobRow = OutboxRow<OutboxSubmitOptions> & {
  readonly id?: string;
  readonly deliverAt?: string;
  readonly deadlineSeconds?: number | undefined;
};

const TASK_OPTIONS = ['id', 'delay', 'deliverAt', 'priority', 'dependsOn'];

export interface OutboxOptions {
  /** A name or `schema.name`. Default: `queen_outbox` in a schema of its own, or where it already exists. */
  readonly table?: string | undefined;
  /** The module `@opentelemetry/api`. Each row then carries the trace context in which it was added. */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
}

export type OutboxSendOptions = Pick<
  SendOptions,
  'partition' | 'headers' | 'transactionId' | 'priority'
>;

/** `key` and `transactionId` are missing, because with them the broker might choose another job than the id names. */
export interface OutboxSubmitOptions extends Omit<
  SubmitOptions,
  'key' | 'followUp' | 'transactionId'
> {
  /** The group whose workers run the job, if several read the queue. */
  readonly group?: string | undefined;
}

/** One of several messages or jobs that a call adds. */
export type OutboxRow<Options> = Options & { readonly queue: string; readonly payload: unknown };

type OutboxTaskOptions = Omit<TaskSubmitOptions, 'key'>;

type Sent = { readonly transactionId: string };
type Submitted = { readonly id: string };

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
    this.#table = tableNamed(options.table ?? undefined);
    this.#telemetry = options.openTelemetry && new Telemetry(options.openTelemetry, []);
  }

  /** The SQL that creates the tables, for a migration. */
  get schema(): string {
    return schemaOf(this.#table);
  }

  /** Creates the tables unless they exist. Every process may call it at its start, with a pool, a connection or a URL. */
  async install(database: AnyDatabase | string): Promise<void> {
    const table = this.#tableIn(database);
    await withQuery(database, async (query) => query(installationOf(await locate(table, query))));
  }

  /**
   * Adds what a table of 0.5.0 lacks, and blocks neither writers nor relays. It waits for the transactions that are open.
   * `database` is a URL or the options of a `pg.Client`, and a pooler in transaction mode is refused.
   */
  async upgrade(database: string | object): Promise<void> {
    checkOwnDatabase(database);
    if (prismaOptionsOf(database).isPooled) throw invalidArgument(NO_POOLER);
    const upgrade = async (client: PostgresClient): Promise<void> => {
      const query = ownQueryOf(client);
      const table = await locate(this.#tableIn(database), query);
      if ((await query(`SELECT WHERE ${isUpgraded(table)}`)).length > 0) return;
      if (await isShared(client, database)) throw invalidArgument(NO_POOLER);
      await upgradeTable(client, table);
    };
    await withConnection(database, upgrade, { queryMs: 0 });
  }

  /** Adds messages in their order, with one `INSERT`. */
  send(connection: AnyDatabase, messages: readonly OutboxRow<OutboxSendOptions>[]): Promise<Sent[]>;
  /** Adds a message to the open transaction of `connection`. Rejects with `invalid_argument` or the database's error. */
  send(
    connection: AnyDatabase,
    queue: string,
    payload: unknown,
    options?: OutboxSendOptions,
  ): Promise<Sent>;
  async send(connection: AnyDatabase, ...input: unknown[]): Promise<Sent | Sent[]> {
    const query = transactionQueryOf(connection);
    const rows = readRows('send()', input, (...row) =>
      this.#newRow(readRow<OutboxSendOptions>('send()', SEND_OPTIONS, ...row)),
    );
    await insertRows(query, this.#table, rows);
    const sent = rows.map(({ transactionId }) => ({ transactionId }));
    return Array.isArray(input[0]) ? sent : sent[0]!;
  }

  /** Adds jobs in their order, with one `INSERT`. */
  submit<Inputs extends readonly unknown[]>(
    connection: AnyDatabase,
    jobs: {
      readonly [At in keyof Inputs]:
        | OutboxRow<OutboxSubmitOptions>
        | (OutboxTaskOptions & {
            readonly queue: TaskRef<Inputs[At]>;
            readonly payload: NoInfer<Inputs[At]>;
          });
    },
  ): Promise<Submitted[]>;
  /** Adds the job of a task. */
  submit<Input>(
    connection: AnyDatabase,
    task: TaskRef<Input>,
    ...job: TaskArguments<NoInfer<Input>, OutboxTaskOptions>
  ): Promise<Submitted>;
  /** Like {@link send}, for a job. The broker knows its id once the relay has sent the row. */
  submit(
    connection: AnyDatabase,
    queue: string,
    payload: unknown,
    options?: OutboxSubmitOptions,
  ): Promise<Submitted>;
  async submit(connection: AnyDatabase, ...input: unknown[]): Promise<Submitted | Submitted[]> {
    const query = transactionQueryOf(connection);
    const submitted: Submitted[] = [];
    const read = readRows('submit()', input, readJobRow);
    const isLater = read.some((it) => it instanceof Promise);
    const jobs = isLater ? await Promise.all(read.map(async (it) => it)) : (read as JobRow[]);
    const rows = jobs.map(({ deadlineSeconds, ...row }) => {
      const { queue, payload, group, headers, id = mintJobId(), deliverAt, ...rest } = row;
      submitted.push({ id });
      const destination = { id, queue, partition: undefined, group, deadlineSeconds };
      const text = encodeJob(destination, 'null', rest, undefined);
      const { partition, ...fields } = JSON.parse(text) as { partition?: string };
      const job = { ...fields, deliverAt, queue: undefined, payload: undefined };
      return this.#newRow({ queue, payload, partition, headers, priority: row.priority }, job);
    });
    await insertRows(query, this.#table, rows);
    return Array.isArray(input[0]) ? submitted : submitted[0]!;
  }

  /** Call it after the commit. It resolves once the job has left the table, or rejects with `job_timeout`, by default after `'30s'`. */
  async sent(
    database: AnyDatabase,
    jobId: string,
    options: { readonly timeout?: string | undefined } = {},
  ): Promise<void> {
    checkOptions('sent()', options, ['timeout']);
    const endMs = SYSTEM_TIMERS.now() + durationMs('timeout', options.timeout ?? '30s');
    const table = await locate(this.#table, queryOf(database));
    const sql = `SELECT error FROM ${table.rows} WHERE job IS NOT NULL AND job ->> 'id' = $1`;
    for (let tries = 1; ; tries += 1) {
      const rows = await queryOf(database)(sql, nonEmpty('the job id', jobId));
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
  async status(database: AnyDatabase | string): Promise<OutboxStatus> {
    const table = this.#tableIn(database);
    return withQuery(database, async (query) => readStatus(query, await locate(table, query)));
  }

  /** Starts a relay. It rejects if it cannot use the database now, and outlasts every later outage. */
  async relay(options: RelayOptions): Promise<Relay> {
    checkOwnDatabase(options.database);
    return startRelay(this.#tableIn(options.database), options);
  }

  #tableIn(database: unknown): Table {
    return { ...this.#table, urlSchema: prismaOptionsOf(database).schema };
  }

  #newRow(
    { queue, priority: given, ...envelope }: OutboxRow<OutboxSendOptions>,
    job?: object,
  ): NewRow {
    const item = readItem(envelope, { queue, partition: undefined });
    const {
      partition,
      transactionId,
      headers: own,
    } = withTraceContext(item, this.#telemetry?.activeHeaders());
    const priority = readPriority(given);
    const mark = partition === 'Default' ? { [PARTITION_HEADER]: partition } : undefined;
    return {
      queue,
      partition: partition ?? defaultPartition(priority),
      transactionId,
      headers: priority ? { ...own, ...mark, [PRIORITY_HEADER]: String(priority) } : own,
      job,
      payload: encodePayload(item.payload),
    };
  }
}

/** A row, or for a task with an asynchronous schema its promise. */
function readJobRow(queue: unknown, payload: unknown, options: object): JobRow | Promise<JobRow> {
  const task = findDefinition(queue);
  if (task === undefined) return readRow('submit()', SUBMIT_OPTIONS, queue, payload, options);
  if (task.policy.debounce !== undefined)
    throw invalidArgument('the outbox cannot debounce: submit this task with queen.submit()');
  checkOptions('submit()', options, TASK_OPTIONS);
  const { deliverAt } = options as OutboxTaskOptions;
  const rowOf = (job: TaskJob): JobRow => {
    const { id = mintJobId(), deadlineSeconds } = job;
    const partition = job.partition ?? INDEPENDENT + id;
    const place = { id, partition, queue: job.queue, group: TASK_GROUP };
    // A delay would count from when the relay sends the row.
    const time = deliverAt && { delay: undefined, deliverAt: readDeliverAt(deliverAt).toJSON() };
    const row = { ...job.options, ...place, ...time, deadlineSeconds };
    return { ...row, payload: parseExact(job.payload) };
  };
  const job = readJob(task, payload, options, PLAIN_SUBMITTER);
  if (!(job instanceof Promise)) return rowOf(job);
  const row = job.then(rowOf);
  // A later row of the list may throw first.
  row.catch(() => {});
  return row;
}

function readRow<Options>(
  method: string,
  known: readonly string[],
  queue: unknown,
  payload: unknown,
  options: object,
): OutboxRow<Options> {
  checkOptions(method, options, known);
  return { ...(options as Options), queue: nonEmpty('the queue name', queue), payload };
}

/** Reads the arguments of a call with one row, or with a list of them. */
function readRows<Row>(
  method: string,
  input: readonly unknown[],
  read: (queue: unknown, payload: unknown, options: object) => Row,
): Row[] {
  const [first, payload, options = {}] = input;
  if (!Array.isArray(first)) return [read(first, payload, options as object)];
  if (input.length > 1)
    throw invalidArgument(`with a list, ${method} takes the options in each row`);
  return Array.from(first, (row: unknown) => {
    if (typeof row !== 'object' || row === null)
      throw invalidArgument(`each row of ${method} must be an object, such as { queue, payload }`);
    const { queue, payload: data, ...rest } = row as OutboxRow<object>;
    return read(queue, data, rest);
  });
}

function checkOptions(method: string, options: object, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw invalidArgument(`the options of ${method} must be an object`);
  knownKeys(`the outbox's ${method}`, options, known);
}

function checkOwnDatabase(database: unknown): void {
  if (typeof database === 'string' ? database !== '' : isClientOptions(database)) return;
  throw invalidArgument(
    'database must be a URL or the options of a pg.Client, such as pool.options',
  );
}

/** Anything that runs SQL itself would be read as options without a host, which means the local server. */
function isClientOptions(it: unknown): boolean {
  if (typeof it !== 'object' || it === null) return false;
  return !['query', 'execute', 'executeQuery', '$queryRawUnsafe'].some((name) => name in it);
}

/** Runs `use` with a database, or with a connection to a URL that it closes afterwards. */
async function withQuery<T>(
  database: AnyDatabase | string,
  use: (query: Query) => Promise<T>,
): Promise<T> {
  if (typeof database !== 'string') return use(queryOf(database));
  return withConnection(database, (client) => use(ownQueryOf(client)));
}

/** The statements are bounded, and a limit that is meant for the application's requests may be shorter. */
function ownQueryOf(client: PostgresClient): Query {
  return async (sql) =>
    [await client.query(`${timeLimit(60_000)} SET LOCAL jit = off; ${sql}`)].flat().at(-1)!.rows;
}
