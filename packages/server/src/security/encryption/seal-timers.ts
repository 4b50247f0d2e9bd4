// Seals the payloads of timers. Each is bound to the message that its timer will append, so the leader
// fires it without a key.

import { encodeUtf8 } from '@queen-ts/base';
import { SealBindings, timerTxn, SEAL_SIZE } from '@queen-ts/protocol';
import type { Sealing, TimerOperation, TimersCommand } from '@queen-ts/protocol';
import type { Cipher } from './tenant-cipher.ts';

/** What a node does for the queues that encrypt. Without a cipher, `sealing` only says why not. */
export interface Sealer {
  readonly encrypts: (queue: string) => boolean;
  readonly sealing: Sealing;
  readonly cipher: Cipher | undefined;
}

/** The queues to which a command's timers will append. */
export function scheduledQueues({ operations }: TimersCommand): string[] {
  return operations.filter(({ op }) => op === 'schedule').map(({ queue }) => queue);
}

/** Returns a copy of the command with sealed payloads. Yields after each one. */
export function* sealTimers(
  command: TimersCommand,
  { encrypts, sealing, cipher }: Sealer,
): Generator<undefined, TimersCommand> {
  const operations: TimerOperation[] = [...command.operations];
  for (const [position, operation] of operations.entries()) {
    if (operation.op !== 'schedule' || !encrypts(operation.queue)) continue;
    let { payload } = operation;
    if (cipher !== undefined) {
      const txn = encodeUtf8(timerTxn(operation, command.idBase, position));
      const binding = new SealBindings(operation.queue, operation.partition).given(txn);
      payload = new Uint8Array(operation.payload.length + SEAL_SIZE);
      cipher.seal(operation.payload, binding, payload, 0);
    }
    operations[position] = { ...operation, payload, sealing };
    yield;
  }
  return { ...command, operations };
}
