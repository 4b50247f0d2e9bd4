// Jobs on an aged cluster, with transaction ids, keys, delays, dependencies and cancellations.
// Every call is repeated until it succeeds, so each job has one right end.

import type { Queen } from '@queen-ts/client';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { eventually } from '../../../support/eventually.ts';
import { Findings } from '../history/verdict.ts';
import { connect, untilConsumed } from '../workloads/sdk.ts';
import type { NamedVerdict, Workload } from '../workloads/workload.ts';
import { STORED_MS } from './entity-queue.ts';
import type { Timing } from './timing.ts';

const QUEUE = 'jobs';
const PAUSE_MS = 2000;
const DELAY_MS = 3000;
/** Covers the difference between log time and this process's clock. */
const CLOCK_MARGIN_MS = 1000;
const DAY_MS = 86_400_000;

interface Input {
  readonly name: string;
  readonly dueMs: number;
}

/** A job's result is its name, followed by the results of its dependencies. */
export class Jobs implements Workload {
  readonly reads = [];
  readonly #queen: Queen;
  readonly #timing: Timing;
  readonly #findings = new Findings();
  /** By job id. */
  readonly #ends = new Map<string, { readonly state: string; readonly result?: unknown }>();

  constructor(urls: readonly string[], timing: Timing) {
    this.#queen = connect(urls);
    this.#timing = timing;
  }

  async prepare(): Promise<void> {
    await this.#queue().config({ leaseTime: 15, retryLimit: 1_000_000 }).create();
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#timing.upgraded;
    void this.#queue()
      .subscriptionMode('all')
      .concurrency(4)
      .each()
      .consume(({ data: { name, dueMs } }, { results }) => {
        const earlyMs = dueMs - Date.now();
        this.#findings.expect(
          earlyMs < CLOCK_MARGIN_MS,
          () => `job ${name} ran ${earlyMs} ms early`,
        );
        return [name, ...results];
      });
    for (let round = 0; !signal.aborted; round += 1) {
      await this.#chain(round);
      await this.#cancelWaiting(round);
      await this.#cancelRacing(round);
      await pause(PAUSE_MS);
    }
  }

  async settle(): Promise<void> {
    // The judge reports those that did not end as they should.
    await Promise.allSettled(
      [...this.#ends.keys()].map((id) => this.#queen.job(id).result({ timeout: '2m' })),
    );
    await untilConsumed(this.#queen, QUEUE);
  }

  async judge(): Promise<readonly NamedVerdict[]> {
    return [await this.#judge('jobs', this.#queen, this.#findings)];
  }

  judgeRestore(url: string): Promise<NamedVerdict> {
    return this.#judge('jobs: restored', connect([url]), new Findings());
  }

  async #judge(checker: string, queen: Queen, findings: Findings): Promise<NamedVerdict> {
    for (const [id, end] of this.#ends) {
      const status = await queen.job(id).status();
      findings.expect(
        status.state === end.state && isDeepStrictEqual(status.result ?? undefined, end.result),
        () => `a job is ${JSON.stringify(status)}, not ${JSON.stringify(end)}`,
      );
    }
    // A repeated submit that made a second job shows here.
    const { completed } = await queen.countJobs({ queue: QUEUE });
    const expected = [...this.#ends.values()].filter((it) => it.state === 'completed').length;
    findings.expect(completed === expected, () => `${completed} jobs completed, not ${expected}`);
    await queen.close();
    return { checker, ...findings.verdict({ job: this.#ends.size }) };
  }

  async #chain(round: number): Promise<void> {
    const options = { delay: round % 2 === 0 ? DELAY_MS : 0 };
    const first = await this.#submit('first', round, options);
    const second = await this.#submit('second', round, { dependsOn: [first] });
    const again = await this.#submit('first', round, options);
    this.#findings.expect(
      again === first,
      () => `jobs ${first} and ${again} share a transaction id`,
    );
    const result = [`first ${round}`];
    this.#ends.set(first, { state: 'completed', result });
    this.#ends.set(second, { state: 'completed', result: [`second ${round}`, result] });
  }

  /** Every round uses the same key, which the cancellation frees. */
  async #cancelWaiting(round: number): Promise<void> {
    const options = { key: 'key', delay: DAY_MS };
    const id = await this.#submit('keyed', round, options);
    this.#findings.expect(!this.#ends.has(id), () => `job ${id} kept its key after its end`);
    const twin = await this.#submit('twin', round, options);
    this.#findings.expect(twin === id, () => `jobs ${id} and ${twin} share a key`);
    this.#ends.set(await this.#submit('orphan', round, { dependsOn: [id] }), { state: 'failed' });
    this.#findings.expect(await this.#cancel(id), () => `job ${id} could not be cancelled`);
    this.#ends.set(id, { state: 'cancelled' });
  }

  /** The response says whether the worker was first. */
  async #cancelRacing(round: number): Promise<void> {
    const id = await this.#submit('raced', round, {});
    await pause(10 * (round % 10));
    const completed = { state: 'completed', result: [`raced ${round}`] };
    this.#ends.set(id, (await this.#cancel(id)) ? { state: 'cancelled' } : completed);
  }

  async #submit(
    kind: string,
    round: number,
    options: { key?: string; delay?: number; dependsOn?: string[] },
  ): Promise<string> {
    const input = { name: `${kind} ${round}`, dueMs: Date.now() + (options.delay ?? 0) };
    const all = { ...options, partition: round % 16, transactionId: input.name };
    const submit = async () => (await this.#queue().submit(input, all)).id;
    return eventually(`the submit of job ${input.name}`, submit, STORED_MS);
  }

  async #cancel(id: string): Promise<boolean> {
    const cancel = async () => ({ isCancelled: await this.#queen.job(id).cancel() });
    return (await eventually(`the cancellation of job ${id}`, cancel, STORED_MS)).isCancelled;
  }

  #queue() {
    return this.#queen.queue<Input>(QUEUE).group('workers');
  }
}
