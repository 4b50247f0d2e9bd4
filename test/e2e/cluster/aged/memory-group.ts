// Memory limits that the kernel enforces, on a process and on its share of the page cache.

import { mkdtemp, readFile, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Creates a cgroup below that of this process, whose own limits therefore still apply. Returns its folder, which the
 * caller removes. It needs cgroup v1: in v2, a group with processes cannot limit the memory of its children.
 */
export async function createMemoryGroup(limitBytes: number): Promise<string> {
  const own = /^\d+:memory:(.*)$/m.exec(await readFile('/proc/self/cgroup', 'utf8'))?.[1];
  if (own === undefined) throw new Error('the memory controller of cgroup v1 is missing');
  const group = await mkdtemp(join('/sys/fs/cgroup/memory', own, 'queen-ts-'));
  try {
    await writeFile(join(group, 'memory.limit_in_bytes'), String(limitBytes));
    await writeFile(join(group, 'memory.swappiness'), '0');
    return group;
  } catch (error) {
    await rmdir(group);
    throw error;
  }
}

/** Says how often a group was at its limit, and how many of its processes the kernel killed. */
export async function describePressure(group: string): Promise<string> {
  const hits = Number(await readFile(join(group, 'memory.failcnt'), 'utf8'));
  const control = await readFile(join(group, 'memory.oom_control'), 'utf8');
  return `${hits} times at its memory limit, ${/^oom_kill (\d+)$/m.exec(control)?.[1]} OOM kills`;
}
