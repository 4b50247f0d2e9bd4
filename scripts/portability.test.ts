// What must hold for the npm scripts to run under `cmd.exe` as well as under a POSIX shell.

import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = dirname(import.meta.dirname);
const POSIX_ONLY = /(^|&& )(\w+=|(rm|cp|mv|mkdir|export) )|[$';]/;

it.each(globSync(['package.json', 'packages/*/package.json'], { cwd: ROOT }))(
  'the scripts of %s need no POSIX shell',
  (manifest) => {
    const { scripts = {} } = JSON.parse(readFileSync(join(ROOT, manifest), 'utf8'));
    const commands = Object.values<string>(scripts);
    expect(commands.filter((command) => POSIX_ONLY.test(command))).toEqual([]);
    const hasExec = existsSync(join(ROOT, dirname(manifest), 'exec.cmd'));
    expect(commands.filter((command) => !hasExec && command.startsWith('exec '))).toEqual([]);
  },
);
