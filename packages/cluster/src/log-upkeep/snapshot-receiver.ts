// Receives a snapshot from another member piece by piece, and passes it to Raft once it is verified
// and durable. It receives one snapshot at a time and serves calls in arrival order.

import { cloneBytes, CodecError } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import { decodeMembership } from '@queen-ts/raft';
import type {
  IncomingSnapshot,
  NodeId,
  SnapshotDescription,
  SnapshotMessage,
  SnapshotStore,
} from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';
import type { VersionGate } from '../node/version-gate.ts';
import type { LogLimits } from './limits.ts';
import { decodeSnapshotCall, encodeSnapshotResponse } from './snapshot-calls.ts';
import type { SnapshotResponse, SnapshotCall, SnapshotOffer } from './snapshot-calls.ts';

/** After a snapshot that did not fit, offers are refused for this long plus a multiple of the time that it took. */
const NO_ROOM_PAUSE_US = 10_000_000;
const NO_ROOM_REST_FACTOR = 9;

/** Dependencies of a {@link SnapshotReceiver}. */
export interface SnapshotReceiverParts {
  readonly nodeId: NodeId;
  readonly store: SnapshotStore;
  readonly versions: Pick<VersionGate, 'beforeWrite'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: LogLimits;
  /** Whether this node needs a snapshot up to this index. */
  readonly isWanted: (index: number) => boolean;
  /** The last entry that is committed and on this disk. If absent, the node keeps nothing of its own. */
  readonly commitIndex?: () => number;
  /** Called with the index of each offer that is wanted. */
  readonly snapshotOffered?: (index: number) => void;
  /** Passes the snapshot to Raft; returns whether Raft accepted it for installation. */
  readonly take: (message: SnapshotMessage) => boolean;
  /** Called when writing failed: the node must stop (I11). */
  readonly onFailure: (error: unknown) => void;
}

/** The snapshot that is being received. */
interface Transfer {
  readonly from: NodeId;
  readonly offer: SnapshotOffer;
  readonly incoming: IncomingSnapshot;
  next: number;
  /** Whether Raft has accepted the snapshot for installation. */
  isTaken: boolean;
  heardUs: number;
}

/** Receives snapshots for one node. */
export class SnapshotReceiver {
  readonly #parts: SnapshotReceiverParts;
  #transfer: Transfer | undefined;
  /** The tail of the promise chain that serialises the calls. */
  #turn: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #isStopped = false;
  #cancel: () => void = () => {};
  #installedTotal = 0;
  /** When the latest transfer began, and until when offers are refused (monotonic). */
  #begunUs = 0;
  #refuseUntilUs = -Infinity;

  constructor(parts: SnapshotReceiverParts) {
    this.#parts = parts;
  }

  /** Whether a snapshot is being received. */
  get isReceiving(): boolean {
    return this.#transfer !== undefined;
  }

  /** The number of installed snapshots. */
  get installedTotal(): number {
    return this.#installedTotal;
  }

  /** Serves a peer's call. Rejects with CodecError, or when writing failed. */
  async serve(from: NodeId, bytes: Uint8Array): Promise<Uint8Array> {
    const call = decodeSnapshotCall(bytes);
    if (this.#isStopped || this.#waiting >= this.#parts.limits.receiveCallsMax) {
      return encodeSnapshotResponse({ status: 'busy', next: 0 });
    }
    return encodeSnapshotResponse(await this.#inTurn(() => this.#respond(from, call)));
  }

  /** Ends the transfer after its snapshot was installed, so that the next one can begin. */
  async installed(): Promise<void> {
    this.#installedTotal += 1;
    await this.#inTurn(() => this.#end());
  }

  /** Drops a transfer that Raft has not accepted; resolves when all writes have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel();
    await this.#inTurn(async () => {
      if (this.#transfer?.isTaken !== true) await this.#end();
    });
  }

  async #inTurn<T>(run: () => Promise<T>): Promise<T> {
    this.#waiting += 1;
    const turn = this.#turn.then(run);
    // The caller gets this call's error; the next call only has to run after it.
    this.#turn = turn.catch(() => undefined);
    try {
      return await turn;
    } finally {
      this.#waiting -= 1;
    }
  }

  async #respond(from: NodeId, call: SnapshotCall): Promise<SnapshotResponse> {
    try {
      return call.kind === 'offer' ? await this.#offer(from, call) : await this.#goOn(from, call);
    } catch (error) {
      if (hasCode(error, 'SNAPSHOT_TOO_LARGE')) {
        const nowUs = this.#parts.clock.monotonicUs();
        const restUs = NO_ROOM_REST_FACTOR * (nowUs - this.#begunUs);
        this.#refuseUntilUs = nowUs + NO_ROOM_PAUSE_US + restUs;
        await this.#end();
        return { status: 'unknown', next: 0 };
      }
      if (error instanceof CodecError || hasCode(error, 'SNAPSHOT_INVALID')) {
        await this.#end();
        return { status: 'invalid', next: 0 };
      }
      this.#parts.onFailure(error);
      throw error;
    }
  }

  async #offer(from: NodeId, offer: SnapshotOffer): Promise<SnapshotResponse> {
    const { store, clock, isWanted, versions } = this.#parts;
    const known = this.#transfer;
    if (known?.isTaken === true) return { status: 'busy', next: 0 };
    if (!isWanted(offer.position.index)) return { status: 'done', next: 0 };
    this.#parts.snapshotOffered?.(offer.position.index);
    if (known?.from === from && known.offer.transfer === offer.transfer) {
      return {
        status: 'go',
        next: known.next,
        held: known.next === 0 ? known.incoming.held : undefined,
      };
    }
    // The status is not `busy`, because the sender would then keep its snapshot open, which blocks deletions.
    if (clock.monotonicUs() < this.#refuseUntilUs) return { status: 'unknown', next: 0 };
    this.#begunUs = clock.monotonicUs();
    // The new transfer replaces any earlier one. The segments that the earlier one has staged are kept.
    await this.#end();
    await versions.beforeWrite(offer.clusterVersion);
    const incoming = await store.receive(this.#parts.commitIndex?.());
    // The call's bytes are borrowed, so the membership is copied.
    const kept = { ...offer, membership: cloneBytes(offer.membership) };
    const heardUs = clock.monotonicUs();
    this.#transfer = { from, offer: kept, incoming, next: 0, isTaken: false, heardUs };
    this.#watch();
    return { status: 'go', next: 0, held: incoming.held };
  }

  async #goOn(from: NodeId, call: Exclude<SnapshotCall, SnapshotOffer>): Promise<SnapshotResponse> {
    const transfer = this.#transfer;
    if (transfer?.from !== from || transfer.offer.transfer !== call.transfer) {
      return { status: 'unknown', next: 0 };
    }
    transfer.heardUs = this.#parts.clock.monotonicUs();
    if (transfer.isTaken) return { status: 'done', next: 0 };
    if (call.kind === 'finish') return this.#finish(transfer);
    // The sender repeats a piece whose response was lost.
    if (call.number < transfer.next) return { status: 'go', next: transfer.next };
    if (call.number > transfer.next) return { status: 'unknown', next: 0 };
    await transfer.incoming.accept(call.bytes);
    transfer.next += 1;
    return { status: 'go', next: transfer.next };
  }

  async #finish(transfer: Transfer): Promise<SnapshotResponse> {
    const { nodeId: to, take, isWanted } = this.#parts;
    const { from, offer } = transfer;
    const description = await transfer.incoming.finish();
    if (!isSame(description, offer))
      throw new InvalidSnapshot('it is not the one that was offered');
    const { term, incarnation } = offer;
    const { index, term: snapshotTerm } = description.position;
    const membership = decodeMembership(description.membership);
    const snapshot = { index, term: snapshotTerm, membership };
    const message = { kind: 'snapshot', from, to, term, incarnation, snapshot } as const;
    transfer.isTaken = take(message);
    if (transfer.isTaken) return { status: 'done', next: 0 };
    await this.#end();
    // If the term was stale or the node is stopping, this node still needs the snapshot.
    return { status: isWanted(index) ? 'unknown' : 'done', next: 0 };
  }

  /** Abandons the transfer. An installed snapshot is not affected. */
  async #end(): Promise<void> {
    this.#cancel();
    // The transfer counts as running for as long as its files take space.
    try {
      await this.#transfer?.incoming.abandon();
    } finally {
      this.#transfer = undefined;
    }
  }

  /** Arms the timer that drops an idle transfer, whose bytes take disk space. */
  #watch(): void {
    const { scheduler, limits } = this.#parts;
    this.#cancel();
    this.#cancel = scheduler.after(limits.receiveIdleUs, () => {
      void this.#inTurn(() => this.#dropIdle()).catch(this.#parts.onFailure);
    });
  }

  async #dropIdle(): Promise<void> {
    const { clock, limits } = this.#parts;
    const transfer = this.#transfer;
    if (transfer === undefined || transfer.isTaken || this.#isStopped) return;
    if (clock.monotonicUs() - transfer.heardUs >= limits.receiveIdleUs) await this.#end();
    else this.#watch();
  }
}

class InvalidSnapshot extends Error {
  override readonly name = 'InvalidSnapshot';
  readonly code = 'SNAPSHOT_INVALID';
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code;
}

function isSame(a: SnapshotDescription, b: SnapshotDescription): boolean {
  const { index, term, checksum } = a.position;
  return index === b.position.index && term === b.position.term && checksum === b.position.checksum;
}
