// One broker on in-memory stores under virtual time, driven by plain objects.

import { SeededRng, UuidMinter } from '@queen-ts/base';
import { ENGINE_LIMITS_DEFAULT, PASS_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { PassLimits } from '@queen-ts/engine';
import { ackCommand, popCommand, pushCommand } from '@queen-ts/engine/testing';
import type { AckItem, PopFields, PushItem } from '@queen-ts/engine/testing';
import type { Outcome, OutcomeOf, RequestId } from '@queen-ts/protocol';
import type { Entry, NodeId } from '@queen-ts/raft';
import { MemoryCheckpointStore, MemoryHardStateStore } from '@queen-ts/raft/testing';
import { MemoryLog } from '@queen-ts/storage/memory-stores';
import type { WriteCommand } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { BROKER_LIMITS_DEFAULT } from '../limits.ts';
import type { BrokerLimits } from '../limits.ts';
import type { DiskGate } from '../node/disk-gate.ts';
import { openBroker } from '../node/start-broker.ts';
import type { Stall } from '../telemetry/stalls.ts';
import { ManualTime } from './manual-scheduler.ts';
import { afterCrash, diskOptions } from './test-disk.ts';

/** A log whose syncs wait until the test releases them. */
export class GatedLog extends MemoryLog {
  /** Appends that wait for {@link openGate}; undefined while the gate is open. */
  #waiting: (() => void)[] | undefined;
  readonly appends: (readonly Entry[])[] = [];

  closeGate(): void {
    this.#waiting = [];
  }

  openGate(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const go of waiting) go();
  }

  /** Releases the waiting appends; the gate stays closed for later ones. */
  letThrough(): void {
    for (const go of this.#waiting?.splice(0) ?? []) go();
  }

  override async append(entries: readonly Entry[]): Promise<void> {
    this.appends.push(entries);
    this.begin(entries);
    const { promise, resolve } = Promise.withResolvers<void>();
    if (this.#waiting === undefined) resolve();
    else this.#waiting.push(resolve);
    await promise;
    this.sync();
  }
}

/** The options of a test node. */
export interface TestNodeOptions {
  readonly log?: GatedLog;
  readonly hardState?: MemoryHardStateStore;
  readonly checkpoints?: MemoryCheckpointStore;
  readonly time?: ManualTime;
  readonly limits?: Partial<BrokerLimits>;
  readonly passes?: Partial<PassLimits>;
  readonly diskGate?: DiskGate;
  readonly onStall?: (stall: Stall) => void;
}

/** A broker, with its stores and clock exposed. */
export class TestNode {
  readonly broker: NodeBroker;
  readonly log: GatedLog;
  readonly hardState: MemoryHardStateStore;
  readonly checkpoints: MemoryCheckpointStore;
  readonly time: ManualTime;
  readonly failures: Error[];
  /** Index of the checkpoint that it started from; 0 without one. */
  readonly openedFrom: number;
  readonly #ids: UuidMinter;

  private constructor(parts: {
    readonly broker: NodeBroker;
    readonly log: GatedLog;
    readonly hardState: MemoryHardStateStore;
    readonly checkpoints: MemoryCheckpointStore;
    readonly time: ManualTime;
    readonly failures: Error[];
    readonly openedFrom: number;
  }) {
    this.broker = parts.broker;
    this.log = parts.log;
    this.hardState = parts.hardState;
    this.checkpoints = parts.checkpoints;
    this.time = parts.time;
    this.failures = parts.failures;
    this.openedFrom = parts.openedFrom;
    this.#ids = new UuidMinter(parts.time, new SeededRng(11));
  }

  /** Opens a node and starts it; resolves when it serves. */
  static async start(options: TestNodeOptions = {}): Promise<TestNode> {
    const node = await TestNode.open(options);
    const starting = node.broker.start();
    await node.time.settle();
    await starting;
    return node;
  }

  /** Opens a node that is not started yet. */
  static async open(options: TestNodeOptions = {}): Promise<TestNode> {
    const log = options.log ?? new GatedLog();
    const hardState = options.hardState ?? new MemoryHardStateStore(7);
    const time = options.time ?? new ManualTime();
    const checkpoints = options.checkpoints ?? new MemoryCheckpointStore((i) => log.term(i));
    const failures: Error[] = [];
    let openedFrom = 0;
    const disk = diskOptions({ hardState, log, checkpoints }, (error) => failures.push(error));
    const opening = openBroker(
      {
        nodeId: 1 as NodeId,
        ...disk,
        openLog: (onEntry, from) => {
          openedFrom = from.index;
          return disk.openLog(onEntry, from);
        },
        clock: time,
        rng: new SeededRng(5),
        scheduler: time,
        ...(options.diskGate !== undefined && { diskGate: options.diskGate }),
        ...(options.onStall && { onStall: options.onStall }),
        engineLimits: {
          ...ENGINE_LIMITS_DEFAULT,
          passes: { ...PASS_LIMITS_DEFAULT, ...options.passes },
        },
        limits: { ...BROKER_LIMITS_DEFAULT, ...options.limits },
        electionMs: 1000,
        heartbeatMs: 100,
        genesis: { clusterId: [1, 2, 3, 4], hashKey: Uint32Array.of(5, 6, 7, 8) },
      },
      { voters: [1 as NodeId], send: () => {} },
    );
    await time.settle();
    const broker = await opening;
    return new TestNode({ broker, log, hardState, checkpoints, time, failures, openedFrom });
  }

  /** Starts another node on this one's synced data, as after a crash. */
  async restart(options: TestNodeOptions = {}): Promise<TestNode> {
    return TestNode.start({ ...options, ...this.crash() });
  }

  /** Copies of the stores without their unsynced writes. */
  crash(): Required<Pick<TestNodeOptions, 'log' | 'checkpoints' | 'hardState'>> {
    const log = new GatedLog();
    return { ...afterCrash(this, log), log };
  }

  push(items: readonly PushItem[], waitUs = 30_000_000, requestId?: RequestId): Promise<Outcome> {
    const idBase = this.#ids.mint(Math.max(1, items.length));
    const command = pushCommand(items, { idBase, hashKey: this.broker.hashKey });
    return this.broker.submit(command, {
      deadlineUs: this.time.monotonicUs() + waitUs,
      requestId,
    });
  }

  pop(
    fields: PopFields,
    options: { readonly waitUs?: number; readonly signal?: AbortSignal } = {},
  ): Promise<Outcome> {
    const { waitUs } = options;
    return this.broker.pop(popCommand(fields, this.#ids.mint(1)), {
      deadlineUs: this.time.monotonicUs() + (waitUs ?? 30_000_000),
      wait: waitUs !== undefined,
      signal: options.signal ?? new AbortController().signal,
    });
  }

  ack(items: readonly AckItem[], group?: string): Promise<Outcome> {
    const { hashKey } = this.broker;
    const command = ackCommand(items, group === undefined ? { hashKey } : { hashKey, group });
    return this.broker.submit(command, { deadlineUs: this.time.monotonicUs() + 30_000_000 });
  }

  /** Submits any other prepared command. */
  submit(command: WriteCommand, waitUs = 30_000_000): Promise<Outcome> {
    return this.broker.submit(command, { deadlineUs: this.time.monotonicUs() + waitUs });
  }

  /** Runs the tasks that are due, then awaits a pending response. */
  async finish(response: Promise<Outcome>): Promise<Outcome> {
    await this.time.settle();
    return response;
  }
}

/** Narrows an outcome. */
export function expectKind<K extends Outcome['kind']>(outcome: Outcome, kind: K): OutcomeOf<K> {
  if (outcome.kind !== kind) throw new Error(`a ${kind} was expected, not ${outcome.kind}`);
  return outcome as OutcomeOf<K>;
}
