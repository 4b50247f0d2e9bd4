// Starts brokers with stand-ins, and measures their threads.

import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SeededRng } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';
import { openDataDirectory } from '@queen-ts/storage';
import type { BrokerProcess } from '../broker-process.ts';
import { metricOf } from '../probes/node-use.ts';
import { threadUse } from '../probes/process-use.ts';
import { membersOf, STOP_MS_MAX } from '../runner/stage.ts';
import type { Stage } from '../runner/stage.ts';
import { timeIsUp, until } from '../runner/timing.ts';
import { CHECKPOINTS, QUEUE } from './control.ts';
import type { Calls, Load, StandIns } from './control.ts';

const FILL_STEP = 100_000;
const POLL_MS = 250;
const LATE_SECONDS = 300;

/** Calls a stand-in. */
export async function call(node: BrokerProcess, name: keyof Calls, argument = 0): Promise<number> {
  return (await node.ask<{ readonly result: number }>({ name, argument })).result;
}

/** Starts some members of a cluster of three. */
export async function startNodes(
  stage: Stage,
  ids: readonly number[],
  standIns: Omit<StandIns, 'incarnation'>,
): Promise<BrokerProcess[]> {
  const members = await membersOf(3);
  const start = async (id: number): Promise<BrokerProcess> => {
    const { port, environment } = members[id - 1]!;
    const dataDirectory = stage.folder();
    const incarnation = await createDirectory(dataDirectory, id);
    return stage.node({
      port,
      dataDirectory,
      preload: join(import.meta.dirname, 'preload.ts'),
      startRoute: '/metrics/prometheus',
      environment: {
        ...environment,
        QUEEN_HTTP_WORKERS: standIns.clients ? '2' : '1',
        NODE_OPTIONS: '--conditions=source',
        STAND_INS: JSON.stringify({ ...standIns, incarnation }),
      },
    });
  };
  return Promise.all(ids.map(start));
}

/** Every directory gets the same incarnation, so that a follower is a member of the recorded cluster. */
async function createDirectory(path: string, id: number): Promise<number> {
  const directory = await openDataDirectory({
    path,
    nodeId: id as NodeId,
    rng: new SeededRng(1),
    schedule: () => () => {},
    onFailure: console.error,
  });
  await directory.close();
  return directory.identity.incarnation;
}

/** Creates the queue and its partitions on a leader. */
export async function fill(
  stage: Stage,
  leader: BrokerProcess,
  { partitions, load }: { readonly partitions: number; readonly load: Load },
): Promise<void> {
  await leader.healthy();
  await stage.connect(leader).request('POST', '/api/v1/configure', {
    queue: QUEUE,
    options: load === 'bulk' ? { dedupWindowSeconds: 0 } : {},
  });
  for (let count = 0; count < partitions;)
    count = await call(leader, 'fill', Math.min(FILL_STEP, partitions - count));
}

/** When a measurement begins and ends. */
export interface Window {
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** Returns the messages that are complete. */
  readonly count: () => Promise<number>;
  /** The messages that there are. The warm-up takes at most a third of them. */
  readonly total?: number;
  /** The first node begins a checkpoint with the measurement, which lasts at least until that has ended or no messages are left. */
  readonly hasCheckpoint?: boolean;
}

/** What a measurement found. */
export interface Use {
  /** Messages per second. */
  readonly rate: number;
  readonly seconds: number;
  /** For each node: microseconds of CPU time per message, by kind of thread. */
  readonly costs: readonly Record<string, number>[];
  /** How many the first node has finished meanwhile. */
  readonly checkpoints: number;
  /** The duration of one that lay wholly in the measurement, if that was asked for; else 0. */
  readonly checkpointSeconds: number;
}

/** Measures nodes whose load is running. */
export async function measure(
  nodes: readonly BrokerProcess[],
  { warmupSeconds, seconds, count, total = Infinity, hasCheckpoint = false }: Window,
): Promise<Use> {
  const sample = async (
    after: number,
    from: number,
    to: number,
    isPending = async (): Promise<boolean> => false,
  ): Promise<[messages: number, ms: number, used: Use['costs']]> => {
    const isOver = timeIsUp(after);
    const isLate = timeIsUp(after + LATE_SECONDS);
    let messages = await count();
    const goesOn = async (): Promise<boolean> => !isOver() || messages <= from || isPending();
    for (; messages < to && (await goesOn()) && !isLate(); messages = await count())
      await delay(POLL_MS);
    return [messages, performance.now(), nodes.map(({ pid }) => threadUse(pid!))];
  };
  await until('the first messages', async () => (await count()) > 0, STOP_MS_MAX);
  const [first, startMs, before] = await sample(warmupSeconds, 0, total / 3);
  const earlier = await checkpointsOf(nodes[0]!);
  if (hasCheckpoint) await call(nodes[0]!, 'requestCheckpoint');
  const wholeCheckpoint = async (): Promise<number> =>
    hasCheckpoint ? call(nodes[0]!, 'checkpointSeconds') : 0;
  const isPending = async (): Promise<boolean> => hasCheckpoint && (await wholeCheckpoint()) === 0;
  const [last, endMs, after] = await sample(seconds, first, total * 0.9, isPending);
  const checkpointSeconds = await wholeCheckpoint();
  if (last === first) throw new Error('no messages were left to measure: raise --seconds');
  const costs = after.map((used, i) =>
    Object.fromEntries(
      Object.entries(used).map(([kind, it]) => [
        kind,
        ((it - before[i]![kind]!) * 1e6) / (last - first),
      ]),
    ),
  );
  const checkpoints = (await checkpointsOf(nodes[0]!)) - earlier;
  return {
    rate: ((last - first) * 1000) / (endMs - startMs),
    seconds: (endMs - startMs) / 1000,
    costs,
    checkpoints,
    checkpointSeconds,
  };
}

function checkpointsOf(node: BrokerProcess): Promise<number> {
  return metricOf(node, CHECKPOINTS);
}
