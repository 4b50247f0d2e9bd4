// An order is charged, approved if it is large, and shipped. One that is refused, fails or is cancelled is refunded.

import { event, NonRetryableError, task } from 'queen-ts';
import type { StepContext, UndoContext } from 'queen-ts';

const APPROVAL_CENTS_MIN = 10_000;

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly cents: number;
}

/** The outside services. Each takes the step's `idempotencyKey`, because a step that was running at a crash repeats. */
export interface Shop {
  charge(order: Order, step: StepContext): Promise<unknown>;
  /** Gives a tracking code. */
  ship(order: Order, step: StepContext): Promise<string>;
  /** Pays back whatever was charged with the key `stepKey`, if anything, and stops the order's shipment. */
  refund(order: Order, undo: UndoContext<unknown>): Promise<unknown>;
}

export const approval = event<{ isApproved: boolean }>('approval');
export const fulfil = task<Order, string>('fulfil', {
  partition: (order) => order.customer,
  deadline: '7d',
  timeout: '30s',
});
const ship = task<Order, string>('ship', { retries: 5, timeout: '30s' });

/** The tasks for `queen.work()`. */
export const orderTasks = (shop: Shop) => [
  ship.implement((order, context) => shop.ship(order, context)),

  fulfil.implement(async (order, { step }) => {
    await step.run('charge', (context) => shop.charge(order, context), {
      undo: (context) => shop.refund(order, context),
    });
    if (order.cents >= APPROVAL_CENTS_MIN) {
      const answer = await step.waitForEvent('approval', approval, { timeout: '3d' });
      if (!answer?.isApproved) throw new NonRetryableError('the order was not approved');
    }
    return step.call('ship', ship, order);
  }),
];
