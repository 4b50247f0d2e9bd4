// One Produce request while its batches are stored. It builds the response, with a result for each partition.

import type { RequestOptions } from '@queen-ts/cluster';
import type { Failure } from '../port/errors.ts';
import type { RequestContext } from '../port/route.ts';
import type { PRODUCE } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded } from '../wire/schema.ts';
import type { BatchFailure } from './batch-error.ts';
import { FREE_ROOM_BYTES } from './inflation-room.ts';

/** A decoded Produce request. */
export type ProduceRequest = Decoded<typeof PRODUCE.request>;

/** What a response says about one batch. */
export interface PartitionResult {
  readonly index: number;
  errorCode: number;
  errorMessage: string | null;
  baseOffset: number;
  logAppendTimeMs: number;
  logStartOffset: number;
  recordErrors?: { readonly batchIndex: number; readonly batchIndexErrorMessage: string }[];
}

/** A Produce response. */
export interface ProduceResponse {
  readonly responses: { readonly name: string; readonly partitionResponses: PartitionResult[] }[];
  throttleTimeMs: number;
}

/** One batch of a request. */
export interface Job {
  readonly call: ProduceCall;
  readonly topic: string;
  readonly batch: Uint8Array;
  readonly result: PartitionResult;
  /** The bytes that its next decoding may inflate. */
  roomBytes: number;
}

/** Kafka appends a batch however long it has waited, so a short timeout must not fail one here. */
const TIMEOUT_MS = { MIN: 30_000, MAX: 120_000 } as const;

const NO_BYTES = new Uint8Array(0);

/** The memory of the objects for one topic or partition of a request, and the part of it that is not counted. */
const ELEMENT_BYTES = 512;
const FREE_BYTES = 16 * ELEMENT_BYTES;

/** The memory that a request needs for its lists, beyond twice the size of its batches. It is 0 unless the request lists many tiny batches. */
export function extraBytesOf({ topicData }: ProduceRequest): number {
  let bytes = -FREE_BYTES;
  for (const { partitionData } of topicData) {
    bytes += ELEMENT_BYTES;
    for (const { records } of partitionData) bytes += ELEMENT_BYTES - 2 * (records?.length ?? 0);
  }
  return Math.max(0, bytes);
}

/** A response in which every batch has failed. */
export function failedResponse({ topicData }: ProduceRequest, failure: Failure): ProduceResponse {
  const responses = topicData.map(({ name, partitionData }) => ({
    name,
    partitionResponses: partitionData.map(({ index }) => ({
      index,
      errorCode: failure.errorCode,
      errorMessage: failure.errorMessage,
      baseOffset: -1,
      logAppendTimeMs: -1,
      logStartOffset: -1,
    })),
  }));
  return { responses, throttleTimeMs: 0 };
}

/** Collects the results of a request's batches. */
export class ProduceCall {
  readonly context: RequestContext;
  readonly response: ProduceResponse;
  readonly transactionalId: string | null;
  readonly jobs: Job[] = [];
  /** What a batch for an unknown partition gets. Undefined until this node has tried to catch up with the leader. */
  unknownLane: Failure | undefined = undefined;
  /** A request causes at most one log line. */
  hasLoggedFailure = false;
  readonly #timeoutMs: number;
  /** From this time on, a client that has closed its connection has given up the request, and sends it on another. */
  readonly #abandonedUs: number;
  /** Undefined until the request has its turn. */
  #deadlineUs: number | undefined = undefined;
  #openCount: number;
  readonly #done: (response: ProduceResponse) => void;

  /** `done` is called once, when every batch has its result. */
  constructor(
    request: ProduceRequest,
    context: RequestContext,
    done: (response: ProduceResponse) => void,
  ) {
    this.#timeoutMs = Math.min(Math.max(request.timeoutMs, TIMEOUT_MS.MIN), TIMEOUT_MS.MAX);
    this.context = context;
    this.transactionalId = request.transactionalId;
    this.#abandonedUs =
      request.acks === 0
        ? Infinity
        : context.options(request.timeoutMs > 0 ? request.timeoutMs : this.#timeoutMs).deadlineUs;
    this.response = failedResponse(request, { errorCode: ERROR.NONE, errorMessage: '' });
    this.#done = done;
    request.topicData.forEach(({ name: topic, partitionData }, i) => {
      const results = this.response.responses[i]!.partitionResponses;
      partitionData.forEach(({ records }, j) => {
        this.jobs.push({
          call: this,
          topic,
          batch: records ?? NO_BYTES,
          result: results[j]!,
          roomBytes: FREE_ROOM_BYTES,
        });
      });
    });
    this.#openCount = this.jobs.length;
    if (this.#openCount === 0) done(this.response);
  }

  /** The options of one command or read. Each gets the whole timeout, since one that runs out has an unknown outcome. */
  options(): RequestOptions {
    return this.context.options(this.#timeoutMs);
  }

  /** Whether its remaining batches must fail. The timeout counts from the first call, when the request has its turn. */
  isLate(nowUs: number): boolean {
    this.#deadlineUs ??= nowUs + this.#timeoutMs * 1000;
    if (nowUs >= this.#deadlineUs) return true;
    return nowUs >= this.#abandonedUs && this.context.connection.isClientGone;
  }

  /** Gives a batch its result. Without a failure, the caller has set the offsets. */
  settle({ result }: Job, failure?: BatchFailure): void {
    result.errorCode = failure?.errorCode ?? ERROR.NONE;
    result.errorMessage = failure?.errorMessage ?? null;
    if (failure?.recordIndex !== undefined) {
      const { recordIndex: batchIndex, errorMessage: batchIndexErrorMessage } = failure;
      result.recordErrors = [{ batchIndex, batchIndexErrorMessage }];
    }
    this.#openCount -= 1;
    if (this.#openCount === 0) this.#done(this.response);
  }
}
