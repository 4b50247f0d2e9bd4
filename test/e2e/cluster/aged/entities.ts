// The main load of an aged cluster. Each queue has a group that keeps up, and one that falls behind and catches up
// in turn. Entities are erased meanwhile. In the end, a new group reads everything from each member.

import { setTimeout as pause } from 'node:timers/promises';
import type { NamedVerdict, Workload, WorkloadContext } from '../workloads/workload.ts';
import { EntityQueue, persist } from './entity-queue.ts';
import type { Shape } from './entity-queue.ts';
import { GroupCheck } from './group-check.ts';
import { repeat, untilAborted } from './timing.ts';
import type { Timing } from './timing.ts';

const GROUPS = ['live', 'behind'];
const ERASURES = 10;

/** The load of one queue. */
export class Entities implements Workload {
  readonly reads = [];
  readonly #context: WorkloadContext;
  readonly #urls: readonly string[];
  readonly #timing: Timing;
  readonly #queue: EntityQueue;
  readonly #groups: readonly GroupCheck[];
  /** What retention may have removed when it was turned off. */
  #removable: Uint32Array | undefined;

  constructor(context: WorkloadContext, urls: readonly string[], timing: Timing, shape: Shape) {
    this.#context = context;
    this.#urls = urls;
    this.#timing = timing;
    this.#queue = new EntityQueue(shape);
    this.#groups = GROUPS.map((group) => new GroupCheck(this.#queue, group));
  }

  async prepare(): Promise<void> {
    const { name, keptSeconds } = this.#queue.shape;
    await this.#configure({
      leaseTime: 15,
      retryLimit: 1_000_000,
      retentionEnabled: keptSeconds > 0,
      completedRetentionSeconds: keptSeconds,
    });
    // Retention waits only for the groups that it knows.
    for (const group of GROUPS) {
      const query = `consumerGroup=${group}&subscriptionMode=all&wait=false`;
      await persist(this.#context.client(), 'GET', `/pop/queue/${name}?${query}`);
    }
  }

  async run(signal: AbortSignal): Promise<void> {
    const [context, timing, [live, behind]] = [this.#context, this.#timing, this.#groups];
    const catchUp = () =>
      behind!.consume(this.#urls, Promise.race([pause(timing.gapMs), untilAborted(signal)]));
    await Promise.all([
      this.#produce(signal),
      live!.consume(this.#urls, untilAborted(signal)),
      repeat(timing, context.rng(), signal, catchUp),
      repeat(timing, context.rng(), signal, () => (this.#queue.erasuresWanted = ERASURES)),
    ]);
  }

  async settle(): Promise<void> {
    await Promise.all(this.#groups.map((group) => group.drain(this.#urls)));
  }

  async judge(): Promise<readonly NamedVerdict[]> {
    const { findings, erasures, shape } = this.#queue;
    const required = { erasure: erasures.filter((count) => count > 0).length };
    const verdicts = [{ checker: `${shape.name}: pushes`, ...findings.verdict(required) }];
    verdicts.push(...this.#groups.map((group) => group.verdict()));
    for (const [i, url] of this.#urls.entries())
      verdicts.push(await this.#readAll(url, `member-${i + 1}`));
    return verdicts;
  }

  judgeRestore(url: string): Promise<NamedVerdict> {
    return this.#readAll(url, 'restored');
  }

  /** Retention ends with the pushes. Otherwise it could empty the queue while the last backup finishes. */
  async #produce(signal: AbortSignal): Promise<void> {
    await this.#queue.produce(this.#context.client(), this.#context.rng(), signal);
    await this.#configure({ retentionEnabled: false });
    this.#removable = this.#queue.removable();
  }

  /** Reads every retained message from one node. */
  async #readAll(url: string, group: string): Promise<NamedVerdict> {
    const check = new GroupCheck(this.#queue, group, this.#removable);
    await check.drain([url]);
    const verdict = check.verdict();
    const { tails, shape } = this.#queue;
    const hasRemoved = check.deliveries < tails.reduce((sum, tail) => sum + tail, 0);
    if (verdict.status !== 'PASS' || hasRemoved || shape.keptSeconds === 0) return verdict;
    return { ...verdict, status: 'UNKNOWN', details: ['retention has removed nothing'] };
  }

  async #configure(options: object): Promise<void> {
    const body = { queue: this.#queue.shape.name, options };
    await persist(this.#context.client(), 'POST', '/configure', body);
  }
}
