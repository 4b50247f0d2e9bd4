// Type-level tests. `npm run check:types` verifies them; nothing runs them.

import { expectTypeOf } from 'vitest';
import type { BufferedResult, PushResult, Queen, StandardSchema } from './index.ts';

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
