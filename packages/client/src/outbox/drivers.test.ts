import { expect, test } from 'vitest';
import { Outbox } from './outbox.ts';

test.each([
  [{ query: async () => undefined }],
  [{ query: async () => ({ rowCount: 1 }) }],
  [{ unsafe: (sql: string) => ({ sql }) }],
])('a connection that gives no rows is not trusted: %o', async (connection) => {
  const outbox = new Outbox({ table: 'a.b' });
  for (const call of [
    outbox.send(connection as never, 'q', 1),
    outbox.install(connection as never),
  ])
    await expect(call).rejects.toThrow('no list of rows');
});

test("Neon's HTTP driver is refused, also under Drizzle", async () => {
  const client = Object.assign(() => {}, { unsafe() {}, transaction() {}, query: async () => [] });
  for (const it of [client, { execute() {}, session: { client } }])
    await expect(new Outbox().send(it, 'q', 1)).rejects.toThrow("Neon's HTTP driver");
});

test.each([
  [
    'parses texts that look like JSON',
    (name, text) => [name, /^[[{]/.test(text) ? JSON.parse(text) : text],
  ],
  ['renames columns', (name, text) => [name.toUpperCase(), text]],
])('the status is read through a connection that %s', async (_, change) => {
  const status = { pending: 1, refusedRows: [{ partition: '{"a":1}' }] };
  const query = async (sql: string) => {
    if (sql.endsWith(' AS home')) return [Object.fromEntries([change('home', 'app')])];
    expect(sql).toContain('"app"."queen_outbox"');
    const prefix = /SELECT (?:'(\w+)' \|\| )?json_build_object/.exec(sql)![1] ?? '';
    return [Object.fromEntries([change('status', prefix + JSON.stringify(status))])];
  };
  expect(await new Outbox().status({ query })).toEqual(status);
});
