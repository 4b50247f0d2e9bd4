// Flows with a step, a child, a sleep and an event. Some are cancelled and compensate, and some wait until the end of the run.

import { event, task } from '@queen-ts/client';
import type { Queen, StepContext } from '@queen-ts/client';
import { setTimeout as pause } from 'node:timers/promises';
import { Findings } from '../history/verdict.ts';
import { connect } from '../workloads/sdk.ts';
import type { NamedVerdict, Workload } from '../workloads/workload.ts';
import { persist } from './timing.ts';
import type { Timing } from './timing.ts';

const CALLERS = 4;
const PAUSE_MS = 500;

/** One flow in this many is cancelled, and as many wait for their event until the load has ended. */
const EVERY = 10;

const approval = event<string>('approval');
const ship = task('ship', { run: (id: string) => `${id} shipped` });
const flow = task<string, string[]>('flow');

/** Each call of a step returns a new value, so a result shows which call was stored. */
export class Tasks implements Workload {
  readonly reads = [];
  readonly #queen: Queen;
  readonly #timing: Timing;
  /** By the id of the job: how it must end. */
  readonly #plans = new Map<string, 'completed' | 'cancelled'>();
  readonly #waiting: string[] = [];
  /** By the key of the step: the first value that a flow's code has got. */
  readonly #stored = new Map<string, string>();
  readonly #repeats: string[] = [];
  #callCount = 0;

  constructor(urls: readonly string[], timing: Timing) {
    this.#queen = connect(urls);
    this.#timing = timing;
  }

  /** Releases before 0.7.0 have no tasks. */
  async prepare(): Promise<void> {}

  async run(signal: AbortSignal): Promise<void> {
    await this.#timing.upgraded;
    // With two workers, a job often goes on where its run is not in memory.
    for (const _ of [1, 2]) void this.#queen.work([ship, this.#implemented()], { concurrency: 8 });
    let round = 0;
    const call = async (): Promise<void> => {
      while (!signal.aborted) await this.#flow(round++).then(() => pause(PAUSE_MS));
    };
    await Promise.all(Array.from({ length: CALLERS }, call));
  }

  async settle(): Promise<void> {
    for (const id of this.#waiting) await this.#approve(id);
    for (const id of this.#waiting) await this.#end(id);
  }

  async judge(): Promise<readonly NamedVerdict[]> {
    return [await this.#judge('tasks', this.#queen)];
  }

  judgeRestore(url: string): Promise<NamedVerdict> {
    return this.#judge('tasks: restored', connect([url]));
  }

  async #judge(checker: string, queen: Queen): Promise<NamedVerdict> {
    const findings = new Findings();
    findings.expect(
      this.#repeats.length === 0,
      () => `stored steps ran again: ${this.#repeats.join()}`,
    );
    for (const [id, planned] of this.#plans) {
      const { state, result } = await queen.job(id).status();
      const [charge, refund] = ['charge', 'refund'].map((it) => this.#stored.get(`${id}:${it}`));
      const isRight =
        planned === 'cancelled'
          ? refund !== undefined
          : refund === undefined && String(result) === `${charge},${id} shipped,${id}`;
      findings.expect(
        state === planned && isRight,
        () => `flow ${id} is ${state} with ${JSON.stringify({ result, charge, refund })}`,
      );
    }
    await queen.close();
    const counts = { flow: this.#plans.size, 'long wait': this.#waiting.length };
    return { checker, ...findings.verdict(counts) };
  }

  #implemented() {
    const effect = ({ idempotencyKey }: StepContext): string => {
      if (this.#stored.has(idempotencyKey)) this.#repeats.push(idempotencyKey);
      return `call ${(this.#callCount += 1)}`;
    };
    return flow.implement(async (id, { step }) => {
      const run = async (name: string): Promise<string> => {
        const [key, value] = [
          `${id}:${name}`,
          await step.run(name, effect, { cancellable: false }),
        ];
        if (this.#stored.getOrInsert(key, value) !== value) this.#repeats.push(key);
        return value;
      };
      try {
        const charge = await run('charge');
        const shipment = await step.call('ship', ship, id);
        await step.sleep('rest', '1s');
        return [charge, shipment, (await step.waitForEvent('approval', approval))!];
      } catch (error) {
        await run('refund');
        throw error;
      }
    });
  }

  async #flow(round: number): Promise<void> {
    const id = `flow-${round}`;
    const isCancelled = round % EVERY === 1;
    await persist(id, () => this.#queen.submit(flow, id, { id }));
    this.#plans.set(id, isCancelled ? 'cancelled' : 'completed');
    if (round % EVERY === 0) return void this.#waiting.push(id);
    if (isCancelled) {
      await persist(`the charge of ${id}`, async () => {
        if (!this.#stored.has(`${id}:charge`)) throw new Error('not charged');
        await this.#queen.job(id).cancel();
      });
    } else await this.#approve(id);
    await this.#end(id);
  }

  /** A repeat after a lost response may find the job ended. */
  #approve(id: string): Promise<unknown> {
    const send = () => this.#queen.job(id).sendEvent(approval, id, { id: 'approval' });
    return persist(`the event of ${id}`, () => send().catch(unless('job_ended')));
  }

  #end(id: string): Promise<unknown> {
    const result = () => this.#queen.job(id).result({ timeout: '10s' });
    return persist(`the end of ${id}`, () => result().catch(unless('job_cancelled', 'job_failed')));
  }
}

function unless(...codes: string[]): (error: { readonly code: string }) => void {
  return (error) => {
    if (!codes.includes(error.code)) throw error;
  };
}
