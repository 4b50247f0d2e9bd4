// Collects the output of the next Ready, and decides for each message whether it may be sent before
// that batch's writes are durable.

import type { AppendReply, Message } from './messages.ts';
import type { ReadState, RestoredPeer, SnapshotRequest } from './ready.ts';

/**
 * The most messages that may wait for a persist. While the disk is stalled, further messages are
 * dropped, as a network might drop them; the protocol retries what it needs.
 */
export const HELD_MESSAGE_COUNT_MAX = 4096;

/** Messages, read states and snapshot requests that wait for the next batch. */
export class Outbox {
  /**
   * The highest term that is durable here. Only pre-vote messages may be sent with a newer term.
   */
  durableTerm: number;
  #messages: Message[] = [];
  #messagesAfterPersist: Message[] = [];
  #readStates: ReadState[] = [];
  #snapshotRequests: SnapshotRequest[] = [];
  readonly #restoredPeers: RestoredPeer[] = [];

  /** @param durableTerm the term read from disk. */
  constructor(durableTerm: number) {
    this.durableTerm = durableTerm;
  }

  /** Queues a message that does not depend on this node's entries or vote being durable. */
  send(message: Message): void {
    // A crash can undo a term that is not durable yet, and the node would then enter it twice.
    // Pre-votes are exempt, because no node has entered their term.
    const isPreVote =
      message.kind === 'voteRequest' || message.kind === 'voteReply' ? message.preVote : false;
    if (isPreVote || message.term <= this.durableTerm) this.#messages.push(message);
    else this.sendAfterPersist(message);
  }

  /** Queues a vote or an ack, which is sent only after everything accepted so far is durable. */
  sendAfterPersist(message: Message): void {
    const queue = this.#messagesAfterPersist;
    const last = queue.at(-1);
    // A later ack supersedes an earlier one.
    if (last !== undefined && isSupersededAck(last, message)) queue.pop();
    if (queue.length < HELD_MESSAGE_COUNT_MAX) queue.push(message);
  }

  addReadState(readState: ReadState): void {
    this.#readStates.push(readState);
  }

  addSnapshotRequest(request: SnapshotRequest): void {
    this.#snapshotRequests.push(request);
  }

  /** It is reported with the next batch, which has a message for that peer. */
  addRestoredPeer(peer: RestoredPeer): void {
    this.#restoredPeers.push(peer);
  }

  get hasMessages(): boolean {
    return this.#messages.length > 0;
  }

  get hasMessagesAfterPersist(): boolean {
    return this.#messagesAfterPersist.length > 0;
  }

  /** The message that waits for a persist, if it is the only one and an ack in `term`. It stays in the queue. */
  loneAck(term: number): AppendReply | undefined {
    const [only, other] = this.#messagesAfterPersist;
    const isAck = only?.kind === 'appendReply' && !only.rejected && only.term === term;
    return isAck && other === undefined ? only : undefined;
  }

  get hasResponses(): boolean {
    return this.#readStates.length > 0 || this.#snapshotRequests.length > 0;
  }

  takeMessages(): Message[] {
    const taken = this.#messages;
    this.#messages = [];
    return taken;
  }

  takeMessagesAfterPersist(): Message[] {
    const taken = this.#messagesAfterPersist;
    this.#messagesAfterPersist = [];
    return taken;
  }

  takeReadStates(): ReadState[] {
    const taken = this.#readStates;
    this.#readStates = [];
    return taken;
  }

  takeRestoredPeers(): RestoredPeer[] {
    return this.#restoredPeers.splice(0);
  }

  takeSnapshotRequests(): SnapshotRequest[] {
    const taken = this.#snapshotRequests;
    this.#snapshotRequests = [];
    return taken;
  }
}

function isSupersededAck(earlier: Message, later: Message): boolean {
  return (
    earlier.kind === 'appendReply' &&
    later.kind === 'appendReply' &&
    !earlier.rejected &&
    !later.rejected &&
    earlier.to === later.to &&
    earlier.term === later.term &&
    earlier.index <= later.index
  );
}
