// Copies the `attempts` of a pop's response into its messages.

import type { Message } from './message.ts';

interface Run {
  readonly partitionId: string;
  readonly fromOffset: number;
  readonly toOffset: number;
  readonly attempt: number;
  readonly isLastAttempt: boolean;
  readonly isSuspect?: true;
  readonly expiriesLeft?: number;
}

/** A pop's response. Its runs are in the order of its messages. */
export interface Delivery {
  /** Its leases take slots that a pool limits. */
  readonly holdsSlots?: boolean;
  /** Keys of a pool compete for its slots. */
  readonly sharesSlots?: boolean;
  readonly messages?: Message[];
  readonly attempts?: readonly Run[];
}

/** The messages of a response. */
export function deliveredMessages({ messages = [], attempts }: Delivery): Message[] {
  let next = 0;
  for (const message of messages) {
    const { partitionId, offset } = message;
    const run = attempts?.[next];
    const isInRun =
      run?.partitionId === partitionId && offset >= run.fromOffset && offset <= run.toOffset;
    message.attempt = isInRun ? run.attempt : 1;
    message.isLastAttempt = isInRun && run.isLastAttempt;
    if (isInRun && run.isSuspect) {
      message.isSuspect = true;
      message.expiriesLeft = run.expiriesLeft ?? 0;
    }
    if (isInRun && offset === run.toOffset) next += 1;
  }
  return messages;
}
