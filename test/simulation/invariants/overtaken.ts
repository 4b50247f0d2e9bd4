// The failure of a message that a confirmed ack has overtaken becomes a dead letter, whichever node leads by then.

import { ACK_ERROR } from '@queen-ts/protocol';
import type { ConfirmedAck, Facts, Invariant } from './invariant.ts';

/** Watches the workers that complete the last message of a claim, and then fail the first. */
export class OvertakenFailures implements Invariant {
  readonly name = 'the failure of an overtaken message is filed';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  acked({
    isOvertaken,
    partitionNumber,
    group,
    offsets,
    outcome,
  }: ConfirmedAck): string | undefined {
    const partition = this.#facts.ledger.partition(partitionNumber);
    const offset = offsets[0]!;
    if (!isOvertaken || partition === undefined || partition.isDeleted || partition.isRemoved)
      return undefined;
    if (offset < partition.logStart || outcome.errors[0] === ACK_ERROR.TOO_MUCH) return undefined;
    return partition.deadLetters.get(group)?.has(partition.values[offset]!)
      ? undefined
      : `offset ${offset} of partition ${partitionNumber} failed in group ${group}, and has no dead letter`;
  }
}
