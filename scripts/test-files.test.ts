import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { parseSuite, testFiles } from './test-files.ts';

/** Built at run time, so that this file does not contain the calls itself. */
const call = (name: string) => `${name}()`;
const SLOW = ['@', 'slow'].join('');
const NAMES = { fast: 'a slow disk', slow: `two\nlines ${SLOW} > a test` };

const SOURCES = {
  'examples/worker/worker.test.ts': '',
  'packages/a/dist/built.test.ts': '',
  'packages/a/node_modules/b/foreign.test.ts': '',
  'packages/a/src/mocking.test.ts': call('vi.mock'),
  'packages/a/src/random.test.ts': `${call('caseCount')} ${SLOW}`,
  'packages/a/src/tagged.test.ts': SLOW,
  'test/e2e/cluster/checkers.test.ts': '',
  'test/e2e/cluster/failover.test.ts': call('MemberCluster.found'),
  'test/e2e/cluster/members.long.test.ts': '',
  'test/integration/crash.long.test.ts': SLOW,
  'test/new-folder/failover.test.ts': call('MemberCluster.found'),
  'test/new-folder/plain.test.ts': '',
  'test/simulation/seeds.long.test.ts': '',
};

const root = mkdtempSync(join(tmpdir(), 'queen-ts-files-'));
for (const [path, source] of Object.entries(SOURCES)) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), source);
}
afterAll(() => rmSync(root, { recursive: true }));

function projectsIn(suite: string | undefined) {
  const files = testFiles(root, parseSuite(suite));
  return Object.fromEntries(
    files.map(({ path, project, namePattern }) => [
      path,
      [project, ...Object.keys(NAMES).filter((kind) => namePattern?.test(NAMES[kind]))].join(
        ' only ',
      ),
    ]),
  );
}

it('puts the tests of packages that are neither long nor slow, and one cluster, into the short suite', () => {
  expect(projectsIn('short')).toEqual({
    'packages/a/src/mocking.test.ts': 'isolated',
    'packages/a/src/random.test.ts': 'shared only fast',
    'packages/a/src/tagged.test.ts': 'shared only fast',
    'test/e2e/cluster/failover.test.ts': 'cluster',
  });
});

it('puts all other files, scaled files and slow tests into the long suite', () => {
  expect(projectsIn('long')).toEqual({
    'examples/worker/worker.test.ts': 'shared',
    'test/e2e/cluster/checkers.test.ts': 'shared',
    'test/new-folder/failover.test.ts': 'cluster',
    'test/new-folder/plain.test.ts': 'shared',
    'packages/a/src/random.test.ts': 'shared',
    'packages/a/src/tagged.test.ts': 'shared only slow',
    'test/e2e/cluster/members.long.test.ts': 'cluster',
    'test/integration/crash.long.test.ts': 'shared',
    'test/simulation/seeds.long.test.ts': 'virtual-time',
  });
});

it('leaves no file out of both suites', () => {
  const paths = Object.keys({ ...projectsIn('short'), ...projectsIn('long') });
  expect(Object.keys(projectsIn(undefined)).toSorted()).toEqual(paths.toSorted());
});

it('refuses an unknown suite', () => {
  expect(() => parseSuite('lnog')).toThrow('must be "short" or "long"');
});
