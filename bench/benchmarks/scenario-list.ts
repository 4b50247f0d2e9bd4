// The load shapes of `bench:run -- scenarios`, in the order in which they run.

import type { Environment } from '../broker-process.ts';
import type { LoadResult, Second } from '../load/result.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Target, Values } from '../runner/figure.ts';
import { lastToFirst } from '../runner/loads.ts';
import { sumOf } from '../runner/statistics.ts';
import { EPHEMERAL_ENVIRONMENT } from './ephemeral.ts';

/** A scenario is either a set of loads to compare, or an alias of a benchmark. */
interface Scenario {
  readonly what: string;
  readonly alias?: string;
  /** Flags of `npm run bench` by label. `TWICE` stands for twice the first load's push rate. */
  readonly loads?: (isQuick: boolean) => Record<string, string>;
  readonly environment?: Environment;
  readonly rounds?: number;
  /** The number of messages to store first. The scenario then measures their consumption. */
  readonly backlog?: (isQuick: boolean) => number;
  /** Computes additional figures from the result of the last load. */
  readonly judge?: (result: LoadResult) => Values;
  /** A target for the ratio of one figure between the second load and the first. */
  readonly ratio?: readonly [value: string, target: Target];
}

const REFUSED = 'push 429 overloaded';
/** With bodies of 400 KB, the generator can keep many bytes in flight. */
const LARGE = '--size=4096 --consumers=16';
const SCATTERED = '--partitions=10000 --pop-partitions=1000';
const WORKERS = '--consumers=16 --pop-batch=100 --pop-partitions=1';
const PACED = '--rate=10000 --partitions=200 --batch=10 --consumers=8 --pop-partitions=4';

/** The scenarios by name. */
export const SCENARIOS: Record<string, Scenario> = {
  batch: series('messages per push', [1, 10, 100, 1000], (count) => {
    return `--batch=${count} --producers=${count < 100 ? 64 : 8} --consumers=8 --pop-partitions=1000`;
  }),
  partitions: series('partitions', [1, 100, 1e4, 1e6], (it) => `--partitions=${it} --prefill=on`),
  groups: series('consumer groups', [1, 2, 5], (count) => `--groups=${count} --consumers=2`),
  size: series('bytes per message', [64, 256, 1024, 4096, 16_384], (size) => `--size=${size}`),
  scattered: {
    what: '100 messages per push, to one partition and to 100',
    loads: () => ({ together: SCATTERED, apart: `${SCATTERED} --push-partitions=100` }),
  },
  'many-queues': {
    what: '100,000 partitions in one queue, and in 1,000 queues',
    loads: (isQuick) => {
      const partitions = `--partitions=${isQuick ? 5000 : 100_000}`;
      return { one: partitions, many: `${partitions} --queues=${isQuick ? 50 : 1000}` };
    },
  },
  transactions: {
    what: 'plain acks, and transactions that ack and push',
    loads: () => ({ acks: WORKERS, transactions: `${WORKERS} --ack=transaction` }),
  },
  'hot-partition': {
    what: 'a tenth of all messages in one partition; no backlog may grow',
    loads: () => ({ even: '--rate=10000', hot: '--rate=10000 --hot=10' }),
    judge: (it) => ({ 'acked ÷ pushed': [it.ackedPerSecond / it.pushedPerSecond, atLeast(0.95)] }),
  },
  'slow-consumer': {
    what: 'one of eight consumers takes a second per batch; the others must not wait',
    loads: () => ({ 'all fast': PACED, 'one slow': `${PACED} --slow-consumers=1` }),
    ratio: ['end to end p50 (ms)', atMost(2)],
  },
  'long-poll': {
    what: '200 single messages per second wake one of 64 waiting consumers',
    loads: () => ({
      waiting: '--rate=200 --batch=1 --consumers=64 --pop-batch=1 --pop-partitions=1',
    }),
  },
  ephemeral: {
    what: 'durable queues, ephemeral queues, and ephemeral queues with 5 groups',
    loads: () => ({
      durable: '',
      ephemeral: '--mode=ephemeral',
      'five groups': '--mode=ephemeral --groups=5 --consumers=1',
    }),
    environment: EPHEMERAL_ENVIRONMENT,
  },
  backlog: {
    what: '5,000,000 messages are stored, then consumed',
    loads: () => ({ stored: '--producers=8' }),
    backlog: (isQuick) => (isQuick ? 50_000 : 5_000_000),
  },
  overload: {
    what: 'twice as many pushes as the node can take, for five minutes',
    loads: () => ({
      capacity: `${LARGE} --producers=8`,
      twice: `${LARGE} --producers=256 --rate=TWICE --seconds=300`,
    }),
    // With the default admission budget, the generator would have to hold gigabytes of requests.
    environment: { QUEEN_RAFT_ADMIT_MAX_MB: '16', QUEEN_RAFT_ADMIT_HOLD_MS: '1000' },
    rounds: 1,
    judge: judgeOverload,
  },
  endurance: {
    what: 'ten minutes of pushes, pops and acks at full speed',
    loads: () => ({ 'ten minutes': '--seconds=600' }),
    rounds: 1,
    judge: (result) => ({
      'acked, last minute ÷ first': [lastToFirst(result, 'acked'), atLeast(0.9)],
      'memory, last minute ÷ first': lastToFirst(result, 'memoryBytes'),
    }),
  },
  restart: { what: 'the benchmark "start"', alias: 'start' },
  failover: { what: 'the benchmark "failover"', alias: 'failover' },
  'published-shape': { what: 'the benchmark "efficiency"', alias: 'efficiency' },
};

/** A quick run leaves out the large values, which take long to prepare. */
function series(
  unit: string,
  values: readonly number[],
  flagsOf: (value: number) => string,
): Scenario {
  const chosen = (isQuick: boolean): readonly number[] =>
    values.filter((it) => !isQuick || it <= 10_000);
  return {
    what: `${unit}: ${values.join(', ')}`,
    loads: (isQuick) => Object.fromEntries(chosen(isQuick).map((it) => [it, flagsOf(it)])),
  };
}

function judgeOverload(result: LoadResult): Values {
  const longestRun = (holds: (second: Second) => boolean): number => {
    let length = 0;
    const measured = result.timeline.filter(({ isMeasured }) => isMeasured);
    return Math.max(...measured.map((second) => (length = holds(second) ? length + 1 : 0)));
  };
  const ofAcks = Object.entries(result.errors).filter(([what]) => what.startsWith('ack '));
  return {
    'longest time without a 429 (s)': [
      longestRun(({ errors }) => !(REFUSED in errors)),
      atMost(10),
    ],
    'longest time without an ack (s)': [longestRun(({ acked }) => acked === 0), atMost(5)],
    'failed acks': [sumOf(ofAcks.map(([, count]) => count)), atMost(0)],
    'pushed, last minute ÷ first': [lastToFirst(result, 'pushed'), atLeast(0.8)],
    'memory, last minute ÷ first': [lastToFirst(result, 'memoryBytes'), atMost(1.25)],
  };
}
