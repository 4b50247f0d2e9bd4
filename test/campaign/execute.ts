// Runs one command of a campaign in a process group of its own, so that no broker outlives it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  closeSync,
  globSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Ending } from './campaign.ts';
import type { Command } from './parts.ts';

/** Where and how long a command runs. */
export interface Execution {
  readonly checkout: string;
  readonly logFile: string;
  /** A command that takes longer counts as hung: it is killed, and has failed. */
  readonly limitMs: number;
  /** Kills the command. It then has no result. */
  readonly signal: AbortSignal;
}

/** Runs the command with its output in the log file, which is removed unless the command fails. */
export async function execute(
  { script, args, environment }: Command,
  { checkout, logFile, limitMs, signal }: Execution,
): Promise<Ending | undefined> {
  const startMs = performance.now();
  const log = openSync(logFile, 'w');
  // The killed processes of a run cannot remove their data directories.
  const temporary = mkdtempSync(join(tmpdir(), 'queen-run-'));
  // Under root, PostgreSQL runs as another user.
  chmodSync(temporary, 0o711);
  const child = spawn('npm', ['run', script, '--', ...args], {
    cwd: checkout,
    env: { ...process.env, ...environment, NO_COLOR: '1', TMPDIR: temporary },
    stdio: ['ignore', log, log],
    detached: true,
  });
  const killGroup = (): void => {
    try {
      process.kill(-child.pid!, 'SIGKILL');
    } catch {
      // Every process of the group has ended.
    }
  };
  const timer = setTimeout(() => {
    writeSync(log, `\nkilled: no end after ${limitMs} ms\n`);
    killGroup();
  }, limitMs);
  signal.addEventListener('abort', killGroup);
  try {
    const [code] = await once(child, 'exit');
    const elapsedMs = performance.now() - startMs;
    if (code !== 0 && !signal.aborted) {
      appendSavedLogs(log, temporary);
      return { isGreen: false, elapsedMs, logFile };
    }
    rmSync(logFile);
    return signal.aborted ? undefined : { isGreen: true, elapsedMs };
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', killGroup);
    killGroup();
    closeSync(log);
    rmSync(temporary, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Copies the members' logs that a tool has saved in its temporary folder, which is about to be removed. */
function appendSavedLogs(log: number, folder: string): void {
  for (const name of globSync('*.log', { cwd: folder })) {
    writeSync(log, `\n${name}:\n`);
    writeSync(log, readFileSync(join(folder, name)));
  }
}
