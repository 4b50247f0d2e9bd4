// Several brokers in one process under virtual time, with a network that tests can cut.

import { cloneBytes, SeededRng } from '@queen-ts/base';
import { ENGINE_LIMITS_DEFAULT, PASS_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { PassLimits } from '@queen-ts/engine';
import type { Message, NodeId } from '@queen-ts/raft';
import { MemorySnapshotStore } from '@queen-ts/raft/testing';
import type { MemoryCheckpointStore } from '@queen-ts/raft/testing';
import type { NodeBroker } from '../broker/node-interface.ts';
import { BROKER_LIMITS_DEFAULT } from '../limits.ts';
import type { BrokerLimits } from '../limits.ts';
import { LOG_LIMITS_DEFAULT } from '../log-upkeep/limits.ts';
import type { LogLimits } from '../log-upkeep/limits.ts';
import { openBroker } from '../node/start-broker.ts';
import { ManualTime } from './manual-scheduler.ts';
import { afterCrash, diskOptions, emptyDisk } from './test-disk.ts';
import type { TestDisk } from './test-disk.ts';

/** The network latency, in microseconds. */
const LATENCY_US = 200;

type TestLimits = Partial<BrokerLimits> & { readonly passes?: Partial<PassLimits> };

/** Three founding members. */
export class TestCluster {
  readonly time = new ManualTime();
  readonly brokers = new Map<number, NodeBroker>();
  readonly limits: BrokerLimits;
  readonly logLimits: LogLimits;
  /** Size of the pieces of snapshots. */
  readonly snapshotPieceBytes = 250;
  readonly disks = new Map<number, TestDisk>();
  readonly failures: Error[] = [];
  /** Nodes that can neither send nor receive. */
  readonly isolated = new Set<number>();
  /** The brokers of {@link restart} whose start has ended. */
  readonly restarted = new Set<NodeBroker>();
  /** Called before each snapshot request is delivered. */
  onSnapshotCall: (from: number, to: number) => void = () => {};
  /** The cluster version that nodes are held at from their next start; undefined: the newest. */
  hold: number | undefined;
  readonly #ids = [1, 2, 3] as NodeId[];
  readonly #passes: PassLimits;
  #starts = 0;
  #numberMin = 1;

  /** @param limits replace the default ones. */
  constructor(limits: TestLimits = {}, logLimits: Partial<LogLimits> = {}) {
    this.#passes = { ...PASS_LIMITS_DEFAULT, ...limits.passes };
    this.limits = { ...BROKER_LIMITS_DEFAULT, ...limits };
    this.logLimits = { ...LOG_LIMITS_DEFAULT, ...logLimits };
  }

  static async start(
    limits: TestLimits = {},
    logLimits: Partial<LogLimits> = {},
    hold?: number,
    numberMin = 1,
  ): Promise<TestCluster> {
    const cluster = new TestCluster(limits, logLimits);
    cluster.hold = hold;
    cluster.#numberMin = numberMin;
    for (const id of cluster.#ids) {
      cluster.disks.set(id, emptyDisk(100 + id));
      cluster.brokers.set(id, await cluster.#open(id));
    }
    const started = [...cluster.brokers.values()].map((broker) => broker.start());
    await cluster.time.pass(5_000_000);
    await Promise.all(started);
    return cluster;
  }

  /** The checkpoints of the nodes, by id. */
  get checkpoints(): ReadonlyMap<number, MemoryCheckpointStore> {
    return new Map([...this.disks].map(([id, disk]) => [id, disk.checkpoints]));
  }

  /** Crashes a node, which loses its unsynced writes. */
  crash(id: number): void {
    this.brokers.delete(id);
    this.disks.set(id, afterCrash(this.#disk(id)));
  }

  /** Starts a node that has crashed. */
  async restart(id: number): Promise<void> {
    const opening = this.#open(id as NodeId);
    await this.time.settle();
    const broker = await opening;
    this.brokers.set(id, broker);
    void broker.start().then(() => this.restarted.add(broker));
  }

  /** The node that leads in the highest term. */
  leader(): { readonly id: number; readonly broker: NodeBroker } {
    const leaders = [...this.brokers]
      .map(([id, broker]) => ({ id, broker, status: broker.status() }))
      .filter(({ status }) => status.role === 'leader')
      .toSorted((a, b) => b.status.term - a.status.term);
    const newest = leaders[0];
    if (newest === undefined) throw new Error('no node leads');
    return newest;
  }

  #open(id: NodeId): Promise<NodeBroker> {
    const disk = this.#disk(id);
    const { log, checkpoints } = disk;
    const snapshots = new MemorySnapshotStore(log, checkpoints, this.snapshotPieceBytes);
    this.#starts += 1;
    return openBroker(
      {
        nodeId: id,
        ...diskOptions(disk, (error) => {
          // The messages of a crashed node are dropped.
          if (this.disks.get(id)?.log === log) this.failures.push(error);
        }),
        snapshots,
        clusterVersionMax: this.hold,
        clock: this.time,
        rng: new SeededRng(id + 100 * this.#starts),
        scheduler: this.time,
        engineLimits: {
          ...ENGINE_LIMITS_DEFAULT,
          numberMin: this.#numberMin,
          passes: this.#passes,
        },
        limits: this.limits,
        logLimits: this.logLimits,
        electionMs: 1000,
        heartbeatMs: 100,
        genesis: { clusterId: [id, 2, 3, 4], hashKey: Uint32Array.of(5, 6, 7, 8) },
      },
      {
        voters: this.#ids,
        send: (messages) => {
          if (this.disks.get(id)?.log === log) this.#send(id, messages);
        },
        requestSnapshot: (to, bytes) => {
          if (this.disks.get(id)?.log !== log) return Promise.reject(new Error('crashed'));
          return this.#requestSnapshot(id, to, bytes);
        },
      },
    );
  }

  #disk(id: number): TestDisk {
    const disk = this.disks.get(id);
    if (disk === undefined) throw new Error(`there is no node ${id}`);
    return disk;
  }

  async #requestSnapshot(from: NodeId, to: NodeId, bytes: Uint8Array): Promise<Uint8Array> {
    const copy = cloneBytes(bytes);
    await new Promise<void>((resolve) => void this.time.after(LATENCY_US, resolve));
    this.onSnapshotCall(from, to);
    const broker = this.brokers.get(to);
    if (broker === undefined || this.isolated.has(from) || this.isolated.has(to)) {
      throw new Error('unreachable');
    }
    const response = await broker.receiveSnapshot(from, copy);
    await new Promise<void>((resolve) => void this.time.after(LATENCY_US, resolve));
    if (this.isolated.has(from) || this.isolated.has(to)) throw new Error('lost');
    return response;
  }

  #send(from: number, messages: readonly Message[]): void {
    for (const message of messages) {
      this.time.after(LATENCY_US, () => {
        if (this.isolated.has(from) || this.isolated.has(message.to)) return;
        this.brokers.get(message.to)?.receive(message);
      });
    }
  }
}
