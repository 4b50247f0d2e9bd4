// A schedule against a naive model, which predicts each message and job while the definition changes.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { completed, readJobCounts } from '@queen-ts/engine';
import { dump, EngineDriver, restoredFrom } from '@queen-ts/engine/testing';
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
  let pending: { data: number; isJob: boolean }[] = [];
  let wanted: { data: number; isJob: boolean; skips: boolean } | undefined;
  let [isPaused, knowsLastRun, done] = [false, false, 0];
  const act = (op) => driver.plan({ kind: 'schedule', op, name: 's' });
  const addRun = () => {
    pending.push({ data: wanted!.data, isJob: wanted!.isJob });
    knowsLastRun = wanted!.skips;
  };
  const steps = {
    put() {
      wanted = { data: dice.between(1, 3), isJob: dice.chance(0.6), skips: dice.chance(0.3) };
      knowsLastRun &&= wanted.skips;
      const definition = {
        ...FIXED,
        payload: Buffer.from(String(wanted.data)),
        ...(wanted.isJob && { submitsJob: true as const }),
        ...(wanted.skips && { skipIfUnfinished: true as const }),
      };
      driver.plan({ kind: 'schedule', op: 'put', name: 's', definition, sealing: SEALING.WAIVED });
    },
    pass() {
      driver.wait(PERIOD_SECONDS);
      while (engine.nextDeadlineUs() <= driver.nowUs) driver.cycle(() => engine.planDue());
      if (wanted && !isPaused && !(knowsLastRun && pending.length > 0)) addRun();
    },
    run() {
      const outcome = act('run');
      if (wanted === undefined) return;
      expect('jobId' in outcome && outcome.jobId !== undefined).toBe(wanted.isJob);
      addRun();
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
      const { messages } = driver.pop({ queue: 'q', group: 'g', batch: 1000, autoAck: true });
      expect(messages.map(({ data }) => data)).toEqual(pending.map(({ data }) => data));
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
