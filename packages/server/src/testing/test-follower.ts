// A test broker whose requests take the path that users' requests take: through the routes of a worker thread,
// the core thread of a follower, and the leader. Every codec on the way runs, in one thread and on virtual time.

import { TRANSPORT_LIMITS_DEFAULT } from '@queen-ts/cluster';
import type { Member, NodeId, Scheduler } from '@queen-ts/cluster';
import { MemoryNetwork } from '@queen-ts/cluster/testing';
import { createApp } from '../app.ts';
import type { Config } from '../config/config.ts';
import type { Edge } from '../edge.ts';
import type { TestBroker, TestBrokerOptions } from '../embedded/test-broker/interfaces.ts';
import { MemoryHost, RARELY_MS } from '../embedded/test-broker/memory-node.ts';
import type { MemoryNode, MemorySetup } from '../embedded/test-broker/memory-node.ts';
import type { VirtualTime } from '../embedded/test-broker/virtual-time.ts';
import { createOn } from '../embedded/test-broker/wiring.ts';
import { createRegistry } from '../metrics/registry.ts';
import type { Batch, JoinedBytes } from '../threads/batch-codec.ts';
import { Channel } from '../threads/channel.ts';
import { BrokerService } from '../threads/edge/broker-service.ts';
import { factsOf } from '../threads/edge/edge-threads.ts';
import type { BrokerCall, BrokerReply } from '../threads/edge/messages.ts';
import { RemoteBroker } from '../threads/edge/remote-broker.ts';
import { createWorkerApp, createWorkerEdge } from '../threads/edge/worker-app.ts';
import { createRings } from '../threads/rings.ts';

/** A third member would only repeat the follower's work. */
const IDS = [1, 2] as NodeId[];

/** The first member's timeout is so much shorter than the other's that it wins the election. */
const ELECTION_MS = 4 * RARELY_MS;

/** Until then a tick of Raft lasts 1 ms, and afterwards a day. */
const FOUNDING_MS = 12;

const RING_BYTES = 8 * 1024 * 1024;

/** As `createTestBroker`, but every request passes a worker's routes and a follower. */
export function createTestFollower(options: TestBrokerOptions = {}): Promise<TestBroker> {
  return createOn(startFollower, options);
}

async function startFollower(config: Config, { startMs, log }: MemorySetup): Promise<MemoryNode> {
  const host = new MemoryHost({ startMs: startMs - FOUNDING_MS, log });
  const { time } = host;
  const limits = TRANSPORT_LIMITS_DEFAULT;
  const network = new MemoryNetwork({ clock: time, scheduler: time, limits, latencyUs: 0 });
  const configured = new Map(IDS.map((id) => [id, { raft: `n${id}:7400`, http: `n${id}:6632` }]));
  const peers = [...configured].map(([id, { raft }]) => ({ id, address: raft }));
  const scheduler: Scheduler = {
    defer: (run) => time.defer(run),
    after: (delayUs, run) =>
      time.after(time.nowMs < startMs ? Math.min(delayUs, 1000) : delayUs, run),
  };
  const members: Member[] = [];
  for (const nodeId of IDS) {
    const member = await host.open(
      { ...config, nodeId },
      {
        configured,
        voters: IDS,
        scheduler,
        // Each periodic timer would be a step of every `advance`.
        checkIntervalUs: RARELY_MS * 1000,
        ephemeral: { ...config.ephemeral, memberTtlUs: 8 * RARELY_MS * 1000 },
        electionMs: nodeId === 1 ? ELECTION_MS : 10 * ELECTION_MS,
        openTransport: (local) => network.create(nodeId, peers, local.versions.range),
      },
    );
    members.push(member);
  }
  await Promise.all([...members.map((member) => member.start()), host.advance(FOUNDING_MS)]);
  // The leader's edge reports its counters to the follower.
  host.edgeOf({ ...config, nodeId: 1 }, members[0]!);
  const edge = host.edgeOf({ ...config, nodeId: 2 }, members[1]!);
  const app = createApp(edge, createRegistry(edge));
  const broker = remoteBrokerOf(edge, time);
  const { crash, onInternalError } = edge;
  const worker = createWorkerEdge({ broker, config, log, crash, onInternalError });
  return host.nodeOf(createWorkerApp(worker, ({ req }) => app.fetch(req.raw)));
}

function remoteBrokerOf(edge: Edge, time: VirtualTime): RemoteBroker {
  const rings = createRings(RING_BYTES);
  const listeners: ((batch: Batch) => void)[] = [];
  const defer = (run: () => void): void => time.defer(run);
  const portOf = (side: 0 | 1) => ({
    on: (_: string, listener: (batch: Batch) => void) => (listeners[side] = listener),
    postMessage: (batch: Batch) => defer(() => listeners[1 - side]!(batch)),
  });
  const toWorker = new Channel<BrokerReply<JoinedBytes>, BrokerCall>(portOf(0), {
    receive: (call) => service.receive(call),
    defer,
    rings,
    borrows: true,
  });
  const toCore = new Channel<BrokerCall, BrokerReply>(portOf(1), {
    receive(reply) {
      broker.facts = factsOf(edge);
      broker.receive(reply);
    },
    defer,
    rings,
  });
  const service: BrokerService = new BrokerService(edge, toWorker, rings.calls);
  const broker: RemoteBroker = new RemoteBroker(toCore, factsOf(edge), rings.calls, time);
  return broker;
}
