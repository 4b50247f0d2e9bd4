import * as fc from 'fast-check';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { SharedRing } from './shared-ring.ts';

const KIB = 1024;

test('an allocation keeps its bytes until its last release, in any order of releases', async () => {
  const step = fc.record({ size: fc.integer({ min: 8 * KIB, max: 32 * KIB }), freed: fc.nat(20) });
  await fc.assert(
    fc.property(fc.array(step, { size: 'large', maxLength: 200 }), (steps) => {
      const ring = SharedRing.ofSize(256 * KIB);
      const held = [];
      const release = ({ view, mark }) => {
        expect(Buffer.alloc(view.length, mark).equals(view)).toBe(true);
        ring.release(view);
      };
      for (const [mark, { size, freed }] of steps.entries()) {
        const view = ring.allocate(size)?.fill(mark);
        if (view !== undefined) {
          ring.retain(view.subarray(-1));
          ring.release(view);
          held.push({ view, mark });
        }
        expect(view !== undefined || held.length > 3).toBe(true);
        held.splice(freed, 1).forEach(release);
      }
      held.forEach(release);
      expect(ring.usedBytes).toBe(0);
    }),
  );
});

test('sizes have limits, and a use after the release is noticed', () => {
  const ring = SharedRing.ofSize(256 * KIB);
  expect(ring.allocate(8 * KIB - 1)).toBeUndefined();
  expect(ring.allocate(32 * KIB + 1)).toBeUndefined();
  const [first, second] = [ring.allocate(8 * KIB + 1), ring.allocate(32 * KIB)];
  expect(ring.usedBytes).toBe(44 * KIB);
  ring.release(first);
  ring.release(second);
  expect(() => ring.retain(first)).toThrow('after their release');
  expect(() => ring.release(second)).toThrow('twice');
  expect(() => ring.release(new Uint8Array(1))).toThrow('not in the ring');
});

test('threads that allocate at once never get the same bytes @slow', async () => {
  const ring = SharedRing.ofSize(128 * KIB);
  const program = `
    import { workerData as data } from 'node:worker_threads';
    import { SharedRing } from '${import.meta.resolve('./shared-ring.ts')}';
    const ring = new SharedRing(data.memory);
    const own = Buffer.alloc(7000 + 3000 * data.mark, data.mark);
    const held = [];
    for (let i = 0; i < 50_000 || held.length > 0; i++) {
      const view = i < 50_000 && ring.copyOf(own);
      if (view && held.push(view) < 3 || held.length === 0) continue;
      if (!own.equals(held[0])) process.exit(1);
      ring.release(held.shift());
    }`;
  const url = new URL(`data:text/javascript,${encodeURIComponent(program)}`);
  const exits = [1, 2, 3].map((mark) =>
    once(new Worker(url, { workerData: { memory: ring.memory, mark } }), 'exit'),
  );
  expect(await Promise.all(exits)).toEqual([[0], [0], [0]]);
  expect(ring.usedBytes).toBe(0);
});

test("a dead owner's references are released, and those of others stay", () => {
  const ring = SharedRing.ofSize(256 * KIB);
  const [dead, alive] = [ring.forOwner(), ring.forOwner()];
  dead.release(dead.allocate(8 * KIB));
  dead.retain(dead.allocate(32 * KIB));
  const kept = alive.allocate(16 * KIB);
  dead.retain(kept);
  dead.releaseOwned();
  expect(ring.usedBytes).toBe(16 * KIB);
  alive.release(kept);
  expect(ring.usedBytes).toBe(0);
});

test('an owner that dies during an allocation gives up the lock', () => {
  const ring = SharedRing.ofSize(256 * KIB);
  const dead = ring.forOwner();
  const interrupted = new SharedRing({ ...dead.memory, starts: undefined });
  expect(() => interrupted.allocate(8 * KIB)).toThrow(TypeError);
  ring.forOwner().releaseOwned();
  expect(ring.allocate(8 * KIB)).toBeUndefined();
  dead.releaseOwned();
  expect(ring.allocate(8 * KIB)).toHaveLength(8 * KIB);
});
