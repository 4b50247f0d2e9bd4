// What writers add to the lanes of a topic, and what reads find there.

import { encodeUtf8 } from '@queen-ts/base';
import { laneOf } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { completed } from '../../state/view.ts';
import { pushCommand } from '../../testing/commands.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { laneRecords } from '../../testing/lanes.ts';
import { isPastMark, topicOf } from './queries.ts';
import { readLane } from './read.ts';

function start(options = {}) {
  const driver = new EngineDriver();
  driver.configure('t', { kafkaPartitions: 1, ...options });
  return driver;
}

const laneOfName = (name, lanes) => laneOf(encodeUtf8(name), 0, encodeUtf8(name).length, lanes);
const item = (partition, data, fields = {}) => ({ queue: 't', partition, data, ...fields });
const values = (engine, request = {}, queue = 't') =>
  laneRecords(engine, queue, { lane: 0, ...request }).map(({ text }) => JSON.parse(text));
const range = (from, to) => Array.from({ length: to - from }, (_, i) => from + i);

/** Pushes with one named lane for each distinct partition. */
function produce(driver, items, lanes) {
  const ids = { idBase: driver.mintId(items.length), hashKey: driver.hashKey };
  return driver.plan({ ...pushCommand(items, ids), lanes: Uint32Array.from(lanes) });
}

function read({ engine }, request) {
  const view = engine.view(engine.nowUs);
  const all = { lane: 0, offset: 0, bytesMax: Infinity, countMax: Infinity };
  return completed(readLane(view, topicOf(view, 't'), { ...all, ...request }));
}

describe('a push', () => {
  test('goes to the lanes that its partitions hash to, in each of its topics', () => {
    const driver = start({ kafkaPartitions: 16 });
    driver.configure('u', { kafkaPartitions: 3 });
    const names = range(0, 1500).map((i) => `customer-${i}`);
    const queues = ['t', 'plain', 'u'];
    driver.push(names.flatMap((name) => queues.map((queue) => item(name, name, { queue }))));
    for (const [queue, lanes] of Object.entries({ t: 16, u: 3 })) {
      for (const lane of range(0, lanes)) {
        const expected = names.filter((name) => laneOfName(name, lanes) === lane);
        expect(values(driver.replica, { lane }, queue)).toEqual(expected);
      }
    }
    expect(values(driver.engine, { lane: 7 })).toContain('customer-7');
    expect(driver.engine.state.lanes.count).toBe(19);
  });

  test('has the results, and leaves the listings, that it has without lanes', () => {
    const [plain, topic] = [{}, { kafkaPartitions: 4 }].map((options) => {
      const driver = new EngineDriver();
      driver.configure('t', options);
      const pushed = driver.push('abcabd'.split('').map((name, i) => item(name, i, { id: name })));
      const popped = driver.pop({ queue: 't', batch: 100, partitions: 0 }).messages;
      const queues = driver.list().map((queue) => ({ ...queue, options: undefined }));
      return { pushed, popped, queues, partitions: driver.engine.partitionCount() };
    });
    expect(topic).toEqual(plain);
  });

  test('adds no pointer for a duplicate', () => {
    const driver = start();
    driver.push([item('a', 1, { id: 'x' }), item('a', 2, { id: 'x' })]);
    driver.push([item('a', 3, { id: 'x' }), item('a', 4, { id: 'y' })]);
    driver.push(item('a', 5, { id: 'y' }));
    expect(values(driver.engine)).toEqual([1, 4]);
  });

  test('that names its lanes keeps the order of its items in each', () => {
    const driver = start({ kafkaPartitions: 2 });
    const items = 'abxaabcyxa'.split('').map((name, i) => item(name, i));
    produce(driver, items, [1, 1, 0, 1, 0]);
    expect(values(driver.replica, { lane: 0 })).toEqual([2, 7, 8]);
    expect(values(driver.replica, { lane: 1 })).toEqual([0, 1, 3, 4, 5, 6, 9]);
    const records = laneRecords(driver.engine, 't', { lane: 1, offset: 3 });
    const places = records.map((it) => `${it.offset}:${it.partition}${it.partitionOffset}`);
    expect(places).toEqual(['3:a2', '4:b1', '5:c0', '6:a3']);
  });

  test('is not added to lanes that begin after it, and stays in its lane when they grow', () => {
    const driver = new EngineDriver();
    driver.push(item('customer-7', 'before'));
    driver.configure('t', { kafkaPartitions: 1 });
    driver.push(item('customer-7', 'one'));
    driver.configure('t', { kafkaPartitions: 16 });
    driver.push(item('customer-7', 'sixteen'));
    expect([0, 7].map((lane) => values(driver.engine, { lane }))).toEqual([['one'], ['sixteen']]);
  });
});

describe('a read', () => {
  test('begins at any offset, also inside a run and in blocks that are not cached', () => {
    const driver = start();
    driver.checksRows = false;
    for (let i = 0; i < 600; i += 4) {
      const items = 'aaba'.split('').map((name, k) => item(name, i + k));
      produce(driver, items, [0, 0]);
    }
    for (const offset of range(0, 601).toReversed()) {
      const expected = range(offset, Math.min(offset + 6, 600));
      expect(values(driver.replica, { offset, countMax: 6 })).toEqual(expected);
    }
  });

  test('stops at its size, but returns the first record whatever the limit', () => {
    const driver = start();
    driver.push(range(0, 10).map(() => item('a', 'x'.repeat(1000))));
    const counts = [-1, 0, 1, 2500, Infinity].map((bytesMax) => read(driver, { bytesMax }).count);
    expect(counts).toEqual([1, 1, 1, 3, 10]);
    expect(read(driver, { countMax: 0 })).toMatchObject({ start: 0, end: 10, slices: [] });
  });

  test('tells an unknown lane and an offset out of range from an empty result', () => {
    const driver = start();
    expect(read(driver, {})).toMatchObject({ start: 0, end: 0, isOutOfRange: false, count: 0 });
    expect(read(driver, { offset: 1 })).toMatchObject({ isOutOfRange: true, count: 0 });
    expect(read(driver, { offset: -1 }).isOutOfRange).toBe(true);
    expect([-1, 1].map((lane) => read(driver, { lane }))).toEqual([undefined, undefined]);
  });

  test('has a mark that is passed when its lane grows or its topic is deleted', () => {
    const driver = start({ kafkaPartitions: 2 });
    const marks = [0, 1].map((lane) => read(driver, { lane }).mark);
    const passed = () => marks.map((mark) => isPastMark(driver.engine.view(0), mark));
    expect(passed()).toEqual([false, false]);
    produce(driver, [item('a', 1)], [1]);
    expect(passed()).toEqual([false, true]);
    driver.deleteQueue('t');
    driver.configure('t', { kafkaPartitions: 2 });
    expect(passed()).toEqual([true, true]);
  });
});
