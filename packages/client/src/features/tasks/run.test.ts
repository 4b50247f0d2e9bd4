// Runs generated programs against a history in memory that follows the broker's rules. Workers are killed, lose
// responses and take turns.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ackOf } from '../../consume/failure.ts';
import { NODE_PLATFORM } from '../../platform/node-platform.ts';
import { WEB_PLATFORM } from '../../platform/platform.ts';
import { SUSPENDED } from '../jobs/attempt.ts';
import { definitionOf } from './definition.ts';
import { Runs } from './runs.ts';
import { StepError } from './step-error.ts';
import { event, task } from './task.ts';
import { timelineOf } from './timeline.ts';

const child = task('child');
const signal = event('signal');
const nth = (n) => (n === 0 ? signal : event(`signal ${n}`));
const turn = () => new Promise((resolve) => setImmediate(resolve));
const never = new Promise(() => {});
const BROKER_KINDS = ['event', 'child', 'timer', 'retry'];

/** The broker's side of one job. A child ends after `ms`, and fails if it `fails`. */
class MemoryJob {
  entries = [];
  clockMs = 0;
  future = [];
  readCount = 0;
  /** While it is suspended: the length of its history then, and its due time. */
  suspension;

  append(entry) {
    const { clockMs } = this;
    const due = entry.delayMs === undefined ? {} : { dueMs: clockMs + entry.delayMs };
    this.entries.push({ ...entry, ...due, clockMs, at: new Date(clockMs).toJSON() });
  }

  at(atMs, entry) {
    this.future.push({ atMs, entry });
    this.future.sort((a, b) => a.atMs - b.atMs);
  }

  exchange({ from, entries: texts, dueMs = Infinity, suspend }) {
    const unseen = this.entries.slice(from);
    const respond = (status, hasEntries) => {
      const entries = hasEntries ? structuredClone(this.entries.slice(from, from + 7)) : undefined;
      this.readCount += entries?.length ?? 0;
      return { status, length: this.entries.length, clockMs: this.clockMs, entries };
    };
    if (this.suspension) return respond('suspended', true);
    const isBehind = unseen.some(({ kind }) => !BROKER_KINDS.includes(kind));
    if (isBehind && texts.length > 0) return respond('behind', true);
    const sent = texts.map((text) => JSON.parse(text));
    for (const entry of sent) {
      if (entry.kind !== 'call') this.append(entry);
      else {
        const { id: job = `child-${this.entries.length}`, payload } = entry.job;
        const end = payload.fails
          ? { state: 'failed', error: 'RangeError [E_CHILD]: no' }
          : { state: 'completed', result: payload.ms };
        this.append({ ...entry, job });
        this.at(this.clockMs + payload.ms, { kind: 'child', job, ...end });
      }
    }
    const isDue = dueMs <= this.clockMs;
    if (isDue && sent.length === 0) this.append({ kind: 'timer' });
    const dues = this.entries.slice(from).map((it) => it.dueMs ?? Infinity);
    const untilMs = Math.min(dueMs, ...dues);
    const suspends = suspend && unseen.length === 0 && untilMs > this.clockMs;
    if (suspends) this.suspension = { length: this.entries.length, untilMs };
    const isPlain = unseen.length === 0 && !isDue && sent.every(({ kind }) => kind !== 'call');
    return respond(suspends ? 'suspended' : sent.length > 0 ? 'stored' : 'read', !isPlain);
  }

  /** Lets time pass until the job is delivered again. False if that never happens. */
  wake() {
    const { length, untilMs } = this.suspension;
    this.suspension = undefined;
    if (this.entries.length > length) return true;
    const nextMs = Math.min(untilMs, this.future[0]?.atMs ?? Infinity);
    if (nextMs === Infinity) return false;
    this.clockMs = Math.max(this.clockMs, nextMs);
    this.append(this.future[0]?.atMs === nextMs ? this.future.shift().entry : { kind: 'timer' });
    return true;
  }
}

/**
 * Delivers a job until it ends. Each request takes the next of the `faults`. `codeOf` gets the number of the worker's
 * life and what records the calls of step functions, and returns the task's code.
 */
async function play(
  job,
  codeOf,
  { faults = [], turns = [], platform = NODE_PLATFORM, input } = {},
) {
  const repeats = [];
  const pending = [...faults];
  const order = [...turns];
  let lifeCount = 0;
  const start = () => {
    const worker = { isDead: false, runs: undefined };
    const onCall = (name) => {
      const latest = job.entries.findLast((it) => it.name === name || it.kind === 'retry');
      if (!worker.isDead && latest?.kind === 'run' && latest.delayMs === undefined)
        repeats.push(name);
    };
    const options = { retries: 2, backoff: 10, run: codeOf(lifeCount++, onCall) };
    worker.runs = new Runs([definitionOf('', task('t', options))], {
      ...platform.steps,
      parse: JSON.parse,
      wallNow: () => job.clockMs,
      limits: { now: () => 0 },
      wake: (_, data) => worker.isDead || job.append({ kind: 'event', event: 'queen:wake', data }),
    });
    return worker;
  };
  const workers = [start(), start()];
  for (;;) {
    const at = order.shift() ?? 0;
    const worker = workers[at];
    const killed = Promise.withResolvers();
    const port = {
      job: { queue: 't', id: 'j', key: 'j', attempt: 1, input, hasHistory: job.entries.length > 0 },
      prepare() {},
      report: async () => {},
      async exchange(request) {
        await turn();
        const fault = pending.shift();
        if (fault === 'cancel' && !job.entries.some(({ kind }) => kind === 'cancel'))
          job.append({ kind: 'cancel', code: 'job_cancelled' });
        if (fault === 'lose' || fault === 'kill after') job.exchange(request);
        if (!fault?.startsWith('kill')) return job.exchange(request);
        worker.isDead = true;
        workers[at] = start();
        killed.resolve({ result: SUSPENDED });
        return never;
      },
    };
    const delivery = worker.runs.deliver(port).then(
      (result) => ({ result }),
      (error) => ({ error: `${error.name}: ${error.message}`, status: ackOf(error).status }),
    );
    const end = await Promise.race([delivery, killed.promise]);
    expect(repeats).toEqual([]);
    if (job.entries.at(-1)?.kind === 'blocked') return { result: 'blocked' };
    if (end.result !== SUSPENDED) return end;
    if (job.suspension && !job.wake()) return { result: 'waits for ever' };
  }
}

const ms = fc.integer({ min: 0, max: 40 });
const { program } = fc.letrec((tie) => {
  const list = fc.array(tie('program'), { minLength: 1, maxLength: 3 });
  const leaf = fc.record({
    op: fc.constantFrom('run', 'run', 'run', 'sleep', 'wait', 'call'),
    name: fc.constantFrom('a', 'b', 'c', 'a#2'),
    ms,
    failures: fc.constantFrom(0, 0, 0, 0, 1, 2, 3),
    depth: fc.nat(4),
  });
  const op = fc.constantFrom('each', 'each', 'all', 'race', 'allSettled', 'catch', 'finally');
  const branch = fc.record({ op, list });
  return {
    program: fc.oneof(
      { maxDepth: 3 },
      { weight: 1, arbitrary: leaf },
      { weight: 3, arbitrary: branch },
    ),
  };
});
const faultsOf = (...more) =>
  fc.array(fc.constantFrom(undefined, undefined, 'kill before', 'kill after', 'lose', ...more), {
    maxLength: 30,
    size: 'max',
  });
const disturbances = (...more) =>
  fc.record({ faults: faultsOf(...more), turns: fc.array(fc.nat(1), { maxLength: 20 }) });
const eventTimes = fc.array(ms, { maxLength: 3 });

function jobWith(times, eventOf = () => signal) {
  const job = new MemoryJob();
  times.forEach((atMs, data) => job.at(atMs, { kind: 'event', event: eventOf(data).name, data }));
  return job;
}

/** The code of a program. `seen` gets a list for each run, with the outcomes in the order in which the code got them. */
function codeOf(root, { seen = [], isSlow = false, world = { isHealed: false } } = {}) {
  return (_, onCall) =>
    (_input, { step }) => {
      const own = [];
      seen.push(own);
      let waitCount = 0;
      let runCount = 0;
      const leaf = ({ op, name, ms, failures }) => {
        // The name of a run may not repeat beside other steps.
        const label = op === 'run' ? `run ${name} ${(runCount += 1)}` : `${op} ${name}`;
        if (op === 'sleep') return step.sleep(label, ms);
        // These waits are inside functions, so each needs an event of its own.
        if (op === 'wait') return step.waitForEvent(label, nth(waitCount++), { timeout: ms });
        if (op === 'call')
          return step.call(label, child, { ms, fails: failures === 3 && !world.isHealed });
        return step.run(label, async ({ attempt, idempotencyKey }) => {
          onCall(decodeURIComponent(idempotencyKey.slice(2)));
          for (let i = 0; isSlow && i < ms % 4; i += 1) await turn();
          if (attempt <= failures && !world.isHealed) throw new TypeError('flaky');
          return { ms };
        });
      };
      const walk = async (node) => {
        const { op, list } = node;
        if (list === undefined) {
          const result = await leaf(node).finally(() => own.push(`${op} ${node.name}`));
          for (let i = 0; i < node.depth; i += 1) await Promise.resolve();
          own.push(result);
          return result;
        }
        if (op === 'all' || op === 'race') return Promise[op](list.map(walk));
        if (op === 'allSettled')
          return (await Promise.allSettled(list.map(walk))).map(({ status }) => status);
        const rest = () => walk({ op: 'each', list: list.slice(1) });
        if (op === 'catch') return walk(list[0]).catch(async (it) => [it.code, await rest()]);
        if (op === 'finally') return walk(list[0]).finally(rest);
        const results = [];
        for (const next of list) results.push(await walk(next));
        return results;
      };
      return walk(root);
    };
}

const check = (property, numRuns = 150, examples = []) =>
  fc.assert(property, { numRuns, examples });

test('a program that is killed and resumed gives the result of an undisturbed run', () =>
  check(
    fc.asyncProperty(
      program,
      eventTimes,
      disturbances(),
      fc.constantFrom(NODE_PLATFORM, WEB_PLATFORM),
      async (root, times, disturbed, platform) => {
        const expected = await play(jobWith(times, nth), codeOf(root));
        expect(await play(jobWith(times, nth), codeOf(root), { ...disturbed, platform })).toEqual(
          expected,
        );
      },
    ),
  ));

test('every run sees the same outcomes in the same order, whenever steps end or the job is cancelled', () =>
  check(
    fc.asyncProperty(
      program,
      eventTimes,
      disturbances('cancel'),
      async (root, times, disturbed) => {
        const [job, seen] = [jobWith(times, nth), []];
        const end = await play(job, codeOf(root, { seen, isSlow: true }), disturbed);
        fc.pre(job.entries.some(({ name }) => name));
        expect(end.result).not.toBe('waits for ever');
        expect(await play(job, codeOf(root, { seen, isSlow: true }))).toEqual(end);
        // After an abort, a replay ends as soon as it has reached its undos.
        const longest = seen.toSorted((a, b) => a.length - b.length).at(-1);
        for (const own of seen) expect(own).toEqual(longest.slice(0, own.length));
      },
    ),
  ));

test('retry() goes on at the steps that have failed, unless later ones have run', () =>
  check(
    fc.asyncProperty(program, disturbances(), async (root, disturbed) => {
      const [job, world] = [new MemoryJob(), { isHealed: false }];
      const broken = { op: 'each', list: [root, { op: 'run', name: 'z', failures: 3 }] };
      expect((await play(job, codeOf(broken, { world }), disturbed)).status).toBe('dlq');
      const { kind, final, steps } = job.entries.at(-1);
      expect(kind).toBe('failure');
      const results = () => timelineOf(job.entries).filter(({ state }) => state === 'completed');
      const before = results();
      if (final) return;
      world.isHealed = true;
      job.future = job.future.map(({ atMs, entry }) => ({
        atMs,
        entry: { ...entry, state: 'completed' },
      }));
      job.append({ kind: 'retry' });
      const end = await play(job, codeOf(broken, { world }), disturbed);
      // Another failure may have been stored behind a step that then began.
      if (end.error) expect(job.entries.at(-1).steps).not.toEqual(steps);
      expect(results()).toEqual(expect.arrayContaining(before));
    }),
  ));

const COUNT = 3;
const checked = event('signal', {
  '~standard': { version: 1, vendor: 'test', validate: async (value) => ({ value }) },
});
const nap = (step) => step.sleep('nap', 7);

/** Each takes {@link COUNT} events. `remind` is a step during which events arrive. */
const LISTENERS = {
  async 'a timeout in a loop'(_step, remind, wait) {
    for (const got = []; ; await remind()) {
      const data = await wait({ timeout: 7 });
      if (data !== undefined && got.push(data) === COUNT) return got;
    }
  },
  async 'a wait that is awaited later'(_step, remind, wait) {
    for (const got = []; ;) {
      const early = wait();
      await remind();
      await remind();
      if (got.push(await early) === COUNT) return got;
    }
  },
  async 'all() of a wait and a step'(_step, remind, wait) {
    const got = [];
    while (got.length < COUNT) got.push((await Promise.all([wait(), remind()]))[0]);
    return got;
  },
};

/** The steps of a listener. Its reminder lets 5 ms pass. */
function listening(job, listen, given = signal) {
  return () =>
    (_, { step }) => {
      let count = 0;
      const remind = () =>
        step.run(`remind ${(count += 1)}`, () => {
          job.clockMs += 5;
          while (job.future[0]?.atMs <= job.clockMs) job.append(job.future.shift().entry);
        });
      return listen(step, remind, (options) => step.waitForEvent('approval', given, options));
    };
}

const arrivals = fc
  .array(ms, { minLength: COUNT, maxLength: COUNT })
  .map((it) => it.toSorted((a, b) => a - b));

test.each(Object.keys(LISTENERS))('each event is given once and in order with %s', (form) =>
  check(
    fc.asyncProperty(
      arrivals,
      disturbances(),
      fc.constantFrom(NODE_PLATFORM, WEB_PLATFORM),
      fc.constantFrom(signal, checked),
      async (times, disturbed, platform, given) => {
        const job = jobWith(times);
        const listen = LISTENERS[form];
        // A loop that has lost an event would never end.
        const code = listening(
          job,
          (...args) => Promise.race([listen(...args), args[0].sleep('end', 500)]),
          given,
        );
        expect(await play(job, code, { ...disturbed, platform })).toEqual({ result: [0, 1, 2] });
        expect(await play(job, code)).toEqual({ result: [0, 1, 2] });
      },
    ),
    40,
  ),
);

test.each([
  ['nothing', (step, wait) => [wait(), nap(step)]],
  ['then()', (step, wait) => [wait().then((it) => it), nap(step)]],
  ['finally()', (step, wait) => [wait().finally(() => {}), nap(step)]],
  ['a function around the wait', (step, wait) => [(async () => await wait())(), nap(step)]],
  ['a function around the sleep', (step, wait) => [wait(), (async () => await nap(step))()]],
  ['all() inside it', (step, wait) => [Promise.all([wait(), Promise.resolve()]), nap(step)]],
])(
  'a second wait after a race, hidden by %s, fails the job with the cure',
  async (_name, members) => {
    for (const atMs of [10, 30]) {
      const job = jobWith([atMs]);
      const listen = async (step, remind, wait) => {
        for (let i = 0; i < 9; i += 1, await remind()) await Promise.race(members(step, wait));
      };
      expect(await play(job, listening(job, listen))).toEqual({
        status: 'dlq',
        error: expect.stringMatching(/"approval" is refused: the earlier wait "approval".*timeout/),
      });
    }
  },
);

test.each([[[0, 0]], [[10, 20]]])(
  'two open waits for one event are refused, with events at %j',
  async (times) => {
    const job = jobWith(times);
    const listen = (step, _remind, wait) => nap(step).then(() => Promise.all([wait(), wait()]));
    expect((await play(job, listening(job, listen))).error).toContain(
      'Parallel branches need an event each',
    );
  },
);

const old = (name, more = {}) => ({ kind: 'run', name, ...more });

test('the repeated names and the lost waits that release 0.7.0 has stored go on', async () => {
  const job = new MemoryJob();
  const entries = [
    ...[1, 2].map((n) => old(n === 1 ? 'n' : `n#${n}`, { result: n })),
    { kind: 'wait', name: 'w', event: 'signal' },
    old('quick'),
    { kind: 'event', event: 'signal', data: 'yes' },
    old('w', { of: 'wait', event: 'signal', givenUp: true }),
    { kind: 'wait', name: 'w#2', event: 'signal' },
  ];
  for (const entry of entries) job.append(entry);
  const code =
    () =>
    async (_, { step }) => {
      const numbers = await Promise.all([1, 2, 3].map((n) => step.run('n', () => n)));
      await Promise.race([step.waitForEvent('w', signal), step.run('quick', () => {})]);
      return [...numbers, await step.waitForEvent('w', signal)];
    };
  expect(await play(job, code)).toEqual({ result: [1, 2, 3, 'yes'] });
});

test('a job whose refund release 0.7.0 has stored before a failure does not go on', async () => {
  const job = new MemoryJob();
  for (const entry of [old('charge'), old('refund'), { kind: 'retry' }]) job.append(entry);
  const code =
    () =>
    (_, { step }) =>
      step.run('charge', () => 0).then(() => step.run('ship', () => 0));
  expect(await play(job, code)).toEqual({ result: 'blocked' });
});

test('the children of a fan-out run side by side', async () => {
  const job = new MemoryJob();
  const code =
    () =>
    (_, { step }) =>
      Promise.all(
        [1, 2, 3].map((n) =>
          step.run(`a ${n}`, () => n).then(() => step.call(`c ${n}`, child, { ms: 10 })),
        ),
      );
  await play(job, code);
  expect(job.clockMs).toBe(10);
});

test('a wait is refused after all() has dropped an event', async () => {
  const job = jobWith([0]);
  const listen = async (step, _remind, wait) => {
    await Promise.all([wait(), step.call('no', child, { ms: 5, fails: true })]).catch(() => {});
    return wait();
  };
  expect((await play(job, listening(job, listen))).error).toContain('the earlier wait');
});

test.each([0, 1, 300])(
  'outside Node, a step inside a step is refused after %d awaits',
  async (count) => {
    const code =
      () =>
      (_, { step }) =>
        step.run('outer', async () => {
          for (let i = 0; i < count; i += 1) await Promise.resolve();
          return step.run('inner', () => 1);
        });
    const { error } = await play(new MemoryJob(), code, { platform: WEB_PLATFORM });
    expect(error).toContain('it is inside another step');
  },
);

test('a parallel branch may wait again if a step follows its wait', async () => {
  const job = jobWith([3, 40, 80]);
  const listen = async (step, _remind, wait) => {
    const branch = async () => {
      const data = await wait();
      return step.run(`note ${data}`, () => data);
    };
    const got = [];
    while (got.length < COUNT)
      got.push(
        (
          await Promise.all([
            branch(),
            step.run(`other ${got.length}`, () => 0).then(() => nap(step)),
          ])
        )[0],
      );
    return got;
  };
  expect(await play(job, listening(job, listen))).toEqual({ result: [0, 1, 2] });
});

test('a branch that only listens goes on beside other steps', async () => {
  const job = jobWith([3, 12, 30]);
  const listen = async (step, remind, wait) => {
    const got = [];
    void (async () => {
      for (;;) got.push(await wait());
    })();
    for (let i = 0; i < 4; i += 1) await remind().then(() => nap(step));
    return got;
  };
  expect(await play(job, listening(job, listen))).toEqual({ result: [0, 1, 2] });
});

const STEPS = ['run 1', 'run 2', 'run 3', 'run 4', 'sleep 1', 'sleep 2', 'call 1'];

/** Code that undoes what it has done when it is cancelled. `versions` has its steps in each life of a worker. */
function saga(versions) {
  return (life, onCall) =>
    async (_input, { step }) => {
      const done = [];
      try {
        for (const name of versions[Math.min(life, versions.length - 1)]) {
          if (name.startsWith('sleep')) await step.sleep(name, 5);
          else if (name.startsWith('call')) await step.call(name, child, { ms: 5 });
          else done.push(await step.run(name, () => onCall(name) ?? name));
        }
        return done;
      } catch (error) {
        expect(error).toBeInstanceOf(StepError);
        expect(error.code).toBe('job_cancelled');
        for (const name of done) await step.run(`undo ${name}`, () => onCall(`undo ${name}`));
        await step.sleep('grace', 5);
        throw error;
      }
    };
}

const completedRuns = (job) =>
  timelineOf(job.entries)
    .filter(({ kind, state }) => kind === 'run' && state === 'completed')
    .map(({ name }) => name);

test('deploys that add, remove and move steps repeat none', () =>
  check(
    fc.asyncProperty(
      fc.array(fc.shuffledSubarray(STEPS), { minLength: 2, maxLength: 6 }),
      disturbances(),
      async (versions, disturbed) => {
        const job = new MemoryJob();
        const { result } = await play(job, saga(versions), disturbed);
        const runsOf = (steps) => steps.filter((name) => name.startsWith('run'));
        expect(versions.map(runsOf)).toContainEqual(result);
        expect(completedRuns(job)).toEqual(expect.arrayContaining(result));
      },
    ),
  ));

test('after a cancellation no new step runs, and each that has completed is undone', () =>
  check(
    fc.asyncProperty(
      fc.shuffledSubarray(STEPS),
      disturbances('cancel'),
      async (steps, disturbed) => {
        const job = new MemoryJob();
        const { result, error } = await play(job, saga([steps]), disturbed);
        const runs = completedRuns(job);
        const forward = runs.filter((name) => name.startsWith('run'));
        const undone = result === undefined ? forward.map((name) => `undo ${name}`) : [];
        expect([error, runs]).toEqual([undefined, [...forward, ...undone]]);
        const at = job.entries.findIndex(({ kind }) => kind === 'cancel');
        const later = job.entries
          .slice(at)
          .filter((it) => STEPS.includes(it.name) && !it.cancelled);
        if (at >= 0) expect(later.map(({ kind }) => kind)).toBeOneOf([[], ['run']]);
      },
    ),
  ));

test('a step that a deploy has added does not keep a cancelled job from undoing later ones', async () => {
  const job = new MemoryJob();
  const old = ['run 1', 'sleep 1'];
  const faults = [undefined, 'kill after'];
  job.at(1, { kind: 'cancel', code: 'job_cancelled' });
  await play(job, saga([old, old, ['run 2', 'run 3', ...old]]), { faults });
  expect(completedRuns(job)).toContain('undo run 1');
});

test('a cancellation that only the loser of a race has got still reaches the code', async () => {
  const job = new MemoryJob();
  const code =
    () =>
    async (_, { step }) => {
      await Promise.race([step.sleep('long', 1000), step.run('quick', () => 1)]);
      await step.run('running', () => job.append({ kind: 'cancel', code: 'job_cancelled' }));
      return (seen = await step.run('next', () => 'ran').catch(({ code }) => code));
    };
  let seen;
  expect(await play(job, code)).toEqual({ result: undefined });
  expect(seen).toBe('job_cancelled');
});

test.each([
  ['wait', (step) => step.waitForEvent('early', signal)],
  ['sleep', (step) => step.sleep('early', 1000)],
])('a cancelled %s that the code awaits later lets it compensate', async (_kind, begin) => {
  const job = new MemoryJob();
  const code =
    () =>
    async (_, { step }) => {
      const early = begin(step);
      await step.run('charge', () => job.append({ kind: 'cancel', code: 'job_cancelled' }));
      try {
        await early;
      } finally {
        await step.run('refund', () => {});
      }
    };
  expect(await play(job, code)).toEqual({ result: undefined });
  expect(completedRuns(job)).toEqual(['charge', 'refund']);
});

test('a worker that has kept its run reads each entry once', async () => {
  const job = new MemoryJob();
  const code =
    () =>
    async (_, { step }) => {
      for (let i = 1; i <= 500; i += 1)
        await (i % 10 ? step.run('r', () => i) : step.sleep('s', 1));
    };
  await play(job, code, { turns: Array.from({ length: 50 }, (_, i) => i % 2) });
  expect(job.entries).toHaveLength(550);
  expect(job.readCount).toBeLessThanOrEqual(2 * 550);
});

test('a run that is too large to keep is replayed', async () => {
  const code =
    (length, starts) =>
    () =>
    async (_, { step }) => {
      starts.push(length);
      await step.run('large', () => 'x'.repeat(length));
      await step.sleep('s', 1);
    };
  const starts = [];
  // The input leaves 1 MiB of the 64 MiB that a worker keeps. It is copied less often than a result.
  const input = 'x'.repeat(63 * 2 ** 20);
  for (const length of [1, 2 ** 21]) await play(new MemoryJob(), code(length, starts), { input });
  expect(starts).toEqual([1, 2 ** 21, 2 ** 21]);
});
