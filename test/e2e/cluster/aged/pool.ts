// Tasks of one customer in a pool, beside another customer whose bursts of delayed messages are due together.
// Every request is repeated until it succeeds, so each document has one right result.

import type { Rng } from '@queen-ts/base';
import { NonRetryableError, task } from '@queen-ts/client';
import type { Queen } from '@queen-ts/client';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import { Findings } from '../history/verdict.ts';
import { connect, untilConsumed } from '../workloads/sdk.ts';
import type { NamedVerdict, Workload } from '../workloads/workload.ts';
import { STORED_MS } from './entity-queue.ts';
import { persist, repeat } from './timing.ts';
import type { Timing } from './timing.ts';

const [DOCUMENTS, PAGES] = ['documents', 'pages'];
const GROUP = 'tasks';
const PAGE_NUMBERS = [0, 1, 2];
const SLOTS_PER_KEY = 4;
const PAUSE_MS = 1000;
const HANDLER_MS = 5;
const PUSH_ITEMS = 1000;
const BURST_DELAY_MS = 10_000;
/** The pause between two bursts, for each of their messages. */
const GAP_MS_PER_MESSAGE = 20;
/** A handler whose lease a fault has ended holds no slot. Without the limit, most calls would exceed it. */
const EXCESS_SHARE_MAX = 0.01;

const page = task<string, string>(PAGES, { partition: (name) => name });
const document = task(DOCUMENTS, {
  partition: ({ round }) => `quiet/${round % 4}`,
  async run({ name }: { name: string; round: number }, { step }) {
    return (await Promise.all(pagesOf(name).map((it) => step.call(it, page, it)))).join();
  },
});

/** A document's result is the names of its pages. In every fifth, a page fails until it is repaired. */
export class Pool implements Workload {
  readonly reads = [];
  readonly #queen: Queen;
  readonly #timing: Timing;
  readonly #rng: Rng;
  readonly #burstSize: number;
  /** The names of the documents by job id. */
  readonly #names = new Map<string, string>();
  readonly #brokenPages = new Set<string>();
  /** The messages of bursts that no handler has seen yet. */
  readonly #unhandled = new Set<string>();
  /** For each document that began during a burst: how many of its messages were handled meanwhile. */
  readonly #overtaken: number[] = [];
  #isBursting = false;
  #burstCalls = { total: 0, running: 0, excess: 0 };
  #repairs = 0;

  constructor(urls: readonly string[], timing: Timing, rng: Rng) {
    this.#queen = connect(urls);
    this.#timing = timing;
    this.#rng = rng;
    this.#burstSize = PUSH_ITEMS * Math.ceil(timing.gapMs / GAP_MS_PER_MESSAGE / PUSH_ITEMS);
  }

  async prepare(): Promise<void> {
    for (const name of [DOCUMENTS, PAGES])
      await this.#queen.queue(name).config({ leaseTime: 15 }).create();
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#timing.upgraded;
    const groups = [DOCUMENTS, PAGES].map((queue) => ({ queue, group: GROUP }));
    const pool = { key: '{key}/*', groups, perKey: { concurrency: SLOTS_PER_KEY } };
    await persist('the pool', () => this.#queen.admin.setPool('customers', pool));
    this.#startWorkers();
    let bursts = 0;
    const noise = repeat(this.#timing, this.#rng, signal, () => this.#burst(bursts++));
    const documents = async (): Promise<void> => {
      for (let round = 0; !signal.aborted; round += 1) {
        await this.#document(round);
        await pause(PAUSE_MS);
      }
    };
    await Promise.all([noise, documents()]);
  }

  async settle(): Promise<void> {
    for (const name of [DOCUMENTS, PAGES]) await untilConsumed(this.#queen, name, GROUP);
  }

  async judge(): Promise<readonly NamedVerdict[]> {
    const findings = new Findings();
    const { total, excess } = this.#burstCalls;
    findings.expect(
      excess <= EXCESS_SHARE_MAX * total,
      () => `${excess} of ${total} calls exceeded their key's limit`,
    );
    // A fault delays single documents. Without turns, the median would be a large part of a burst.
    const median = this.#overtaken.toSorted((a, b) => a - b)[this.#overtaken.length >> 1] ?? 0;
    findings.expect(
      median < this.#burstSize / 10,
      () => `the median document waited for ${median} messages of a burst of ${this.#burstSize}`,
    );
    const required = { 'document during a burst': this.#overtaken.length };
    return [
      { checker: 'pool: limit, turns', ...findings.verdict(required), checked: total },
      await this.#judgeResults('pool: results', this.#queen),
    ];
  }

  judgeRestore(url: string): Promise<NamedVerdict> {
    return this.#judgeResults('pool: restored', connect([url]));
  }

  async #judgeResults(checker: string, queen: Queen): Promise<NamedVerdict> {
    const findings = new Findings();
    for (const [id, name] of this.#names) {
      const status = await queen.job(id).status();
      findings.expect(
        status.result === pagesOf(name).join(),
        () => `document ${name} is ${JSON.stringify(status)}`,
      );
    }
    // A repeated call that made its children twice shows here.
    const { completed, failed } = await queen.countJobs({ queue: PAGES });
    const expected = PAGE_NUMBERS.length * this.#names.size;
    findings.expect(
      completed === expected && failed === 0,
      () => `${completed} of ${expected} pages completed, and ${failed} failed`,
    );
    await queen.close();
    return { checker, ...findings.verdict({ document: this.#names.size, repair: this.#repairs }) };
  }

  #startWorkers(): void {
    const pages = page.implement(async (name) => {
      if (this.#brokenPages.has(name)) throw new NonRetryableError('the page is broken');
      if (name.startsWith('noisy/')) await this.#handleNoise(name);
      return name;
    });
    for (const it of [document, pages])
      void this.#queen.work(it, { concurrency: 4 * SLOTS_PER_KEY });
  }

  async #handleNoise(name: string): Promise<void> {
    const calls = this.#burstCalls;
    this.#unhandled.delete(name);
    this.#isBursting = this.#unhandled.size > this.#burstSize / 2;
    calls.total += 1;
    calls.running += 1;
    if (calls.running > SLOTS_PER_KEY) calls.excess += 1;
    await pause(HANDLER_MS);
    calls.running -= 1;
  }

  async #document(round: number): Promise<void> {
    const name = `quiet/${round}`;
    const brokenPage = round % 5 === 0 ? pagesOf(name)[1]! : undefined;
    if (brokenPage !== undefined) this.#brokenPages.add(brokenPage);
    const [isBursting, callsBefore] = [this.#isBursting, this.#burstCalls.total];
    const id = `document-${round}`;
    await persist(name, () =>
      this.#queen.submit(document, { name, round }, { id, priority: round % 3 }),
    );
    this.#names.set(id, name);
    if (brokenPage !== undefined) await this.#repair(id, brokenPage);
    await persist(`the result of ${name}`, () => this.#queen.job(id).result({ timeout: '10s' }));
    if (isBursting) this.#overtaken.push(this.#burstCalls.total - callsBefore);
  }

  /** Waits until the document has failed, and retries it, which calls its failed page again. */
  async #repair(id: string, name: string): Promise<void> {
    await persist(`the failure of ${name}`, async () => {
      if ((await this.#queen.job(id).status()).state !== 'failed') throw new Error('not failed');
    });
    this.#brokenPages.delete(name);
    this.#repairs += 1;
    await persist(`the retry of ${name}`, () => this.#queen.job(id).retry());
  }

  /** Returns when every message of the burst has been handled. */
  async #burst(number: number): Promise<void> {
    const deliverAt = new Date(Date.now() + BURST_DELAY_MS);
    for (let first = 0; first < this.#burstSize; first += PUSH_ITEMS) {
      const items = Array.from({ length: PUSH_ITEMS }, (_, i) => {
        const partition = `noisy/${first + i}`;
        const data = `${partition} ${number}`;
        this.#unhandled.add(data);
        return { partition, data, transactionId: data, deliverAt, priority: 9 };
      });
      await persist(`burst ${number}`, async () => this.#queen.queue(PAGES).push(items));
    }
    // The time limit is for each step of progress, because the rate depends on the machine.
    for (let left = this.#unhandled.size; left > 0; left = this.#unhandled.size) {
      await eventually(
        `the last ${left} messages of a burst`,
        () => this.#unhandled.size < left,
        STORED_MS,
      );
      await pause(PAUSE_MS);
    }
  }
}

function pagesOf(name: string): string[] {
  return PAGE_NUMBERS.map((number) => `${name}-${number}`);
}
