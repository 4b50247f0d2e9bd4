// A handler that holds the thread, and reports progress without awaiting it.

import { Queen } from '@queen-ts/client';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';

/** A broker in a thread. It delivers two messages once, and counts the extensions of each lease. */
const BROKER = `
const { parentPort, workerData: { counts, messages } } = require('node:worker_threads');
const server = require('node:http').createServer(({ url, headers }, response) => {
  const at = ['/lease/a/extend', '/lease/b/extend'].findIndex((it) => url.endsWith(it));
  if (at >= 0 && headers.authorization === 'Bearer secret') Atomics.add(counts, at, 1);
  if (!url.includes('/pop')) response.end('{"renewed":2}');
  else if (messages.length > 0) response.end(JSON.stringify({ messages: messages.splice(0) }));
}).listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

test.each([
  ['a lease', () => ({ leaseId: 'a' }), [true, false]],
  ['receipts', (id) => ({ leaseId: id, receipt: id, remainingMs: 60_000 }), [true, true]],
])('keeps %s, also for the other handlers', async (_, holdOf, expected) => {
  const counts = new Int32Array(new SharedArrayBuffer(8));
  const messages = ['a', 'b'].map((id) => ({ transactionId: id, partitionId: id, ...holdOf(id) }));
  const broker = new Worker(BROKER, { eval: true, workerData: { counts, messages }, execArgv: [] });
  onTestFinished(() => broker.terminate().then(() => {}));
  const [port] = await once(broker, 'message');
  let nowMs = 0;
  const queen = new Queen({
    url: `http://127.0.0.1:${port}`,
    bearerToken: () => 'secret',
    handleSignals: false,
    timers: { now: () => nowMs, schedule: () => () => {} },
  });
  onTestFinished(() => queen.close({ timeoutMillis: 0 }).catch(() => {}));
  const extended = () => Array.from(counts, (count) => count >= 2);
  const seen = Promise.withResolvers();
  const compute = (_message, { progress }) => {
    for (let i = 0; i < 600 && extended().join() !== expected.join(); i += 1) {
      nowMs += 10_000;
      void progress(i);
      Atomics.wait(counts, 0, Atomics.load(counts, 0), 60);
    }
    seen.resolve(extended());
  };
  queen.queue('q').concurrency(2).each().consume(compute).catch(seen.reject);
  expect(await seen.promise).toEqual(expected);
});
