// Every query parameter that a handler reads is declared in its route record, and so is the
// response to a malformed one.

import { expect, test, vi } from 'vitest';
import type * as Query from '../http/request/query.ts';
import { engineEdge } from '../testing/engine-edge.ts';
import { ROUTES } from './index.ts';
import { buildDocument } from './openapi/document.ts';

const read = vi.hoisted(() => new Set<string>());

vi.mock('../http/request/query.ts', async (importOriginal) => {
  const original = await importOriginal<typeof Query>();
  const parseQuery = (text: string) => {
    const parameters = original.parseQuery(text);
    return { get: (name: string) => (read.add(name), parameters.get(name)) };
  };
  return { ...original, parseQuery };
});

// A release looks for parameters only to reject them, and the fetch example waits for messages.
// A broker in memory refuses a seed before it passes the request on to the backup's handler.
const CHECKED = ROUTES.filter(({ id }) => !['releaseInFlight', 'fetch', 'seedMirror'].includes(id));

test.each(CHECKED)('$id', async ({ method, path, query = [], body }) => {
  const { admin, send } = engineEdge();
  admin.transfer = () => Promise.resolve({ ok: false, refusal: 'notVoter' });
  const required = query.filter(({ isRequired }) => isRequired).map(({ name }) => `${name}=q`);
  if (path.includes('/watch')) required.push('wait=false');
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

test('the document has the content type of the 400 for every malformed parameter', async () => {
  const { app, admin } = engineEdge();
  admin.transfer = () => Promise.resolve({ ok: false, refusal: 'notVoter' });
  const { paths } = buildDocument();
  const missing: string[] = [];
  let refusals = 0;
  for (const { id, method, path, query = [], body } of ROUTES) {
    const { responses } = paths[path.replaceAll(/:(\w+)/g, '{$1}')][method.toLowerCase()];
    const required = query.filter(({ isRequired }) => isRequired).map(({ name }) => `${name}=q`);
    const [example] = Object.values(body?.examples ?? {});
    for (const { name } of query) {
      const target = `${path.replaceAll(/:\w+/g, '1')}?${[`${name}=x`, ...required].join('&')}`;
      const { status, headers } = await app.request(target, {
        method,
        body: JSON.stringify(example),
      });
      if (status !== 400) continue;
      refusals += 1;
      const type = headers.get('content-type');
      if (responses[400]?.content?.[type] === undefined) missing.push(`${id} ${name}: ${type}`);
    }
  }
  expect(missing).toEqual([]);
  expect(refusals).toBeGreaterThan(50);
});
