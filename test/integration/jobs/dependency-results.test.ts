// Each result may be as large as a message, so those of a job's dependencies are read in pages.

import { expect, test } from 'vitest';
import { start } from './over-http.ts';

const MIB = 1024 * 1024;

/** Completes the jobs `a`, `b` and `c`, each with 2 MiB of its letter. */
async function withResults() {
  const node = await start();
  await node.submit('a', 'b', 'c');
  for (const message of await node.pop())
    await node.ack(message, { result: message.data.repeat(2 * MIB) });
  return node;
}

test('a read without pages is refused before it loads more than its limit', async () => {
  const { submit, get } = await withResults();
  await submit({ id: 'd', dependsOn: Array.from({ length: 33 }, () => 'a') });
  const { status, code } = await get('/jobs/d/results');
  expect([status, code]).toEqual([413, 'too_large']);
  const { results, next } = await get('/jobs/d/results?from=0');
  expect([results.length, next]).toEqual([2, 2]);
  expect(await get('/jobs/d/results?from=33')).toMatchObject({ text: '{"results":[]}' });
  expect((await get('/jobs/d/results?from=x')).status).toBe(400);
});

test('a handler gets the results of all pages, in their order', async () => {
  const { broker } = await withResults();
  const queen = broker.connect();
  const dependsOn = ['c', 'a', 'b', 'a', 'c'];
  const job = await queen.queue('next').submit(0, { dependsOn });
  void queen
    .queue('next')
    .each()
    .consume((_, { results }) => results!.map((it) => `${it[0]} ${it.length}`));
  expect(await job.result()).toEqual(dependsOn.map((id) => `${id} ${2 * MIB}`));
});
