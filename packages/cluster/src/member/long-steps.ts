// An atomic request with very many messages blocks the leader while it plans, and each follower while it applies. Its
// sender warns all members first, so that none takes the silence for a failure.

import type { Clock } from '@queen-ts/base';
import { PUSH_PART } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';
import type { NodeBroker } from '../broker/node-interface.ts';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';

/** How long a request waits for a member to confirm the warning, in microseconds. */
const CONFIRM_US = 250_000;

/** Whether a command has more messages than one part of a push that can be cut. */
export function isLongStep(command: Command): boolean {
  if (command.kind === 'push') return command.itemCount > PUSH_PART.ITEMS_MAX;
  if (command.kind !== 'transaction' && command.kind !== 'streamCycle') return false;
  const acks = command.kind === 'transaction' ? command.acks : [];
  const count = acks.reduce((sum, it) => sum + it.itemCount, command.push?.itemCount ?? 0);
  return count > PUSH_PART.ITEMS_MAX;
}

/** Never rejects: a member that misses the warning cannot win an election against the others. */
export async function announceLongStep({
  local,
  transport,
  clock,
}: {
  readonly local: NodeBroker;
  readonly transport: CallTransport;
  readonly clock: Clock;
}): Promise<void> {
  const { id: self, membership } = local.raftStatus;
  const call = { kind: CALL.LONG_STEP, body: {}, deadlineUs: clock.monotonicUs() + CONFIRM_US };
  const others = membership.members.filter(({ id }) => id !== self);
  local.expectLongStep?.();
  await Promise.allSettled(others.map(({ id }) => callPeer(transport, id, call)));
}
