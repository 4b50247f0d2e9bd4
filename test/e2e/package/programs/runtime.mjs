// What an application does with the SDK, for every runtime that runs it as a process.

import assert from 'node:assert/strict';
import process from 'node:process';
// @boundaries-ignore it runs in a project that has installed the package
import { Queen, watch } from 'queen-ts';

const [url, name] = process.argv.slice(2);
const queen = new Queen({ url, closeTimeoutMillis: 1 });
const queue = () => queen.queue(name);
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

await queue().create();
for (let round = 0; round < 3; round += 1) {
  // The long poll of a closed worker must not take the next message.
  const worker = queue().consume(() => {});
  await pause(200);
  await worker.close();
  await queue().send(round);
  const [message] = await queue().timeoutMillis(10_000).wait(true).pop();
  assert.equal(message?.data, round);
  await queen.ack(message);
}

const packed = new Queen({ url, binaryPush: true, pushCompression: true, handleSignals: false });
assert.equal((await packed.queue(`${name}-packed`).send('x'.repeat(5000))).status, 'queued');
await packed.close();

const target = { queue: name, partition: 'Default', offset: 2 };
for (const events of [watch(url, target), queue().partition('Default').watch({ offset: 2 })]) {
  assert.equal((await events.next()).value.payload, 2);
  await events.return();
}

void queue()
  .each()
  .consume(async ({ data }) => {
    if (data !== 'long') return data * 2;
    process.stdout.write('running\n');
    return pause(600_000);
  });
assert.equal(await (await queue().submit(21)).result(), 42);
await queue().send('long');
