// No route and no setting of the last release has disappeared without an upgrade step.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildDocument } from '@queen-ts/server';
import { describe, expect, it } from 'vitest';
import { CURRENT, recordingsOf, RELEASES } from './releases.ts';
import { httpSurface } from './surface/http-surface.ts';
import { readSurface, removedFrom } from './surface/surface.ts';

/** What the changelog's upgrade steps name as removed. */
const REMOVED = [
  /POST \/api\/v1\/jobs\/\{\}\/children/,
  /^GET \/api\/v1\/jobs\/\{\}\/results .*(step|stepState|errors(\[].*)?)$/,
  /^\w+ \/api\/v1\/jobs\S* response 200: (jobs\[]\.|job\.)?(children(\.\w+)?|step|parentStep|\w+=child(ren)?)$/,
];

it('has the routes and settings of the last release @slow', () => {
  const file = join(recordingsOf(RELEASES.at(-1)!), 'surface.json');
  const released = JSON.parse(readFileSync(file, 'utf8'));
  const removed = removedFrom(released, readSurface(CURRENT));
  expect(removed.filter((name) => !REMOVED.some((it) => it.test(name)))).toEqual([]);
  expect(REMOVED.filter((it) => !removed.some((name) => it.test(name)))).toEqual([]);
});

describe('the comparison', () => {
  const document = JSON.stringify(buildDocument());

  it.each([
    ['"/api/v1/ack/batch":', 'routes: POST /api/v1/ack/batch'],
    ['"leaseSeconds"', 'GET /api/v1/pop/queue/{} parameters: query:leaseSeconds'],
    ['"partition":', 'POST /api/v1/push request: items[].partition'],
    ['"deliveryAttempt":', 'GET /api/v1/pop response 200: messages[].deliveryAttempt'],
    ['"duplicate"', 'POST /api/v1/push response 201: [].status=duplicate'],
    ['"Retry-After":', 'POST /api/v1/push errors: header:retry-after'],
  ])('reports that %s was renamed in the API @slow', (name, report) => {
    const renamed = document.replaceAll(name, name.replace('"', '"renamed'));
    const [before, after] = [document, renamed].map((text) => httpSurface(JSON.parse(text)));
    expect(removedFrom(before!, after!)).toContain(report);
  });
});
