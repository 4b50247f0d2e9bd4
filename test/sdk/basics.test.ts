// Push, pop and ack through the SDK, against a real broker.

import { Queen } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { useBroker } from '../support/use-broker.ts';

const broker = useBroker();

test.each([
  ['node:http', {}],
  ['fetch', { fetch }],
])('pushes, pops and acks over %s', async (_, options) => {
  const queen = new Queen({ url: broker.process.url, handleSignals: false, ...options });
  const queue = queen.queue(broker.queueName()).partition('a/b').wait(false);
  expect(await queue.push({ data: { n: 1 } })).toMatchObject([{ status: 'queued', offset: 0 }]);
  const messages = await queue.pop();
  expect(messages).toMatchObject([{ data: { n: 1 }, partition: 'a/b' }]);
  expect(await queen.ack(messages)).toMatchObject({ success: true });
  await queen.close();
});
