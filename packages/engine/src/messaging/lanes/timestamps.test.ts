// Look-ups by record timestamp, compared with a linear search.

import { expect, test } from 'vitest';
import { completed } from '../../state/view.ts';
import { pushCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { topicOf } from './queries.ts';
import { findByTimestamp, findHighestTimestamp } from './timestamps.ts';

/** A topic of one lane with one block for each list of timestamps. Its records alternate between two partitions. */
function start(blocks) {
  const driver = new EngineDriver();
  driver.checksRows = false;
  driver.configure('t', { kafkaPartitions: 1 });
  for (const timestamps of blocks) {
    const items = timestamps.map((timestamp, i) => ({
      queue: 't',
      partition: `p${i % 2}`,
      headers: timestamp === undefined ? {} : { 'kafka.timestamp': String(timestamp) },
    }));
    const ids = { idBase: driver.mintId(items.length), hashKey: driver.hashKey };
    driver.plan({ ...pushCommand(items, ids), lanes: Uint32Array.of(0, 0) });
  }
  return driver;
}

function search(engine, timestamp) {
  const view = engine.view(0);
  const topic = topicOf(view, 't');
  return timestamp === undefined
    ? findHighestTimestamp(view, topic, 0)
    : findByTimestamp(view, topic, 0, timestamp);
}

const find = (engine, timestamp) => completed(search(engine, timestamp));
const trim = (driver, offset) =>
  driver.plan({ kind: 'trimLanes', queue: 't', lanes: [{ lane: 0, offset }] });

test('finds the first record at or after a time, and the highest, wherever the lane starts', () => {
  // They rise and fall, repeat, and have two outliers.
  const all = Array.from({ length: 120 }, (_, i) => (i >> 2) + ((i * 37) % 23));
  Object.assign(all, { 13: 500, 58: 200, 119: -1 });
  const driver = start(Array.from({ length: 40 }, (_, i) => all.slice(i * 3, i * 3 + 3)));
  for (let first = 0; first <= all.length; first += 1) {
    trim(driver, first);
    const records = all.map((timestamp, offset) => ({ offset, timestamp })).slice(first);
    for (const time of [0, 9, 20, 33, 45, 50, 60, 200, 201, 500, 501]) {
      expect(find(driver.replica, time)).toEqual(records.find((it) => it.timestamp >= time));
    }
    const highest = Math.max(0, ...all.slice(first));
    expect(find(driver.replica)).toEqual(records.find((it) => it.timestamp === highest));
  }
});

test('a message without a timestamp has the date of its append', () => {
  const driver = start([[5], [undefined]]);
  const appended = { offset: 1, timestamp: Math.floor(driver.nowUs / 1000) };
  expect([find(driver.engine, 6), find(driver.engine)]).toEqual([appended, appended]);
  expect(find(driver.engine, appended.timestamp + 1)).toBeUndefined();
});

test('a lane that was never written has no record at any time', () => {
  const { engine } = start([]);
  expect([find(engine, 0), find(engine)]).toEqual([undefined, undefined]);
});

test('a search of a long lane reads few headers, and survives a trim between its slices @slow', () => {
  const driver = start(Array.from({ length: 2000 }, (_, i) => [i]));
  const cold = restoredFrom(driver);
  expect(find(cold, 777)).toEqual({ offset: 777, timestamp: 777 });
  expect(cold.state.lanes.blocks.reads).toBeLessThan(60);
  const read = search(driver.replica, 777);
  expect(read.next().done).toBe(false);
  trim(driver, 1900);
  expect(completed(read)).toEqual({ offset: 1900, timestamp: 1900 });
});
