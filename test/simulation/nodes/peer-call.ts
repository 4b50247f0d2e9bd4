// Calls between processes, for snapshots and repairs: there and back over the network, which may lose either way.
// The caller learns that when the real transport would give the connection up, or at its deadline.

import { TRANSPORT_LIMITS_DEFAULT as LIMITS } from '@queen-ts/cluster';
import type { Cluster } from './cluster.ts';
import type { Process, PeerCall } from './process.ts';

/** TCP loses nothing on a connection that lives, and the transport closes one that is silent for this long. */
const SILENCE_US = LIMITS.pingUs * (LIMITS.controlSilentPingsMax + 1);

/** Carries one call. Resolves with the answer; rejects when none comes in time, or an error does. */
export function callPeer<T>(
  cluster: Cluster,
  caller: Process,
  { to, serve, deadlineUs, signal }: PeerCall<T>,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const { id: from, clock } = caller.host;
  const waitUs = Math.max(0, deadlineUs - clock.monotonicUs());
  const cancel = caller.after(waitUs, () => {
    cluster.world.count('peerCallLost');
    reject(new Error('no answer in time'));
  });
  signal?.addEventListener('abort', () => {
    cancel();
    reject(new Error('given up'));
  });
  const carry = (...trip: Parameters<Cluster['network']['carry']>): void => {
    if (!cluster.network.carry(...trip) && waitUs > SILENCE_US)
      caller.after(SILENCE_US, () => reject(new Error('the connection broke')));
  };
  const respond = (run: () => void): void => {
    carry({ from: to, to: from }, () => {
      caller.run(() => {
        cancel();
        run();
      });
    });
  };
  carry({ from, to }, () => {
    const callee = cluster.nodes[to - 1]?.process;
    callee?.run(() => {
      if (callee.broker === undefined) return;
      serve(callee.broker).then(
        (reply) => callee.run(() => respond(() => resolve(reply))),
        (error: unknown) => callee.run(() => respond(() => reject(asError(error)))),
      );
    });
  });
  return promise;
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
