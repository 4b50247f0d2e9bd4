// The mode of a consumer group on a queue: ordered, or pop mode with one receipt per message.

import type { BodyOf } from '../http/routes.ts';

type ModeBody = BodyOf<'PUT /api/v1/consumer-groups/:group/queues/:queue/mode'>;

/** How a group shares the messages of a partition. */
export type GroupMode = ModeBody['mode'];

/** Options to change (null restores a default), and how to make the change. */
export type ModeChange = NonNullable<ModeBody['options']> & Omit<ModeBody, 'mode' | 'options'>;

/** The body of the request that sets a mode. */
export function modeBody(mode: GroupMode, change: ModeChange): ModeBody {
  const { inFlight, drainTimeoutMs, optionsMode, expectedVersion, dryRun, ...rest } = change;
  const options = Object.keys(rest).length === 0 ? undefined : rest;
  return { mode, options, optionsMode, inFlight, drainTimeoutMs, expectedVersion, dryRun };
}
