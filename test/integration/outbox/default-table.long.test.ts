// Where writers, relays and the command line find a table that has no name.

import { Outbox } from '@queen-ts/client/outbox';
import type { Pool } from 'pg';
import { expect } from 'vitest';
import { usePostgres } from '../../support/postgres.ts';
import { outbox, startOutbox, test } from './fixture.ts';

const postgres = usePostgres();

/** In the application's schema, where earlier releases put the default table. */
const named = new Outbox({ table: 'queen_outbox' });

async function schemasOf(pool: Pool): Promise<string[]> {
  const sql = `SELECT schemaname FROM pg_tables WHERE tablename = 'queen_outbox' ORDER BY 1`;
  return (await pool.query(sql)).rows.map((it) => it.schemaname);
}

const INSTALLATIONS = [
  ['install()', (it) => outbox.install(it)],
  ['a migration', (it) => it.query(outbox.schema)],
] as const;

test.each(INSTALLATIONS)(
  "the rows outlast the application's schema after %s",
  async (_, install) => {
    const { pool, connect, relay, left, stored, errors } = await startOutbox(postgres, { install });
    await outbox.send(await connect(), 'q', 1, { partition: 'a' });
    await pool.query('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
    await relay();
    await left();
    expect([await schemasOf(pool), await stored(), errors]).toEqual([['queen_outbox'], [1], []]);
  },
);

test('a table that exists stays in use, and a running relay finds its replacement', async () => {
  const { pool, database, json, connect, relay, left, stored } = await startOutbox(postgres, {
    install: (it) => named.install(it),
  });
  const client = await connect();
  await named.send(client, 'q', 1, { partition: 'a' });
  await outbox.install(pool);
  await expect(pool.query(outbox.schema)).rejects.toThrow('already exists');
  await outbox.send(client, 'q', 2, { partition: 'a' });
  expect(await json(`outbox status --database ${database}`)).toMatchObject({ pending: 2 });
  await relay();
  await left();
  expect([await schemasOf(pool), await stored()]).toEqual([['public'], [1, 2]]);
  await pool.query('DROP TABLE queen_outbox; DROP TABLE queen_outbox_relay');
  await outbox.install(pool);
  await outbox.send(client, 'q', 3, { partition: 'a' });
  await left();
  expect([await schemasOf(pool), await stored()]).toEqual([['queen_outbox'], [1, 2, 3]]);
});

test('a table that appears later takes no rows away, and the relay reports it', async () => {
  const { pool, connect, relay, left, stored, errors } = await startOutbox(postgres);
  await named.install(pool);
  await outbox.send(await connect(), 'q', 1, { partition: 'a' });
  await relay();
  await left();
  expect([await stored(), errors]).toEqual([[1], [expect.stringContaining('public.queen_outbox')]]);
});

test.each(INSTALLATIONS)(
  'each schema of a database gets its own outbox from %s',
  async (_, install) => {
    const { pool, connect } = await startOutbox(postgres);
    const client = await connect();
    await client.query('CREATE SCHEMA "Stage"; BEGIN; SET LOCAL search_path = "Stage"');
    await install(client);
    await outbox.send(client, 'q', 1);
    expect(await outbox.status(client)).toMatchObject({ pending: 1 });
    await client.query('COMMIT');
    expect(await outbox.status(client)).toMatchObject({ pending: 0 });
    expect(await schemasOf(pool)).toEqual(['queen_outbox', 'queen_outbox_Stage']);
  },
);

test('a role that may not create the schema is told the cure', async () => {
  const { pool, connect } = await startOutbox(postgres, { install: async () => {} });
  const client = await connect();
  await client.query('CREATE ROLE modest; SET ROLE modest');
  const cure = 'CREATE SCHEMA "queen_outbox" AUTHORIZATION modest';
  await expect(outbox.install(client)).rejects.toThrow(cure);
  await pool.query(cure);
  await outbox.install(client);
  expect(await schemasOf(pool)).toEqual(['queen_outbox']);
});
