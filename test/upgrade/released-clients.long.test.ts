// The SDK and the command line of the last release work against the current build.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { INHERITED_ENVIRONMENT } from '@queen-ts/bench/launcher';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { useBroker } from '../support/use-broker.ts';
import { buildRelease } from './build-release.ts';
import { LAST_RELEASE } from './releases.ts';

const BUILD_DEADLINE_MS = 600_000;

const broker = useBroker();

describe('the last release', () => {
  let checkout: string;

  beforeAll(async () => {
    checkout = await buildRelease(LAST_RELEASE);
  }, BUILD_DEADLINE_MS);

  it('has an SDK that pushes, consumes, retries, redrives, and uses KV and locks', async () => {
    const { Queen } = await import(
      pathToFileURL(join(checkout, 'packages/client/dist/index.js')).href
    );
    const queen = new Queen({ url: broker.client.url, handleSignals: false });
    onTestFinished(() => queen.close());
    const name = 'sdk';
    const queue = () => queen.queue(name);
    await queue().config({ retryLimit: 1 }).create();
    const items = [0, 1, 2].map((data) => ({ transactionId: `t${data}`, data }));
    for (const partition of ['a', 'b']) await queue().partition(partition).push(items);
    expect(await queue().partition('a').push(items[0])).toMatchObject([{ status: 'duplicate' }]);

    const seen = { a: [], b: [] };
    const worker = queue()
      .group('g')
      .each()
      .consume(({ partition, data }) => {
        seen[partition].push(data);
        if (partition === 'b' && data === 1) throw new Error('refused');
      });
    await eventually('an empty queue', async () => {
      const { pending } = await queen.admin.getQueueDepth(name, 'g');
      return seen.a.length === 3 && seen.b.includes(2) && pending === 0;
    });
    await worker.close();
    expect(seen).toEqual({ a: [0, 1, 2], b: [0, 1, 1, 2] });
    expect(await queen.deadLetters.redrive({ queue: name })).toMatchObject({ moved: 1 });

    await queen.kv.put(name, 'k', { n: 1 }, { ttlSeconds: 600 });
    expect(await queen.kv.get(name, 'k')).toMatchObject({ value: { n: 1 } });
    const lock = queen.lock(name, { ttlSeconds: 600 });
    expect(await lock.run(() => 7)).toMatchObject({ acquired: true, value: 7 });
  });

  it('has an SDK that gets the results of jobs in pop mode, also if it asks for frames', async () => {
    const { Queen } = await import(
      pathToFileURL(join(checkout, 'packages/client/dist/index.js')).href
    );
    const queen = new Queen({ url: broker.client.url, handleSignals: false, framedPop: true });
    onTestFinished(() => queen.close());
    const queue = () => queen.queue('jobs').group('g');
    await queue().create();
    await queue().setMode('pop');
    void queue()
      .concurrency(20)
      .each()
      .consume(({ data }) => data);
    const numbers = Array.from({ length: 100 }, (_, n) => n);
    const results = numbers.map(async (n) => (await queue().submit(n)).result());
    expect(await Promise.all(results)).toEqual(numbers);
  });

  it('has a command line that pushes, pops and inspects', async () => {
    const cli = async (line: string) => {
      const args = [
        join(checkout, 'scripts/queen-ts.mjs'),
        ...line.split(' '),
        '--url',
        broker.client.url,
      ];
      const env = INHERITED_ENVIRONMENT;
      return (await promisify(execFile)(process.execPath, args, { env })).stdout;
    };
    const name = 'cli';
    expect(await cli(`push ${name} --partition p --data {"id":41} -o json`)).toContain('queued');
    expect(await cli(`pop ${name} --group g -o ndjson`)).toContain('{"id":41}');
    expect(await cli(`why ${name} p --group g`)).toMatch(/leased/i);
    expect(await cli('queue list')).toContain(name);
    expect(await cli('cluster status')).toContain('leader');
  });
});
