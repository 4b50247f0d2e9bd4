// The sending side of the handover, for one receiver: first the messages of its partitions, then the keys of recent pushes and the groups.
// A transfer without a response is repeated under its id. Its messages return to the store only if the receiver cannot have them, or is gone.

import type { Shipment } from '@queen-ts/ephemeral';
import type { NodeId } from '@queen-ts/raft';
import { PeerRequestError } from '../../transport/transport.ts';
import type { EphemeralCall, Receipt, TransferId } from '../calls.ts';
import { isMoved } from '../ephemeral-peers.ts';
import type { PartitionPlace } from '../ownership.ts';
import { pause, pauseAfter } from './parts.ts';
import type { HandoverParts } from './parts.ts';

/** The approximate size of one request, in payload bytes and in partitions. */
const REQUEST_BYTES = 1024 * 1024;
const REQUEST_PARTITIONS_MAX = 1000;

/** A partition up to this size goes in one request. Its newest messages are shipped first, so a pop must not see a part. */
const WHOLE_PARTITION_BYTES = 64 * 1024 * 1024;

/** Partitions checked per turn of the event loop. */
const PARTITIONS_A_TURN = 500;

/** The timeout of a call for each {@link REQUEST_BYTES}, in microseconds. */
const RESPONSE_US = 5_000_000;

/** Once calls have failed for this long (µs), their messages and keys are dropped. */
const GIVE_UP_US = 30_000_000;

/** How an {@link Outgoing} reaches the rest of the handover. */
export interface OutgoingEvents {
  /** Returns a new id, which is higher than all before. */
  nextId(): TransferId;
  /** The messages of these partitions are in the store again. */
  onReturned(places: readonly PartitionPlace[]): void;
  /** Nothing is left to send. The object is not used again. */
  onDone(): void;
}

/** Sends one member what it is owed. */
export class Outgoing {
  readonly #parts: HandoverParts;
  readonly #receiver: NodeId;
  readonly #events: OutgoingEvents;
  /** The messages of the current transfer. They are not in the store. */
  #shipments: Shipment[] = [];
  /** Set once the receiver may have stored the current transfer. `lostCount` is set once it has. */
  #sent: { readonly id: TransferId; lostCount?: number } | undefined;
  #owesMessages = false;
  #owesKeys = false;
  #state: 'new' | 'running' | 'stopped' = 'new';
  /** When the current run of failures began, in monotonic microseconds. */
  #failingSinceUs: number | undefined;

  constructor(parts: HandoverParts, receiver: NodeId, events: OutgoingEvents) {
    this.#parts = parts;
    this.#receiver = receiver;
    this.#events = events;
  }

  /** The number of messages whose arrival is not confirmed. */
  get unconfirmedCount(): number {
    return this.#sent?.lostCount ?? countOf(this.#shipments);
  }

  /** Searches the store for the receiver's messages, again if a search is running. */
  send({ withKeys }: { readonly withKeys: boolean }): void {
    this.#owesMessages = true;
    this.#owesKeys ||= withKeys;
    if (this.#state !== 'new') return;
    this.#state = 'running';
    this.#run().catch((error: unknown) => this.#parts.host.onError(error));
  }

  /** Takes a receipt in place of a response that was lost. */
  confirm({ id, lostCount }: Receipt): void {
    const sent = this.#sent;
    if (sent?.id.epoch === id.epoch && sent.id.sequence === id.sequence) sent.lostCount = lostCount;
  }

  /** Sends nothing more, and reports no more losses. */
  stop(): void {
    this.#state = 'stopped';
  }

  get #isStopped(): boolean {
    return this.#state === 'stopped';
  }

  get #isOverdue(): boolean {
    return this.#parts.clock.monotonicUs() - (this.#failingSinceUs ?? Infinity) >= GIVE_UP_US;
  }

  async #run(): Promise<void> {
    try {
      while ((this.#owesMessages || this.#owesKeys) && !this.#isStopped) {
        try {
          await (this.#owesMessages ? this.#sendMessages() : this.#sendKeys());
        } catch (error) {
          this.#failingSinceUs ??= this.#parts.clock.monotonicUs();
          await pauseAfter(this.#parts, error);
        }
      }
    } finally {
      // This runs together with the loop's last check, so that no call of `send` falls between them.
      this.#events.onDone();
    }
  }

  async #sendMessages(): Promise<void> {
    const { ownership } = this.#parts;
    this.#owesMessages = false;
    await this.#transfer();
    let visited = 0;
    for (const place of this.#places()) {
      visited += 1;
      if (visited % PARTITIONS_A_TURN === 0) await pause(this.#parts, 0);
      if (ownership.ownerOf(place, ownership.view.members) === this.#receiver)
        await this.#load(place);
    }
    await this.#transfer();
  }

  /** Moves a partition into the current transfer, and sends that whenever it fills a request. */
  async #load(place: PartitionPlace): Promise<void> {
    const { local } = this.#parts;
    while (!this.#isStopped) {
      const shipment = local.store.ship(place, { nowMs: local.nowMs, bytesMax: REQUEST_BYTES });
      if (shipment !== undefined) this.#shipments.push(shipment);
      const bytes = bytesOf(this.#shipments);
      const isFull =
        shipment === undefined
          ? bytes >= REQUEST_BYTES / 2 || this.#shipments.length >= REQUEST_PARTITIONS_MAX
          : bytes >= WHOLE_PARTITION_BYTES;
      if (isFull) await this.#transfer();
      if (shipment === undefined) return;
    }
  }

  /** Makes one attempt at the current transfer. Rejects with BrokerError if another must follow. */
  async #transfer(): Promise<void> {
    const { ownership } = this.#parts;
    const shipments = this.#shipments;
    if (shipments.length === 0 || this.#isStopped) return;
    const isFirst = this.#sent === undefined;
    const sent = (this.#sent ??= { id: this.#events.nextId() });
    const call = { op: 'adopt', shipments, id: sent.id } as const;
    try {
      sent.lostCount ??= await this.#call<number>(call, bytesOf(shipments));
    } catch (error) {
      if (sent.lostCount === undefined && !this.#isOverdue) {
        const isRefused = isMoved(error) || (isFirst && isUnsent(error));
        // A receiver that stops gracefully sends its receipts before it disappears from the view.
        const isGone = !ownership.holders.includes(this.#receiver);
        if (isRefused || isGone) this.#takeBack();
        this.#owesMessages = true;
        throw error;
      }
    }
    const lostCount = this.unconfirmedCount;
    this.#parts.counters.movedTotal += countOf(shipments) - lostCount;
    this.#endTransfer(lostCount);
  }

  #takeBack(): void {
    const shipments = this.#shipments;
    let lostCount = 0;
    // `adopt` prepends, and each shipment is older than the one before, so order is preserved.
    for (const shipment of shipments) lostCount += this.#parts.local.adopt(shipment);
    this.#endTransfer(lostCount);
    this.#events.onReturned(shipments);
  }

  #endTransfer(lostCount: number): void {
    this.#shipments = [];
    this.#sent = undefined;
    if (lostCount > 0 && !this.#isStopped) this.#parts.host.onDropped(lostCount);
  }

  async #sendKeys(): Promise<void> {
    this.#owesKeys = false;
    try {
      for (const call of this.#keysAndGroups()) {
        if (this.#isStopped || !this.#parts.ownership.view.members.includes(this.#receiver)) return;
        await this.#call(call);
      }
    } catch (error) {
      this.#owesKeys ||= !this.#isOverdue;
      throw error;
    }
  }

  /** A repeat of these calls changes nothing. */
  *#keysAndGroups(): Generator<EphemeralCall> {
    const { self, repeats, local, ownership } = this.#parts;
    for (const keys of repeats.pushKeys()) yield { op: 'adoptKeys', keys };
    // A new owner fetches the groups from the other owners, but those may be new too.
    if (ownership.view.members.includes(self)) return;
    let after: string | undefined;
    do {
      const { groups, next } = local.groupsAfter(after);
      if (groups.length > 0) yield { op: 'adoptGroups', groups };
      after = next;
    } while (after !== undefined);
  }

  async #call<T>(call: EphemeralCall, bytes = 0): Promise<T> {
    const { peers, clock } = this.#parts;
    const deadlineUs = clock.monotonicUs() + RESPONSE_US * Math.max(1, bytes / REQUEST_BYTES);
    const response = await peers.at<T>(this.#receiver, call, { deadlineUs });
    this.#failingSinceUs = undefined;
    return response;
  }

  *#places(): Generator<PartitionPlace> {
    for (const { name: queue, contents } of this.#parts.local.store.queues.values()) {
      for (const partition of contents.partitions.keys()) yield { queue, partition };
    }
  }
}

/** Whether a failed call cannot have reached its peer. */
function isUnsent(error: unknown): boolean {
  const { cause } = error as Error;
  return cause instanceof PeerRequestError && cause.outcome === 'notApplied';
}

function countOf(shipments: readonly Shipment[]): number {
  return shipments.reduce((sum, { agesMs }) => sum + agesMs.length, 0);
}

function bytesOf(shipments: readonly Shipment[]): number {
  return shipments.reduce((sum, { body }) => sum + body.length, 0);
}
