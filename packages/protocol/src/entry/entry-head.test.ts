import { CodecError } from '@queen-ts/base';
import { describe, expect, test } from 'vitest';
import type { Effect } from '../commands/unions.ts';
import { CONSUMPTION } from '../messaging/pop-mode/pop-mode.ts';
import {
  CONFIGURED_QUEUE_DEFAULTS,
  implicitQueueOptions,
} from '../messaging/queues/queue-options.ts';
import { EFFECT, EXIT, SUBSCRIPTION_START, ZERO_ID } from './effects.ts';
import type { CursorPutEffect } from './effects.ts';
import { ENTRY_HEAD_SIZE, EntryHeadReader, EntryWriter } from './entry-head.ts';

const NOW_US = 1_767_225_600_123_456;
const ID = [0x0198f2c1, 0x4d3a7c10, 0x9f2b6a1e, 0xffffffff] as const;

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

const FIRST_HANDOUT: Effect = {
  kind: EFFECT.HANDOUT_PUT,
  partition: 7,
  group: 3,
  offset: 20,
  count: 10,
  claimId: ID,
  attemptId: ZERO_ID,
  attempt: 1,
  charged: 1,
  generation: 0,
  failures: 0,
  visibleUs: NOW_US + 60_000_000,
  deliveredUs: NOW_US,
  firstUs: NOW_US,
  worker: 0,
  error: '',
};

const EVERY_KIND: readonly Effect[] = [
  { kind: EFFECT.GENESIS, clusterId: ID, hashKey: [1, 2, 3, 0xfffffffe] },
  {
    kind: EFFECT.QUEUE_PUT,
    queue: 1,
    name: 'aufträge.neu',
    id: ID,
    createdUs: NOW_US,
    options: implicitQueueOptions('aufträge.neu'),
  },
  {
    kind: EFFECT.QUEUE_PUT,
    queue: 2,
    name: '',
    id: ID,
    createdUs: NOW_US - 5,
    options: { ...CONFIGURED_QUEUE_DEFAULTS, priority: -2_147_483_648, maxSize: 2_147_483_647 },
  },
  { kind: EFFECT.QUEUE_DELETE, queue: 1 },
  { kind: EFFECT.PARTITION_PUT, queue: 2, name: Uint8Array.of(0xc3, 0xa4) },
  { kind: EFFECT.PARTITION_DELETE, partition: 4_000_000_000 },
  {
    kind: EFFECT.APPEND,
    partition: 9,
    baseOffset: Number.MAX_SAFE_INTEGER - 1,
    count: 100,
    createdUs: NOW_US + 3,
    blockStart: 0,
    blockSize: 65_536,
  },
  {
    kind: EFFECT.LANE_APPENDS,
    queue: 3,
    blockStart: 900,
    lanes: [1023, 0],
    baseOffsets: [2 ** 40, 0],
    counts: [2, 1],
    createdUs: [1_800_000_000_000_001, 1_800_000_000_000_000],
    maxTimestamps: [Number.MAX_SAFE_INTEGER, -1],
    blockSizes: [80, 50],
    rangeCounts: [2, 1],
    ranges: [0, 300, 600, 300, 300, 300],
  },
  {
    kind: EFFECT.APPENDS,
    blockStart: 70_000,
    partitions: [9, 4_000_000_000],
    baseOffsets: [0, 2 ** 48 - 2],
    counts: [100, 1],
    createdUs: [NOW_US, NOW_US + 3],
    blockSizes: [65_536, 40],
  },
  {
    kind: EFFECT.LOG_START,
    partition: 9,
    offset: 40,
    retainedBlocks: 3,
    retainedBytes: 9000,
    oldestUs: NOW_US - 7,
  },
  {
    kind: EFFECT.LOG_START,
    partition: 10,
    offset: 41,
    retainedBlocks: 0,
    retainedBytes: 0,
    oldestUs: 0,
  },
  {
    kind: EFFECT.GROUP_PUT,
    group: 3,
    queue: 2,
    name: 'billing',
    registered: true,
    registeredUs: NOW_US,
    mode: SUBSCRIPTION_START.FROM,
    fromUs: 0,
    conflation: true,
  },
  {
    kind: EFFECT.GROUP_PUT,
    group: 4,
    queue: 2,
    name: '__QUEUE_MODE__',
    registered: false,
    registeredUs: NOW_US,
    mode: SUBSCRIPTION_START.ALL,
    fromUs: 0,
    conflation: false,
  },
  { kind: EFFECT.GROUP_DELETE, group: 3 },
  IDLE_CURSOR,
  {
    ...IDLE_CURSOR,
    next: 17,
    retryCount: 2,
    leaseId: ID,
    leaseExpiresUs: NOW_US + 60_000_000,
    leaseFrom: 15,
    leaseToExclusive: 25,
    attemptFrom: 17,
    leasedUs: NOW_US - 5,
    worker: 0xfedc_ba98,
    attemptCount: 4,
    settledLeaseId: [9, 9, 9, 9],
    settledFrom: 0,
    settledToExclusive: 15,
  },
  {
    kind: EFFECT.CURSORS_LEASE,
    group: 3,
    leaseId: ID,
    leaseExpiresUs: NOW_US + 5,
    worker: 0xfedc_ba98,
    partitions: [7, 2 ** 32 - 1],
    froms: [0, 2 ** 47],
    sizes: [1, 70_000],
  },
  { kind: EFFECT.CURSORS_COMPLETE, group: 3, partitions: [7, 300], nexts: [1, 2 ** 47] },
  { kind: EFFECT.CURSOR_DELETE, partition: 7, group: 3 },
  {
    kind: EFFECT.DEAD_LETTER_PUT,
    deadLetter: 1,
    partition: 7,
    group: 3,
    offset: 16,
    retryCount: 3,
    failedUs: NOW_US,
    recordStart: 65_536,
    blockSize: 200,
    recordSize: 220,
  },
  { kind: EFFECT.DEAD_LETTER_DELETE, deadLetter: 1 },
  { kind: EFFECT.MAINTENANCE, pushPaused: false, popPaused: true, ephemeralPaused: true },
  { kind: EFFECT.EPHEMERAL_QUEUE, name: 'größe', options: '{"ttlSeconds":5}' },
  {
    kind: EFFECT.RECEIPT_KEYS,
    keys: [
      { id: 2, secret: new Uint8Array(32).fill(7), retiredUs: 0 },
      { id: 1, secret: new Uint8Array(32).fill(6), retiredUs: NOW_US - 5 },
    ],
  },
  {
    kind: EFFECT.GROUP_MODE,
    group: 4,
    mode: CONSUMPTION.ORDERED,
    version: 3,
    epoch: 2,
    options: {},
    drain: {
      mode: CONSUMPTION.POP,
      options: {
        invisibleMs: 1000,
        maxInvisibleMs: 2000,
        maxInFlight: 3,
        maxUnsettled: 4,
        shareWorkers: 5,
        maxDeliveries: 6,
        retryLimit: 7,
        backoffMs: [8, 9],
        expiryBackoffMs: [],
        lateAck: 'accept',
        deadLetter: 'off',
      },
      deadlineUs: NOW_US + 1,
    },
    drainTimedOutUs: undefined,
  },
  {
    kind: EFFECT.GROUP_MODE,
    group: 4,
    mode: CONSUMPTION.POP,
    version: 4,
    epoch: 2,
    options: {},
    drain: undefined,
    drainTimedOutUs: NOW_US - 1,
  },
  FIRST_HANDOUT,
  {
    ...FIRST_HANDOUT,
    count: 1,
    claimId: [0, 0, 0, 0],
    attemptId: ID,
    attempt: 5,
    charged: 4,
    generation: 3,
    failures: 2,
    firstUs: NOW_US - 9,
    worker: 77,
    error: 'späte Antwort',
  },
  { kind: EFFECT.HANDOUT_SETTLE, partition: 7, group: 3, offset: 20, count: 2, exit: EXIT.DROPPED },
  { kind: EFFECT.HANDOUT_RESET, partition: 7, group: 3, turn: 1, fresh: 30 },
];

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
  test('gives back every kind of effect as it was written', () => {
    const kinds = new Set(EVERY_KIND.map((effect) => effect.kind));
    expect(kinds.size).toBe(Object.keys(EFFECT).length);
    expect(decode(encode(EVERY_KIND))).toEqual(EVERY_KIND);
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

  test('writes the terms of hand-outs once, unless one of them differs', () => {
    const put = EVERY_KIND.find((effect) => effect.kind === EFFECT.HANDOUT_PUT)!;
    const writer = new EntryWriter();
    const shared = (effects: readonly Effect[]): Uint8Array => {
      writer.open({ nowUs: NOW_US, firstPartition: 12 });
      for (const effect of effects) writer.effect(effect, true);
      return writer.finish();
    };
    const next = { ...put, partition: 9, offset: 5, count: 3 };
    const effects = [put, IDLE_CURSOR, next, { ...next, partition: 10 }];
    expect(decode(shared(effects))).toEqual(effects);
    expect(shared(effects).length - encode(effects.slice(0, 2)).length).toBe(8);
    for (const [name, value] of Object.entries(put).filter(([it]) => it !== 'kind')) {
      const other = Array.isArray(value) ? value.with(3, (value[3] + 1) >>> 0) : value + 1;
      const pair = [put, { ...put, [name]: other }];
      expect(decode(shared(pair)), name).toEqual(pair);
    }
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
