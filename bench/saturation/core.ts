// Stands in for the core thread beside a real peer thread. Node 1 replays recorded entries to the other two, which confirm them.

import { createServer } from 'node:http';
import { TRANSPORT_LIMITS_DEFAULT } from '@queen-ts/cluster';
import type { Message, NodeId } from '@queen-ts/raft';
import { addBallast, createRings, PeerThread, SYSTEM_CLOCK } from '@queen-ts/server';
import { until } from '../runner/timing.ts';
import { CHECKPOINTS } from './control.ts';
import { Replay } from './recording.ts';

const RING_BYTES = 64 * 1024 * 1024;

/** Connects to the other members, and then answers the request that tells the benchmark so. */
export async function playCore(file: string, incarnation: number): Promise<void> {
  addBallast();
  const { PORT, QUEEN_RAFT_NODE_ID, QUEEN_RAFT_PEERS } = process.env;
  const nodeId = Number(QUEEN_RAFT_NODE_ID) as NodeId;
  const peers = [...QUEEN_RAFT_PEERS!.matchAll(/(\d)=([^/]+)/g)].map(([, id, address]) => ({
    id: Number(id) as NodeId,
    address: address!,
  }));
  const others = peers.map(({ id }) => id).filter((id) => id !== nodeId);
  const [host, port] = peers[nodeId - 1]!.address.split(':');
  const listen = { host: host!, port: Number(port) };
  const rings = createRings(RING_BYTES);
  const transport = new PeerThread(
    {
      nodeId,
      incarnation,
      peers,
      listen,
      clusterId: [1, 1, 1, 1],
      token: '',
      limits: TRANSPORT_LIMITS_DEFAULT,
    },
    { rings, tls: undefined, clock: SYSTEM_CLOCK, onEvent: () => {}, onFailure: console.error },
  );
  const deliver = (message: Message): void =>
    transport.send(others.map((to) => ({ ...message, to })));
  const replay =
    nodeId === 1 ? new Replay({ file, incarnation, deliver, ring: rings.entries }) : undefined;
  const matches = new Map(others.map((id) => [id, 0]));
  const receive = (it: Message): void => {
    if (it.kind === 'appendReply')
      replay!.acknowledged({ ...it, index: Math.min(...matches.set(it.from, it.index).values()) });
    if (it.kind !== 'append') return;
    const header = { from: it.to, to: it.from, term: it.term, incarnation };
    const index = it.prevIndex + it.entries.length;
    transport.send([
      { kind: 'appendReply', ...header, rejected: false, index, hintIndex: 0, hintTerm: 0 },
    ]);
  };
  await transport.start({
    receive,
    unreachable: () => {},
    request: () => Promise.reject(new Error('a stand-in serves no requests')),
  });
  await until('the other members', () => others.every((id) => transport.requestVersion(id)));
  // A follower that has not connected yet would drop its replies.
  setTimeout(() => {
    replay?.start();
    createServer((_, response) => response.end(`${CHECKPOINTS} 0`)).listen(
      Number(PORT),
      '127.0.0.1',
    );
  }, 2000);
}
