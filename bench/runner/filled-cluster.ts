// Makes a cluster with many partitions. A single node without workers creates them with a fraction of
// the CPU time that three members need, so the other members join afterwards.

import { setTimeout as delay } from 'node:timers/promises';
import type { BrokerProcess, Environment } from '../broker-process.ts';
import type { HttpConnection } from '../http/connection.ts';
import { prepareQueue } from '../load/queue-setup.ts';
import { cpuMeter, raftStatusOf } from '../probes/node-use.ts';
import { loadOn } from './loads.ts';
import { membersOf, STOP_MS_MAX } from './stage.ts';
import type { Stage } from './stage.ts';
import { until } from './timing.ts';

const MEMBERSHIP = '/api/v1/system/raft/membership';
const CHANGE_TRIES_MAX = 120;
const IDLE_CORES = 0.15;
const IDLE_WAIT_SECONDS_MAX = 45;

/** Three voters, and the queue that has the partitions. */
export interface FilledCluster {
  readonly members: readonly BrokerProcess[];
  readonly queue: string;
}

/** Starts a cluster with the prefilled queue of the load that `flags` describe. */
export async function filledCluster(
  stage: Stage,
  flags: string,
  settings: Environment,
): Promise<FilledCluster> {
  const startMs = performance.now();
  const report = (what: string): void =>
    console.error(
      `${stage.checkout}: ${what} after ${Math.round((performance.now() - startMs) / 1000)} s`,
    );
  const single = await stage.node();
  const queue = await prepareQueue(loadOn([single], flags));
  report('filled');
  await single.terminate(STOP_MS_MAX);
  const members = await grow(stage, single.dataDirectory, settings);
  report((await becomesIdle(members)) ? 'three idle members' : 'three members, still busy');
  return { members, queue };
}

async function grow(
  stage: Stage,
  dataDirectory: string,
  settings: Environment,
): Promise<BrokerProcess[]> {
  const [first, ...others] = await membersOf(3);
  const itself = first!.environment['QUEEN_RAFT_PEERS']!.split(',')[0]!;
  const leader = await stage.node({
    port: first!.port,
    dataDirectory,
    environment: { ...first!.environment, ...settings, QUEEN_RAFT_PEERS: itself },
  });
  const connection = stage.connect(leader);
  const members = [leader];
  for (const { port, environment } of others) {
    const joining = { ...environment, ...settings, QUEEN_RAFT_JOIN: 'true' };
    members.push(
      await stage.node({ port, environment: joining, startRoute: '/metrics/prometheus' }),
    );
    await change(connection, 'learners', {
      id: members.length,
      raft: environment['QUEEN_RAFT_LISTEN'],
      http: `127.0.0.1:${port}`,
    });
  }
  const { committedIndex } = (await raftStatusOf(leader))!;
  for (const member of members) {
    const hasCaughtUp = async (): Promise<boolean> =>
      ((await raftStatusOf(member))?.appliedIndex ?? 0) >= committedIndex;
    await until('a learner to catch up', hasCaughtUp, STOP_MS_MAX);
  }
  await change(connection, 'promote', { ids: [2, 3] });
  return members;
}

/** Retries a change of the membership, which is refused while a node is starting or busy. */
async function change(leader: HttpConnection, path: string, body: object): Promise<string> {
  const send = (): Promise<string> => leader.request('POST', `${MEMBERSHIP}/${path}`, body);
  for (let tries = 1; tries < CHANGE_TRIES_MAX; tries += 1) {
    const response = await send().catch(() => delay(500));
    if (response !== undefined) return response;
  }
  return send();
}

/** Waits for the checkpoints and merges that follow a fill, so that they count towards no measurement. */
async function becomesIdle(members: readonly BrokerProcess[]): Promise<boolean> {
  const cpuUs = cpuMeter(members);
  for (let second = 0; second < IDLE_WAIT_SECONDS_MAX; second += 1) {
    await delay(1000);
    if (cpuUs() / 1e6 < IDLE_CORES) return true;
  }
  return false;
}
