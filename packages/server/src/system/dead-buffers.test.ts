import { readFileSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { bufferCollector, collectNearLimit } from './dead-buffers.ts';

vi.mock('node:fs', { spy: true });
vi.mock('node:v8', { spy: true });
vi.mock('node:vm', { spy: true });

const MEBIBYTE = 2 ** 20;

it('bounds the dead buffers of a thread that allocates few objects', () => {
  const collect = bufferCollector(() => 4 * MEBIBYTE);
  const sizes = Array.from({ length: 40 }, () => {
    Buffer.alloc(MEBIBYTE);
    collect();
    return getHeapStatistics().external_memory;
  });
  expect(Math.max(...sizes) - sizes[0]!).toBeLessThan(20 * MEBIBYTE);
});

it('bounds those that have outlived a minor collection', () => {
  const collect = bufferCollector(() => 4 * MEBIBYTE);
  const alive = [];
  const sizes = Array.from({ length: 80 }, (_, i) => {
    alive[i % 8] = Buffer.alloc(MEBIBYTE);
    collect();
    return getHeapStatistics().external_memory;
  });
  expect(Math.max(...sizes) - sizes[0]!).toBeLessThan((20 + alive.length) * MEBIBYTE);
});

/** Watches a node whose buffers have grown by 40 MiB, and returns its mocked `gc`. */
function watch(node) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(Infinity);
  vi.mocked(readFileSync).mockReturnValue(`RssAnon: ${node.resident * 1024} kB`);
  const gc = vi.fn();
  vi.mocked(runInNewContext).mockReturnValueOnce(gc);
  vi.mocked(getHeapStatistics).mockReturnValue({ external_memory: 40 * MEBIBYTE });
  onTestFinished(() => void vi.mocked(getHeapStatistics).mockReset());
  collectNearLimit(node.limit * MEBIBYTE);
  vi.advanceTimersToNextTimer();
  return gc;
}

it.each([
  { limit: 512, resident: 400, collects: true, blocks: true },
  { limit: 1024, resident: 770, collects: true, blocks: false },
  { limit: 1024, resident: 880, collects: true, blocks: false },
  { limit: 2048, resident: 1950, collects: true, blocks: true },
  { limit: 2048, resident: 1600, collects: false, blocks: false },
])('with $resident of $limit MiB, collects 40 MiB of buffers: $collects', (node) => {
  const gc = watch(node);
  expect(gc.mock.calls.length > 0).toBe(node.collects);
  expect(gc.mock.calls.some((args) => args.length === 0)).toBe(node.blocks);
});

it.each([
  { resident: 400, pausesMs: [3000], blocks: false },
  { resident: 400, pausesMs: [3000, 100], blocks: true },
  { resident: 460, pausesMs: [3000], blocks: true },
])('with $resident of 512 MiB and growth after $pausesMs ms, blocks: $blocks', (node) => {
  const gc = watch({ limit: 512, ...node });
  for (const [i, pauseMs] of node.pausesMs.entries()) {
    vi.advanceTimersByTime(pauseMs);
    gc.mockClear();
    vi.mocked(getHeapStatistics).mockReturnValue({ external_memory: (i + 2) * 40 * MEBIBYTE });
    vi.advanceTimersToNextTimer();
  }
  expect(gc).toHaveBeenCalled();
  expect(gc.mock.calls.some((args) => args.length === 0)).toBe(node.blocks);
});

it('frees old buffers without a forced full collection while there is room', async () => {
  const collect = bufferCollector(
    () => 4 * MEBIBYTE,
    () => true,
  );
  const gc = runInNewContext('gc');
  const alive = [Buffer.alloc(64 * MEBIBYTE)];
  gc();
  gc();
  const before = getHeapStatistics().external_memory;
  alive.length = 0;
  collect();
  await vi.waitFor(() => {
    gc({ type: 'minor' });
    expect(getHeapStatistics().external_memory).toBeLessThan(before - 32 * MEBIBYTE);
  }, 30_000);
}, 40_000);
