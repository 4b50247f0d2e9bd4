// Planted bugs of the ephemeral handover.

import { EphemeralPeers, Handover } from '@queen-ts/cluster';
import type { EphemeralRequest } from '@queen-ts/cluster/testing';
import { replaceMethod } from '../mutants/mutant.ts';
import type { Mutant } from '../mutants/mutant.ts';

/** Makes each failure of these calls look like the response `value`. */
function hideFailures(ops: readonly EphemeralRequest['call']['op'][], value: unknown): () => void {
  return replaceMethod(EphemeralPeers.prototype, 'at', (at) => {
    return function <T>(this: EphemeralPeers, ...[member, call, options]: Parameters<typeof at>) {
      const response = at.call(this, member, call, options);
      return (ops.includes(call.op) ? response.catch(() => value) : response) as Promise<T>;
    };
  });
}

const BUGS: readonly Mutant[] = [
  {
    name: 'no-transfer-ids',
    what: 'the receiver of ephemeral messages stores a repeated transfer again',
    install: () =>
      replaceMethod(Handover.prototype, 'adopt', (adopt) => {
        let sequence = 0;
        return function (this: Handover, from, shipments, { epoch }) {
          return adopt.call(this, from, shipments, { epoch, sequence: ++sequence });
        };
      }),
  },
  {
    name: 'receipts-ignored',
    what: 'a sender takes back a transfer that a member stored before it stopped',
    install: () => replaceMethod(Handover.prototype, 'confirm', () => () => {}),
  },
  {
    name: 'error-means-moved',
    what: 'a new owner takes a failed call for a finished move',
    install: () => hideFailures(['hasMoved'], true),
  },
  {
    name: 'error-means-stored',
    what: 'a sender takes a failed transfer for a stored one',
    install: () => hideFailures(['adopt'], 0),
  },
  {
    name: 'keys-sent-once',
    what: 'the keys of recent pushes are not sent again after a failed call',
    install: () => hideFailures(['adoptKeys'], undefined),
  },
];

export const EPHEMERAL_MUTANTS = BUGS.map((bug): Mutant => ({ ...bug, profile: 'ephemeral' }));
