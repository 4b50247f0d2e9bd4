// A long snapshot, such as that of `pg_dump`, keeps deleted rows in the indexes, and a read from the lowest id passes
// over all of them. While that is slow, reads start at a floor: an id below which no row is ready or can still commit.

import { SYSTEM_TIMERS } from '../platform/time.ts';
import type { Session } from './session.ts';
import { literal } from './sql.ts';
import type { Table } from './table.ts';

/** The floor is used while a read from the lowest id takes the server longer than this. */
const SLOW_MS = 5;

/** That read is repeated with these pauses, and takes at most this share of the time. */
const CHECK = { pauseMs: 3000, share: 0.01 };

/** An id that was given out, and the transactions that may then have held a lower one. */
interface Mark {
  readonly id: bigint;
  readonly writers: readonly string[];
}

/** The floor of one connection. */
export class Floor {
  readonly #session: Session;
  readonly #table: Table;
  /** SQL for a text that changes when ids may be given out again: after a restart, a failover or `TRUNCATE`. */
  readonly #epochSql: string;
  #epoch = '';
  #isUsed = false;
  #checkAtMs = 0;
  #id = 0n;
  /** No row up to this id can still commit. */
  #settledId = 0n;
  #highestId = 0n;
  #mark: Mark | undefined;

  constructor(session: Session, table: Table) {
    this.#session = session;
    this.#table = table;
    this.#epochSql = `extract(epoch FROM pg_postmaster_start_time()) || '/' || pg_relation_filenode(${literal(table.rows)})`;
  }

  /** SQL for the floor, which is 0 unless `condition` holds in the snapshot of the statement. */
  sql(condition = 'true'): string {
    if (!this.#isUsed) return '0';
    const floor = `CASE WHEN ${this.#epochSql} = ${literal(this.#epoch)} AND ${condition} THEN ${this.#id} ELSE 0 END::bigint`;
    return `(SELECT ${floor})`;
  }

  /** Notes an id that was given out, for a role that may not read the sequence. */
  onRead(id: string): void {
    if (BigInt(id) > this.#highestId) this.#highestId = BigInt(id);
  }

  /** Call it when a held row has become ready. */
  lowerTo(id: string): void {
    if (BigInt(id) < this.#id) this.#id = BigInt(id);
  }

  /** Call it when another relay may have made rows ready. */
  reset(): void {
    this.#id = 0n;
  }

  /** Raises the floor as far as the open transactions allow. */
  async advance(): Promise<void> {
    if (SYSTEM_TIMERS.now() >= this.#checkAtMs) await this.#check();
    if (!this.#isUsed) return;
    const { rows } = this.#table;
    const ready = `FROM ${rows} WHERE NOT is_held AND id >= ${this.sql()}`;
    // In this order. A transaction locks the table before it takes an id, and unlocks it after its rows have become visible.
    const results = await this.#session.runAll([
      `SELECT ${this.#epochSql} AS epoch, coalesce(
          CASE WHEN has_sequence_privilege(sequence, 'SELECT, USAGE') THEN pg_sequence_last_value(sequence) END,
          (SELECT id ${ready} ORDER BY id DESC LIMIT 1), 0)::text AS id
        FROM (SELECT pg_get_serial_sequence(${literal(rows)}, 'id')::regclass::oid) AS s (sequence)`,
      `SELECT CASE WHEN pid IS NOT NULL THEN virtualtransaction END AS writer FROM pg_locks
        WHERE relation = ${literal(rows)}::regclass AND mode = 'RowExclusiveLock'
          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`,
      `SELECT (SELECT id ${ready} ORDER BY id LIMIT 1)::text AS first`,
    ]);
    const [[last], locks, [lowest]] = results as [
      [{ epoch: string; id: string }],
      { writer: string | null }[],
      [{ first: string | null }],
    ];
    if (last.epoch !== this.#epoch) this.#restart(last.epoch);
    this.onRead(last.id);
    const writers = locks.map(({ writer }) => writer);
    // A prepared transaction has lost the name under which it was noted.
    if (writers.every((it) => it !== null)) this.#settle(writers);
    this.#id = this.#settledId + 1n;
    if (lowest.first !== null) this.lowerTo(lowest.first);
  }

  #settle(writers: readonly string[]): void {
    if (this.#mark?.writers.some((it) => writers.includes(it))) return;
    this.#settledId = writers.length === 0 ? this.#highestId : (this.#mark?.id ?? 0n);
    this.#mark = { id: this.#highestId, writers };
  }

  #restart(epoch: string): void {
    this.#epoch = epoch;
    this.#id = this.#settledId = this.#highestId = 0n;
    this.#mark = undefined;
  }

  /** It also finds a row that was given a low id by hand. */
  async #check(): Promise<void> {
    const [row] = await this.#session.run<{ id: string | null; ms: string }>(`
      SELECT first.id::text, (1000 * extract(epoch FROM clock_timestamp() - statement_timestamp()))::text AS ms
      FROM (SELECT (SELECT id FROM ${this.#table.rows} WHERE NOT is_held ORDER BY id LIMIT 1) OFFSET 0) AS first (id)`);
    const { id, ms } = row!;
    this.#isUsed = Number(ms) > SLOW_MS;
    this.#checkAtMs = SYSTEM_TIMERS.now() + Math.max(CHECK.pauseMs, Number(ms) / CHECK.share);
    // The sequence may have been restarted, so what is known about ids no longer holds.
    if (id !== null && BigInt(id) < this.#id) this.#restart(this.#epoch);
  }
}
