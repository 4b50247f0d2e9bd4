// The relay's SQL. Each call is one transaction in one round trip. So a frozen relay holds no lock, and a pooler in
// transaction mode works. A row is held while it waits for a retry, or behind a held row of its partition.

import type { Database, Table } from './table.ts';

/** How long after its last renewal another relay takes over. */
const LEASE_SECONDS = 5;

/** A batch ends with the row that reaches this size. */
const BATCH_BYTES = 4 << 20;

const RETRY_SECONDS_MAX = 60;
const RELEASED_ROWS_MAX = 50_000;
const ERROR_LENGTH_MAX = 1000;

/**
 * The relay must cause no serialization failure. The table's size changes faster than its statistics, so the planner is
 * told to use the indexes. A deletion must be durable before the broker forgets that its rows were sent.
 */
const SETTINGS = `SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL jit = off;
  SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off';`;

/** All values are text, so that no number is rounded. `payload`, `headers` and `job` are JSON. */
export interface Row {
  readonly id: string;
  readonly nonce: string;
  readonly queue: string;
  readonly partition: string;
  readonly transactionId: string;
  /** Null if an earlier row of the partition is held. */
  readonly payload: string | null;
  readonly headers: string | null;
  readonly job: string | null;
}

/** The nonces of rows by id. An id alone may name another row after a restore or a failover of the database. */
export type RowSet = Readonly<Record<string, string>>;

/** One relay's access to an outbox. */
export class Store {
  readonly #database: Database;
  readonly #table: Table;
  readonly #holder: string;

  constructor(database: Database, table: Table, holder: string) {
    this.#database = database;
    this.#table = table;
    this.#holder = literal(holder);
  }

  /** Takes or renews the lease, and returns the outbox's key in the broker. Undefined while another relay has it. */
  async lease(): Promise<string | undefined> {
    // A database that was made from a template has the template's id.
    const [row] = await this.#run<{ key: string }>(`
      INSERT INTO ${this.#table.relay} AS r (holder, held_until)
      VALUES (${this.#holder}, now() + interval '${LEASE_SECONDS} s')
      ON CONFLICT (is_only) DO UPDATE SET holder = excluded.holder, held_until = excluded.held_until
      WHERE r.holder = excluded.holder OR r.held_until NOT BETWEEN now() AND now() + interval '1 min'
      RETURNING current_database() || '/' || outbox_id AS key`);
    return row?.key;
  }

  async endLease(): Promise<void> {
    await this.#run(
      `UPDATE ${this.#table.relay} SET held_until = '-infinity' WHERE holder = ${this.#holder}`,
    );
  }

  /** The oldest rows that are not held. It keeps no position, because a lower id may commit later. */
  read(count: number, exceptQueues: Iterable<string>): Promise<Row[]> {
    const except = `ARRAY[${Array.from(exceptQueues, literal).join()}]::text[]`;
    const { rows } = this.#table;
    return this.#run(`
      SELECT id::text, nonce::text, queue, partition, transaction_id AS "transactionId", headers::text, job::text,
        CASE WHEN ${this.#followsNone('is_held')} THEN payload::text END AS payload
      FROM (SELECT *, sum(bytes) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) - bytes AS bytes_before
        FROM ${rows} WHERE NOT is_held AND queue <> ALL (${except}) ORDER BY id LIMIT ${count}) r
      WHERE bytes_before < ${BATCH_BYTES} ORDER BY r.id`);
  }

  /** Returns how many of the rows were still there. Rejects if one stays, because it would be sent again. */
  async delete(set: RowSet): Promise<number> {
    const rows = `FROM ${this.#table.rows} WHERE ${isIn(set)}`;
    const count = await this.#count(`DELETE ${rows}`);
    if (count < Object.keys(set).length && (await this.#run(`SELECT 1 ${rows} LIMIT 1`)).length > 0)
      throw new Error(
        `a row security policy or a trigger keeps sent rows in ${this.#table.rows}: let the relay delete them`,
      );
    return count;
  }

  /** Takes rows out of the way of later reads. */
  async hold(set: RowSet): Promise<void> {
    await this.#run(`UPDATE ${this.#table.rows} SET is_held = true WHERE ${isIn(set)}`);
  }

  /** Holds a row until its next try. Returns how often it has been refused, or 0 if it is gone. */
  async refuse(set: RowSet, error: string): Promise<number> {
    const [row] = await this.#run<{ attempts: string }>(`
      UPDATE ${this.#table.rows} SET is_held = true, attempts = attempts + 1,
        error = ${literal(error.slice(0, ERROR_LENGTH_MAX))},
        retry_at = now() + least(2 ^ least(attempts, 10), ${RETRY_SECONDS_MAX}) * interval '1 s'
      WHERE ${isIn(set)} RETURNING attempts::text`);
    return Number(row?.attempts ?? 0);
  }

  /** Releases refused rows whose next try is due, and returns their number. */
  releaseDue(count: number): Promise<number> {
    return this.#release(
      `error IS NOT NULL AND coalesce(retry_at <= now(), true) ORDER BY retry_at LIMIT ${count}`,
    );
  }

  /** Releases the rows behind a refused row that has been sent or deleted. */
  releaseFollowers(): Promise<number> {
    return this.#release(`error IS NULL
      AND ${this.#followsNone('error IS NOT NULL')}
      ORDER BY queue, partition, id LIMIT ${RELEASED_ROWS_MAX}`);
  }

  /**
   * SQL for: no earlier row in the partition of `r` meets the condition. Only the partial index has this order. For
   * `NOT EXISTS`, the planner scans the primary key once one partition has most rows, which takes quadratic time.
   */
  #followsNone(condition: string): string {
    return `(SELECT queue = r.queue AND partition = r.partition AND id < r.id FROM ${this.#table.rows} other
      WHERE ${condition} AND (queue, partition) >= (r.queue, r.partition)
      ORDER BY queue, partition, id LIMIT 1) IS NOT TRUE`;
  }

  /** It passes over a row that an operator is editing. */
  #release(selection: string): Promise<number> {
    const { rows } = this.#table;
    return this.#count(`UPDATE ${rows} SET is_held = false
      WHERE id = ANY (ARRAY(SELECT id FROM ${rows} r WHERE is_held AND ${selection} FOR UPDATE SKIP LOCKED))`);
  }

  async #count(change: string): Promise<number> {
    const [row] = await this.#run<{ count: string }>(
      `WITH changed AS (${change} RETURNING 1) SELECT count(*)::text FROM changed`,
    );
    return Number(row!.count);
  }

  async #run<T>(statement: string): Promise<T[]> {
    // For several statements, `pg` gives a list of results.
    const results = [await this.#database.query(SETTINGS + statement)].flat();
    return results.at(-1)!.rows as T[];
  }
}

/** The set of these rows. */
export function setOf(rows: readonly Row[]): RowSet {
  return Object.fromEntries(rows.map(({ id, nonce }) => [id, nonce]));
}

function isIn(set: RowSet): string {
  const ids = literal(`{${Object.keys(set).join()}}`);
  return `id = ANY (${ids}::bigint[]) AND nonce::text = (${literal(JSON.stringify(set))}::jsonb ->> id::text)`;
}

/** A query of several statements cannot have parameters. */
function literal(text: string): string {
  return `E'${text.replaceAll('\0', ' ').replaceAll(/['\\]/g, '$&$&')}'`;
}
