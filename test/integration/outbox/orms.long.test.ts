// The outbox in the transactions of real ORMs. They are installed into the user's cache at the first run.

import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { installed } from '@queen-ts/bench/downloads';
import { findProgram } from '@queen-ts/bench/programs';
import { Outbox } from '@queen-ts/client/outbox';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { usePostgres, USES_POSTGRES } from '../../support/postgres.ts';
import { startOutbox, test } from './fixture.ts';

const PROGRAMS = join(import.meta.dirname, 'programs');

const postgres = usePostgres();
const outbox = new Outbox();
let folder: string;

beforeAll(() => {
  if (!USES_POSTGRES) return;
  const files = readdirSync(PROGRAMS).map((it) => join(PROGRAMS, it));
  folder = installed('outbox-orms', files, [
    [findProgram('npm', 'QUEEN_TEST_NPM'), 'install', '--ignore-scripts'],
    // Generating needs no schema engine, which Prisma would download unless this names a file.
    [
      'env',
      `PRISMA_SCHEMA_ENGINE_BINARY=${process.execPath}`,
      'CHECKPOINT_DISABLE=1',
      process.execPath,
      'node_modules/prisma/build/index.js',
      'generate',
    ],
  ]);
}, 600_000);

test.each([
  'TypeORM',
  "TypeORM's query runner",
  'Prisma',
  'Kysely',
  'Knex',
  'Drizzle on pg',
  'Drizzle on postgres.js',
  'postgres.js',
  'Sequelize',
  'pg-promise',
])('rows commit and roll back with a transaction of %s', async (name) => {
  const { relay, database, stored } = await startOutbox(postgres, { install: async () => {} });
  const { ORMS } = await import(pathToFileURL(join(folder, 'orms.mjs')).href);
  const { pools, transaction, close } = await ORMS[name](database);
  onTestFinished(close);
  await outbox.install(pools[0]);
  const payload = { text: `é😀 ? $1 $$ :a '\\"` };
  const undone = transaction(async (tx) => {
    await outbox.send(tx, 'q', 'undone', { partition: 'a' });
    throw new Error('rolled back');
  });
  await expect(undone).rejects.toThrow('rolled back');
  for (const pool of pools) await expect(outbox.send(pool, 'q', 0)).rejects.toThrow('not a pool');
  const { id } = await transaction(async (tx) => {
    await outbox.send(
      tx,
      [payload, 1].map((it) => ({ queue: 'q', partition: 'a', payload: it })),
    );
    return outbox.submit(tx, 'q', 2, { partition: 'a', headers: { a: '?' } });
  });
  expect(await outbox.status(pools[0])).toMatchObject({ pending: 3 });
  await expect(outbox.sent(pools[0], id, { timeout: '1ms' })).rejects.toThrow(
    'still in the outbox',
  );
  await expect(relay(undefined, { of: outbox, database: pools[0] })).rejects.toThrow(
    'must be a URL',
  );
  await relay(undefined, { of: outbox });
  await outbox.sent(pools[0], id);
  expect(await stored()).toEqual([payload, 1, 2]);
});

test('drizzle-kit push leaves the default outbox alone', async () => {
  const { database, pool } = await startOutbox(postgres, {
    install: (it) => it.query(outbox.schema),
  });
  const args = [
    'push',
    '--force',
    '--dialect=postgresql',
    '--schema=drizzle-schema.mjs',
    `--url=${database}`,
  ];
  await promisify(execFile)(process.execPath, ['node_modules/drizzle-kit/bin.cjs', ...args], {
    cwd: folder,
  });
  await eventually('the table', () => pool.query('TABLE orders'));
  expect(await outbox.status(pool)).toMatchObject({ pending: 0, needsUpgrade: false });
});
