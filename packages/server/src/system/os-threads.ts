// The threads of this process as Linux shows them. Other systems, and a Linux without /proc, show none.

import { readdirSync, readFileSync } from 'node:fs';

/** A thread. A Node.js that does not name its threads gives them all the name of the process. */
export interface OsThread {
  readonly id: number;
  readonly name: string;
}

/** The threads that run now. */
export function osThreads(): OsThread[] {
  try {
    const ids = readdirSync('/proc/self/task').map(Number);
    return ids.map((id) => ({ id, name: read(id, 'comm') }));
  } catch {
    return [];
  }
}

/** The seconds that a thread has run, and has waited for a core. Undefined if it has ended or the kernel does not count them. */
export function timesOf({ id }: OsThread): { run: number; wait: number } | undefined {
  const [, runNs, waitNs] = /^(\d+) (\d+)/.exec(read(id, 'schedstat')) ?? [];
  return runNs === undefined ? undefined : { run: Number(runNs) / 1e9, wait: Number(waitNs) / 1e9 };
}

function read(id: number, file: string): string {
  try {
    return readFileSync(`/proc/self/task/${id}/${file}`, 'utf8').trim();
  } catch {
    return '';
  }
}
