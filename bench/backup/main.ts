// A backup of one node under a steady load of pushes: its duration, the memory that it takes, and the
// p99 of pushes with and without it. Then the backup is restored and every message is compared.
//
//   npm run bench:backup -- --mib 1024 --rate 300 --json backup.json

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { conclude } from '../bars/conclude.ts';
import { withNode } from '../bars/single-node.ts';
import { BROKER_ENTRY, BrokerProcess } from '../broker-process.ts';
import type { Figure } from '../figure.ts';
import { processUse } from '../process-use.ts';
import { percentile } from '../statistics.ts';
import { temporaryFolder } from '../temporary-folder.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { checkQueue, PAYLOAD_BYTES, push } from './messages.ts';
import { LOAD_BATCH, LOAD_QUEUE, SteadyLoad } from './steady-load.ts';

const EXECUTABLE = fileURLToPath(new URL('../../scripts/queen-ts.mjs', import.meta.url));
const MEBIBYTE = 1_048_576;
const FILL_QUEUE = 'stored';
const FILL_BATCH = MEBIBYTE / PAYLOAD_BYTES;
const SAMPLE_MS = 50;

const { mib, rate, seconds, json } = readToolOptions(
  'npm run bench:backup -- [options]',
  {
    mib: { type: 'string', default: '1024', what: 'payloads stored before the backup, in MiB' },
    rate: { type: 'string', default: '300', what: `pushes per second, of ${LOAD_BATCH} messages` },
    seconds: {
      type: 'string',
      default: '10',
      what: 'warm-up, and load before and after the backup',
    },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    mib: wholeNumber('mib', values.mib, 1),
    rate: wholeNumber('rate', values.rate, 1),
    seconds: wholeNumber('seconds', values.seconds, 1),
    json: values.json,
  }),
);

const folder = temporaryFolder('queen-backup-');
const file = join(folder.path, 'queen.backup');
const taken = await withNode(backUpUnderLoad);
conclude({ figures: [...taken.figures, ...(await restoreAndCheck(taken.required))] }, json);

async function backUpUnderLoad(
  node: BrokerProcess,
): Promise<{ figures: Figure[]; required: readonly number[] }> {
  for (let i = 0; i < mib; i++) {
    await push(node.url, FILL_QUEUE, { from: i * FILL_BATCH, count: FILL_BATCH });
  }
  const load = new SteadyLoad(node.url, rate);
  try {
    const wait = (): Promise<void> => delay(seconds * 1000);
    await wait();
    let quietMib = 0;
    const before = await load.during(async () => (quietMib = await peakMib(node.pid, wait())));
    const required = [...load.acknowledged];
    let create = { seconds: 0, peakMib: 0 };
    let busyMib = 0;
    const during = await load.during(async () => {
      const running = run(['backup', 'create', file, '--url', node.url]);
      [create, busyMib] = await Promise.all([running, peakMib(node.pid, running)]);
    });
    const without = percentile([...before, ...(await load.during(wait))], 99);
    const p99 = percentile(during, 99);
    const figures = [
      figure(
        'backup size',
        statSync(file).size / MEBIBYTE,
        'MiB',
        `${mib} MiB stored, and the load`,
      ),
      figure(
        'backup create',
        create.seconds,
        's',
        `the command's peak memory: ${Math.round(create.peakMib)} MiB`,
      ),
      figure(
        'peak memory of the broker',
        busyMib,
        'MiB',
        `${Math.round(quietMib)} MiB before the backup`,
      ),
      {
        ...figure(
          'push p99 with ÷ without a backup',
          p99 / without,
          '',
          `${p99.toFixed(1)} and ${without.toFixed(1)} ms at ${rate} pushes/s`,
        ),
        bar: { kind: 'atMost', value: 2 } as const,
      },
    ];
    return { figures, required };
  } finally {
    await load.stop();
  }
}

async function restoreAndCheck(required: readonly number[]): Promise<Figure[]> {
  const directory = join(folder.path, 'restored');
  const verify = await run(['backup', 'verify', file]);
  const restore = await run(['backup', 'restore', file, '--dir', directory]);
  const node = await BrokerProcess.start({ entry: BROKER_ENTRY, directory });
  try {
    const filled = Array.from({ length: mib * FILL_BATCH }).keys();
    const count =
      (await checkQueue(node.url, FILL_QUEUE, { required: filled, isOrdered: true })) +
      (await checkQueue(node.url, LOAD_QUEUE, { required, isOrdered: false }));
    return [
      figure(
        'backup verify',
        verify.seconds,
        's',
        `peak memory: ${Math.round(verify.peakMib)} MiB`,
      ),
      figure(
        'backup restore',
        restore.seconds,
        's',
        `peak memory: ${Math.round(restore.peakMib)} MiB`,
      ),
      figure(
        'restored messages',
        count,
        '',
        'all compared; none missing that was acknowledged before the backup',
      ),
    ];
  } finally {
    await node.end('SIGKILL');
  }
}

function figure(name: string, measured: number, unit: string, note: string): Figure {
  return { name, bar: undefined, measured, unit, note };
}

/** Runs the executable to its end. */
async function run(args: readonly string[]): Promise<{ seconds: number; peakMib: number }> {
  const startMs = performance.now();
  const env = { PATH: process.env['PATH'] ?? '' };
  const child = spawn(process.execPath, [EXECUTABLE, ...args], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const peak = await peakMib(child.pid!, once(child, 'exit'));
  if (child.exitCode !== 0) throw new Error(`queen-ts ${args.join(' ')} failed`);
  return { seconds: (performance.now() - startMs) / 1000, peakMib: peak };
}

/** The most memory that a process and its children take until `work` settles. */
async function peakMib(pid: number, work: Promise<unknown>): Promise<number> {
  let peak = 0;
  const timer = setInterval(() => {
    try {
      const children =
        readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
      peak = Math.max(peak, processUse([pid, ...children.map(Number)]).memoryBytes);
    } catch {
      // One of them has just ended.
    }
  }, SAMPLE_MS);
  await work.finally(() => clearInterval(timer));
  return peak / MEBIBYTE;
}
