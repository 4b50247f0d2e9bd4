// The batches of one connection, in their order. One command is in flight at a time, and the batches that arrive
// meanwhile form the next. So nothing overtakes a command that is sent again to a new leader. Nor does
// anything overtake a batch that this node could not serve: the later ones fail with it, and the connection ends.

import { assert } from '@queen-ts/base';
import { BrokerError, isGranted, PUSH_GROUP } from '@queen-ts/protocol';
import type { BatchResult, Refused } from '@queen-ts/protocol';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { INTERNAL_TOPICS } from '../admin/topic-commands.ts';
import { caughtFailure, failure, failureOf } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import type { Reservation } from '../port/host.ts';
import type { Port, RequestContext } from '../port/route.ts';
import { ERROR } from '../wire/error-codes.ts';
import { batchTargetOf } from './batch-target.ts';
import { DecodeAhead } from './decode-ahead.ts';
import { heldBytesOf } from './decode-task.ts';
import type { DecodedBatch, DecodeInput, DecodeResult } from './decode-task.ts';
import type { Decoding } from './decoding.ts';
import { reservedBytesOf } from './inflation-room.ts';
import type { Job, ProduceCall } from './produce-call.ts';
import type { ProduceMonitor } from './produce-monitor.ts';

/** A command takes no further batch once it has reached one of these. */
const COMMAND_MAX = { batches: 256, records: 16_384, keys: 4096, bytes: 4 * 1024 * 1024 } as const;

/** How long a connection may decode before others get their turn. */
const STRETCH_US = 2000;

/** The pause after this node or the leader was overloaded. */
const OVERLOAD_PAUSE_MS = 100;

/** A pause is cut into pieces of this length, so that it notices deadlines and a shutdown. */
const PAUSE_PIECE_US = 100_000;

/** Clients stop sending for as long as a response says, so a long pause is announced in parts. */
const THROTTLE_MS_MAX = 30_000;

/** Messages do not quote the request: a response may repeat one 131,072 times. */
const FAILURES = {
  forbidden: failure(ERROR.TOPIC_AUTHORIZATION_FAILED, 'the token has no grant for this topic'),
  internal: failure(ERROR.INVALID_TOPIC_EXCEPTION, 'clients cannot write to an internal topic'),
  unknownLane: failure(ERROR.UNKNOWN_TOPIC_OR_PARTITION, 'the topic or partition does not exist'),
  outOfOrder: failure(
    ERROR.OUT_OF_ORDER_SEQUENCE_NUMBER,
    "the batch does not follow the producer's last one",
  ),
  oldEpoch: failure(ERROR.INVALID_PRODUCER_EPOCH, 'the producer has written with a newer epoch'),
  unknownProducer: failure(
    ERROR.INVALID_PRODUCER_ID_MAPPING,
    'the transactional id has expired, or has another producer id',
  ),
  fenced: failure(
    ERROR.INVALID_PRODUCER_EPOCH,
    'the transaction outlasted transaction.timeout.ms, or another producer has its transactional.id',
  ),
  noTransaction: failure(ERROR.INVALID_TXN_STATE, 'the producer has no open transaction'),
  throttled: failure(
    ERROR.REQUEST_TIMED_OUT,
    "nothing was stored: the tenant's rate quota or an overload held the batch until its timeout",
  ),
  late: failure(
    ERROR.REQUEST_TIMED_OUT,
    "nothing was stored: the request's timeout passed before this batch had its turn",
  ),
  behind: failure(
    ERROR.NOT_LEADER_OR_FOLLOWER,
    'nothing was stored: an earlier batch of this connection must be sent again first',
  ),
  stopping: failure(ERROR.NOT_LEADER_OR_FOLLOWER, 'nothing was stored: this node is stopping'),
} as const;

/** This node could not serve a batch, which the client will send again. */
const UNSERVED: ReadonlySet<number> = new Set([
  ERROR.REQUEST_TIMED_OUT,
  ERROR.NOT_LEADER_OR_FOLLOWER,
]);

/** Starts no further request of a connection if it could overtake one that has failed with `cause`. Returns whether so. */
export function endIfUnserved({ connection }: RequestContext, { errorCode }: Failure): boolean {
  if (UNSERVED.has(errorCode)) connection.drain();
  return UNSERVED.has(errorCode);
}

/** What the queues of one node share. */
export interface QueueParts {
  readonly port: Port;
  readonly decoding: Decoding;
  readonly monitor: ProduceMonitor;
}

/** A batch that is ready for the leader. */
interface Prepared extends DecodedBatch {
  readonly job: Job;
}

/** Stores the batches of one connection. All its requests have one caller, since a login waits for them. */
export class ProduceQueue {
  readonly #parts: QueueParts;
  readonly #ahead: DecodeAhead;
  /** The batches that are not part of a command, last first. */
  #next: Job[] = [];
  readonly #arrived: ProduceCall[] = [];
  #isRunning = false;
  #pausedUntilUs = 0;

  constructor(parts: QueueParts) {
    this.#parts = parts;
    this.#ahead = new DecodeAhead({
      ...parts,
      waiting: () => this.#waiting(),
      inputOf: (job) => {
        const input = deniedOf(job) ?? this.#inputOf(job);
        return input && 'batch' in input ? input : undefined;
      },
    });
  }

  /** Adds the batches of a request. */
  add(call: ProduceCall): void {
    this.#arrived.push(call);
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run().catch((error: unknown) => {
      this.#parts.port.onError(error);
      call.context.connection.close('internal error');
      this.#failWaiting(FAILURES.stopping);
    });
  }

  async #run(): Promise<void> {
    const { port } = this.#parts;
    // Requests that were read together start in this turn, and go into one command.
    await Promise.resolve();
    for (let first = this.#peek(); first !== undefined; first = this.#peek()) {
      if (port.clock.monotonicUs() < this.#pausedUntilUs) {
        await this.#pause();
        continue;
      }
      const reservation = port.pushBudget.open(first.call.context.caller);
      const batches: Prepared[] = [];
      try {
        let lacking = await this.#collect(batches, reservation);
        while (lacking > 0 && (await this.#waitForRoom(reservation, lacking))) {
          lacking = await this.#collect(batches, reservation);
        }
        this.#ahead.clear();
        if (batches.length > 0) await this.#submit(batches);
      } finally {
        reservation.release();
        // The leader has not decided these, so they are the next.
        for (const { job } of batches.reverse()) this.#next.push(job);
      }
    }
    this.#isRunning = false;
  }

  /**
   * Decodes the next batches into `batches`, and fails those that the leader need not see. Returns 0, or the bytes
   * that the first batch must wait for.
   */
  async #collect(batches: Prepared[], reservation: Reservation): Promise<number> {
    const { clock } = this.#parts.port;
    const size = { records: 0, keys: 0, bytes: 0 };
    let stretchEndUs = clock.monotonicUs() + STRETCH_US;
    for (let job = this.#peek(); job !== undefined; job = this.#peek()) {
      const neededBytes = reservedBytesOf(job.roomBytes);
      if (neededBytes > 0 && batches.length > 0) break;
      if (neededBytes > reservation.bytes) return neededBytes;
      const pending = this.#prepare(job);
      const prepared = pending instanceof Promise ? await pending : pending;
      if ('roomBytes' in prepared) {
        job.roomBytes = prepared.roomBytes;
        continue;
      }
      if ('errorCode' in prepared) {
        // The leader may leave some of the earlier batches undecided, so they go first.
        if (batches.length > 0 && UNSERVED.has(prepared.errorCode)) break;
        this.#failInOrder([this.#take()!], prepared);
        if (!reservation.widenNow(size.bytes + this.#ahead.heldBytes)) this.#ahead.clear();
      } else {
        const { push } = prepared;
        size.records += push.itemCount;
        size.keys += push.groupColumns.length / PUSH_GROUP.WIDTH;
        size.bytes += heldBytesOf(prepared);
        // The results of a task share one buffer.
        const bytes = size.bytes + this.#ahead.heldBytes;
        // Without room the batch is dropped, and decoded again later.
        if (!reservation.widenNow(bytes)) return batches.length === 0 ? bytes : 0;
        this.#take();
        batches.push({ ...prepared, job });
        if (isFull(batches.length, size)) break;
      }
      if (clock.monotonicUs() < stretchEndUs) continue;
      await nextTurn();
      stretchEndUs = clock.monotonicUs() + STRETCH_US;
    }
    return 0;
  }

  async #waitForRoom(reservation: Reservation, bytes: number): Promise<boolean> {
    this.#ahead.clear();
    // A reservation that holds a part could exceed the budget.
    reservation.release();
    const refusal = await reservation.widen(bytes)?.catch(asRefusal);
    if (refusal !== undefined) this.#throttle(OVERLOAD_PAUSE_MS);
    return refusal === undefined;
  }

  #prepare(job: Job): DecodeResult | Promise<DecodeResult> {
    const denied = deniedOf(job);
    if (denied !== undefined) return denied;
    // A small request can hold minutes of decompression.
    if (job.call.isLate(this.#parts.port.clock.monotonicUs())) return FAILURES.late;
    const input = this.#inputOf(job);
    if (input === undefined) return job.call.unknownLane ?? this.#prepareCaughtUp(job);
    return 'batch' in input ? this.#ahead.decode(job, input) : input;
  }

  /** Undefined if this node does not know the topic or the partition. */
  #inputOf({
    topic: name,
    batch,
    call,
    result,
    roomBytes,
  }: Job): DecodeInput | Failure | undefined {
    const { context, transactionalId } = call;
    const topic = context.broker.topic(name);
    const lane = result.index;
    if (topic === undefined || lane < 0 || lane >= topic.partitions) return undefined;
    const { storedBytesMax } = this.#parts.port.settings;
    const own = { producerSub: context.subject, storedBytesMax };
    const target = { ...batchTargetOf(topic, lane, own), roomBytes };
    if (batch.length <= target.batchBytesMax) return { batch, transactionalId, target };
    const message = `the batch has ${batch.length} bytes, and the topic's max.message.bytes is ${target.batchBytesMax}`;
    return failure(ERROR.MESSAGE_TOO_LARGE, message);
  }

  /** The topic or partition may have been created through another member a moment ago. */
  async #prepareCaughtUp(job: Job): Promise<DecodeResult> {
    const { call } = job;
    const { broker, caller } = call.context;
    call.unknownLane = await broker
      .read(nothing, { from: 'leader', ...call.options(), caller })
      .then(
        () => FAILURES.unknownLane,
        // A read that fails leaves no doubt about the batch.
        (error: unknown) => caughtFailure(error, 'fetch'),
      );
    return this.#prepare(job);
  }

  /** Sends one command, and removes from `batches` those that have their result. */
  async #submit(batches: Prepared[]): Promise<void> {
    const { call } = batches[0]!.job;
    const command = {
      kind: 'produce',
      batches: batches.map(({ push, job, producer }) => ({
        push,
        lane: job.result.index,
        producer,
      })),
    } as const;
    const outcome = await call.context.encryption.submit(command, call.options()).catch(asRefusal);
    if (outcome.kind === 'refused') {
      if (outcome.code === 'overloaded') return this.#throttle(OVERLOAD_PAUSE_MS);
      const jobs = batches.splice(0).map(({ job }) => job);
      return this.#failInOrder(jobs, failureOf(outcome, 'produce'));
    }
    assert(outcome.kind === 'produce', () => `a produce command came to ${outcome.kind}`);
    const { results, throttleMs, dateMs } = outcome;
    if (throttleMs > 0) this.#throttle(throttleMs);
    // After an error, a copy of the command might still wait somewhere.
    for (const { push } of batches) this.#parts.decoding.bodies.giveBack(push.body);
    batches.splice(0, results.length).forEach(({ job, push, usesAppendTime }, i) => {
      const result = results[i]!;
      const problem = problemOf(result);
      if (problem !== undefined) return this.#fail(job, problem);
      job.result.baseOffset = result.baseOffset;
      job.result.logStartOffset = result.startOffset;
      if (usesAppendTime) job.result.logAppendTimeMs = dateMs;
      this.#parts.monitor.noteStored(job, push.itemCount, result);
      this.#settle(job);
    });
  }

  #throttle(durationMs: number): void {
    this.#pausedUntilUs = this.#parts.port.clock.monotonicUs() + durationMs * 1000;
  }

  /** Waits for a part of the pause, and fails the batches that can wait no longer. */
  async #pause(): Promise<void> {
    const { clock, scheduler, stopping } = this.#parts.port;
    const delayUs = Math.min(this.#pausedUntilUs - clock.monotonicUs(), PAUSE_PIECE_US);
    await new Promise<void>((resolve) => scheduler.after(Math.max(0, delayUs), resolve));
    if (stopping.aborted) return this.#failWaiting(FAILURES.stopping);
    if (this.#peek()!.call.isLate(clock.monotonicUs())) {
      this.#failInOrder([this.#take()!], FAILURES.throttled);
    }
  }

  /** Fails batches, and the waiting ones too if the cause may pass before they have their turn. */
  #failInOrder(jobs: readonly Job[], cause: Failure): void {
    for (const job of jobs) this.#fail(job, cause);
    if (endIfUnserved(jobs[0]!.call.context, cause)) this.#failWaiting(FAILURES.behind);
    // Consumers may share the connection, and they must go on while the disk is full.
    else if (cause.errorCode === ERROR.KAFKA_STORAGE_ERROR) this.#failWaiting(cause);
  }

  #failWaiting(cause: Failure): void {
    for (let job = this.#take(); job; job = this.#take()) this.#fail(job, cause);
  }

  #fail(job: Job, cause: Failure): void {
    this.#parts.monitor.noteFailed(job, cause);
    this.#settle(job, cause);
  }

  #settle(job: Job, cause?: Failure): void {
    if (this.#pausedUntilUs > 0) {
      const leftUs = this.#pausedUntilUs - this.#parts.port.clock.monotonicUs();
      job.call.response.throttleTimeMs = Math.min(
        Math.max(0, Math.ceil(leftUs / 1000)),
        THROTTLE_MS_MAX,
      );
    }
    job.call.settle(job, cause);
  }

  #peek(): Job | undefined {
    while (this.#next.length === 0 && this.#arrived.length > 0) {
      this.#next = this.#arrived.shift()!.jobs.reverse();
    }
    return this.#next.at(-1);
  }

  *#waiting(): Generator<Job> {
    for (let i = this.#next.length - 1; i >= 0; i -= 1) yield this.#next[i]!;
    for (const { jobs } of this.#arrived) yield* jobs;
  }

  #take(): Job | undefined {
    return this.#peek() && this.#next.pop();
  }
}

function isFull(count: number, size: Record<'records' | 'keys' | 'bytes', number>): boolean {
  return (
    count >= COMMAND_MAX.batches ||
    size.records >= COMMAND_MAX.records ||
    size.keys >= COMMAND_MAX.keys ||
    size.bytes >= COMMAND_MAX.bytes
  );
}

function problemOf({ verdict, refusal }: BatchResult): Failure | undefined {
  if (verdict === 'stored' || verdict === 'duplicate') return undefined;
  return verdict === 'refused' ? failureOf(refusal!, 'produce') : FAILURES[verdict];
}

function deniedOf({ topic, call }: Job): Failure | undefined {
  if (!isGranted(call.context.access?.grants, topic)) return FAILURES.forbidden;
  return INTERNAL_TOPICS.has(topic) ? FAILURES.internal : undefined;
}

function asRefusal(error: unknown): Refused {
  if (!(error instanceof BrokerError)) throw error;
  return { kind: 'refused', code: error.code, message: error.message };
}

/** A read that only waits until this node has what the leader has. */
function* nothing(): Generator<undefined, void> {}
