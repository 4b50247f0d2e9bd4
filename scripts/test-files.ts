// Decides which test files a suite runs, and in which Vitest project. See docs/testing/README.md.

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** `short` is `npm test`, `long` is `npm run test:long`, `any` is Vitest started directly. */
export type Suite = 'short' | 'long' | 'any';

const PATTERN = '{packages,test,bench,scripts,examples}/**/*.test.{ts,tsx,mjs}';
const GENERATED = ['**/node_modules', '**/dist'];

/** Folders of `test/` that are a project of the same name. */
const FOLDER_PROJECTS = ['integration', 'conformance', 'fuzz', 'cluster', 'simulation'];

/** Every project. `system` takes `examples/` and the remaining folders of `test/`. */
export const PROJECTS = ['unit', ...FOLDER_PROJECTS, 'system'];

/** Reads the value of `QUEEN_TEST_SUITE`; throws if it names no suite. */
export function parseSuite(value: string | undefined): Suite {
  if (value === undefined) return 'any';
  if (value === 'short' || value === 'long') return value;
  throw new Error(`QUEEN_TEST_SUITE must be "short" or "long", not "${value}"`);
}

/** Returns the test files of a suite, as sorted paths relative to `root`. */
export function testFiles(root: string, suite: Suite): string[] {
  const isLong = (file: string): boolean => /\.long\.test\.\w+$/.test(file);
  const isScaled = (file: string): boolean =>
    /\bcaseCount\(/.test(readFileSync(join(root, file), 'utf8'));
  const files = globSync(PATTERN, { cwd: root, exclude: GENERATED }).sort();
  if (suite === 'short') return files.filter((file) => !isLong(file));
  if (suite === 'long') return files.filter((file) => isLong(file) || isScaled(file));
  return files;
}

/** Returns the project of a test file, given its path relative to the repository. */
export function projectOf(file: string): string {
  if (file.startsWith('examples/')) return 'system';
  const [, folder] = /^test\/([^/]+)\//.exec(file) ?? [];
  if (folder === undefined || folder === 'histories') return 'unit';
  return FOLDER_PROJECTS.includes(folder) ? folder : 'system';
}
