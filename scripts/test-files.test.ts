import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { parseSuite, testFiles } from './test-files.ts';

/** Built at run time, so that this file does not contain the calls itself. */
const call = (name: string) => `${name}()`;

const SOURCES = {
  'examples/worker/worker.test.ts': '',
  'packages/a/dist/built.test.ts': '',
  'packages/a/node_modules/b/foreign.test.ts': '',
  'packages/a/src/mocking.test.ts': call('vi.mock'),
  'packages/a/src/random.test.ts': call('caseCount'),
  'test/integration/crash.long.test.ts': '',
  'test/new-folder/failover.test.ts': call('MemberCluster.found'),
  'test/new-folder/plain.test.ts': '',
};

const root = mkdtempSync(join(tmpdir(), 'queen-ts-files-'));
for (const [path, source] of Object.entries(SOURCES)) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), source);
}
afterAll(() => rmSync(root, { recursive: true }));

function projectsIn(suite: string | undefined) {
  const files = testFiles(root, parseSuite(suite));
  return Object.fromEntries(files.map(({ path, project }) => [path, project]));
}

it('puts every file that is not long into the short suite', () => {
  expect(projectsIn('short')).toEqual({
    'examples/worker/worker.test.ts': 'system',
    'packages/a/src/mocking.test.ts': 'unit-isolated',
    'packages/a/src/random.test.ts': 'unit',
    'test/new-folder/failover.test.ts': 'cluster',
    'test/new-folder/plain.test.ts': 'system',
  });
});

it('puts long and scaled files into the long suite', () => {
  expect(projectsIn('long')).toEqual({
    'packages/a/src/random.test.ts': 'unit',
    'test/integration/crash.long.test.ts': 'integration',
  });
});

it('leaves no file out of both suites', () => {
  expect(projectsIn(undefined)).toEqual({ ...projectsIn('short'), ...projectsIn('long') });
});

it('refuses an unknown suite', () => {
  expect(() => parseSuite('lnog')).toThrow('must be "short" or "long"');
});
