// The relay's statements. None reads more rows when the backlog grows. A row is held while it waits for a retry, or
// behind a held row of its partition. Any other is ready.

import { Floor } from './floor.ts';
import type { Session } from './session.ts';
import { bytesOf, idArray, isEncodingError, literal, textOf, toAscii } from './sql.ts';
import type { Table } from './table.ts';

/** How long after its last renewal another relay takes over. */
export const LEASE_SECONDS = 5;

/** SQL that follows `held_until`. A lease that ends much later comes from a clock that has been set back since. */
export const LEASE_IS_VALID = `BETWEEN now() AND now() + interval '1 min'`;

/** It changes with every renewal, so a statement can tell that the lease has been this relay's since the last. */
const LEASE_STAMP = 'extract(epoch FROM held_until)::text';

const RETRY_SECONDS_MAX = 60;
const ERROR_LENGTH_MAX = 1000;

/** What one review visits and releases at most. */
const REVIEW = { partitions: 1000, rows: 10_000 };

/** A batch ends with the row that reaches this size. */
export const BATCH_BYTES = 4 << 20;

/** A ready row. Unless it comes with its content, its names are their stored bytes in hexadecimal, which every row has. */
export interface Candidate {
  readonly id: string;
  readonly nonce: string;
  readonly queue: string;
  readonly partition: string;
  readonly bytes: string;
  /** Whether an earlier row of the partition is held. */
  readonly isBlocked: boolean;
  /** A text of the query that chose it. */
  readonly note?: string;
}

/** All values are text, so that no number is rounded. `payload`, `headers` and `job` are JSON. */
export interface Row {
  readonly id: string;
  readonly nonce: string;
  readonly queue: string;
  readonly partition: string;
  readonly transactionId: string;
  readonly payload: string;
  readonly headers: string | null;
  readonly job: string | null;
  /** The ids of the rows whose jobs this one depends on, with commas. Null if the table has none. */
  readonly dependencies: string | null;
}

/** The nonces of rows by id. An id alone may name another row after a restore or a failover of the database. */
export type RowSet = Readonly<Record<string, string>>;

/** The first held row of a partition. */
interface HeldRow {
  readonly id: string;
  readonly queue: string;
  readonly partition: string;
  /** `due`: a refused row whose next try has come. `free`: the refused row before it has been sent or deleted. */
  readonly state: 'due' | 'free' | null;
  readonly attempts: string;
}

/** One connection's access to an outbox. */
export class Store {
  readonly table: Table;
  readonly floor: Floor;
  readonly #session: Session;
  readonly #holder: string;
  #stamp = '';
  /** Where the next review goes on. */
  #reviewed: HeldRow | undefined;

  /** `holder` is in ASCII. */
  constructor(session: Session, table: Table, holder: string) {
    this.#session = session;
    this.table = table;
    this.#holder = literal(holder);
    this.floor = new Floor(session, table);
  }

  /** SQL for an id below which no row is ready. Another relay may release rows, so it holds only under the lease. */
  get floorSql(): string {
    return this.floor.sql(`EXISTS (${this.#ownLease})`);
  }

  get #ownLease(): string {
    return `SELECT FROM ${this.table.relay} WHERE holder = ${this.#holder} AND ${LEASE_STAMP} = ${literal(this.#stamp)}`;
  }

  /** Takes or renews the lease, and returns the outbox's key in the broker. Undefined while another relay has it. */
  async lease(): Promise<string | undefined> {
    // A database that was made from a template has the template's id.
    const [row] = await this.#session.run<{
      key: string;
      stamp: string;
      renewed: string | null;
    }>(`
      INSERT INTO ${this.table.relay} AS r (holder, held_until)
      VALUES (${this.#holder}, now() + interval '${LEASE_SECONDS} s')
      ON CONFLICT (is_only) DO UPDATE SET holder = excluded.holder, held_until = excluded.held_until
      WHERE r.holder = excluded.holder OR r.held_until NOT ${LEASE_IS_VALID}
      RETURNING current_database() || '/' || outbox_id AS key, ${LEASE_STAMP} AS stamp,
        (EXISTS (${this.#ownLease}))::text AS renewed`);
    if (row === undefined) return undefined;
    if (row.renewed !== 'true') this.floor.reset();
    this.#stamp = row.stamp;
    return row.key;
  }

  /** Names the server, the database and the table. A streaming replica has the same place, and a restored dump another. */
  async place(): Promise<string> {
    const mayRead = `SELECT WHERE has_function_privilege('pg_control_system()', 'EXECUTE')`;
    const isKnown = (await this.#session.run(mayRead)).length > 0;
    const server = isKnown ? '(pg_control_system()).system_identifier' : '0';
    const [row] = await this.#session.run<{ place: string }>(`
      SELECT concat_ws('-', ${server}, oid, ${literal(this.table.relay)}::regclass::oid) AS place
      FROM pg_database WHERE datname = current_database()`);
    return row!.place;
  }

  async endLease(): Promise<void> {
    await this.#session.run(
      `UPDATE ${this.table.relay} SET held_until = '-infinity' WHERE holder = ${this.#holder}`,
    );
  }

  /** The oldest ready rows, with their content if all can be read. It keeps no position, because a lower id may commit later. */
  async oldest(count: number): Promise<readonly (Candidate | (Candidate & Row))[]> {
    const query = `SELECT * FROM (
        SELECT id, nonce, bytes, queue, partition, transaction_id, payload, headers, job,
          sum(bytes) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) - bytes AS bytes_before
        FROM ${this.table.rows} WHERE NOT is_held AND id >= ${this.floorSql} ORDER BY id LIMIT ${count}) oldest
      WHERE bytes_before < ${BATCH_BYTES}`;
    const rows = await this.#choose(query, this.#content, (name) => name).catch(
      (error: unknown) => {
        if (!isEncodingError(error)) throw error;
        return this.#choose(query, [], bytesOf);
      },
    );
    if (rows.length > 0) this.floor.onRead(rows.at(-1)!.id);
    return rows;
  }

  /** The rows that a query chooses, with its column `note`. */
  candidates(query: string): Promise<Candidate[]> {
    return this.#choose(query, ['note'], bytesOf);
  }

  /** Those of the rows that are still there, by id. Rejects with an encoding error if one has no form in UTF-8. */
  load(set: RowSet): Promise<Row[]> {
    return this.#session
      .run(`SELECT id::text, nonce::text, queue, partition, ${this.#content.join()}
      FROM ${this.table.rows} r WHERE ${isIn(set)} ORDER BY r.id`);
  }

  /** The further columns of a {@link Row}, for the row `r`. */
  get #content(): string[] {
    const dependency = `SELECT min(id + 0) FROM ${this.table.rows} other WHERE job IS NOT NULL AND job ->> 'id' = needed`;
    const dependencies = `CASE WHEN jsonb_typeof(job -> 'dependsOn') = 'array' THEN (
      SELECT string_agg((${dependency})::text, ',') FROM jsonb_array_elements_text(r.job -> 'dependsOn') needed) END`;
    const texts = ['payload::text', 'headers::text', 'job::text'];
    return ['transaction_id AS "transactionId"', ...texts, `${dependencies} AS dependencies`];
  }

  /** Runs a query, and keeps its order. The same snapshot tells where the held rows of its partitions begin. */
  async #choose(
    query: string,
    columns: readonly string[],
    shown: (name: string) => string,
  ): Promise<Candidate[]> {
    const names = `${shown('queue')} AS queue, ${shown('partition')} AS partition`;
    const own = ['nonce::text', 'bytes::text', ...columns];
    const anyHeld = `SELECT id FROM ${this.table.rows} WHERE is_held ORDER BY queue, partition, id LIMIT 1`;
    const rows = await this.#session.run<
      Candidate & { isBlocked: boolean }
    >(`WITH chosen AS MATERIALIZED (${query})
      SELECT id::text, ${names}, ${own.join()} FROM chosen r
      UNION ALL SELECT first.id::text, ${names}, ${own.map(() => 'NULL').join()}
      FROM (SELECT DISTINCT queue, partition FROM chosen) r, LATERAL (${this.#firstOfPartition('is_held')}) first
      WHERE (${anyHeld}) IS NOT NULL`);
    const chosen = rows.filter(({ nonce }) => nonce !== null);
    const firsts = rows.filter(({ nonce }) => nonce === null);
    const held = new Map(firsts.map((it) => [addressOf(it), BigInt(it.id)]));
    for (const row of chosen)
      row.isBlocked = held.size > 0 && (held.get(addressOf(row)) ?? Infinity) < BigInt(row.id);
    return chosen;
  }

  /** Returns how many of the rows were still there. Rejects if one stays, because it would be sent again. */
  async delete(set: RowSet): Promise<number> {
    const rows = `FROM ${this.table.rows} WHERE ${isIn(set)}`;
    const [row] = await this.#session.run<{ count: string }>(
      `WITH deleted AS (DELETE ${rows} RETURNING 1) SELECT count(*)::text FROM deleted`,
    );
    const count = Number(row!.count);
    if (
      count < Object.keys(set).length &&
      (await this.#session.run(`SELECT 1 ${rows} LIMIT 1`)).length > 0
    )
      throw new Error(
        `a row security policy or a trigger keeps sent rows in ${this.table.rows}: let the relay delete them`,
      );
    return count;
  }

  /** Takes rows out of the way of later reads. */
  async hold(set: RowSet): Promise<void> {
    await this.#session.run(`UPDATE ${this.table.rows} SET is_held = true WHERE ${isIn(set)}`);
  }

  /** Holds a row until its next try. Returns how often it has been refused, or 0 if it is gone. */
  async refuse(set: RowSet, error: string): Promise<number> {
    const store = (text: string): Promise<{ attempts: string }[]> =>
      this.#session.run(`
        UPDATE ${this.table.rows} SET is_held = true, attempts = attempts + 1, error = ${literal(text)},
          retry_at = now() + least(2 ^ least(attempts, 10), ${RETRY_SECONDS_MAX}) * interval '1 s'
        WHERE ${isIn(set)} RETURNING attempts::text`);
    const text = error.slice(0, ERROR_LENGTH_MAX);
    const [row] = await store(text).catch((cause: unknown) => {
      if (!isEncodingError(cause)) throw cause;
      return store(toAscii(text));
    });
    return Number(row?.attempts ?? 0);
  }

  /**
   * Visits the next partitions that have held rows. It releases up to `dueMax` refused rows whose next try has come,
   * and the rows behind those that have been sent or deleted. Returns the number of each.
   */
  async review(dueMax: number): Promise<{ readonly due: number; readonly followers: number }> {
    const heads = await this.#nextHeld();
    const free = heads.filter(({ state }) => state === 'free').map(({ id }) => id);
    const due = heads
      .filter(({ state }) => state === 'due')
      .toSorted((a, b) => Number(a.attempts) - Number(b.attempts))
      .slice(0, dueMax)
      .map(({ id }) => id);
    if (free.length + due.length === 0) return { due: 0, followers: 0 };
    const { rows } = this.table;
    const followers = `SELECT next.id FROM ${rows} head, LATERAL (
        SELECT id, queue, partition, error FROM ${rows} WHERE is_held AND (queue, partition) >= (head.queue, head.partition)
        ORDER BY queue, partition, id LIMIT ${Math.ceil(REVIEW.rows / Math.max(1, free.length))}) next
      WHERE head.id = ANY (${idArray(free)}) AND (next.queue, next.partition) = (head.queue, head.partition) AND next.error IS NULL`;
    // It passes over a row that an operator is editing. If it arrives late, it must not release rows below a newer floor.
    const [row] = await this.#session.run<{ count: string; first: string | null }>(`
      WITH released AS (UPDATE ${rows} SET is_held = false
        WHERE EXISTS (${this.#ownLease} FOR SHARE) AND id = ANY (ARRAY(
          SELECT id FROM ${rows} WHERE id = ANY (${idArray(due)} || ARRAY(${followers})) FOR UPDATE SKIP LOCKED))
        RETURNING id, error)
      SELECT (count(*) - count(error))::text AS count, min(id)::text AS first FROM released`);
    if (row!.first !== null) this.floor.lowerTo(row!.first);
    return { due: due.length, followers: Number(row!.count) };
  }

  async #nextHeld(): Promise<HeldRow[]> {
    const after = (queue: string, partition: string): string => `
      SELECT id, queue, partition, error IS NOT NULL AS is_refused, retry_at, attempts FROM ${this.table.rows}
      WHERE is_held AND (queue, partition) > (${queue}, ${partition}) ORDER BY queue, partition, id LIMIT 1`;
    const { queue = '', partition = '' } = this.#reviewed ?? {};
    const heads = await this.#session.run<HeldRow>(`
      WITH RECURSIVE heads AS ((${after(textOf(queue), textOf(partition))})
        UNION ALL SELECT next.* FROM heads, LATERAL (${after('heads.queue', 'heads.partition')}) next)
      SELECT id::text, ${bytesOf('queue')} AS queue, ${bytesOf('partition')} AS partition, attempts::text,
        CASE WHEN is_refused THEN CASE WHEN coalesce(retry_at <= now(), true) THEN 'due' END
          WHEN ((${this.#firstOfPartition('error IS NOT NULL')}) < id) IS NOT TRUE THEN 'free' END AS state
      FROM heads r LIMIT ${REVIEW.partitions}`);
    this.#reviewed = heads.length < REVIEW.partitions ? undefined : heads.at(-1);
    return heads;
  }

  /**
   * SQL for the first row in the partition of `r` that meets the condition. Only the partial index has this order.
   * With an equality, the planner scans the primary key once one partition has most rows.
   */
  #firstOfPartition(condition: string): string {
    return `SELECT id FROM ${this.table.rows} other
      WHERE ${condition} AND queue = r.queue AND partition BETWEEN r.partition AND r.partition ORDER BY partition, id LIMIT 1`;
  }
}

/** Equal for the rows of one partition. */
export function addressOf({ queue, partition }: Candidate | Row): string {
  return `${queue}\0${partition}`;
}

/** The set of these rows. */
export function setOf(rows: readonly { readonly id: string; readonly nonce: string }[]): RowSet {
  return Object.fromEntries(rows.map(({ id, nonce }) => [id, nonce]));
}

function isIn(set: RowSet): string {
  return `id = ANY (${idArray(Object.keys(set))}) AND nonce::text = (${literal(JSON.stringify(set))}::jsonb ->> id::text)`;
}
