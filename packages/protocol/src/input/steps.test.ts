// A large push is parsed and rendered in steps, with the same result at every boundary between them.

import { expect, test } from 'vitest';
import { parsePushInSteps } from '../messaging/push/request.ts';
import { renderPushInSteps } from '../messaging/push/response.ts';
import { ITEMS_PER_STEP } from './steps.ts';

function run(steps) {
  for (let yields = 0; ; yields += 1) {
    const { done, value } = steps.next();
    if (done) return { yields, value };
  }
}

test.each([1, 3, 5000])('items over %i queues', (queueCount) => {
  const count = ITEMS_PER_STEP * 2 + 1;
  const items = Array.from({ length: count }, (_, i) => ({
    queue: `q${i % queueCount}`,
    payload: i,
  }));
  const body = new TextEncoder().encode(JSON.stringify({ items }));
  const hashKey = Uint32Array.of(1, 2, 3, 4);
  const context = { hashKey, mintIds: () => [0, 0, 0, 0], producerSub: null, tenant: 't' };
  const parsed = run(parsePushInSteps(body, context));
  expect(parsed).toMatchObject({ yields: 2, value: { itemCount: count } });
  const outcome = {
    statuses: new Uint8Array(count),
    offsets: Float64Array.from(items, (_, i) => i),
    messageIds: Uint32Array.from(items.flatMap((_, i) => [0, 0, 0, i])),
  };
  const rendered = run(renderPushInSteps(outcome, parsed.value));
  // With a queue for each item, finding their queues takes steps too.
  expect(rendered.yields).toBe(queueCount > count ? 4 : 2);
  const elements = JSON.parse(new TextDecoder().decode(rendered.value));
  expect(elements.map(({ index, offset, queueName }) => [index, offset, queueName])).toEqual(
    items.map(({ queue }, i) => [i, i, queue]),
  );
});
