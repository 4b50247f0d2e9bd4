// Writers can fill the memory for remembered results. Consumers have a reserve beyond it, and deletions a further one,
// so that neither is refused because of the traffic before it.

import { growsDisk, priorityOf } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';

/** A tenant's share of the largest must stay well below 1, or it would leave nothing for the writes of others. */
const FACTOR = { WRITE: 1, CONSUME: 17 / 16, REMOVE: 9 / 8 } as const;

/** The multiple of `clientRequestBytesMax` up to which a command's result is remembered. */
export function resultMemoryFactor(command: Command): number {
  if (growsDisk(command)) return FACTOR.WRITE;
  switch (command.kind) {
    case 'pop':
    case 'ack':
    case 'ackLeases':
    case 'settle':
    case 'extend':
    case 'renew':
    case 'locks':
    case 'transaction':
    case 'streamCycle':
      return FACTOR.CONSUME;
    // These have the priority of writes, and can remove data too.
    case 'kv':
    case 'timers':
    case 'seek':
    case 'setMode':
    case 'registerStream':
    case 'configure':
    case 'declareEphemeral':
      return FACTOR.REMOVE;
    default:
      return priorityOf(command.kind) === 'settle' ? FACTOR.REMOVE : FACTOR.WRITE;
  }
}
