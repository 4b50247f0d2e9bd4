// What the API and the worker share.

import pg from 'pg';
import { Queen } from 'queen-ts';

const { DATABASE_URL, QUEEN_URL = 'http://localhost:6632', QUEEN_TOKEN } = process.env;
if (!DATABASE_URL) throw new Error('set DATABASE_URL to a PostgreSQL database');

export const database = new pg.Pool({ connectionString: DATABASE_URL }).on('error', console.error);
database.on('connect', (db) => db.on('error', () => {})); // its next query reports a lost connection

export const urls = QUEEN_URL.split(',');
export const hasAuthentication = QUEEN_TOKEN !== undefined;
export const queen = new Queen({ urls, bearerToken: QUEEN_TOKEN });

export interface Version {
  readonly id: string;
  readonly pages: readonly string[];
}
