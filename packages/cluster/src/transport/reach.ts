// Whether a node answers at an address: a handshake on a connection of its own, before anything depends on it.

import type { OutboundLinkParts } from './outbound-link.ts';
import { OutboundLink } from './outbound-link.ts';
import type { PeerAddress } from './addresses.ts';

/** A question under way. */
export interface Reach {
  /** undefined once the node has proven itself; at the end of the time the last problem, in one line. */
  readonly problem: Promise<string | undefined>;
  /** Gives up. */
  readonly end: () => void;
}

/** Dials a node again and again for `waitUs` microseconds, or until it has proven to be the one meant. */
export function reachNode(
  { id, address }: PeerAddress,
  parts: OutboundLinkParts,
  waitUs: number,
): Reach {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  let last = 'the handshake timed out';
  const target = { to: id, connectionClass: 'control', isAnswering: () => false } as const;
  const link = new OutboundLink(target, parts, {
    opened: () => finish(undefined),
    problem: (text) => {
      last = text;
    },
    lost: () => {},
    refused: () => {},
    response: () => {},
  });
  const cancelTimer = parts.scheduler.after(waitUs, () => finish(last));
  const finish = (problem: string | undefined): void => {
    cancelTimer();
    resolve(problem);
    // Not within the call of the link that told of its connection.
    parts.scheduler.defer(() => link.close());
  };
  link.dial(address);
  return { problem: promise, end: () => finish('this node is shutting down') };
}
