// The automatic acks of one worker that name each message: failures, pop mode, and whatever cannot be acked by
// lease. Their results say what became of each message, so rejected acks and lost leases are reported here.

import type { Connection } from '../core/connection.ts';
import { messageOf, QueenError } from '../errors.ts';
import { NO_RESULT, isJobMessage } from '../features/jobs/own-acks.ts';
import { refusedResult } from '../features/jobs/values.ts';
import { ackItem } from './acks.ts';
import type { AckItem, Acks } from './acks.ts';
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
  readonly #host: AckHost;

  constructor(host: AckHost) {
    this.#host = host;
  }

  /** Does not wait: the batcher keeps the order. */
  send({ claim, from, to }: Span, verdict: Verdict): void {
    const host = this.#host;
    const { status, jobMembers } = verdict;
    const messages = claim.messages.slice(from, to);
    const holder = claim.holder!;
    const { timers } = host.connection.settings;
    const startMs = timers.now();
    const onStored = jobMembers === undefined ? undefined : claim.beginStoring();
    holder.openAck();
    const isFinal = status === 'completed' && !jobMembers && messages[0]?.receipt !== undefined;
    const send = (): void => {
      // The broker gives the first error of a partition to those that have none.
      const items = messages.map((message, i) =>
        ackItem(message, status, i === 0 ? verdict : undefined),
      );
      if (jobMembers !== undefined) items[0]!.jobMembers = jobMembers;
      if (isFinal)
        for (const [i, item] of items.entries())
          if (isJobMessage(messages[i]!)) item.jobMembers = NO_RESULT;
      host.acks.add(host.settings.group, items, {
        refusal: () => (verdict.isOfResult ? undefined : claim.resultFailure),
        shouldRetry: () => !host.isStopping && mayStillAck(claim, timers.now() - startMs),
        resolve: (results, first) => {
          for (let i = 0; i < messages.length; i += 1) {
            const result = results[first + i]!;
            claim.isReleaseConfirmed ||= result.leaseReleased;
            if (!result.success) this.#onRejected(claim, messages[i]!, verdict, result);
            else if (status === 'completed') host.listeners.emit('completed', messages[i]!);
          }
          onStored?.();
          holder.closeAck();
        },
        reject: (failure) => {
          if (jobMembers !== undefined) this.#onResultFailure({ claim, from, to }, failure);
          for (const message of messages) this.#reportAck(message, failure);
          onStored?.();
          holder.closeAck();
        },
      });
    };
    if (claim.renewing === undefined) send();
    else void claim.renewing.then(send);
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
  #onResultFailure(span: Span, cause: QueenError): void {
    const { claim } = span;
    if (claim.resultFailure !== undefined) return;
    const error = refusedResult(cause);
    claim.resultFailure = cause;
    if (!claim.isEnded) claim.lose(leaseLost(error.message));
    if (cause.outcomeKnown && !cause.retryable)
      this.send(span, { status: ackOf(error).status, error, isOfResult: true });
  }

  #onRejected(claim: Claim, message: Message, verdict: Verdict, result: AckResult): void {
    // What could not be given back after a loss is back already.
    if (verdict.mayBeRepeat || (verdict.status === 'retry' && claim.loss !== undefined)) return;
    const text = `the broker rejected the ack: ${result.error}`;
    const loss = leaseLost(text);
    if (!claim.isEnded) claim.lose(loss);
    this.reportLoss(claim, [message], loss);
    // The record of a job tells what became of it.
    if (verdict.jobMembers !== undefined) return;
    const code = result.code ?? 'ack_rejected';
    this.#reportAck(message, new QueenError(code, text, { status: 200, results: [result] }));
  }

  #reportAck(message: Message, error: QueenError): void {
    const { connection, settings } = this.#host;
    const { partition, transactionId } = message;
    const fields = { queue: settings.queue, partition, transactionId, code: error.code };
    const log = (cause: unknown): void =>
      connection.log('error', `an ack failed: ${messageOf(cause)}`, fields);
    if (settings.onAckError === undefined) log(error);
    else (async () => settings.onAckError?.(message as Message<never>, error))().catch(log);
  }
}
