// What routes cost: CPU time for eight filtered groups beside eight plain ones, and the time from a push to its
// delivery through a filtered group beside a plain one. Then filters beside another build, and ten times the work.

import type { HttpConnection } from '../http/connection.ts';
import { whole } from '../options.ts';
import { cpuMeter } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atMost } from '../runner/figure.ts';
import type { Turn } from '../runner/run.ts';
import type { Server, Stage } from '../runner/stage.ts';
import { percentile } from '../runner/statistics.ts';
import { inParallel, timeIsUp, times } from '../runner/timing.ts';
import { measureCosts } from './routing-costs.ts';

const CPU = 'CPU per pushed message (µs)';
const P50 = 'push to delivery p50 (ms)';
const GROUPS = 8;
const PUSHES_PER_ROUND = 8;
const FILLING = 'x'.repeat(220);

interface Popped {
  readonly leaseId: string;
  readonly messages: readonly unknown[];
}

export const benchmark = defineBenchmark({
  what: 'CPU time and delivery latency of filtered groups, beside plain groups',
  options: {
    batch: whole(128, 'messages in a push, each for another partition', GROUPS),
    partitions: whole(1024, 'partitions of the queue'),
    nodes: whole(1, 'members of the cluster'),
    seconds: whole(2, 'length of a turn'),
  },
  quick: '--seconds=1',
  measure: async (run, { batch, partitions, nodes, seconds }) => {
    await run.turns({ seconds }, async (stage) => {
      if (!stage.isOwnBuild) return {};
      const servers = nodes === 1 ? [await stage.node()] : await stage.cluster(nodes);
      const sizes = { batch, partitions };
      return {
        '8 plain groups': await fanOut(stage, servers, sizes, false),
        '8 filtered groups': await fanOut(stage, servers, sizes, true),
        direct: await delivery(stage, servers[0]!, false),
        routed: await delivery(stage, servers[0]!, true),
      };
    });
    run.ratio(CPU, ['8 filtered groups', '8 plain groups'], atMost(1));
    run.ratio(P50, ['routed', 'direct'], atMost(2));
    await measureCosts(run);
  },
});

function popPath(queue: string, group: number, isFiltered: boolean): string {
  const where = isFiltered ? `&where=${encodeURIComponent(`data.kind = ${group}`)}` : '';
  return `/api/v1/pop/queue/${queue}?consumerGroup=g${group}&batch=1000&partitions=0${where}`;
}

/** Pops and acks once, and returns the number of messages. */
async function consume(
  connection: HttpConnection,
  path: string,
  onDelivery = (): void => {},
): Promise<number> {
  const text = await connection.request('GET', path);
  onDelivery();
  const { leaseId = '', messages = [] }: Partial<Popped> = text === '' ? {} : JSON.parse(text);
  if (messages.length > 0)
    await connection.request('POST', '/api/v1/ack/leases', { leases: [{ leaseId }] });
  return messages.length;
}

/** Each round pushes, and then lets every group take all that it is due. */
async function fanOut(
  stage: Stage,
  servers: readonly Server[],
  { batch, partitions }: Record<'batch' | 'partitions', number>,
  isFiltered: boolean,
): Promise<Turn> {
  const queue = isFiltered ? 'filtered' : 'plain';
  const pool = times(GROUPS, () => stage.connect(servers[0]!));
  await pool[0]!.request('POST', '/api/v1/configure', { queue });
  await inParallel(GROUPS, (group) => consume(pool[group]!, popPath(queue, group, isFiltered)));
  let sent = 0;
  const item = (): object => {
    const kind = (sent + Math.floor(sent / partitions)) % GROUPS;
    return { queue, partition: `p${sent++ % partitions}`, payload: { kind, filling: FILLING } };
  };
  return async (seconds) => {
    const [before, cpuUs, isOver] = [sent, cpuMeter(servers), timeIsUp(seconds)];
    while (!isOver()) {
      await inParallel(PUSHES_PER_ROUND, (i) =>
        pool[i]!.request('POST', '/api/v1/push', { items: times(batch, item) }),
      );
      for (let left = PUSHES_PER_ROUND * batch * (isFiltered ? 1 : GROUPS); left > 0;) {
        const counts = await inParallel(GROUPS, (group) =>
          consume(pool[group]!, popPath(queue, group, isFiltered)),
        );
        for (const count of counts) left -= count;
      }
    }
    return { [CPU]: cpuUs() / (sent - before) };
  };
}

/** One message at a time, to a pop that waits for it. */
async function delivery(stage: Stage, server: Server, isFiltered: boolean): Promise<Turn> {
  const queue = isFiltered ? 'routed' : 'direct';
  const [producer, consumer] = [stage.connect(server), stage.connect(server)];
  await producer.request('POST', '/api/v1/configure', { queue });
  const path = `${popPath(queue, 0, isFiltered)}&wait=true`;
  const items = [{ queue, payload: { kind: 0, filling: FILLING } }];
  return async (seconds) => {
    const latencies: number[] = [];
    for (const isOver = timeIsUp(seconds); !isOver();) {
      let pushedMs = 0;
      const popping = consume(
        consumer,
        path,
        () => void latencies.push(performance.now() - pushedMs),
      );
      // This round trip gives the pop time to park.
      await producer.request('GET', '/health');
      pushedMs = performance.now();
      await producer.request('POST', '/api/v1/push', { items });
      await popping;
    }
    return { [P50]: percentile(latencies, 50) };
  };
}
