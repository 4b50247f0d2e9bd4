// `admin.call()`, which reaches a route by its method and path.

import { expect, test, vi } from 'vitest';
import { useSdk } from './fixture.ts';

const { connect, queueName } = useSdk();

const GROUP = '/api/v1/consumer-groups/:group/queues/:queue';

test.each(['..', '.', '-', 'a/b ?é#', ':queue', '$&'])('reaches the partition %j', async (name) => {
  const queen = connect();
  const queue = queueName();
  // A strict push refuses the names that no path can hold.
  const lax = connect({ headers: { 'queen-strict': 'false' } });
  await lax.queue(queue).send(1, { partition: name });
  await queen.queue(queue).send(2, { partition: 'other' });
  const erased = await queen.admin.call(
    'DELETE /api/v1/resources/queues/:queue/partitions/:partition',
    { params: { queue, partition: name } },
  );
  expect(erased).toMatchObject({ partition: name });
  const { partitions } = await queen.admin.call('GET /api/v1/resources/queues/:queue/partitions', {
    params: { queue },
    query: { limit: 5, after: null },
  });
  expect(partitions.map((it) => it.name)).toEqual(['other']);
});

test.each([
  [{ params: { queue: '..' } }, 'cannot be part of a URL path'],
  [{ params: { name: 'a' } }, 'missing or empty'],
  [{ params: { queue: 'a' }, force: true }, 'call() has no option "force"'],
])('refuses %j', async (input, message) => {
  const call = connect().admin.call('DELETE /api/v1/resources/queues/:queue', input);
  await expect(call).rejects.toMatchObject({ code: 'invalid_argument' });
  await expect(call).rejects.toThrow(message);
});

test('sends a body as it is, or not at all', async () => {
  const { admin } = connect();
  const params = { name: queueName() };
  const put = (payload) =>
    admin.call('PUT /api/v1/schedules/:name', {
      params,
      body: { queue: 'q', cron: '0 0 1 1 *', timezone: undefined, payload },
    });
  await put({ a: 1 });
  await expect(put({ a: Number.NaN })).rejects.toMatchObject({ code: 'invalid_payload' });
  expect((await admin.call('GET /api/v1/schedules/:name', { params })).payload).toEqual({ a: 1 });
});

test('logs the warning about a change once, and none about a read', async () => {
  const error = vi.fn();
  const queen = connect({ logger: { info() {}, warn() {}, error } });
  const params = { queue: queueName(), group: 'typo' };
  await queen.queue(params.queue).send(1);
  await queen.queue(params.queue).group('real').wait(false).pop();
  const { warning } = await queen.admin.call(`PUT ${GROUP}/limits`, {
    params,
    body: { maxInFlight: 1 },
  });
  expect(await queen.admin.call(`GET ${GROUP}/limits`, { params })).toMatchObject({ warning });
  expect(error.mock.calls).toEqual([[`queen: ${warning}`, expect.anything()]]);
});
