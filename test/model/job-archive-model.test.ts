// The archive and the effects of plain jobs change nothing that a caller sees. Two engines get the same commands: one
// archives tiny pages at once, and the other keeps whole records in memory, since each of its jobs has a key.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import {
  completed,
  countJobsIn,
  findEntity,
  Jobs,
  readDependencies,
  readHistories,
  readJob,
  readJobPage,
  readRetryFacts,
} from '@queen-ts/engine';
import {
  ackCommand,
  checkTotals,
  dump,
  EngineDriver,
  jobsCommand,
  liveRanges,
  restoredFrom,
} from '@queen-ts/engine/testing';
import { DEFAULT_TENANT, JOB_STATES, nextStep } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { callCommand } from '../simulation/flows/call-command.ts';
import { Dice } from '../simulation/world/dice.ts';
import { forEachSeed } from '../support/seeds.ts';

const QUEUES = ['q', 'r'];
const PARTITIONS = ['ann', 'anna', 'bob'];

/** No `keep` or `ttl` ends within two seconds of a step. */
const STEP_US = 7e6;
const LIFETIMES = [10, 80, 3000, 700_003];

/** A record is checked again after an eighth of its age. This many steps allow for an age of seven rests. */
const WAITS_MAX = 500;

const RESULTS = [undefined, (id) => `"<${id}>"`, (id) => `"<${id}>${'x'.repeat(200)}"`];

/** Runs the steps of one seed, and notes what a caller sees. */
class Twin {
  readonly seen = [];
  /** The step and id of each cancelled job that has outlasted its time, and that no other job needs. */
  readonly overdue = new Set();
  /** The ids of the jobs that another job has needed. */
  readonly #needed = new Set();
  readonly #dice: Dice;
  readonly #driver: EngineDriver;
  readonly #archives: boolean;
  readonly #ids = [];

  constructor(seed: number, archives: boolean) {
    const pages = { jobsMax: 1 + (seed % 5), waitUs: (seed % 2) * 3 * STEP_US };
    this.#dice = new Dice(seed, 1);
    this.#archives = archives;
    this.#driver = new EngineDriver({
      stepRowsMax: this.#dice.pick([1, 1000]),
      jobPages: archives ? pages : { jobsMax: Infinity, waitUs: Infinity },
    });
    this.#driver.checksRows = false;
  }

  /** Yields what `#look` returns after each step. If it is resumed with `true`, it waits and looks again. */
  *play(steps: number) {
    const driver = this.#driver;
    const weights = {
      submit: 8,
      work: 14,
      cancel: 2,
      retry: 2,
      remove: 1,
      erase: 0.5,
      move: 1,
      rest: 0.3,
    };
    for (let i = 0; i < steps; i += 1) {
      const step = this.#dice.weighted(Object.entries(weights));
      this.seen.push(`step ${i}: ${step}`);
      this[step]();
      this.#pass(0);
      this.#pass(1);
      const { length } = this.seen;
      while (yield this.#look()) {
        this.seen.length = length;
        this.#pass(1);
      }
      checkTotals(driver.replica, driver.nowUs);
      if (i % 20 === 0) expect(dump(restoredFrom(driver))).toEqual(dump(driver.replica));
    }
    expect(dump(driver.engine)).toEqual(dump(driver.replica));
    const { archive, rows, side, bytesByTenant, loggedBytes } = driver.replica.state.feature(Jobs);
    expect(archive.lastNumber > 0).toBe(this.#archives);
    for (const queue of QUEUES) this.#plan({ kind: 'deleteQueue', queue });
    for (let i = 0; i < 4; i += 1) this.#pass(120_000);
    const tables = [
      rows,
      side,
      archive.pages,
      archive.filters,
      archive.hashes.table,
      archive.bySerial,
    ];
    expect(tables.map(({ count }) => count)).toEqual([0, 0, 0, 0, 0, 0]);
    expect([bytesByTenant.size, loggedBytes.size]).toEqual([0, 0]);
  }

  submit(): void {
    const items = Array.from({ length: this.#dice.between(1, 3) }, () => this.#item());
    this.#note(this.#plan(jobsCommand(items, this.#driver.mintId(items.length))));
  }

  work(): void {
    const [dice, driver] = [this.#dice, this.#driver];
    const at = { queue: dice.pick(QUEUES), group: 'g' };
    const autoAck = dice.chance(0.1);
    const { messages } = driver.pop({ ...at, partition: dice.pick(PARTITIONS), batch: 3, autoAck });
    this.seen.push(messages.map(({ data, isJob, step }) => [data, isJob, step]));
    for (const message of autoAck ? [] : messages) {
      const id = message.data;
      if (dice.chance(0.1)) {
        const children = [1, 2].map(() => ({ ...this.#item(), dependsOn: [] }));
        const from =
          driver.engine.state.feature(Jobs).find(DEFAULT_TENANT, id)?.history?.length ?? 0;
        const call = callCommand(jobsCommand(children, driver.mintId(2)), {
          id,
          leaseId: message.lease,
          from,
        });
        if (this.#note(this.#plan(call))) return;
      }
      const status = dice.chance(0.2) ? 'dlq' : 'completed';
      const item = { ...message, partition: message.partitionNumber, status };
      const result = dice.pick([0, 1, 2]);
      const reports = [{ result: RESULTS[result]?.(id), resultFollows: false }];
      this.#plan({ ...ackCommand([item], { ...at, hashKey: driver.hashKey }), reports });
    }
  }

  cancel(): void {
    this.#note(this.#plan({ kind: 'changeJob', id: this.#someId(), action: 'cancel' }));
  }

  retry(): void {
    const failed = this.#list({ state: 'failed' });
    const id = failed.length > 0 ? this.#dice.pick(failed) : 'none';
    this.#note(this.#plan({ kind: 'retryJob', id, dependents: this.#dice.chance(0.5) }));
  }

  remove(): void {
    const { queue, state, partition, partitionPrefix } = this.#filter();
    const olderThanUs = this.#dice.pick([0, 2.5 * STEP_US]);
    const finished = JOB_STATES.indexOf(state) > 1 ? state : undefined;
    const command = {
      queue: queue ?? 'q',
      state: finished,
      partition,
      partitionPrefix,
      olderThanUs,
    };
    // A job is kept if its turn comes before that of the failed job that needs it, and the order of turns differs.
    this.#forgets(() => {
      for (let total = 0; ;) {
        const { removed, kept } = this.#plan({ kind: 'removeJobs', ...command });
        total += removed;
        if (!removed || !kept) return void this.seen.push([total, kept]);
      }
    });
  }

  erase(): void {
    const partition = this.#dice.pick(PARTITIONS);
    const parts = completed(findEntity(this.#view, partition, { limit: 10 }));
    this.seen.push(parts.map(({ queue }) => queue).toSorted());
    this.#forgets(() => {
      for (const { queue, counts } of parts.toSorted((a, b) => a.queue.localeCompare(b.queue)))
        this.#plan({ kind: 'erase', queue, partition, counts, inLanes: [], inTraces: [] });
    });
  }

  move(): void {
    const queue = this.#dice.pick(QUEUES);
    this.#plan(
      this.#dice.pick([
        { kind: 'seek', queue, group: 'g', target: { kind: 'end' } },
        { kind: 'seek', queue, group: 'g', target: { kind: 'instant', atUs: 1 } },
        { kind: 'purgeQueue', queue },
        { kind: 'deleteQueue', queue },
      ]),
    );
  }

  /** Long enough for a page to be written again. */
  rest(): void {
    this.#pass(520);
  }

  get #view() {
    return this.#driver.replica.view(this.#driver.nowUs);
  }

  #item() {
    const dice = this.#dice;
    const id = dice.chance(0.1) ? this.#someId() : `j${this.#ids.length}`;
    const item = {
      id,
      payload: id,
      queue: dice.pick(QUEUES),
      partition: dice.pick(PARTITIONS),
      group: dice.pick(['g', 'g', null]),
      key: this.#archives ? undefined : `k${this.#ids.length}`,
      transactionId: dice.chance(0.2) ? dice.pick(['s', 't']) : undefined,
      dependsOn: dice.chance(0.15) ? [this.#someId()] : [],
      keepSeconds: dice.pick(LIFETIMES),
      ttlSeconds: dice.pick(LIFETIMES.slice(1)),
    };
    this.#ids.push(id);
    return item;
  }

  #someId(): string {
    return this.#ids.at(-this.#dice.between(1, 25)) ?? 'none';
  }

  #filter() {
    const dice = this.#dice;
    return {
      queue: dice.chance(0.5) ? dice.pick(QUEUES) : undefined,
      state: dice.chance(0.4) ? dice.pick(JOB_STATES) : undefined,
      ...dice.pick([{}, {}, { partition: dice.pick(PARTITIONS) }, { partitionPrefix: 'ann' }]),
    };
  }

  /** The ids of a whole list, read in small pages. */
  #list(filter): string[] {
    const ids = [];
    for (let before = 2 ** 53; before !== undefined;) {
      const page = completed(readJobPage(this.#view, { ...filter, limit: 4, before }));
      ids.push(...page.jobs.map(({ job }) => job.id));
      before = page.next;
    }
    return ids;
  }

  /** Returns the ids of the jobs that have outlasted their time because another job needed them, and now none does. */
  #look(): string {
    const released = [];
    const filter = this.#filter();
    this.seen.push(this.#list(filter), completed(countJobsIn(this.#view, filter)));
    const all = this.#list({}).map((id) => ({
      ...completed(readJob(this.#view, id, true)),
      deadLetter: completed(readRetryFacts(this.#view, id)).deadLetter,
    }));
    const mayRun = all.filter(({ job, deadLetter }) => job.finishedUs === 0 || deadLetter);
    for (const { job, deadLetter, message, ...view } of all) {
      const { id, state, attempts, step, result, error } = job;
      const seconds = state === 'completed' ? job.keepSeconds : job.ttlSeconds;
      // A parent may call a child again that has not completed.
      const parent = all.find((it) => it.job.serial === job.parent);
      // A job that has failed with a dependency may be retried, and then reads the results of the completed ones.
      const readers = state === 'completed' ? all.filter(({ failedWith }) => failedWith) : [];
      const isNeeded =
        [...mayRun, ...readers].some(({ dependsOn }) => dependsOn?.includes(id)) ||
        (state !== 'completed' &&
          (mayRun.includes(parent) || (parent?.job.state === 'failed' && parent.job.parent > 0)));
      const isPast = job.finishedUs > 0 && job.updatedUs + seconds * 1e6 < this.#driver.nowUs;
      if (isNeeded) this.#needed.add(id);
      else if (isPast && state === 'cancelled')
        this.overdue.add(`${this.seen.findLast((it) => String(it).startsWith('step'))} ${id}`);
      else if (isPast && this.#needed.has(id)) released.push(id);
      const texts = [result, error, message?.payload].map((it) => it && Buffer.from(it).toString());
      const shown = {
        ...view,
        id,
        state,
        attempts,
        step,
        texts,
        isDead: !deadLetter,
      };
      this.seen.push(JSON.stringify(shown), this.#resultsOf(id));
      if (step > 0) this.seen.push(this.#list({ parent: id }), this.#historyOf(id));
    }
    return released.join();
  }

  #historyOf(id: string): string[] {
    const [page] = completed(readHistories(this.#view, [{ id, from: 0 }]));
    return page.entries.map(({ json }) => Buffer.from(json).toString());
  }

  #resultsOf(id: string) {
    try {
      return completed(readDependencies(this.#view, id, 0)).jobs.map(({ result }) =>
        result?.join(),
      );
    } catch (error) {
      if (error.code !== 'job_not_found') throw error;
      return error.message;
    }
  }

  /** The results that `remove` takes from the callers are in no part of the log that a backup would keep. */
  #forgets(remove: () => void): void {
    const withResult = () =>
      this.#list({}).filter((id) => completed(readJob(this.#view, id)).job.result);
    const before = withResult();
    remove();
    const { entries, replica } = this.#driver;
    const kept = Buffer.concat(
      entries.flatMap((entry) =>
        liveRanges(replica.state, entry).map((it) =>
          entry.payload.subarray(it.from, it.toExclusive),
        ),
      ),
    );
    const left = new Set(withResult());
    const isOnlyUse = (id: string) => this.#ids.indexOf(id) === this.#ids.lastIndexOf(id);
    // A parent has the results of its children in its own history.
    const copies = this.#list({})
      .flatMap((id) => this.#historyOf(id))
      .join();
    const isGone = (id: string) => !left.has(id) && !copies.includes(`<${id}>`);
    for (const id of before.filter((it) => isGone(it) && isOnlyUse(it)))
      expect(kept.includes(`<${id}>`), id).toBe(false);
  }

  /** Goes to the next step's time, and does the background work there. */
  #pass(steps: number): void {
    const driver = this.#driver;
    if (steps > 0) driver.nowUs = (Math.floor(driver.nowUs / STEP_US) + steps) * STEP_US;
    while (driver.engine.nextDeadlineUs() <= driver.nowUs)
      driver.cycle(() => driver.engine.planDue());
  }

  /** Returns whether the command was accepted. */
  #note(outcome): boolean {
    // A message id and a write have the log time, which the archive's own entries advance.
    const written = outcome.written && { ...outcome.written, clockMs: undefined };
    this.seen.push({ ...outcome, idBase: undefined, written });
    return outcome.kind !== 'refused';
  }

  #plan(command) {
    let outcome;
    for (let step = command; step !== undefined; step = nextStep(step, outcome))
      outcome = this.#driver.plan(step);
    return outcome;
  }
}

/** A record that was needed when it was due goes at a later check, whose time depends on where the record is. */
function playInStep(twins: readonly Twin[]): void {
  const plays = twins.map((it) => it.play(100));
  for (let waits = 0; ;) {
    const [one, other] = plays.map((it) => it.next(waits > 0));
    if (one.done) return;
    waits = one.value === other.value ? 0 : waits + 1;
    expect(waits, `the expiry of ${JSON.stringify([one, other])}`).toBeLessThan(WAITS_MAX);
  }
}

it('a caller sees the same jobs with and without the archive', () => {
  forEachSeed(isLongSuite() ? caseCount(300) : 6, (seed) => {
    const [archiving, plain] = [true, false].map((it) => new Twin(seed, it));
    playInStep([archiving, plain]);
    const at = plain.seen.findIndex(
      (it, n) => JSON.stringify(it) !== JSON.stringify(archiving.seen[n]),
    );
    const step = plain.seen.slice(0, at).findLast((it) => String(it).startsWith('step'));
    // A cancelled record in memory stays until its groups have passed its message, and the archive leaves that to a tombstone.
    const late = plain.overdue.symmetricDifference(archiving.overdue);
    if (at >= 0 && [...late].some((it) => it.startsWith(`${step} `))) return 'abandoned';
    expect(archiving.seen[at], step).toEqual(plain.seen[at]);
    return 'compared';
  });
});
