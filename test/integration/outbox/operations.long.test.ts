// The outbox among what operators run: large tables, firewalls, replicas, dumps and PgBouncer.

import { spawn } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { reservePort } from '@queen-ts/base/testing';
import { Postgres, USER } from '@queen-ts/bench/postgres';
import { findProgram, listening, NotInstalled } from '@queen-ts/bench/programs';
import { SilentProxy } from '@queen-ts/bench/silent-proxy';
import type { Relay } from '@queen-ts/client/outbox';
import { Client, Pool } from 'pg';
import { expect, onTestFinished, vi } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { FreezingRelay } from '../../support/freezing-relay.ts';
import { usePostgres } from '../../support/postgres.ts';
import { outbox, range, startOutbox, test } from './fixture.ts';

const postgres = usePostgres();

const fill = (count: number, partition = 'i % 100') =>
  `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload) SELECT 'b', ${partition}, '0' FROM generate_series(1, ${count}) i`;
const metric = (relay: Relay, name: string) =>
  Number(new RegExp(`^queen_outbox_${name} (.*)`, 'm').exec(relay.metrics())?.[1]);
const withHosts = (url: string, ...ports: number[]) =>
  url.replace(/@[^/]+/, `@${ports.map((it) => `127.0.0.1:${it}`).join()}`);

async function ownServer(): Promise<Postgres> {
  const server = await Postgres.create();
  onTestFinished(() => server.close());
  return server;
}

test('a large backlog drains under a short statement_timeout, and no statement reads much of it', async () => {
  const server = await Postgres.create({
    'postgresql.auto.conf': `shared_preload_libraries = 'pg_stat_statements'`,
  });
  onTestFinished(() => server.close());
  const { relay, pool, database } = await startOutbox(async () => server);
  await pool.query(`CREATE EXTENSION pg_stat_statements;
    ${fill(200_000, `'held'`)}; ${fill(20_000, `'refused' || i`)};
    UPDATE queen_outbox.queen_outbox SET is_held = true, retry_at = 'infinity', error = CASE WHEN id = 1 OR id > 200000 THEN 'e' END;
    ${fill(400_000)}`);
  await pool.query('VACUUM queen_outbox.queen_outbox');
  await pool.query(
    `SELECT pg_stat_statements_reset(); ALTER DATABASE d1 SET statement_timeout = 100`,
  );
  const running = await relay();
  await eventually('rows to be sent', () => metric(running, 'sent_total') > 40_000, 60_000);
  expect(metric(running, 'lag_seconds')).toBeGreaterThan(0);
  expect(metric(running, 'pending_rows')).toBeGreaterThan(300_000);
  await running.close();
  const { rows } = await pool
    .query(
      `SET statement_timeout = 0;
    SELECT max((shared_blks_hit + shared_blks_read) / calls) AS pages FROM pg_stat_statements`,
    )
    .then((it) => it[1]);
  expect(Number(rows[0].pages)).toBeLessThan(15_000);
  expect(await outbox.status(database)).toMatchObject({ isEstimate: true, refused: 20_001 });
});

test('a long snapshot does not slow reads down, and rows that commit late keep their place', async () => {
  const { relay, pool, connect, add, left, stored } = await startOutbox(postgres);
  const [snapshot, late] = [await connect(), await connect()];
  await snapshot.query(
    'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM queen_outbox.queen_outbox',
  );
  await pool.query(
    `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload, headers) VALUES ('q', 'b', '0', '[]'), ('q', 'b', '1', null)`,
  );
  await pool.query(fill(400_000));
  await pool.query(`DELETE FROM queen_outbox.queen_outbox WHERE queue = 'b'`);
  await late.query('BEGIN');
  await outbox.send(late, 'q', 'late', { partition: 'a' });
  await add('a', 'early');
  const statements = vi.spyOn(Client.prototype, 'query');
  onTestFinished(() => statements.mockRestore());
  const floor = () =>
    Number(statements.mock.calls.flatMap(([it]) => /THEN (\d+) ELSE 0/.exec(it)?.[1] ?? []).at(-1));
  await relay();
  await left(2);
  // The floor has these seconds to pass the open transaction, which it must not.
  await pause(3000);
  await late.query('COMMIT');
  await add('a', 'last');
  await left(2);
  await eventually('the floor', () => floor() > 400_000);
  await pool.query('UPDATE queen_outbox.queen_outbox SET headers = null, retry_at = null');
  await add('b', 2);
  await left();
  expect([await stored(), await stored('b')]).toEqual([
    ['early', 'late', 'last'],
    [0, 1, 2],
  ]);
  await snapshot.query('COMMIT');
  await pool.query('TRUNCATE queen_outbox.queen_outbox RESTART IDENTITY');
  await add('c', 0);
  await left();
});

test('a silent connection is replaced, and its gauges disappear meanwhile', async () => {
  const { relay, add, left, stored, database } = await startOutbox(postgres);
  const { port } = await postgres();
  using proxy = await SilentProxy.open(port);
  const frozen = await FreezingRelay.open(`http://127.0.0.1:${port}`);
  onTestFinished(() => frozen.close());
  const running = await relay(undefined, { database: withHosts(database, proxy.port) });
  const waiting = await relay(undefined, {
    database: withHosts(database, Number(new URL(frozen.url).port)),
  });
  await frozen.freeze();
  for (const i of range(2)) {
    proxy.silence();
    await add('a', i);
    await left();
  }
  expect([await stored(), metric(running, 'failures_total')]).toEqual([[0, 1], 2]);
  expect(waiting.metrics()).not.toContain('lag_seconds');
  frozen.thaw();
  await eventually('the gauge', () => metric(waiting, 'lag_seconds') === 0, 30_000);
});

test('a statement that needs longer than the first timeout gets its time', async () => {
  const { relay, add, left, stored, pool } = await startOutbox(postgres);
  await pool.query(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(4); RETURN NULL; END';
    CREATE TRIGGER slow AFTER DELETE ON queen_outbox.queen_outbox EXECUTE FUNCTION slow()`);
  await add('a', 0);
  await relay();
  await left();
  expect(await stored()).toEqual([0]);
});

test('relays follow a failover to a streaming replica, and repeat nothing', async () => {
  const primary = await ownServer();
  const { relay, add, stored, database } = await startOutbox(async () => primary);
  const replica = await primary.replica();
  onTestFinished(() => replica.close());
  const url = withHosts(database, replica.port, primary.port);
  let requests = 0;
  // The primary dies between the broker's commit of a batch and the deletion of its rows.
  const failOver = async (forward) => {
    const response = await forward();
    if ((requests += 1) === 2) await primary.crash().then(() => replica.promote());
    return response;
  };
  for (const _ of range(2)) await relay(failOver, { database: url });
  await add('a', ...range(5000));
  await eventually(
    'the rows',
    async () => requests > 2 && (await outbox.status(url)).pending === 0,
    30_000,
  );
  expect(await stored()).toEqual(range(5000));
});

test("the relays of a database and of a copy of its server's files name the cure, which works", async () => {
  const original = await ownServer();
  const { relay, add, left, stored, database, errors, pool } = await startOutbox(
    async () => original,
  );
  await relay();
  const other = await original.replica();
  onTestFinished(() => other.close());
  await other.promote();
  await pool.query('ALTER SYSTEM RESET synchronous_standby_names');
  await pool.query('SELECT pg_reload_conf()');
  const copy = withHosts(database, other.port);
  const client = new Client(copy);
  await client.connect();
  onTestFinished(() => client.end());
  let count = 0;
  const addToBoth = async () => {
    await Promise.all([add('a', count), outbox.send(client, 'q', count, { partition: 'b' })]);
    count += 1;
    await left();
    await eventually('the copy', async () => (await outbox.status(copy)).pending === 0, 30_000);
  };
  const ofCopy = await relay(undefined, { database: copy });
  await eventually('the error', () => addToBoth().then(() => errors.length > 0), 60_000);
  await ofCopy.close();
  await client.query(/run "(.*)" in the copy/.exec(errors[0]!)![1]!);
  const cured = await relay(undefined, { database: copy });
  for (const _ of range(5)) await addToBoth();
  expect([await stored(), await stored('b'), metric(cured, 'failures_total')]).toEqual([
    range(count),
    range(count),
    0,
  ]);
});

test('a restored dump gets a receipt of its own, and does not repeat the last batch', async () => {
  const other = await ownServer();
  const { relay, add, left, stored, database, pool, connect } = await startOutbox(postgres);
  const copy = database.replace(/:\d+\//, `:${other.port}/`);
  // The dump has a row that the broker has stored, because its relay could not delete it.
  const holder = await connect();
  await add('a', 'first');
  await holder.query('BEGIN; SELECT FROM queen_outbox.queen_outbox FOR UPDATE');
  const original = await relay();
  const deleting = `SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock'`;
  await eventually('the deletion', async () => (await pool.query(deleting)).rowCount! > 0);
  await other.tool('pg_dump', '-Fc', '-f', 'dump', database);
  await other.tool('pg_restore', '-C', '-d', copy.replace(/\w+$/, 'postgres'), 'dump');
  const client = new Client(copy);
  await client.connect();
  onTestFinished(() => client.end());
  const ofCopy = await relay(undefined, { database: copy });
  const sentOfCopy = () =>
    eventually('the copy', async () => (await outbox.status(client)).pending === 0, 30_000);
  await sentOfCopy();
  await holder.query('COMMIT');
  await left();
  const failures = () => [original, ofCopy].map((it) => metric(it, 'failures_total'));
  const before = failures();
  for (const i of range(5)) {
    await Promise.all([add('a', i), outbox.send(client, 'q', i, { partition: 'b' })]);
    await Promise.all([left(), sentOfCopy()]);
  }
  expect([await stored(), await stored('b'), failures()]).toEqual([
    ['first', ...range(5)],
    range(5),
    before,
  ]);
});

test.for(['transaction', 'session'])(
  'writers and relays work through PgBouncer in %s mode',
  async (mode, { skip }) => {
    let program = '';
    try {
      program = findProgram('pgbouncer', 'QUEEN_TEST_PGBOUNCER', '/usr/sbin');
    } catch (error) {
      skip(error instanceof NotInstalled, 'pgbouncer is not installed');
    }
    const { relay, left, stored, database, home, file, errors } = await startOutbox(postgres, {
      install: async () => {},
    });
    const port = await reservePort();
    chmodSync(home, 0o755);
    const settings =
      file(`[databases]\n* = host=127.0.0.1 port=${(await postgres()).port} user=postgres
[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nauth_type = any\npool_mode = ${mode}
default_pool_size = ${mode === 'session' ? 20 : 2}\n`);
    const pooler = spawn(program, [settings], { ...USER, stdio: 'ignore' });
    onTestFinished(() => void pooler.kill('SIGKILL'));
    await listening(pooler, port);
    const url = `${withHosts(database, port)}?schema=public&pgbouncer=${mode === 'transaction'}`;
    await outbox.install(url);
    const pool = new Pool({ connectionString: url });
    onTestFinished(() => pool.end());
    const [first, second] = [
      await relay(undefined, { database: url }),
      await relay(undefined, { database: url }),
    ];
    const client = await pool.connect();
    for (const i of range(4)) {
      await client.query('BEGIN');
      await outbox.send(
        client,
        range(1500).map((n) => ({ queue: 'q', partition: 'a', payload: 1500 * i + n })),
      );
      await client.query('COMMIT');
      if (i === 2) await first.close();
    }
    await left();
    await second.close();
    await client.query('DROP INDEX queen_outbox.queen_outbox_turns');
    const unmarked = withHosts(database, port);
    if (mode === 'transaction')
      for (const it of [url, unmarked])
        await expect(outbox.upgrade(it)).rejects.toThrow('connect to PostgreSQL directly');
    await outbox.upgrade(mode === 'session' ? unmarked : database);
    // No setting of the relay reaches the application's transactions.
    const { rows } = await client.query(
      `SELECT current_setting('enable_sort') || current_setting('statement_timeout') AS it`,
    );
    client.release();
    expect([await stored(), rows, errors]).toEqual([range(6000), [{ it: 'on0' }], []]);
  },
);
