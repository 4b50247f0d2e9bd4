// The outbox sends each row once and in order, against a real PostgreSQL.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import * as openTelemetry from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { reservePort } from '@queen-ts/base/testing';
import { JsonText } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import { startBroker } from '@queen-ts/server/embed';
import { expect, onTestFinished, vi } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { usePostgres } from '../../support/postgres.ts';
import { outbox, range, startOutbox, storedIn, test } from './fixture.ts';

const postgres = usePostgres();
const start = (env = {}) => startOutbox(postgres, { env });

test('a transaction that commits late is sent late and holds up nothing; one that rolls back is never sent', async () => {
  const { relay, connect, add, left, stored } = await start();
  await relay();
  const [late, undone] = [await connect(), await connect()];
  for (const [name, client] of Object.entries({ late, undone })) {
    await client.query('BEGIN');
    await outbox.send(client, 'q', name, { partition: 'a' });
  }
  await add('a', ...range(2500));
  await left();
  await Promise.all([late.query('COMMIT'), undone.query('ROLLBACK')]);
  await left();
  expect(await stored()).toEqual([...range(2500), 'late']);
});

test('a notification wakes the relay', async () => {
  const { relay, add, left } = await start();
  await relay();
  const startMs = performance.now();
  for (const i of range(20)) await add('a', i).then(() => left());
  // Polling alone takes 20 s.
  expect(performance.now() - startMs).toBeLessThan(15_000);
});

test('JSON, names, headers and the trace context arrive unchanged', async () => {
  const { relay, connect, left, broker } = await start();
  new NodeTracerProvider().register();
  const { trace, context, propagation } = openTelemetry;
  onTestFinished(() => [trace, context, propagation].forEach((it) => it.disable()));
  const text = String.raw`{"z":12345678901234567890,"a":1.0e400,"s":"\u0000é"}`;
  const options = { partition: `'\\"😀`, transactionId: 't', headers: { a: 'b' } };
  const traceId = await trace.getTracer('test').startActiveSpan('request', async (span) => {
    await new Outbox({ openTelemetry }).send(await connect(), 'q', new JsonText(text), options);
    return span.spanContext().traceId;
  });
  await relay();
  await left();
  const body = await (await broker.fetch('/api/v1/pop/queue/q')).text();
  expect(body).toContain(text);
  const headers = { a: 'b', traceparent: expect.stringContaining(traceId) };
  expect(JSON.parse(body).messages).toMatchObject([{ ...options, headers }]);
});

test('lost responses repeat nothing', async () => {
  const { relay, add, left, stored } = await start();
  await add('a', ...range(1500));
  const lossy = await relay((forward) => forward().then(() => Promise.reject(new Error('lost'))));
  await left();
  expect(await stored()).toEqual(range(1500));
  expect(lossy.metrics()).toContain('sent_total 1500\n');
});

test.each(['before', 'after'])(
  'a relay that ends %s its batch is stored is fenced, also a week later',
  async (when) => {
    const { relay, add, left, stored, broker } = await start();
    await add('a', 0, 1);
    const stuck = Promise.withResolvers<() => Promise<Response>>();
    const first = await relay(async (forward) => {
      if (when === 'after') await forward();
      stuck.resolve(forward);
      return new Promise(() => {});
    });
    const arriveLate = await stuck.promise;
    await first.close();
    await broker.clock.advance(7 * 86_400_000);
    await add('a', 2);
    await relay();
    await left();
    expect(await (await arriveLate()).json()).toMatchObject({ reason: 'kv_precondition' });
    expect(await stored()).toEqual([0, 1, 2]);
  },
);

test('a row that reuses the id of a sent one, as after a restore, is not lost', async () => {
  const { relay, add, left, stored, pool } = await start();
  for (const i of range(2)) {
    await pool.query('TRUNCATE queen_outbox.queen_outbox RESTART IDENTITY');
    await add('a', i);
    await using _ = await relay();
    await left();
  }
  expect(await stored()).toEqual([0, 1]);
});

test('a repeated transaction id is dropped, and takes no other row with it', async () => {
  const { relay, connect, left, queen } = await start();
  await queen.queue('d').send('direct', { transactionId: 'x' });
  const client = await connect();
  for (const id of 'axbbc') await outbox.send(client, 'd', id, { transactionId: id });
  await relay();
  await left();
  expect((await queen.queue('d').batch(9).pop()).map(({ data }) => data)).toEqual([
    'direct',
    'a',
    'b',
    'c',
  ]);
});

test('repeats within a batch, and repeated jobs, count as duplicates', async () => {
  const { relay, left, pool } = await start();
  await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, payload, transaction_id, job)
    VALUES ('d', '0', 't', null), ('d', '1', 't', null), ('j', '2', 'u', '{"id":"a"}'), ('j', '3', 'v', '{"id":"a"}')`);
  const running = await relay();
  await left();
  await running.close();
  expect(running.metrics()).toMatch(/sent_total 2\n[^]*duplicates_total 2\n/);
});

test('a row that a policy keeps from being deleted is not sent again', async () => {
  const { relay, add, left, stored, pool, database, errors } = await start();
  await pool.query(`CREATE ROLE confined LOGIN; GRANT USAGE ON SCHEMA queen_outbox TO confined;
    GRANT ALL ON ALL TABLES IN SCHEMA queen_outbox TO confined;
    ALTER TABLE queen_outbox.queen_outbox ENABLE ROW LEVEL SECURITY; CREATE POLICY reads ON queen_outbox.queen_outbox FOR SELECT USING (true)`);
  await add('a', 0);
  await relay(undefined, { database: database.replace('postgres@', 'confined@') });
  await eventually('an error or a repeat', async () => errors.length + (await stored()).length > 1);
  await pool.query('CREATE POLICY writes ON queen_outbox.queen_outbox USING (true)');
  await left();
  expect([await stored(), errors]).toEqual([[0], [expect.stringContaining('policy')]]);
});

test('a dropped table can be installed again', async () => {
  const { pool } = await start();
  await pool.query('DROP TABLE queen_outbox.queen_outbox');
  await outbox.install(pool);
  expect(await outbox.status(pool)).toMatchObject({ pending: 0 });
});

test('a run of refused rows costs about one request for each', async () => {
  const { relay, add, left, pool, broker } = await start();
  await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, partition, payload, headers)
    SELECT 'q', generate_series(1, 200), '0', '[]'`);
  await add('a', 0);
  const requests = vi.spyOn(broker, 'fetch');
  await relay();
  await left(200);
  expect(requests.mock.calls.length).toBeLessThan(550);
});

test('refused rows hold up only their partitions, are shown, and can be mended or deleted', async () => {
  const { relay, add, left, stored, pool, run, database, errors, queen } = await start({
    QUEEN_MAX_BODY_BYTES: 200_000,
  });
  await queen.queue('source').create();
  await queen.queue('reader').config({ from: 'source' }).create();
  await add('a', 'first', 'x'.repeat(300_000), ...range(1200));
  await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, partition, payload, headers)
    VALUES ('q', 'b', '0', '{"it''s":1}'), ('reader', 'b', '0', null)`);
  await add('b', 1);
  const large = range(5).map((i) => String(i).repeat(150_000));
  await add('c', ...large);
  const running = await relay();
  await left(1204);
  await add('a', 'last');
  await eventually('the gauge', () => running.metrics().includes('refused_rows 3\n'));
  expect([await stored(), await stored('b'), await stored('c')]).toEqual([['first'], [], large]);
  expect((await run(`outbox status --database ${database}`)).out).toMatch(
    /Refused: +3\n[^]*too_large[^]*it's[^]*read/,
  );
  expect(errors).toEqual(Array(3).fill(expect.stringContaining('refused')));
  await pool.query(
    'DELETE FROM queen_outbox.queen_outbox WHERE id = 2; UPDATE queen_outbox.queen_outbox SET headers = null WHERE error IS NOT NULL',
  );
  await left(1);
  expect([await stored(), await stored('b')]).toEqual([
    ['first', ...range(1200), 'last'],
    [0, 1],
  ]);
});

test('a long line behind a refused row does not slow other partitions down', async () => {
  const { relay, add, left, pool } = await start();
  await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, payload, is_held) SELECT 'q', '0', true FROM generate_series(1, 50000);
    UPDATE queen_outbox.queen_outbox SET error = 'refused', retry_at = 'infinity' WHERE id = 1; ANALYZE queen_outbox.queen_outbox`);
  await add('a', ...range(20_000));
  await relay();
  expect(await left(50_000)).toBe(true);
});

test('a queue that refuses thousands of partitions does not hold up another', async () => {
  const { relay, add, left, pool, queen } = await start();
  await queen.queue('source').create();
  await queen.queue('reader').config({ from: 'source' }).create();
  await pool.query(
    `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload) SELECT 'reader', generate_series(1, 5000), '0'`,
  );
  await add('a', ...range(1500));
  await relay();
  await left(5000);
  expect((await outbox.status(pool)).refused).toBeLessThan(2500);
});

test('jobs keep their ids, their options and their order among messages, also without responses', async () => {
  const { relay, connect, left, stored, pool, queen } = await start();
  const client = await connect();
  const ids: string[] = [];
  for (const i of [0, 2, 4]) {
    ids.push(
      (await outbox.submit(client, 'q', i, { partition: 'a', group: 'g', headers: { a: 'b' } })).id,
    );
    await outbox.send(client, 'q', i + 1, { partition: 'a' });
  }
  const last = await outbox.submit(client, 'other', 0, { dependsOn: ids });
  const delayed = await outbox.submit(client, 'other', 0, { delay: '1h' });
  await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, partition, payload, transaction_id, job)
    VALUES ('q', 'a', '6', 't', '{}'), ('q', 'a', '6', 't', '{}')`);
  await expect(outbox.sent(pool, last.id, { timeout: '20ms' })).rejects.toThrow(
    'still in the outbox',
  );
  await relay((forward) => forward().then(() => Promise.reject(new Error('lost'))));
  await outbox.sent(pool, last.id);
  expect(await queen.job(last.id).status()).toMatchObject({ dependsOn: ids });
  await left();
  expect(await queen.job(delayed.id).status()).toMatchObject({ waitingFor: 'delay' });
  expect(await queen.job(ids[0]!).status()).toMatchObject({ state: 'waiting', group: 'g' });
  expect(await stored()).toEqual(range(7));
});

test('a job that the broker cannot take is refused, and stays', async () => {
  const { relay, connect, add, left, pool } = await start();
  const { id } = await outbox.submit(await connect(), 'q', 0, { delay: '1000d' });
  await add('a', 0);
  await relay();
  await left(1);
  await expect(outbox.sent(pool, id, { timeout: '1ms' })).rejects.toThrow('timer_horizon_exceeded');
});

test('a batch of large rows is bounded', async () => {
  const { relay, add, left } = await start();
  await add('a', ...Array(3).fill('x'.repeat(5 << 20)));
  let requests = 0;
  await relay((forward) => ((requests += 1), forward()));
  await left();
  expect(requests).toBe(3);
});

test('maintenance blames no row', async () => {
  const { relay, add, left, stored, broker, errors, pool } = await start();
  const maintain = (enabled) =>
    broker.fetch('/api/v1/system/maintenance', {
      method: 'POST',
      body: JSON.stringify({ enabled }),
    });
  await maintain(true);
  await add('a', 0);
  await relay(async (forward) =>
    forward().then((it) => new Response(it.body, { status: it.status })),
  );
  await eventually('the error', () => errors.some((it) => it.includes('cannot use the broker')));
  expect(await outbox.status(pool)).toMatchObject({ pending: 1, refused: 0 });
  await maintain(false);
  await left();
  expect(await stored()).toEqual([0]);
});

test('bad input is refused, and leaves the transaction usable', async () => {
  const { pool, connect, relay } = await start();
  const client = await connect();
  await client.query('BEGIN');
  await expect(outbox.send(pool, 'q', 0)).rejects.toThrow('not a pool');
  await expect(outbox.send(client, 'q', undefined)).rejects.toThrow('JSON');
  await expect(outbox.send(client, 'q', 0, { partition: '\ud800' })).rejects.toThrow('surrogate');
  await expect(outbox.send(client, 'q', 0, { delay: '1s' } as never)).rejects.toThrow('no option');
  await expect(relay(undefined, { database: pool })).rejects.toThrow('pool.options');
  expect(() => new Outbox({ table: 'a"b' })).toThrow('table must be');
  expect(await outbox.status(client)).toMatchObject({ pending: 0, relay: null, lagSeconds: 0 });
});

test('the commands install a table in a schema, also at once, and relay it with metrics', async () => {
  const { run, database, pool, connect, stored } = await start();
  await pool.query('CREATE SCHEMA app');
  const stop = new AbortController();
  const command = (line) =>
    run(`outbox ${line} --table app.order`, {
      env: { DATABASE_URL: database },
      interrupts: () => stop.signal,
    });
  expect(await run('outbox status')).toMatchObject({
    code: 1,
    error: expect.stringContaining('--database'),
  });
  expect(await command('relay')).toMatchObject({
    code: 1,
    error: expect.stringContaining('outbox install'),
  });
  for (const it of await Promise.all(range(4).map(() => command('install'))))
    expect(it).toMatchObject({ code: 0, error: '' });
  const port = await reservePort();
  const running = command(`relay --no-listen --metrics-port ${port}`);
  await new Outbox({ table: 'app.order' }).send(await connect(), 'q', 7, { partition: 'a' });
  await eventually('the counter', async () =>
    (await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).includes('sent_total 1\n'),
  );
  stop.abort();
  expect([(await running).code, await stored()]).toEqual([0, [7]]);
  expect((await command('status')).out).toMatch(/Relay: +none/);
});

const RELAY = `
  import { Queen } from '@queen-ts/client';
  import { Outbox } from '@queen-ts/client/outbox';
  const [url, database] = process.argv.slice(1);
  await new Outbox().relay({ queen: new Queen({ url, retryDelayMillis: 50 }), database });
  console.log('running');`;

test('every entity keeps its order through a frozen and a killed relay, and restarts of both servers', async () => {
  const { pool, database, home, left } = await start();
  const settings = { dir: join(home, 'broker'), port: await reservePort() };
  let broker = await startBroker(settings);
  onTestFinished(() => broker.close());
  await broker.client.queue('q').config({ dedupWindowSeconds: 0 }).create();
  await pool.query('CREATE TABLE entities AS SELECT generate_series(0, 2) AS id, 0 AS count');
  const spawnRelay = async () => {
    const args = ['--conditions=source', '--input-type=module', '-e', RELAY, broker.url, database];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    return child;
  };
  const [first, second] = [await spawnRelay(), await spawnRelay()];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  // Two writers share each entity. Their pauses make them commit out of order.
  const writers = range(6).map(async (writer) => {
    for (let i = 0; !stop.signal.aborted; i += 1) {
      await pool
        .query(
          `BEGIN;
        WITH changed AS (UPDATE entities SET count = count + 1 WHERE id = ${writer % 3} RETURNING *)
        INSERT INTO queen_outbox.queen_outbox (queue, partition, payload) SELECT 'q', id, to_json(count - 1) FROM changed;
        SELECT pg_sleep(${(1 + ((i + writer) % 7)) / 100}); ${i % 5 === 0 ? 'ROLLBACK' : 'COMMIT'}`,
        )
        .catch(() => eventually('the database', () => pool.query('SELECT')));
    }
  });
  const depth = async () => (await broker.client.admin.getQueueDepth('q')).pending;
  const faults: (() => unknown)[] = [
    () => {},
    () => first.kill('SIGSTOP'),
    () => first.kill('SIGCONT'),
    () => second.kill('SIGKILL'),
    () => postgres().then((it) => it.crash().then(() => it.start())),
    () => broker.close().then(async () => (broker = await startBroker(settings))),
  ];
  for (const fault of faults) {
    await fault();
    const before = await depth();
    await eventually(
      `progress after ${fault.toString()}`,
      async () => (await depth()) > before + 30,
    );
  }
  stop.abort();
  await Promise.all(writers);
  await left();
  for (const { id, count } of (await pool.query('SELECT * FROM entities')).rows)
    expect(await storedIn(broker.client, String(id))).toEqual(range(count));
  first.kill('SIGTERM');
  await once(first, 'exit');
  expect((await outbox.status(pool)).relay).toBeNull();
});
