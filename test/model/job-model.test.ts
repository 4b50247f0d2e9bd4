// The jobs of one partition and group against a naive model, which predicts every delivery, state and attempt.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { completed } from '@queen-ts/engine';
import { readJob, readJobPage } from '@queen-ts/engine/internal';
import {
  dump,
  EngineDriver,
  isOpenState,
  jobsCommand,
  restoredFrom,
  setMode,
  settle,
} from '@queen-ts/engine/testing';
import { nextStep } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const AT = { queue: 'q', group: 'g' };

class Run {
  readonly #dice: Dice;
  readonly #driver: EngineDriver;
  readonly #isPopMode: boolean;
  readonly #jobs = new Map();
  /** The messages that the worker holds. */
  #held = [];
  readonly #delivered = [];

  constructor(seed: number) {
    this.#dice = new Dice(seed, 1);
    this.#driver = new EngineDriver({ stepRowsMax: this.#dice.pick([1, 1000]) });
    this.#driver.checksRows = false;
    this.#driver.configure('q', { retryLimit: 1000, leaseTime: 100 });
    this.#isPopMode = this.#dice.chance(0.5);
    if (this.#isPopMode) setMode(this.#driver, { options: { backoffMs: [0], maxDeliveries: 0 } });
  }

  play(steps: number): void {
    const { engine, replica } = this.#driver;
    for (let i = 0; i < steps; i += 1) {
      const step = this.#dice.weighted(
        Object.entries({
          submit: 8,
          pop: 6,
          ack: 8,
          complete: 2,
          rest: 2,
          cancel: 2,
          replay: 2,
          crash: 1,
          remove: 1,
        }),
      );
      this[step]();
      while (engine.nextDeadlineUs() <= this.#driver.nowUs)
        this.#driver.cycle(() => engine.planDue());
      for (const job of this.#where((it) => it.isHeld && it.state === 'waiting')) {
        if (job.needs.some(({ state }) => !isOpenState(state) && state !== 'completed'))
          job.state = 'failed';
        job.needs = job.needs.filter(
          (it) => it.state !== 'completed' || it.resultDueUs > this.#driver.nowUs,
        );
        job.isHeld = job.needs.length > 0;
      }
      const { jobs } = completed(readJobPage(replica.view(0), { limit: 1000, before: 2 ** 53 }));
      expect(jobs.map(({ job }) => textOf(job)).toReversed(), `step ${i}: ${step}`).toEqual(
        [...this.#jobs.values()].map(textOf),
      );
    }
    expect(dump(restoredFrom(this.#driver))).toEqual(dump(replica));
  }

  submit(): void {
    const id = `j${this.#jobs.size}`;
    const needs = [...this.#jobs.values()].slice(-4).filter(() => this.#dice.chance(0.15));
    this.#plan(
      jobsCommand(
        [{ ...AT, id, payload: id, dependsOn: needs.map((it) => it.id) }],
        this.#driver.mintId(),
      ),
    );
    this.#jobs.set(id, { id, state: 'waiting', attempts: 0, needs, isHeld: true });
  }

  pop(): void {
    const autoAck = this.#dice.chance(0.15);
    const free = this.#where(
      (it) => isOpenState(it.state) && !it.isHeld && !this.#held.some(({ data }) => data === it.id),
    );
    const isBlocked = !this.#isPopMode && this.#held.length > 0;
    const { messages } = this.#driver.pop({ ...AT, batch: this.#dice.between(1, 4), autoAck });
    expect(messages.length > 0).toBe(free.length > 0 && !isBlocked);
    // An ordered claim replaces an expired lease.
    if (!this.#isPopMode && !isBlocked) for (const job of free) job.state = 'waiting';
    for (const { data } of messages) {
      const job = this.#jobs.get(data);
      expect(free).toContain(job);
      Object.assign(job, { state: autoAck ? 'completed' : 'running', attempts: job.attempts + 1 });
    }
    this.#delivered.push(...messages);
    if (!autoAck) this.#held.push(...messages);
  }

  ack(): void {
    const [message] = this.#held.splice(this.#isPopMode ? this.#dice.below(2) : 0, 1);
    if (message === undefined) return;
    const status = this.#dice.pick(['completed', 'completed', 'failed', 'retry', 'dlq'] as const);
    if (this.#isPopMode) settle(this.#driver, [{ ...message, status }]);
    else this.#driver.ack([{ ...message, partition: message.partitionNumber, status }], 'g');
    this.#settled(message, status);
    if (!this.#isPopMode && status !== 'completed')
      for (const rest of this.#held.splice(0)) this.#settled(rest, 'retry');
  }

  /** Reports under any delivery so far. Only one that is still held counts. */
  complete(): void {
    const message = this.#delivered.at(-this.#dice.between(1, 6));
    const job = this.#jobs.get(message?.data);
    // A pop-mode delivery outlasts its lease until the next claim, which this model does not follow.
    if (!isOpenState(job?.state) || this.#isPopMode) return;
    this.#driver.plan({
      kind: 'changeJob',
      id: job.id,
      action: 'complete',
      leaseId: message.lease,
    });
    if (this.#held.includes(message)) job.state = 'completed';
  }

  /** Ends the waits for the results of acks that had none. */
  rest(): void {
    this.#driver.wait(3);
  }

  cancel(): void {
    const open = this.#where((it) => isOpenState(it.state));
    if (open.length === 0) return;
    const job = this.#dice.pick(open);
    this.#plan({ kind: 'changeJob', id: job.id, action: 'cancel' });
    job.state = 'cancelled';
  }

  replay(): void {
    const [job] = this.#where((it) => it.state === 'failed' && !it.isHeld);
    if (job === undefined) return;
    const id = completed(readJob(this.#driver.engine.view(0), job.id)).deadLetter;
    this.#plan({
      kind: 'replayDeadLetter',
      id,
      onlyFailedGroup: this.#dice.chance(0.5),
      messageId: this.#driver.mintId(),
    });
    job.state = 'waiting';
  }

  crash(): void {
    this.#held = [];
    this.#driver.wait(120);
    this.pop();
  }

  remove(): void {
    const isPurge = this.#dice.chance(0.5);
    this.#plan(
      isPurge
        ? { kind: 'purgeQueue', queue: 'q' }
        : { kind: 'seek', ...AT, target: { kind: 'end' } },
    );
    for (const job of this.#where((it) => isOpenState(it.state) && (isPurge || !it.isHeld)))
      job.state = isPurge ? 'purged' : 'removed';
    this.#held = [];
    this.#driver.wait(120);
  }

  #settled({ data }, status: string): void {
    const job = this.#jobs.get(data);
    if (job.state !== 'running') return;
    job.state = { completed: 'completed', dlq: 'failed' }[status] ?? 'waiting';
    if (status === 'completed') job.resultDueUs = this.#driver.nowUs + 2_000_000;
    if (status === 'retry') job.attempts -= 1;
  }

  #where(isWanted) {
    return [...this.#jobs.values()].filter(isWanted);
  }

  #plan(command): void {
    for (let step = command; step !== undefined;) step = nextStep(step, this.#driver.plan(step));
  }
}

function textOf({ id, state, attempts }): string {
  return `${id} ${state} ${attempts}`;
}

it('jobs do what the model does', { timeout: 600_000 }, () => {
  for (let i = 0; i < (isLongSuite() ? caseCount(1000) : 20); i += 1) {
    const seed = testSeed() + i;
    try {
      new Run(seed).play(100);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
});
