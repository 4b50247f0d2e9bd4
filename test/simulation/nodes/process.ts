// One process of a node, from its start to its death. Everything that happens in it goes through
// `run`, which is where a dead process does nothing and a paused one puts things off.

import { parseUuid } from '@queen-ts/base';
import { openBroker } from '@queen-ts/cluster';
import type { ClusterOptions, NodeBroker, Scheduler } from '@queen-ts/cluster';
import type { Entry, LogStore, Message, NodeId } from '@queen-ts/raft';
import type { Standby } from '@queen-ts/server';
import { supportedVersion } from '../faults/rolling-upgrade.ts';
import type { World } from '../world/world.ts';
import { SimCheckpointStore } from './checkpoints.ts';
import { DiskError } from './disk-error.ts';
import type { SimDisk } from './disk.ts';
import type { NodeClock } from './node-clock.ts';
import { SimLogStore } from './log-store.ts';
import { SimSnapshotStore } from './snapshots.ts';
import { FailureLatch, SimHardStateStore } from './stores.ts';
import type { StoreUser } from './stores.ts';
import { TimeKnowledge } from './time-knowledge.ts';
import { Dice } from '../world/dice.ts';

/** How long a repair waits for the response of another member. */
const STORE_CALL_US = 200_000;

/** A call of one process to another, for a snapshot or a repair. */
export interface PeerCall<T> {
  readonly to: NodeId;
  /** Runs in the process that is called. */
  readonly serve: (broker: NodeBroker) => Promise<T>;
  /** In monotonic time of the caller. */
  readonly deadlineUs: number;
  readonly signal?: AbortSignal;
}

/** What a process is part of. */
export interface ProcessHost {
  readonly world: World;
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  readonly disk: SimDisk;
  readonly clock: NodeClock;
  /** Called before a process starts its broker. */
  readonly onOpened: ((process: Process) => void) | undefined;
  /** Hands messages to the network. */
  send(process: Process, messages: readonly Message[]): void;
  callPeer<T>(process: Process, call: PeerCall<T>): Promise<T>;
  /** The process died by itself: `error` is why. */
  died(process: Process, error: unknown): void;
  /** The process died because the simulation killed it. */
  killed(process: Process, reason: string): void;
}

/** A process that was started; it may be dead, or not be open yet. */
export class Process implements StoreUser, Scheduler {
  readonly host: ProcessHost;
  /** Counts the starts of this node. */
  readonly generation: number;
  broker: NodeBroker | undefined;
  log: SimLogStore | undefined;
  standby: Standby | undefined;
  isAlive = true;
  /** The broker has started: only now the server opens its doors. */
  isServing = false;
  isPaused = false;
  readonly timeKnowledge = new TimeKnowledge();
  /** Set once a write failed or damage was read. */
  storageError: DiskError | undefined;
  /** Highest applied index that the invariants have seen. */
  observedIndex = 0;
  #deferred: (() => void)[] = [];
  readonly latch: FailureLatch;
  readonly snapshots: SimSnapshotStore;
  readonly checkpoints: SimCheckpointStore;

  constructor(host: ProcessHost, generation: number) {
    this.host = host;
    this.generation = generation;
    this.latch = new FailureLatch(this);
    const { world, disk } = host;
    this.checkpoints = new SimCheckpointStore(disk, this, this.latch);
    this.snapshots = new SimSnapshotStore({
      disk,
      user: this,
      latch: this.latch,
      world,
      log: () => this.log,
    });
  }

  /** Opens the stores and the broker, and starts its timers. */
  start(): void {
    this.run(() => {
      this.#open().then(
        (broker) => this.#opened(broker),
        (error: unknown) => this.host.died(this, error),
      );
    });
  }

  run(task: () => void): void {
    if (!this.isAlive) return;
    if (this.isPaused) {
      this.#deferred.push(task);
      return;
    }
    try {
      task();
    } catch (error) {
      this.host.died(this, error);
    }
  }

  after(delayUs: number, task: () => void): () => void {
    const { world, clock, id } = this.host;
    const event = world.time.after(clock.toWorldUs(delayUs), 'timer', id, () => this.run(task));
    return () => world.time.cancel(event);
  }

  defer(task: () => void): void {
    const { world, id } = this.host;
    world.time.after(0, 'turn', id, () => this.run(task));
  }

  kill(reason: string): void {
    if (this.isAlive) this.host.killed(this, reason);
  }

  storageFailed(error: DiskError): void {
    this.storageError ??= error;
    // The store tells the owner of the process, who ends it; the broker may be quicker.
    this.defer(() => this.host.died(this, error));
  }

  /** Lets what was put off during a pause happen, in order. */
  resume(): void {
    this.isPaused = false;
    const { world, id } = this.host;
    const tasks = this.#deferred;
    this.#deferred = [];
    for (const task of tasks) world.time.after(0, 'turn', id, () => this.run(task));
  }

  #open(): Promise<NodeBroker> {
    const { world, id, disk, clock } = this.host;
    const { electionMs, heartbeatMs, limits, engineLimits, logLimits } = world.profile;
    const hardState = new SimHardStateStore(disk, this, this.latch);
    const { checkpoints } = this;
    return openBroker(
      {
        nodeId: id,
        incarnation: disk.incarnation,
        hardState,
        mirror: disk.mirrorFile && {
          sourceId: parseUuid(disk.mirrorFile.sourceId)!,
          ownTerm: disk.mirrorFile.ownTerm ?? Infinity,
        },
        dataVersion: {
          current: disk.dataVersion,
          raise: (version) => this.latch.write(() => disk.raiseVersion(this, version)),
        },
        clusterVersionMax: world.profile.upgrade && supportedVersion(world, id),
        checkpoints,
        snapshots: this.snapshots,
        openLog: async (onEntry, from) => {
          const log = await this.#openLog(onEntry, from.index);
          checkpoints.attach(log, from);
          return log;
        },
        clock,
        rng: new Dice(world.seed, 1000 + id * 1000 + this.generation),
        scheduler: this,
        engineLimits,
        storesPlaintextWithoutKey: true,
        // Each node spills ids at other moments, which nobody may notice.
        dedupMemory: { memoryBytesMax: id * 400, sweepInserts: id },
        limits,
        logLimits,
        electionMs,
        heartbeatMs,
        sharedStallTimeouts: world.profile.sharedStallTimeouts,
        genesis: { clusterId: [id, 2, 3, 4], hashKey: Uint32Array.of(id, 6, 7, 8) },
        onFailure: (error) => this.host.died(this, error),
      },
      this.#clusterOptions(),
    );
  }

  #clusterOptions(): ClusterOptions {
    const { host } = this;
    const { world, id, voters, clock } = host;
    return {
      voters,
      send: (messages) => host.send(this, messages),
      requestSnapshot: (to, bytes, options) =>
        host.callPeer(this, {
          to,
          serve: (peer) =>
            peer.isMirror === true && peer.leaderId !== id
              ? Promise.reject(new Error('this mirror does not follow the sender'))
              : peer.receiveSnapshot(id, bytes),
          ...options,
        }),
      askStore: async (to, call) => {
        const response = await host.callPeer(this, {
          to: to as NodeId,
          serve: (peer) => peer.log.messages!.serve(call),
          deadlineUs: clock.monotonicUs() + STORE_CALL_US,
        });
        if (response instanceof Uint8Array) world.count('repairReadFromPeer');
        return response;
      },
      peerVersions: {
        supportedVersion: (peer) => supportedVersion(world, peer),
        requireVersion: () => {},
      },
    };
  }

  /** Rejects with CORRUPTION when the log is damaged. */
  async #openLog(onEntry: (entry: Entry) => void, fromIndex: number): Promise<LogStore> {
    await Promise.resolve();
    const { disk, world } = this.host;
    const log = new SimLogStore(disk, this, this.latch, world);
    if (fromIndex + 1 < log.firstIndex) {
      throw new DiskError('CORRUPTION', `no checkpoint reaches the log's start ${log.firstIndex}`);
    }
    for (let index = fromIndex + 1; index <= log.lastIndex; index += 1) onEntry(log.peek(index)!);
    await log.openStore();
    this.log = log;
    return log;
  }

  #opened(broker: NodeBroker): void {
    if (!this.isAlive) return;
    this.broker = broker;
    this.host.onOpened?.(this);
    // It waits for a leader, which may never come; failures are reported through onFailure.
    this.run(() => {
      broker.start().then(
        () => {
          this.isServing = true;
          this.standby?.start();
        },
        () => {},
      );
    });
  }
}
