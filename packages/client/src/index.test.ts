import { expect, test } from 'vitest';
import * as web from './index.ts';
import * as node from './node.ts';

test('both entries have the same exports', () => {
  expect(Object.keys(node).sort()).toEqual(Object.keys(web).sort());
});

test('the entry for browsers batches the pushes of concurrent loops', async () => {
  const sizes: number[] = [];
  await using queen = new web.Queen({
    url: 'http://127.0.0.1',
    fetch(_url, { body = '' }) {
      const { items } = JSON.parse(body) as { items: unknown[] };
      sizes.push(items.length);
      return Response.json(items.map(() => ({ status: 'queued' })));
    },
  });
  const loop = async () => {
    for (let i = 0; i < 3; i += 1) await queen.queue('q').push({ data: i });
  };
  await Promise.all([loop(), loop(), loop(), loop()]);
  expect(sizes).toEqual([4, 4, 4]);
});
