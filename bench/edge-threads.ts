// CPU time per message of each kind of thread: one node with one HTTP worker against another build and against
// no worker, and the leader and followers of three nodes with one worker each.
//
//   npm run bench:edge -- --against CHECKOUT [--batches 1,100] [--rounds 3] [--load all]

import { conclude } from './bars/conclude.ts';
import { nodeLoad, withNode } from './bars/single-node.ts';
import { BrokerCluster } from './broker-cluster.ts';
import type { BrokerProcess } from './broker-process.ts';
import type { Figure } from './figure.ts';
import { entryOf } from './launcher.ts';
import type { LoadOptions } from './load/options.ts';
import { median } from './statistics.ts';
import { textTable } from './text-table.ts';
import { measureCosts } from './thread-cost.ts';
import type { Cost } from './thread-cost.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const CORE_RATIO_MAX = 0.4;
const TOTAL_RATIO_MAX = 1.3;

/** Each thread compiles its own code, which takes seconds when the cores are busy. */
const WARMUP_SECONDS = { firstRound: 7, laterRound: 1, cluster: 11 };

const ONE_WORKER = { QUEEN_HTTP_WORKERS: '1' };
const PARTS = ['core', 'workers', 'storage', 'runtime', 'total'] as const;

/** The measurements of one node. */
interface Row {
  readonly name: string;
  readonly batch: number;
  readonly rounds: (Cost & { readonly messagesPerSecond: number })[];
}

const options = readToolOptions(
  'npm run bench:edge -- --against CHECKOUT [options]',
  {
    against: { type: 'string', what: 'a built checkout to compare this one with' },
    batches: { type: 'string', default: '1,100', what: 'messages per push' },
    load: { type: 'string', default: 'all', what: 'all: push, pop and ack; push: pushes only' },
    rounds: {
      type: 'string',
      default: '3',
      what: 'rounds on the single nodes; figures are medians',
    },
    seconds: { type: 'string', default: '4', what: 'length of one measurement' },
    json: { type: 'string', what: 'file for the figures' },
  },
  ({ against, batches, load, rounds, seconds, json }) => {
    if (against === undefined) throw new Error('--against is missing: name a built checkout');
    if (load !== 'all' && load !== 'push') throw new Error(`--load wants all or push, not ${load}`);
    return {
      against,
      batches: batches.split(',').map((text) => wholeNumber('batches', text, 1)),
      isPushOnly: load === 'push',
      rounds: wholeNumber('rounds', rounds, 1),
      seconds: wholeNumber('seconds', seconds, 1),
      json,
    };
  },
);

const rows: Row[] = [];
const figures: Figure[] = [];
for (const batch of options.batches) {
  const [other, none, one] = (await withNodes((nodes) => measureNodes(nodes, batch))) as [
    Row,
    Row,
    Row,
  ];
  rows.push(other, none, one, ...(await measureCluster(batch)));
  figures.push(
    ratio('core', [one, other], CORE_RATIO_MAX),
    ratio('total', [one, none], TOTAL_RATIO_MAX),
  );
}
console.log('Microseconds of CPU per message, by thread:\n');
console.log(
  `${textTable(['per push', 'node', ...PARTS, 'messages/s'], rows.map(cellsOf)).join('\n')}\n`,
);
conclude({ figures, details: rows }, options.json);

/** The nodes live through all rounds, so that they warm up only once. */
function withNodes<T>(use: (nodes: Record<string, BrokerProcess>) => Promise<T>): Promise<T> {
  const withOwn = (other: BrokerProcess): Promise<T> =>
    withNode((none) =>
      withNode((one) => use({ 'other build': other, 'no worker': none, 'one worker': one }), {
        environment: ONE_WORKER,
      }),
    );
  return withNode(withOwn, { entry: entryOf(options.against) });
}

async function measureNodes(nodes: Record<string, BrokerProcess>, batch: number): Promise<Row[]> {
  const measured = Object.keys(nodes).map((name): Row => ({ name, batch, rounds: [] }));
  for (let round = 0; round < options.rounds; round += 1) {
    console.error(`${batch} per push: round ${round + 1} of ${options.rounds}`);
    const warmupSeconds = round === 0 ? WARMUP_SECONDS.firstRound : WARMUP_SECONDS.laterRound;
    // In alternating order, so that a drift in the machine's speed favours none.
    for (const { name, rounds } of round % 2 === 0 ? measured : measured.toReversed()) {
      const costs = await measureCosts({ ...loadOf(nodes[name]!, batch), warmupSeconds });
      rounds.push({ ...costs.nodes[0]!, messagesPerSecond: costs.messagesPerSecond });
    }
  }
  return measured;
}

/** One longer run, with the clients spread over all members. Costs are per message of the whole cluster. */
async function measureCluster(batch: number): Promise<Row[]> {
  console.error(`${batch} per push: three nodes`);
  const cluster = await BrokerCluster.found(ONE_WORKER);
  try {
    const { urls, pids } = cluster;
    const leader = await cluster.leader();
    const { nodes, messagesPerSecond } = await measureCosts({
      ...loadOf({ url: urls[0]!, pid: pids[0]! }, batch),
      urls,
      pids,
      seconds: 2 * options.seconds,
      warmupSeconds: WARMUP_SECONDS.cluster,
    });
    if ((await cluster.leader()) !== leader) throw new Error('the leader changed during the run');
    const members = nodes.map((cost, i) => ({
      name: i + 1 === leader ? 'leader of three' : 'follower',
      batch,
      rounds: [{ ...cost, messagesPerSecond }],
    }));
    return members.toSorted((a, b) => b.name.localeCompare(a.name));
  } finally {
    await cluster.end();
  }
}

function loadOf(node: Pick<BrokerProcess, 'url' | 'pid'>, batch: number): LoadOptions {
  return {
    ...nodeLoad(node, { partitions: 1000, seconds: options.seconds, prefill: false }),
    batch,
    producers: batch === 1 ? 64 : 8,
    ...(options.isPushOnly && { consumers: 0 }),
  };
}

function cellsOf({ name, batch, rounds }: Row): string[] {
  const of = (part: keyof Row['rounds'][number]): number => median(rounds.map((it) => it[part]));
  const costs = PARTS.map((part) => of(part).toFixed(batch < 10 ? 1 : 2));
  return [String(batch), name, ...costs, of('messagesPerSecond').toFixed(0)];
}

function ratio(part: keyof Cost, [row, base]: readonly [Row, Row], most: number): Figure {
  const ratios = row.rounds.map((cost, round) => cost[part] / base.rounds[round]![part]);
  return {
    name: `${row.batch} per push: ${part}, ${row.name} ÷ ${base.name}`,
    measured: median(ratios),
    unit: '×',
    bar: { kind: 'atMost', value: most },
    note: ratios.map((it) => it.toFixed(2)).join(', '),
  };
}
