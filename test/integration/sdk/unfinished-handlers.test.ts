// Handlers that outlast their timeout or their client.

import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

const TIMED_OUT = { code: 'close_timeout' };

describe.each(['ordered', 'pop', 'priorities'])('%s', (kind) => {
  async function start(config: object) {
    const parts = await scene(1, config);
    if (kind === 'pop') await parts.queue().setMode('pop', { retryLimit: 0 });
    const newWorker = () => {
      const client = intercepted(parts, (_, forward) => forward(), { closeTimeoutMillis: 1 });
      const builder = kind === 'priorities' ? client.queues(['q']) : client.queue('q');
      return { client, builder: builder.group('g').each() };
    };
    return { ...parts, newWorker };
  }

  test('five deploys in a row give a long job back at once, and count nothing against it', async () => {
    const { newWorker, clock, letters } = await start({ preset: 'jobs', retryLimit: 0 });
    const suspected: boolean[] = [];
    for (let deploy = 0; deploy < 5; deploy += 1) {
      const { client, builder } = newWorker();
      // Returning after the abort must not complete the message.
      void builder.consume(({ isSuspect = false }, { signal }) => {
        suspected.push(isSuspect);
        return deploy % 2 === 0 ? once(signal, 'abort') : new Promise(() => {});
      });
      await clock.advance(100);
      await expect(client.close()).rejects.toMatchObject(TIMED_OUT);
    }
    expect([suspected, await letters()]).toEqual([Array(5).fill(false), []]);
  });

  test('a handler that ignores its timeout keeps its message, but not its slot', async () => {
    const { newWorker, queue, clock, letters, errors } = await start({
      retryLimit: 0,
      leaseTime: 5,
    });
    const seen: unknown[] = [];
    void newWorker()
      .builder.timeout('1s')
      .consume(({ data }) => seen.push(data) === 1 && clock.sleep(20_000));
    await clock.advance(100);
    await queue().send(1, { partition: 'other' });
    await clock.advance(19_000);
    expect([seen, await letters(), await queue().wait(false).pop()]).toEqual([[0, 1], [], []]);
    expect(errors).toEqual([expect.stringContaining('ignores its signal')]);
    await clock.advance(2000);
    expect(await letters()).toMatchObject([{ errorMessage: expect.stringContaining('1000 ms') }]);
  });

  test('one that never ends fails when its client closes', async () => {
    const { newWorker, clock, letters } = await start({ retryLimit: 0 });
    const { client, builder } = newWorker();
    void builder.timeout('1s').consume(() => new Promise(() => {}));
    await clock.advance(3000);
    await expect(client.close()).rejects.toMatchObject(TIMED_OUT);
    expect(await letters()).toMatchObject([{ errorMessage: expect.stringContaining('1000 ms') }]);
  });
});
