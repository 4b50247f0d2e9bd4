import { DiskGate } from '@queen-ts/cluster';
import { mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createLog } from '../logging/log.ts';
import { eventually } from '../testing/eventually.ts';
import { DiskWatch, readDiskRoom, usedPart } from './disk-watch.ts';

const MIB = 1024 * 1024;
const RESERVE_BYTES = 16 * MIB;
const ROOMY = 4096 * MIB;
const LOOK_MS_MAX = 1000;

let directory: string;
let lines: string[];
let room: { usedBytes: number; freeBytes: number };
let readings: number;
let watch: DiskWatch;
let gate: DiskGate;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  directory = await mkdtemp(join(tmpdir(), 'queen-ts-disk-'));
  lines = [];
  room = { usedBytes: 0, freeBytes: ROOMY };
  readings = 0;
  gate = new DiskGate({ high: 0.85, low: 0.8 });
  watch = newWatch();
});

afterEach(async () => {
  await watch.stop();
  vi.useRealTimers();
  await rm(directory, { recursive: true });
});

function newWatch(readRoom: (path: string) => Promise<typeof room> = async () => room): DiskWatch {
  return new DiskWatch({
    dataDirectory: directory,
    gate,
    log: createLog(
      { logLevel: 'info', logJson: true, nodeId: 1 },
      { write: (line) => void lines.push(line) },
    ),
    readRoom(path) {
      readings += 1;
      return readRoom(path);
    },
  });
}

function tell(used: number): void {
  gate.report({ nodeId: 1, used });
}

async function reserveSize(): Promise<number> {
  const names = await readdir(directory);
  return names.includes('reserve') ? (await stat(join(directory, 'reserve'))).size : 0;
}

/** Waits for a look that begins after now. */
async function nextLook(): Promise<void> {
  const before = readings;
  await eventually(() => {
    vi.advanceTimersByTime(LOOK_MS_MAX);
    expect(readings).toBeGreaterThan(before + 1);
  });
}

describe('the watch of a disk', () => {
  test('tells the gate from its first look on, and says when it closes and opens', async () => {
    room = { usedBytes: 90, freeBytes: 10 };
    await watch.start(tell);
    expect(gate.worstVoterDisk).toEqual({ nodeId: 1, used: 0.9 });
    expect(gate.isClosed).toBe(true);
    expect(lines.join('')).toContain('refusing messages');
    room = { usedBytes: 10, freeBytes: 90 };
    await nextLook();
    expect(gate.isClosed).toBe(false);
    expect(lines.at(-1)).toContain('accepting messages');
  });

  test('goes on when the disk does not answer, and says so once', async () => {
    watch = newWatch(() => Promise.reject(new Error('no such disk')));
    await watch.start(tell);
    await nextLook();
    expect(gate.isClosed).toBe(false);
    expect(lines.filter((line) => line.includes('cannot read disk usage'))).toHaveLength(1);
  });

  test('reads a real disk', async () => {
    const real = await readDiskRoom(directory);
    expect(real.usedBytes + real.freeBytes).toBeGreaterThan(0);
    expect(usedPart(real)).toBeLessThanOrEqual(1);
    expect(usedPart({ usedBytes: 0, freeBytes: 0 })).toBe(0);
  });
});

describe('the reserve', () => {
  test.each([
    ['half of a large disk is used', 4096, 4096, 64],
    ['less of it is used', 4000, 4096, 0],
    ['a small disk is empty', 0, 300, 30],
    ['the gate is closed', 270, 30, 15],
    ['the node needs the rest to make room', 292, 8, 0],
  ])('has its size when %s', async (_, usedMib, freeMib, sizeMib) => {
    room = { usedBytes: usedMib * MIB, freeBytes: freeMib * MIB };
    await watch.start(tell);
    expect(await reserveSize()).toBe(sizeMib * MIB);
  });

  test.each([
    ['an even', RESERVE_BYTES],
    ['an odd', RESERVE_BYTES + 1],
  ])('of %s size is given up on a full disk, and half of it taken again', async (_, size) => {
    await writeFile(join(directory, 'reserve'), Buffer.alloc(size));
    room = { usedBytes: ROOMY, freeBytes: 0 };
    await watch.makeRoom();
    expect(await reserveSize()).toBe(0);
    expect(lines.join('')).toContain('released the reserve');
    room = { usedBytes: ROOMY - size, freeBytes: size };
    await watch.start(tell);
    expect(await reserveSize()).toBe(RESERVE_BYTES / 2);
  });

  test('grows back with the room', async () => {
    await writeFile(join(directory, 'reserve'), Buffer.alloc(MIB));
    room = { usedBytes: 80 * MIB, freeBytes: 80 * MIB };
    await watch.start(tell);
    expect(await reserveSize()).toBe(RESERVE_BYTES);
  });

  test('is kept by a start with room enough', async () => {
    await writeFile(join(directory, 'reserve'), Buffer.alloc(RESERVE_BYTES));
    await watch.makeRoom();
    expect(await reserveSize()).toBe(RESERVE_BYTES);
  });

  test('is no matter where there is no data directory yet', async () => {
    await rm(directory, { recursive: true });
    await watch.makeRoom();
    expect(readings).toBe(0);
    await writeFile(directory, 'a file');
    await watch.makeRoom();
    expect(readings).toBe(0);
  });
});

test('the reserve does not close an open gate, and is completed once messages have closed it', async () => {
  room = { usedBytes: 120 * MIB, freeBytes: 40 * MIB };
  await watch.start(tell);
  expect(await reserveSize()).toBe(8 * MIB);
  room = { usedBytes: 132 * MIB, freeBytes: 28 * MIB };
  await nextLook();
  expect(await reserveSize()).toBe(8 * MIB);
  room = { usedBytes: 136 * MIB, freeBytes: 24 * MIB };
  await nextLook();
  expect(await reserveSize()).toBe(RESERVE_BYTES);
});
