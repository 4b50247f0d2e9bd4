// Makes the requests of some trials on a new cluster while one member is away. Then the data must get
// through a checkpoint, a snapshot to that member, a backup with its restore, and a restart of all.

import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { logStatus, untilPurged } from '../../e2e/cluster/harness/log-start.ts';
import { MemberCluster } from '../../e2e/cluster/harness/member-cluster.ts';
import { eventually } from '../../support/eventually.ts';
import type { ReceivedResponse, HttpClient } from '../../support/http-client.ts';
import { fetchBackup, restoredBroker } from '../../support/restored-broker.ts';
import { Random } from '../random.ts';
import { bodyOf } from './limit-case.ts';
import { authorization, circumstancesOf, Scene, SCENE_ENVIRONMENT } from './scene.ts';
import { targetOf, TRIALS } from './trials.ts';
import type { Trial } from './trials.ts';

const SETTLE_DEADLINE_MS = 120_000;

const ENVIRONMENT = {
  ...SCENE_ENVIRONMENT,
  QUEEN_METRICS_TOKEN: 'scraper',
  JWT_SKIP_PATHS: '/api/v1/raft/status,/api/v1/system/backup',
  QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536',
  QUEEN_RAFT_PURGE_HOLD_S: '0',
  RETENTION_INTERVAL: '100',
};

/** Reads that count the data of each feature, and the fields of their responses that time leaves alone. */
const INVENTORY = {
  '/api/v1/resources/overview': /"(queues|partitions|total|deadLetter)":\d+/g,
  '/api/v1/resources/kv/namespaces': /"(namespace|keys)":[^,}]+/g,
  '/api/v1/timers': /"count":\d+/g,
  '/api/v1/traces/names': /"(total|trace_count)":\d+/g,
  '/streams/v1/queries': /"query_id":"[^"]+"/g,
};

/** How trials are run. */
export interface RunOptions {
  readonly seed: number;
  /** Most bytes of a body in which all limits are raised together. */
  readonly bodyBytes: number;
  /** Settings of the nodes, on top of their own. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Leaves out the snapshot, the backup and the restart. */
  readonly isRequestsOnly?: boolean;
  /** Is told the status of each trial. */
  readonly report?: (line: string) => void;
}

/** Returns what went wrong. */
export async function runTrials(trials: readonly Trial[], options: RunOptions): Promise<string[]> {
  const environment = { ...ENVIRONMENT, ...options.environment };
  const cluster = await MemberCluster.found({ size: 3, environment });
  const problems: string[] = [];
  let step = 'the start';
  try {
    const first = await cluster.electedLeader();
    const away = cluster.members.find((id) => id !== first)!;
    await untilEverythingIsServed(cluster.member(first).client);
    await cluster.terminate(away);
    for (const trial of trials) {
      step = trial.name;
      const leader = await cluster.electedLeader();
      const follower = cluster.members.find((id) => id !== leader && id !== away)!;
      const clients = [leader, follower].map((id) => cluster.member(id).client);
      const problem = await attempt(trial, clients, options);
      if (problem !== undefined) problems.push(`${trial.name}: ${problem}`);
    }
    const steps = options.isRequestsOnly === true ? [] : lifeCycle(cluster, away, environment);
    for await (step of steps) options.report?.(`  ${step}`);
  } catch (error) {
    const { message, cause = '' } = error as Error;
    problems.push(`${step}: ${message} ${String(cause)}`.slice(0, 2000));
  } finally {
    for (const id of cluster.members) {
      const errors = cluster.member(id).log.match(/^.*(?:"level":[56]0|ERROR|FATAL).*$/gm) ?? [];
      for (const line of errors.slice(0, 2)) problems.push(`member ${id}: ${line.slice(0, 1000)}`);
    }
    await cluster.dispose();
  }
  return problems;
}

/** Makes one request. Its circumstances depend on the seed and the trial alone. */
async function attempt(
  trial: Trial,
  [leader, follower]: readonly HttpClient[],
  { seed, bodyBytes, report }: RunOptions,
): Promise<string | undefined> {
  const number = TRIALS.indexOf(trial);
  const random = new Random(seed, number);
  const chosen = circumstancesOf(random, trial.kind === 'together' && random.chance(50));
  // What a thousand groups or a long `sub` cost may lower another limit, which only `together` allows for.
  const circumstances = {
    ...chosen,
    hasManyGroups: chosen.hasManyGroups && !isOneLimit(trial),
    hasLongSub: chosen.hasLongSub && trial.needsShortSub !== true,
  };
  const scene = new Scene(number, circumstances, () =>
    circumstances.isThroughFollower ? follower! : leader!,
  );
  const sizes = trial.sizes({ scene, random, bodyBytes });
  const valid = Object.entries(sizes).map(([name, size]) => {
    return [name, Math.min(size, trial.case.limits[name]!.max)] as const;
  });
  scene.namesBytes = Object.fromEntries(valid)['names'] ?? 40;
  await scene.createQueue();
  await trial.case.prepare?.(scene, Object.fromEntries(valid));
  const body = bodyOf(trial.case, scene, sizes);
  const isClusterWide = /\/(system|cp)\/|\/tokens$|-metrics$|\/resources\/(quota|tenant)/.test(
    trial.route.path,
  );
  const response = await scene.send([trial.route.method, targetOf(trial, scene, sizes), body], {
    ...(isClusterWide && authorization({ sub: scene.claims.sub })),
    ...(circumstances.hasKey && { 'idempotency-key': `${number}`.padEnd(255, '-') }),
  });
  const flags = Object.entries(circumstances).flatMap(([name, value]) =>
    typeof value === 'boolean' ? (value ? [name] : []) : [value],
  );
  const how = `${JSON.stringify(sizes)} ${flags.join(' ')}`;
  report?.(`  ${response.status} ${trial.name} ${how}`);
  // A transaction that outlasted its deadline and then committed is a duplicate when it is sent again.
  const wasAccepted = scene.wasInDoubt && response.text.includes('"reason":"duplicate"');
  return (wasAccepted ? trial.kind !== 'past' : isExpected(trial, response))
    ? undefined
    : `got ${response.status} ${response.text.slice(0, 300)} for ${how}`;
}

function isOneLimit({ kind }: Trial): boolean {
  return kind === 'at' || kind === 'past';
}

function isExpected(trial: Trial, { status, text }: ReceivedResponse): boolean {
  const isRefused =
    status >= 400 ||
    (/"success":false|"status":"error"/.test(text) && !/"success":true|"queued"/.test(text));
  // An error names its cause, and does not echo the input.
  if (status >= 400 && (text.length < 20 || text.length > 4096)) return false;
  switch (trial.kind) {
    case 'at':
      return !isRefused;
    case 'past':
      return isRefused && status === trial.status;
    case 'together':
      return !isRefused || [413, 429, 507].includes(status) || /too.large/.test(text);
    case 'long names':
      return status < 400 || status === 404 || status === 409;
    default:
      return status < 500;
  }
}

/** Yields the name of each step before it takes it. */
async function* lifeCycle(
  cluster: MemberCluster,
  away: number,
  environment: Readonly<Record<string, string>>,
): AsyncGenerator<string> {
  yield 'checkpoint';
  const leader = cluster.member(await cluster.electedLeader());
  const filler = JSON.stringify({ items: [{ queue: 'filler', payload: 'a'.repeat(2 ** 17) }] });
  await untilPurged(leader, (await logStatus(leader)).lastLogIndex, async () => {
    await leader.client.request('POST', '/api/v1/push', { body: filler, headers: authorization() });
    // A backup starts with a checkpoint.
    await (await fetchBackup(leader.url)).body?.cancel();
  });
  const expected = await inventoryOf(leader.client);
  const untilSame = (client: HttpClient): Promise<unknown> =>
    eventually(
      `the data ${expected}`,
      async () => {
        const found = await inventoryOf(client);
        if (found !== expected) throw new Error(`found ${found}`);
        return true;
      },
      SETTLE_DEADLINE_MS,
    );

  yield 'snapshot';
  await cluster.start(away);
  await untilSame(cluster.member(away).client);

  yield 'backup';
  const restored = await restoredBroker(leader.url, environment);
  try {
    await untilSame(restored.client);
  } finally {
    await restored.dispose();
  }

  yield 'restart';
  await Promise.all(cluster.members.map((id) => cluster.kill(id)));
  await Promise.all(cluster.members.map((id) => cluster.start(id)));
  await cluster.healthy();
  for (const id of cluster.members) await untilSame(cluster.member(id).client);
}

async function inventoryOf(client: HttpClient): Promise<string> {
  const counts: string[] = [];
  for (const tenant of ['tenant', 't'.repeat(128)]) {
    for (const [path, fields] of Object.entries(INVENTORY)) {
      const { status, text } = await client.request('GET', path, {
        headers: authorization({ tenant }),
      });
      if (status !== 200) throw new Error(`${path} got ${status} ${text}`);
      counts.push(...(text.match(fields) ?? []));
    }
  }
  return counts.join();
}

/** A new cluster raises its version only while every member is there. */
async function untilEverythingIsServed(client: HttpClient): Promise<void> {
  await eventually('the newest cluster version', async () => {
    const { text } = await client.request('GET', '/metrics/prometheus', {
      headers: { authorization: 'Bearer scraper' },
    });
    return new RegExp(`^queen_cluster_version\\S* ${CLUSTER_VERSION_MAX}$`, 'm').test(text);
  });
}
