// Seals the payload of a schedule once for all of its messages, so the leader fires it without a key.

import { createHmac } from 'node:crypto';
import { encodeUtf8 } from '@queen-ts/base';
import { scheduleTxn, SealBindings } from '@queen-ts/protocol';
import type { PutScheduleCommand, ScheduleDefinition } from '@queen-ts/protocol';
import type { Sealer } from './seal-timers.ts';

const FINGERPRINT_SIZE = 16;

/**
 * Returns a copy of the command with a sealed payload.
 * @param key keys the fingerprint. So it reveals nothing, and a PUT after a key rotation seals the payload anew.
 */
export function sealSchedule(
  command: PutScheduleCommand,
  { sealing, cipher }: Sealer,
  key: Uint8Array | undefined,
): PutScheduleCommand {
  if (cipher === undefined || key === undefined) return { ...command, sealing };
  const { definition } = command;
  const binding = scheduleBinding(command.name, definition);
  const hmac = createHmac('sha256', key).update('queen-ts schedule').update(binding);
  const fingerprint = hmac.update(definition.payload).digest().subarray(0, FINGERPRINT_SIZE);
  const payload = cipher.sealShared(definition.payload, binding);
  return { ...command, sealing, definition: { ...definition, payload, fingerprint } };
}

/** What a schedule's sealed payload is bound to. */
export function scheduleBinding(
  name: string,
  { queue, partition }: ScheduleDefinition,
): Uint8Array {
  return new SealBindings(queue, partition).given(encodeUtf8(scheduleTxn(name, '')));
}
