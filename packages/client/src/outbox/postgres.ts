// Opens a connection with `pg`. That is an optional peer dependency, so it is loaded only here.

import { messageOf } from '../errors.ts';
import { logIn } from './login.ts';
import type { LoginClient } from './login.ts';
import { candidatesOf } from './url.ts';
import type { Candidate } from './url.ts';

/** Without these, a database that vanishes would hold its caller for ever. */
const LIMITS = { connectMs: 10_000, queryMs: 60_000 };

/** The caller's settings win. */
const DEFAULTS = {
  fallback_application_name: 'queen-ts outbox',
  keepAlive: true,
};

/** In a pipeline, `end()` would wait for a silent connection. The application's parsers would change the rows. */
const FORCED = { pipeline: false, types: undefined };

const NO_TLS = /does not support SSL/;
const BAD_CERTIFICATE = /certificate/;

/** What the outbox uses of a `pg.Client`. */
export interface PostgresClient extends LoginClient {
  /** The server's process, as the server or a proxy has named it. */
  readonly processID: number;
  readonly connectionParameters: { query_timeout: number };
  query(text: string, values?: unknown[]): Promise<{ readonly rows: unknown[] }>;
  end(): Promise<void>;
  on(event: 'error' | 'notification', listener: () => void): unknown;
}

/** Limits of a connection, in milliseconds. */
interface Limits {
  /** That of the database's options wins. */
  readonly connectMs?: number;
  /** For one statement, or 0 for none. It replaces a limit that is meant for the application. */
  readonly queryMs?: number;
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

  async connect(limits: Limits = {}): Promise<PostgresClient> {
    const hosts = await candidatesOf(this.#database);
    if (hosts.length === 1) return connectToHost(hosts[0]!, limits);
    const failures: string[] = [];
    for (let i = 0; i < hosts.length; i += 1) {
      const position = (this.#firstHost + i) % hosts.length;
      try {
        const client = await writable(await connectToHost(hosts[position]!, limits));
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
  limits?: Limits,
): Promise<T> {
  const client = await new Connector(database).connect(limits);
  try {
    return await use(client);
  } finally {
    await client.end();
  }
}

/** Whether a pooler shares the server's session of `client` with other clients, or changes it between transactions. */
export async function isShared(
  client: PostgresClient,
  database: string | object,
): Promise<boolean> {
  const processOf = async (it: PostgresClient): Promise<number> =>
    Number(((await it.query('SELECT pg_backend_pid()::text AS id')).rows[0] as { id: string }).id);
  const own = await processOf(client);
  if (own === client.processID) return false;
  // A proxy is in between. One that pools hands out the session that was used last, or each in turn.
  return withConnection(database, async (other) => {
    for (const it of [client, other, client, other, other, client])
      if (((await processOf(it)) === own) !== (it === client)) return true;
    return false;
  });
}

/** Tries the second choice, with TLS or without, if the server has turned the first down. */
async function connectToHost(
  [first, second]: readonly Candidate[],
  limits: Limits,
): Promise<PostgresClient> {
  try {
    return await open(first!, limits);
  } catch (error) {
    const isUnreachable =
      /^E[A-Z_]+$/.test((error as { code?: string }).code ?? '') && 'syscall' in (error as object);
    if (second === undefined || isUnreachable || /timeout/.test(messageOf(error))) throw error;
    return open(second, limits).catch((other: unknown) => {
      throw NO_TLS.test(messageOf(error)) ? other : error;
    });
  }
}

async function open(config: Candidate, limits: Limits): Promise<PostgresClient> {
  const { Client } = (await loadDriver()).default;
  const { connectMs, queryMs } = { ...LIMITS, ...limits };
  // In `pool.options`, the password is not enumerable.
  const client = new Client(
    Object.defineProperties(
      { ...DEFAULTS, connectionTimeoutMillis: connectMs },
      { ...Object.getOwnPropertyDescriptors(config), ...Object.getOwnPropertyDescriptors(FORCED) },
    ),
  );
  // As an option, it would lose against a `connectionString` and against `pg.defaults`.
  client.connectionParameters.query_timeout = queryMs;
  // The next query reports a lost connection. Without a listener, it would end the process.
  client.on('error', () => {});
  try {
    await (config.login === undefined ? client.connect() : logIn(client, config.login));
  } catch (error) {
    void client.end();
    const [{ tlsHint }, message] = [config, messageOf(error)];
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
