// The automatic acks of one worker that name each message: failures, pop mode, and whatever cannot be acked by
// lease. Their results say what became of each message, so rejected acks and lost leases are reported here.

import type { Connection } from '../core/connection.ts';
import { messageOf, QueenError } from '../errors.ts';
import { NO_RESULT, isJobMessage } from '../features/jobs/own-acks.ts';
import { refusedResult } from '../features/jobs/values.ts';
import { ackItem, COUNTED, encodeAcks } from './acks.ts';
import type { AckEntry, AckItem, Acks } from './acks.ts';
import type { Claim } from './claims.ts';
import type { Listeners } from './events.ts';
import { ackOf } from './failure.ts';
import type { WorkerSettings } from './handler.ts';
import type { AckOptions, AckResult, AckStatus, Message } from './message.ts';
import { leaseLost } from './watch.ts';

/** The shortest time for which automatic acks are retried. The broker may accept one after its lease. */
const ACK_RETRY_MS_MIN = 60_000;

/**
 * Whether an ack that was first sent `elapsedMs` ago is worth another request. Leases survive a restart of the
 * broker, so an ack that is given up stalls its partition until the lease ends, and then its message runs again.
 */
export function mayStillAck(claim: Claim, elapsedMs: number): boolean {
  return elapsedMs < Math.max(ACK_RETRY_MS_MIN, claim.leaseMs?.() ?? 0);
}

/** Messages of a claim, from `from` up to but not including `to`. */
export interface Span {
  readonly claim: Claim;
  readonly from: number;
  readonly to: number;
}

/** How messages are acked. */
export interface Verdict
  extends Pick<AckOptions, 'error' | 'delayMs'>, Pick<AckItem, 'jobMembers'> {
  readonly status: AckStatus;
  /** An earlier request may have given the messages back already, so a rejection is no news. */
  readonly mayBeRepeat?: true;
  /** It reports the claim's `resultFailure`. */
  readonly isOfResult?: true;
}

/** What automatic acks need of their worker. */
export interface AckHost {
  readonly connection: Connection;
  readonly acks: Acks;
  readonly settings: WorkerSettings;
  readonly listeners: Listeners;
  readonly isStopping: boolean;
  /** A lease was lost because the event loop was blocked: one of this length would have lasted. */
  lengthenLease(leaseMs: number): void;
}

/** Sends acks and reports their results. */
export class MessageAcks {
  /** Whether it has sent a completion. */
  hasCompleted = false;
  readonly #host: AckHost;

  constructor(host: AckHost) {
    this.#host = host;
  }

  /** Does not wait: the batcher keeps the order. */
  send(span: Span, verdict: Verdict): void {
    const { claim } = span;
    const ack = new AutomaticAck(this.#host, this, span, verdict);
    if (verdict.jobMembers !== undefined) claim.storingCount += 1;
    this.hasCompleted ||= ack.isCompletion;
    claim.holder!.openAck();
    if (claim.renewing === undefined) ack.queue();
    else void claim.renewing.then(() => ack.queue());
  }

  /** Emits `leaseLost`, once for each message. */
  reportLoss(claim: Claim, messages: readonly Message[], error: QueenError): void {
    if (claim.neededLeaseMs !== undefined) this.#host.lengthenLease(claim.neededLeaseMs);
    for (const message of messages) {
      if (claim.lostMessages?.has(message) === true) continue;
      (claim.lostMessages ??= new Set()).add(message);
      this.#host.listeners.emit('leaseLost', message, error);
    }
  }

  /** The jobs behind this one run again. A result that the broker has refused fails its attempt. */
  onResultFailure(span: Span, cause: QueenError): void {
    const { claim } = span;
    if (claim.resultFailure !== undefined) return;
    const error = refusedResult(cause);
    claim.resultFailure = cause;
    if (!claim.isEnded) claim.lose(leaseLost(error.message));
    if (cause.outcomeKnown && !cause.retryable)
      this.send(span, { status: ackOf(error).status, error, isOfResult: true });
  }

  onRejected(claim: Claim, message: Message, verdict: Verdict, result: AckResult): void {
    // What could not be given back after a loss is back already.
    if (verdict.mayBeRepeat || (verdict.status === 'retry' && claim.loss !== undefined)) return;
    const text = `the broker rejected the ack: ${result.error}`;
    const loss = leaseLost(text);
    if (!claim.isEnded) claim.lose(loss);
    this.reportLoss(claim, [message], loss);
    // The record of a job tells what became of it.
    if (verdict.jobMembers !== undefined) return;
    const code = result.code ?? 'ack_rejected';
    const results = [{ ...result, transactionId: message.transactionId }];
    this.reportAck(message, new QueenError(code, text, { status: 200, results }));
  }

  reportAck(message: Message, error: QueenError): void {
    const { connection, settings } = this.#host;
    const { partition, transactionId } = message;
    const fields = { queue: settings.queue, partition, transactionId, code: error.code };
    const log = (cause: unknown): void =>
      connection.log('error', `an ack failed: ${messageOf(cause)}`, fields);
    if (settings.onAckError === undefined) log(error);
    else (async () => settings.onAckError?.(message as Message<never>, error))().catch(log);
  }
}

/** The ack of one span, until it has its results. */
class AutomaticAck implements AckEntry {
  text = '';
  size = 0;
  readonly count: number;
  readonly isCompletion: boolean;
  readonly acceptsCounts = true;
  readonly #host: AckHost;
  readonly #reports: MessageAcks;
  readonly #span: Span;
  readonly #verdict: Verdict;
  readonly #startMs: number;

  constructor(host: AckHost, reports: MessageAcks, span: Span, verdict: Verdict) {
    this.#host = host;
    this.#reports = reports;
    this.#span = span;
    this.#verdict = verdict;
    this.count = Math.min(span.to, span.claim.messages.length) - span.from;
    this.isCompletion = verdict.status === 'completed';
    this.#startMs = host.connection.settings.timers.now();
  }

  queue(): void {
    this.text = this.#encode();
    this.size = this.text.length;
    this.#host.acks.add(this.#host.settings.group, this.#span.claim.token, this);
  }

  refusal(): QueenError | undefined {
    return this.#verdict.isOfResult ? undefined : this.#span.claim.resultFailure;
  }

  shouldRetry(): boolean {
    const elapsedMs = this.#host.connection.settings.timers.now() - this.#startMs;
    return !this.#host.isStopping && mayStillAck(this.#span.claim, elapsedMs);
  }

  resolve(results: readonly AckResult[], first: number): void {
    const { claim, from } = this.#span;
    const { listeners } = this.#host;
    const isObserved = this.isCompletion && listeners.has('completed');
    for (let i = 0; i < this.count; i += 1) {
      const result = results[first + i]!;
      const message = claim.messages[from + i]!;
      claim.isReleaseConfirmed ||=
        result === COUNTED ? message === claim.messages.at(-1) : result.leaseReleased;
      if (!result.success) this.#reports.onRejected(claim, message, this.#verdict, result);
      else if (isObserved) listeners.emit('completed', message);
    }
    this.#close();
  }

  reject(failure: QueenError): void {
    const { claim, from, to } = this.#span;
    if (this.#verdict.jobMembers !== undefined) this.#reports.onResultFailure(this.#span, failure);
    for (const message of claim.messages.slice(from, to)) this.#reports.reportAck(message, failure);
    this.#close();
  }

  #close(): void {
    const { claim } = this.#span;
    if (this.#verdict.jobMembers !== undefined) claim.endStoring();
    claim.holder!.closeAck();
  }

  #encode(): string {
    const { claim, from, to } = this.#span;
    const verdict = this.#verdict;
    const { status, jobMembers } = verdict;
    const first = claim.messages[from];
    if (this.isCompletion && this.count === 1) {
      const { receipt, transactionId, partitionId, leaseId } = first!;
      // A receipt names its message. Neither it nor the broker's ids need escapes.
      const name =
        receipt === undefined
          ? `"transactionId":${JSON.stringify(transactionId)},"partitionId":"${partitionId}","leaseId":"${leaseId}"`
          : `"leaseId":"${receipt}"`;
      const members = jobMembers ?? (receipt && isJobMessage(first!) ? NO_RESULT : '');
      return `{${name},"status":"completed"${members}}`;
    }
    // The broker gives the first error of a partition to those that have none.
    const items = claim.messages
      .slice(from, to)
      .map((message, i) => ackItem(message, status, i === 0 ? verdict : undefined));
    if (jobMembers !== undefined) items[0]!.jobMembers = jobMembers;
    return encodeAcks(items);
  }
}
