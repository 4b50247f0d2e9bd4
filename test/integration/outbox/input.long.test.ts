// What the outbox is given: lists of rows, databases in other encodings, and URLs.

import { Postgres } from '@queen-ts/bench/postgres';
import { reservePort, TestAuthority } from '@queen-ts/base/testing';
import { JsonText, task } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import { expect, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { eventually } from '../../support/eventually.ts';
import { usePostgres } from '../../support/postgres.ts';
import { outbox, range, startOutbox, test } from './fixture.ts';

const postgres = usePostgres();

test('a task takes the place of a queue', async () => {
  const { relay, connect, left, queen } = await startOutbox(postgres);
  const client = await connect();
  const double = task('double', { partition: (n) => n, run: (n) => 2 * n });
  const debounced = task('debounced', { debounce: { key: () => 'k', wait: '1s' } });
  const first = await outbox.submit(client, double, 1, { id: 'first' });
  const [second] = await outbox.submit(client, [{ queue: double, payload: 2, dependsOn: [first] }]);
  await expect(outbox.submit(client, debounced)).rejects.toThrow('cannot debounce');
  await expect(outbox.submit(client, double, 1, { key: 'k' })).rejects.toThrow('no option "key"');
  await relay();
  await left();
  void queen.work(double);
  expect(await queen.job(second.id).result()).toBe(4);
  expect(await queen.job('first').status()).toMatchObject({ partition: '1', result: 2 });
});

test('a refused job of an independent task holds up no other', async () => {
  const { relay, connect, queen } = await startOutbox(postgres);
  const [client, mail] = [await connect(), task('mail', { run: (n) => n })];
  await queen.submit(task('other'), null, { id: 'taken' });
  await outbox.submit(client, mail, 1, { id: 'taken' });
  const { id } = await outbox.submit(client, mail, 2);
  const urgent = await outbox.submit(client, mail, 3, { priority: 5 });
  await relay();
  await outbox.sent(client, id, { timeout: '10s' });
  await outbox.sent(client, urgent.id);
  const direct = await queen.submit(mail, 3, { priority: 5 });
  expect(await queen.job(id).status()).toMatchObject({ partition: 'Default' });
  expect((await queen.job(urgent.id).status()).partition).toBe((await direct.status()).partition);
});

test('the deliverAt of a task holds however late its row is sent', async () => {
  const { relay, connect, left, queen } = await startOutbox(postgres);
  const remind = task('remind');
  const nowMs = Date.now();
  const clock = vi.spyOn(Date, 'now').mockReturnValue(nowMs - 3_600_000);
  const submitted = outbox.submit(await connect(), remind, null, { deliverAt: new Date(nowMs) });
  const { id } = await submitted.finally(() => clock.mockRestore());
  await relay();
  await left();
  expect((await queen.job(id).status()).waitingFor).toBeUndefined();
});

test('a list of rows is one INSERT, and keeps its order', async () => {
  const { relay, connect, left, stored, queen } = await startOutbox(postgres);
  const client = await connect();
  const query = vi.fn(
    async (text: string, values?: unknown[]) => (await client.query(text, values)).rows,
  );
  const rows = range(300).map((payload) => ({ queue: 'q', partition: 'a', payload }));
  const sent = await outbox.send({ query }, [
    ...rows,
    { queue: 'q', payload: null, transactionId: 't' },
  ]);
  const jobs = await outbox.submit({ query }, [
    { ...rows[0]!, delay: '1h' },
    { ...rows[1]!, group: 'g' },
  ]);
  expect(await outbox.send({ query }, [])).toEqual([]);
  await expect(outbox.send({ query }, [rows[0]!, { queue: 'q' } as never])).rejects.toThrow('JSON');
  await expect(outbox.send({ query }, [{ ...rows[0]!, urgency: 1 } as never])).rejects.toThrow(
    'no option',
  );
  await client.query('BEGIN');
  await new Outbox({ table: 'queen_outbox.queen_outbox' }).send({ query }, 'other', 1);
  await client.query('ROLLBACK');
  expect([query.mock.calls.map(([text]) => text.slice(0, 6)), sent.length, sent[300]]).toEqual([
    ['SELECT', 'INSERT', 'SELECT', 'INSERT', 'INSERT'],
    301,
    { transactionId: 't' },
  ]);
  await outbox.sent({ query }, 'unknown');
  expect(await outbox.status({ query })).toMatchObject({ pending: 303, isEstimate: false });
  await relay();
  await left();
  expect([await stored(), await stored('Default')]).toEqual([[...range(300), 1], [null]]);
  expect(await Promise.all(jobs.map(({ id }) => queen.job(id).status()))).toMatchObject([
    { waitingFor: 'delay' },
    { group: 'g' },
  ]);
});

// Each has a name that it can store, and bytes that have no form in UTF-8.
test.each([
  ['UTF8', 'é😀', undefined],
  ['SQL_ASCII', 'é😀', 'e9'],
  ['LATIN1', 'é', undefined],
  ['WIN1252', '€', '81'],
  ['EUC_JP', '日本', 'f5a1'],
  ['KOI8R', 'ж', undefined],
])(
  'a database in %s carries every payload, and a bad row holds up only its partition',
  async (encoding, name, bytes) => {
    const { relay, connect, add, left, stored, pool } = await startOutbox(postgres, { encoding });
    const client = await connect();
    const payload = { 'ключ\\': '😀 é ¦ ¥ 日本 \\u00e9 \u0001 \0 \ud800 $1 ?' };
    await outbox.send(client, 'q', payload, { partition: name, headers: { a: name } });
    await outbox.send(client, 'q', new JsonText('"\ud800"'), { partition: name });
    // The broker's error quotes this header's name, and shortens it with "…".
    await pool.query(
      `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload, headers) VALUES ('q', 'b', '0', $1)`,
      [{ [name.repeat(200)]: 'x' }],
    );
    const text = (start: string) => `convert_from(decode('${start}', 'hex'), '${encoding}')`;
    if (bytes !== undefined)
      await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, partition, payload)
      VALUES ('q', 'c', ${text(`22${bytes}22`)}::json), ('q', 'c', '1'), ('q', ${text(bytes)}, '0')`);
    await add('a', ...range(1100));
    await add(name, 'last');
    await relay();
    await left(bytes === undefined ? 1 : 4);
    expect([await stored(), await stored(name)]).toEqual([
      range(1100),
      [payload, '\ud800', 'last'],
    ]);
    const { refusedRows } = await outbox.status(pool);
    const unreadable = Array(bytes === undefined ? 0 : 2).fill(/^invalid_encoding/);
    expect(refusedRows.map(({ error }) => error)).toEqual(
      [/has the name .*(…|\\u2026|\\[0-7]{3})"/, ...unreadable].map((it) =>
        expect.stringMatching(it),
      ),
    );
  },
);

test.each([
  ['LATIN1', '😀'],
  ['EUC_JP', '¦'],
])('a name that %s cannot store is refused', async (encoding, partition) => {
  const { connect, pool } = await startOutbox(postgres, { encoding });
  await expect(outbox.send(await connect(), 'q', 0, { partition })).rejects.toMatchObject({
    code: 'invalid_argument',
    message: expect.stringContaining('encoding lacks a character'),
  });
  expect((await outbox.status(pool)).pending).toBe(0);
});

test("a URL's schema that the search path does not follow needs the table's full name", async () => {
  const { relay, run, pool, database, connect, stored, errors } = await startOutbox(postgres);
  const url = `${database}?schema=app&connection_limit=5&pgbouncer=true`;
  const advice = /schema\.name.*has queen_outbox\.queen_outbox\)/;
  for (const command of ['install', 'status'])
    expect((await run(`outbox ${command} --database ${url}`)).error).toMatch(advice);
  await expect(relay(undefined, { database: url })).rejects.toThrow(advice);
  await expect(new Outbox({ table: 'events' }).install(url)).rejects.toThrow('schema.name');
  const named = new Outbox({ table: 'app.queen_outbox' });
  await named.install(url);
  await named.send(await connect(), 'q', 1, { partition: 'a' });
  await relay(undefined, { of: named, database: url });
  await eventually('the row', async () => (await named.status(pool)).pending === 0);
  expect([await stored(), errors]).toEqual([
    [1],
    [expect.stringContaining('queen_outbox.queen_outbox')],
  ]);
  const followed = `${url}&options=-c%20search_path%3Dapp`;
  expect(await outbox.status(followed)).toMatchObject({ relay: expect.any(String) });
});

test('a URL may have several hosts', async () => {
  const { database } = await startOutbox(postgres);
  const [{ port }, closed, name] = [
    await postgres(),
    await reservePort(),
    new URL(database).pathname.slice(1),
  ];
  for (const url of [
    `postgresql://postgres@127.0.0.1:${closed},127.0.0.1:${port}/${name}?target_session_attrs=read-write`,
    `postgres:///?host=127.0.0.1,127.0.0.1&port=${closed},${port}&user=postgres&dbname=${name}`,
  ])
    expect(await outbox.status(url)).toMatchObject({ pending: 0 });
  await expect(
    outbox.status(
      `postgres://postgres@127.0.0.1:${closed},127.0.0.1:${port}/${name}?options=-c%20default_transaction_read_only%3Don`,
    ),
  ).rejects.toThrow(/host 1: .*ECONNREFUSED.*host 2: it is read-only/);
});

test('sslmode means what it means to psql', async () => {
  const { file, database: plain } = await startOutbox(postgres);
  const authority = new TestAuthority();
  const { cert, key } = authority.issue({ names: 'DNS:another.test' });
  const server = await Postgres.create({
    'server.crt': cert,
    'server.key': key,
    'postgresql.auto.conf': 'ssl = on',
    'pg_hba.conf': 'host postgres all 127.0.0.1/32 trust\nhostssl all all 127.0.0.1/32 trust',
  });
  onTestFinished(() => server.close());
  const secure = await server.database();
  await outbox.install(secure);
  const [root, otherRoot] = [file(authority.cert), file(new TestAuthority('other').cert)];
  const works = (url: string) =>
    outbox.status(url).then(
      () => true,
      () => false,
    );
  const expected = {
    '': [true, true],
    'sslmode=disable': [true, false],
    'sslmode=allow': [true, true],
    'sslmode=prefer': [true, true],
    'sslmode=require': [false, true],
    [`sslmode=require&sslrootcert=${otherRoot}`]: [false, false],
    [`sslmode=verify-ca&sslrootcert=${root}`]: [false, true],
    [`sslmode=verify-full&sslrootcert=${root}`]: [false, false],
    'sslmode=verify-full': [false, false],
    'sslmode=require&sslaccept=strict': [false, false],
    [`sslmode=require&sslcert=${root}`]: [false, true],
    // Release 0.5.0 has checked the name with these, and has never gone without TLS.
    [`sslmode=require&sslrootcert=${root}`]: [false, false],
    [`sslmode=prefer&sslrootcert=${otherRoot}`]: [false, false],
    [`sslmode=require&sslrootcert=${root}&uselibpqcompat=true`]: [false, true],
    'ssl=true': [false, false],
    'sslmode=requir': [false, false],
  };
  const results = {};
  for (const query of Object.keys(expected))
    results[query] = [await works(`${plain}?${query}`), await works(`${secure}?${query}`)];
  expect(results).toEqual(expected);
  await expect(outbox.status(`${secure}?sslmode=require&sslrootcert=${root}`)).rejects.toThrow(
    /altnames.*uselibpqcompat=true/s,
  );
});

test('the priority of a row reaches the broker, and is no header there', async () => {
  const { relay, connect, left, queen } = await startOutbox(postgres);
  const client = await connect();
  const query = async (text: string, values?: unknown[]) => (await client.query(text, values)).rows;
  await outbox.send({ query }, [
    { queue: 'q', partition: 'plain', payload: 0 },
    { queue: 'q', partition: 'low', payload: 0, priority: 1 },
    { queue: 'q', partition: 'high', payload: 0, priority: 9, headers: { a: 'b' } },
  ]);
  await outbox.submit({ query }, 'q', 0, { partition: 'job', priority: 5 });
  await query(`INSERT INTO queen_outbox.queen_outbox (queue, partition, payload, headers)
    VALUES ('q', 'sql', '0', '{"queen-priority": 3}')`);
  await expect(outbox.send({ query }, 'q', 0, { priority: 10 })).rejects.toThrow('from 0 to 9');
  await relay();
  await left();
  const popped = [];
  for (const _ of range(5)) popped.push(...(await queen.queue('q').partitions(1).batch(1).pop()));
  expect(popped.map(({ partition }) => partition)).toEqual(['high', 'job', 'sql', 'low', 'plain']);
  expect([popped[0]!.headers, popped[3]!.headers]).toEqual([{ a: 'b' }, popped[4]!.headers]);
});

test('a row with a priority and no partition passes Default, unless it names that', async () => {
  const { relay, connect, left, queen } = await startOutbox(postgres);
  const client = await connect();
  const query = async (text: string, values?: unknown[]) => (await client.query(text, values)).rows;
  await outbox.send({ query }, 'mails', 'named', { partition: 'Default', priority: 1 });
  await outbox.submit({ query }, 'mails', 'named job', { partition: 'Default', priority: 1 });
  await outbox.send({ query }, 'mails', 'sdk', { priority: 2, transactionId: 'once' });
  await outbox.submit({ query }, 'mails', 'sdk job', { priority: 3 });
  await query(`INSERT INTO queen_outbox.queen_outbox (queue, payload, headers, job, transaction_id) VALUES
    ('mails', '"sql"', '{"queen-priority": 4}', NULL, 'a'),
    ('mails', '"sql job"', NULL, '{"id": "j", "priority": 5}', 'b'),
    ('mails', '"repeat"', '{"queen-priority": 6}', NULL, 'once')`);
  await relay();
  await left();
  const popped = await queen.queue('mails').partitions(9).batch(9).pop();
  expect(popped.map(({ data, partition }) => [data, partition])).toEqual([
    ['sql job', 'Default.priority-5'],
    ['sql', 'Default.priority-4'],
    ['sdk job', 'Default.priority-3'],
    ['sdk', 'Default.priority-2'],
    ['named', 'Default'],
    ['named job', 'Default'],
  ]);
});

test('a job has what an asynchronous schema generates, its deadline, and needs no debounce key', async () => {
  const { relay, connect, queen } = await startOutbox(postgres);
  const input = z
    .object({ id: z.string().default(() => crypto.randomUUID()) })
    .refine(async () => true);
  const contract = task('index', { input, partition: (it) => it.id, deadline: '1h' });
  const debounced = task('index', { debounce: { key: () => 'k', wait: 1 }, run: (it) => it.id });
  void queen.work(debounced);
  await vi.waitFor(async () =>
    expect((await queen.queue('index').group('tasks').getMode()).task).toBeDefined(),
  );
  const client = await connect();
  const { id } = await outbox.submit(client, contract, {});
  await relay();
  await outbox.sent(client, id);
  const partition = await queen.job(id).result();
  expect(await queen.job(id).status()).toMatchObject({ partition, deadlineAt: expect.anything() });
});
