// Type-level tests. `npm run check:types` verifies them; nothing runs them.

import { expectTypeOf } from 'vitest';
import { event, task } from '../../index.ts';
import type { Queen, StandardSchema } from '../../index.ts';
import type { Outbox } from '../../outbox/index.ts';

interface Order {
  id: string;
}

declare const Order: StandardSchema<Order, Order & { at: Date }>;
declare const Receipt: StandardSchema<{ receipt: string }>;
declare const Approval: StandardSchema<{ by: string }>;
declare const connection: Parameters<Outbox['send']>[0];

const approval = event('approval', Approval);
const contract = task('charge', { input: Order, output: Receipt, partition: ({ id }) => id });
const typed = task<Order, number>('typed');
const double = task('double', { run: (n: number) => ({ n: 2 * n, at: new Date() }) });
const tick = task('tick', { run: async () => {} });
const inferred = task('inferred', {
  run: (order: Order, { step }) => step.run('id', () => order.id),
  partition: (order) => (expectTypeOf(order).toEqualTypeOf<Order>(), order.id),
});
const keyedFirst = task('keyed first', {
  partition: (order) => order.id,
  run: (order: Order, { step }) => step.run('id', () => order.id),
});

const fulfil = task('fulfil', {
  input: Order,
  partition: (order) => order.id,
  debounce: { key: (order) => order.id, wait: '1s' },
  async run(order, { step }) {
    expectTypeOf(order.at).toEqualTypeOf<Date>();
    expectTypeOf(await step.call('c', contract, order)).toEqualTypeOf<{ receipt: string }>();
    expectTypeOf(await step.run('d', () => [new Date()])).toEqualTypeOf<string[]>();
    expectTypeOf(await step.waitForEvent('w', approval)).toEqualTypeOf<{ by: string }>();
    const late = await step.waitForEvent('w', approval, { timeout: '1d' });
    expectTypeOf(late).toEqualTypeOf<{ by: string } | undefined>();
    await step.call('t', tick);
    // @ts-expect-error The child has another input.
    await step.call('c', double, order);
    // @ts-expect-error A child is a task, not a name.
    await step.call('c', 'charge', order);
    // @ts-expect-error An event is not a name.
    await step.waitForEvent('w', 'approval');
    return step.run('ship', ({ idempotencyKey }) => ({ label: idempotencyKey }));
  },
});

export function codeFitsItsSchemas(): void {
  contract.implement(({ at }) => ({ receipt: at.toJSON() }));
  // @ts-expect-error The result lacks a member.
  contract.implement(() => ({}));
  // @ts-expect-error The result has the wrong type.
  typed.implement(async () => 'one');
  // @ts-expect-error The result lacks a member.
  task('t', { input: Order, output: Receipt, run: async () => ({}) });
  // @ts-expect-error The result has the wrong type.
  task('t', { output: Receipt, run: () => ({ receipt: 1 }) });
  // @ts-expect-error The code takes another input.
  task('t', { input: Order, run: (n: number) => n });
  // @ts-expect-error There is no such option.
  task('t', { retry: 1, run: () => 1 });
}

export async function callsFitTheirTask(queen: Queen, outbox: Outbox, order: Order): Promise<void> {
  const job = await queen.submit(fulfil, order, { id: order.id });
  expectTypeOf(await job.result()).toEqualTypeOf<{ label: string }>();
  expectTypeOf(await queen.run(double, 1)).toEqualTypeOf<{ n: number; at: string }>();
  expectTypeOf(await queen.run(typed, order, { timeout: '1s' })).toEqualTypeOf<number>();
  expectTypeOf(await queen.run(inferred, order)).toEqualTypeOf<string>();
  expectTypeOf(await queen.run(keyedFirst, order)).toEqualTypeOf<string>();
  // @ts-expect-error The input has the wrong type.
  await queen.run(keyedFirst, 1);
  await queen.run(tick);
  await job.sendEvent(approval, { by: 'ada' }, { id: 1 });
  await job.sendEvent(event('plain'));
  await queen.work([fulfil, double, tick, typed.implement(() => 1)]).on('failed', () => {});
  await queen.work(new URL('file:///tasks.js'), { threads: 2 }).close();
  queen.transaction().queue(fulfil).submit(order, { id: 1 });
  await queen.schedules.put('s', { queue: fulfil, payload: order, every: '1h' });
  await queen.admin.setPool('p', {
    key: '{key}',
    groups: [fulfil, { queue: double, key: '{key}' }],
  });
  await outbox.submit(connection, fulfil, order);
  await outbox.submit(connection, [
    { queue: double, payload: 1 },
    { queue: 'plain', payload: 'x' },
  ]);
  // @ts-expect-error The input has the wrong type.
  await queen.submit(fulfil, { id: 1 });
  // @ts-expect-error The input is missing.
  await queen.run(double);
  // @ts-expect-error The data has the wrong type.
  await job.sendEvent(approval, { by: 1 });
  // @ts-expect-error A contract has no code.
  await queen.work([contract]);
  // @ts-expect-error The input has the wrong type.
  queen.transaction().queue(double).submit('1');
  // @ts-expect-error The input has the wrong type.
  await queen.schedules.put('s', { queue: double, payload: order, every: '1h' });
  // @ts-expect-error The input has the wrong type.
  await outbox.submit(connection, double, order);
  // @ts-expect-error The input has the wrong type.
  await outbox.submit(connection, [{ queue: double, payload: order }]);
}
