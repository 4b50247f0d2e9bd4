// What a million partitions take of a node's memory (P5), and how long it then takes from its start to
// /health 200 (P9): after a clean stop, and after kill -9 with some log to replay.
//
//   npm run bench:start -- --partitions 1000000 --replay-mib 60 --runs 3 --json start.json
//
// Every partition has a name, a retained message and a cursor that has consumed it. Memory is that of a node that has
// just started with them, beyond one that has just started without any: the node that was filled keeps buffers of
// that work as well.

import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { PARTITION_BYTES_BAR, START_BAR } from './bars/bars.ts';
import { conclude } from './bars/conclude.ts';
import { nodeLoad } from './bars/single-node.ts';
import { BROKER_ENTRY, BrokerProcess } from './broker-process.ts';
import type { Figure } from './figure.ts';
import { HttpConnection } from './load/http-connection.ts';
import { partitionName } from './load/message.ts';
import { prepareQueue } from './load/run.ts';
import { processUse } from './process-use.ts';
import { median } from './statistics.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const PER_REQUEST = 1000;
const PAYLOAD = 'x'.repeat(256);
const MEBIBYTE = 1024 * 1024;
const ANSWER_TIMEOUT_MS = 60_000;

/** Of the pushes that are replayed. */
interface Shape {
  readonly perPartition: number;
  /** Bytes of log that a message takes, about. */
  readonly loggedBytes: number;
}

const SCATTERED: Shape = { perPartition: 1, loggedBytes: 420 };
const BATCHED: Shape = { perPartition: 100, loggedBytes: 270 };

/** A node lets so many times more log of batches gather before it takes a checkpoint. */
const BATCHED_FACTOR = 4;

/** One start. */
interface Start {
  readonly healthyMs: number;
  readonly firstPushMs: number;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

const { partitions, replayMib, runs, json } = readToolOptions(
  'npm run bench:start -- [options]',
  {
    partitions: { type: 'string', default: '1000000', what: 'partitions of the node' },
    'replay-mib': { type: 'string', default: '60', what: 'MiB of log to replay after kill -9' },
    runs: { type: 'string', default: '3', what: 'starts of each kind' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    partitions: wholeNumber('partitions', values.partitions, 1),
    replayMib: wholeNumber('replay-mib', values['replay-mib'], 0),
    runs: wholeNumber('runs', values.runs, 1),
    json: values.json,
  }),
);
const directory = temporaryFolder('queen-start-').path;

const node = await BrokerProcess.start({ entry: BROKER_ENTRY, directory });
const emptyBytes = await node.settle();
const queue = await prepareQueue(nodeLoad(node, { partitions, seconds: 1, prefill: true }));
const filledBytes = await node.settle();
say('loaded', `${mebibytes(filledBytes)} resident, ${mebibytes(emptyBytes)} when empty`);
const stopStartMs = performance.now();
await node.end('SIGTERM');
const stopMs = performance.now() - stopStartMs;
say('stopped', `${stopMs.toFixed(0)} ms, checkpoint ${mebibytes(await checkpointBytes())}`);

const afterStop: Start[] = [];
while (afterStop.length < runs) {
  afterStop.push(await timeStart('after a clean stop', (started) => started.end('SIGTERM')));
}
const afterKill = await timeKilledStarts(replayMib, SCATTERED);
const afterBatches = await timeKilledStarts(BATCHED_FACTOR * replayMib, BATCHED);
const figures = [
  memoryFigure(),
  startFigure('a clean stop', afterStop),
  startFigure(`kill -9, ${replayMib} MiB of single messages`, afterKill),
  startFigure(`kill -9, ${BATCHED_FACTOR * replayMib} MiB of batches`, afterBatches),
];
const details = { emptyBytes, filledBytes, stopMs, afterStop, afterKill, afterBatches };
conclude({ figures, details }, json);

/** The last start ends in order, which leaves nothing to replay. */
async function timeKilledStarts(mib: number, shape: Shape): Promise<readonly Start[]> {
  const loader = await BrokerProcess.start({ entry: BROKER_ENTRY, directory });
  await pushMore(loader, mib, shape);
  await loader.end('SIGKILL');
  const starts: Start[] = [];
  while (starts.length < runs) {
    const signal = starts.length < runs - 1 ? 'SIGKILL' : 'SIGTERM';
    starts.push(await timeStart('after kill -9', (started) => started.end(signal)));
  }
  return starts;
}

async function timeStart(
  what: string,
  end: (started: BrokerProcess) => Promise<void>,
): Promise<Start> {
  const startMs = performance.now();
  const started = await BrokerProcess.start({ entry: BROKER_ENTRY, directory });
  const healthyMs = performance.now() - startMs;
  const connection = new HttpConnection([started.url], ANSWER_TIMEOUT_MS);
  await push(connection, [0]);
  const firstPushMs = performance.now() - startMs;
  connection.close();
  const { cpuSeconds, memoryBytes } = processUse([started.pid]);
  await end(started);
  say(
    what,
    `healthy after ${healthyMs.toFixed(0)} ms, first push after ${firstPushMs.toFixed(0)} ms, ` +
      `${cpuSeconds.toFixed(1)} CPU s, ${mebibytes(memoryBytes)} resident`,
  );
  return { healthyMs, firstPushMs, cpuSeconds, memoryBytes };
}

/** Pushes to partitions all over the place, so that replay finds none of them near each other. */
async function pushMore(to: BrokerProcess, mib: number, shape: Shape): Promise<void> {
  const requests = Math.ceil((mib * MEBIBYTE) / (PER_REQUEST * shape.loggedBytes));
  const connection = new HttpConnection([to.url], ANSWER_TIMEOUT_MS);
  for (let i = 0; i < requests; i += 1) {
    const places = Array.from(
      { length: PER_REQUEST },
      (_, k) => (i * 7919 + Math.floor(k / shape.perPartition) * 13) % partitions,
    );
    await push(connection, places);
  }
  connection.close();
}

async function push(connection: HttpConnection, places: readonly number[]): Promise<void> {
  const items = places.map((place) => ({
    queue,
    partition: partitionName(place),
    payload: PAYLOAD,
  }));
  const head = connection.head('POST', '/api/v1/push');
  const { status, body } = await connection.send(head, JSON.stringify({ items }));
  if (status !== 201) throw new Error(`push: ${status} ${body.toString().slice(0, 200)}`);
}

function memoryFigure(): Figure {
  const startedBytes = median(afterStop.map(({ memoryBytes }) => memoryBytes));
  return {
    name: `P5 memory of a partition with a cursor, at ${partitions.toLocaleString('en-US')}`,
    bar: PARTITION_BYTES_BAR,
    measured: (startedBytes - emptyBytes) / partitions,
    unit: 'B',
    note:
      `after a start ${mebibytes(startedBytes)}, empty ${mebibytes(emptyBytes)}, ` +
      `after it was filled ${mebibytes(filledBytes)}; goal 200 B`,
  };
}

function startFigure(after: string, starts: readonly Start[]): Figure {
  const seconds = starts.map(({ healthyMs }) => healthyMs / 1000);
  return {
    name: `P9 start with ${partitions.toLocaleString('en-US')} partitions, after ${after}`,
    bar: START_BAR,
    measured: median(seconds),
    unit: 's',
    note: `to /health 200, ${seconds.length} runs: ${seconds.map((it) => it.toFixed(1)).join(', ')} s`,
  };
}

/** Size of the newest checkpoint; 0 without one: a log that is still short needs none. */
async function checkpointBytes(): Promise<number> {
  const path = join(directory, 'checkpoints');
  if (!existsSync(path)) return 0;
  const names = (await readdir(path)).filter((name) => name.endsWith('.state'));
  const newest = names.toSorted().at(-1);
  return newest === undefined ? 0 : (await stat(join(path, newest))).size;
}

function mebibytes(bytes: number): string {
  return `${(bytes / MEBIBYTE).toFixed(0)} MiB`;
}

function say(what: string, text: string): void {
  process.stderr.write(`${what.padEnd(20)} ${text}\n`);
}
