// The feed over a backlog in segments, beside a group that drains the same backlog. With `--cold`, the node has the
// memory and disk limits of `backlog`.

import { resolve } from 'node:path';
import { HttpConnection } from '../http/connection.ts';
import { optional, toggle, whole } from '../options.ts';
import { cpuMeter, memoryOf, MIB } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';
import { temporaryFolder } from '../runner/temporary-folder.ts';
import { hasSettled, timed, timeIsUp, until } from '../runner/timing.ts';
import { copyBacklog } from '../store/fill.ts';
import { startNodes } from '../store/nodes.ts';
import { workers } from '../store/readers.ts';
import type { Reader } from '../store/readers.ts';

const RATE = 'read (msg/s)';

export const benchmark = defineBenchmark({
  what: 'the feed over a backlog, beside a group that drains it',
  options: {
    messages: whole(
      1_500_000,
      'messages of the backlog; 8000000 is larger than the memory of --cold',
      1000,
    ),
    partitions: whole(100_000, 'its partitions'),
    seconds: whole(30, 'longest time of one reader'),
    cold: toggle('a container of 512 MiB with a slow disk; needs Docker'),
    fills: optional('folder that keeps the filled directory for later runs'),
  },
  quick: '--messages=1000 --partitions=100 --seconds=1',
  rounds: 1,
  measure: async (run, { messages, partitions, seconds, cold, fills, warmupSeconds }) => {
    const temporary = temporaryFolder('queen-bench-', () => {});
    const filling = { folder: resolve(fills ?? temporary.path), restSeconds: warmupSeconds };
    const backlog = { messages, partitions, nodes: 1, queueOptions: {} };
    const contestant =
      (reader: Reader): Measure =>
      async (stage) => {
        if (!stage.isOwnBuild) return undefined;
        const nodes = await startNodes(stage, await copyBacklog(stage, backlog, filling), cold);
        const [stop, cpuUs, isLate] = [new AbortController(), cpuMeter(nodes), timeIsUp(seconds)];
        const { count, done } = reader(nodes, backlog, stop.signal);
        const hasEnded = hasSettled(done);
        const ms = await timed(() =>
          until('the reader', () => isLate() || hasEnded() || count() >= messages, Infinity),
        );
        const values = {
          [RATE]: (1000 * count()) / ms,
          'CPU per message (µs)': cpuUs() / count(),
          'memory (MiB)': memoryOf(nodes[0]!) / MIB,
        };
        stop.abort();
        await done;
        return values;
      };
    await run.fresh({ feed: contestant(feed), group: contestant(workers()) });
    run.ratio(RATE, ['feed', 'group'], atLeast(0.5));
    temporary.remove();
  },
});

/** One reader. It asks for the next page before it parses this one, and checks the offsets of every partition. */
const feed: Reader = ([node], _, stop) => {
  const connection = new HttpConnection([node!.url]);
  const offsets = new Map<string, number>();
  let count = 0;
  const ask = (from: number): Promise<string> =>
    connection.request('POST', '/api/v1/feed', { from, maxRecords: 10_000, maxBytes: 2 ** 22 });
  const read = async (): Promise<void> => {
    for (let asked: Promise<string> | undefined = ask(0); asked !== undefined;) {
      const text: string = await asked;
      const { next, caughtUp } = JSON.parse(`{${text.slice(text.lastIndexOf('"next":'))}`);
      asked = caughtUp || stop.aborted ? undefined : ask(next);
      for (const { partition, offset } of JSON.parse(text).entries) {
        if (offset !== (offsets.get(partition) ?? 0))
          throw new Error(`${partition} jumps to offset ${offset}`);
        offsets.set(partition, offset + 1);
        count += 1;
      }
    }
  };
  return { count: () => count, done: read().finally(() => connection.close()) };
};
