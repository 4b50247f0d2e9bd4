// A delay in a form that its route does not have.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, test } from 'vitest';

const MESSAGE = { queue: 'q', payload: 1 };
const LATER = { deliverAt: '2099-01-01T00:00:00Z' };

test.each([
  [
    'POST',
    'jobs',
    {
      jobs: [
        { ...MESSAGE, deliverAt: null },
        { ...MESSAGE, ...LATER },
      ],
    },
  ],
  ['POST', 'transaction', { operations: [], jobs: [{ ...MESSAGE, ...LATER }] }],
  ['PUT', 'schedules/s', { ...MESSAGE, everyMs: 1000, ...LATER }],
  ['PUT', 'schedules/s', { ...MESSAGE, everyMs: 1000, delayMs: 5000 }],
  ['POST', 'ephemeral/push', { queue: 'q', messages: [{ payload: 1, delayMs: 5000 }] }],
])('%s %s refuses %j, which it would send too early', async (method, path, body) => {
  await using broker = await createTestFollower({ env: { QUEEN_STRICT: 'false' } });
  const response = await broker.fetch(`http://localhost/api/v1/${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  expect([response.status, (await response.json()).code]).toEqual([400, 'not_supported']);
});
