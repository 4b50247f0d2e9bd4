// What the API and the worker share.

import pg from 'pg';
import { Queen, task } from 'queen-ts';

const { DATABASE_URL, QUEEN_URL = 'http://localhost:6632', QUEEN_TOKEN } = process.env;
if (!DATABASE_URL) throw new Error('set DATABASE_URL to a PostgreSQL database');

export const database = new pg.Pool({ connectionString: DATABASE_URL }).on('error', console.error);
database.on('connect', (db) => db.on('error', () => {})); // its next query reports a lost connection

export const urls = QUEEN_URL.split(',');
export const hasAuthentication = QUEEN_TOKEN !== undefined;
export const queen = new Queen({ urls, bearerToken: QUEEN_TOKEN });

interface Version {
  readonly id: string;
  readonly document: string;
  readonly pages: readonly string[];
}

/** worker.ts has its code. The versions of a document are converted in order. */
export const convert = task<Version, { pages: number }>('documents', {
  partition: ({ document }) => document,
});

/** worker.py has its code. A child's partition starts with that of its parent, so the pool finds the customer. */
export const page = task<string, string>('pages');
