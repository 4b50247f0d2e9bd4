// Erasures in a chain of reading queues. Each message carries the position of the queue at which it entered. An erasure
// takes none that entered after the erased queue, and one that is not refused leaves no other.

import { caseCount } from '@queen-ts/base/testing';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, it, onTestFinished } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const LAST = 3;

it.each(Array.from({ length: caseCount(20) }, (_, i) => testSeed() + i))(
  'seed %i',
  async (seed) => {
    const dice = new Dice(seed, 1);
    const broker = await createTestBroker();
    onTestFinished(() => broker.close());
    const send = (method, path, body?) =>
      broker.fetch(`http://queen/api/v1${path}`, { method, body: JSON.stringify(body) });
    const queue = (at) => broker.client.queue(`q${at}`);
    const held = async (partition) => {
      await broker.clock.advance(1000);
      return Array.fromAsync(queue(LAST).partition(partition).history(), ({ payload }) => payload);
    };
    for (let at = 0; at <= LAST; at += 1)
      await queue(at)
        .config(at === 0 ? {} : { from: `q${at - 1}` })
        .create();
    const live = new Set([0, 1, 2, LAST]);
    let erasures = 0;
    for (let step = 0; step < 40; step += 1) {
      const [at, partition] = [dice.pick([...live]), dice.pick(['a', 'b', 'c'])];
      const before = await held(partition);
      if (at > 0 && at < LAST && step > 10 && dice.chance(0.5)) {
        await send('DELETE', `/resources/queues/q${at}?force=true`);
        live.delete(at);
      } else if (dice.chance(at > 0 && at < LAST ? 0.8 : 0.2)) {
        const timer = {
          op: 'schedule',
          queue: `q${at}`,
          partition,
          timerKey: 'k',
          delayMs: 0,
          payload: btoa(`${at}`),
        };
        expect((await send('POST', '/timers', [timer])).status).toBe(200);
      } else {
        const response = await send('DELETE', `/resources/queues/q${at}/partitions/${partition}`);
        const { status } = response;
        // An erasure is refused if a reading queue's partition may have more than copies, and the last queue has no reader.
        if (status !== 200)
          expect([status, (await response.json()).code, at < LAST]).toEqual([
            409,
            'has_copies',
            true,
          ]);
        expect(await held(partition), `step ${step}`).toEqual(
          before.filter((entered) => status === 409 || entered > at),
        );
        if (status === 200) erasures += 1;
      }
    }
    expect(erasures).toBeGreaterThan(0);
  },
);
