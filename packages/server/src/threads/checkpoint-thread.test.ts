// The checkpoint thread gives the bytes that the core thread would, and its death fails only the checkpoint.

import { Worker } from 'node:worker_threads';
import { EngineDriver } from '@queen-ts/engine/testing';
import { expect, onTestFinished, test } from 'vitest';
import { readConfig } from '../config/config.ts';
import { CheckpointThread, wantsCheckpointThread } from './checkpoint-thread.ts';

/** Has several chunks of rows, reused rows, long names, and cursors of two groups, some of them leased. */
function filledDriver() {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const fill = (queue, count, prefix = 'p') =>
    driver.push(Array.from({ length: count }, (_, i) => ({ queue, partition: prefix + i })));
  fill('gone', 700);
  fill('q', 4500);
  driver.deleteQueue('gone');
  fill('q', 900, 'n'.repeat(200));
  driver.pop({ queue: 'q', group: 'a', batch: 6000, partitions: 6000, autoAck: true });
  driver.pop({ queue: 'q', group: 'b', batch: 100, partitions: 100 });
  driver.pop({ queue: 'q', group: 'b', batch: 900, partitions: 900, autoAck: true });
  return { driver, fill };
}

test('encodes the frozen rows, whatever is written meanwhile', async () => {
  const { driver, fill } = filledDriver();
  const entry = new URL('checkpoint-worker.ts', import.meta.url);
  const thread = new CheckpointThread(new Worker(entry, { execArgv: ['--conditions=source'] }));
  onTestFinished(() => thread.close());
  const first = driver.engine.freeze();
  const expected = Buffer.concat([...first.pieces()]);
  first.release();
  const steps = [...driver.engine.freeze().piecesAndBatches()];
  fill('q', 5000);
  const batches = steps.filter((it) => 'rows' in it);
  expect(batches.length).toBeGreaterThan(20);
  const encoded = [
    ...(await thread.encode(batches.slice(0, 1))),
    ...(await thread.encode(batches.slice(1))),
  ];
  const actual = Buffer.concat(steps.map((it) => ('rows' in it ? encoded.shift()! : it)));
  expect(actual.equals(expected)).toBe(true);
  expect(thread.spentUs).toBeGreaterThan(0);
});

test.each([
  [512, 1_500_000, false],
  [1024, 1_500_000, false],
  [2048, 500_000, true],
  [Infinity, 500_000, true],
  [Infinity, 499_999, false],
])('a node of %d MiB with %i rows uses the thread: %s', (mib, rowCount, expected) => {
  expect(wantsCheckpointThread(readConfig({}, mib * 2 ** 20), rowCount)).toBe(expected);
});

test('rejects the open call and later ones when the thread dies', async () => {
  const thread = new CheckpointThread(
    new Worker('throw new Error("broken")', { eval: true, execArgv: [] }),
  );
  await expect(thread.encode([])).rejects.toMatchObject({ cause: { message: 'broken' } });
  await expect(thread.encode([])).rejects.toThrow('the checkpoint thread has ended');
});
