// Nothing that a release offered to programs has disappeared: routes, fields, parameters, error
// codes, environment variables, metrics, npm scripts, entry points and exported names.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildDocument } from '@queen-ts/server';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../support/broker-process.ts';
import { CURRENT, recordingsOf, RELEASES } from './releases.ts';
import { httpSurface } from './surface/http-surface.ts';
import { packageSurface, readSurface, removedFrom } from './surface/surface.ts';
import type { Surface } from './surface/surface.ts';

describe('the current build @slow', () => {
  let current: Surface;

  beforeAll(async () => {
    current = await readSurface(CURRENT);
  });

  it.each(RELEASES)('has everything that %s had', (commit) => {
    const file = join(recordingsOf(commit), 'surface.json');
    expect(removedFrom(JSON.parse(readFileSync(file, 'utf8')), current)).toEqual([]);
  });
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

  it('reports removed exports and entry points, and accepts new ones', async () => {
    const root = await makeDataDir();
    onTestFinished(() => rmSync(root, { recursive: true }));
    const folder = join(root, 'packages/sample');
    mkdirSync(folder, { recursive: true });
    const surfaceOf = (subpaths: string[], declarations: string): Surface => {
      const target = { types: 'index.d.ts', default: 'index.js' };
      const exports = Object.fromEntries(subpaths.map((subpath) => [subpath, target]));
      writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'sample', exports }));
      writeFileSync(join(folder, 'index.d.ts'), declarations);
      writeFileSync(join(folder, 'index.js'), '');
      return packageSurface(root);
    };
    const before = surfaceOf(['.'], 'export { a, b as c, D, type E };\nexport type { F };');
    const after = surfaceOf(['.'], 'export declare const a, added;\nexport type { D, E };');
    expect(removedFrom(before, after)).toEqual([
      'sample exports: c',
      'sample exports: F',
      'sample values: c',
      'sample values: D',
    ]);
    expect(removedFrom(surfaceOf(['.', './testing'], ''), surfaceOf(['.', './new'], ''))).toEqual([
      'entry points: sample/testing',
    ]);
  });
});
