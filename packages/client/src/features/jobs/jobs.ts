// The job routes as one client reaches them. Concurrent submits, reads and waits share requests.

import type { Connection } from '../../core/connection.ts';
import { QueenError } from '../../errors.ts';
import { Batcher } from '../../http/batcher.ts';
import type { BatchEntry } from '../../http/batcher.ts';
import type { Sending } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import type { BodyOf, CallArguments, ResponseOf, Route } from '../../http/routes.ts';
import { withMember } from '../../input/json-text.ts';
import { inContext } from '../../platform/call-context.ts';
import type { CallContext, ContextSource } from '../../platform/call-context.ts';
import { callScope, scopedSender } from '../../platform/isolation.ts';
import type { Sender } from '../../platform/isolation.ts';
import { JOBS_MAX, responseParser } from './status.ts';
import type { Found, JobStatus } from './status.ts';
import { Subscription } from './subscription.ts';
import type { Waiter } from './subscription.ts';

/** A stored job. `created` is false if its `transactionId` or `key` named an earlier one. */
export interface Submitted {
  readonly id: string;
  readonly created: boolean;
}

interface Refusal {
  readonly error: string;
  readonly code: string;
  readonly retryable?: boolean;
}

type SubmitResult = Submitted | Refusal;

/** What the holder of a job adds to its history. `entries` are JSON. */
export interface StepsRequest {
  /** How many entries the worker knows. */
  readonly from: number;
  readonly epoch?: number | undefined;
  readonly entries: readonly string[];
  readonly dueMs?: number | undefined;
  readonly suspend: boolean;
}

/** Without `entries`, the history has grown by exactly those that were stored. */
export interface StepsResponse {
  readonly status: 'stored' | 'suspended' | 'behind' | 'read';
  readonly length: number;
  readonly clockMs: number;
  /** It changes when a restore or a promotion may have lost entries. */
  readonly epoch: number;
  readonly entries?: readonly unknown[];
}

/** The size of the entries that have no result yet. */
interface Pending {
  bytes: number;
}

/** `text` is the JSON of a job to submit or of its steps, or the id of one to read. */
class Entry<Result> implements BatchEntry<Result> {
  readonly text: string;
  readonly size: number;
  readonly count = 1;
  context: CallContext | undefined;
  readonly #pending: Pending | undefined;
  readonly #call = Promise.withResolvers<Result>();

  constructor(text: string, pending: Pending | undefined) {
    this.text = text;
    this.size = text.length;
    this.#pending = pending;
    if (pending) pending.bytes += this.size;
  }

  get promise(): Promise<Result> {
    return this.#call.promise;
  }

  resolve(results: readonly Result[], at: number): void {
    if (this.#pending) this.#pending.bytes -= this.size;
    this.#call.resolve(results[at]!);
  }

  reject(error: QueenError): void {
    if (this.#pending) this.#pending.bytes -= this.size;
    this.#call.reject(error);
  }
}

/** It rejects if the broker refuses its item. */
class StepsEntry extends Entry<StepsResponse> {
  override resolve(results: readonly StepsResponse[], at: number): void {
    const { code, error, retryable = false } = results[at] as Partial<Refusal>;
    if (code === undefined) super.resolve(results, at);
    else this.reject(new QueenError(code, error!, { retryable }));
  }
}

/** The job routes of one client. */
export class Jobs {
  readonly #connection: Connection;
  readonly #parseJson: (text: string) => unknown;
  readonly #submits: Sender<Entry<SubmitResult>>;
  readonly #reads: Sender<Entry<JobStatus | undefined>>;
  readonly #steps: Sender<Entry<StepsResponse>>;
  #latest: { readonly scope: string; readonly subscriptions: Subscription[] } | undefined;
  readonly #pendingSubmits: Pending = { bytes: 0 };

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#parseJson = responseParser(connection);
    const { callContext } = connection;
    // Submits keep their order across contexts.
    this.#submits = this.#sender((texts) => this.#postAll(api`/jobs`, texts));
    this.#steps = this.#sender((texts) => this.#postAll(api`/jobs/steps`, texts), callContext);
    this.#reads = this.#sender((ids) => this.#readAll(ids), callContext);
  }

  /** Calls a job route, and parses the payloads and results in its response as those of messages. */
  call<R extends Route>(route: R, ...[call]: CallArguments<R, Sending>): Promise<ResponseOf<R>> {
    const input = [{ ...call, parseJson: this.#parseJson }] as CallArguments<R, Sending>;
    return this.#connection.http.call(route, ...input);
  }

  /** Posts JSON text that holds payloads to a job route. It may be repeated. */
  async post<T>(path: string, body: string, sending?: Sending): Promise<T> {
    return this.#connection.http.send({
      method: 'POST',
      path,
      body,
      repeat: 'safe',
      parseJson: this.#parseJson,
      ...sending,
    });
  }

  /** Stores jobs in the order of the calls. Each must have an `id`, which makes a repeat safe. Throws `backpressure`. */
  submit(text: string): Promise<SubmitResult> {
    const { maxPendingBytes } = this.#connection.settings;
    const pending = this.#pendingSubmits;
    if (pending.bytes > 0 && pending.bytes + text.length > maxPendingBytes) {
      const message = 'unconfirmed jobs have reached maxPendingBytes: await submit()';
      throw new QueenError('backpressure', message, { retryable: true });
    }
    return add(this.#submits, text, pending, this.#connection.callContext());
  }

  /** Stores or reads entries of a job's history. A repeat is safe. */
  steps(id: string, token: string, request: StepsRequest): Promise<StepsResponse> {
    const { from, epoch, entries, dueMs, suspend } = request;
    const stored = entries.length === 0 ? ',"undos":true' : `,"entries":[${entries.join(',')}]`;
    const rest =
      (epoch === undefined ? '' : `,"epoch":${epoch}`) +
      (dueMs === undefined ? '' : `,"dueMs":${dueMs}`) +
      (suspend ? ',"suspend":true' : '');
    // Neither the broker's ids nor its receipts need escapes.
    const entry = new StepsEntry(
      `{"id":"${id}","leaseId":"${token}","from":${from}${stored}${rest}}`,
      undefined,
    );
    this.#steps.add(entry);
    return entry.promise;
  }

  /** `data` is JSON. */
  async sendEvent(jobId: string, name: string, data: string, id?: string): Promise<void> {
    await this.#connection.http.send({
      method: 'POST',
      path: api`/jobs/${jobId}/events`,
      body: withMember({ name, id }, 'data', data),
      repeat: 'keyed',
    });
  }

  /** Undefined if the job has no record. Linearizable. */
  read(id: string): Promise<JobStatus | undefined> {
    return add(this.#reads, id);
  }

  /** Tells `waiter` of the end of a job. Returns the subscription that has the wait. */
  wait(id: string, waiter: Waiter): Subscription {
    const { callContext } = this.#connection;
    const scope = callScope(callContext);
    if (this.#latest?.scope !== scope) this.#latest = { scope, subscriptions: [] };
    const { subscriptions } = this.#latest;
    let own = subscriptions.find((it) => it.hasRoomFor(id));
    if (own === undefined) {
      const context = callContext();
      own = new Subscription(this.#connection, (body, sending) =>
        inContext(context, () => this.#find(body, sending)),
      );
      subscriptions.push(own);
    }
    own.add(id, waiter);
    return own;
  }

  /** Resolves when every submit so far has its result. */
  drain(): Promise<void> {
    return this.#submits.drain();
  }

  #sender<Result>(
    send: (texts: string[]) => Promise<Result[]>,
    contexts?: ContextSource,
  ): Sender<Entry<Result>> {
    const sendAll = (entries: readonly Entry<Result>[]): Promise<Result[]> =>
      send(entries.map(({ text }) => text));
    return scopedSender(
      () =>
        new Batcher<Result, Entry<Result>>(this.#connection.platform, sendAll, {
          itemsMax: JOBS_MAX,
        }),
      contexts,
    );
  }

  async #postAll<Result>(path: string, texts: readonly string[]): Promise<Result[]> {
    const body = `{"jobs":[${texts.join(',')}]}`;
    const sending = { isExpected: hasJobs };
    return (await this.post<{ jobs: Result[] }>(path, body, sending)).jobs;
  }

  async #readAll(wanted: readonly string[]): Promise<(JobStatus | undefined)[]> {
    const found = new Map<string, JobStatus | undefined>();
    // A response ends early when its results are large.
    for (let ids = [...new Set(wanted)]; ids.length > 0; ids = ids.filter((id) => !found.has(id))) {
      const { jobs, missing } = await this.#find({ ids });
      for (const job of jobs) found.set(job.id, job);
      for (const id of missing) found.set(id, undefined);
    }
    return wanted.map((id) => found.get(id));
  }

  #find(body: BodyOf<'POST /api/v1/jobs/read'>, sending?: Sending): Promise<Found> {
    return this.call('POST /api/v1/jobs/read', {
      body,
      repeat: 'safe',
      isRead: true,
      isExpected: hasJobs,
      ...sending,
    });
  }
}

function hasJobs(body: unknown): boolean {
  return Array.isArray((body as Found | undefined)?.jobs);
}

function add<Result>(
  sender: Sender<Entry<Result>>,
  text: string,
  pending?: Pending,
  context?: CallContext,
): Promise<Result> {
  const entry = new Entry<Result>(text, pending);
  entry.context = context;
  sender.add(entry);
  return entry.promise;
}
