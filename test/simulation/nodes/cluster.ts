// The nodes of one run, the network between them, and the eyes on both.

import { toNodeId } from '@queen-ts/raft';
import type { Message } from '@queen-ts/raft';
import { describeSimMessage } from '../facts/describe.ts';
import { Observer } from '../facts/observer.ts';
import type { Dice } from '../world/dice.ts';
import { Network } from '../world/network.ts';
import type { World } from '../world/world.ts';
import type { DiskBugs } from './disk-bugs.ts';
import { callPeer } from './peer-call.ts';
import { SimNode } from './sim-node.ts';

/** Events of one run; ordinary ones need a few ten thousand. */
const EVENTS_MAX = 500_000;

const REDIAL_US = 50_000;

/** A cluster that is founded by some of its nodes; the others may join it later. */
export class Cluster {
  readonly world: World;
  readonly network: Network;
  readonly observer: Observer;
  readonly #dice: Dice;

  /** @param source makes this cluster its standby. */
  constructor(world: World, bugs: DiskBugs, source?: Cluster) {
    this.world = world;
    this.#dice = world.dice(6);
    this.network = new Network(world, (message) => this.#deliver(message));
    const { nodes, spares } = world.profile;
    const ids = Array.from({ length: nodes + spares }, (_, i) => toNodeId(i + 1));
    const voters = ids.slice(0, nodes);
    this.observer = new Observer(world, voters, {
      send: (message) => {
        this.network.send(message);
        this.#crashAfterVote(message);
      },
      source: source?.observer,
      call: (process, call) => callPeer(this, process, call),
    });
    for (const id of ids) {
      const node = new SimNode({ world, id, voters, bugs, watch: this.observer });
      if (world.profile.closesConnections === true)
        node.onExit = () => this.#closeConnections(node);
      this.observer.nodes.push(node);
    }
  }

  get nodes(): readonly SimNode[] {
    return this.observer.nodes;
  }

  /** The node that was last seen leading in the newest term. */
  get leader(): SimNode | undefined {
    return this.nodes[this.observer.leaderId - 1];
  }

  /** Whether the cluster has an identity, so that requests make sense. */
  get isFounded(): boolean {
    return this.observer.committed.engine.identity !== undefined;
  }

  start(): void {
    const { nodes: founders } = this.world.profile;
    for (const node of this.nodes.slice(0, founders)) node.start();
  }

  /** Lets time pass up to `untilUs`, or until something is wrong or over. */
  async run(untilUs: number, isOver: () => boolean = () => false): Promise<void> {
    const { world, observer } = this;
    await world.time.run({
      untilUs,
      isOver: () => {
        if (world.time.eventCount > EVENTS_MAX) {
          world.violate('liveness', `more than ${EVENTS_MAX} events: something spins`);
        }
        return world.violation !== undefined || isOver();
      },
      afterEvent: (nodeId) => {
        observer.source?.look(nodeId);
        observer.look(nodeId);
      },
    });
  }

  /** Peers see the connection close, and then a redial fail. Either report may be lost, or outlast a restart. */
  #closeConnections({ id: from }: SimNode): void {
    for (const { id: to, process } of this.nodes) {
      const report = (): void => {
        this.network.carry({ from, to }, () =>
          process?.run(() => process.broker?.disconnected(from)),
        );
      };
      report();
      this.world.time.after(REDIAL_US, 'fault', to, report);
    }
  }

  #crashAfterVote(message: Message): void {
    const { isPeaceful, profile, time } = this.world;
    const isVote = message.kind === 'voteReply' ? message.granted : message.kind === 'voteRequest';
    if (!isVote || !('preVote' in message) || message.preVote || isPeaceful) return;
    if (!this.#dice.chance(profile.voteCrashRate ?? 0)) return;
    time.after(0, 'fault', message.from, () =>
      this.nodes[message.from - 1]!.crash('after its vote'),
    );
  }

  #deliver(message: Message): void {
    const process = this.nodes[message.to - 1]?.process;
    if (process === undefined) return;
    process.run(() => {
      const { broker } = process;
      if (broker === undefined || process.standby?.admits(message) === false) return;
      this.world.trace.add(() => describeSimMessage(message));
      this.observer.received(message);
      process.timeKnowledge.arrived(message);
      broker.receive(message);
    });
  }
}
