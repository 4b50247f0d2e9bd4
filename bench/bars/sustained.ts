// Push, pop and ack together on one node with 1,000 partitions: against Redis Streams that sync every write, in
// turn, on the same machine (P3); ten minutes without a fall (P3); bytes written to disk for a byte of payload (P4);
// and what is left in memory of the messages of these ten minutes, all consumed and retained (P7).
//
//   npm run bench:sustained -- --seconds 600 --peer-seconds 10 --runs 3 --json sustained.json

import type { BrokerProcess } from '../broker-process.ts';
import type { Figure } from '../figure.ts';
import type { LoadResult } from '../load/result.ts';
import { runLoad } from '../load/run.ts';
import { drive } from '../peers/drive.ts';
import { findRedis } from '../peers/redis-server.ts';
import { startRedisStreams } from '../peers/redis-streams.ts';
import { writtenBytes } from '../process-use.ts';
import { median } from '../statistics.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { PEER_BAR, RETAINED_BAR, WRITE_AMPLIFICATION_BAR } from './bars.ts';
import { conclude } from './conclude.ts';
import { enduranceFigure } from './endurance.ts';
import { boundNote, requireSound, showSecond } from './load-run.ts';
import { nodeLoad, withNode } from './single-node.ts';

const PARTITIONS = 1000;
const BYTES_PER_MEGABYTE = 1e6;
/** P7 is about so many messages; of fewer it says nothing. */
const RETAINED_MESSAGES = 10_000_000;
/** Compiles what is run, and grows buffers and the young generation to what they then stay at. */
const WARM_UP_SECONDS = 10;

const { enduranceSeconds, peerSeconds, runs, json } = readToolOptions(
  'npm run bench:sustained -- [options]',
  {
    seconds: { type: 'string', default: '600', what: 'length of the long run' },
    'peer-seconds': { type: 'string', default: '10', what: 'length of each run beside Redis' },
    runs: { type: 'string', default: '3', what: 'runs beside Redis' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    enduranceSeconds: wholeNumber('seconds', values.seconds, 3),
    peerSeconds: wholeNumber('peer-seconds', values['peer-seconds'], 1),
    runs: wholeNumber('runs', values.runs, 1),
    json: values.json,
  }),
);
const figures = [await againstPeer(), ...(await withNode(endure))];
conclude({ figures }, json);

async function againstPeer(): Promise<Figure> {
  const base = { name: 'P3 push + pop + ack ÷ Redis Streams', bar: PEER_BAR, unit: '' };
  const redis = findRedis();
  if (redis === undefined) {
    const note = 'not measured: there is no redis-server on the path nor in QUEEN_BENCH_REDIS';
    return { ...base, measured: Number.NaN, note };
  }
  const ratios: number[] = [];
  const results: LoadResult[] = [];
  const rates: string[] = [];
  while (ratios.length < runs) {
    const { ours, peer } = await withNode(async (node) => {
      const streams = await startRedisStreams(redis, PARTITIONS);
      try {
        const { ackedPerSecond } = await drive(streams, {
          ...nodeLoad(node, loadFor(peerSeconds)),
          shape: 'batch',
        });
        return { peer: ackedPerSecond, ours: await run(node, peerSeconds) };
      } finally {
        await streams.end();
      }
    });
    ratios.push(ours.ackedPerSecond / peer);
    results.push(ours);
    rates.push(`${whole(ours.ackedPerSecond)} ÷ ${whole(peer)}`);
    process.stderr.write(`Redis acks ${whole(peer)} msg/s\n`);
  }
  const note = `msg/s acked, ${ratios.length} runs: ${rates.join(', ')}; goal 1.2${boundNote(results)}`;
  return { ...base, measured: median(ratios), note };
}

async function endure(node: BrokerProcess): Promise<Figure[]> {
  await run(node, WARM_UP_SECONDS);
  const restBytes = await node.settle();
  const writtenBefore = writtenBytes(node.pid);
  const result = await run(node, enduranceSeconds);
  const written = writtenBytes(node.pid) - writtenBefore;
  const growth = (await node.settle()) - restBytes;
  const messages = result.verification.expected;
  const payload = messages * result.options.size;
  return [
    enduranceFigure(result),
    {
      name: 'P4 bytes written a byte of payload',
      bar: WRITE_AMPLIFICATION_BAR,
      measured: written / payload,
      unit: '',
      note: `${whole(written / BYTES_PER_MEGABYTE)} MB for ${whole(payload / BYTES_PER_MEGABYTE)} MB of payload, pushed, popped and acked`,
    },
    {
      name: `P7 memory growth over ${RETAINED_MESSAGES / 1e6} M retained messages`,
      bar: RETAINED_BAR,
      measured: messages < RETAINED_MESSAGES ? Number.NaN : growth / BYTES_PER_MEGABYTE,
      unit: 'MB',
      note:
        `${whole(growth / BYTES_PER_MEGABYTE)} MB over ${whole(messages)} messages, at rest before and after` +
        (messages < RETAINED_MESSAGES ? ': too few to say anything' : ''),
    },
  ];
}

async function run(node: BrokerProcess, seconds: number): Promise<LoadResult> {
  const result = await runLoad(nodeLoad(node, loadFor(seconds)), showSecond);
  requireSound(result);
  return result;
}

function loadFor(seconds: number): Parameters<typeof nodeLoad>[1] {
  return { partitions: PARTITIONS, seconds, prefill: false };
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}
