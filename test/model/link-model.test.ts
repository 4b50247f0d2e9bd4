// The index of links against a set: a link is stored exactly if its partition has not got that message within the window.

import { EngineDriver } from '@queen-ts/engine/testing';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';
import { link } from './link.ts';

it(`links that share transaction ids are told apart, also once they are removed: seed ${testSeed()}`, () => {
  const dice = new Dice(testSeed(), 2);
  const driver = new EngineDriver();
  driver.checksRows = false;
  driver.configure('out', { maxWaitTimeSeconds: 1, dedupWindowSeconds: 3600 });
  driver.push(
    Array.from({ length: 24 }, (_, i) => ({
      queue: 'in',
      partition: `${i}`,
      id: ['a', 'a', 'b', undefined][i % 4],
    })),
  );
  const { messages } = driver.pop({ queue: 'in', partitions: 0, batch: 99, autoAck: true });
  const linked = new Set<string>();
  for (let step = 1; step <= 300; step += 1) {
    const [message, partition] = [dice.pick(messages), dice.pick(['x', 'y'])];
    const key = `${partition} ${message.messageId}`;
    expect(link(driver, message, { queue: 'out', partition }), `step ${step}`).toBe(
      !linked.has(key),
    );
    linked.add(key);
    if (step % 100 === 0) {
      driver.wait(86_400);
      linked.clear();
    } else if (dice.chance(0.1)) driver.wait(30);
    if (dice.chance(0.1)) driver.cycle(() => driver.engine.planRetention(100));
  }
});

it('a pushed message does not return, also behind a link of the same id that a longer window has brought back', () => {
  const driver = new EngineDriver();
  const take = (queue) => driver.pop({ queue, batch: 9, autoAck: true }).messages.at(-1);
  driver.configure('home', { dedupWindowSeconds: 1 });
  driver.push({ queue: 'in', id: 't' });
  link(driver, take('in'), { queue: 'home' });
  driver.wait(2);
  driver.push({ queue: 'home', id: 't' });
  driver.configure('home', { dedupWindowSeconds: 3600 });
  expect(link(driver, take('home'), { queue: 'away' })).toBe(true);
  expect(link(driver, take('away'), { queue: 'home' })).toBe(false);
});
