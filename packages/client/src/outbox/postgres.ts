// Opens a connection with `pg`. That is an optional peer dependency, so it is loaded only here.

import type { Database } from './table.ts';

/** Without these, a database that vanishes would hold a relay for ever. The caller's settings win. */
const DEFAULTS = {
  fallback_application_name: 'queen-ts outbox',
  connectionTimeoutMillis: 10_000,
  query_timeout: 60_000,
  keepAlive: true,
};

/** What the outbox uses of a `pg.Client`. */
export interface PostgresClient extends Database {
  connect(): Promise<unknown>;
  end(): Promise<void>;
  on(event: 'error' | 'notification', listener: () => void): unknown;
}

interface Driver {
  readonly default: { readonly Client: new (config: object) => PostgresClient };
}

/** `database` is a URL, or the options of a `pg.Client`. */
export async function connectPostgres(database: string | object): Promise<PostgresClient> {
  const { Client } = (await loadDriver()).default;
  const config = typeof database === 'string' ? { connectionString: database } : database;
  // In `pool.options`, the password is not enumerable.
  const client = new Client(
    Object.defineProperties({ ...DEFAULTS }, Object.getOwnPropertyDescriptors(config)),
  );
  // The next query reports a lost connection. Without a listener, it would end the process.
  client.on('error', () => {});
  try {
    await client.connect();
  } catch (error) {
    void client.end();
    throw error;
  }
  return client;
}

/** Runs `use` with a database, or with a connection to a URL that it closes afterwards. */
export async function withDatabase<T>(
  database: Database | string,
  use: (it: Database) => PromiseLike<T>,
): Promise<T> {
  if (typeof database !== 'string') return use(database);
  const client = await connectPostgres(database);
  try {
    return await use(client);
  } finally {
    await client.end();
  }
}

async function loadDriver(): Promise<Driver> {
  try {
    // The cast keeps the compiler from needing the package.
    return (await import('pg' as string)) as Driver;
  } catch (cause) {
    throw new Error('the outbox needs the package pg beside queen-ts: run "npm install pg"', {
      cause,
    });
  }
}
