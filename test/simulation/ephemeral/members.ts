// The members of one run, their graceful stops and restarts, and the faults that happen meanwhile.

import { afterCrash, emptyDisk } from '@queen-ts/cluster/testing';
import type { NodeId } from '@queen-ts/raft';
import type { Dice } from '../world/dice.ts';
import type { World } from '../world/world.ts';
import { Deliveries } from './deliveries.ts';
import { FaultyNetwork } from './network.ts';
import { MemberProcess } from './process.ts';
import type { Machine } from './process.ts';
import type { EphemeralSettings } from './settings.ts';

const FAULT_STREAM = 93;
const FIRST_PROCESS_STREAM = 1000;

/** A stall or cut of this length outlasts a member's lease (3 s), but not the member TTL (4 s). */
const FAULT_US_MAX = 3_300_000;
const LONG_STALL_US_MAX = 6_000_000;

/** After a fault, the members have this long to hear from each other. */
const CALM_US = 600_000;

/** A cluster whose members are restarted one after another, or several at a time. */
export class Members {
  readonly world: World;
  readonly settings: EphemeralSettings;
  readonly deliveries: Deliveries;
  readonly network: FaultyNetwork;
  readonly ids: readonly NodeId[];
  /** The newest process of each member. */
  readonly processes: MemberProcess[] = [];
  readonly #machines: readonly Machine[];
  readonly #dice: Dice;
  #startCount = 0;

  constructor(world: World, settings: EphemeralSettings) {
    this.world = world;
    this.settings = settings;
    this.deliveries = new Deliveries(world, settings);
    this.network = new FaultyNetwork(world, settings);
    this.ids = Array.from({ length: settings.nodes }, (_, i) => (i + 1) as NodeId);
    this.#dice = world.dice(FAULT_STREAM);
    this.#machines = this.ids.map((id) => ({ id, disk: emptyDisk(100 + id) }));
  }

  /** Whether every member serves, and knows that all of them are owners. */
  get isComplete(): boolean {
    return this.processes.every(
      ({ state, member }) =>
        state === 'serving' &&
        member!.ephemeral.queues.ownership.members.length === this.ids.length,
    );
  }

  start(): void {
    for (const machine of this.#machines) void this.#start(machine);
  }

  /** Stops members and injects faults until the world is peaceful. */
  disturb(): void {
    void this.#keepStopping();
    if (this.settings.faultEveryUs !== undefined)
      void this.#keepFailing(this.settings.faultEveryUs);
  }

  pause(delayUs: number): Promise<void> {
    return new Promise((resolve) => {
      this.world.time.after(delayUs, 'client', 0, resolve);
    });
  }

  #start(machine: Machine): Promise<void> {
    const process = new MemberProcess(machine.id, this);
    this.processes[machine.id - 1] = process;
    this.#startCount += 1;
    return process.start(machine, FIRST_PROCESS_STREAM + this.#startCount);
  }

  async #keepStopping(): Promise<void> {
    while (!this.world.isPeaceful) {
      // A stopping member needs a quorum, of which it may be a part.
      const serving = this.processes.filter(({ state }) => state === 'serving');
      if (serving.length > this.ids.length / 2) void this.#restart(this.#dice.pick(serving));
      await this.pause(
        this.#dice.below(this.#dice.chance(0.3) ? 20_000 : this.settings.stopEveryUs),
      );
    }
  }

  async #restart(process: MemberProcess): Promise<void> {
    const machine = this.#machines[process.id - 1]!;
    this.world.count('gracefulStop');
    if (this.processes.some(({ state }) => state === 'handingOver'))
      this.world.count('overlappingStop');
    await process.stop(this.#dice.pick([0, 1000, 200_000]));
    await this.pause(this.#dice.between(this.settings.latencyUs, this.settings.downUs));
    machine.disk = afterCrash(machine.disk);
    await this.#start(machine);
  }

  async #keepFailing(everyUs: number): Promise<void> {
    const dice = this.#dice;
    for (;;) {
      await this.pause(CALM_US + dice.below(everyUs));
      if (this.world.isPeaceful) return;
      const process = dice.pick(this.processes);
      const durationUs = dice.pick([dice.below(500_000), dice.below(FAULT_US_MAX), FAULT_US_MAX]);
      const kind = dice.pick(['stall', 'linkCut', 'leaderTransfer'] as const);
      this.world.count(kind);
      this.world.trace.add(() => `${kind} at node ${process.id}, ${durationUs} us`);
      if (kind === 'stall') await this.#stall(process, durationUs);
      else if (kind === 'linkCut') await this.#cut(process.id, durationUs);
      else if (process.state === 'serving') {
        const deadlineUs = this.world.time.nowUs + FAULT_US_MAX;
        process.member!.admin.transfer(process.id, deadlineUs).catch(() => {});
      }
    }
  }

  #stall(process: MemberProcess, shortUs: number): Promise<void> {
    const durationUs = this.settings.hasLongStalls ? this.#dice.below(LONG_STALL_US_MAX) : shortUs;
    process.stall(durationUs);
    return this.pause(durationUs);
  }

  /** Cuts some links of a member, each in one direction or both. */
  async #cut(id: NodeId, durationUs: number): Promise<void> {
    const cuts = this.ids
      .filter((other) => other !== id)
      .flatMap((other) => [[id, other] as const, [other, id] as const])
      .filter(() => this.#dice.chance(0.6));
    for (const [from, to] of cuts) this.network.links.cut(from, to);
    await this.pause(durationUs);
    for (const [from, to] of cuts) this.network.links.heal(from, to);
  }
}
