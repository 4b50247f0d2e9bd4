// Takes messages to where they belong when partitions have got other owners. What cannot be delivered is put
// back and tried again for a while; then it is dropped.

import type { Clock } from '@queen-ts/base';
import type { Shipment } from '@queen-ts/ephemeral';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../scheduler.ts';
import type { EphemeralCounters } from './counters.ts';
import type { EphemeralPeers } from './ephemeral-peers.ts';
import type { LocalQueues } from './local-queues.ts';
import type { Ownership, PartitionPlace } from './ownership.ts';

/** About what one request carries, in bytes of payloads and in partitions. */
const REQUEST_BYTES = 1024 * 1024;
const REQUEST_PARTITIONS_MAX = 1000;

/** Partitions that are looked at in one turn of the event loop. */
const PARTITIONS_A_TURN = 500;

/** How long an owner may take to answer, and how long it is left alone after a failure, in microseconds. */
const ANSWER_US = 5_000_000;
const RETRY_US = 250_000;

/** An owner that did not answer for so long gets nothing, in microseconds. */
const GIVE_UP_US = 30_000_000;

/** Parts of the mover. */
export interface MoverParts {
  readonly self: NodeId;
  readonly local: LocalQueues;
  readonly ownership: Ownership;
  readonly peers: Pick<EphemeralPeers, 'at'>;
  readonly counters: EphemeralCounters;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Called with the number of messages that no owner took. */
  readonly onDropped: (messageCount: number) => void;
}

/** Moves messages to their partition's new owner, and drops them if retries fail. */
export class Mover {
  readonly #parts: MoverParts;
  #run: Promise<void> | undefined;
  #isAsked = false;
  #isStopped = false;
  /** No owner is waited for after this time, in monotonic microseconds. */
  #deadlineUs = Infinity;
  /** Since when nothing could be delivered, in monotonic microseconds. */
  #failingSinceUs: number | undefined;

  constructor(parts: MoverParts) {
    this.#parts = parts;
  }

  /** Moves what others own; resolves when nothing is left to move, or after {@link stop}. */
  move(): Promise<void> {
    this.#isAsked = true;
    this.#run ??= this.#moveAll().finally(() => {
      this.#run = undefined;
    });
    return this.#run;
  }

  /** Whether messages may be on their way: they are in no store, and come back if nobody takes them. */
  get isMoving(): boolean {
    return this.#run !== undefined;
  }

  /** Has every answer be there by then, in monotonic microseconds. */
  endBy(deadlineUs: number): void {
    this.#deadlineUs = deadlineUs;
  }

  /** Begins no more; resolves when what was on its way has arrived or is here again. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#run ?? Promise.resolve();
  }

  async #moveAll(): Promise<void> {
    while (this.#isAsked && !this.#isStopped) {
      this.#isAsked = false;
      const isDone = await this.#pass();
      if (isDone) continue;
      this.#isAsked = true;
      await this.#pause(RETRY_US);
    }
  }

  /** Goes through all partitions once. Returns false when something is to be tried again. */
  async #pass(): Promise<boolean> {
    const loads = new Map<NodeId, Shipment[]>();
    let isDone = true;
    let looked = 0;
    for (const place of this.#places()) {
      looked += 1;
      if (looked % PARTITIONS_A_TURN === 0) await this.#pause(0);
      if (this.#isStopped) break;
      const owner = this.#parts.ownership.ownerOf(place);
      if (owner === undefined || owner === this.#parts.self) continue;
      const load = loads.get(owner) ?? [];
      loads.set(owner, load);
      isDone = (await this.#load(place, owner, load)) && isDone;
    }
    for (const [owner, load] of loads) isDone = (await this.#send(owner, load)) && isDone;
    return isDone;
  }

  /** Takes a partition out piece by piece and sends whenever there is enough for one request. */
  async #load(place: PartitionPlace, owner: NodeId, load: Shipment[]): Promise<boolean> {
    const { local } = this.#parts;
    for (;;) {
      const options = { nowMs: local.nowMs, bytesMax: REQUEST_BYTES };
      const shipment = local.store.ship(place, options);
      if (shipment === undefined) return true;
      load.push(shipment);
      const bytes = load.reduce((sum, { body }) => sum + body.length, 0);
      const isFull = bytes >= REQUEST_BYTES / 2 || load.length >= REQUEST_PARTITIONS_MAX;
      // After a failure the partition is there again: its time comes in the next pass.
      if (isFull && !(await this.#send(owner, load))) return false;
    }
  }

  /** Sends a load and empties it. Returns false when it is here again. */
  async #send(owner: NodeId, load: Shipment[]): Promise<boolean> {
    const { peers, clock, counters, local, onDropped } = this.#parts;
    const shipments = load.splice(0);
    if (shipments.length === 0) return true;
    const messageCount = shipments.reduce((sum, { agesMs }) => sum + agesMs.length, 0);
    const nowUs = clock.monotonicUs();
    try {
      const call = { op: 'adopt', shipments } as const;
      const deadlineUs = Math.min(nowUs + ANSWER_US, this.#deadlineUs);
      const lost = await peers.at<number>(owner, call, { deadlineUs });
      counters.movedTotal += messageCount - lost;
      this.#failingSinceUs = undefined;
      if (lost > 0) onDropped(lost);
      return true;
    } catch {
      this.#failingSinceUs ??= nowUs;
      if (nowUs - this.#failingSinceUs >= GIVE_UP_US) {
        onDropped(messageCount);
        return true;
      }
      // Each piece of a partition comes in front of the newer one before it, here as there.
      let lost = 0;
      for (const shipment of shipments) lost += local.adopt(shipment);
      if (lost > 0) onDropped(lost);
      return false;
    }
  }

  *#places(): Generator<PartitionPlace> {
    for (const { name: queue, contents } of this.#parts.local.store.queues.values()) {
      for (const partition of contents.partitions.keys()) yield { queue, partition };
    }
  }

  #pause(delayUs: number): Promise<void> {
    const { scheduler } = this.#parts;
    return new Promise((resolve) => {
      if (delayUs === 0) scheduler.defer(resolve);
      else scheduler.after(delayUs, resolve);
    });
  }
}
