// Reads the CPU time, memory and disk writes of processes from /proc.

import { readdirSync, readFileSync } from 'node:fs';

/** /proc counts CPU time in ticks. */
const TICKS_PER_SECOND = 100;
const PAGE_BYTES = 4096;
/** Fields are counted from the end of the command's name, which may contain spaces. */
const USER_TIME = 11;
const SYSTEM_TIME = 12;

/**
 * Returns the total CPU seconds and resident memory of processes. Throws if one has ended. Mapped
 * files are left out, because the kernel can reclaim the pages of LevelDB's tables at any time.
 */
export function processUse(pids: readonly number[]): { cpuSeconds: number; memoryBytes: number } {
  let ticks = 0;
  let pages = 0;
  for (const pid of pids) {
    ticks += ticksOf(read(pid, 'stat'));
    const [, resident, shared] = read(pid, 'statm').split(' ').map(Number);
    pages += resident! - shared!;
  }
  return { cpuSeconds: ticks / TICKS_PER_SECOND, memoryBytes: pages * PAGE_BYTES };
}

const THREAD_KINDS: Record<string, string> = {
  edge: 'workers',
  kafka: 'workers',
  log: 'log',
  peer: 'peer',
  store: 'store',
  'node-V8Worker': 'runtime',
};

/**
 * Returns a broker's CPU seconds by kind of thread. `runtime` is V8's background compilation and
 * garbage collection. `storage` is every other thread: libuv's pool, LevelDB's compaction and checkpoints.
 * `workers` includes the Kafka threads.
 */
export function threadUse(pid: number): Record<string, number> {
  const sums: Record<string, number> = {
    core: 0,
    workers: 0,
    log: 0,
    peer: 0,
    store: 0,
    storage: 0,
    runtime: 0,
  };
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    const stat = threadStat(pid, id);
    if (stat === undefined) continue;
    const other = THREAD_KINDS[/\((.*)\)/.exec(stat)![1]!] ?? 'storage';
    sums[Number(id) === pid ? 'core' : other]! += ticksOf(stat) / TICKS_PER_SECOND;
  }
  const total = processUse([pid]).cpuSeconds;
  // The total includes the threads that have ended.
  sums['storage']! += total - Object.values(sums).reduce((a, b) => a + b);
  return { ...sums, total };
}

/** Undefined if the thread has just ended. */
function threadStat(pid: number, id: string): string | undefined {
  try {
    return read(pid, `task/${id}/stat`);
  } catch {
    return undefined;
  }
}

function ticksOf(stat: string): number {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(fields[USER_TIME]) + Number(fields[SYSTEM_TIME]);
}

function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new Error(`process ${pid} of this machine cannot be read: ${code}`, { cause: error });
  }
}

/** Returns the bytes that a process has written to disk, less those deleted before they were flushed. */
export function writtenBytes(pid: number): number {
  const io = read(pid, 'io');
  const field = (name: string): number => Number(new RegExp(`^${name}: (\\d+)$`, 'm').exec(io)![1]);
  return field('write_bytes') - field('cancelled_write_bytes');
}
