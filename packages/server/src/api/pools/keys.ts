// What the keys of a pool use, and their pauses, as responses show them.

import { readIdleKeys } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type {
  Calendar,
  CommandOf,
  KeyUse,
  OutcomeFor,
  Pause,
  SlotHolder,
} from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Call } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { groupBody, limitsBody, noPool } from './definition.ts';
import type { PoolKey, PoolKeyDetail } from './schemas.ts';

type KeyBody = z.infer<typeof PoolKey>;
type GroupHolds = OutcomeFor<'readPoolKeys'>['groupHolds'];

/** Asks the leader, which alone counts slots. A standby knows only overrides and pauses. */
export async function readKeys(
  { edge, write }: Call,
  asked: Omit<CommandOf<'readPoolKeys'>, 'kind'>,
): Promise<OutcomeFor<'readPoolKeys'>> {
  const command = { kind: 'readPoolKeys', ...asked } as const;
  const found = await submitCommand(edge, write, command).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code !== 'standby') throw error;
    return readState(edge, (view) => readIdleKeys(view, command));
  });
  if (!found.isFound) throw noPool(asked.pool);
  return found;
}

export function keyPauseBody(pause: Pause | undefined, calendar: Calendar): KeyBody['pause'] {
  if (pause === undefined) return null;
  const { by = null, reason = null, sinceUs, untilUs } = pause;
  const until = untilUs === undefined ? null : calendar.formatMs(untilUs);
  return { by, reason, at: calendar.formatMs(sinceUs), until };
}

export function keyBody(use: KeyUse, calendar: Calendar, groupHolds?: GroupHolds): KeyBody {
  const { key, slots, ready, waitUs, heldBy = null, weight, hasOverride } = use;
  const hold = groupHolds?.find((it) => it.key === key);
  const held = hold
    ? { heldBy: hold.reason, heldIn: { queue: hold.queue, group: groupBody(hold.group) } }
    : { heldBy };
  const [waitMs, pause] = [Math.floor(waitUs / 1000), keyPauseBody(use.pause, calendar)];
  return { key, slots, ready, waitMs, ...held, ...limitsBody(use), weight, hasOverride, pause };
}

export function keyDetailBody(
  use: KeyUse,
  holders: readonly SlotHolder[],
  calendar: Calendar,
  groupHolds?: GroupHolds,
): z.infer<typeof PoolKeyDetail> {
  const shown = holders.map((it) => ({ ...it, group: groupBody(it.group) }));
  return { ...keyBody(use, calendar, groupHolds), holders: shown };
}
