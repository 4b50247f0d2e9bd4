// The clock stands still while a request waits for Node's thread pool.

import { pbkdf2 } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { bearer, JWT_ENV } from '../../testing/tokens.ts';
import { createTestBroker } from './create-test-broker.ts';

const PUSH = JSON.stringify({ items: [{ queue: 'q', payload: 1 }] });

/** The status that a push has got by the end of `advance`, while Node's thread pool is busy. */
async function statusAfterAdvance(env: Record<string, string>, init: RequestInit) {
  await using broker = await createTestBroker({ env });
  for (let i = 0; i < 4; i += 1) pbkdf2('a', 'b', 100_000, 32, 'sha512', () => {});
  let status;
  void broker.fetch('/api/v1/push', { method: 'POST', ...init }).then((it) => (status = it.status));
  await broker.clock.advance();
  return status;
}

test('advance waits for the verification of a token', async () => {
  const headers = await bearer({ sub: 'a', role: 'admin' });
  expect(await statusAfterAdvance(JWT_ENV, { headers, body: PUSH })).toBe(201);
});

test('advance waits for the inflation of a body', async () => {
  expect(
    await statusAfterAdvance({}, { body: gzipSync(PUSH), headers: { 'content-encoding': 'gzip' } }),
  ).toBe(201);
});
