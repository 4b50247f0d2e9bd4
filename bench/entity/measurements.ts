// The measurements of `npm run bench:entity`. Each takes one build and returns its values by name.

import { setTimeout as delay } from 'node:timers/promises';
import { BrokerCluster } from '../broker-cluster.ts';
import { readOptions } from '../load/options.ts';
import { request } from '../load/request.ts';
import { prepareQueue } from '../load/run.ts';
import { processUse } from '../process-use.ts';
import { MeasuredNode } from './node.ts';
import { consumeAll, pushAndConsume, pushUntil } from './traffic.ts';

const ENTITY = '--shape=entity';
/**
 * Another client, whose latency is watched: 200 single messages a second. With too few connections it would fall
 * behind its schedule, and measure its own queue.
 */
const BYSTANDER = '--queue=bystander --batch=1 --rate=200 --producers=64 --partitions=64';
const MEBIBYTE = 1024 * 1024;
const RECLAIM_MS = 120_000;

/** Measures the build at `entry` with about so many messages. */
export type Measurement = (entry: string, messages: number) => Promise<Record<string, number>>;

/** Consumers keep up with producers on one node. The first half of the messages only warms it up. */
export function live(options: string): Measurement {
  return (entry, messages) =>
    MeasuredNode.with(entry, async (node) => {
      const load = node.load(options);
      await pushAndConsume(load, await prepareQueue(load), messages / 2);
      const queue = await prepareQueue(load);
      const { cpuSeconds, diskBytes } = node;
      const pushed = await pushAndConsume(load, queue, messages);
      return {
        cpuUs: ((node.cpuSeconds - cpuSeconds) * 1e6) / pushed.messages,
        diskShare: (node.diskBytes - diskBytes) / (pushed.messages * load.size),
      };
    });
}

/** The entity load on three nodes, through all of them. */
export const liveCluster: Measurement = async (entry, messages) => {
  const cluster = await BrokerCluster.found({}, entry);
  try {
    const load = readOptions([`--url=${cluster.urls.join(',')}`, ENTITY]);
    await pushAndConsume(load, await prepareQueue(load), messages / 2);
    const queue = await prepareQueue(load);
    const before = processUse(cluster.pids).cpuSeconds;
    const pushed = await pushAndConsume(load, queue, messages);
    return { cpuUs: ((processUse(cluster.pids).cpuSeconds - before) * 1e6) / pushed.messages };
  } finally {
    await cluster.end();
  }
};

/** A backlog is stored, the node restarts, and consumers drain it. */
export function drain(options: string): Measurement {
  return (entry, messages) =>
    MeasuredNode.with(entry, async (node) => {
      const load = node.load(options);
      const queue = await prepareQueue(load);
      const pushed = await pushUntil(load, queue, (stored) => stored >= messages);
      await node.restart();
      const { cpuSeconds } = node;
      await consumeAll(load, queue, Promise.resolve(pushed));
      return { cpuUs: ((node.cpuSeconds - cpuSeconds) * 1e6) / pushed.messages };
    });
}

/** Another client's push latency: beside a live entity load, and while a backlog of the same size drains. */
export const latency: Measurement = (entry, messages) =>
  MeasuredNode.with(entry, async (node) => {
    const load = node.load(ENTITY);
    const liveP99Ms = await p99During(
      node,
      pushAndConsume(load, await prepareQueue(load), messages),
    );
    const queue = await prepareQueue(load);
    const pushed = await pushUntil(load, queue, (stored) => stored >= messages);
    await node.restart();
    const drainP99Ms = await p99During(node, consumeAll(load, queue, Promise.resolve(pushed)));
    return { liveP99Ms, drainP99Ms, drainShare: drainP99Ms / liveP99Ms };
  });

/**
 * A small queue that is kept is interleaved with a large one that is deleted. The disk is measured two minutes
 * later. With `isWatched` another client pushes meanwhile; without, the node is idle.
 */
export function reclaim({ isWatched }: { readonly isWatched: boolean }): Measurement {
  return (entry, messages) =>
    MeasuredNode.with(entry, async (node) => {
      const load = node.load(`${ENTITY} --payload=random`);
      const keptLoad = node.load('--queue=kept --batch=1 --producers=2 --payload=random');
      const [queue, keptQueue] = [await prepareQueue(load), await prepareQueue(keptLoad)];
      const filling = pushAndConsume(load, queue, messages);
      const [kept, liveP99Ms] = await Promise.all([
        pushUntil(keptLoad, keptQueue, hasEnded(filling)),
        isWatched ? p99During(node, filling) : 0,
      ]);
      const filledMib = node.diskBytes / MEBIBYTE;
      await request([node.url], [{ method: 'DELETE', path: `/api/v1/resources/queues/${queue}` }]);
      const waiting = delay(RECLAIM_MS);
      if (isWatched) return { reclaimShare: (await p99During(node, waiting)) / liveP99Ms };
      await waiting;
      const leftMib = node.diskBytes / MEBIBYTE;
      const keptMib = (kept.messages * keptLoad.size) / MEBIBYTE;
      await node.restart();
      await consumeAll(keptLoad, keptQueue, Promise.resolve(kept));
      return { filledMib, keptMib, leftMib, excessMib: leftMib - 2 * keptMib };
    });
}

async function p99During(node: MeasuredNode, work: Promise<unknown>): Promise<number> {
  const load = node.load(BYSTANDER);
  const [{ p99Ms }] = await Promise.all([pushUntil(load, load.queue, hasEnded(work)), work]);
  return p99Ms;
}

function hasEnded(work: Promise<unknown>): () => boolean {
  let isOver = false;
  const end = (): void => void (isOver = true);
  work.then(end, end);
  return () => isOver;
}
