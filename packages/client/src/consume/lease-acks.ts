// The completions of one worker, sent by lease id and if possible together with its next pop (ADR 0059).
// Whenever the response does not confirm all of a lease, its messages are acked again by name. That is safe,
// because a completion may be repeated, and it is also the way on a broker that has no acks by lease.

import type { QueenError } from '../errors.ts';
import { unexpectedResponse } from '../http/failures.ts';
import { mayBeCausedByForm } from '../http/optional-form.ts';
import { api } from '../http/paths.ts';
import { deliveredMessages } from './attempts.ts';
import type { Delivery } from './attempts.ts';
import { mintId } from '../platform/ids.ts';
import type { Claim, Lease } from './claims.ts';
import type { Message } from './message.ts';
import type { AckHost, MessageAcks } from './message-acks.ts';
import { acceptsFrames, decodeBody, popQuery, popTarget } from './pop.ts';
import type { PopSettings } from './pop.ts';

const PATH = api`/ack/leases`;

/** The broker takes 16,384 entries in a request, and a lease may need one for each of its claims. */
const LEASES_MAX = 64;
const CLAIMS_MAX = 16_384;

interface Exception {
  readonly partitionId: string;
  readonly status: 'pending' | 'release';
  readonly offset?: number;
}

interface LeaseResult {
  readonly completed: number;
  readonly rejected: readonly { readonly partitionId: string }[];
}

/** In the binary form the messages of the pop stand beside `leases`. */
interface ResponseBody extends Delivery {
  readonly leases?: readonly LeaseResult[];
  readonly pop?: Delivery;
}

/** What one request says about one lease. */
interface Part {
  readonly lease: Lease;
  readonly claims: readonly Claim[];
  /** For each claim, how many of its messages are completed. 0 gives it back unstarted. */
  readonly counts: readonly number[];
}

/** What acks by lease need of their worker. */
export interface LeaseAckHost extends AckHost {
  readonly messageAcks: MessageAcks;
  readonly isBusy: boolean;
  /** There is something to send: the worker calls `flush` or `sendWithPop` after the work that is runnable now. */
  onAcksDue(): void;
}

/** Collects completions until the worker sends them. */
export class LeaseAcks {
  /** Attempt ids of carried pops whose response was lost. An ordinary pop must replace each. */
  readonly lostPopIds: string[] = [];
  readonly #host: LeaseAckHost;
  #due = new Map<Lease, Claim[]>();
  #requestCount = 0;

  constructor(host: LeaseAckHost) {
    this.#host = host;
  }

  /** Whether there is something for {@link sendWithPop}. */
  get canCarryPop(): boolean {
    return this.#due.size > 0 && this.#host.connection.forms.leaseAcks.isUsable;
  }

  /** Completes the messages of a claim before position `to`. */
  complete(claim: Claim, to: number): void {
    if (claim.confirmedCount === claim.completedCount) claim.holder!.openAck();
    if (claim.sentCount === claim.completedCount) this.#add(claim);
    claim.markSettled(to - 1, 'completed');
  }

  /** Gives back a claim of which no message has started. Its delivery does not count. */
  release(claim: Claim): void {
    claim.isReleased = true;
    claim.holder!.openAck();
    this.#add(claim);
  }

  /** Acks by name what is not confirmed of a claim, also if it is in flight. Its later acks must follow that way. */
  handOver(claim: Claim): void {
    if (!claim.isAckedByLease) return;
    claim.isAckedByLease = false;
    const { confirmedCount: from, completedCount: to } = claim;
    const { messageAcks } = this.#host;
    if (from < to) messageAcks.send({ claim, from, to }, { status: 'completed' });
    else if (to === 0 && claim.isReleased && !claim.isReleaseConfirmed) {
      messageAcks.send({ claim, from, to: 1 }, { status: 'retry', mayBeRepeat: true });
    } else return;
    claim.holder!.closeAck();
  }

  /** Sends what is due, unless a request is in flight: what comes meanwhile shares the next one. */
  flush(): void {
    if (this.canCarryPop) {
      if (this.#requestCount === 0) void this.#send(undefined);
      return;
    }
    for (const claims of this.#due.values()) for (const claim of claims) this.handOver(claim);
    this.#due = new Map();
  }

  /** Sends what is due with a pop that does not wait. Never rejects: a pop that fails brings no messages. */
  sendWithPop(pop: PopSettings, onDelivery: (delivery: Delivery) => void): Promise<Message[]> {
    return this.#send(pop, onDelivery);
  }

  #add(claim: Claim): void {
    const claims = this.#due.get(claim.lease);
    if (claims === undefined) this.#due.set(claim.lease, [claim]);
    else claims.push(claim);
    this.#host.onAcksDue();
  }

  #take(): Part[] {
    const parts: Part[] = [];
    let claimCount = 0;
    for (const [lease, due] of this.#due) {
      claimCount += lease.claims.length;
      if (parts.length === LEASES_MAX || (parts.length > 0 && claimCount > CLAIMS_MAX)) break;
      this.#due.delete(lease);
      const claims = due.filter((claim) => claim.isAckedByLease);
      const counts = claims.map((claim) => (claim.sentCount = claim.completedCount));
      if (claims.length > 0) parts.push({ lease, claims, counts });
    }
    // An old Map would keep the deleted claims alive; see busy-map.ts.
    if (this.#due.size === 0) this.#due = new Map();
    return parts;
  }

  async #send(
    pop: PopSettings | undefined,
    onDelivery?: (delivery: Delivery) => void,
  ): Promise<Message[]> {
    const parts = this.#take();
    if (parts.length === 0) return [];
    const form = this.#host.connection.forms.leaseAcks;
    let body: ResponseBody = {};
    this.#requestCount += 1;
    try {
      body = await this.#request(parts, pop);
      form.succeeded();
    } catch (error) {
      if (mayBeCausedByForm(error as QueenError)) form.failed();
    }
    this.#requestCount -= 1;
    for (const [i, part] of parts.entries()) this.#confirm(part, body.leases?.[i]);
    if (this.#due.size > 0) this.#host.onAcksDue();
    onDelivery?.(body.pop ?? body);
    return deliveredMessages(body.pop ?? body);
  }

  async #request(parts: readonly Part[], pop: PopSettings | undefined): Promise<ResponseBody> {
    const { connection, settings } = this.#host;
    const frames = pop !== undefined && acceptsFrames(connection, this.#host.isBusy);
    const attemptId = pop && mintId();
    const query =
      pop && popQuery(pop, { queue: pop.queue, partition: pop.partition, frames, attemptId });
    const sent = await connection.http
      .send<unknown>({
        method: 'POST',
        path: PATH + (query ?? ''),
        body: JSON.stringify({ leases: parts.map(encodePart) }),
        repeat: 'safe',
        isOptional: true,
        acceptsLate: true,
        affinityKey: popTarget(settings).affinityKey,
        wantsBytes: frames,
      })
      .catch((error: unknown) => {
        if (!(error as QueenError).outcomeKnown && attemptId !== undefined)
          this.lostPopIds.push(attemptId);
        throw error;
      });
    const body = decodeBody(connection, sent) as ResponseBody | undefined;
    if (body?.leases?.length === parts.length) return body;
    throw unexpectedResponse('that of an ack by lease', body);
  }

  #confirm({ claims, counts }: Part, result: LeaseResult | undefined): void {
    const { listeners } = this.#host;
    const isObserved = listeners.has('completed');
    const wholeCount = claims.filter((claim, i) => counts[i] === claim.messages.length).length;
    const rejected = new Set(result?.rejected.map(({ partitionId }) => partitionId));
    for (const [i, claim] of claims.entries()) {
      const { messages, confirmedCount } = claim;
      const count = counts[i]!;
      // A later request for the claim may have been confirmed first.
      if (!claim.isAckedByLease || (count > 0 && count <= confirmedCount)) continue;
      const isWhole = count === messages.length;
      const isDone = isWhole
        ? result?.completed === wholeCount
        : result !== undefined && !rejected.has(messages[0]!.partitionId);
      if (!isDone) {
        this.handOver(claim);
        continue;
      }
      claim.confirmedCount = count;
      claim.isReleaseConfirmed = isWhole || count === 0;
      for (let at = confirmedCount; isObserved && at < count; at += 1) {
        listeners.emit('completed', messages[at]!);
      }
      if (count === claim.completedCount) claim.holder!.closeAck();
    }
  }
}

/** Names the partitions that are complete, or those that are not, whichever are fewer. */
function encodePart({ lease, claims, counts }: Part): object {
  const leaseId = claims[0]!.token;
  const whole: Claim[] = [];
  const except: Exception[] = [];
  for (const [i, claim] of claims.entries()) {
    const { partitionId, offset } = claim.messages[counts[i]!] ?? {};
    if (partitionId === undefined) whole.push(claim);
    else if (counts[i] === 0) except.push({ partitionId, status: 'release' });
    else except.push({ partitionId, status: 'pending', offset: offset! });
  }
  const heldCount = lease.claims.reduce((sum, it) => sum + Number(!it.isReleaseConfirmed), 0);
  const otherCount = heldCount - claims.length;
  if (otherCount >= whole.length) return { leaseId, only: whole.map(partitionIdOf), except };
  if (otherCount > 0) {
    const named = new Set(claims);
    for (const claim of lease.claims) {
      if (claim.isReleaseConfirmed || named.has(claim)) continue;
      except.push({ partitionId: partitionIdOf(claim), status: 'pending' });
    }
  }
  return except.length === 0 ? { leaseId } : { leaseId, except };
}

function partitionIdOf({ messages }: Claim): string {
  return messages[0]!.partitionId;
}
