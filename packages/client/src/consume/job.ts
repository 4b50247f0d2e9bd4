// One unit of a worker's concurrency: the messages that one pop brought of one partition, or in pop
// mode with `each()` a single message. Runs the handler over them in order and acks the outcome.

import { isError, toQueenError } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { Attempt, CANCELLED, SUSPENDED } from '../features/jobs/attempt.ts';
import type { AttemptHost, Cancellations } from '../features/jobs/attempt.ts';
import { isJob, JobBatch, UnmatchedResults } from '../features/jobs/batch-results.ts';
import type { ResultSpan } from '../features/jobs/batch-results.ts';
import { namedJobOf } from '../features/jobs/own-acks.ts';
import { invalidPayload } from '../input/schema.ts';
import type { StandardSchema } from '../input/schema.ts';
import { endsWithin } from '../platform/time.ts';
import type { Claim, ClaimHolder, Claims } from './claims.ts';
import { ackOf, describeError, GIVE_BACK, isShortened, stackOf } from './failure.ts';
import { Context, UNWIND_MS, withTimeout } from './handler-context.ts';
import type { ContextOwner } from './handler-context.ts';
import type { Handler } from './handler.ts';
import { BROKER_DECIDES } from './last-try.ts';
import type { LastTries, LastTry } from './last-try.ts';
import type { LeaseAckHost, LeaseAcks } from './lease-acks.ts';
import type { Span, Verdict } from './message-acks.ts';
import type { Message } from './message.ts';
import { BROKER_BATCH } from './pop.ts';
import type { RetryWaits } from './retry-waits.ts';

/** Handlers that never wait for I/O may keep the event loop this long before acks and renewals get it. */
const TIME_SLICE_MS = 50;

const RENEWAL_WAIT_MS_MAX = 1000;

const COMPLETED: Verdict = { status: 'completed' };

/** What a job needs of its worker. */
export interface JobHost extends LeaseAckHost, AttemptHost {
  readonly claims: Claims;
  readonly leaseAcks: LeaseAcks;
  readonly handler: Handler<never>;
  readonly lastTries: LastTries;
  readonly retryWaits: RetryWaits;
  /** `onSuccess` or `onError` has turned automatic acks off, and a message was left without an ack. */
  onUnsettled(): void;
  /** The job has ended and every ack of it has its result. */
  onConfirmed(job: Job): void;
}

/** The times that the jobs of one pop share. */
interface Times {
  readonly arrivedAtMs: number;
  readonly prefetchedAtMs: number | undefined;
  readonly turnEndMs: number | undefined;
}

/** What a handler threw. */
interface Failure {
  readonly error: unknown;
}

/** Several claims occur only in pop mode with a batch handler, and then each has one message. */
export class Job implements ClaimHolder, ContextOwner {
  readonly claims: readonly Claim[];
  readonly messageCount: number;
  /** The partition that no other job may work on meanwhile; undefined in pop mode. */
  readonly exclusivePartition: string | undefined;
  /** When it arrived, if its worker leases more than it has slots for. */
  readonly prefetchedAtMs: number | undefined;
  /** Messages that were handed to the handler or found invalid. */
  startedCount = 0;
  isRecalled = false;
  placeInSet = -1;
  readonly #host: JobHost;
  readonly #pauseEpoch: number;
  readonly #times: Times;
  #cancellations: Cancellations | undefined;
  /** A claim whose unstarted messages are given back once the acks of the others have their results. */
  #unfinished: Claim | undefined;
  #ownContext: Context | undefined;
  /** The first message of the handler's latest call. */
  #running: Message | undefined;
  /** Acks without a result, plus one until the job ends. */
  #openCount = 1;
  #onAcked: (() => void) | undefined;
  #sharedAtMs = 0;
  /** Set until the event loop has turned for a call of {@link shareThread}. */
  #sharing: Promise<void> | undefined;
  #isInHandler = false;

  constructor(host: JobHost, claims: readonly Claim[], times: Times) {
    const { messages } = claims[0]!;
    const isOrdered = messages[0]!.receipt === undefined;
    this.#host = host;
    this.#pauseEpoch = host.pauses.epoch;
    this.#times = times;
    this.claims = claims;
    this.messageCount = claims.length * messages.length;
    this.exclusivePartition = isOrdered ? messages[0]!.partitionId : undefined;
    this.prefetchedAtMs = times.prefetchedAtMs;
    for (const claim of claims) claim.holder = this;
  }

  get #context(): Context {
    return (this.#ownContext ??= new Context(this));
  }

  /** Resolves when the handler is done with the job; {@link end} must follow. Never rejects. */
  run(): Promise<void> {
    const claim = this.claims[0]!;
    if (this.exclusivePartition !== undefined) return this.#runOrdered(claim);
    // The usual case of #runShared, without its promises.
    const isPlain = this.claims.length === 1 && this.#host.settings.schema === undefined;
    if (!isPlain || claim.confirm?.() !== undefined || !this.#mayHandle(claim))
      return this.#runShared();
    const span = { claim, from: 0, to: 1 };
    this.startedCount = 1;
    return this.#handle([span]).then((failure) => failure && this.#fail(span, failure));
  }

  /** Stops the renewals. The acks may still be in flight. */
  end(): void {
    for (const claim of this.claims) this.#host.claims.end(claim);
    this.closeAck();
  }

  /** Ends a job that has found no slot instead of running it. */
  release(): void {
    for (const claim of this.claims) {
      if (claim.isAckedByLease) this.#host.leaseAcks.release(claim);
      else this.#giveBack(claim);
    }
    this.end();
  }

  /** Ends a job of one message without running it. The broker delivers it again after the delay. */
  postpone(delayMs: number): void {
    this.#ack({ claim: this.claims[0]!, from: 0, to: 1 }, { status: 'retry', delayMs });
    this.end();
  }

  onLoss(claim: Claim, error: QueenError): void {
    this.#context.abort(error);
    this.#host.messageAcks.reportLoss(claim, claim.messages.slice(claim.completedCount), error);
  }

  recall(reason: QueenError): void {
    this.isRecalled = this.#isInHandler;
    if (this.isRecalled) this.#context.abort(reason);
  }

  shareThread(): Promise<void> {
    const nowMs = Date.now();
    const heldMs = nowMs - (this.#sharedAtMs ||= nowMs - TIME_SLICE_MS);
    if (Math.abs(heldMs) < TIME_SLICE_MS) return Promise.resolve();
    this.#sharedAtMs = nowMs;
    if (this.#sharing === undefined) return (this.#sharing = this.#letRenew(heldMs));
    // The handler has not awaited the last call, so no lease of this client can be renewed as usual.
    for (const { renewer } of this.#host.claims.held()) renewer?.extendAside();
    return this.#sharing;
  }

  /** One turn of the event loop is not enough for a request. In an outage, the wait at most doubles the handler's time. */
  async #letRenew(heldMs: number): Promise<void> {
    await new Promise<void>((resolve) => this.#host.connection.platform.defer(resolve));
    this.#sharing = undefined;
    const renewals = Promise.all(this.claims.map(async (claim) => claim.awaitRenewal?.()));
    await endsWithin(renewals, Math.min(heldMs, RENEWAL_WAIT_MS_MAX));
    this.#sharedAtMs = Date.now();
  }

  beforeOwnAck(claim: Claim): void {
    this.#host.leaseAcks.handOver(claim);
  }

  openAck(): void {
    this.#openCount += 1;
  }

  async whenAcked(): Promise<void> {
    if (this.#openCount > 1) await new Promise<void>((resolve) => (this.#onAcked = resolve));
  }

  closeAck(): void {
    this.#openCount -= 1;
    if (this.#openCount === 1) this.#onAcked?.();
    if (this.#openCount > 0) return;
    const claim = this.#unfinished;
    this.#unfinished = undefined;
    if (claim === undefined || claim.isReleased) this.#host.onConfirmed(this);
    else this.#host.leaseAcks.release(claim.splitRest());
  }

  async #runOrdered(claim: Claim): Promise<void> {
    const { schema, each, batch = BROKER_BATCH } = this.#host.settings;
    const { messages } = claim;
    let lastTry = this.#host.lastTries.resume(messages[0]!);
    let aloneTo = lastTry
      ? messages.findLastIndex((it) => it.offset <= lastTry!.finalOffset) + 1
      : 0;
    let parsedCount = 0;
    let sliceStartMs = messages.length > 1 ? Date.now() : 0;
    for (let from = 0; from < messages.length && !claim.isReleased;) {
      const doubt = claim.confirm?.();
      if (doubt !== undefined) await doubt;
      if (!this.#mayHandle(claim) || this.#isTurnOver(claim, from)) return this.#leave(claim);
      let to = each || from < aloneTo ? from + 1 : batchEnd(messages, from, batch);
      for (; schema !== undefined && parsedCount < to; parsedCount += 1) {
        const error = await parsePayload(schema, messages[parsedCount]!);
        if (error === undefined) continue;
        if (parsedCount === from) return this.#refuse({ claim, from, to: from + 1 }, error);
        to = parsedCount;
        break;
      }
      const span = { claim, from, to };
      this.startedCount = Math.max(this.startedCount, to);
      const failure = await this.#handle([span]);
      if (failure !== undefined) this.#failOvertaken(span, failure);
      if (failure !== undefined && claim.completedCount < to) {
        const isBatch = to - from > 1;
        if (isBatch) lastTry = await this.#lastTryAfter([span], failure);
        if (!isBatch || lastTry === undefined) return this.#fail(span, failure, lastTry);
        aloneTo = to;
        to = from;
      }
      from = Math.max(to, claim.completedCount);
      parsedCount = Math.max(parsedCount, from);
      if (from < messages.length && Date.now() - sliceStartMs > TIME_SLICE_MS) {
        await new Promise<void>((resolve) => this.#host.connection.platform.defer(resolve));
        sliceStartMs = Date.now();
      }
    }
  }

  async #runShared(): Promise<void> {
    const { schema } = this.#host.settings;
    const spans: Span[] = [];
    for (const claim of this.claims) {
      const span = { claim, from: 0, to: 1 };
      const mayStart = this.#mayStart(claim);
      if (mayStart !== true && !(await mayStart)) continue;
      const error = schema && (await parsePayload(schema, claim.messages[0]!));
      if (error === undefined) spans.push(span);
      else await this.#refuse(span, error);
    }
    const jobs = spans.length > 1 ? spans.filter(isJobSpan) : spans;
    if (jobs.length === 0 || jobs.length === spans.length) return this.#handleShared(spans);
    await this.#handleShared(spans.filter((span) => !isJobSpan(span)));
    const held: Span[] = [];
    for (const span of jobs) if (await this.#mayStart(span.claim)) held.push(span);
    return this.#handleShared(held);
  }

  async #handleShared(spans: readonly Span[]): Promise<void> {
    this.startedCount += spans.length;
    const failure = spans.length === 0 ? undefined : await this.#handle(spans);
    if (failure === undefined) return;
    const isAlone = spans.length > 1 && (await this.#lastTryAfter(spans, failure)) !== undefined;
    for (const span of spans) {
      if (isAlone && (span.claim.isReleased || !(await this.#mayStart(span.claim)))) continue;
      const own = isAlone ? await this.#handle([span]) : failure;
      if (own !== undefined) await this.#fail(span, own);
    }
  }

  /** False if the worker is stopping, has lost the claim, or has paused its group or a key since the claim arrived. */
  #mayHandle(claim: Claim): boolean {
    const { isStopping, pauses } = this.#host;
    return !isStopping && claim.loss === undefined && pauses.epoch === this.#pauseEpoch;
  }

  /** A turn has at least one message. It lasts while the application owes acks, which need the lease. */
  #isTurnOver(claim: Claim, from: number): boolean {
    const { turnEndMs } = this.#times;
    if (turnEndMs === undefined || from === 0 || claim.completedCount < from) return false;
    return this.#host.connection.settings.timers.now() >= turnEndMs;
  }

  /** Gives back the rest of an ordered claim. Its delivery counts only if a handler has seen some of it. */
  #leave(claim: Claim): void {
    const isUnstarted = claim.loss === undefined && claim.completedCount >= this.startedCount;
    if (isUnstarted) this.#unfinished = claim;
    else this.#giveBack(claim);
  }

  /** Gives a claim back unless it may be handled. */
  #mayStart(claim: Claim): boolean | Promise<boolean> {
    const doubt = claim.confirm?.();
    return doubt === undefined
      ? this.#keepOrGiveBack(claim)
      : doubt.then(() => this.#keepOrGiveBack(claim));
  }

  #keepOrGiveBack(claim: Claim): boolean {
    if (this.#mayHandle(claim)) return true;
    this.#giveBack(claim);
    return false;
  }

  /** Runs the handler once. It completes the messages of a handler that returns; a failure is the caller's to ack. */
  async #handle(spans: readonly Span[]): Promise<Failure | undefined> {
    const { each, autoAck = true, onSuccess, onError } = this.#host.settings;
    const { claim: first, from } = spans[0]!;
    const input = each ? first.messages[from]! : spans.flatMap(messagesOf);
    this.#running = first.messages[from];
    const jobId = each ? namedJobOf(input as Message) : undefined;
    // A cancellation aborts the signal of one attempt only.
    const attempt =
      jobId === undefined
        ? undefined
        : new Attempt(this.#host, jobId, spans[0]!, (this.#ownContext = new Context(this)));
    let failure: Failure | undefined;
    const batch = !each && isJobSpan(spans[0]!) ? new JobBatch(this.#host, spans) : undefined;
    try {
      this.#isInHandler = true;
      const result = await (attempt === undefined
        ? this.#call(input, batch)
        : this.#attempt(attempt, input));
      this.#isInHandler = false;
      if (attempt !== undefined) this.#ownContext = undefined;
      else if (this.isRecalled) throw GIVE_BACK;
      if (result === SUSPENDED) return undefined;
      if (result === CANCELLED) {
        this.#skip(spans[0]!);
        return undefined;
      }
      if (onSuccess !== undefined) await onSuccess(input as never, result);
    } catch (thrown) {
      const error = this.isRecalled ? GIVE_BACK : thrown;
      this.#isInHandler = false;
      failure = { error };
      if (attempt !== undefined) this.#ownContext = undefined;
      await this.#host.pauses.after(error, [input].flat());
      if (error !== GIVE_BACK) await this.#reportFailure(input, error);
    }
    const hasCallback = onError !== undefined || (onSuccess !== undefined && failure === undefined);
    const acks: readonly ResultSpan[] = batch?.acks ?? spans;
    for (const span of acks) {
      const { claim, jobMembers = attempt?.jobMembers } = span;
      const verdict =
        jobMembers === undefined ? COMPLETED : { status: COMPLETED.status, jobMembers };
      if (claim.settling !== undefined) await claim.settling;
      for (let i = span.from; i < Math.min(span.to, claim.completedCount); i += 1) {
        this.#host.listeners.emit('completed', claim.messages[i]!);
      }
      if (!hasCallback) {
        if (autoAck && failure === undefined) this.#ack(span, verdict);
      } else if (claim.isHeld && claim.completedCount < span.to && (autoAck || failure)) {
        this.#host.onUnsettled();
      }
    }
    return failure;
  }

  #call(input: Message | Message[], batch: JobBatch | undefined): unknown {
    return batch === undefined
      ? this.#callHandler(input)
      : batch.run(() => this.#callHandler(input));
  }

  /** Calls the handler for a submitted job. */
  #attempt(attempt: Attempt, input: Message | Message[]): Promise<unknown> {
    const context = this.#context;
    this.#cancellations ??= {
      knownAtMs: this.#times.arrivedAtMs,
      knownTo: Infinity,
      ids: undefined,
    };
    return attempt.run(() => this.#callHandler(input, context), this.#cancellations);
  }

  /** Completes a cancelled message, unless that would pass earlier ones that the application has yet to ack. */
  #skip(span: Span): void {
    if (span.claim.completedCount >= span.from) this.#ack(span, COMPLETED);
  }

  #callHandler(input: Message | Message[], own?: Context): unknown {
    const { handler, settings, connection } = this.#host;
    const { handlerTimeoutMs: timeoutMs, queue } = settings;
    const { telemetry } = connection;
    if (timeoutMs === undefined && telemetry === undefined)
      return handler(input as never, this.#context);
    // A timeout aborts the signal of one call only.
    const context =
      own ?? (timeoutMs === undefined ? this.#context : (this.#ownContext = new Context(this)));
    const plain = (): unknown => handler(input as never, context);
    const { timers } = connection.settings;
    const onAbandoned = (reason: QueenError): void =>
      this.#logIgnored(reason, 'its message fails, and the next delivery may run beside it');
    const call =
      timeoutMs === undefined
        ? plain
        : () => withTimeout(plain, { context, timers, timeoutMs, onAbandoned });
    return telemetry === undefined
      ? call()
      : telemetry.process({ queue, messages: [input].flat(), handling: context }, call);
  }

  #logIgnored(reason: QueenError, consequence: string): void {
    const { connection, settings } = this.#host;
    const { partition, transactionId } = this.#running!;
    const text = `${reason.message}, and the handler ignores its signal: ${consequence}`;
    connection.log('error', text, { queue: settings.queue, partition, transactionId });
  }

  /** A handler that ignores its job's cancellation keeps its lease, but not its slot. */
  expectEnd(reason: QueenError): () => void {
    let end = this.#host.connection.settings.timers.schedule(UNWIND_MS, () => {
      this.#logIgnored(reason, 'its slot is free, and its message stays leased until it ends');
      for (const claim of this.claims) claim.overrun = reason;
      this.#host.countOverrun(1);
      end = () => {
        for (const claim of this.claims) claim.overrun = undefined;
        this.#host.countOverrun(-1);
      };
    });
    return () => end();
  }

  /** Whether the messages of a batch that failed are now tried one by one. */
  async #lastTryAfter(spans: readonly Span[], { error }: Failure): Promise<LastTry | undefined> {
    const { status } = ackOf(error);
    const isOurs = this.#host.settings.onError === undefined && spans.some((it) => it.claim.isHeld);
    if (!isOurs || status === 'retry' || error instanceof UnmatchedResults) return undefined;
    if (status === 'dlq') return BROKER_DECIDES;
    return this.#host.lastTries.after(spans.flatMap(messagesOf));
  }

  /** The handler that threw may have run them in parallel, and their failure may be the cause. The broker files them. */
  #failOvertaken({ claim, from }: Span, { error }: Failure): void {
    if (error === GIVE_BACK || this.#host.settings.onError !== undefined) return;
    for (const [id, position] of claim.overtaken ?? []) {
      if (position < from) continue;
      claim.overtaken!.delete(id);
      const span = { claim, from: position, to: position + 1 };
      this.#host.messageAcks.send(span, { status: 'failed', error });
    }
  }

  /** Acks a failure, unless the application has taken that over. */
  async #fail(span: Span, { error }: Failure, lastTry?: LastTry): Promise<void> {
    const { claim, from } = span;
    if (error === GIVE_BACK || claim.loss !== undefined) return this.#giveBack(claim);
    if (this.#host.settings.onError !== undefined) return;
    const message = claim.messages[from]!;
    const { status, delayMs } = ackOf(error);
    const isFinal = status !== 'retry' && message.offset <= (lastTry?.finalOffset ?? -1);
    // As in #refuse: a dead letter would also pass the messages that the application has yet to ack.
    if ((isFinal || status === 'dlq') && claim.completedCount < from) return;
    if (isFinal) this.#host.lastTries.suspend(message, lastTry!);
    if (!isFinal && status === 'failed') return this.#ackFailed(span, error);
    this.#ack(span, { status: isFinal ? 'dlq' : status, error, delayMs });
  }

  /** A group in pop mode has waits of its own. */
  async #ackFailed(span: Span, error: unknown): Promise<void> {
    const { claim } = span;
    const message = claim.messages[Math.max(span.from, claim.completedCount)];
    const mayWait = this.exclusivePartition !== undefined && claim.isHeld && message !== undefined;
    const delayMs = mayWait ? await this.#host.retryWaits.before(message) : undefined;
    this.#ack(span, { status: 'failed', error, delayMs });
  }

  async #reportFailure(input: Message | Message[], error: unknown): Promise<void> {
    const { connection, settings, listeners } = this.#host;
    const messages = [input].flat();
    const { partition, transactionId } = messages[0]!;
    const fields = { queue: settings.queue, partition, transactionId };
    const isSeen = settings.onError !== undefined || listeners.has('failed');
    const level = isSeen || ackOf(error).status === 'retry' ? 'warn' : 'error';
    connection.log(level, `a handler failed: ${describeError(error)}`, {
      ...fields,
      stack: stackOf(error),
    });
    if (isShortened(error)) {
      connection.log(
        'error',
        'a retry waits at most a week: for longer, send a delayed message',
        fields,
      );
    }
    const thrown = isError(error) ? error : toQueenError(error, 'handler_failed');
    for (const message of messages) listeners.emit('failed', message, thrown);
    try {
      await settings.onError?.(input as never, thrown);
    } catch (second) {
      connection.log('error', `onError failed: ${describeError(second)}`, fields);
    }
  }

  /** A payload that the schema rejects is a dead letter. A validator that throws may work next time. */
  async #refuse(span: Span, error: QueenError): Promise<void> {
    // Moving past this message would also pass earlier ones that the application has yet to ack.
    if (span.claim.completedCount < span.from) return;
    this.startedCount += 1;
    this.#host.listeners.emit('failed', span.claim.messages[span.from]!, error);
    if (error.code === 'invalid_payload') this.#ack(span, { status: 'dlq', error: error.message });
    else await this.#ackFailed(span, error);
  }

  #giveBack(claim: Claim): void {
    this.#ack(
      { claim, from: claim.completedCount, to: claim.completedCount + 1 },
      { status: 'retry' },
    );
  }

  /** Acks what the application has not acked itself. Does not wait for the result. */
  #ack({ claim, from, to }: Span, verdict: Verdict): void {
    if (claim.isReleased || claim.completedCount >= to) return;
    const { leaseAcks, messageAcks } = this.#host;
    if (verdict === COMPLETED && claim.isAckedByLease) return leaseAcks.complete(claim, to);
    leaseAcks.handOver(claim);
    const open = { claim, from: Math.max(from, claim.completedCount), to };
    claim.markSettled(to - 1, verdict.status);
    messageAcks.send(open, verdict);
  }
}

/** Where the batch that begins at `from` ends. Jobs and plain messages are apart, since a wrong result fails only jobs. */
function batchEnd(messages: readonly Message[], from: number, sizeMax: number): number {
  const end = Math.min(from + sizeMax, messages.length);
  let to = from + 1;
  while (to < end && isJob(messages[to]!) === isJob(messages[from]!)) to += 1;
  return to;
}

function isJobSpan({ claim, from }: Span): boolean {
  return isJob(claim.messages[from]!);
}

function messagesOf({ claim, from, to }: Span): Message[] {
  return claim.messages.slice(from, to);
}

/** Replaces the payload by the schema's output, or returns why it cannot. */
async function parsePayload(
  schema: StandardSchema,
  message: Message,
): Promise<QueenError | undefined> {
  try {
    const result = await schema['~standard'].validate(message.data);
    if (result.issues) return invalidPayload(result.issues);
    message.data = result.value;
    return undefined;
  } catch (error) {
    return toQueenError(error, 'validator_failed');
  }
}
