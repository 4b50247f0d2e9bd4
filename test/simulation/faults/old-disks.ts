// Copies the disks of running members, and later starts members from those copies. No protocol can find out a member
// that meets nobody who knows better (ADR 0114), so the other faults pause until the restored ones have met the rest.

import type { Cluster } from '../nodes/cluster.ts';
import type { SimDisk } from '../nodes/disk.ts';
import type { SimNode } from '../nodes/sim-node.ts';
import type { Dice } from '../world/dice.ts';

const DICE_STREAM = 76;

/** The longest time without faults after a leader's restore, in election timeouts. */
const ELECTIONS_MAX = 20;

/** Restores disks until it is told to stop. */
export class OldDisks {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #electionUs: number;
  readonly #copies = new Map<SimNode, SimDisk>();
  #isOver = false;
  /** While it is set, no other fault may begin. */
  isRestoring = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#dice = cluster.world.dice(DICE_STREAM);
    this.#electionUs = cluster.world.profile.electionMs * 1000;
  }

  /** Schedules the next restore. */
  start(): void {
    for (const node of this.#cluster.nodes) {
      if (this.#copies.has(node) && this.#dice.chance(0.7)) continue;
      this.#copies.set(node, node.copyDisk());
    }
    this.#after(this.#dice.between(1, 8), () => this.#restore());
  }

  stop(): void {
    this.#isOver = true;
  }

  /** Restores the leader, or any number of its followers. */
  #restore(): void {
    const { nodes, leader, network, world } = this.#cluster;
    if (leader === undefined || !this.#hasCommitted(leader) || nodes.some((it) => !it.running))
      return this.start();
    const victims = this.#dice.chance(0.2)
      ? [leader]
      : nodes.filter((node) => node !== leader && this.#dice.chance(0.7));
    // The copy of a member that had no entry yet would found the cluster anew.
    if (victims.some((node) => this.#copies.get(node)!.lastIndex === 0)) return this.start();
    this.isRestoring = true;
    world.isPeaceful = true;
    network.shape(() => false);
    for (const node of victims) {
      world.count('diskRestored');
      world.trace.add(() => `fault: node ${node.id} gets an older copy of its disk`);
      node.isHeldDown = true;
      node.restore(this.#copies.get(node)!);
      this.#copies.delete(node);
    }
    // After the longer time, a leader without a majority has stepped down.
    this.#after(this.#dice.pick([0.2, 3]), () => this.#startAgain(victims, leader));
  }

  #startAgain(victims: readonly SimNode[], leader: SimNode): void {
    const isLeaderRestored = victims.includes(leader);
    // Without entries the repair cannot end before the next fault.
    if (!isLeaderRestored && this.#dice.chance(0.5))
      this.#cluster.network.shape((_, to) => victims.some(({ id }) => id === to), 'bulk');
    for (const node of victims) {
      node.isHeldDown = false;
      node.start();
    }
    if (isLeaderRestored) this.#awaitLeader(ELECTIONS_MAX);
    else this.#after(0.5, () => this.#strike(victims, leader));
  }

  /** Only the leader knew that its last entries were committed, until another one has committed its own. */
  #awaitLeader(electionsLeft: number): void {
    this.#after(1, () => {
      const { leader, world } = this.#cluster;
      if (leader !== undefined && this.#hasCommitted(leader)) this.#resume();
      else if (electionsLeft > 0) this.#awaitLeader(electionsLeft - 1);
      else world.violate('liveness', 'no leader after the restore of the last one');
    });
  }

  /** The only member with all entries may now die for a while, and the restored ones may restart. */
  #strike(victims: readonly SimNode[], leader: SimNode): void {
    if (this.#dice.chance(0.3)) return this.#resume();
    this.#cluster.world.count('leaderLostAfterRestore');
    leader.isHeldDown = true;
    leader.crash('after the restore of its followers');
    for (const node of victims) if (this.#dice.chance(0.5)) node.crash('during its repair');
    this.#cluster.network.shape(() => false);
    this.#after(8, () => {
      leader.isHeldDown = false;
      leader.start();
      this.#resume();
    });
  }

  #resume(): void {
    const { network, world } = this.#cluster;
    network.shape(() => false);
    world.isPeaceful = false;
    this.isRestoring = false;
    this.start();
  }

  #hasCommitted(node: SimNode): boolean {
    return node.running?.broker?.raftStatus.hasCommittedInTerm === true;
  }

  #after(elections: number, run: () => void): void {
    this.#cluster.world.time.after(Math.ceil(elections * this.#electionUs), 'fault', 0, () => {
      if (!this.#isOver) run();
    });
  }
}
