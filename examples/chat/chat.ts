// What the web server and the workers share. PostgreSQL has the turns, and the queue `chat` tells browsers of changes.

import pg from 'pg';
import { Queen } from 'queen-ts';
import { Outbox } from 'queen-ts/outbox';

const connectionString = process.env['DATABASE_URL'];
if (!connectionString) throw new Error('set DATABASE_URL to a PostgreSQL database');

export const pool = new pg.Pool({ connectionString }).on('error', console.error);
pool.on('connect', (db) => db.on('error', () => {})); // its next query reports a lost connection
export const queen = new Queen(process.env['QUEEN_URL'] ?? 'http://localhost:6632');
export const outbox = new Outbox();

/** Commits a change of turns together with its events. */
export async function change(write: (db: pg.PoolClient) => Promise<pg.QueryResult>): Promise<void> {
  const db = await pool.connect();
  try {
    await db.query('BEGIN');
    for (const turn of (await write(db)).rows)
      await outbox.send(db, 'chat', turn, { partition: turn.chat });
    await db.query('COMMIT');
    db.release();
  } catch (error) {
    db.release(true); // closes the connection, which rolls back
    throw error;
  }
}

/** Only the first end of a turn counts, so a job may run twice. */
export function endTurn(id: string, state: string, answer = ''): Promise<void> {
  const sql = `UPDATE turns SET state = $2, answer = $3 WHERE id = $1 AND state = 'open' RETURNING *`;
  return change((db) => db.query(sql, [id, state, answer]));
}
