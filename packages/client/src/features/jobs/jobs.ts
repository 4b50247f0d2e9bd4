// The job routes as one client reaches them. Concurrent submits, reads and waits share requests.

import type { Connection } from '../../core/connection.ts';
import { QueenError } from '../../errors.ts';
import { Batcher } from '../../http/batcher.ts';
import type { BatchEntry } from '../../http/batcher.ts';
import type { Sending } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import type { BodyOf, CallArguments, ResponseOf, Route } from '../../http/routes.ts';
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

type SubmitResult = Submitted | { readonly error: string; readonly code: string };

/** `text` is the JSON of a job to submit, or the id of one to read. */
type Entry<Result> = BatchEntry<Result> & { readonly text: string };

/** The job routes of one client. */
export class Jobs {
  readonly #connection: Connection;
  readonly #parseJson: (text: string) => unknown;
  readonly #submits: Sender<Entry<SubmitResult>>;
  readonly #reads: Sender<Entry<JobStatus | undefined>>;
  #latest: { readonly scope: string; readonly subscriptions: Subscription[] } | undefined;
  #submitBytes = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#parseJson = responseParser(connection);
    this.#submits = this.#sender((texts) => this.#submitAll(texts));
    this.#reads = this.#sender((ids) => this.#readAll(ids));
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

  /** Stores jobs in the order of the calls. Each must have an `id`, which makes a repeat safe. */
  async submit(text: string): Promise<Submitted> {
    const { maxPendingBytes } = this.#connection.settings;
    if (this.#submitBytes > 0 && this.#submitBytes + text.length > maxPendingBytes) {
      const message = 'unconfirmed jobs have reached maxPendingBytes: await submit()';
      throw new QueenError('backpressure', message, { retryable: true });
    }
    this.#submitBytes += text.length;
    try {
      const result = await add(this.#submits, text);
      if ('id' in result) return result;
      throw new QueenError(result.code, result.error, { body: result });
    } finally {
      this.#submitBytes -= text.length;
    }
  }

  /** Undefined if the job has no record. Linearizable. */
  read(id: string): Promise<JobStatus | undefined> {
    return add(this.#reads, id);
  }

  /** Tells `waiter` of the end of a job. Returns a function that gives the wait up. */
  wait(id: string, waiter: Waiter): () => void {
    const scope = callScope();
    if (this.#latest?.scope !== scope) this.#latest = { scope, subscriptions: [] };
    const { subscriptions } = this.#latest;
    let own = subscriptions.find((it) => it.hasRoomFor(id));
    if (own === undefined) {
      own = new Subscription(this.#connection, this.#find.bind(this));
      subscriptions.push(own);
    }
    own.add(id, waiter);
    return () => own.remove(id, waiter);
  }

  /** Resolves when every submit so far has its result. */
  drain(): Promise<void> {
    return this.#submits.drain();
  }

  #sender<Result>(send: (texts: string[]) => Promise<Result[]>): Sender<Entry<Result>> {
    const sendAll = (entries: readonly Entry<Result>[]): Promise<Result[]> =>
      send(entries.map(({ text }) => text));
    return scopedSender(
      () =>
        new Batcher<Result, Entry<Result>>(this.#connection.platform, sendAll, {
          itemsMax: JOBS_MAX,
        }),
    );
  }

  async #submitAll(texts: readonly string[]): Promise<SubmitResult[]> {
    const body = `{"jobs":[${texts.join(',')}]}`;
    const sending = { isExpected: hasJobs };
    return (await this.post<{ jobs: SubmitResult[] }>(api`/jobs`, body, sending)).jobs;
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

function add<Result>(sender: Sender<Entry<Result>>, text: string): Promise<Result> {
  return new Promise((resolve, reject) => {
    sender.add({
      text,
      size: text.length,
      count: 1,
      resolve: (all, at) => resolve(all[at]!),
      reject,
    });
  });
}
