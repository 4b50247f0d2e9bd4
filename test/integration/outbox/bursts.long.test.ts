// What one queue, key or row does to the others. Waits are counted in requests, not in time.

import { randomBelow, SeededRng } from '@queen-ts/base';
import { Client } from 'pg';
import { expect, vi } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { usePostgres } from '../../support/postgres.ts';
import { outbox, range, startOutbox, test } from './fixture.ts';

const postgres = usePostgres();

const burst = (count: number, queue: string, partition: string, payload = `'0'`) =>
  `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload) SELECT ${queue}, ${partition}, ${payload} FROM generate_series(1, ${count}) i;`;
const single = (queue: string, partition: string) =>
  burst(1, `'${queue}'`, `'${partition}'`, `'"single"'`);

test.each([
  [
    'another queue, between bursts',
    burst(9000, `'b'`, 'i') + single('q', 'a') + burst(99, `'b'`, 'i'),
  ],
  [
    'another key, between bursts',
    burst(9000, `'q'`, `'k/' || i`) + single('q', 'z/1') + burst(99, `'q'`, `'k/' || i`),
  ],
  [
    'another partition of the key, between bursts',
    burst(9000, `'q'`, `'k/' || i % 9`) + single('q', 'k/z') + burst(99, `'q'`, `'k/1'`),
  ],
  ['one more of many partitions', burst(9000, `'q'`, 'i') + single('q', 'z')],
  ['one more of many queues', burst(9000, `'b' || i % 500`, `'p'`) + single('q', 'z')],
  [
    'another queue, among large rows',
    burst(300, `'b'`, 'i', `to_json(repeat('x', 100000))`) +
      single('q', 'a') +
      burst(40, `'b'`, 'i'),
  ],
])('a row goes ahead of a burst: %s', async (_, sql) => {
  const { relay, pool, requests } = await startOutbox(postgres);
  await pool.query(sql);
  // Turns take a share of the time, so a slow broker lets one follow each batch.
  const clock = performance.now.bind(performance);
  const now = vi
    .spyOn(performance, 'now')
    .mockImplementation(() => clock() + 10_000 * requests.length);
  await using _relay = await relay();
  const position = () => requests.findIndex((it) => it.includes('"single"'));
  await eventually('the row', () => position() >= 0, 600_000).finally(() => now.mockRestore());
  expect(position()).toBeLessThan(6);
});

test('turns keep the order of each partition, also around refused rows and jobs', async () => {
  const { relay, pool, left, stored, connect } = await startOutbox(postgres);
  const [rng, client] = [new SeededRng(7), await connect()];
  const names = ['a', 'a/1', 'a/2', 'a0', 'é/😀', ...range(20).map((i) => `k${i % 3}/${i}`)];
  const rows = range(6000).map((payload) => ({
    queue: 'q',
    payload,
    partition: names[randomBelow(rng, names.length)]!,
  }));
  await outbox.send(client, rows);
  await pool.query(
    `UPDATE queen_outbox.queen_outbox SET headers = '[]' WHERE id % 997 = 0; UPDATE queen_outbox.queen_outbox SET job = '{}' WHERE id % 501 = 0`,
  );
  await relay();
  await eventually('the refused rows to be mended', async () => {
    await pool.query(
      'UPDATE queen_outbox.queen_outbox SET headers = null, retry_at = null WHERE error IS NOT NULL',
    );
    return (await outbox.status(pool)).pending === 0;
  });
  await left();
  for (const name of names)
    expect(await stored(name)).toEqual(
      rows.filter((it) => it.partition === name).map((it) => it.payload),
    );
});

test('a key whose rows are refused does not hold up another of its queue', async () => {
  const { relay, pool, stored } = await startOutbox(postgres);
  await pool.query(
    `${burst(3000, `'q'`, `'k/' || i`)} UPDATE queen_outbox.queen_outbox SET headers = '[]'; ${single('q', 'z/1')}`,
  );
  await relay();
  await eventually('the row', async () => (await stored('z/1')).length > 0);
  expect((await outbox.status(pool)).refused).toBeLessThan(500);
});

test('repeated transaction ids cost a request for each batch, not for each repeat', async () => {
  const { relay, pool, left, queen, requests } = await startOutbox(postgres);
  await queen
    .queue('d')
    .push(range(200).map((i) => ({ data: 'first', transactionId: 20 * (i + 1) })));
  await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, payload, transaction_id)
    SELECT 'd', to_json(i), CASE i % 100 WHEN 1 THEN i - 1 ELSE i END FROM generate_series(2, 4000) i`);
  const running = await relay();
  await left();
  await running.close();
  const expected = range(4001).filter((i) => i > 1 && i % 20 !== 0 && i % 100 !== 1);
  expect((await queen.queue('d').batch(9999).pop()).slice(200).map(({ data }) => data)).toEqual(
    expected,
  );
  expect(running.metrics()).toContain(`duplicates_total ${3999 - expected.length}\n`);
  expect(requests.length).toBeLessThan(30);
});

test('a job does not overtake its dependency', async () => {
  const { relay, pool, left, connect, errors, queen } = await startOutbox(postgres);
  const client = await connect();
  await pool.query(burst(4000, `'q'`, `'a'`));
  const first = await outbox.submit(client, 'q', 0, { partition: 'a' });
  const second = await outbox.submit(client, 'other', 0, { dependsOn: [first] });
  await relay();
  await left();
  expect([(await queen.job(second.id).status()).waitingFor, errors]).toEqual(['dependencies', []]);
});

test('a job whose dependency is gone fails and lets its partition go on, unless that is still in the table', async () => {
  const { relay, pool, connect, queen } = await startOutbox(postgres);
  const client = await connect();
  const refused = await outbox.submit(client, 'q', 0);
  await pool.query(
    `UPDATE queen_outbox.queen_outbox SET is_held = true, error = 'refused', retry_at = 'infinity'`,
  );
  const [waits, fails, later] = await outbox.submit(client, [
    { queue: 'waits', payload: 0, dependsOn: [refused] },
    { queue: 'fails', payload: 0, dependsOn: ['expired'] },
    { queue: 'fails', payload: 1 },
  ]);
  await relay();
  await outbox.sent(pool, later!.id, { timeout: '10s' });
  expect(await queen.job(fails!.id).status()).toMatchObject({
    state: 'failed',
    error: expect.stringContaining('expired'),
  });
  await expect(queen.job(waits!.id).status()).rejects.toMatchObject({ code: 'job_not_found' });
});

test('only the relay that sends listens, and the others write nothing', async () => {
  const { relay, pool, add, left, database } = await startOutbox(postgres);
  const statements = vi.spyOn(Client.prototype, 'query');
  const count = (pattern: RegExp) =>
    statements.mock.calls.filter(([it]) => pattern.test(it)).length;
  try {
    const [first] = [await relay(), await relay(), await relay(undefined, { database })];
    const writers = statements.mock.contexts.filter((_, i) =>
      /INSERT INTO "queen_outbox"\."queen_outbox_relay"/.test(statements.mock.calls[i]![0]),
    );
    expect([count(/ LISTEN/), new Set(writers).size]).toEqual([1, 1]);
    await first.close();
    await add('a', 0);
    await left();
    expect([count(/ LISTEN/), (await outbox.status(pool)).relay]).toEqual([2, expect.any(String)]);
  } finally {
    statements.mockRestore();
  }
});
