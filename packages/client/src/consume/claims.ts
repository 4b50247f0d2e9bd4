// What workers hold, and how far each holding is settled. Acks that the application sends itself
// pass through here too, so that a worker neither repeats them nor goes on after a failure.

import type { QueenError } from '../errors.ts';
import { BusyMap } from '../platform/busy-map.ts';
import { PlacedSet } from '../platform/placed-set.ts';
import type { AckItem } from './acks.ts';
import type { AckStatus, Message } from './message.ts';

/** The job that works on a claim. */
export interface ClaimHolder {
  /** Aborts the handler's signal. However it then ends, its messages are given back. */
  recall?(reason: QueenError): void;
  onLoss(claim: Claim, error: QueenError): void;
  /** The application is about to ack a message of the claim. */
  beforeOwnAck(claim: Claim): void;
  /** An automatic ack has begun; each call is followed by one of {@link closeAck}. */
  openAck(): void;
  closeAck(): void;
  /** Resolves when the automatic acks so far have their results. */
  whenAcked(): Promise<void>;
}

const NO_CLAIMS: Claim[] = [];
const NO_TOKENS: readonly string[] = [];

/** The claims that share a lease id, or in pop mode the one claim of a receipt. */
export class Lease {
  claims: Claim[] = NO_CLAIMS;
  /** Its keys in {@link Claims} once that has indexed it: the lease id, or each receipt so far. */
  tokens: string[] | undefined;
  placeInSet = -1;
  /** Claims that have not ended. */
  openCount = 0;
  #byPartition: Map<string, Claim> | undefined;

  /** The claim of a partition, unless it has ended. */
  claimOf(partitionId: string): Claim | undefined {
    this.#byPartition ??= new Map(this.claims.map((it) => [it.messages[0]!.partitionId, it]));
    const claim = this.#byPartition.get(partitionId);
    return claim?.isEnded === false ? claim : undefined;
  }
}

/** The messages of one partition under a lease, or in pop mode one message under a receipt. */
export class Claim {
  readonly messages: Message[];
  readonly lease: Lease;
  /** The lease id, or the newest receipt. */
  token: string;
  /** Messages at the start that are completed. */
  completedCount = 0;
  /** The positions of those that an ack of the application has passed, and none has named. By transaction id. */
  overtaken: Map<string, number> | undefined;
  /** Whether the broker was told something that ends the lease. */
  isReleased = false;
  /** Whether the broker has confirmed that. */
  isReleaseConfirmed = false;
  /** Whether its completions go by lease id. Once false, it stays so, which keeps its acks in order. */
  isAckedByLease: boolean;
  /** While it is acked by lease: the completed messages that were sent, and those that are confirmed. */
  sentCount = 0;
  confirmedCount = 0;
  loss: QueenError | undefined;
  /** Set while a handler that has outlasted its job's cancellation still runs. */
  overrun: QueenError | undefined;
  /** The message of the submitted job whose handler runs now. */
  runningJob: Message | undefined;
  /** For the jobs whose batch handler runs now, by transaction id: whether an ack has said that a result follows. */
  runningBatch: Map<string, boolean> | undefined;
  /** The automatic acks with a job's result that are in flight. No other ack may overtake them. */
  storingCount = 0;
  /** Why the ack with a job's result failed. A later ack would complete that job without it. */
  resultFailure: QueenError | undefined;
  /** Messages whose loss was reported. */
  lostMessages: Set<Message> | undefined;
  /** Acks and transactions of the application that are in flight. Never rejects. */
  settling: Promise<unknown> | undefined;
  /** A renewal in flight that will replace the receipt. Never rejects. */
  renewing: Promise<void> | undefined;
  holder: ClaimHolder | undefined;
  /** Waits until it is known whether the claim is still held; undefined when that is known now. */
  confirm: (() => Promise<void> | undefined) | undefined;
  /** Waits for a renewal that is due. Never rejects. */
  awaitRenewal: (() => Promise<void>) | undefined;
  /** Whoever renews it. */
  renewer: { extendAside(): void } | undefined;
  /** The length of its lease, or Infinity until the broker has told it. */
  leaseMs: (() => number) | undefined;
  /** Set when a blocked event loop kept the lease from being renewed: a length that would have lasted. */
  neededLeaseMs: number | undefined;
  /** Tells whoever renews the claim that this is no longer needed. */
  onEnd: (() => void) | undefined;
  /** When its lease ends, by the client's clock. NaN until that is known. */
  endsAtMs = NaN;
  isEnded = false;
  #stored: PromiseWithResolvers<void> | undefined;

  constructor(messages: Message[], lease: Lease) {
    const first = messages[0]!;
    this.messages = messages;
    this.lease = lease;
    this.token = first.leaseId;
    this.isAckedByLease = first.receipt === undefined;
    // A first push would make room for 17.
    if (lease.claims === NO_CLAIMS) lease.claims = Array.of<Claim>(this);
    else lease.claims.push(this);
    lease.openCount += 1;
  }

  /** Whether the broker should still have it, as far as this client knows. */
  get isHeld(): boolean {
    return !this.isEnded && !this.isReleased && this.loss === undefined;
  }

  /** Records an ack. `completed` also covers every earlier message. */
  markSettled(position: number, status: AckStatus): void {
    if (status === 'completed') this.completedCount = Math.max(this.completedCount, position + 1);
    if (status !== 'completed' || this.completedCount === this.messages.length) {
      this.isReleased = true;
    }
  }

  /** Replaces an ended claim by one that begins at its first message that is not completed, to be released. */
  splitRest(): Claim {
    const rest = new Claim([this.messages[this.completedCount]!], this.lease);
    rest.holder = this.holder;
    rest.leaseMs = this.leaseMs;
    rest.isEnded = true;
    this.lease.openCount -= 1;
    this.isAckedByLease = false;
    this.isReleaseConfirmed = true;
    return rest;
  }

  /** One of the acks in {@link storingCount} has its outcome. */
  endStoring(): void {
    this.storingCount -= 1;
    if (this.storingCount > 0) return;
    this.#stored?.resolve();
    this.#stored = undefined;
  }

  /** Resolves when {@link storingCount} next falls to 0. */
  whenStored(): Promise<void> {
    return (this.#stored ??= Promise.withResolvers()).promise;
  }

  lose(error: QueenError): void {
    if (this.loss !== undefined) return;
    this.loss = error;
    this.holder?.onLoss(this, error);
  }
}

/** The claims of all workers of a client, by lease id or receipt. */
export class Claims {
  readonly #byToken = new BusyMap<string, Lease>();
  /** Most leases end before anything looks for one, so they are indexed on demand. */
  readonly #unindexed = new PlacedSet<Lease>();

  /** Makes the claim of a pop known. */
  register({ lease }: Claim): void {
    this.#unindexed.add(lease);
  }

  /** Gives a claim its new receipt. Earlier ones keep leading to it. */
  replaceToken(claim: Claim, token: string): void {
    this.#index();
    claim.token = token;
    if (claim.isEnded) return;
    claim.lease.tokens!.push(token);
    this.#byToken.set(token, claim.lease);
  }

  #index(): void {
    if (this.#unindexed.size === 0) return;
    for (const lease of Array.from(this.#unindexed)) {
      const { token } = lease.claims[0]!;
      this.#unindexed.delete(lease);
      lease.tokens = [token];
      this.#byToken.set(token, lease);
    }
  }

  /** The claims that the broker should still have. */
  held(): Claim[] {
    this.#index();
    const leases = [...new Set(this.#byToken.values())];
    return leases.flatMap(({ claims }) => claims.filter((claim) => claim.isHeld));
  }

  /** Forgets a claim and stops its renewal. */
  end(claim: Claim): void {
    if (claim.isEnded) return;
    const { lease } = claim;
    claim.isEnded = true;
    lease.openCount -= 1;
    if (lease.openCount === 0) {
      this.#unindexed.delete(lease);
      for (const token of lease.tokens ?? NO_TOKENS) this.#byToken.delete(token);
    }
    claim.onEnd?.();
  }

  /**
   * Runs `send` for acks of the application, with the newest receipts put into `items`.
   * @param isAccepted says whether the item at a position took effect.
   */
  settle<Result>(
    items: readonly AckItem[],
    send: () => Promise<Result>,
    isAccepted: (result: Result, position: number) => boolean,
  ): Promise<Result> {
    this.#index();
    if (this.#byToken.size === 0) return send();
    const claims = items.map((it) => this.#byToken.get(it.leaseId ?? '')?.claimOf(it.partitionId));
    const held = [...new Set(claims)].filter((claim) => claim !== undefined);
    for (const claim of held) claim.holder?.beforeOwnAck(claim);
    for (const [i, item] of items.entries()) {
      // What the handler of a job returns is its result, also after the handler's own ack.
      if (item.status !== 'completed' || item.jobMembers !== undefined) continue;
      const { runningJob, runningBatch } = claims[i] ?? {};
      if (runningBatch?.has(item.transactionId)) runningBatch.set(item.transactionId, true);
      else if (runningJob?.transactionId !== item.transactionId) continue;
      item.jobMembers = ',"resultFollows":true';
    }
    const run = async (): Promise<Result> => {
      for (const claim of held) {
        if (claim.storingCount > 0) await claim.whenStored();
        if (claim.resultFailure !== undefined) throw claim.loss ?? claim.resultFailure;
      }
      const renewals = held.flatMap((claim) => claim.renewing ?? []);
      if (renewals.length > 0) await Promise.all(renewals);
      for (const [i, item] of items.entries()) item.leaseId = claims[i]?.token ?? item.leaseId;
      const result = await send();
      for (const [i, item] of items.entries()) if (isAccepted(result, i)) mark(claims[i], item);
      return result;
    };
    const result = run();
    for (const claim of held) {
      const settling = Promise.allSettled([claim.settling, result]).then(() => {
        if (claim.settling === settling) claim.settling = undefined;
      });
      claim.settling = settling;
    }
    return result;
  }
}

function mark(claim: Claim | undefined, { transactionId, status }: AckItem): void {
  if (claim === undefined || claim.overtaken?.delete(transactionId) === true) return;
  const { messages, completedCount } = claim;
  let position = completedCount;
  while (position < messages.length && messages[position]!.transactionId !== transactionId)
    position += 1;
  if (position === messages.length) return;
  for (let i = completedCount; i < position && status === 'completed'; i += 1)
    (claim.overtaken ??= new Map()).set(messages[i]!.transactionId, i);
  claim.markSettled(position, status);
}

/** Splits the messages of a pop, which has those of an ordered partition next to each other, into claims. */
export function claimsOf(messages: readonly Message[]): Claim[] {
  const claims: Claim[] = [];
  const lease = new Lease();
  for (let from = 0, to = 1; from < messages.length; from = to, to += 1) {
    const { receipt, partitionId } = messages[from]!;
    const isOrdered = receipt === undefined;
    while (isOrdered && to < messages.length && messages[to]!.partitionId === partitionId) to += 1;
    // A slice, because V8 may allocate the arrays of a literal in the old generation (ADR 0021).
    claims.push(new Claim(messages.slice(from, to), isOrdered ? lease : new Lease()));
  }
  return claims;
}
