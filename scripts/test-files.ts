// Decides which test files a suite runs, and in which Vitest project. See
// docs/internals/testing/README.md.

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** `short` is `npm test`, `long` is `npm run test:long`, `any` is Vitest started directly. */
export type Suite = 'short' | 'long' | 'any';

const PATTERN = '{packages,test,bench,scripts,examples}/**/*.test.{ts,tsx,mjs}';
const GENERATED = ['**/node_modules', '**/dist'];

/**
 * Loading the broker's sources takes seconds, so files of `shared` reuse their workers. A file of `isolated` gets a
 * process of its own. Files of `cluster` start clusters of real processes. The long suite's files of
 * `virtual-time` only compute, so they can run at a low priority beside others.
 */
export const PROJECTS = ['shared', 'virtual-time', 'isolated', 'cluster'] as const;

/** What `npm test` runs: the packages' own tests, the wire contract on a follower, and one real cluster. */
const SHORT_SUITE = [
  /^packages\//,
  /^test\/conformance\/conformance\.test\.ts$/,
  /^test\/e2e\/cluster\/failover\.test\.ts$/,
];

/** Tests under these paths never depend on a real clock. */
const ON_VIRTUAL_TIME = [
  /^packages\/(base|raft|protocol|engine|ephemeral)\//,
  /^packages\/cluster\/src\/(?!transport)/,
  /^packages\/storage\/src\/messages\//,
  /^test\/(simulation|model|checklist\/exceptions|fuzz\/(names|scanner|batches))\b/,
];

/** Calls that change or measure a whole process, and that a test cannot undo. */
const NEEDS_OWN_PROCESS =
  /\bvi\.(mock|doMock|resetModules)\(|\bmemoryUsage\b|\bsetFlagsFromString\b/;

/** This tag in the name of a test, or of its `describe` block, moves it to the long suite. */
const SLOW = /@slow/;
const NOT_SLOW = /^(?!.*@slow)/s;

/** A test file. */
export interface TestFile {
  /** Relative to the repository. */
  readonly path: string;
  readonly project: (typeof PROJECTS)[number];
  /** Selects the suite's tests by their full names. Without it, all tests of the file run. */
  readonly namePattern?: RegExp;
}

/** Reads the value of `QUEEN_TEST_SUITE`; throws if it names no suite. */
export function parseSuite(value: string | undefined): Suite {
  if (value === undefined) return 'any';
  if (value === 'short' || value === 'long') return value;
  throw new Error(`QUEEN_TEST_SUITE must be "short" or "long", not "${value}"`);
}

/** Returns the test files of a suite in the repository at `root`. */
export function testFiles(root: string, suite: Suite): TestFile[] {
  return globSync(PATTERN, { cwd: root, exclude: GENERATED }).flatMap((path) => {
    const source = readFileSync(join(root, path), 'utf8');
    const selection = selectionOf(suite, path, source);
    return selection === undefined
      ? []
      : [{ path, project: projectOf(suite, path, source), ...selection }];
  });
}

/** Undefined if the suite runs no test of the file. */
function selectionOf(
  suite: Suite,
  path: string,
  source: string,
): Pick<TestFile, 'namePattern'> | undefined {
  if (suite === 'any') return {};
  if (isLongFile(path) || !SHORT_SUITE.some((it) => it.test(path)))
    return suite === 'long' ? {} : undefined;
  const hasSlowTests = SLOW.test(source);
  if (suite === 'short') return hasSlowTests ? { namePattern: NOT_SLOW } : {};
  if (/\b(caseCount|isLongSuite)\(/.test(source)) return {};
  return hasSlowTests ? { namePattern: SLOW } : undefined;
}

function projectOf(suite: Suite, path: string, source: string): TestFile['project'] {
  const isClusterTest = path.startsWith('test/e2e/cluster/') && isLongFile(path);
  if (isClusterTest || /\bMemberCluster\.\w+\(/.test(source)) return 'cluster';
  if (NEEDS_OWN_PROCESS.test(source)) return 'isolated';
  return suite === 'long' && ON_VIRTUAL_TIME.some((it) => it.test(path))
    ? 'virtual-time'
    : 'shared';
}

function isLongFile(path: string): boolean {
  return /\.long\.test\.\w+$/.test(path);
}
