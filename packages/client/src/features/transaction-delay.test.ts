// Delayed items in a transaction.

import { expect, test } from 'vitest';
import { Queen } from '../index.ts';

test('a transaction refuses the trace id of a delayed item, which its timer cannot store', async () => {
  const queen = new Queen('http://127.0.0.1:1');
  const push = (item) =>
    queen
      .transaction()
      .queue('q')
      .push({ data: 1, ...item });
  const traceId = '0198f2c1-9a7b-7d20-8e31-4c5d6e7f8a90';
  push({ traceId });
  push({ delayMs: 5 });
  expect(() => push({ traceId, delayMs: 5 })).toThrow('push() would ignore "traceId"');
  await queen.close();
});
