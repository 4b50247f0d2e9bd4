// Messages that the SDK is done with must die in V8's young generation (ADR 0021).

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { useSdk } from './fixture.ts';

const { broker, queueName } = useSdk();

const PAYLOAD_BYTES = 1000;

/** Prints the bytes per message that survive a young collection after their acks, as the median of its last rounds. */
const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { Queen } from '@queen-ts/client';
  const [url, name] = process.argv.slice(1);
  const queen = new Queen({ url, binaryPush: true, framedPop: true });
  const [count, survived] = [500, []];
  const collect = () => gc({ type: 'minor' });
  const send = (_, partition) =>
    queen.queue(name).send(Buffer.alloc(${PAYLOAD_BYTES}, 'x').toString(), { partition });
  let [round, left, done] = [0, 0, undefined];
  // At first, collections find messages in flight, which teaches V8 that their objects live long.
  queen.queue(name).concurrency(count).batch(count).each()
    .consume(({ partition }) => round < 3 && partition === '0' && collect())
    .on('completed', () => --left === 0 && setImmediate(done));
  for (; round < 60; round += 1) {
    left = count;
    const acked = new Promise((resolve) => (done = resolve));
    if (round < 3) queueMicrotask(collect);
    await Promise.all(Array.from({ length: count }, send)).then(() => acked);
    collect();
    const young = getHeapSpaceStatistics().find((it) => it.space_name === 'new_space');
    survived.push(young.space_used_size / count);
  }
  await queen.close();
  console.log(String(survived.slice(-15).sort((a, b) => a - b)[7]));`;

test('a young collection frees the payloads of messages that were pushed and acked', async () => {
  const flags = [
    '--conditions=source',
    '--expose-gc',
    '--min-semi-space-size=16',
    '--max-semi-space-size=16',
  ];
  const args = [...flags, '--input-type=module', '-e', PROGRAM, broker.process.url, queueName()];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: import.meta.dirname,
    timeout: 100_000,
  });
  expect(Number.parseFloat(stdout)).toBeLessThan(PAYLOAD_BYTES);
}, 120_000);
