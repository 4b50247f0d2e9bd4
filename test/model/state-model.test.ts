// Random use of a lock and of timers, alone and in guarded transactions, against two plain maps. The driver
// also compares leader and replica after every entry.

import { encodeUtf8, randomBelow, SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { EngineDriver } from '@queen-ts/engine/testing';
import { DEFAULT_TENANT, LOCKS_NAMESPACE, parseTransaction } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { AWKWARD_KEYS } from '../support/awkward-texts.ts';
import { testSeed } from '../support/seeds.ts';

const STEPS = 300;
const PERMITS = 2;

/** The model's time moves in ticks, and its deadlines lie between them, so the time that entries take never matters. */
const TICK_SECONDS = 100;
const secondsOf = (ticks: number): number => (ticks + 0.5) * TICK_SECONDS;

class Run {
  readonly driver = new EngineDriver();
  readonly below: (bound: number) => number;
  tick = 0;
  /** By timer key. */
  readonly timers = new Map<string, { value: number; tick: number }>();
  /** By slot. */
  readonly permits = new Map<number, { token: number; tick: number }>();
  /** Every permit ever granted: former holders go on using theirs. */
  readonly granted = [{ slot: 0, token: 1e9 }];
  lastToken = 0;
  lastValue = 0;

  constructor(seed: number) {
    const rng = new SeededRng(seed);
    this.below = (bound) => randomBelow(rng, bound);
    this.driver.configure('q', { dedupWindowSeconds: 0 });
  }

  /** One of the last few permits, and whether it is still valid. */
  somePermit() {
    const permit = this.granted.at(-1 - this.below(3)) ?? this.granted[0];
    return { ...permit, isHeld: this.permits.get(permit.slot)?.token === permit.token };
  }

  lock(op, slot: number | undefined) {
    const ticks = this.below(3);
    const ops = [{ name: 'l', ttlSeconds: secondsOf(ticks), ...op }];
    const [{ verdict, holders }] = this.driver.plan({ kind: 'locks', ops }).results;
    expect(verdict).toBe(slot === undefined ? 'refused' : 'done');
    if (slot === undefined) return;
    this.permits.delete(slot);
    if (op.op === 'release') return;
    const [{ token }] = holders;
    expect([holders[0].slot, token > this.lastToken]).toEqual([slot, true]);
    this.lastToken = token;
    this.permits.set(slot, { token, tick: this.tick + ticks });
    this.granted.push({ slot, token });
  }

  acquire() {
    const free = Array.from({ length: PERMITS }, (_, slot) => slot).find(
      (slot) => !this.permits.has(slot),
    );
    this.lock({ op: 'acquire', limit: PERMITS }, free);
  }

  settle() {
    const { slot, token, isHeld } = this.somePermit();
    this.lock(
      { op: this.below(2) === 0 ? 'renew' : 'release', slot, token },
      isHeld ? slot : undefined,
    );
  }

  /** A push, and a schedule or a cancel, under a guard or without one. */
  transact() {
    const { driver } = this;
    const [timerKey, ticks, isCancel] = [
      AWKWARD_KEYS[this.below(4)]!,
      this.below(3),
      this.below(4) === 0,
    ];
    const [pushed, value] = [++this.lastValue, ++this.lastValue];
    const schedule = {
      op: 'schedule',
      delayMs: secondsOf(ticks) * 1000,
      txn: 't',
      payload: btoa(String(value)),
    };
    const permit = this.below(2) === 0 ? this.somePermit() : undefined;
    const guard = permit && {
      op: 'check',
      ns: LOCKS_NAMESPACE,
      key: `l#${permit.slot}`,
      expect: permit.token,
      required: true,
    };
    const body = {
      operations: [{ type: 'push', queue: 'q', payload: pushed }],
      timers: [{ queue: 'q', timerKey, ...(isCancel ? { op: 'cancel' } : schedule) }],
      kv: guard && [guard],
    };
    const { command } = parseTransaction(encodeUtf8(JSON.stringify(body)), {
      hashKey: driver.hashKey,
      mintIds: (count) => driver.mintId(count),
      producerSub: null,
      tenant: DEFAULT_TENANT,
    });
    const commits = permit?.isHeld ?? true;
    expect(driver.plan(command).kind).toBe(commits ? 'transaction' : 'rolledBack');
    this.expectMessages(commits ? [pushed] : []);
    if (commits && isCancel) this.timers.delete(timerKey);
    if (commits && !isCancel) this.timers.set(timerKey, { value, tick: this.tick + ticks });
  }

  wait() {
    const { driver } = this;
    driver.wait(TICK_SECONDS);
    this.tick += 1;
    // Expired permits must be void also while their rows are still there, which they are until the first sweep.
    for (const [slot, { tick }] of this.permits) if (tick < this.tick) this.permits.delete(slot);
    if (this.below(2) === 0) this.settle();
    driver.cycle(() => driver.engine.planDue());
    const due = [...this.timers].filter(([, { tick }]) => tick < this.tick);
    for (const [key] of due) this.timers.delete(key);
    this.expectMessages(due.map(([, { value }]) => value));
  }

  expectMessages(values: number[]) {
    const { messages } = this.driver.pop({ queue: 'q', batch: 100, autoAck: true });
    expect(messages.map(({ data }) => data).toSorted((a, b) => a - b)).toEqual(
      values.toSorted((a, b) => a - b),
    );
  }
}

const SEEDS = [1, ...Array.from({ length: caseCount(10) }, (_, i) => testSeed() + i)];

test.each(SEEDS)('locks and timers follow their model (seed %i)', (seed) => {
  const run = new Run(seed);
  const steps = ['acquire', 'settle', 'transact', 'transact', 'wait'] as const;
  for (let i = 0; i < STEPS; i += 1) run[steps[run.below(steps.length)]]();
  for (let i = 0; i < 3; i += 1) run.wait();
  expect(run.driver.engine.nextDeadlineUs()).toBeGreaterThan(run.driver.nowUs);
  expect(run.granted.length).toBeGreaterThan(10);
});
