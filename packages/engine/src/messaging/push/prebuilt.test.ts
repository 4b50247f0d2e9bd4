// A prebuilt push must give the same entries and results as the push that it was made from.

import { prebuildPush, SEALING, withItemResults } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { pushCommand } from '../../testing/commands.ts';
import { EngineDriver } from '../../testing/driver.ts';

const maybe = (arbitrary) => fc.option(arbitrary, { nil: undefined, freq: 2 });

const anyPush = fc.record({
  queues: fc.subarray(['plain', 'topic', 'new', 'secret'], { minLength: 1, maxLength: 2 }),
  hasIds: fc.boolean(),
  isTraced: fc.boolean(),
  isClientKey: fc.boolean(),
  producerSub: fc.constantFrom(null, 'zoë'),
  items: fc.array(
    fc.record({
      place: fc.nat(3),
      id: maybe(fc.nat(500)),
      timestamp: maybe(fc.constantFrom(-1, 5, 2e12)),
      size: fc.integer({ min: 50, max: 90 }),
    }),
    { minLength: 32, maxLength: 50 },
  ),
});

function commandOf(driver, { queues, items, hasIds, isTraced, producerSub }) {
  const list = items.map(({ place, id, timestamp, size }, i) => ({
    queue: queues[place % queues.length],
    partition: `p${place}`,
    data: `${i}`.padEnd(size),
    id: hasIds ? id?.toString() : undefined,
    headers: timestamp && { 'kafka.timestamp': `${timestamp}` },
  }));
  return {
    ...pushCommand(list, {
      idBase: driver.mintId(list.length),
      hashKey: driver.hashKey,
      producerSub,
    }),
    ...(isTraced && { traceIds: new Uint32Array(4 * list.length).fill(7, 0, 4) }),
    ...(queues.includes('secret') && { sealings: new Uint8Array(2).fill(SEALING.KEYLESS) }),
  };
}

function run(limits, pushes, prepare) {
  const driver = new EngineDriver(limits);
  driver.configure('plain', {});
  driver.configure('topic', { kafkaPartitions: 2 });
  driver.configure('secret', { encryptionEnabled: true });
  const outcomes = pushes.map((push, i) => {
    const command = commandOf(driver, push);
    const id = { words: [1, 2, 3, i], isClientKey: push.isClientKey };
    const plan = () =>
      withItemResults(
        driver.cycle(() => driver.engine.plan(prepare(command), id)),
        command,
      );
    // The second is a retry.
    return [plan(), plan()];
  });
  const entries = driver.entries.map(({ head, payload }) =>
    Buffer.concat([head, payload]).toString('hex'),
  );
  return { outcomes, entries };
}

test('entries and results are the same, also with duplicates, refusals and retries @slow', async () => {
  const anyLimits = fc.constantFrom({}, { partitionsMax: 3 }, { entryBytesMax: 1200 });
  const prepare = (command) => {
    const prepared = prebuildPush(command);
    expect(prepared.prebuilt).toBeDefined();
    return prepared;
  };
  await fc.assert(
    fc.property(anyLimits, fc.array(anyPush, { maxLength: 5 }), (limits, pushes) => {
      expect(run(limits, pushes, prepare)).toEqual(run(limits, pushes, (it) => it));
    }),
  );
});

test.each([{}, { kafkaPartitions: 2 }])(
  'the planner reads no item of a push without ids: %j',
  (options) => {
    const driver = new EngineDriver();
    driver.configure('q', options);
    const items = Array.from({ length: 100 }, (_, i) => ({ queue: 'q', data: `message ${i}` }));
    const command = prebuildPush(
      pushCommand(items, { idBase: driver.mintId(100), hashKey: driver.hashKey }),
    );
    const id = { words: [1, 2, 3, 4], isClientKey: false };
    const outcome = driver.cycle(() => driver.engine.plan({ ...command, itemColumns: null }, id));
    expect(outcome).toMatchObject({ baseOffsets: [0], offsets: { length: 0 } });
    expect(driver.pop({ queue: 'q', batch: 100 }).messages.map(({ data }) => data)).toEqual(
      items.map(({ data }) => data),
    );
  },
);

test('a push whose blocks would be far larger than its body is not prebuilt', () => {
  const items = Array.from({ length: 80 }, (_, i) => ({
    queue: 'q',
    partition: `${i % 10}`,
    data: 'a longer text',
  }));
  const ids = { idBase: [1, 2, 3, 4], hashKey: new Uint32Array(4) };
  expect(prebuildPush(pushCommand(items, ids)).prebuilt).toHaveLength(10);
  expect(
    prebuildPush(pushCommand(items, { ...ids, producerSub: 's'.repeat(200) })).prebuilt,
  ).toBeUndefined();
});
