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
