// Type-level tests. `npm run check:types` verifies them; nothing runs them.

import { expectTypeOf } from 'vitest';
import type { BufferedResult, Pool, PushResult, Queen, StandardSchema } from './index.ts';

interface Order {
  orderId: number;
}

export async function typeArgumentReachesEverything(queen: Queen) {
  const orders = queen.queue<Order>('orders').group('g');
  expectTypeOf(await orders.push([{ data: { orderId: 1 } }, { orderId: 2 }])).toEqualTypeOf<
    PushResult[]
  >();
  expectTypeOf(await orders.buffer().push({ orderId: 1 })).toEqualTypeOf<BufferedResult>();
  // @ts-expect-error The payload has the wrong type.
  await orders.push({ data: { orderId: '1' } });
  // @ts-expect-error A payload with a key `data` needs an envelope.
  await queen.queue<{ data: number }>('q').push({ data: 1 });
  await orders.consume((messages) => expectTypeOf(messages[0]!.data).toEqualTypeOf<Order>());
  await orders
    .each()
    .batch(5)
    .consume(({ data }) => expectTypeOf(data).toEqualTypeOf<Order>());
  for await (const { data } of orders.messages()) expectTypeOf(data).toEqualTypeOf<Order>();
  expectTypeOf((await orders.pop())[0]!.data).toEqualTypeOf<Order>();
  expectTypeOf((await orders.dlq().get()).messages[0]!.data).toEqualTypeOf<Order>();
}

export async function schemaGivesInputAndOutput(
  queen: Queen,
  schema: StandardSchema<{ at: string }, { at: Date }>,
) {
  const events = queen.queue('events', { schema });
  await events.push({ data: { at: '2026-01-01' } });
  // @ts-expect-error A push takes the schema's input.
  await events.push({ data: { at: new Date() } });
  await events.each().consume(({ data }) => expectTypeOf(data.at).toEqualTypeOf<Date>());
  expectTypeOf((await events.dlq().get()).messages[0]!.data.at).toEqualTypeOf<string>();
}

export async function routesHaveTheirTypes({ admin }: Queen) {
  const params = { pool: 'llm' };
  expectTypeOf(await admin.call('GET /api/v1/pools/:pool', { params })).toEqualTypeOf<Pool>();
  // @ts-expect-error The path has a parameter.
  await admin.call('GET /api/v1/pools/:pool');
  // @ts-expect-error The body lacks `groups`.
  await admin.call('PUT /api/v1/pools/:pool', { params, body: { key: '{key}' } });
  // @ts-expect-error The route has no such query parameter.
  await admin.listQueues({ serach: 'a' });
  const [plain] = (await admin.listQueues()).queues;
  expectTypeOf(plain!.lagSeconds).toEqualTypeOf<number | undefined>();
  const [withTotals] = (await admin.listQueues({ totals: true })).queues;
  expectTypeOf(withTotals!.lagSeconds).toEqualTypeOf<number>();
  expectTypeOf(await admin.getQueue('q')).toExtend<Record<string, unknown>>();
}
