// Every query parameter that a handler reads is declared in its route record.

import { expect, test, vi } from 'vitest';
import type * as Query from '../http/query.ts';
import { engineEdge } from '../testing/engine-edge.ts';
import { ROUTES } from './index.ts';

const read = vi.hoisted(() => new Set<string>());

vi.mock('../http/query.ts', async (importOriginal) => {
  const original = await importOriginal<typeof Query>();
  const parseQuery = (text: string) => {
    const parameters = original.parseQuery(text);
    return { get: (name: string) => (read.add(name), parameters.get(name)) };
  };
  return { ...original, parseQuery };
});

// A release looks for parameters only to reject them, and the fetch example waits for messages.
const CHECKED = ROUTES.filter(({ id }) => id !== 'releaseInFlight' && id !== 'fetch');

test.each(CHECKED)('$id', async ({ method, path, query = [], body }) => {
  const { admin, send } = engineEdge();
  admin.transfer = () => Promise.resolve({ ok: false, refusal: 'notVoter' });
  const required = query.filter(({ isRequired }) => isRequired).map(({ name }) => `${name}=q`);
  const [example] = Object.values(body?.examples ?? {});
  read.clear();
  await send(
    method,
    `${path.replaceAll(/:\w+/g, '1')}?${required.join('&')}`,
    example === undefined ? undefined : JSON.stringify(example),
  );
  expect(query.map(({ name }) => name)).toEqual(expect.arrayContaining([...read]));
  expect(read.size > 0).toBe(query.length > 0);
});
