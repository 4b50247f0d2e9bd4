// An outbox in a new database, and a test broker. The queue `q` has no deduplication, so every repeat would show.

import type { Postgres } from '@queen-ts/bench/postgres';
import { Queen } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import { Pool } from 'pg';
import { onTestFinished, test as anyTest } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { USES_POSTGRES } from '../../support/postgres.ts';
import { startCli } from '../cli/fixture.ts';

export const test = anyTest.runIf(USES_POSTGRES);
export const outbox = new Outbox();
export const range = (count: number) => Array.from({ length: count }, (_, i) => i);

/** Decides what becomes of a request that carries messages. */
type Intercept = (forward: () => Promise<Response>) => Promise<Response>;

/** The payloads in a partition of `q`. */
export async function storedIn(queen: Queen, partition: string) {
  const reader = queen.queue('q').partition(partition).group(crypto.randomUUID());
  return (await reader.batch(10_000).wait(false).pop()).map(({ data }) => data);
}

/** `install` replaces the installation of the tables, and `table` is where that puts the rows. */
export async function startOutbox(
  postgres: () => Promise<Postgres>,
  {
    env = {},
    encoding = 'UTF8',
    table = 'queen_outbox.queen_outbox',
    install = (pool: Pool): Promise<unknown> => outbox.install(pool),
  } = {},
) {
  const database = await (await postgres()).database(encoding);
  const pool = new Pool({ connectionString: database }).on('error', () => {});
  onTestFinished(() => pool.end());
  const cli = await startCli(env);
  await cli.queen.queue('q').config({ dedupWindowSeconds: 0 }).create();
  await install(pool);
  const errors: string[] = [];
  const logger = { info() {}, warn() {}, error: (text: string) => errors.push(text) };
  /** The bodies of the relays' requests that carry messages. */
  const requests: string[] = [];
  const relay = (
    intercept: Intercept = (forward) => forward(),
    { of = outbox, ...options }: Record<string, unknown> & { of?: Outbox } = {},
  ) => {
    const fetch = (url, init) => {
      const forward = async () => cli.broker.fetch(url, { ...init, signal: undefined });
      if (!init.body?.includes('"payload"')) return forward();
      requests.push(init.body);
      return intercept(forward);
    };
    const queen = new Queen({
      url: 'http://127.0.0.1',
      fetch,
      logger,
      retryDelayMillis: 1,
      handleSignals: false,
    });
    onTestFinished(() => queen.close());
    return of.relay({ queen, database: pool.options, ...options });
  };
  const connect = async () => {
    const client = await pool.connect();
    onTestFinished(() => client.release());
    return client;
  };
  const add = (partition: string, ...payloads: unknown[]) =>
    pool.query(
      `INSERT INTO ${table} (queue, partition, payload) SELECT 'q', $1, json_array_elements($2)`,
      [partition, JSON.stringify(payloads)],
    );
  const left = (count = 0) =>
    eventually(`${count} rows`, async () => (await outbox.status(pool)).pending === count, 30_000);
  const stored = (partition = 'a') => storedIn(cli.queen, partition);
  return { ...cli, database, pool, errors, requests, relay, connect, add, left, stored };
}
