import { CodecError } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Effect } from '../commands/unions.ts';
import { CORE_EFFECTS } from '../testing/effects.ts';
import { EFFECT, ZERO_ID } from './effects.ts';
import type { CursorPutEffect } from './effects.ts';
import { ENTRY_HEAD_SIZE, EntryHeadReader, EntryWriter } from './entry-head.ts';

const NOW_US = 1_767_225_600_123_456;

const IDLE_CURSOR: CursorPutEffect = {
  kind: EFFECT.CURSOR_PUT,
  partition: 7,
  group: 3,
  next: 1,
  retryCount: 0,
  leaseId: ZERO_ID,
  leaseExpiresUs: 0,
  leaseFrom: 0,
  leaseToExclusive: 0,
  attemptFrom: 0,
  leasedUs: 0,
  worker: 0,
  attemptCount: 0,
  settledLeaseId: ZERO_ID,
  settledFrom: 0,
  settledToExclusive: 0,
};

const EVERY_KIND = (
  await Promise.all(Object.values(CORE_EFFECTS).map((it) => fc.sample(it, { seed: 1, numRuns: 2 })))
).flat();

function encode(effects: readonly Effect[]): Uint8Array {
  const writer = new EntryWriter();
  writer.open({ nowUs: NOW_US, firstPartition: 12 });
  for (const effect of effects) writer.effect(effect);
  return writer.finish();
}

function decode(head: Uint8Array): Effect[] {
  const reader = new EntryHeadReader(head);
  const effects: Effect[] = [];
  for (let effect = reader.next(); effect !== undefined; effect = reader.next()) {
    effects.push(effect);
  }
  return effects;
}

describe('the head of an entry', () => {
  test.each(Object.entries(EFFECT))('gives back %s as it was written', async (_name, kind) => {
    await forAll(CORE_EFFECTS[kind], (effect) => {
      expect(decode(encode([effect, IDLE_CURSOR]))).toEqual([effect, IDLE_CURSOR]);
    });
  });

  test('carries its time, its first partition number and an empty outcome section', () => {
    const reader = new EntryHeadReader(encode([{ kind: EFFECT.QUEUE_DELETE, queue: 1 }]));
    expect(reader.nowUs).toBe(NOW_US);
    expect(reader.firstPartition).toBe(12);
    expect(reader.outcomes.length).toBe(0);
    expect(reader.effectCount).toBe(1);
  });

  test.each([undefined, 0, NOW_US - 1, NOW_US + 500_000])('carries the date %s', (dateUs) => {
    const writer = new EntryWriter();
    const request = { words: [1, 2, 3, 4], isClientKey: true } as const;
    writer.open({ nowUs: NOW_US, firstPartition: 1, dateUs });
    writer.effect(IDLE_CURSOR);
    writer.outcome(request, Uint8Array.of(9));
    const reader = new EntryHeadReader(writer.finish());
    expect([reader.dateUs, reader.next()]).toEqual([dateUs, IDLE_CURSOR]);
    expect([...reader.outcomes()]).toEqual([{ request, owner: 0, bytes: Uint8Array.of(9) }]);
  });

  test('is small: an idle cursor takes five bytes, an append of one message ten or so', () => {
    expect(encode([IDLE_CURSOR]).length - ENTRY_HEAD_SIZE).toBe(5);
    const append: Effect = {
      kind: EFFECT.APPEND,
      partition: 9,
      baseOffset: 1000,
      count: 1,
      createdUs: NOW_US,
      blockStart: 5000,
      blockSize: 330,
    };
    expect(encode([append]).length - ENTRY_HEAD_SIZE).toBeLessThanOrEqual(10);
  });

  test('forgets the effects of the entry before when it is opened again', () => {
    const writer = new EntryWriter();
    writer.open({ nowUs: 1, firstPartition: 1 });
    writer.effect(IDLE_CURSOR);
    writer.open({ nowUs: 2, firstPartition: 1 });
    writer.effect({ kind: EFFECT.QUEUE_DELETE, queue: 5 });
    expect(decode(writer.finish())).toEqual([{ kind: EFFECT.QUEUE_DELETE, queue: 5 }]);
  });

  test('writes the terms of hand-outs once, unless one of them differs', async () => {
    const anyPut = CORE_EFFECTS[EFFECT.HANDOUT_PUT];
    const [put] = await fc.sample(anyPut, { numRuns: 1 });

    const next = { ...put, partition: 9, offset: 5, count: 3 };
    const effects = [put, IDLE_CURSOR, next, { ...next, partition: 10 }];
    expect(decode(encode(effects))).toEqual(effects);
    expect(encode(effects).length - encode(effects.slice(0, 2)).length).toBe(8);
    await forAll(fc.tuple(anyPut, anyPut), ([first, other]) => {
      const pairs = Object.keys({ ...first, ...other }).flatMap((name) => [
        first,
        { ...first, [name]: other[name] },
      ]);
      expect(decode(encode(pairs))).toEqual(pairs);
    });
    const orphan = Uint8Array.of(
      ...encode([IDLE_CURSOR]).subarray(0, ENTRY_HEAD_SIZE),
      65,
      1,
      1,
      1,
    );
    expect(() => decode(orphan)).toThrow(CodecError);
  });

  test('is refused at every length but its own', () => {
    const head = encode(EVERY_KIND);
    for (let size = 0; size < head.length; size++) {
      expect(() => decode(head.subarray(0, size)), `size ${size}`).toThrow(CodecError);
    }
    const longer = new Uint8Array(head.length + 1);
    longer.set(head);
    expect(() => decode(longer)).toThrow(CodecError);
  });

  test('is refused with another version, reserved bits or an unknown effect', () => {
    const head = encode([{ kind: EFFECT.QUEUE_DELETE, queue: 1 }]);
    for (const [position, value] of [
      [0, 1],
      [0, 3],
      [1, 2],
      [2, 1],
      [ENTRY_HEAD_SIZE, 200],
    ] as const) {
      const changed = head.slice();
      changed[position] = value;
      expect(() => decode(changed), `byte ${position}`).toThrow(CodecError);
    }
  });
});
