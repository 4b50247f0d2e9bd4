// The command line of the load tool.

import { availableParallelism } from 'node:os';
import { listOf, oneOf, onOff, option, optional, parseOptions, whole, wholes } from '../options.ts';
import type { OptionValues } from '../options.ts';
import { PAYLOAD_BYTES_MIN, PAYLOAD_KINDS } from './message.ts';

const POP_PARTITIONS = 10;
const PREFILL = oneOf(
  ['off', 'on', 'tiny'],
  'on: each partition gets one message, consumed before the load begins; tiny: a few bytes, which is faster',
);

/** The options, in the order of the help text. */
export const LOAD_OPTIONS = {
  urls: {
    ...option('http://127.0.0.1:6632', 'members, separated by commas', memberUrls),
    flag: 'url',
  },
  ca: optional('PEM file of the CA to trust for https members'),
  mode: oneOf(['durable', 'ephemeral'], 'kind of queue: durable or ephemeral'),
  wire: oneOf(
    ['json', 'binary', 'packed'],
    'json; binary: binary pushes, framed pops and counted acks; packed: the same with compressed pushes',
  ),
  shape: oneOf(
    ['batch', 'entity', 'bulk'],
    'batch; entity: each message goes to one of 100,000 partitions at random, with an id; bulk: 64 producers over 100,000 partitions, and acks by lease',
  ),
  queue: option('bench', 'prefix of the new queue that a run creates', String),
  producers: whole(4, 'connections that push'),
  consumers: whole(4, 'connections that pop and ack, for each group', 0),
  groups: whole(1, 'consumer groups; each receives every message'),
  partitions: whole(1000, 'partitions in all'),
  keys: whole(0, 'ends the names of partitions with / and one of so many keys, for a pool', 0),
  pick: oneOf(['turn', 'random'], 'how partitions are chosen: turn or random'),
  queues: whole(1, 'queues that the partitions are spread over'),
  batch: whole(100, 'messages per push'),
  pushPartitions: whole(1, 'partitions per push'),
  hot: whole(0, 'percent of the messages that go to one partition; needs a rate', 0),
  popBatch: whole(1000, 'most messages per pop'),
  popPartitions: whole(POP_PARTITIONS, 'most partitions per pop'),
  size: whole(256, 'bytes per payload', PAYLOAD_BYTES_MIN),
  payload: oneOf(PAYLOAD_KINDS, 'content: events, letters or random'),
  rate: whole(0, 'messages per second in all; 0: as fast as possible', 0),
  seconds: whole(30, 'length of the measurement'),
  warmupSeconds: whole(3, 'load before the measurement', 0),
  prefill: option('off', PREFILL.what, (text, flag) =>
    PREFILL.parse(text, flag) === 'tiny' ? ('tiny' as const) : text === 'on',
  ),
  dedup: onOff('on: messages carry transaction ids'),
  keep: onOff('on: the queues are not deleted at the end'),
  ack: oneOf(
    ['batch', 'each', 'lease', 'transaction'],
    'batch: one ack per pop; each: one per message; lease: by the id of the lease; transaction: acks and pushes to another queue at once',
  ),
  slowConsumers: whole(0, 'consumers of each group that take a second for a batch', 0),
  threads: whole(Math.max(1, Math.floor(availableParallelism() / 2)), 'threads of the generator'),
  processes: whole(0, 'processes of the generator, in place of its threads', 0),
  pids: wholes('', 'processes of the cluster on this machine, to report their CPU and memory'),
  jsonFile: { ...optional('file for the result'), flag: 'json' },
  htmlFile: { ...optional('file for the report'), flag: 'html' },
};

/** A load on a cluster. */
export type LoadOptions = OptionValues<typeof LOAD_OPTIONS>;

/** What `--shape entity` stands for. In addition, each message of a push has its own partition. */
const ENTITY_SHAPE = [
  '--partitions=100000',
  '--pick=random',
  '--pop-partitions=1000',
  '--dedup=on',
];

const BULK_SHAPE = ['--partitions=100000', '--producers=64', '--consumers=16', '--ack=lease'];

/** Parses `argv`, whose flags override those of its shape. Throws with one readable line. */
export function readOptions(argv: readonly string[]): LoadOptions {
  const { shape, batch, processes } = parseOptions(argv, LOAD_OPTIONS);
  const implied =
    shape === 'entity'
      ? [...ENTITY_SHAPE, `--push-partitions=${batch}`]
      : shape === 'bulk'
        ? BULK_SHAPE
        : [];
  const threads = processes > 0 ? [`--threads=${processes}`] : [];
  const load = parseOptions([...implied, ...threads, ...argv], LOAD_OPTIONS);
  const contradiction = contradictionsOf(load).find(([isWrong]) => isWrong);
  if (contradiction !== undefined) throw new Error(contradiction[1]);
  return load;
}

function memberUrls(list: string): readonly string[] {
  const texts = listOf(list);
  const wrong = texts.find((text) => !/^https?:$/.test(URL.parse(text)?.protocol ?? ''));
  if (texts.length > 0 && wrong === undefined) return texts.map((text) => new URL(text).origin);
  throw new Error(`--url wants members like http://127.0.0.1:6632, not ${wrong ?? 'nothing'}`);
}

function contradictionsOf(load: LoadOptions): (readonly [isWrong: boolean, reason: string])[] {
  const { partitions, pushPartitions, producers, batch, queues, hot, rate, groups } = load;
  const isHot = hot > 0;
  const isSpread = pushPartitions > 1;
  const isMoving = load.ack === 'transaction';
  const isEphemeral = load.mode === 'ephemeral';
  const isDurable = load.dedup || load.prefill !== false || isMoving;
  const isCrowded = pushPartitions * producers > partitions;
  const isNarrow = load.popPartitions !== POP_PARTITIONS;
  return [
    [
      load.processes > 0 && load.threads !== load.processes,
      '--processes have one thread each: leave out --threads',
    ],
    [queues > partitions, '--queues wants a partition for each queue'],
    [batch % pushPartitions !== 0, '--push-partitions wants a divisor of --batch'],
    [isSpread && isCrowded, '--push-partitions wants as many partitions for each producer'],
    [isHot && (hot > 99 || rate === 0), '--hot wants a percentage up to 99, and a --rate'],
    [isHot && (producers < 2 || partitions < 2), '--hot wants two producers and two partitions'],
    [isHot && isSpread, '--hot wants --push-partitions=1'],
    [load.ack === 'lease' && load.mode === 'ephemeral', '--ack=lease wants a durable queue'],
    [isMoving && (groups > 1 || queues > 1), '--ack=transaction wants one group and one queue'],
    [isMoving && load.consumers === 0, '--ack=transaction wants consumers'],
    [load.slowConsumers > load.consumers, '--slow-consumers are some of the --consumers'],
    [
      load.wire === 'packed' && !load.dedup,
      '--wire=packed wants --dedup=on: each frame has a transaction id',
    ],
    [
      isEphemeral && (queues > 1 || isSpread),
      '--mode=ephemeral wants one queue, and one partition a push',
    ],
    [isEphemeral && isDurable, '--mode=ephemeral has no --dedup, --prefill and --ack=transaction'],
    [isEphemeral && load.wire !== 'json', '--mode=ephemeral has only --wire=json'],
    [isEphemeral && isNarrow, '--mode=ephemeral has no --pop-partitions: a pop takes from all'],
  ];
}
