// The outbox's own connections: how they log in, and what becomes of the application's options and limits.

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { TestAuthority } from '@queen-ts/base/testing';
import { Postgres } from '@queen-ts/bench/postgres';
import { SilentProxy } from '@queen-ts/bench/silent-proxy';
import { Pool } from 'pg';
import { expect, onTestFinished, vi } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { usePostgres } from '../../support/postgres.ts';
import { outbox, startOutbox, test } from './fixture.ts';

const postgres = usePostgres();

const withPort = (url: string, port: number) => url.replace(/:\d+\//, `:${port}/`);
const outcomeOf = (url: string) =>
  outbox.status(url).then(
    () => 'ok',
    (error: Error) => error.message,
  );

async function listen(handler: (socket: Socket) => void): Promise<number> {
  const server = createServer(handler);
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

test("the protections of psql's URLs and files are obeyed", async () => {
  const authority = new TestAuthority();
  const { cert, key } = authority.issue({ names: 'DNS:another.test' });
  const server = await Postgres.create({
    'server.crt': cert,
    'server.key': key,
    'postgresql.auto.conf': `ssl = on\nssl_max_protocol_version = 'TLSv1.2'`,
    'pg_hba.conf':
      'host all clear all password\nhost all scram all scram-sha-256\nhost all all all trust',
  });
  onTestFinished(() => server.close());
  const { database, pool, home } = await startOutbox(async () => server);
  for (const role of ['clear', 'scram'])
    await pool.query(`CREATE ROLE ${role} SUPERUSER LOGIN PASSWORD 'a#b?c@d'`);
  const as = (role: string, query: string) =>
    `${database.replace('postgres@', `${role}:a#b?c@d@`)}?${query}`;
  for (const [role, query, outcome] of [
    ['clear', '', /^ok$/],
    ['scram', 'sslmode=require&channel_binding=require', /^ok$/],
    ['scram', 'sslmode=disable&channel_binding=prefer', /^ok$/],
    ['scram', 'sslmode=disable&channel_binding=require', /without channel binding/],
    ['clear', 'channel_binding=require', /"password" without channel binding/],
    ['postgres', 'channel_binding=require', /"none" without channel binding/],
    ['scram', 'require_auth=md5,scram-sha-256', /^ok$/],
    ['clear', 'require_auth=!none', /^ok$/],
    ['clear', 'require_auth=scram-sha-256', /require_auth does not allow/],
    ['postgres', 'require_auth=!none', /require_auth does not allow/],
    ['scram', 'sslmode=require&ssl_min_protocol_version=TLSv1.3', /protocol version/],
  ] as const)
    expect(await outcomeOf(as(role, query)), `${role} with ${query}`).toMatch(outcome);

  vi.stubEnv('HOME', home);
  onTestFinished(() => void vi.unstubAllEnvs());
  mkdirSync(join(home, '.postgresql'));
  for (const [root, outcome] of [
    [authority, /^ok$/],
    [new TestAuthority('other'), /certificate/],
  ] as const) {
    writeFileSync(join(home, '.postgresql/root.crt'), root.cert);
    expect(await outcomeOf(`${database}?sslmode=require`)).toMatch(outcome);
  }
});

test('a server that asks for the password in clear does not get it', async () => {
  const received: Promise<string>[] = [];
  const port = await listen((socket) => {
    let text = '';
    socket.on('data', (bytes) => (text += bytes.toString())).on('error', () => {});
    socket.once('data', () => socket.write(Buffer.from('520000000800000003', 'hex')));
    received.push(new Promise((resolve) => socket.on('close', () => resolve(text))));
  });
  const url = `postgres://u:secret@127.0.0.1:${port}/d?sslmode=disable&channel_binding=require`;
  await expect(outbox.status(url)).rejects.toThrow('channel_binding=require');
  await expect(outbox.upgrade({ connectionString: url })).rejects.toThrow('channel_binding');
  expect(await Promise.all(received)).toEqual(Array(2).fill(expect.not.stringContaining('secret')));
});

test("a relay with a pool's pipeline and parsers replaces a silent connection", async () => {
  const { relay, add, left, stored, database } = await startOutbox(postgres);
  using proxy = await SilentProxy.open((await postgres()).port);
  const types = { getTypeParser: () => (text: string) => ({ text }) };
  const connectionString = withPort(database, proxy.port);
  await relay(undefined, {
    database: new Pool({ connectionString, pipeline: true, types } as never).options,
  });
  proxy.silence();
  await add('a', 0);
  await left();
  expect(await stored()).toEqual([0]);
});

test('a relay that stops reading a large row loses its snapshot and its lock', async () => {
  const { relay, pool, add, database } = await startOutbox(postgres);
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((it) => it.destroy()));
  const target = (await postgres()).port;
  const port = await listen((client) => {
    const server = connect(target, '127.0.0.1');
    for (const socket of [client, server]) sockets.push(socket.on('error', () => {}));
    client.on('data', (bytes) => server.write(bytes));
    server.on('data', (bytes) =>
      bytes.includes('xxxxxxxx') ? server.pause() : client.write(bytes),
    );
  });
  const running = await relay(undefined, { database: withPort(database, port) });
  await add('a', 'x'.repeat(20 << 20));
  const writing = `SELECT pid FROM pg_stat_activity WHERE wait_event = 'ClientWrite'`;
  let pid: number | undefined;
  await eventually('the read', async () => (pid = (await pool.query(writing)).rows[0]?.pid));
  await running.close();
  const locks = () => pool.query('SELECT FROM pg_locks WHERE pid = $1', [pid]);
  await eventually('the end of the read', async () => (await locks()).rowCount === 0, 30_000);
});

test("the application's time limits end neither an upgrade nor the status", async () => {
  const { pool, connect: open, database } = await startOutbox(postgres);
  await pool.query('DROP INDEX queen_outbox.queen_outbox_turns');
  const [holder, watcher] = [await open(), await open()];
  // PostgreSQL has the second from 17.
  const { rows } = await watcher.query(
    `SELECT name FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')`,
  );
  const options = encodeURIComponent(rows.map(({ name }) => `-c ${name}=1000`).join(' '));
  const url = `${database}?options=${options}&query_timeout=1000`;
  await holder.query('BEGIN; LOCK queen_outbox.queen_outbox');
  const calls = Promise.all([outbox.status(url), outbox.upgrade({ connectionString: url })]);
  const waiting = `SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query_start < now() - interval '1.2 s'`;
  await Promise.race([
    calls,
    eventually('both to wait', async () => (await watcher.query(waiting)).rowCount === 2, 30_000),
  ]);
  await holder.query('COMMIT');
  await calls;
  expect((await outbox.status(database)).needsUpgrade).toBe(false);
});
