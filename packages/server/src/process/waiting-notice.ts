// What a member says in the log while it waits for its cluster, which may be for ever.

import type { NodeView } from '@queen-ts/cluster';
import type { Logger } from 'pino';

/** The interval between checks, in milliseconds. A healthy start finishes before the first. */
const LOOK_MS = 3_000;

/** What is looked at. */
export interface WaitingMember {
  readonly admin: {
    view(): Pick<NodeView, 'isIdentityRefused' | 'leaderId' | 'members' | 'nodeId'>;
  };
  /** Undefined for a node that is alone. */
  readonly transport:
    | {
        peers(): readonly {
          readonly id: number;
          readonly control: { readonly state: string };
          readonly inbound?: readonly string[];
        }[];
      }
    | undefined;
}

/** Logs which nodes a member waits for, whenever that changes. Returns a function that stops it. */
export function tellWaiting(
  member: WaitingMember,
  log: Pick<Logger, 'info'>,
  schedule: (run: () => void, delayMs: number) => () => void,
): () => void {
  let told = '';
  let cancel = schedule(look, LOOK_MS);
  function look(): void {
    const text = waitingText(member);
    if (text !== '' && text !== told) log.info(text);
    told = text;
    cancel = schedule(look, LOOK_MS);
  }
  return () => cancel();
}

/** One line; '' when there is nothing to add to what the log says already. */
function waitingText({ admin, transport }: WaitingMember): string {
  const { nodeId, members, leaderId, isIdentityRefused } = admin.view();
  if (isIdentityRefused) return '';
  if (leaderId !== 0) return `node ${leaderId} is the leader; waiting to receive the cluster state`;
  if (!members.some((member) => member.nodeId === nodeId)) {
    return 'waiting to be added to the cluster: see docs/operating/cluster.md#grow-the-cluster';
  }
  const peers = transport?.peers() ?? [];
  if (peers.length === 0) return 'waiting to lead';
  const silent = peers.filter(({ control }) => control.state !== 'open').map(({ id }) => id);
  if (silent.length > 0) return `waiting for a leader; ${nodes(silent)} not responded yet`;
  const oneWay = peers.filter(({ inbound }) => inbound?.length === 0).map(({ id }) => id);
  if (oneWay.length > 0)
    return `waiting for a leader; ${nodes(oneWay)} not connected back: this node's address must lead here, which a DNS cache can delay`;
  return 'waiting for a leader; all peers respond: check their logs for one whose data belongs to another cluster';
}

/** `node 3 has`, `nodes 1 and 3 have`. */
function nodes(ids: readonly number[]): string {
  if (ids.length === 1) return `node ${ids[0]} has`;
  return `nodes ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)} have`;
}
