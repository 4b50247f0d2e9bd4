// One run of a complete member, from its start to its exit. Its timers and its incoming traffic wait while it stalls.

import { BROKER_LIMITS_DEFAULT, EPHEMERAL_LIMITS_DEFAULT, Member } from '@queen-ts/cluster';
import type { EphemeralLimits, Scheduler } from '@queen-ts/cluster';
import { diskOptions } from '@queen-ts/cluster/testing';
import type { TestDisk } from '@queen-ts/cluster/testing';
import { ENGINE_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { NodeId } from '@queen-ts/raft';
import { MemorySnapshotStore } from '@queen-ts/raft/testing';
import { NOTHING_ESCAPES, textOf } from '../world/escapes.ts';
import type { World } from '../world/world.ts';
import type { Deliveries } from './deliveries.ts';
import type { FaultyNetwork } from './network.ts';

/** Leases are short, so that a lost pop is made up for soon. No other limit drops a message. */
const LIMITS: EphemeralLimits = { ...EPHEMERAL_LIMITS_DEFAULT, leaseSeconds: 2, retryLimit: 1000 };

/** What outlasts a process. */
export interface Machine {
  readonly id: NodeId;
  disk: TestDisk;
}

/** What all processes of a run share. */
export interface ProcessParts {
  readonly world: World;
  readonly network: FaultyNetwork;
  readonly deliveries: Deliveries;
  readonly ids: readonly NodeId[];
}

/** A member's process. It is also the member's scheduler. */
export class MemberProcess implements Scheduler {
  readonly id: NodeId;
  state: 'starting' | 'serving' | 'handingOver' | 'closing' | 'exited' = 'starting';
  /** Undefined until the process has opened its disk. */
  member: Member | undefined;
  readonly #parts: ProcessParts;
  readonly #exit = Promise.withResolvers<undefined>();
  #stalledUntilUs = 0;

  constructor(id: NodeId, parts: ProcessParts) {
    this.id = id;
    this.#parts = parts;
  }

  /** Resolves when the process has ended. */
  get exited(): Promise<undefined> {
    return this.#exit.promise;
  }

  after(delayUs: number, task: () => void): () => void {
    const { time } = this.#parts.world;
    const run = (): void => {
      if (this.state === 'exited') return;
      if (time.nowUs >= this.#stalledUntilUs) task();
      else event = time.after(this.#stalledUntilUs - time.nowUs, 'timer', this.id, run);
    };
    let event = time.after(delayUs, 'timer', this.id, run);
    return () => time.cancel(event);
  }

  defer(task: () => void): void {
    this.after(0, task);
  }

  /** Resolves after a delay, once the process runs. Never resolves after its exit. */
  pause(delayUs = 0): Promise<void> {
    return new Promise((resolve) => {
      this.after(delayUs, resolve);
    });
  }

  stall(durationUs: number): void {
    this.#stalledUntilUs = this.#parts.world.time.nowUs + durationUs;
  }

  /** Resolves when the member serves. */
  async start({ disk }: Machine, stream: number): Promise<void> {
    const { world, network, deliveries, ids } = this.#parts;
    const fail = (error: unknown): void => world.violate(NOTHING_ESCAPES, textOf(error));
    const places = new Map(ids.map((id) => [id, { raft: `n${id}:7400`, http: `n${id}:6632` }]));
    const peers = [...places].map(([id, { raft }]) => ({ id, address: raft }));
    this.member = await Member.open({
      nodeId: this.id,
      ...diskOptions(disk, fail),
      snapshots: new MemorySnapshotStore(disk.log, disk.checkpoints),
      clock: network.clock,
      rng: world.dice(stream),
      scheduler: this,
      engineLimits: ENGINE_LIMITS_DEFAULT,
      limits: BROKER_LIMITS_DEFAULT,
      electionMs: 1000,
      heartbeatMs: 100,
      genesis: { clusterId: [this.id, 2, 3, 4], hashKey: Uint32Array.of(5, 6, 7, 8) },
      onInternalError: ({ error }) => fail(error),
      configured: places,
      voters: ids,
      facts: { hostname: `n${this.id}`, version: '0.0.0' },
      ephemeral: LIMITS,
      onEphemeralLoss: (loss) => deliveries.reported(loss),
      onIdentityRefused: () => fail(new Error(`the disk of node ${this.id} was refused`)),
      openTransport: (local) => network.connect(this, peers, local.versions.range),
    });
    deliveries.watch(this.id, this.member.ephemeral.queues.local);
    await this.member.start();
    this.#enter('serving');
  }

  /** Stops in the order in which the server does after SIGTERM. */
  async stop(drainUs: number): Promise<void> {
    const member = this.member!;
    this.#enter('handingOver');
    await this.pause();
    await member.handOverEphemeral();
    this.#enter('closing');
    await member.handOver();
    member.endWaits();
    await this.pause(drainUs);
    await member.stop();
    this.#enter('exited');
    this.#exit.resolve(undefined);
  }

  #enter(state: MemberProcess['state']): void {
    this.state = state;
    this.#parts.world.trace.add(() => `node ${this.id} ${state}`);
  }
}
