// What the Kafka port costs beside HTTP, what a topic adds to a push, and how Kafka's own tools rate this broker
// and Apache Kafka.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { KafkaConnection } from '../kafka/connection.ts';
import { idleTurn, JOIN_TIME, joinTurn } from '../kafka/groups.ts';
import {
  BATCH,
  entityPushes,
  httpFetches,
  kafkaFetches,
  keyedProduces,
  keylessProduces,
  QUEUE,
  thousands,
} from '../kafka/steps.ts';
import { toolsTurn } from '../kafka/tools.ts';
import { someOf, whole } from '../options.ts';
import { startKafka } from '../peers/kafka/apache-kafka.ts';
import type { KafkaServer } from '../peers/kafka/apache-kafka.ts';
import { NotInstalled } from '../peers/programs.ts';
import { cpuMeter } from '../probes/node-use.ts';
import { threadUse } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import { closedLoop, prebuiltPushes } from '../runner/loads.ts';
import type { Step } from '../runner/loads.ts';
import type { Run, Turn, Turns } from '../runner/run.ts';
import type { Server, Stage } from '../runner/stage.ts';

const CPU = 'CPU per message (µs)';
const CORE = 'core thread per message (µs)';
/** The default number of a topic's partitions. */
const LANES = 16;
/** The partitions that a fetch reads in turn. */
const FETCHED_LANES = 256;

interface Sizes {
  readonly seconds: number;
  readonly records: number;
  readonly members: number;
  readonly workers: number;
}

interface Setup {
  readonly stage: Stage;
  readonly workers: number;
}

const PARTS: Record<string, (run: Run, sizes: Sizes) => Promise<void>> = {
  keyless: async (run, { seconds, workers }) => {
    await kafkaTurns(run, seconds, async (stage) => ({
      'batch push': await overHttp({ stage, workers }, prebuiltPushes(BATCH, LANES)),
      'keyless produce': await overKafka({ stage, workers }, LANES, keylessProduces(LANES)),
    }));
    run.ratio(CPU, ['keyless produce', 'batch push'], atMost(1.5));
  },
  fetch: async (run, { seconds, workers }) => {
    const lanes = FETCHED_LANES;
    await kafkaTurns(run, seconds, async (stage) => ({
      'HTTP fetch': await overHttp(
        { stage, workers },
        httpFetches(lanes),
        prebuiltPushes(BATCH, lanes),
      ),
      'Kafka fetch': await overKafka(
        { stage, workers },
        lanes,
        kafkaFetches(lanes),
        keylessProduces(lanes),
      ),
    }));
    run.ratio(CPU, ['Kafka fetch', 'HTTP fetch'], atMost(1.5));
  },
  keyed: async (run, { seconds, workers }) => {
    await kafkaTurns(run, seconds, async (stage) => ({
      'entity push': await overHttp({ stage, workers }, entityPushes()),
      'keyed produce': await overKafka({ stage, workers }, LANES, keyedProduces(LANES)),
    }));
    run.ratio(CPU, ['keyed produce', 'entity push'], atMost(1.2));
  },
  transactions: async (run, { seconds, workers }) => {
    for (const load of ['keyless', 'keyed']) {
      const [plain, atomic] = [`${load} idempotent`, `${load} transactions`];
      const step = (isTransactional: boolean) =>
        thousands(LANES, { isKeyed: load === 'keyed', isTransactional });
      await run.turns({ seconds }, async (stage) => {
        if (!stage.isOwnBuild) return {};
        return {
          [plain]: await overKafka({ stage, workers }, LANES, step(false)),
          [atomic]: await overKafka({ stage, workers }, LANES, step(true)),
        };
      });
      run.ratio(CPU, [atomic, plain], atMost(1.5));
    }
  },
  topic: async (run, { seconds, workers }) => {
    const loads = { batches: () => prebuiltPushes(BATCH, LANES), entities: entityPushes };
    for (const [load, pushes] of Object.entries(loads)) {
      const [plain, topic] = [`${load} to a plain queue`, `${load} to a topic`];
      await run.turns({ seconds }, async (stage) => {
        const turns: Turns = { [plain]: await overHttp({ stage, workers }, pushes()) };
        if (!hasKafkaPort(stage)) return turns;
        const node = await startTopic({ stage, workers }, LANES);
        return { ...turns, [topic]: await cpuTurn(node, () => stage.connect(node), pushes()) };
      });
      run.ratio(CPU, [topic, plain], atMost(1.15));
      run.targetAgainst(plain, CPU, atMost(1.03));
    }
  },
  tools: async (run, { records, workers }) => {
    await run.turns({}, (stage) =>
      besideKafka({ stage, workers }, async (broker) =>
        toolsTurn(stage, broker, { lanes: LANES, records }),
      ),
    );
    run.ratio('consumed (msg/s)', ['queen', 'kafka'], atLeast(0.8));
  },
  join: async (run, { workers }) => {
    await run.turns({ isCold: true }, (stage) =>
      besideKafka({ stage, workers }, (broker) => joinTurn(stage, broker)),
    );
    run.ratio(JOIN_TIME, ['queen', 'kafka'], atMost(1));
  },
  idle: (run, { members, workers }) =>
    run.turns({}, async (stage): Promise<Turns> => {
      if (!stage.isOwnBuild) return {};
      return {
        'idle members': await idleTurn(stage, await startNode({ stage, workers }), members),
      };
    }),
};

export const benchmark = defineBenchmark({
  what: "CPU time of the Kafka port and of topics; Kafka's performance tools beside Apache Kafka",
  options: {
    only: someOf(Object.keys(PARTS)),
    seconds: whole(3, 'length of a turn'),
    records: whole(500_000, "records of one turn of Kafka's tools", 1000),
    members: whole(1000, 'members of the idle group, at most 1000'),
    workers: whole(0, 'HTTP workers of each node, and so its Kafka threads', 0),
  },
  quick: '--seconds=1 --records=1000 --members=10',
  measure: async (run, { only, ...sizes }) => {
    for (const part of only) await PARTS[part]!(run, sizes);
  },
});

/** The releases before 0.2.0 have none. */
function hasKafkaPort(stage: Stage): boolean {
  return existsSync(join(stage.checkout, 'packages/kafka'));
}

/** The build of `--against` takes part if it has a Kafka port. */
function kafkaTurns(
  run: Run,
  seconds: number,
  start: (stage: Stage) => Promise<Turns>,
): Promise<void> {
  return run.turns({ seconds }, async (stage) => (hasKafkaPort(stage) ? start(stage) : {}));
}

/** The same turn for this broker and for Apache Kafka; none without Java. */
async function besideKafka(
  setup: Setup,
  turnOf: (broker: KafkaServer) => Promise<Turn>,
): Promise<Turns> {
  if (!setup.stage.isOwnBuild) return {};
  try {
    const kafka = await startKafka(setup.stage, { syncsEveryWrite: true });
    return { queen: await turnOf(await startNode(setup)), kafka: await turnOf(kafka) };
  } catch (error) {
    if (!(error instanceof NotInstalled)) throw error;
    console.log(`Apache Kafka: ${error.message}`);
    return {};
  }
}

async function startNode({ stage, workers }: Setup): Promise<KafkaServer> {
  const port = await reservePort();
  const address = `127.0.0.1:${port}`;
  const environment = {
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: address,
    QUEEN_HTTP_WORKERS: String(workers),
  };
  const { url, pid } = await stage.node({ environment });
  return { url, pid, port, address };
}

async function startTopic(
  { stage, workers }: Setup,
  kafkaPartitions: number,
): Promise<KafkaServer> {
  const node = await startNode({ stage, workers });
  const topic = { queue: QUEUE, options: { kafkaPartitions } };
  await stage.connect(node).request('POST', '/api/v1/configure', topic);
  return node;
}

async function overHttp({ stage, workers }: Setup, step: Step, fill?: Step): Promise<Turn> {
  const node = await stage.node({ environment: { QUEEN_HTTP_WORKERS: String(workers) } });
  return cpuTurn(node, () => stage.connect(node), step, fill);
}

async function overKafka(
  { stage, workers }: Setup,
  lanes: number,
  step: Step<KafkaConnection>,
  fill?: Step<KafkaConnection>,
): Promise<Turn> {
  const node = await startTopic({ stage, workers }, lanes);
  return cpuTurn(node, () => new KafkaConnection(node.port), step, fill);
}

/**
 * Every contestant has a node of its own, whose meter also runs between its turns, because compaction continues then.
 * @param fill stores what a fetch reads.
 */
async function cpuTurn<Connection extends { close(): void }>(
  node: Server,
  connect: () => Connection,
  step: Step<Connection>,
  fill?: Step<Connection>,
): Promise<Turn> {
  if (fill !== undefined) {
    const connection = connect();
    for (let lane = 0; lane < FETCHED_LANES; lane += 1) await fill(connection, lane, 0);
    connection.close();
  }
  const [load, cpuUs] = [closedLoop(connect, step), cpuMeter([node])];
  const coreUs = (): number => threadUse(node.pid!)['core']! * 1e6;
  let lastUs = coreUs();
  return async (seconds) => {
    const { operations } = await load(seconds);
    const [messages, beforeUs] = [operations * BATCH, lastUs];
    lastUs = coreUs();
    return { [CPU]: cpuUs() / messages, [CORE]: (lastUs - beforeUs) / messages };
  };
}
