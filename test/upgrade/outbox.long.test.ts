// The outbox of the last release beside the current one, and the migration of a table of 0.5.0.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Outbox } from '@queen-ts/client/outbox';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { outbox, range, startOutbox, test } from '../integration/outbox/fixture.ts';
import { eventually } from '../support/eventually.ts';
import { usePostgres } from '../support/postgres.ts';
import { buildRelease } from './build-release.ts';

const postgres = usePostgres();
let released: Outbox;
let ReleasedQueen;

beforeAll(async () => {
  const dist = join(await buildRelease('400e2243'), 'packages/client/dist');
  const load = (path: string) => import(pathToFileURL(join(dist, path)).href);
  released = new (await load('outbox/index.js')).Outbox();
  ReleasedQueen = (await load('index.js')).Queen;
}, 600_000);

/** The table of 0.5.0 differs only in this index. */
async function start() {
  const started = await startOutbox(postgres, {
    install: (it) => released.install(it),
    table: 'queen_outbox',
  });
  await started.pool.query('DROP INDEX queen_outbox_turns');
  return started;
}

test('writers and relays of both releases take turns', async () => {
  const { relay, connect, pool, database, stored, left, forward } = await startOutbox(postgres, {
    install: (it) => released.install(it),
  });
  const queen = new ReleasedQueen({
    url: 'http://127.0.0.1',
    fetch: forward,
    handleSignals: false,
  });
  onTestFinished(() => queen.close());
  const starts = [() => released.relay({ queen, database }), () => relay()];
  const client = await connect();
  // Each release mends what the other has held.
  await pool.query(
    `INSERT INTO queen_outbox (queue, partition, payload, headers) VALUES ('q', 'b', '0', '[]'), ('q', 'b', '1', '[]'), ('q', 'b', '2', null)`,
  );
  let running = await starts[0]!();
  for (const round of range(4)) {
    const next = await starts[(round + 1) % 2]!();
    const rows = range(2000).map((i) => ({
      queue: 'q',
      partition: 'a',
      payload: 2001 * round + i,
    }));
    await outbox.send(client, rows);
    await released.send(client, 'q', 2001 * round + 2000, { partition: 'a' });
    await eventually('progress', async () => (await outbox.status(pool)).pending < 1500, 30_000);
    await running.close();
    running = next;
    await pool.query('UPDATE queen_outbox SET headers = null WHERE error IS NOT NULL');
  }
  await pool.query('UPDATE queen_outbox SET headers = null');
  await left();
  expect([await stored(), await stored('b')]).toEqual([range(4 * 2001), [0, 1, 2]]);
});

test('a relay refuses a table of 0.5.0, and sends its rows after the upgrade', async () => {
  const { relay, database, add, stored, left } = await start();
  await add('a', 0, 1);
  await expect(relay()).rejects.toThrow('run "queen-ts outbox upgrade"');
  await outbox.upgrade(database);
  await relay();
  await left();
  expect(await stored()).toEqual([0, 1]);
});

test('install() upgrades a small table, unless a transaction is writing to it', async () => {
  const { connect, pool } = await start();
  const writer = await connect();
  await writer.query('BEGIN');
  await released.send(writer, 'q', 0);
  await outbox.install(pool);
  expect((await outbox.status(pool)).needsUpgrade).toBe(true);
  await writer.query('COMMIT');
  await Promise.all(range(4).map(() => outbox.install(pool)));
  expect((await outbox.status(pool)).needsUpgrade).toBe(false);
});

test('the upgrade of a large table lets writers go on, and can be repeated after an interruption', async () => {
  const { connect, pool, database, add, run } = await start();
  await add('a', ...range(100_000));
  await outbox.install(pool);
  expect((await run(`outbox status --database ${database}`)).error).toContain('outbox upgrade');
  const writer = await connect();
  await writer.query('BEGIN');
  await released.send(writer, 'q', 0);
  const interrupted = run(`outbox upgrade --database ${database}`);
  const waiting = `FROM pg_stat_progress_create_index WHERE phase LIKE 'waiting%'`;
  await eventually('the build', async () => (await pool.query(`SELECT ${waiting}`)).rowCount === 1);
  await add('a', 0);
  await expect(outbox.upgrade(database)).rejects.toThrow('another process');
  await pool.query(`SELECT pg_terminate_backend(pid, 10000) ${waiting}`);
  expect([(await interrupted).code, (await outbox.status(pool)).needsUpgrade]).toEqual([1, true]);
  await writer.query('COMMIT');
  for (const _ of range(2))
    expect(await run(`outbox upgrade --database ${database}`)).toMatchObject({ code: 0 });
  expect((await outbox.status(pool)).needsUpgrade).toBe(false);
});
