// The part of `routing` with fixed pieces of work: the CPU time of filters beside another build, and that of ten times the
// messages, routes and links.

import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMeter } from '../probes/node-use.ts';
import { atMost } from '../runner/figure.ts';
import type { Run, Turn } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { times } from '../runner/timing.ts';

const CPU = 'CPU per unit of work (µs)';

/** A cost that grows with the square would give 10. */
const LINEAR = atMost(1.5);

/** Payloads of 10 KB, but for the first, and the number of routes that each test another field. */
const FILTERS = {
  'filter, small': { payload: { f0: 1, filling: 'x'.repeat(220) }, routes: 1, count: 100_000 },
  'filter, 1 field': { payload: fields(450, (i) => `value number ${i}`), routes: 1, count: 4000 },
  'filter, 64 texts': { payload: fields(64, (i) => `${i}`.padEnd(150)), routes: 64, count: 4000 },
  'filter, 64 numbers': { payload: fields(800, (i) => i + 0.5), routes: 64, count: 4000 },
};

/** Does a piece of work of some size in a new queue, and returns its units. */
type Work = (node: Node, queue: string, size: number) => Promise<number>;

/** Each with its usual size. */
const SCALED: Record<string, readonly [number, Work]> = {
  messages: [
    10_000,
    async (node, queue, count) => {
      await node.post('push', { items: times(count, (n) => ({ queue, payload: { n } })) });
      await node.post('configure', {
        queue: `${queue}r`,
        from: queue,
        where: 'data.n < 9',
        start: 'all',
      });
      await node.post('feed', { from: 'earliest', queues: [queue], where: 'data.n < 9' });
      return count;
    },
  ],
  routes: [
    10,
    async (node, queue, count) => {
      const sources = times(count, (i) => `${queue}s${i}`);
      await node.post('push', {
        items: sources.flatMap((it) => times(200, (payload) => ({ queue: it, payload }))),
      });
      for (const from of sources)
        await node.post('configure', { queue: `${from}r`, from, start: 'all' });
      return count;
    },
  ],
  links: [
    1000,
    (node, queue, count) =>
      link(
        node,
        queue,
        times(count, (offset) => ({ partition: 'p', offset, transactionId: `t${offset}` })),
      ),
  ],
  'links with one id': [
    500,
    (node, queue, count) =>
      link(
        node,
        queue,
        times(count, (i) => ({ partition: `p${i}`, offset: 0, transactionId: 'created' })),
        100,
      ),
  ],
};

/** Adds the figures to a run. */
export async function measureCosts(run: Run): Promise<void> {
  const share = run.settings.quick ? 0.1 : 1;
  await run.turns(
    { isCold: true },
    async (stage) => {
      const node = await start(stage);
      const turns: Record<string, Turn> = {};
      for (const [name, { payload, routes, count }] of Object.entries(FILTERS)) {
        turns[name] = node.turn(1, async (queue) => {
          await node.post('configure', { queue });
          for (let i = 0; i < routes; i += 1)
            await node.post('configure', {
              queue: `${queue}r${i}`,
              from: queue,
              where: `data.f${i} = 'no'`,
            });
          const items = times(count / 40, () => ({ queue, payload }));
          for (let i = 0; i < 40 * share; i += 1) await node.post('push', { items });
          return count * share;
        });
      }
      return turns;
    },
    async (stage) => {
      if (!stage.isOwnBuild) return {};
      const node = await start(stage);
      const turns: Record<string, Turn> = {};
      for (const [name, [size, work]] of Object.entries(SCALED)) {
        turns[name] = node.turn(10, (queue) => work(node, queue, size * share));
        turns[`10 × ${name}`] = node.turn(1, (queue) => work(node, queue, 10 * size * share));
      }
      return turns;
    },
  );
  for (const name of Object.keys(FILTERS)) run.targetAgainst(name, CPU, atMost(1));
  for (const name of Object.keys(SCALED)) run.ratio(CPU, [`10 × ${name}`, name], LINEAR);
}

interface Node {
  post(path: string, body: object): Promise<string>;
  /** Repeats some work in new queues, waits for their routes, and deletes them. */
  turn(repeats: number, work: (queue: string) => Promise<number>): Turn;
}

async function start(stage: Stage): Promise<Node> {
  const server = await stage.node();
  const connection = stage.connect(server);
  const queues = async (): Promise<{ name: string; route?: { catchingUp: boolean } }[]> =>
    JSON.parse(await connection.request('GET', '/api/v1/resources/queues')).queues;
  let count = 0;
  return {
    post: (path, body) => connection.request('POST', `/api/v1/${path}`, body),
    turn: (repeats, work) => async () => {
      const cpuUs = cpuMeter([server]);
      let units = 0;
      for (let i = 0; i < repeats; i += 1) units += await work(`q${count++}`);
      while ((await queues()).some(({ route }) => route?.catchingUp)) await sleep(100);
      const values = { [CPU]: cpuUs() / units };
      for (const { name } of await queues())
        await connection.request('DELETE', `/api/v1/resources/queues/${name}?force=true`);
      return values;
    },
  };
}

/** Pushes messages, and links them into one partition, `batch` in a transaction. */
async function link(
  node: Node,
  queue: string,
  sources: readonly { partition: string; offset: number; transactionId: string }[],
  batch = sources.length,
): Promise<number> {
  const items = sources.map(({ partition, transactionId }) => ({
    queue,
    partition,
    transactionId,
    payload: 1,
  }));
  await node.post('push', { items });
  const links = sources.map((it) => ({ type: 'link', queue: `${queue}l`, from: { queue, ...it } }));
  for (let at = 0; at < links.length; at += batch) {
    const text = await node.post('transaction', { operations: links.slice(at, at + batch) });
    if (JSON.parse(text).success !== true) throw new Error(text.slice(0, 200));
  }
  return links.length;
}

function fields(count: number, valueOf: (i: number) => unknown): object {
  return Object.fromEntries(times(count, (i) => [`f${i}`, valueOf(i)]));
}
