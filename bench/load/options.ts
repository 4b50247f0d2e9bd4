// The command line of the load generator.

import { availableParallelism } from 'node:os';
import { PAYLOAD_BYTES_MIN, PAYLOAD_KINDS } from './message.ts';
import type { PayloadKind } from './message.ts';
import { parseToolValues, wholeNumber } from '../tool-options.ts';
import type { ToolValues } from '../tool-options.ts';

/** What to load a cluster with. */
export interface LoadOptions {
  /** The kind of queue. */
  readonly mode: 'durable' | 'ephemeral';
  /** The form of requests and responses. */
  readonly wire: 'json' | 'binary' | 'packed';
  /** Members, used in turn. */
  readonly urls: readonly string[];
  readonly queue: string;
  /** Connections that push, each one request at a time. */
  readonly producers: number;
  /** Connections that pop and ack, for each group. */
  readonly consumers: number;
  readonly groups: number;
  /** All of them together, spread over `queues`. */
  readonly partitions: number;
  readonly queues: number;
  /** Messages a push, and over how many partitions they are spread. */
  readonly batch: number;
  readonly pushPartitions: number;
  /** How a producer chooses the partitions of a push. */
  readonly pick: 'turn' | 'random';
  /** Percent of all messages that go to the first partition; 0: as many as to any other. */
  readonly hot: number;
  /** Messages that a pop asks for at most, and from how many partitions. */
  readonly popBatch: number;
  readonly popPartitions: number;
  /** Bytes of a payload. */
  readonly size: number;
  readonly payload: PayloadKind;
  /** Messages a second to push, all producers together; 0: as fast as they are answered. */
  readonly rate: number;
  readonly seconds: number;
  /** Not measured; verified all the same. */
  readonly warmupSeconds: number;
  /** Every partition has a message and a cursor of each group before the load begins. */
  readonly prefill: boolean;
  readonly dedup: boolean;
  /** The queues are there afterwards, with their messages. */
  readonly keep: boolean;
  /**
   * One ack request for a batch, or one for each message, or one transaction for a batch, which acks its messages
   * and pushes them to {@link movedQueue}.
   */
  readonly ack: 'batch' | 'each' | 'transaction';
  /** Consumers of each group that keep what they popped for a second before they ack it. */
  readonly slowConsumers: number;
  /** Threads of the generator. */
  readonly threads: number;
  /** Processes of the cluster on this machine, whose CPU and memory to report. */
  readonly pids: readonly number[];
  /** Where to write the results; undefined: nowhere. */
  readonly jsonFile: string | undefined;
  readonly htmlFile: string | undefined;
}

/** The options, in the order in which the help shows them. */
export const LOAD_OPTIONS = {
  url: {
    type: 'string',
    default: 'http://127.0.0.1:6632',
    what: 'members of the cluster, separated by commas',
  },
  ca: { type: 'string', default: '', what: 'PEM file of the CA to trust for https members' },
  mode: { type: 'string', default: 'durable', what: 'kind of queue: durable or ephemeral' },
  wire: {
    type: 'string',
    default: 'json',
    what: 'json; binary: binary pushes, framed pops and counted acks; packed: the same with compressed pushes',
  },
  shape: {
    type: 'string',
    default: 'batch',
    what: 'batch, or entity: each message to one of 100,000 partitions at random, with ids and events',
  },
  queue: {
    type: 'string',
    default: 'bench',
    what: 'queue name; a run pushes to a fresh one derived from it',
  },
  producers: { type: 'string', default: '4', what: 'connections that push' },
  consumers: { type: 'string', default: '4', what: 'connections that pop and ack, for each group' },
  groups: { type: 'string', default: '1', what: 'consumer groups; each receives every message' },
  partitions: { type: 'string', default: '1000', what: 'partitions in all' },
  pick: { type: 'string', default: 'turn', what: 'how partitions are chosen: turn or random' },
  queues: { type: 'string', default: '1', what: 'queues that the partitions are spread over' },
  batch: { type: 'string', default: '100', what: 'messages a push' },
  'push-partitions': { type: 'string', default: '1', what: 'partitions of a push' },
  hot: {
    type: 'string',
    default: '0',
    what: 'percent of the messages that go to one partition; needs a rate',
  },
  'pop-batch': { type: 'string', default: '1000', what: 'most messages a pop' },
  'pop-partitions': { type: 'string', default: '10', what: 'most partitions a pop' },
  size: { type: 'string', default: '256', what: 'bytes a payload' },
  payload: { type: 'string', default: 'letters', what: 'content: letters, events or random' },
  rate: {
    type: 'string',
    default: '0',
    what: 'messages a second in all; 0: as fast as they are answered',
  },
  seconds: { type: 'string', default: '30', what: 'length of the measurement' },
  'warmup-seconds': { type: 'string', default: '3', what: 'load before the measurement' },
  prefill: {
    type: 'string',
    default: 'off',
    what: 'on: each partition gets one message, consumed before the load begins',
  },
  dedup: { type: 'string', default: 'off', what: 'on: messages carry transaction ids' },
  keep: { type: 'string', default: 'off', what: 'on: the queues are not deleted at the end' },
  ack: {
    type: 'string',
    default: 'batch',
    what: 'batch: one ack a pop; each: one a message; transaction: acks and pushes to another queue at once',
  },
  'slow-consumers': {
    type: 'string',
    default: '0',
    what: 'consumers of each group that take a second for a batch',
  },
  threads: {
    type: 'string',
    default: '',
    what: 'threads of the generator (default: half the cores)',
  },
  pids: {
    type: 'string',
    default: '',
    what: 'processes of the cluster on this machine, to report their CPU and memory',
  },
  json: { type: 'string', default: '', what: 'file for the result' },
  html: { type: 'string', default: '', what: 'file for the report' },
} as const;

/** What `--shape entity` stands for. A push of fewer messages goes to as many partitions. */
const ENTITY_SHAPE = [
  '--partitions=100000',
  '--pick=random',
  '--pop-partitions=1000',
  '--dedup=on',
  '--payload=events',
];

/** Reads `argv`; an option that it names overrides that of its shape. Throws with one readable line. */
export function readOptions(argv: readonly string[]): LoadOptions {
  const values = parseToolValues(argv, LOAD_OPTIONS);
  if (values.shape === 'batch') return loadOptions(values);
  if (values.shape !== 'entity')
    throw new Error(`--shape wants batch or entity, not ${values.shape}`);
  const shape = [...ENTITY_SHAPE, `--push-partitions=${values.batch}`];
  return loadOptions(parseToolValues([...shape, ...argv], LOAD_OPTIONS));
}

/** What the values mean. Throws with one readable line. */
function loadOptions(values: ToolValues<typeof LOAD_OPTIONS>): LoadOptions {
  const text = (name: keyof typeof LOAD_OPTIONS): string => values[name];
  const whole = (name: keyof typeof LOAD_OPTIONS, min: number): number =>
    wholeNumber(name, text(name), min);
  const choice = <T extends string>(name: keyof typeof LOAD_OPTIONS, choices: readonly T[]): T => {
    const chosen = choices.find((it) => it === text(name));
    if (chosen !== undefined) return chosen;
    throw new Error(`--${name} wants ${choices.join(' or ')}, not ${text(name)}`);
  };
  const list = (name: keyof typeof LOAD_OPTIONS): string[] =>
    text(name)
      .split(',')
      .filter((it) => it !== '');
  const cores = Math.max(1, Math.floor(availableParallelism() / 2));
  const load: LoadOptions = {
    mode: choice('mode', ['durable', 'ephemeral']),
    wire: choice('wire', ['json', 'binary', 'packed']),
    urls: memberUrls(list('url')),
    queue: text('queue'),
    producers: whole('producers', 1),
    consumers: whole('consumers', 0),
    groups: whole('groups', 1),
    partitions: whole('partitions', 1),
    queues: whole('queues', 1),
    batch: whole('batch', 1),
    pushPartitions: whole('push-partitions', 1),
    pick: choice('pick', ['turn', 'random']),
    hot: whole('hot', 0),
    popBatch: whole('pop-batch', 1),
    popPartitions: whole('pop-partitions', 1),
    size: whole('size', PAYLOAD_BYTES_MIN),
    payload: choice('payload', PAYLOAD_KINDS),
    rate: whole('rate', 0),
    seconds: whole('seconds', 1),
    warmupSeconds: whole('warmup-seconds', 0),
    prefill: choice('prefill', ['on', 'off']) === 'on',
    dedup: choice('dedup', ['on', 'off']) === 'on',
    keep: choice('keep', ['on', 'off']) === 'on',
    ack: choice('ack', ['batch', 'each', 'transaction']),
    slowConsumers: whole('slow-consumers', 0),
    threads: text('threads') === '' ? cores : whole('threads', 1),
    pids: list('pids').map((pid) => wholeNumber('pids', pid, 1)),
    jsonFile: text('json') === '' ? undefined : text('json'),
    htmlFile: text('html') === '' ? undefined : text('html'),
  };
  refuseContradictions(load);
  return load;
}

function memberUrls(texts: readonly string[]): readonly string[] {
  const urls = texts.map((text) => (URL.canParse(text) ? new URL(text) : undefined));
  const wrong = urls.findIndex((url) => !/^https?:$/.test(url?.protocol ?? ''));
  if (urls.length > 0 && wrong < 0) return urls.map((url) => url!.origin);
  throw new Error(
    `--url wants members like http://127.0.0.1:6632, not ${texts[wrong] ?? 'nothing'}`,
  );
}

function refuseContradictions(load: LoadOptions): void {
  const { partitions, pushPartitions, producers, batch, queues, hot, rate, groups } = load;
  const isHot = hot > 0;
  const reasons: readonly (readonly [isWrong: boolean, reason: string])[] = [
    [queues > partitions, '--queues wants a partition for each queue'],
    [batch % pushPartitions !== 0, '--push-partitions wants a divisor of --batch'],
    [
      pushPartitions > 1 && pushPartitions * producers > partitions,
      '--push-partitions wants as many partitions for each producer',
    ],
    [isHot && (hot > 99 || rate === 0), '--hot wants a percentage up to 99, and a --rate'],
    [isHot && (producers < 2 || partitions < 2), '--hot wants two producers and two partitions'],
    [isHot && pushPartitions > 1, '--hot wants --push-partitions=1'],
    [
      load.ack === 'transaction' && (groups > 1 || queues > 1),
      '--ack=transaction wants one group and one queue',
    ],
    [load.ack === 'transaction' && load.consumers === 0, '--ack=transaction wants consumers'],
    [load.slowConsumers > load.consumers, '--slow-consumers are some of the --consumers'],
    [
      load.wire === 'packed' && !load.dedup,
      '--wire=packed wants --dedup=on: each frame has a transaction id',
    ],
    ...ephemeralContradictions(load),
  ];
  const found = reasons.find(([isWrong]) => isWrong);
  if (found !== undefined) throw new Error(found[1]);
}

/** What ephemeral queues do not have. */
function ephemeralContradictions(
  load: LoadOptions,
): readonly (readonly [isWrong: boolean, reason: string])[] {
  const isEphemeral = load.mode === 'ephemeral';
  const isElsewhere = load.queues > 1 || load.pushPartitions > 1;
  const isDurable = load.dedup || load.prefill || load.ack === 'transaction';
  const isNarrow = load.popPartitions !== Number(LOAD_OPTIONS['pop-partitions'].default);
  return [
    [isEphemeral && isElsewhere, '--mode=ephemeral wants one queue, and one partition a push'],
    [isEphemeral && isDurable, '--mode=ephemeral has no --dedup, --prefill and --ack=transaction'],
    [isEphemeral && load.wire !== 'json', '--mode=ephemeral has only --wire=json'],
    [isEphemeral && isNarrow, '--mode=ephemeral has no --pop-partitions: a pop takes from all'],
  ];
}
