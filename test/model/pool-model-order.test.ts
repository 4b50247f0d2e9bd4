// Who gets a pool's workers. Every key always has work, so its weight alone says what is fair. The model keeps the
// partitions and the workers' time from its own pushes and pops, and reads nothing else from the engine.

import { caseCount } from '@queen-ts/base/testing';
import {
  EngineDriver,
  FlowOrder,
  PoolKeys,
  PoolMember,
  restoredFrom,
  setMode,
  settle,
} from '@queen-ts/engine/testing';
import { expect, onTestFinished, test } from 'vitest';
import { replaceMethod } from '../simulation/mutants/mutant.ts';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const SEEDS = Array.from({ length: Math.max(4, caseCount(20)) }, (_, i) => testSeed(1) + i);

/** The ticks of a slow handler. The others take one. */
const SLOW_TICKS = 10;

/** A partition has the highest priority of the messages that it has yet to deliver. */
const priorityOf = ({ messages }) =>
  Math.max(...messages.filter((it) => it.state === 'ready').map((it) => it.priority));

class OrderRun {
  readonly #driver = new EngineDriver();
  readonly #dice: Dice;
  readonly #isPopMode: boolean;
  /** With many workers, the first key is slow. With few, slots are too coarse, so only turns can be fair. */
  readonly #hasSlowKey: boolean;
  readonly #keys;
  readonly #workers;
  readonly #partitions = new Map();
  #tick = 0;
  #serial = 0;

  constructor(seed: number) {
    const driver = this.#driver;
    const dice = (this.#dice = new Dice(seed, 1));
    driver.checksRows = false;
    driver.configure('q', { leaseTime: 10_000 });
    this.#isPopMode = dice.chance(0.5);
    if (this.#isPopMode) setMode(driver, { options: { invisibleMs: 300_000 } });
    const groups = [{ queue: 'q', group: 'g' }];
    const definition = { key: '{key}/*', groups, perKey: {}, total: {} };
    driver.plan({ kind: 'setPool', pool: 'p', definition });
    this.#hasSlowKey = seed % 2 === 0;
    const workerCount = this.#hasSlowKey ? dice.between(12, 20) : dice.between(1, 2);
    this.#workers = Array.from({ length: workerCount }, () => ({ untilTick: 0 }));
    this.#keys = Array.from({ length: dice.between(3, 5) }, (_, i) => ({
      name: `k${i}`,
      ticks: this.#hasSlowKey && i === 0 ? SLOW_TICKS : 1,
    }));
    for (const key of this.#keys)
      for (let i = workerCount + dice.pick([1, 3, 10]); i > 0; i -= 1) {
        const partition = { name: `${key.name}/${i}`, key, messages: [] };
        this.#partitions.set(partition.name, partition);
      }
    this.#push([...this.#partitions.values()]);
  }

  /** Gives the keys new weights, perhaps changes the leader, and compares each key's workers with its share. */
  playRound(): void {
    const [dice, driver, keys, workers] = [this.#dice, this.#driver, this.#keys, this.#workers];
    const scale = dice.pick([1, 1, 4, 100]);
    for (const key of keys) {
      key.weight = dice.chance(0.1) ? 1 : scale * dice.pick([1, 2, 5]);
      const override = key.weight === 1 ? undefined : { weight: key.weight };
      driver.plan({ kind: 'setPoolKey', pool: 'p', key: key.name, override });
    }
    if (dice.chance(0.3)) [driver.engine, driver.replica] = [restoredFrom(driver), driver.engine];
    // The handlers that began under the old weights end first.
    this.#work(SLOW_TICKS);
    const ticks = this.#hasSlowKey ? SLOW_TICKS : 60;
    for (const key of keys) key.spent = 0;
    this.#work(ticks);
    const weightSum = keys.reduce((sum, { weight }) => sum + weight, 0);
    for (const { name, weight, spent } of keys) {
      const [got, fair] = [spent / ticks, (workers.length * weight) / weightSum];
      const what = `the share of ${name} is ${got} of ${workers.length} workers, and ${fair} is fair`;
      // Slots are whole. All workers are busy, so this limit for each key is also a minimum for the others.
      if (this.#hasSlowKey) expect(got, what).toBeLessThanOrEqual(Math.ceil(fair));
      else expect(Math.abs(got - fair), what).toBeLessThanOrEqual(0.1);
    }
  }

  #work(ticks: number): void {
    for (const end = this.#tick + ticks; this.#tick < end; this.#tick += 1) {
      for (const worker of this.#workers.filter((it) => it.untilTick <= this.#tick)) {
        if (worker.message !== undefined) this.#complete(worker);
        this.#pop(worker);
      }
      for (const { partition } of this.#workers) partition.key.spent += 1;
    }
  }

  #push(partitions): void {
    const items = partitions.map(({ name, messages }) => {
      const priority = this.#dice.pick([0, 0, 0, 3, 9]);
      const id = `m${(this.#serial += 1)}`;
      messages.push({ id, priority, state: 'ready' });
      return { queue: 'q', partition: name, id, priority };
    });
    this.#driver.push(items);
  }

  #isReady({ messages }): boolean {
    return (this.#isPopMode ? messages : messages.slice(0, 1)).some((it) => it.state === 'ready');
  }

  #pop(worker): void {
    const [message] = this.#driver.pop({ queue: 'q', group: 'g', batch: 1 }).messages;
    const partition = this.#partitions.get(message.partition);
    const ready = [...this.#partitions.values()].filter(
      (it) => it.key === partition.key && this.#isReady(it),
    );
    expect(priorityOf(partition), `the priority of ${partition.name}`).toBe(
      Math.max(...ready.map(priorityOf)),
    );
    const next = partition.messages.find(({ state }) => state === 'ready');
    expect(message.id).toBe(next.id);
    next.state = 'held';
    Object.assign(worker, { message, partition, untilTick: this.#tick + partition.key.ticks });
  }

  /** Replaces the message, and sometimes adds one behind those of another partition. */
  #complete({ message, partition }): void {
    const { id, lease, partitionNumber } = message;
    if (this.#isPopMode) settle(this.#driver, [message]);
    else this.#driver.ack([{ id, lease, partition: partitionNumber }], 'g');
    const { messages } = partition;
    messages.find((it) => it.id === id).state = 'completed';
    while (messages[0]?.state === 'completed') messages.shift();
    const others = this.#dice.chance(0.1) ? [this.#dice.pick([...this.#partitions.values()])] : [];
    this.#push([partition, ...others]);
  }
}

function play(seed: number): void {
  const run = new OrderRun(seed);
  for (let round = 0; round < 2; round += 1) run.playRound();
}

test.each(SEEDS)('seed %d: keys share by weight, and priorities go first within a key', play);

test.each([
  ['fair order', FlowOrder, 'update', undefined, /the (share|priority) of/],
  ['the order by slots', PoolKeys, 'levelOf', 0, /the share of/],
  ['weights', PoolKeys, 'weightOf', 1, /the share of/],
  ['priorities', PoolMember, 'priorityOf', 0, /the priority of/],
])('fails for an engine without %s', (_, { prototype }, method, result, finding) => {
  onTestFinished(replaceMethod(prototype, method, () => () => result));
  expect(() => SEEDS.forEach(play)).toThrow(finding);
});
