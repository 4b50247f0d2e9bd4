// A schedule against a naive model, which predicts each message and job while the definition changes.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { completed, readJobCounts } from '@queen-ts/engine';
import { dump, EngineDriver, pushCommand, restoredFrom } from '@queen-ts/engine/testing';
import { SEALING } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const PERIOD_SECONDS = 10;
const NONE = new Uint8Array(0);
const FIXED = {
  cron: '',
  timezone: '',
  everyMs: PERIOD_SECONDS * 1000,
  missed: 'all',
  queue: 'q',
  partition: 'p',
  headers: NONE,
  fingerprint: NONE,
  producerSub: undefined,
} as const;

function play(seed: number): void {
  const dice = new Dice(seed, 1);
  const driver = new EngineDriver();
  const { engine } = driver;
  /** The runs that no worker has taken. */
  let pending: { data: number; isJob: boolean; priority: number; dueMs: number }[] = [];
  let wanted: { data: number; isJob: boolean; skips: boolean; priority: number } | undefined;
  let [isPaused, knowsLastRun, done] = [false, false, 0];
  const act = (op) => driver.plan({ kind: 'schedule', op, name: 's' });
  let nextMs = 0;
  const nowMs = () => Math.floor(driver.nowUs / 1000);
  const addRun = (dueMs: number) => {
    pending.push({ ...wanted!, dueMs });
    knowsLastRun = wanted!.skips;
  };
  const steps = {
    put() {
      const isNew = wanted === undefined;
      wanted = {
        data: dice.between(1, 3),
        isJob: dice.chance(0.6),
        skips: dice.chance(0.3),
        priority: dice.pick([0, 0, 3, 7]),
      };
      knowsLastRun &&= wanted.skips;
      const definition = {
        ...FIXED,
        priority: wanted.priority || undefined,
        payload: Buffer.from(String(wanted.data)),
        ...(wanted.isJob && { submitsJob: true as const }),
        ...(wanted.skips && { skipIfUnfinished: true as const }),
      };
      driver.plan({ kind: 'schedule', op: 'put', name: 's', definition, sealing: SEALING.WAIVED });
      if (isNew) nextMs = nowMs() + FIXED.everyMs;
    },
    pass() {
      driver.wait(PERIOD_SECONDS);
      while (engine.nextDeadlineUs() <= driver.nowUs) driver.cycle(() => engine.planDue());
      if (wanted && !isPaused && !(knowsLastRun && pending.length > 0)) addRun(nextMs);
      nextMs += FIXED.everyMs;
    },
    run() {
      const outcome = act('run');
      if (wanted === undefined) return;
      expect('jobId' in outcome && outcome.jobId !== undefined).toBe(wanted.isJob);
      addRun(nowMs());
    },
    pause() {
      isPaused = wanted !== undefined && !isPaused;
      act(isPaused ? 'pause' : 'resume');
    },
    delete() {
      act('delete');
      [wanted, isPaused, knowsLastRun] = [undefined, false, false];
    },
    work() {
      // The partition has the highest priority of its runs, so it goes before another only if one of them is above 5.
      const rival = pushCommand([{ queue: 'q', partition: 'rival', data: 0 }], {
        idBase: driver.mintId(),
        hashKey: driver.hashKey,
      });
      driver.plan({ ...rival, priorities: Uint8Array.of(5) });
      const pop = () => driver.pop({ queue: 'q', group: 'g', batch: 1000, autoAck: true }).messages;
      const runs = pending.map(({ data, dueMs }) => ({
        data,
        headers: { 'scheduled-for': new Date(dueMs).toISOString() },
      }));
      const isUrgent = pending.some(({ priority }) => priority > 5);
      expect([pop(), pop()], `seed ${seed}`).toMatchObject(
        isUrgent ? [runs, [{ data: 0 }]] : [[{ data: 0 }], runs],
      );
      done += pending.filter(({ isJob }) => isJob).length;
      pending = [];
    },
  };
  const weights = { put: 3, pass: 8, run: 2, pause: 1, delete: 0.5, work: 3 };
  for (let i = 0; i < 60; i += 1) {
    const step = dice.weighted(Object.entries(weights));
    steps[step]();
    const counts = completed(readJobCounts(driver.replica.view(0), undefined));
    const waiting = pending.filter(({ isJob }) => isJob).length;
    expect(counts, `seed ${seed}, step ${i}: ${step}`).toMatchObject({ waiting, completed: done });
  }
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.replica));
}

it('a schedule does what the model does', () => {
  for (let i = 0; i < (isLongSuite() ? caseCount(300) : 20); i += 1) play(testSeed() + i);
});
