// Chooses the rows that go ahead of a backlog, so that a burst holds up no other queue, key or partition. Every read
// starts at the first ready row of a partition, so any union of reads keeps each partition's order.

import type { Session } from './session.ts';
import { bytesOf, textOf } from './sql.ts';
import type { Candidate, Store } from './store.ts';

/** What one turn visits and reads at most. Queues share the partitions and the rows equally. */
const TURN = { queues: 32, partitions: 128, rows: 1000 };

/** A turn also visits the partitions of the newest rows, which a burst over many partitions would hide for a whole round. */
const NEWEST = { rows: 32, readOfEach: 4 };

/** The queues whose place is remembered. */
const CURSORS_MAX = 10_000;

const [QUEUE, PARTITION] = ['queue COLLATE "C"', 'partition COLLATE "C"'];

/** SQL for the lowest name after the partition `name`, and after its key, which ends at the first "/". */
const STEPS = [
  (name: string) => `${name} || chr(1)`,
  (name: string) =>
    `CASE strpos(${name}, '/') WHEN 0 THEN ${name} || chr(1) ELSE split_part(${name}, '/', 1) || '0' END`,
] as const;

/** Goes round the queues. In each it goes round the partitions and the keys, in alternate turns. */
export class Turns {
  readonly #session: Session;
  readonly #store: Store;
  #count = 0;
  #lastQueue = '';
  /** The name at which each queue goes on, for each of {@link STEPS}. All names are in hexadecimal. */
  readonly #cursors = STEPS.map(() => new Map<string, string>());

  constructor(session: Session, store: Store) {
    this.#session = session;
    this.#store = store;
  }

  /** The rows of the next turn, in an order in which any first part is fair and keeps each partition's order. */
  async next(): Promise<Candidate[]> {
    const kind = (this.#count += 1) % STEPS.length;
    const [queues, cursors] = [await this.#nextQueues(), this.#cursors[kind]!];
    if (queues.length === 0) return [];
    const share = Math.ceil(TURN.partitions / queues.length);
    const rows = await this.#store.candidates(this.#visitsSql(queues, kind, share));
    // A row's place in its read, that read's place in its queue, and the name after it unless it was one of the newest.
    const visits = rows.map((row) => {
      const [depth, place, next] = row.note!.split(' ');
      return { row, depth: Number(depth), place: Number(place), next };
    });
    for (const queue of queues) cursors.delete(queue);
    for (const { row, place, next } of visits)
      if (next !== undefined && place === share) cursors.set(row.queue, next);
    for (const queue of cursors.keys()) if (cursors.size > CURSORS_MAX) cursors.delete(queue);
    visits.sort((a, b) => a.depth - b.depth || a.place - b.place);
    return [...new Map(visits.map(({ row }) => [row.id, row])).values()].slice(0, TURN.rows);
  }

  get #ready(): string {
    return `${this.#store.table.rows} WHERE NOT is_held AND id >= ${this.#store.floorSql}`;
  }

  async #nextQueues(): Promise<string[]> {
    const after = (name: string): string =>
      `SELECT queue FROM ${this.#ready} AND ${QUEUE} > ${name} ORDER BY ${QUEUE}, ${PARTITION}, id LIMIT 1`;
    const rows = await this.#session.run<{ queue: string }>(`
      WITH RECURSIVE queues AS ((${after(`(SELECT ${textOf(this.#lastQueue)})`)})
        UNION ALL SELECT next.* FROM queues, LATERAL (${after('queues.queue')}) next)
      SELECT ${bytesOf('queue')} AS queue FROM queues LIMIT ${TURN.queues}`);
    this.#lastQueue = rows.length < TURN.queues ? '' : rows.at(-1)!.queue;
    return rows.map(({ queue }) => queue);
  }

  #visitsSql(queues: readonly string[], kind: number, share: number): string {
    const [{ floorSql }, step] = [this.#store, STEPS[kind]!];
    const starts = queues.map(
      (it) => `(${textOf(it)}, ${textOf(this.#cursors[kind]!.get(it) ?? '')})`,
    );
    const from = (queue: string, partition: string): string =>
      `${this.#ready} AND ${QUEUE} = ${queue} AND (${PARTITION}, id) >= (${partition}, ${floorSql})`;
    const first = (partition: string): string =>
      `SELECT partition FROM ${from('start.queue', partition)} ORDER BY ${PARTITION}, id LIMIT 1`;
    const newest = `SELECT queue, partition FROM ${this.#ready} ORDER BY id DESC LIMIT ${NEWEST.rows}`;
    return `WITH heads (queue, partition, place, size, next) AS (
        SELECT start.queue, head.* FROM (VALUES ${starts.join()}) start (queue, partition), LATERAL (
          WITH RECURSIVE found AS ((${first('start.partition')})
            UNION ALL SELECT next.* FROM found, LATERAL (${first(step('found.partition'))}) next)
          SELECT partition, row_number() OVER (), ${Math.floor(TURN.rows / queues.length)} / count(*) OVER (), ${step('partition')}
          FROM (TABLE found LIMIT ${share}) some_found) head
        UNION ALL SELECT queue, partition, row_number() OVER (), ${NEWEST.readOfEach}, NULL
        FROM (SELECT DISTINCT * FROM (${newest}) last) newest)
      SELECT id, nonce, bytes, r.queue, r.partition, concat_ws(' ', depth, place, ${bytesOf('next')}) AS note FROM heads, LATERAL (
        SELECT *, row_number() OVER () AS depth FROM (
          SELECT id, nonce, bytes, queue, partition FROM ${from('heads.queue', 'heads.partition')}
            AND ${PARTITION} < coalesce(heads.next, ${STEPS[0]('heads.partition')})
          ORDER BY ${PARTITION}, id LIMIT heads.size) part) r`;
  }
}
