// The package from sources alone: installed by git URL, and packed in a clone that has never been built.

import { existsSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { itWorksWhenInstalled } from './installed-package.ts';
import { INSTALL_MS_MAX, Project, ROOT } from './project.ts';

let project: Project;
let clone: string;

beforeAll(async () => {
  project = await Project.create();
  clone = join(project.scratch, 'clone');
  await commitWorkingTree();
  await project.install(`git+file://${clone}`);
}, INSTALL_MS_MAX);

afterAll(() => project.dispose());

describe('installed from a git URL', () => {
  itWorksWhenInstalled(() => project);
});

it('npm pack installs and builds a fresh clone first', { timeout: INSTALL_MS_MAX }, async () => {
  await project.run(['npm', 'run', 'prepare'], { cwd: clone });
  expect(existsSync(join(clone, 'node_modules')), 'prepare does nothing in a checkout').toBe(false);
  const files = await project.run(['tar', '-tzf', await project.pack(clone)]);
  expect(files).toContain('package/dist/main.js');
});

/** A clone of HEAD would miss the changes under test. */
async function commitWorkingTree(): Promise<void> {
  const list = ['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'] as const;
  const files = (await project.run(list, { cwd: ROOT })).split('\0');
  for (const file of files.filter((name) => name !== '' && existsSync(join(ROOT, name)))) {
    await cp(join(ROOT, file), join(clone, file));
  }
  const git = (...args: string[]) => project.run(['git', ...args], { cwd: clone });
  await git('init');
  await git('config', 'core.compression', '0');
  await git('config', 'pack.window', '0');
  await git('add', '--all');
  const settings = ['user.name=test', 'user.email=test@example.invalid', 'commit.gpgsign=false'];
  await git(...settings.flatMap((setting) => ['-c', setting]), 'commit', '--message=Working tree');
}
