// Seals the payloads of jobs, each for the message that it becomes.

import { encodeUtf8 } from '@queen-ts/base';
import { jobTransactionId, mintedJobId, SealBindings, SEAL_SIZE } from '@queen-ts/protocol';
import type { JobsCommand } from '@queen-ts/protocol';
import type { Sealer } from './seal-timers.ts';

/** Returns a copy of the command with sealed payloads. Yields after each one. */
export function* sealJobs(
  command: JobsCommand,
  { encrypts, sealing, cipher }: Sealer,
): Generator<undefined, JobsCommand> {
  const items = [...command.items];
  // A queue may begin to encrypt meanwhile, and its jobs share a push.
  const queues = new Set(items.map(({ queue }) => queue).filter(encrypts));
  for (const [position, item] of items.entries()) {
    if (!queues.has(item.queue)) continue;
    let { payload } = item;
    if (cipher !== undefined) {
      const id = jobTransactionId(item.id ?? mintedJobId(command.idBase, position), item.group);
      payload = new Uint8Array(item.payload.length + SEAL_SIZE);
      cipher.seal(
        item.payload,
        new SealBindings(item.queue, item.partition).given(encodeUtf8(id)),
        payload,
        0,
      );
    }
    items[position] = { ...item, payload, sealing };
    yield;
  }
  return { ...command, items };
}
