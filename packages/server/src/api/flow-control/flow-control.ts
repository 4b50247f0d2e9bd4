// What the routes of pauses, limits, pools and repairs share: the pause and the rate that a body asks for, and refusals.

import { BrokerError, FLOW_LIMITS } from '@queen-ts/protocol';
import type { CommandOf, Rate } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { Reply, returns } from '../contract/index.ts';
import type { Call } from '../contract/index.ts';
import { OperationRefusal } from './schemas.ts';
import type { LimitsBody, PauseBody } from './schemas.ts';

type Refusal = z.infer<typeof OperationRefusal>;

const MISSING = {
  noGroup: { code: 'no_such_group', error: 'this group has never popped from the queue' },
  noPartition: { code: 'no_such_partition', error: 'the queue has no such partition' },
};

/** Describes the response of {@link notFound}. */
export const NOT_FOUND = returns(
  OperationRefusal,
  { success: false, code: 'no_such_queue', error: missingQueue('orders') },
  'No such durable queue, group or partition.',
);

/** The response for a group or partition that is missing, or a queue that is missing or ephemeral. */
export function notFound(
  edge: Edge,
  queue: string,
  what: 'noQueue' | keyof typeof MISSING = 'noQueue',
): Reply<404, Refusal> {
  if (what !== 'noQueue') return new Reply(404, { success: false, ...MISSING[what] });
  const error =
    edge.ephemeral.depth(queue, undefined) === undefined
      ? missingQueue(queue)
      : 'this queue is ephemeral, and the operation needs a durable queue';
  return new Reply(404, { success: false, code: 'no_such_queue', error });
}

/** The error text for a queue that does not exist. */
export function missingQueue(queue: string): string {
  return `there is no queue ${JSON.stringify(queue)}: push to it or configure it first`;
}

/** Who makes a change: the subject of the token, followed by what the request says. */
export function actorOf(exchange: Exchange, claimed?: string | null): string | undefined {
  const subject = principalOf(exchange).subject?.slice(0, FLOW_LIMITS.byLengthMax);
  const actor = subject && claimed ? `${subject} (${claimed})` : subject || claimed;
  return actor ? actor.toWellFormed() : undefined;
}

/** The pause that a body asks for. */
export function askedPause({
  exchange,
  body = {},
}: Call<unknown, unknown, z.infer<typeof PauseBody> | undefined>): CommandOf<'setPause'>['pause'] {
  return {
    durationMs: body.durationMs ?? undefined,
    by: actorOf(exchange, body.by),
    reason: body.reason?.toWellFormed() || undefined,
  };
}

/** Checks the limits of a group. */
export function limitsOf(sent: z.infer<typeof LimitsBody>): CommandOf<'setLimits'>['limits'] {
  return {
    rate: rateOf('rate', sent.rate),
    partitionRate: rateOf('partitionRate', sent.partitionRate),
    maxInFlight: sent.maxInFlight ?? undefined,
  };
}

/** Checks a rate. `name` is its field, for the error. */
export function rateOf(name: string, sent: z.infer<typeof LimitsBody>['rate']): Rate | undefined {
  if (sent == null) return undefined;
  const { count, perMs } = sent;
  const burst = sent.burst ?? count;
  if (burst <= count) return { count, perMs, burst };
  const message = `${name}.burst (${burst}) must be at most ${name}.count (${count}): for a larger burst, multiply count and perMs by the same number`;
  throw new BrokerError('bad_request', message);
}
