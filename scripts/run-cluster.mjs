// Three nodes on this machine, to try a cluster: prints where they are and how to end one, starts again
// what ends, and removes everything on Ctrl-C.

import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { readToolOptions } from '../bench/tool-options.ts';
import { BROKER_NODE_FLAGS } from './node-flags.mjs';

const MAIN = fileURLToPath(new URL('../packages/server/dist/main.js', import.meta.url));
const IDS = [1, 2, 3];
const READY_MS_MAX = 30_000;
const POLL_MS = 100;
const HEALTH_MS_MAX = 2_000;
/** A node that was ended stays away this long, so that one can see the others go on. */
const RESTART_MS = 5_000;
/** A node that lives shorter than this is not started again. */
const LIFE_MS_MIN = 2_000;

const values = readToolOptions('npm run cluster -- [options]', {
  http: {
    type: 'string',
    what: 'port of the first node for clients; the others take the next ones',
    default: '6632',
  },
  raft: { type: 'string', what: 'port of the first node for its peers', default: '7400' },
  kafka: {
    type: 'string',
    what: 'port of the first node for Kafka clients, such as 9092; without it, the Kafka port is off',
  },
  data: {
    type: 'string',
    what: 'folder to keep the data in; without it, a temporary one that is removed at the end',
  },
  verbose: { type: 'boolean', what: "show the nodes' logs" },
});
const httpPort = portOf('http', values.http);
const raftPort = portOf('raft', values.raft);
const kafkaPort = values.kafka === undefined ? undefined : portOf('kafka', values.kafka);
await refuseTakenPorts();
const folder = values.data ?? (await mkdtemp(join(tmpdir(), 'queen-ts-cluster-')));
const peers = IDS.map(
  (id) => `${id}=127.0.0.1:${raftPort + id - 1}/127.0.0.1:${httpPort + id - 1}`,
).join(',');
const nodes = new Map();
let isEnding = false;

process.on('SIGINT', () => void end(0));
process.on('SIGTERM', () => void end(0));
process.on('SIGHUP', () => void end(0));
// Whoever read it is gone, as in `… | head`.
process.stdout.on('error', () => void end(0));
// However this process ends: nodes that nobody knows of would keep their ports.
process.on('exit', () => {
  for (const child of nodes.values()) child.kill('SIGKILL');
});

for (const id of IDS) start(id);
const isReady = await untilReady();
if (isReady) announce(await leader());
else if (!isEnding) {
  process.stderr.write('queen-ts: the cluster did not become ready; --verbose shows why\n');
  await end(1);
}

/** Nodes that cannot listen would only say so one by one, and another cluster answer in their place. */
async function refuseTakenPorts() {
  const ports = IDS.flatMap((id) => [
    ['http', httpPort + id - 1],
    ['raft', raftPort + id - 1],
    ...(kafkaPort === undefined ? [] : [['kafka', kafkaPort + id - 1]]),
  ]);
  for (const [name, port] of ports) {
    if (await isFree(port)) continue;
    process.stderr.write(`queen-ts: port ${port} is in use: choose others with --${name}\n`);
    process.exit(1);
  }
}

/** @param {number} port */
function isFree(port) {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** @param {number} id */
function urlOf(id) {
  return `http://127.0.0.1:${httpPort + id - 1}`;
}

/** @param {number} id */
function kafkaOf(id) {
  return `127.0.0.1:${kafkaPort + id - 1}`;
}

/** @param {number} id */
function start(id) {
  const startedMs = performance.now();
  const child = spawn(process.execPath, [...BROKER_NODE_FLAGS, MAIN], {
    env: {
      // The nodes share this machine's cores.
      QUEEN_HTTP_WORKERS: '0',
      ...process.env,
      PORT: String(httpPort + id - 1),
      QUEEN_BIND_ADDR: '127.0.0.1',
      QUEEN_RAFT_NODE_ID: String(id),
      QUEEN_RAFT_REPLICATOR: 'raft',
      QUEEN_RAFT_PEERS: peers,
      QUEEN_RAFT_LISTEN: `127.0.0.1:${raftPort + id - 1}`,
      QUEEN_RAFT_DIR: join(folder, `node-${id}`),
      ...(kafkaPort !== undefined && {
        QUEEN_KAFKA_EMBEDDED: 'true',
        QUEEN_KAFKA_ADDR: kafkaOf(id),
      }),
    },
    // A group of its own: a terminal's Ctrl-C reaches this process only, which ends the nodes.
    detached: true,
    stdio: ['ignore', values.verbose ? 'inherit' : 'ignore', 'inherit'],
  });
  nodes.set(id, child);
  child.once('error', (error) => {
    process.stderr.write(`queen-ts: node ${id}: ${error.message}\n`);
    void end(1);
  });
  child.once('exit', (code, signal) => void ended({ id, code, signal, startedMs }));
}

/** A node ended: unless everything ends, it comes back. */
async function ended({ id, code, signal, startedMs }) {
  if (isEnding) return;
  const how = signal ?? `code ${code}`;
  if (performance.now() - startedMs < LIFE_MS_MIN) {
    process.stderr.write(`queen-ts: node ${id} ended at once (${how})\n`);
    await end(1);
    return;
  }
  process.stdout.write(`node ${id} ended (${how}); back in ${RESTART_MS / 1000} s\n`);
  await pause(RESTART_MS);
  if (isEnding) return;
  start(id);
  process.stdout.write(`node ${id} starts again, pid ${nodes.get(id).pid}\n`);
}

async function untilReady() {
  const deadline = performance.now() + READY_MS_MAX;
  while (!isEnding && performance.now() < deadline) {
    const answers = await Promise.all(IDS.map((id) => isHealthy(id)));
    if (answers.every(Boolean)) return true;
    await pause(POLL_MS);
  }
  return false;
}

/** @param {number} id */
async function isHealthy(id) {
  try {
    const signal = AbortSignal.timeout(HEALTH_MS_MAX);
    return (await fetch(`${urlOf(id)}/health`, { signal })).status === 200;
  } catch {
    // It does not listen yet, or does not answer in time.
    return false;
  }
}

/** The node that leads; the first one if nobody can tell now. */
async function leader() {
  try {
    const signal = AbortSignal.timeout(HEALTH_MS_MAX);
    const { leaderId } = await (await fetch(`${urlOf(1)}/api/v1/raft/status`, { signal })).json();
    return nodes.has(leaderId) ? leaderId : 1;
  } catch {
    return 1;
  }
}

/** @param {number} leaderId */
function announce(leaderId) {
  const lines = IDS.map((id) => `  node ${id}  ${urlOf(id)}  pid ${nodes.get(id).pid}`);
  const body = `'{"items":[{"queue":"hello","payload":{"n":1}}]}'`;
  process.stdout.write(
    [
      'Queen TS: three nodes, one cluster. Any of them serves any request.',
      ...lines,
      ...(kafkaPort === undefined ? [] : [`  Kafka    ${IDS.map(kafkaOf).join(',')}`]),
      `  data in  ${folder}${values.data === undefined ? ' (removed at the end)' : ''}`,
      `  push     curl -s -w '\\n' ${urlOf(1)}/api/v1/push -d ${body}`,
      `  pop      curl -s -w '\\n' '${urlOf(2)}/api/v1/pop/queue/hello?wait=true'`,
      `  leader   curl -s -w '\\n' ${urlOf(3)}/api/v1/raft/status     (leaderId: the number of the node)`,
      `  end one  kill -9 ${nodes.get(leaderId).pid}     (node ${leaderId}, the leader now; it comes back after ${RESTART_MS / 1000} s)`,
      'Ctrl-C ends them all.',
      '',
    ].join('\n'),
  );
}

/** Ends every node in order, then this process. */
async function end(exitCode) {
  if (isEnding) return;
  isEnding = true;
  const running = [...nodes.values()].filter((child) => child.exitCode === null && !child.killed);
  const exits = running
    .filter((child) => child.signalCode === null)
    .map((child) => new Promise((resolve) => child.once('exit', resolve)));
  for (const child of running) child.kill('SIGTERM');
  await Promise.race([Promise.all(exits), pause(15_000)]);
  for (const child of running) if (child.exitCode === null) child.kill('SIGKILL');
  if (values.data === undefined) await rm(folder, { recursive: true, force: true });
  process.exit(exitCode);
}

/**
 * @param {string} name
 * @param {string} text
 */
function portOf(name, text) {
  const port = Number(text);
  if (Number.isInteger(port) && port >= 1 && port <= 65_533) return port;
  process.stderr.write(`queen-ts: --${name} takes a port from 1 to 65533, not ${text}\n`);
  process.exit(1);
}
