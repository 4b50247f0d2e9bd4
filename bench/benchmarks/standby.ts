// A mirror behind a slow link: its lag at half of the source's capacity, its cost to the source, its promotion,
// and the pause of readers in a switch.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { Queen } from '@queen-ts/client';
import type { BrokerProcess } from '../broker-process.ts';
import { someOf, whole } from '../options.ts';
import { cpuMeter, diskBytes, MIB, raftStatusOf } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn } from '../runner/loads.ts';
import type { Stage } from '../runner/stage.ts';
import { percentile } from '../runner/statistics.ts';
import { hasSettled, timed, until } from '../runner/timing.ts';
import { openTraffic, pushAndConsume, pushUntil } from '../runner/traffic.ts';

const TOKEN = 'the-link-token-of-a-benchmark';
const ONE_WAY_MS = 40;
const SAMPLE_MS = 20;
const WAIT_MS_MAX = 600_000;
const ADDRESS_MOVES_MS = 5000;
const MESSAGE_BYTES = 8192;

export const benchmark = defineBenchmark({
  what: 'the lag of a standby, its cost to the source, and the time of its promotion',
  options: {
    only: someOf(['lag', 'promotion', 'switch']),
    seconds: whole(20, 'length of each load'),
    mib: whole(512, 'MiB of messages at the promotion; 5120 for the large case'),
  },
  rounds: 1,
  quick: '--seconds=1 --mib=4',
  measure: async (run, { only, seconds, mib }) => {
    if (only.includes('lag')) await run.alone((stage) => following(stage, seconds));
    if (only.includes('promotion')) await run.alone((stage) => promotion(stage, mib));
    if (only.includes('switch')) await run.alone(switching);
  },
});

async function following(stage: Stage, seconds: number): Promise<Values> {
  const source = await stage.node({ environment: { QUEEN_LINK_TOKEN: TOKEN } });
  const load = async (flags: string): Promise<number> => {
    const traffic = await openTraffic(loadOn([source], `--shape=entity ${flags}`));
    return pushAndConsume(traffic, hasSettled(delay(seconds * 1000)));
  };
  const rate = Math.ceil((await load('')) / seconds / 2);
  const cpuPerMessage = async (): Promise<number> => {
    const cpuUs = cpuMeter([source]);
    const messages = await load(`--rate=${rate}`);
    return cpuUs() / messages;
  };
  const beforeUs = await cpuPerMessage();
  const mirror = await stage.node({ environment: standbyOf(await slowLink(stage, () => source)) });
  await caughtUp(source, mirror);
  const mirroredUs = await cpuPerMessage();
  // The samples cost the source CPU time, so they get a load of their own.
  const loading = load(`--rate=${rate}`);
  const lagsMs = await sampleLags(source, mirror, hasSettled(loading));
  await loading;
  await mirror.kill();
  // The state grows with every load, so the source is measured alone before and after.
  const aloneUs = (beforeUs + (await cpuPerMessage())) / 2;
  return {
    'load (msg/s)': rate,
    'lag p50 (ms)': percentile(lagsMs, 50),
    'lag p99 (ms)': [percentile(lagsMs, 99), atMost(1000)],
    'source CPU per message, alone (µs)': aloneUs,
    'source CPU with a mirror ÷ without': [mirroredUs / aloneUs, atMost(1.15)],
  };
}

async function promotion(stage: Stage, mib: number): Promise<Values> {
  const source = await stage.node({ environment: { QUEEN_LINK_TOKEN: TOKEN } });
  const flags = `--size=${MESSAGE_BYTES} --payload=random --batch=20`;
  await pushUntil(await openTraffic(loadOn([source], flags)), () => diskBytes(source) >= mib * MIB);
  const mirrors = await stage.cluster(3, standbyOf(source.url));
  for (const mirror of mirrors) await caughtUp(source, mirror);
  await source.kill();
  const accepts = async (path: string, body: unknown): Promise<boolean> => {
    const init = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${mirrors[0]!.url}/api/v1/${path}`, init);
    await response.arrayBuffer();
    return response.ok;
  };
  const ms = await timed(async () => {
    await until('the promotion', () => accepts('system/link/promote', {}), WAIT_MS_MAX);
    const items = [{ queue: 'first', payload: 1 }];
    await until('a confirmed push', () => accepts('push', { items }), WAIT_MS_MAX);
  });
  return {
    'data at the promotion (MiB)': diskBytes(source) / MIB,
    'promotion to the first confirmed push (s)': [ms / 1000, atMost(30)],
  };
}

/** The readers know one address, which moves some seconds after the switch. By then their retries have slowed down. */
async function switching(stage: Stage): Promise<Values> {
  const source = await stage.node({ environment: { QUEEN_LINK_TOKEN: TOKEN } });
  const mirror = await stage.node({ environment: standbyOf(source.url) });
  const clientOf = (url: string): Queen => {
    const queen = new Queen({ url, handleSignals: false });
    stage.defer(() => queen.close());
    return queen;
  };
  let current = source;
  const [from, to] = [clientOf(source.url), clientOf(mirror.url)];
  const reader = clientOf(await slowLink(stage, () => current));
  await from.queue('q').partition('p').send(1);
  const nexts = [reader.queue('q').partition('p').watch(), reader.feed({ from: 'earliest' })].map(
    (it) => {
      const events: AsyncIterator<object, void> = it[Symbol.asyncIterator]();
      return async (expected: number): Promise<number> => {
        const { value } = await events.next();
        if (value && 'payload' in value && value.payload === expected) return performance.now();
        throw new Error(`a reader got ${JSON.stringify(value)} in place of message ${expected}`);
      };
    },
  );
  await Promise.all(nexts.map((next) => next(1)));
  const move = async (): Promise<number> => {
    const { fence } = await from.cluster.fence({ successors: [(await to.cluster.link()).id!] });
    await until('the handover', async () => (await appliedIndexOf(mirror)) >= fence!.index);
    await to.cluster.promoteStandby();
    await to.queue('q').partition('p').send(2);
    await delay(ADDRESS_MOVES_MS);
    current = mirror;
    return performance.now();
  };
  const [movedMs, watchMs, feedMs] = await Promise.all([move(), ...nexts.map((next) => next(2))]);
  return {
    'pause of a watcher (s)': [(watchMs! - movedMs) / 1000, atMost(5)],
    'pause of a feed reader (s)': [(feedMs! - movedMs) / 1000, atMost(5)],
  };
}

function standbyOf(url: string): Record<string, string> {
  return { QUEEN_LINK_STANDBY: 'true', QUEEN_LINK_SOURCE: url, QUEEN_LINK_SOURCE_TOKEN: TOKEN };
}

async function appliedIndexOf(node: BrokerProcess): Promise<number> {
  return (await raftStatusOf(node))!.appliedIndex;
}

async function caughtUp(source: BrokerProcess, mirror: BrokerProcess): Promise<void> {
  const index = await appliedIndexOf(source);
  await until('the mirror', async () => (await appliedIndexOf(mirror)) >= index, WAIT_MS_MAX);
}

/** The times from seeing an entry applied on the source to seeing it applied on the mirror. */
async function sampleLags(
  source: BrokerProcess,
  mirror: BrokerProcess,
  isDone: () => boolean,
): Promise<number[]> {
  const pending: { index: number; atMs: number }[] = [];
  const lagsMs: number[] = [];
  let newest = 0;
  while (!isDone() || pending.length > 0) {
    const index = await appliedIndexOf(source);
    if (index > newest && !isDone()) pending.push({ index, atMs: performance.now() });
    newest = index;
    const copied = await appliedIndexOf(mirror);
    while (pending.length > 0 && pending[0]!.index <= copied)
      lagsMs.push(performance.now() - pending.shift()!.atMs);
    await delay(SAMPLE_MS);
  }
  return lagsMs;
}

/** Returns the URL of a relay that delays each direction. Like a DNS name, it moves only new connections to another target. */
async function slowLink(stage: Stage, target: () => BrokerProcess): Promise<string> {
  const forward = (from: Socket, to: Socket): void => {
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), ONE_WAY_MS));
    from.on('close', () => setTimeout(() => to.end(), ONE_WAY_MS));
    from.on('error', () => to.destroy());
  };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({
      host: '127.0.0.1',
      port: Number(new URL(target().url).port),
      noDelay: true,
    });
    forward(near, far);
    forward(far, near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  stage.defer(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
