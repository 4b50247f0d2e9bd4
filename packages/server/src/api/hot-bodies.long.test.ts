// The schemas of hot bodies against the parsers that really read them: what one takes, the other takes,
// once values have the types that their spelling stands for.

import * as fc from 'fast-check';
import {
  CONFIGURED_QUEUE_DEFAULTS,
  DEFAULT_TENANT,
  parseAck,
  parseConfigure,
  parseEphemeralAck,
  parseEphemeralConfigure,
  parseEphemeralPush,
  parsePush,
  parseTransaction,
} from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import type { z } from 'zod';
import { shapeOf } from '../http/input/body-shape.ts';
import { coerce } from '../http/input/coerce.ts';
import { AckBody } from './ack/schemas.ts';
import { ConfigureBody } from './configure/schemas.ts';
import {
  EphemeralAckBody,
  EphemeralConfigureBody,
  EphemeralPushBody,
} from './ephemeral/schemas.ts';
import { PushBody } from './push/schemas.ts';
import { TransactionBody } from './transaction/schemas.ts';

const RUNS = 1000;

const context = {
  hashKey: Uint32Array.of(1, 2, 3, 4),
  tenant: DEFAULT_TENANT,
  producerSub: null,
  mintIds: () => [1, 2, 3, 4] as const,
};

/** Texts short enough for every budget, an empty one often. */
const text = fc.oneof(
  fc.constant(''),
  fc.constantFrom('q', 'ä/😀', '__proto__'),
  fc.string({ maxLength: 9 }),
);
const anything = fc.oneof(text, fc.constantFrom(null, 0, 1.5, true, {}, []));
/** Mostly what fits, sometimes anything. */
const mostly = <T>(fits: fc.Arbitrary<T>) =>
  fc.oneof(
    { weight: 9, arbitrary: fits as fc.Arbitrary<unknown> },
    { weight: 1, arbitrary: anything },
  );
const list = <T>(element: fc.Arbitrary<T>) => fc.array(mostly(element), { maxLength: 4 });

const pushItem = fc.record(
  {
    queue: mostly(fc.constantFrom('q', 'orders.mail')),
    partition: mostly(fc.constantFrom('p', '', null)),
    payload: anything,
    transactionId: mostly(fc.constantFrom('t', '', null)),
    traceId: mostly(fc.constantFrom('no uuid', null)),
  },
  { requiredKeys: [] },
);

const ackItem = fc.record(
  {
    transactionId: mostly(fc.constant('t')),
    partitionId: mostly(fc.constant('1')),
    leaseId: mostly(fc.constantFrom('', null)),
    status: mostly(fc.constantFrom('completed', 'failed', null)),
    error: mostly(fc.constantFrom('e', null)),
  },
  { requiredKeys: ['transactionId', 'partitionId'] },
);

async function check(
  body: fc.Arbitrary<unknown>,
  schema: z.ZodType,
  isTaken: (bytes: Uint8Array) => boolean,
): Promise<{ readonly taken: number; readonly refused: number }> {
  const counts = { taken: 0, refused: 0 };
  const agree = fc.property(mostly(body), (value) => {
    const json = JSON.stringify(value);
    const { success, error } = schema.safeParse(coerce(JSON.parse(json), shapeOf(schema)));
    expect(isTaken(new TextEncoder().encode(json)), `${json}: ${error?.message}`).toBe(success);
    counts[success ? 'taken' : 'refused'] += 1;
  });
  await fc.assert(agree, { numRuns: RUNS, seed: 20_261_130 });
  return counts;
}

/** A property of which one side never comes up says nothing. */
function expectBoth({ taken, refused }: ReturnType<typeof check>): void {
  expect(taken).toBeGreaterThan(RUNS / 10);
  expect(refused).toBeGreaterThan(RUNS / 10);
}

describe('the schema takes exactly what the parser takes', () => {
  test('of a push', async () => {
    const body = fc.record(
      { items: mostly(list(pushItem)), other: anything },
      { requiredKeys: [] },
    );
    expectBoth(
      await check(body, PushBody, (bytes) => parsePush(bytes, context).kind !== 'refused'),
    );
  });

  test('of an ephemeral push', async () => {
    const message = fc.record({ payload: anything }, { requiredKeys: [] });
    const body = fc.record(
      {
        queue: mostly(fc.constantFrom('q', 'orders.mail')),
        partition: mostly(fc.constantFrom('p', '', null)),
        messages: mostly(list(message)),
      },
      { requiredKeys: ['queue', 'messages'] },
    );
    expectBoth(
      await check(body, EphemeralPushBody, (bytes) => !('kind' in parseEphemeralPush(bytes))),
    );
  });

  test('of ephemeral acks', async () => {
    const item = fc.record(
      {
        id: mostly(fc.constant('e:0:p:1.2')),
        status: mostly(fc.constantFrom('completed', 'failed', 'retry', null)),
        error: anything,
      },
      { requiredKeys: ['id'] },
    );
    const body = fc.record(
      {
        queue: mostly(fc.constant('q')),
        group: mostly(fc.constantFrom('g', '', null)),
        acks: mostly(list(item)),
      },
      { requiredKeys: ['queue', 'acks'] },
    );
    expectBoth(
      await check(body, EphemeralAckBody, (bytes) => !('kind' in parseEphemeralAck(bytes))),
    );
  });

  test('of an ephemeral configuration', async () => {
    const number = mostly(fc.constantFrom(0, 1, 70));
    const options = fc.record(
      {
        maxBytes: number,
        maxLength: number,
        policy: mostly(fc.constantFrom('reject', 'dropOldest')),
        ttlSeconds: number,
        leaseSeconds: number,
        retryLimit: number,
        windowBuffer: mostly(fc.record({ ms: number, count: number })),
        other: anything,
      },
      { requiredKeys: [] },
    );
    const body = fc.record(
      { queue: mostly(fc.constant('q')), options: mostly(options) },
      { requiredKeys: ['queue'] },
    );
    const isTaken = (bytes: Uint8Array): boolean => !('kind' in parseEphemeralConfigure(bytes));
    expectBoth(await check(body, EphemeralConfigureBody, isTaken));
  });

  test('of a configuration', async () => {
    const value = (absent: unknown): fc.Arbitrary<unknown> =>
      fc.constantFrom(absent, null, typeof absent === 'number' ? 70 : absent);
    const options = fc.record(
      Object.fromEntries(
        Object.entries(CONFIGURED_QUEUE_DEFAULTS).map(([name, absent]) => [
          name,
          fc.oneof({ weight: 60, arbitrary: value(absent) }, { weight: 1, arbitrary: anything }),
        ]),
      ),
      { requiredKeys: [] },
    );
    const body = fc.record(
      {
        queue: mostly(fc.constant('q')),
        options: mostly(options),
        mode: mostly(fc.constantFrom('merge', 'replace', null)),
        namespace: anything,
        task: anything,
      },
      { requiredKeys: ['options'] },
    );
    // Options beside `queue` are another form of the same, which the schema does not spell out.
    expectBoth(
      await check(
        body,
        ConfigureBody,
        (bytes) => parseConfigure(bytes, context).kind !== 'refused',
      ),
    );
  });
});

describe('the parser takes all that the schema takes', () => {
  const subset = async (
    body: fc.Arbitrary<unknown>,
    schema: z.ZodType,
    isTaken: (bytes: Uint8Array) => boolean,
  ): Promise<number> => {
    let taken = 0;
    const property = fc.property(mostly(body), (value) => {
      const json = JSON.stringify(value);
      if (!schema.safeParse(JSON.parse(json)).success) return;
      taken += 1;
      expect(isTaken(new TextEncoder().encode(json)), json).toBe(true);
    });
    await fc.assert(property, { numRuns: RUNS, seed: 20_261_130 });
    return taken;
  };

  test('of an ack, where a bad item fails alone', async () => {
    const group = mostly(fc.constantFrom('g', null));
    const batch = fc.record({ acknowledgments: list(ackItem), consumerGroup: group });
    const isTaken = (bytes: Uint8Array): boolean => parseAck(bytes, context).kind !== 'refused';
    expect(await subset(fc.oneof(batch, ackItem), AckBody, isTaken)).toBeGreaterThan(RUNS / 10);
  });

  test('of a transaction that has something to do', async () => {
    const push = fc.record({
      type: fc.constant('push'),
      items: fc.array(pushItem, { maxLength: 2 }),
    });
    const inline = pushItem.map((item) => ({ type: 'push', ...item }));
    const ack = ackItem.map((item) => ({ type: 'ack', ...item }));
    const operations = fc.array(fc.oneof(push, inline, ack), { minLength: 1, maxLength: 3 });
    const body = fc.record({ operations });
    const isTaken = (bytes: Uint8Array): boolean => {
      const parsed = parseTransaction(bytes, context);
      // What is well-formed may still have nothing to do, or name no partition.
      return parsed.kind === 'request' || (parsed.kind === 'rolledBack' && parsed.status === 200);
    };
    expect(await subset(body, TransactionBody, isTaken)).toBeGreaterThan(RUNS / 10);
  });
});
