// Two idempotent producers write keyed records to a topic. A classic group of kafkajs and a group of the consumer
// protocol read its lanes, and a worker of the SDK reads its keys.

import { randomBelow } from '@queen-ts/base';
import type { Rng } from '@queen-ts/base';
import type { Queen } from '@queen-ts/client';
import { FETCH, recordsOf } from '@queen-ts/kafka/testing';
import kafkajs from 'kafkajs';
import type { Consumer } from 'kafkajs';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import { checkLog } from '../checkers/log.ts';
import { checkHandled, checkSendOrder } from '../checkers/order.ts';
import { partitionKey } from '../history/records.ts';
import type { HandledRecord, HeldMessage, NodeContents, PushRecord } from '../history/records.ts';
import { Findings } from '../history/verdict.ts';
import type { Verdict } from '../history/verdict.ts';
import { createQueue } from './consuming.ts';
import { KafkaConsumer } from './kafka-consumer.ts';
import { KafkaProducer, withConnection } from './kafka-producer.ts';
import type { Keyed } from './kafka-producer.ts';
import { MemberClient } from './member-client.ts';
import { allowTime, connect, recordHandled, untilConsumed } from './sdk.ts';
import type { NamedVerdict, Workload, WorkloadContext } from './workload.ts';

const TOPIC = 'chaos-topic';
const GROUP = 'consumers';
const NEW_GROUP = 'new-consumers';
const LANES = [0, 1, 2, 3];
/** Keys of one producer in one lane. */
const KEYS = 25;
const PAUSE_MS = 300;
const DEADLINE_MS = 60_000;

interface Writer {
  readonly name: string;
  readonly producer: KafkaProducer;
  /** In the order of sending, with the lane as the partition. */
  readonly pushes: PushRecord[];
}

/** Needs members with the Kafka port. */
export class KafkaWorkload implements Workload {
  readonly reads = [];
  readonly #context: WorkloadContext;
  readonly #addresses: readonly string[];
  readonly #queen: Queen;
  readonly #writers: readonly Writer[];
  readonly #consumers: readonly Consumer[];
  /** What each key's partition must hold. */
  readonly #sent = new Map<string, HeldMessage[]>();
  readonly #consumed: HandledRecord[] = [];
  readonly #newConsumed: HandledRecord[] = [];
  readonly #newConsumers = ['a', 'b'].map(
    (id) => new KafkaConsumer(TOPIC, NEW_GROUP, id, this.#newConsumed),
  );
  readonly #handled: HandledRecord[] = [];
  #worker: Promise<void> | undefined;
  /** The first error with which kafkajs gave up. */
  #crash: Error | undefined;
  #lag: number | undefined;

  constructor(context: WorkloadContext, urls: readonly string[], addresses: readonly string[]) {
    this.#context = context;
    this.#addresses = addresses;
    this.#queen = connect(urls);
    this.#writers = ['a', 'b'].map((name) => {
      const producer = new KafkaProducer(TOPIC, addresses, context.rng(), context.mayFillDisk);
      return { name, producer, pushes: [] };
    });
    const kafka = new kafkajs.Kafka({
      brokers: [...addresses],
      logLevel: kafkajs.logLevel.NOTHING,
      retry: { maxRetryTime: 2000 },
    });
    const options = { groupId: GROUP, maxWaitTimeInMs: 1000, rebalanceTimeout: 20_000 };
    this.#consumers = [kafka.consumer(options), kafka.consumer(options)];
  }

  async prepare(): Promise<void> {
    const options = { kafkaPartitions: LANES.length, leaseTime: 4, retryLimit: 1_000_000 };
    await createQueue(this.#context, TOPIC, options);
    for (const writer of this.#writers) {
      await writer.producer.start();
      // A broker takes any sequence from a producer that is new to a lane, so these must not be overtaken.
      for (const lane of LANES) await this.#write(writer, lane, [[this.#record(writer, lane, 0)]]);
    }
    await Promise.all(this.#consumers.map((consumer) => this.#consume(consumer)));
  }

  async run(signal: AbortSignal): Promise<void> {
    for (const [i, it] of this.#newConsumers.entries()) it.start(this.#addresses, 1 + 20 * i);
    this.#worker = recordHandled(this.#queen, TOPIC, this.#handled);
    const producers = this.#writers.map((it) => this.#produce(it, this.#context.rng(), signal));
    await Promise.race([Promise.all(producers), this.#worker]);
  }

  async settle(): Promise<void> {
    await untilConsumed(this.#queen, TOPIC);
    await allowTime(async () => {
      const written = this.#writers.reduce((sum, { pushes }) => sum + pushes.length, 0);
      const lagOf = async (group: string): Promise<number> => {
        const { partitions } = await this.#queen.admin.getKafkaGroup(group);
        return partitions.reduce((lag, { offset }) => lag - (offset ?? 0), written);
      };
      this.#lag = (await lagOf(GROUP)) || (await lagOf(NEW_GROUP));
      return this.#lag === 0;
    });
    const closing = [
      ...[...this.#consumers, ...this.#newConsumers].map((it) => it.disconnect()),
      this.#queen.close(),
    ];
    await Promise.all([...closing, this.#worker]);
  }

  async judge(): Promise<readonly NamedVerdict[]> {
    const pushes = this.#writers.map((writer) => writer.pushes);
    const nodes = await Promise.all(this.#addresses.map(readLanes));
    return [
      { checker: 'Kafka: lanes', ...checkLog(pushes.flat(), nodes) },
      { checker: 'Kafka: send order', ...checkSendOrder(pushes) },
      { checker: 'Kafka: group', ...checkHandled(this.#consumed, nodes[0]!.partitions) },
      {
        checker: 'Kafka: consumer protocol',
        ...checkHandled(this.#newConsumed, nodes[0]!.partitions),
      },
      { checker: 'Kafka: commits', ...this.#checkCommits() },
      { checker: 'Kafka: workers', ...checkHandled(this.#handled, this.#sent) },
    ];
  }

  async judgeRestore(_url: string, address: string): Promise<NamedVerdict> {
    const pushes = this.#writers.flatMap((writer) => writer.pushes);
    return { checker: 'Kafka: restored', ...checkLog(pushes, [await readLanes(address, 0)]) };
  }

  #checkCommits(): Verdict {
    const findings = new Findings();
    for (const { failure } of this.#newConsumers) this.#crash ??= failure;
    findings.expect(this.#crash === undefined, () => `a consumer gave up: ${this.#crash?.stack}`);
    findings.expect(this.#lag === 0, () => `the commits are ${this.#lag} records behind`);
    return findings.verdict({});
  }

  async #consume(consumer: Consumer): Promise<void> {
    consumer.on('consumer.crash', ({ payload }) => {
      if (!payload.restart) this.#crash ??= payload.error;
    });
    await consumer.connect();
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ partition, message }) => {
        const [offset, payload] = [Number(message.offset), String(message.value)];
        this.#consumed.push({ queue: TOPIC, partition: String(partition), offset, payload });
      },
    });
  }

  async #produce(writer: Writer, rng: Rng, signal: AbortSignal): Promise<void> {
    const some = <T>(most: number, make: () => T): T[] =>
      Array.from({ length: 1 + randomBelow(rng, most) }, make);
    while (!signal.aborted) {
      const lane = randomBelow(rng, LANES.length);
      const record = (): Keyed => this.#record(writer, lane, randomBelow(rng, KEYS));
      const batches = some(5, () => some(5, record));
      await this.#write(writer, lane, batches);
      await pause(randomBelow(rng, PAUSE_MS));
    }
  }

  #record({ name }: Writer, lane: number, keyNumber: number): Keyed {
    const key = `${name}-${lane}-${keyNumber}`;
    const sent = this.#sent.get(partitionKey(TOPIC, key)) ?? [];
    const value = JSON.stringify(`${key} #${sent.length}`);
    sent.push({ offset: sent.length, transactionId: value, payload: value });
    this.#sent.set(partitionKey(TOPIC, key), sent);
    return { key, value };
  }

  async #write({ producer, pushes }: Writer, lane: number, batches: Keyed[][]): Promise<void> {
    const startUs = MemberClient.nowUs();
    const baseOffsets = await producer.send(lane, batches);
    const where = { queue: TOPIC, partition: String(lane), startUs, endUs: MemberClient.nowUs() };
    for (const [i, records] of batches.entries()) {
      for (const [delta, { value: payload }] of records.entries()) {
        const value = { offset: baseOffsets[i]! + delta, messageId: '', isDuplicate: false };
        pushes.push({ ...where, transactionId: payload, payload, outcome: { kind: 'ok', value } });
      }
    }
  }
}

/** Fetches every lane from one member. */
async function readLanes(address: string, position: number): Promise<NodeContents> {
  const partitions = new Map<string, HeldMessage[]>();
  for (const lane of LANES) {
    const held: HeldMessage[] = [];
    partitions.set(partitionKey(TOPIC, String(lane)), held);
    for (let more = true; more;) {
      const next = () => fetchPage(address, lane, (held.at(-1)?.offset ?? -1) + 1);
      const page = await eventually(`a Fetch from ${address}`, next, DEADLINE_MS);
      held.push(...page);
      more = page.length > 0;
    }
  }
  return { node: `n${position + 1}`, partitions };
}

async function fetchPage(address: string, partition: number, fetchOffset: number) {
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: 100_000 }];
  const { responses } = await withConnection(address, (client) =>
    client.request(FETCH, { topics: [{ topic: TOPIC, partitions }] }),
  );
  const { errorCode, records } = responses[0]!.partitions[0]!;
  if (errorCode !== 0) throw new Error(`Fetch got ${errorCode}`);
  return recordsOf(records).map(({ offset, value }): HeldMessage => {
    return { offset, transactionId: String(value), payload: String(value) };
  });
}
