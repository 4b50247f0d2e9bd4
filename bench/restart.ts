// `npm run bench:restart`: how long this build and another one take from `kill -9` to /health 200 with very many
// partitions, and the memory that each takes. The other build creates the data, and this one upgrades a copy.
//
//   npm run bench:restart -- --against CHECKOUT [--partitions 10000000] [--keep DIR]

import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { conclude } from './bars/conclude.ts';
import { BrokerProcess } from './broker-process.ts';
import type { Figure } from './figure.ts';
import { entryOf } from './launcher.ts';
import { Client } from './queues/client.ts';
import { median } from './statistics.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const PER_REQUEST = 1000;
const POP = `/pop/queue/q?consumerGroup=g&batch=${PER_REQUEST}&partitions=${PER_REQUEST}&autoAck=true`;
/** Single messages after the last checkpoint, which every start replays. */
const REPLAYED_MESSAGES = 100_000;
const FILLER = JSON.stringify({ items: [{ queue: 'filler', payload: 'x'.repeat(2 ** 20) }] });
const START_MS_MAX = 900_000;
const POLL_MS = 100;

interface Build {
  readonly name: string;
  readonly entry: string;
  readonly directory: string;
  readonly seconds: number[];
  readonly bytes: number[];
}

const options = readToolOptions(
  'npm run bench:restart -- [options]',
  {
    against: { type: 'string', what: 'a built checkout to compare this one with' },
    partitions: { type: 'string', default: '10000000', what: 'partitions, each with a cursor' },
    rounds: { type: 'string', default: '3', what: 'starts of each build; figures are medians' },
    keep: { type: 'string', what: 'folder for the data, which a later run then reuses' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => {
    if (values.against === undefined) throw new Error('--against is required');
    return {
      ...values,
      against: values.against,
      partitions: wholeNumber('partitions', values.partitions, PER_REQUEST),
      rounds: wholeNumber('rounds', values.rounds, 1),
    };
  },
);
const folder = options.keep ?? temporaryFolder('queen-restart-').path;
const other = buildOf('other', entryOf(options.against));
const own = buildOf('this', entryOf());

const readyMark = join(folder, `ready-${options.partitions}`);
if (!existsSync(readyMark)) {
  await withNode(other, fill);
  cpSync(other.directory, own.directory, { recursive: true });
  await withNode(own, takeCheckpoint);
  for (const build of [other, own]) await withNode(build, pushScattered);
  writeFileSync(readyMark, '');
}
for (const build of [other, own]) await measure(build, 0);
for (let round = 1; round <= options.rounds; round += 1) {
  for (const build of round % 2 === 0 ? [other, own] : [own, other]) await measure(build, round);
}
const share: Figure = {
  name: 'start after kill -9 ÷ other build',
  bar: { kind: 'atMost', value: 0.5 },
  measured: median(own.seconds.map((seconds, round) => seconds / other.seconds[round]!)),
  unit: '',
  note: `${options.partitions} partitions with a cursor`,
};
conclude({ figures: [...figuresOf(own), ...figuresOf(other), share] }, options.json);

function buildOf(name: string, entry: string): Build {
  return { name, entry, directory: join(folder, name), seconds: [], bytes: [] };
}

/** Starts a node, and kills it when `use` has ended. */
async function withNode<T>(
  { entry, directory }: Build,
  use: (node: BrokerProcess, directory: string) => Promise<T>,
): Promise<T> {
  const node = await BrokerProcess.start({ entry, directory, startMsMax: START_MS_MAX });
  try {
    return await use(node, directory);
  } finally {
    await node.end('SIGKILL');
  }
}

/** Round 0 starts an empty node, whose memory is subtracted. */
async function measure(build: Build, round: number): Promise<void> {
  const directory = round === 0 ? temporaryFolder('queen-restart-').path : build.directory;
  const startMs = performance.now();
  await withNode({ ...build, directory }, async (node) => {
    if (round > 0) build.seconds.push((performance.now() - startMs) / 1000);
    const isWeighed = round === 0 || round === options.rounds;
    if (isWeighed) build.bytes.push(await node.settle());
  });
}

function figuresOf({ name, seconds, bytes: [empty = 0, full = 0] }: Build): Figure[] {
  const note = seconds.map((it) => it.toFixed(1)).join(', ');
  const bar = name === own.name ? ({ kind: 'atMost', value: 240 } as const) : undefined;
  const bytes = (full - empty) / options.partitions;
  return [
    { name: `${name} build: start`, bar: undefined, measured: median(seconds), unit: 's', note },
    {
      name: `${name} build: memory per partition`,
      bar,
      measured: bytes,
      unit: 'B',
      note: 'at rest',
    },
  ];
}

async function fill(node: BrokerProcess, directory: string): Promise<void> {
  const client = new Client(node.url);
  for (let from = 0; from < options.partitions; from += PER_REQUEST) {
    await push(client, (i) => from + i);
    const { status } = await client.send('GET', POP);
    if (status !== 200) throw new Error(`a pop got the status ${status}`);
    if (from % 1_000_000 === 0) console.error(`${from} partitions`);
  }
  await takeCheckpoint(node, directory);
}

/** Lets the log grow until a new checkpoint begins, and waits for its end. */
async function takeCheckpoint(node: BrokerProcess, directory: string): Promise<void> {
  const client = new Client(node.url);
  const isWriting = (): boolean => existsSync(join(directory, 'checkpoints/writing'));
  while (isWriting()) await delay(POLL_MS);
  while (!isWriting()) await post(client, FILLER);
  while (isWriting()) await delay(POLL_MS);
}

async function pushScattered(node: BrokerProcess): Promise<void> {
  const client = new Client(node.url);
  for (let from = 0; from < REPLAYED_MESSAGES; from += PER_REQUEST) {
    await push(client, (i) => ((from + i) * 7919) % options.partitions);
  }
}

function push(client: Client, positionOf: (i: number) => number): Promise<void> {
  const item = (i: number): string =>
    `{"queue":"q","partition":"customer-${positionOf(i)}","payload":${i}}`;
  return post(
    client,
    `{"items":[${Array.from({ length: PER_REQUEST }, (_, i) => item(i)).join()}]}`,
  );
}

async function post(client: Client, body: string): Promise<void> {
  const response = await client.send('POST', '/push', body);
  if (response.status !== 201) throw new Error(`a push failed: ${response.body.toString()}`);
}
