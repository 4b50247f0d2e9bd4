// The commands of `queen-ts` that move many rows. Their time includes the start of the process.

import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inParallel, times } from '../runner/timing.ts';
import { bulk } from './scene.ts';
import type { Feature, Features, Scene } from './scene.ts';
import { fill } from './sdk.ts';

/** Runs a command, which must succeed. Returns the file that has its output. */
async function run({ stage, urls }: Scene, args: readonly string[]): Promise<string> {
  const file = join(stage.folder(), 'output');
  const output = openSync(file, 'w');
  const all = [join(stage.checkout, 'scripts/queen-ts.mjs'), ...args, '--url', urls.join()];
  const child = stage.spawn(process.execPath, all, {}, ['ignore', output, 'inherit']);
  closeSync(output);
  const [code] = (await once(child, 'exit')) as [number];
  if (code !== 0) throw new Error(`queen-ts ${args.join(' ')} has ended with ${code}`);
  return file;
}

/** Runs a command, and returns how many rows it has printed. */
async function rowsOf(scene: Scene, line: string): Promise<number> {
  const bytes = readFileSync(await run(scene, [...line.split(' '), '-o', 'ndjson']));
  let count = 0;
  for (let at = 0; (at = bytes.indexOf(0x0a, at) + 1) > 0;) count += 1;
  return count;
}

type Prepare = (scene: Scene, count: number) => Promise<unknown>;

/** A command that must print one row for each that `prepare` has stored, unless `rows` says otherwise. */
function command(prepare: Prepare, line: string, rows?: number): Feature {
  const measure = bulk(async (scene, count) => {
    await prepare(scene, count);
    return async () => {
      const printed = await rowsOf(scene, line.replace('COUNT', String(count)));
      if (printed !== (rows ?? count)) throw new Error(`${line} has printed ${printed} rows`);
    };
  });
  return { measure };
}

function pushFile(
  name: string,
  head: string,
  row: (entity: string, filling: string) => string,
): Feature {
  const measure = bulk(async (scene, count) => {
    const { stage, payload, entities } = scene;
    const file = join(stage.folder(), name);
    writeFileSync(
      file,
      head + times(count, (i) => row(`e${i % entities}`, payload.filling)).join('\n'),
    );
    return () => run(scene, ['push', 'in', file, '--partition-key', 'entity']);
  });
  return { beside: 'send', ratioMin: 0.7, measure };
}

function each(store: (scene: Scene, i: number) => Promise<unknown>): Prepare {
  return (scene, count) => {
    let stored = 0;
    return inParallel(scene.callers, async () => {
      while (stored < count) await store(scene, stored++);
    });
  };
}

/** Fails whole batches, which is quick however long the partitions are. */
const failed: Prepare = async (scene, count) => {
  const { queen } = scene;
  await fill(scene, count);
  const queue = queen
    .queue('in')
    .group('workers')
    .subscriptionMode('all')
    .batch(500)
    .partitions(500);
  while ((await queen.deadLetters.count()).count < count)
    await queen.ack(await queue.pop(), 'dlq', { error: 'refused' });
};

const keys = each(({ queen, payload }, i) =>
  queen.kv.put('rows', `e${i}`, payload, { forever: true }),
);
const jobs = each(({ queen, payload }) => queen.queue('in').submit(payload));

/** `push` is compared with the SDK's sends. */
export const CLI: Features = {
  'push-csv': pushFile('rows.csv', 'entity,filling\n', (entity, filling) => `${entity},${filling}`),
  'push-jsonl': pushFile('rows.jsonl', '', (entity, filling) =>
    JSON.stringify({ entity, filling }),
  ),
  'cli-tail': command(fill, 'tail in --all'),
  'cli-feed': command(fill, 'feed in'),
  'cli-find': command(fill, 'find text xxx --queue in --limit COUNT'),
  'cli-pop': {
    measure: bulk(async (scene, count) => {
      await fill(scene, count);
      return async () => {
        for (let left = count; left > 0;)
          left -= await rowsOf(scene, `pop in --ack --limit ${left}`);
      };
    }),
  },
  'cli-dlq-list': command(failed, 'dlq list in --limit COUNT'),
  'cli-dlq-redrive': command(failed, 'dlq redrive in --yes', 1),
  'cli-dlq-purge': command(failed, 'dlq purge in --yes', 1),
  'cli-kv-list': command(keys, 'kv list rows --limit COUNT'),
  'cli-job-list': command(jobs, 'job list --queue in --limit COUNT'),
};
