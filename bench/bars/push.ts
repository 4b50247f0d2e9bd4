// Durable pushes against requests to the same server stack that do nothing (P1, P2), in turn, so that
// both see the same machine.
//
//   npm run bench:push -- --runs 3 --seconds 5 --json push.json

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { BROKER_ENTRY, BrokerProcess } from '../broker-process.ts';
import type { Bar, Figure } from '../figure.ts';
import { startNoop } from '../noop-process.ts';
import { processUse } from '../process-use.ts';
import { median } from '../statistics.ts';
import { temporaryFolder } from '../temporary-folder.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { PUSH_BATCH_BAR, PUSH_SINGLE_BAR } from './bars.ts';
import { conclude } from './conclude.ts';
import { fileAlone, logAlone } from './storage-alone.ts';
import type { WriteSpeed } from './storage-alone.ts';

const PARTITIONS = 1000;
const CONNECTIONS = 64;
const APPEND_SECONDS = 'queen_raft_log_append_seconds_total';
/** What the log stores of a push of 100 messages of 256 B. */
const STORED_BYTES = 26_500;

/** What `push-throughput.ts` prints. */
interface Printed {
  readonly answersTotal: number;
  readonly requestsPerSecond: number;
  readonly messagesPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

interface Throughput extends Printed {
  /** CPU time of the server for a request, in microseconds. */
  readonly cpuUs: number;
}

/** A round: the broker and the server that does nothing, one after the other. */
interface Round {
  readonly broker: Throughput;
  readonly noop: Throughput;
  /** Time with an append to the broker's log in flight, for a request, in microseconds. */
  readonly appendUs: number;
}

const run = promisify(execFile);
const { runs, seconds, json } = readToolOptions(
  'npm run bench:push -- [options]',
  {
    runs: { type: 'string', default: '3', what: 'rounds; the figure is their median' },
    seconds: { type: 'string', default: '5', what: 'length of each measurement of a round' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    runs: wholeNumber('runs', values.runs, 1),
    seconds: wholeNumber('seconds', values.seconds, 1),
    json: values.json,
  }),
);
const directory = temporaryFolder('queen-push-').path;
const broker = await BrokerProcess.start({ entry: BROKER_ENTRY, directory });
const noop = await startNoop();
try {
  const single = await measure(1);
  const batch = await measure(100);
  const figures = [
    figureOf('P1 push of 1 message ÷ no-op', PUSH_SINGLE_BAR, single),
    figureOf('P2 push of 100 messages ÷ no-op', PUSH_BATCH_BAR, batch),
    await limitOf('the log alone', logAlone, batch),
    await limitOf('a plain file alone', fileAlone, batch),
  ];
  conclude({ figures, details: { single, batch } }, json);
} finally {
  noop.child.kill('SIGKILL');
  await broker.end('SIGKILL');
}

async function measure(batch: number): Promise<readonly Round[]> {
  const rounds: Round[] = [];
  while (rounds.length < runs) {
    const nothing = await throughput({ url: noop.url, pid: noop.child.pid! }, batch);
    const before = await broker.metric(APPEND_SECONDS);
    const durable = await throughput(broker, batch);
    const appendUs =
      (((await broker.metric(APPEND_SECONDS)) - before) * 1e6) / durable.answersTotal;
    rounds.push({ broker: durable, noop: nothing, appendUs });
    process.stderr.write(
      `${batch} a push: ${durable.requestsPerSecond} of ${nothing.requestsPerSecond} requests/s, p99 ${durable.p99Ms} ms\n`,
    );
  }
  return rounds;
}

/** In a process of its own, so that neither the generator's compiled code nor its heap is shared. */
async function throughput(
  { url, pid }: Pick<BrokerProcess, 'url' | 'pid'>,
  batch: number,
): Promise<Throughput> {
  const module = new URL('../push-throughput.ts', import.meta.url).pathname;
  const shape = `--url=${url} --batch=${batch} --seconds=${seconds}`;
  const load = `${shape} --connections=${CONNECTIONS} --partitions=${PARTITIONS} --json`;
  const before = processUse([pid]).cpuSeconds;
  const { stdout } = await run(process.execPath, [module, ...load.split(' ')]);
  const printed = JSON.parse(stdout) as Printed;
  const cpuSeconds = processUse([pid]).cpuSeconds - before;
  return { ...printed, cpuUs: (cpuSeconds * 1e6) / printed.answersTotal };
}

/** What P2 would be if pushes cost nothing but `write`. */
async function limitOf(
  what: string,
  write: (seconds: number) => Promise<WriteSpeed>,
  rounds: readonly Round[],
): Promise<Figure> {
  const speeds: WriteSpeed[] = [];
  while (speeds.length < runs) speeds.push(await write(seconds / 2));
  const rate = median(speeds.map(({ bytesPerSecond }) => bytesPerSecond));
  const cpuUs = median(speeds.map(({ cpuUsPerByte }) => cpuUsPerByte)) * STORED_BYTES;
  return {
    name: `P2 limit: ${what} ÷ no-op`,
    bar: undefined,
    measured: rate / STORED_BYTES / median(rounds.map((round) => round.noop.requestsPerSecond)),
    unit: '',
    note: `${(rate / 1e6).toFixed(0)} MB/s in synced pieces of 1 MiB; ${cpuUs.toFixed(0)} µs of CPU for the bytes of a push`,
  };
}

function figureOf(name: string, bar: Bar, rounds: readonly Round[]): Figure {
  const ratio = ({ broker: durable, noop: nothing }: Round): number =>
    durable.requestsPerSecond / nothing.requestsPerSecond;
  const rate = median(rounds.map((round) => round.broker.messagesPerSecond));
  const cpuUs = (server: 'broker' | 'noop'): string =>
    median(rounds.map((round) => round[server].cpuUs)).toFixed(0);
  const apartUs = 1e6 / median(rounds.map((round) => round.broker.requestsPerSecond));
  const appendUs = median(rounds.map((round) => round.appendUs));
  return {
    name,
    bar,
    measured: median(rounds.map(ratio)),
    unit: '',
    note:
      `${rounds.length} rounds: ${rounds.map((round) => ratio(round).toFixed(2)).join(', ')}; ` +
      `${rate.toLocaleString('en-US')} msg/s on ${CONNECTIONS} connections, ${PARTITIONS} partitions; ` +
      `${cpuUs('broker')} µs of CPU a push, ${cpuUs('noop')} µs a no-op; ` +
      `a push every ${apartUs.toFixed(0)} µs, the log appends in ${appendUs.toFixed(0)} of them`,
  };
}
