// What a batch handler returns for jobs: one result for each message.

import { NonRetryableError } from '../../consume/failure.ts';
import { Context } from '../../consume/handler-context.ts';
import type { Span } from '../../consume/message-acks.ts';
import type { Message } from '../../consume/message.ts';
import { Attempt } from './attempt.ts';
import type { AttemptHost } from './attempt.ts';
import { runningJobs } from './own-acks.ts';

/** It fails the whole batch: another call, also with a single message, would repeat the work and return the same. */
export class UnmatchedResults extends NonRetryableError {}

/** A message of a batch, with the members that its automatic ack must carry. */
export interface ResultSpan extends Span {
  readonly jobMembers?: string | undefined;
}

/** Whether a message is a job of the group that got it. A batch has only jobs or none. */
export function isJob({ jobId }: Message): boolean {
  return jobId !== undefined;
}

/** One call of a batch handler for jobs. The handler may ack them itself before it returns their results. */
export class JobBatch {
  /** What to ack, once {@link run} has resolved. */
  acks: readonly ResultSpan[];
  readonly #host: AttemptHost;
  readonly #jobs: readonly Span[];
  /** By transaction id, whether the handler's own ack has told the broker that a result follows. */
  readonly #announced = new Map<string, boolean>();

  constructor(host: AttemptHost, spans: readonly Span[]) {
    this.acks = spans;
    this.#host = host;
    this.#jobs = spans.flatMap(({ claim, from, to }) =>
      Array.from({ length: to - from }, (_, i) => ({ claim, from: from + i, to: from + i + 1 })),
    );
  }

  /** Settles like `call`, unless what that returns cannot be the results. */
  async run(call: () => unknown): Promise<unknown> {
    const jobs = this.#jobs;
    let results: unknown;
    try {
      results = await this.#whileRunning(call);
      const isMatched = Array.isArray(results) && results.length === jobs.length;
      // A handler that has settled all its messages may return, say, the response to its ack.
      if (!isMatched && results !== undefined && jobs.some(isOpen)) {
        const given = Array.isArray(results) ? `a list of ${results.length}` : 'no list';
        throw new UnmatchedResults(
          `the handler returned ${given} for a batch of ${jobs.length}: return one result for each message or nothing, or use each()`,
        );
      }
      if (isMatched) await this.#store(results as unknown[]);
      return results;
    } finally {
      const awaited = jobs.filter(
        (job) => !isOpen(job) && this.#announced.get(messageOf(job).transactionId),
      );
      // After a failure here, the broker reports the result as lost.
      if (awaited.length > 0) await Promise.allSettled(awaited.map((job) => this.#complete(job)));
    }
  }

  async #whileRunning(call: () => unknown): Promise<unknown> {
    for (const job of this.#jobs) {
      job.claim.runningBatch = this.#announced.set(messageOf(job).transactionId, false);
      runningJobs.set(messageOf(job), this.#host.claims);
    }
    try {
      return await call();
    } finally {
      for (const job of this.#jobs) {
        job.claim.runningBatch = undefined;
        runningJobs.delete(messageOf(job));
      }
      for (const { claim } of this.acks) if (claim.settling !== undefined) await claim.settling;
    }
  }

  async #store(results: readonly unknown[]): Promise<void> {
    const outcomes = await Promise.allSettled(
      this.#jobs.map(async (job, i) =>
        results[i] === undefined ? job : this.#complete(job, results[i]),
      ),
    );
    this.acks = outcomes.map((it) => {
      if (it.status === 'rejected') throw it.reason;
      return it.value;
    });
  }

  async #complete(job: Span, result?: unknown): Promise<ResultSpan> {
    const { jobId, transactionId } = messageOf(job);
    this.#announced.delete(transactionId);
    const attempt = new Attempt(this.#host, jobId!, job, new Context());
    await attempt.complete(result);
    return { ...job, jobMembers: attempt.jobMembers };
  }
}

function messageOf({ claim, from }: Span): Message {
  return claim.messages[from]!;
}

function isOpen({ claim, to }: Span): boolean {
  return !claim.isReleased && claim.completedCount < to;
}
