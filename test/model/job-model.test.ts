// The jobs of one partition and group against a naive model, which predicts every delivery, state, attempt, key and result,
// and which records a removal must and must not take.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { completed, readJobPage, readRetryFacts } from '@queen-ts/engine';
import {
  ackCommand,
  dump,
  EngineDriver,
  isOpenState,
  jobsCommand,
  restoredFrom,
  setMode,
  settle,
} from '@queen-ts/engine/testing';
import { DEFAULT_TENANT, nextStep } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const AT = { queue: 'q', group: 'g' };

/** How long a result is awaited: after a bare ack, after its announcement, and during a lease. */
const WAIT_US = { overtakenMin: 2e6, announced: 60e6, lease: 100e6 };

/** Short, in the log, and large enough to travel as bytes. */
const RESULTS = ['1', '1', `"${'x'.repeat(100)}"`, Buffer.from(`"${'x'.repeat(60_000)}"`)];

/** A caller that may submit only to one partition. */
function confinedTo(partition: string) {
  const grant = { name: 'q', partition, key: '*' };
  const layer = [
    { ...grant, kind: 'queue', ops: ['produce'] },
    { ...grant, kind: 'timers', ops: ['write'] },
  ];
  return { tenant: DEFAULT_TENANT, grants: ['q'], narrowing: { id: partition, layers: [layer] } };
}

class Run {
  readonly #dice: Dice;
  readonly #driver: EngineDriver;
  readonly #isPopMode: boolean;
  readonly #jobs = new Map();
  /** The messages that the worker holds. */
  #held = [];
  readonly #delivered = [];
  #isPushPaused = false;
  readonly #keptMax: number;

  constructor(seed: number) {
    this.#dice = new Dice(seed, 1);
    this.#driver = new EngineDriver({
      stepRowsMax: this.#dice.pick([1, 1000]),
      jobPages: { jobsMax: 1 + (seed % 4), waitUs: (seed % 3) * 1_000_000 },
    });
    this.#driver.checksRows = false;
    this.#keptMax = this.#dice.pick([0, 0, 3]);
    this.#driver.configure('q', {
      retryLimit: 1000,
      leaseTime: 100,
      keepFinishedJobs: this.#keptMax,
    });
    this.#isPopMode = this.#dice.chance(0.5);
    if (this.#isPopMode) setMode(this.#driver, { options: { backoffMs: [0], maxDeliveries: 0 } });
  }

  play(steps: number): void {
    const { replica } = this.#driver;
    for (let i = 0; i < steps; i += 1) {
      const step = this.#dice.weighted(
        Object.entries({
          submit: 8,
          pop: 6,
          ack: 8,
          report: 3,
          complete: 3,
          maintain: 0.5,
          rest: 2,
          cancel: 2,
          replay: 2,
          crash: 1,
          remove: 1,
          rewind: 0.5,
          removeRecords: 1,
          submitElsewhere: 0.5,
        }),
      );
      if (!this.#isPushPaused || !['submit', 'submitElsewhere', 'replay'].includes(step))
        this[step]();
      else if (this.#dice.chance(0.3)) this.maintain();
      this.#catchUp();
      const jobs = this.#listed();
      if (this.#keptMax > 0) this.#judgeLimit(jobs);
      const shown = jobs.map(({ job, waitingFor, resultLost }) =>
        textOf({ ...job, resultLost, resultDueUs: waitingFor === 'result' }),
      );
      expect(shown.toReversed(), `step ${i}: ${step}`).toEqual(this.#recorded().map(textOf));
      const expired = jobs.filter((it) => it.leaseExpired).map(({ job }) => job.id);
      const hasExpired = ({ state, acked, poppedUs }): boolean =>
        state === 'running' && !acked && poppedUs + WAIT_US.lease <= this.#driver.nowUs;
      expect(expired.toReversed(), `step ${i}: ${step}`).toEqual(
        this.#recorded()
          .filter(hasExpired)
          .map(({ id }) => id),
      );
      for (const { job } of jobs) this.#jobs.get(job.id).finishedUs = job.finishedUs;
    }
    expect(dump(restoredFrom(this.#driver))).toEqual(dump(replica));
  }

  submit(): void {
    const id = `j${this.#jobs.size}`;
    const needs = this.#recorded()
      .slice(-4)
      .filter((it) => !it.isElsewhere && this.#dice.chance(0.15));
    const key = this.#dice.chance(0.3) ? 'k' : undefined;
    const isOrphan = this.#dice.chance(0.05);
    const dependsOn = [...needs.map((it) => it.id), ...(isOrphan ? ['unknown'] : [])];
    const item = { ...AT, id, key, payload: id, dependsOn, missingDependency: 'fail' };
    // The callers of one partition share their keys.
    const access = this.#dice.chance(0.3) ? confinedTo('Default') : undefined;
    this.#plan({ ...jobsCommand([item], this.#driver.mintId()), access });
    if (!this.#isTaken(key))
      this.#jobs.set(id, {
        id,
        key,
        state: isOrphan ? 'failed' : 'waiting',
        attempts: 0,
        needs,
        dependsOn: needs,
        isHeld: true,
      });
  }

  /** A caller of another partition has a key of its own. Its job never becomes due. */
  submitElsewhere(): void {
    const id = `j${this.#jobs.size}`;
    const item = { ...AT, id, key: 'k', partition: 'bob', delayMs: 1e9 };
    this.#plan({ ...jobsCommand([item], this.#driver.mintId()), access: confinedTo('bob') });
    if (this.#where((it) => it.isElsewhere && isOpenState(it.state)).length === 0)
      this.#jobs.set(id, {
        id,
        key: 'k',
        state: 'waiting',
        attempts: 0,
        needs: [],
        dependsOn: [],
        isHeld: true,
        isElsewhere: true,
      });
  }

  removeRecords(): void {
    const state = this.#dice.pick(['', '', 'completed', 'failed', 'cancelled']) || undefined;
    const olderThanUs = this.#dice.pick([0, 0, 2e6]);
    const beforeUs = this.#driver.nowUs - olderThanUs;
    this.#plan({ kind: 'removeJobs', queue: 'q', state, olderThanUs });
    const matches = (it, lagUs = 0) =>
      (state ?? it.state) === it.state && it.finishedUs <= beforeUs + lagUs;
    for (const job of this.#takeMissing(this.#listed()))
      expect(matches(job, this.#driver.nowUs - olderThanUs - beforeUs), job.id).toBe(true);
    expect(this.#recorded().filter((it) => matches(it) && this.#isFree(it))).toEqual([]);
  }

  /** Only the oldest records go, and only beyond the limit. */
  #judgeLimit(listed): void {
    const ends = listed.flatMap(({ job, waitingFor }) =>
      isOpenState(job.state) || waitingFor === 'result' ? [] : job.finishedUs,
    );
    // A record that was needed goes later, whatever is left by then.
    for (const { id, finishedUs = 0 } of this.#takeMissing(listed).filter((it) => this.#isFree(it)))
      expect(ends.filter((it) => it >= finishedUs).length, id).toBeGreaterThanOrEqual(
        this.#keptMax,
      );
    const old = listed.filter(
      ({ job }) =>
        this.#isFree(this.#jobs.get(job.id)) && job.finishedUs + 2e6 < this.#driver.nowUs,
    );
    expect(old.length).toBeLessThanOrEqual(this.#keptMax);
  }

  /** Notes and returns the jobs whose records have just gone. None of them may be needed. */
  #takeMissing(listed) {
    const missing = this.#recorded().filter(({ id }) => !listed.some(({ job }) => job.id === id));
    for (const job of missing) {
      const readers = this.#where((it) => it.dependsOn.includes(job) && isOpenState(it.state));
      expect([isOpenState(job.state), Boolean(job.resultDueUs), readers], job.id).toEqual([
        false,
        false,
        [],
      ]);
      job.isRemoved = true;
    }
    return missing;
  }

  /** Whether a record is finished, and certainly not needed. */
  #isFree(job): boolean {
    const hasDependents = this.#where((it) => it.dependsOn.includes(job)).length > 0;
    return !isOpenState(job.state) && !job.resultDueUs && !job.isEarly && !hasDependents;
  }

  #listed() {
    return completed(
      readJobPage(this.#driver.replica.view(this.#driver.nowUs), { limit: 1000, before: 2 ** 53 }),
    ).jobs;
  }

  #recorded() {
    return this.#where((it) => !it.isRemoved);
  }

  pop(): void {
    const autoAck = this.#dice.chance(0.15);
    const free = this.#where(
      (it) => isUnacked(it) && !it.isHeld && !this.#held.some(({ data }) => data === it.id),
    );
    const isBlocked = !this.#isPopMode && this.#held.length > 0;
    const { messages } = this.#driver.pop({ ...AT, batch: this.#dice.between(1, 4), autoAck });
    expect(messages.length > 0).toBe(free.length > 0 && !isBlocked);
    // An ordered claim replaces an expired lease.
    if (!this.#isPopMode && !isBlocked) for (const job of free) job.state = 'waiting';
    for (const { data } of messages) {
      const job = this.#jobs.get(data);
      expect(free).toContain(job);
      Object.assign(job, {
        state: autoAck ? 'completed' : 'running',
        attempts: job.attempts + 1,
        poppedUs: this.#driver.nowUs,
        isAutoAcked: autoAck,
      });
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

  /** Acks with a report, and so completes the earlier messages of the batch, whose results may still come. */
  report(): void {
    if (this.#isPopMode || this.#held.length === 0) return;
    const earlier = this.#held.splice(0, this.#dice.between(1, 2));
    const message = earlier.pop();
    const report = this.#dice.pick([
      { result: this.#dice.pick(RESULTS) },
      { resultFollows: true },
      { resultFollows: false },
    ]);
    const { hashKey } = this.#driver;
    const ack = ackCommand([{ ...message, partition: message.partitionNumber }], {
      ...AT,
      hashKey,
    });
    this.#plan({ ...ack, reports: [report] });
    for (const it of earlier) {
      const job = this.#settled(it, 'completed');
      const resultDueUs = Math.max(
        this.#driver.nowUs + WAIT_US.overtakenMin,
        job?.poppedUs + WAIT_US.lease,
      );
      if (job) Object.assign(job, { resultDueUs });
    }
    const job = this.#settled(message, 'completed');
    if (job === undefined) return;
    Object.assign(job, { result: report.result, resultDueUs: 0 });
    if (report.resultFollows)
      Object.assign(job, {
        state: 'running',
        resultDueUs: this.#driver.nowUs + WAIT_US.announced,
      });
  }

  /** Sends a result under any delivery so far. Only one that is still held, or that was acked, counts. */
  complete(): void {
    const message = this.#delivered.at(-this.#dice.between(1, 6));
    const job = this.#jobs.get(message?.data);
    // A pop-mode delivery outlasts its lease until the next claim, which this model does not follow.
    if (job === undefined || job.isAutoAcked || this.#isPopMode) return;
    const result = this.#dice.pick(RESULTS);
    this.#driver.plan({
      kind: 'changeJob',
      id: job.id,
      action: 'complete',
      leaseId: message.lease,
      result,
    });
    if (
      ['running', 'completed'].includes(job.state) &&
      [job.acked, ...this.#held].includes(message)
    )
      Object.assign(job, {
        state: 'completed',
        result: job.result ?? result,
        isEarly: job.isEarly || this.#held.includes(message),
        resultDueUs: 0,
        resultLost: false,
      });
  }

  rest(): void {
    this.#driver.wait(3);
  }

  maintain(): void {
    this.#isPushPaused = !this.#isPushPaused;
    this.#plan({ kind: 'maintenance', requests: 'push', paused: this.#isPushPaused });
  }

  cancel(): void {
    const open = this.#where((it) => isOpenState(it.state));
    if (open.length === 0) return;
    const job = this.#dice.pick(open);
    const force = this.#dice.chance(0.5);
    this.#plan({ kind: 'changeJob', id: job.id, action: 'cancel', force });
    Object.assign(job, { state: 'cancelled', resultDueUs: 0 });
    const position = this.#held.findIndex(({ data }) => data === job.id);
    if (!force || position < 0) return;
    const freed = this.#isPopMode ? this.#held.splice(position, 1) : this.#held.splice(0);
    for (const message of freed) this.#settled(message, 'retry');
  }

  replay(): void {
    const [job] = this.#where((it) => it.state === 'failed' && !it.isHeld && !it.isRemoved);
    if (job === undefined) return;
    const id = completed(readRetryFacts(this.#driver.engine.view(0), job.id)).deadLetter;
    const isRetry = this.#dice.chance(0.5);
    this.#plan({
      kind: 'replayDeadLetter',
      id,
      onlyFailedGroup: isRetry,
      job: isRetry ? job.id : undefined,
      messageId: this.#driver.mintId(),
    });
    if (!this.#isTaken(job.key)) job.state = 'waiting';
    else if (!isRetry) Object.assign(job, { state: 'waiting', key: undefined });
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
    for (const job of this.#where((it) => isUnacked(it) && (isPurge || !it.isHeld)))
      job.state = isPurge ? 'purged' : 'removed';
    this.#held = [];
    this.#driver.wait(120);
  }

  /** Seeks to the start and completes every message. Failed and skipped jobs run again. */
  rewind(): void {
    // Who keeps a key would depend on the order of the messages.
    if (this.#isTaken('k') || this.#held.length > 0) return;
    this.#plan({ kind: 'seek', ...AT, target: { kind: 'instant', atUs: 1 } });
    const seen = new Set();
    for (let count = 1; count > 0;) {
      const { messages } = this.#driver.pop({ ...AT, batch: 1, autoAck: true });
      for (const { data } of messages) seen.add(data);
      count = messages.length;
    }
    expect(this.#where((it) => seen.has(it.id) && it.state === 'cancelled')).toEqual([]);
    const runs = (it) => isUnacked(it) || it.state === 'failed' || it.state === 'removed';
    for (const job of this.#where((it) => seen.has(it.id) && runs(it)))
      Object.assign(job, { state: 'completed', attempts: job.attempts + 1, isAutoAcked: true });
  }

  #catchUp(): void {
    const { engine } = this.#driver;
    while (engine.nextDeadlineUs() <= this.#driver.nowUs)
      this.#driver.cycle(() => engine.planDue());
    for (const job of this.#where((it) => it.resultDueUs && it.resultDueUs <= this.#driver.nowUs))
      Object.assign(job, {
        state: 'completed',
        resultDueUs: 0,
        resultLost: job.state === 'running',
      });
    for (const job of this.#where((it) => it.isHeld && it.state === 'waiting' && !it.isElsewhere)) {
      if (job.needs.some(({ state }) => !isOpenState(state) && state !== 'completed'))
        job.state = 'failed';
      job.needs = job.needs.filter((it) => it.state !== 'completed' || it.resultDueUs);
      job.isHeld = job.needs.length > 0 || this.#isPushPaused;
    }
  }

  /** Returns the job, if the ack has changed it. */
  #settled(message, status: string) {
    const job = this.#jobs.get(message.data);
    if (job.state !== 'running') return undefined;
    job.state = { completed: 'completed', dlq: 'failed' }[status] ?? 'waiting';
    if (status === 'completed') job.acked = message;
    if (status === 'retry') job.attempts -= 1;
    return job;
  }

  #isTaken(key: string | undefined): boolean {
    return (
      key !== undefined &&
      this.#where((it) => it.key === key && isOpenState(it.state) && !it.isElsewhere).length > 0
    );
  }

  #where(isWanted) {
    return [...this.#jobs.values()].filter(isWanted);
  }

  #plan(command): void {
    for (let step = command; step !== undefined;) step = nextStep(step, this.#driver.plan(step));
  }
}

function isUnacked({ state, acked }): boolean {
  return isOpenState(state) && acked === undefined;
}

function textOf({ id, state, attempts, key, result, resultDueUs, resultLost }): string {
  const marks = [
    key,
    result && `result of ${result.length}`,
    resultDueUs && 'due',
    resultLost && 'lost',
  ];
  return [id, state, attempts, ...marks.filter(Boolean)].join(' ');
}

it('jobs do what the model does', () => {
  for (let i = 0; i < (isLongSuite() ? caseCount(1000) : 20); i += 1) {
    const seed = testSeed() + i;
    try {
      new Run(seed).play(100);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
});
