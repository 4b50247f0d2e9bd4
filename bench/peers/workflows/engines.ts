// Restate and DBOS, each with one workflow whose code runs in this process. npm installs them outside the repository.

import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http2';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { reservePort } from '@queen-ts/base/testing';
import type { HttpConnection } from '../../http/connection.ts';
import type { Call } from '../../runner/calls.ts';
import type { Stage } from '../../runner/stage.ts';
import { until } from '../../runner/timing.ts';
import { installed } from '../downloads.ts';
import { Postgres } from '../postgres.ts';
import { findProgram, listening, NotInstalled } from '../programs.ts';

/** Each step gets the result of the one before it. */
export type Steps = readonly (readonly [name: string, work: (value: number) => number])[];

interface RestateProgram {
  listenerOf(steps: Steps): (request: Http2ServerRequest, response: Http2ServerResponse) => void;
}

interface DbosProgram {
  launch(steps: Steps, config: object): Promise<{ call: Call; close: () => Promise<void> }>;
}

const PROGRAMS = join(import.meta.dirname, 'programs');

/** Its 24 partitions by default are too many for two cores. It still syncs its log. */
const RESTATE_TUNING = `
  default-num-partitions = 4
  default-journal-retention = "0s"
  disable-prometheus = true
  rocksdb-disable-statistics = true
  rocksdb-perf-level = "disable"`;

/** The default is 10 connections. PostgreSQL syncs every commit. */
const DBOS_TUNING = { systemDatabasePoolSize: 40 };

/** Starts a single node of Restate, and registers the workflow with it. */
export async function startRestate(stage: Stage, steps: Steps): Promise<Call> {
  const modules = join(install(), 'node_modules');
  requireLoopbackOnly();
  const [ingress, admin, endpoint] = [
    await reservePort(),
    await reservePort(),
    await reservePort(),
  ];
  const home = stage.folder();
  const settings = `
    base-dir = ${JSON.stringify(home)}
    disable-telemetry = true
    log-filter = "error,octocrab=off"
    listen-mode = "tcp"
    bind-ip = "127.0.0.1"
    advertised-host = "127.0.0.1"
    bind-port = ${await reservePort()}
    ingress.bind-port = ${ingress}
    admin.bind-port = ${admin}
    ${RESTATE_TUNING}`;
  const file = join(home, 'restate.toml');
  writeFileSync(file, settings);
  const binary = `@restatedev/restate-server-${process.platform}-${process.arch}/bin`;
  const path = findProgram('restate-server', 'QUEEN_BENCH_RESTATE', join(modules, binary));
  const child = stage.spawn(path, ['--no-logo', '--config-file', file]);

  const server = createServer((await program<RestateProgram>('restate.mjs')).listenerOf(steps));
  server.on('session', (session) => stage.defer(() => session.destroy()));
  await once(server.listen(endpoint, '127.0.0.1'), 'listening');
  stage.defer(() => void server.close());

  const control = stage.connect(await listening(child, admin));
  const deployment = { uri: `http://127.0.0.1:${endpoint}` };
  await until('Restate to register the workflow', () =>
    succeeds(control.json('POST', '/deployments', deployment)),
  );

  // These connections cost the callers less than Restate's client, which uses `fetch`.
  const [node, idle] = [await listening(child, ingress), [] as HttpConnection[]];
  const call: Call = async (data) => {
    const connection = idle.pop() ?? stage.connect(node);
    const result = await connection.json('POST', '/flow/run', data);
    idle.push(connection);
    return result;
  };
  await until('Restate to run the workflow', () => succeeds(call({ n: 0, filling: '' })));
  return call;
}

/** Starts PostgreSQL, and DBOS on it. A call starts the workflow directly, which is faster than a queue of DBOS. */
export async function startDbos(stage: Stage, steps: Steps): Promise<Call> {
  const postgres = await Postgres.create();
  stage.defer(() => postgres.close());
  const dbos = await program<DbosProgram>('dbos.mjs');
  const { call, close } = await dbos.launch(steps, {
    name: 'bench',
    systemDatabaseUrl: await postgres.database(),
    enableOTLP: false,
    tracingEnabled: false,
    logLevel: 'error',
    ...DBOS_TUNING,
  });
  stage.defer(close);
  return call;
}

/** At its start Restate asks GitHub for its latest release, and no setting turns that off. */
function requireLoopbackOnly(): void {
  const addresses = Object.values(networkInterfaces()).flatMap((it) => it ?? []);
  if (addresses.every((it) => it.internal)) return;
  throw new NotInstalled(
    `Restate checks for updates, so it runs only without a network. As root: unshare -n sh -c 'ip link set lo up && npm run bench:run -- workflows'`,
  );
}

/** Without scripts, because one of Restate's dependencies reports each installation. */
function install(): string {
  const files = readdirSync(PROGRAMS).map((it) => join(PROGRAMS, it));
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--no-update-notifier'];
  return installed('workflows', files, [['npm', 'install', ...flags]]);
}

function program<T>(name: string): Promise<T> {
  return import(pathToFileURL(join(install(), name)).href) as Promise<T>;
}

function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
