// Opens a connection with `pg`. That is an optional peer dependency, so it is loaded only here.

import { messageOf } from '../errors.ts';
import { candidatesOf } from './url.ts';

/** Without these, a database that vanishes would hold its caller for ever. The caller's settings win. */
const DEFAULTS = {
  fallback_application_name: 'queen-ts outbox',
  connectionTimeoutMillis: 10_000,
  query_timeout: 60_000,
  keepAlive: true,
};

const NO_TLS = /does not support SSL/;
const BAD_CERTIFICATE = /certificate/;

/** What the outbox uses of a `pg.Client`. */
export interface PostgresClient {
  query(text: string, values?: unknown[]): Promise<{ readonly rows: unknown[] }>;
  connect(): Promise<unknown>;
  end(): Promise<void>;
  on(event: 'error' | 'notification', listener: () => void): unknown;
}

interface Driver {
  readonly default: { readonly Client: new (config: object) => PostgresClient };
}

/** Connects to the first host of a database that takes writes. */
export class Connector {
  readonly #database: string | object;
  /** Where the search starts: after the host that it found last, since a new connection follows a failure. */
  #firstHost = 0;

  /** `database` is a URL, or the options of a `pg.Client`. */
  constructor(database: string | object) {
    this.#database = database;
  }

  /** `defaults` are options of a `pg.Client`, over which those of the database win. */
  async connect(defaults: object = {}): Promise<PostgresClient> {
    const database = this.#database;
    const hosts = typeof database === 'string' ? await candidatesOf(database) : [[database]];
    if (hosts.length === 1) return connectToHost(hosts[0]!, defaults);
    const failures: string[] = [];
    for (let i = 0; i < hosts.length; i += 1) {
      const position = (this.#firstHost + i) % hosts.length;
      try {
        const client = await writable(await connectToHost(hosts[position]!, defaults));
        this.#firstHost = position + 1;
        return client;
      } catch (error) {
        failures.push(`host ${position + 1}: ${messageOf(error)}`);
      }
    }
    throw new Error(`no host of the URL takes writes (${failures.toSorted().join('; ')})`);
  }
}

/** Runs `use` with a connection that it closes afterwards. */
export async function withConnection<T>(
  database: string | object,
  use: (it: PostgresClient) => PromiseLike<T>,
  defaults?: object,
): Promise<T> {
  const client = await new Connector(database).connect(defaults);
  try {
    return await use(client);
  } finally {
    await client.end();
  }
}

/** Tries the second choice, with TLS or without, if the server has turned the first down. */
async function connectToHost(
  [first, second]: readonly object[],
  defaults: object,
): Promise<PostgresClient> {
  try {
    return await open(first!, defaults);
  } catch (error) {
    const isUnreachable =
      /^E[A-Z_]+$/.test((error as { code?: string }).code ?? '') && 'syscall' in (error as object);
    if (second === undefined || isUnreachable || /timeout/.test(messageOf(error))) throw error;
    return open(second, defaults).catch((other: unknown) => {
      throw NO_TLS.test(messageOf(error)) ? other : error;
    });
  }
}

async function open(config: object, defaults: object): Promise<PostgresClient> {
  const { Client } = (await loadDriver()).default;
  // In `pool.options`, the password is not enumerable.
  const client = new Client(
    Object.defineProperties({ ...DEFAULTS, ...defaults }, Object.getOwnPropertyDescriptors(config)),
  );
  // The next query reports a lost connection. Without a listener, it would end the process.
  client.on('error', () => {});
  try {
    await client.connect();
  } catch (error) {
    void client.end();
    const [{ tlsHint }, message] = [config as { tlsHint?: string }, messageOf(error)];
    const isOfTls = NO_TLS.test(message) || BAD_CERTIFICATE.test(message);
    throw tlsHint && isOfTls ? new Error(`${message}; ${tlsHint}`, { cause: error }) : error;
  }
  return client;
}

async function writable(client: PostgresClient): Promise<PostgresClient> {
  try {
    const text = `SELECT WHERE current_setting('transaction_read_only') = 'off'`;
    const { rows } = await client.query({ text, query_timeout: 3000 } as never);
    if (rows.length === 0) throw new Error('it is read-only');
    return client;
  } catch (error) {
    void client.end();
    throw error;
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
