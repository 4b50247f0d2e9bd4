// How long the inspection routes take on a node with one very large queue, and then with many small
// ones beside it. One group has consumed half of the partitions and holds leases on some of the others.
//
//   npm run bench:totals -- [--partitions 10000000] [--queues 30000]

import { conclude } from './bars/conclude.ts';
import { withNode } from './bars/single-node.ts';
import type { Figure } from './figure.ts';
import { Client } from './queues/client.ts';
import { median } from './statistics.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const PER_REQUEST = 1000;
const POP = `/pop/queue/big?consumerGroup=g&batch=${PER_REQUEST}&partitions=${PER_REQUEST}`;
const OF_GROUP = '/consumer-groups/g/queues/big/partitions';

const LARGE_QUEUE_ROUTES = {
  'queue list': '/resources/queues?totals=true',
  overview: '/resources/overview',
  'group list': '/consumer-groups?totals=true',
  depth: '/resources/queues/big/depth?group=g&includePartitions=false',
  'partition by name': '/resources/queues/big/partitions?name=p0',
  '20 most stuck partitions': `${OF_GROUP}?sort=lag&limit=20`,
  explain: `${OF_GROUP}/p0/explain`,
};

const MANY_QUEUES_ROUTES = {
  'queue page by name, searched': '/resources/queues?sort=name&search=1&limit=50&totals=true',
  'queue page by lag': '/resources/queues?sort=lag&limit=50&totals=true',
  'overview of all queues': '/resources/overview',
};

const options = readToolOptions(
  'npm run bench:totals -- [options]',
  {
    partitions: { type: 'string', default: '10000000', what: 'partitions of the large queue' },
    queues: { type: 'string', default: '30000', what: 'small queues beside it' },
    rounds: { type: 'string', default: '21', what: 'requests per route; figures are medians' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    partitions: wholeNumber('partitions', values.partitions, 1),
    queues: wholeNumber('queues', values.queues, 1),
    rounds: wholeNumber('rounds', values.rounds, 1),
    json: values.json,
  }),
);

const figures = await withNode(async (node) => {
  const client = new Client(node.url);
  await fill(client);
  const large = await measure(client, LARGE_QUEUE_ROUTES);
  await inBatches(options.queues, (from, count) => client.push(count, (i) => `small-${from + i}`));
  const many = await measure(client, MANY_QUEUES_ROUTES);
  if (client.failures > 0) throw new Error(`${client.failures} requests failed`);
  return [...large, ...many];
});
conclude({ figures }, options.json);

async function fill(client: Client): Promise<void> {
  console.error(`creating ${options.partitions} partitions`);
  await inBatches(options.partitions, (from, count) => push(client, count, (i) => from + i));
  console.error('consuming half of them');
  await inBatches(options.partitions / 2, () => client.send('GET', `${POP}&autoAck=true`));
  await client.send('GET', `${POP}&leaseSeconds=3600`);
}

async function inBatches(
  total: number,
  send: (from: number, count: number) => Promise<unknown>,
): Promise<void> {
  for (let from = 0; from < total; from += PER_REQUEST) {
    await send(from, Math.min(PER_REQUEST, total - from));
  }
}

function push(client: Client, count: number, partitionAt: (i: number) => number): Promise<unknown> {
  const item = (_: unknown, i: number): string =>
    `{"queue":"big","partition":"p${partitionAt(i)}","payload":1}`;
  return client.send('POST', '/push', `{"items":[${Array.from({ length: count }, item).join()}]}`);
}

/** Before every request, scattered partitions get messages and others are consumed: nothing is cached. */
async function measure(client: Client, routes: Record<string, string>): Promise<Figure[]> {
  const measured: Figure[] = [];
  for (const [name, path] of Object.entries(routes)) {
    const times: number[] = [];
    for (let round = 0; round < options.rounds; round += 1) {
      await push(client, PER_REQUEST, () => Math.floor(Math.random() * options.partitions));
      await client.send('GET', `${POP}&autoAck=true`);
      const startMs = performance.now();
      await client.send('GET', path);
      times.push(performance.now() - startMs);
    }
    const note = `first ${times[0]!.toFixed(1)} ms, slowest ${Math.max(...times).toFixed(1)} ms`;
    const bar = { kind: 'atMost', value: 50 } as const;
    measured.push({ name, bar, measured: median(times), unit: 'ms', note });
  }
  return measured;
}
