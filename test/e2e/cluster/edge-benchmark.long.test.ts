// Checks that `edge --prefill` fills a node, grows it to a cluster and measures that.

import { benchmark } from '@queen-ts/bench/edge';
import { expect, it } from 'vitest';

it('measures several verified turns on the same partitions', async () => {
  const flags = '--quick --batches bulk --only cluster --prefill --partitions 2000 --rounds 2';
  const { failures, figures } = await benchmark.parse(flags.split(' ')).execute();
  expect(failures).toEqual([]);
  expect(figures.find(({ target }) => target !== undefined)).toMatchObject({
    name: 'batch bulk, 2,000 partitions, prefilled cluster: busiest other serial thread ÷ leader core',
    rounds: [expect.any(Number), expect.any(Number)],
    target: { kind: 'atMost', value: 1 },
  });
});

it('refuses --prefill for other loads', () => {
  expect(() => benchmark.parse(['--prefill'])).toThrow('--prefill wants --batches bulk');
});
