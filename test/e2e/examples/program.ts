// Starts a program that imports `queen-ts`, as `npm run example` does.

import { spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** `path` is relative to the checkout. The process is killed when the test ends. */
export function startProgram(path: string, env: NodeJS.ProcessEnv): ChildProcessWithoutNullStreams {
  const args = ['--conditions=source', '--import', './scripts/example-imports.mjs', path];
  const child = spawn(process.execPath, args, { cwd: join(import.meta.dirname, '../../..'), env });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}
