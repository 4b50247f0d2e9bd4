// Random pushes, changes and failovers on a pool. Its workers wait as parked pops do: after an empty pop, a worker pops
// again only when the engine signals its queue. The model keeps the open deliveries, and a token bucket for each key.

import { caseCount } from '@queen-ts/base/testing';
import {
  EngineDriver,
  dump,
  restoredFrom,
  setMode,
  settle,
  withManualPasses,
} from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const QUEUES = ['q', 'r', 's'];
const KEYS = ['a', 'b', 'c', 'd'];
const LEASE_US = 1_000_000;
const SEEDS = Array.from({ length: caseCount(20) }, (_, i) => testSeed(1) + i);

const keyOf = ({ partition }) => partition.split('/')[0];

class PoolRun {
  readonly driver: EngineDriver;
  readonly dice: Dice;
  readonly workers;
  /** The ids of the messages that nobody has completed. */
  readonly open = new Set<string>();
  /** The deliveries whose slots are taken. */
  held = [];
  readonly paused = new Set<string>();
  readonly overrides = new Map();
  readonly tokens = new Map();
  /** It stays the same for a run, so that the model's buckets need no rule for a change. */
  readonly rate;
  limits;
  #serial = 0;

  constructor(seed: number, limits) {
    const driver = (this.driver = new EngineDriver(limits));
    const dice = (this.dice = new Dice(seed, 1));
    driver.checksRows = false;
    this.rate = dice.chance(0.5)
      ? { count: 100, perMs: 1000, burst: dice.pick([1, 5]) }
      : undefined;
    for (const queue of QUEUES) {
      driver.configure(queue, { leaseTime: LEASE_US / 1e6, retryLimit: 1000, namespace: 'all' });
      if (dice.chance(0.4)) setMode(driver, { queue, options: { maxAttempts: 1000 } });
    }
    this.workers = [...QUEUES, ...QUEUES].map((queue) => ({
      queue,
      isParked: false,
      messages: [],
    }));
    if (dice.chance(0.5)) this.workers.push({ queue: 'q', partition: 'a/0', messages: [] });
    this.setPool();
  }

  setPool(): void {
    const { dice, rate } = this;
    const perKey = { concurrency: dice.below(4) || undefined, rate };
    this.limits = { perKey, total: { concurrency: dice.pick([0, 0, 1, 4]) || undefined } };
    // Another order of the groups makes the leader build the pool anew.
    const queues = dice.chance(0.3) ? QUEUES.toReversed() : QUEUES;
    const groups = queues.map((queue) => ({ queue, group: 'g' }));
    const definition = { key: '{key}/*', groups, ...this.limits };
    this.driver.plan({ kind: 'setPool', pool: 'p', definition });
  }

  pause(key: string, isPaused: boolean): void {
    this.driver.plan({
      kind: 'pausePoolKey',
      target: { pool: 'p', key },
      pause: isPaused ? {} : undefined,
    });
    this.paused[isPaused ? 'add' : 'delete'](key);
  }

  change(): void {
    const { dice, driver } = this;
    const key = dice.pick(KEYS);
    const items = Array.from({ length: dice.between(0, 3) }, () => ({
      queue: dice.pick(QUEUES),
      partition: `${key}/${dice.below(4)}`,
      id: `m${(this.#serial += 1)}`,
      priority: dice.pick([0, 0, 0, 3, 9]),
    }));
    if (items.length > 0 && dice.chance(0.4)) {
      driver.push(items);
      for (const { id } of items) this.open.add(id);
    }
    if (dice.chance(0.02)) this.setPool();
    if (dice.chance(0.05)) this.pause(key, dice.chance(0.3));
    if (dice.chance(0.03)) {
      const override = dice.chance(0.5)
        ? { concurrency: dice.between(1, 4), weight: 3 }
        : undefined;
      driver.plan({ kind: 'setPoolKey', pool: 'p', key, override });
      this.overrides.set(key, override);
    }
    if (dice.chance(0.02)) this.#failOver();
  }

  /** Parked pops move to the new leader. */
  #failOver(): void {
    const { driver } = this;
    expect(dump(driver.replica)).toEqual(dump(driver.engine));
    const next = this.dice.chance(0.5) ? driver.replica : restoredFrom(driver);
    [driver.engine, driver.replica] = [withManualPasses(next), driver.engine];
    for (const worker of this.workers) worker.isParked = false;
  }

  step(losesWork: boolean): void {
    const { dice, driver, workers } = this;
    driver.cycle(() => {
      driver.engine.advanceTo(driver.nowUs);
      driver.engine.planDue();
      driver.engine.planHousekeeping(100);
    });
    for (const worker of workers.filter(() => dice.chance(0.6))) {
      for (const signal of driver.signals()) this.#wake(signal);
      if (worker.messages.length > 0 && !(losesWork && dice.chance(0.02)))
        this.#complete(worker.messages);
      worker.messages = [];
      if (!worker.isParked) this.#pop(worker);
    }
  }

  #wake({ queue, partition }): void {
    for (const it of this.workers)
      if (it.queue === queue && (partition ?? it.partition) === (it.partition ?? partition))
        it.isParked = false;
  }

  #complete(messages): void {
    const { driver } = this;
    const items = messages.map(({ partitionNumber: partition, id, lease }) => ({
      partition,
      id,
      lease,
    }));
    const results = messages[0].receipt
      ? settle(driver, messages).map(({ code }) => code === 'ok')
      : driver.ack(items, 'g').map(({ ok }) => ok);
    for (const [i, { id }] of messages.entries()) if (results[i]) this.open.delete(id);
    this.held = this.held.filter(({ message }) => !messages.includes(message));
  }

  #pop(worker): void {
    const { dice, driver, limits, rate } = this;
    const { queue, partition } = worker;
    const fields = { batch: dice.pick([1, 1, 5]), partitions: dice.pick([1, 0]) };
    const { messages, isCut } = driver.pop({ queue, partition, group: 'g', ...fields });
    Object.assign(worker, { messages, isParked: messages.length === 0 && !isCut });
    const { nowUs } = driver;
    this.held = this.held.filter(({ endUs }) => endUs > nowUs);
    for (const message of messages) {
      const key = keyOf(message);
      const slot = message.receipt ? message.id : `${queue} ${message.partition}`;
      this.held.push({ message, slot, endUs: nowUs + LEASE_US });
      const slots = (held) => new Set(held.map((it) => it.slot)).size;
      const own = slots(this.held.filter((it) => keyOf(it.message) === key));
      const limit = this.overrides.get(key)?.concurrency ?? limits.perKey.concurrency;
      expect(own, `slots of ${key}`).toBeLessThanOrEqual(limit ?? Infinity);
      expect(slots(this.held), 'all slots').toBeLessThanOrEqual(
        limits.total.concurrency ?? Infinity,
      );
      expect(this.paused).not.toContain(key);
      if (rate === undefined) continue;
      const { left, atUs } = this.tokens.get(key) ?? { left: rate.burst, atUs: nowUs };
      const tokens = Math.min(rate.burst, left + ((nowUs - atUs) * rate.count) / 1e6);
      expect(tokens, `tokens of ${key}`).toBeGreaterThan(0.999);
      this.tokens.set(key, { left: tokens - 1, atUs: nowUs });
    }
  }
}

/** Plays a run to its end, and calls `check` after each step. */
function play(seed: number, limits = {}, check = (_pools): void => {}): void {
  const run = new PoolRun(seed, limits);
  const step = (losesWork): void => {
    run.step(losesWork);
    check([...run.driver.engine.state.flow.pools.values()]);
  };
  for (let i = 0; i < 400; i += 1) {
    run.change();
    step(true);
  }
  for (const key of KEYS) run.pause(key, false);
  for (let i = 0; i < 20_000 && run.open.size > 0; i += 1) step(false);
  expect([...run.open]).toEqual([]);
  expect(dump(run.driver.replica)).toEqual(dump(run.driver.engine));
}

test.each(SEEDS)('seed %d: limits hold, no slot leaks, and every message is delivered', (seed) =>
  play(seed),
);

test('the same holds while the flows have too little memory, and they stay within it', () => {
  // A flow takes 120 bytes. A pool's fixed memory covers 8, and each group may have 2 more in any case.
  const poolRows = { bytesMax: 240, flowsMin: 2 };
  // The one worker that names its partition may wait with a further flow.
  const flowsMax = 8 + 2 + QUEUES.length * 2 + 1;
  let shortSteps = 0;
  for (const seed of SEEDS.slice(0, Math.ceil(SEEDS.length / 2))) {
    play(seed, { poolRows }, (pools) => {
      for (const { keys, members } of pools) {
        expect(keys.flows.allocator.liveCount, `flows, seed ${seed}`).toBeLessThanOrEqual(flowsMax);
        if (members.some((it) => it?.unplacedCount > 0)) shortSteps += 1;
      }
    });
  }
  expect(shortSteps).toBeGreaterThan(0);
});
