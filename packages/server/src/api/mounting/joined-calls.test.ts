// Joined requests that arrive together leave the thread to others.

import { expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

test('the event loop turns between costly joined requests', async () => {
  const { app, edge, broker } = engineEdge();
  let [nowUs, count] = [edge.clock.monotonicUs(), 0];
  edge.clock.monotonicUs = () => nowUs;
  const { onSubmit } = broker;
  broker.onSubmit = (...args) => {
    [nowUs, count] = [nowUs + 10_000, count + 1];
    return onSubmit(...args);
  };
  const call = { operations: [{ op: 'incr', ns: 'n', key: 'k', delta: 1, forever: true }] };
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/x-queen-calls' },
    body: `\u001E\n${JSON.stringify(call)}`.repeat(2),
  };
  const responses = Array.from({ length: 20 }, async () => app.request('/api/v1/kv', init));
  let perTurnMax = 0;
  for (let seen = 0; seen < 40; seen = count) {
    await new Promise(setImmediate);
    perTurnMax = Math.max(perTurnMax, count - seen);
  }
  await Promise.all(responses);
  expect(perTurnMax).toBeLessThanOrEqual(4);
});
