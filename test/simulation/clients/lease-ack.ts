// An ack by lease with random exceptions, and what the invariants are told about its response.

import { EXCEPTION_STATUS, partitionColumn } from '@queen-ts/protocol';
import type { LeaseException } from '@queen-ts/protocol';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import type { HeldClaim, Operation } from './operations.ts';

/** Share of the claims that get an exception. */
const EXCEPTION_RATE = 0.25;

/** Settles `claims`, which share a lease. Its other partitions stay leased. */
export function leaseAckOperation(
  cluster: Cluster,
  claims: readonly HeldClaim[],
  dice: Dice,
): Operation {
  const { group, leaseId } = claims[0]!;
  const excepted = claims.filter(() => dice.chance(EXCEPTION_RATE));
  const except = excepted.map((claim) => exceptionOf(claim, dice));
  const whole = claims
    .filter((claim) => !excepted.includes(claim))
    .map(({ partitionNumber, messages }) => ({
      partitionNumber,
      end: messages.at(-1)!.offset + 1,
    }));
  // An exception counts whether or not `only` lists its partition.
  const listed = [...whole, ...excepted.filter(({ partitionNumber }) => partitionNumber % 2 === 1)];
  const only = partitionColumn(listed.map(({ partitionNumber }) => partitionNumber));
  const leases = [{ leaseId, only, except }];
  const command = { kind: 'ackLeases', leases, acceptsLate: dice.chance(0.5) } as const;
  return {
    submit: (broker, deadlineUs) => broker.submit(command, { deadlineUs }),
    answered: (_process, outcome) => {
      if (outcome.kind !== 'ackLeases') return;
      const { completed } = outcome.leases[0]!;
      cluster.world.trace.add(
        () =>
          `ack by lease of ${group} completes ${completed} of partitions ${only.join()}, except ${JSON.stringify(except)}`,
      );
      cluster.observer.suite.tell('ackedByLease', { group, whole, completed });
    },
  };
}

function exceptionOf({ partitionNumber, messages }: HeldClaim, dice: Dice): LeaseException {
  const status = dice.pick(Object.values(EXCEPTION_STATUS));
  const offset = status === EXCEPTION_STATUS.release ? undefined : dice.pick(messages).offset;
  return { partition: partitionNumber, status, offset, error: undefined, delayMs: undefined };
}
