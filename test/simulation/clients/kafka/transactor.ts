// A transactional producer that counts in a group's offset: each transaction writes records and adds one. All
// instances have one transactional id, so they fence each other.

import { encodeUtf8 } from '@queen-ts/base';
import { readKafkaCommits, readTransactionNumber } from '@queen-ts/engine';
import { laneRecords, pushCommand } from '@queen-ts/engine/testing';
import type { KafkaTransactionOperation } from '@queen-ts/protocol';
import { payloadWith, valueOf } from '../../facts/message-value.ts';
import type { Cluster } from '../../nodes/cluster.ts';
import type { PortRequest } from '../port.ts';
import { LANES, TOPIC } from './connection.ts';
import type { Connection } from './connection.ts';

const PROPERTY = 'Kafka transactions are atomic';
const [ID, GROUP] = ['counter', 'counters'];
const NO_PRODUCER = { producerId: -1, producerEpoch: -1 };

/** A fenced instance lets the other work for up to this many pauses. */
const FENCED_PAUSES = 80;

/** Each step starts something, and calls `resume` when that is over. */
type Steps<T = void> = Generator<(resume: () => void) => void, T, void>;

/** What a producer knows of a transaction. */
interface Transaction {
  readonly count: number;
  readonly values: number[];
  result: 'aborted' | 'unknown' | 'committed';
}

/** One instance. */
export class Transactor {
  readonly transactions: Transaction[] = [];
  isDone = false;
  readonly #connection: Connection;
  readonly #values: { nextValue(): number };
  #producer = NO_PRODUCER;
  #sequences: number[] = [];
  #isOver = false;

  constructor(connection: Connection, values: { nextValue(): number }) {
    this.#connection = connection;
    this.#values = values;
  }

  start(): void {
    const steps = this.#run();
    const resume = (): void => steps.next().value?.(resume);
    resume();
  }

  /** Sends no further request. */
  stop(): void {
    this.#isOver = true;
  }

  *#run(): Steps {
    const { dice } = this.#connection;
    while (!this.#isOver) {
      this.#producer = NO_PRODUCER;
      this.#sequences = LANES.map(() => 0);
      const timeoutMs = dice.pick([300, 60_000]);
      let isOwner = yield* this.#ask(() => ({ op: 'init', timeoutMs }));
      while (isOwner) isOwner = yield* this.#transact();
      for (let left = dice.below(FENCED_PAUSES); left > 0 && !this.#isOver; left -= 1) {
        yield (resume) => this.#connection.later(resume);
      }
    }
    this.isDone = true;
  }

  /** False if the producer must start again. */
  *#transact(): Steps<boolean> {
    const { dice, cluster } = this.#connection;
    const before = yield* this.#readCount();
    if (before === undefined || !(yield* this.#ask(() => ({ op: 'begin' })))) return false;
    const transaction: Transaction = { count: before + 1, values: [], result: 'aborted' };
    this.transactions.push(transaction);
    for (let left = dice.between(1, 3); left > 0; left -= 1) {
      if (!(yield* this.#produce(transaction))) return false;
    }
    const sender = { group: GROUP, memberId: '', instanceId: undefined, generation: -1 };
    const commits = [{ topic: TOPIC, lane: 0, offset: before + 1, leaderEpoch: -1, metadata: '' }];
    if (!(yield* this.#ask((number) => ({ op: 'offsets', number, commits, ...sender }))))
      return false;
    if (dice.chance(0.25)) return yield* this.#ask((number) => ({ op: 'abort', number }));
    transaction.result = 'unknown';
    if (!(yield* this.#ask((number) => ({ op: 'commit', number })))) return false;
    transaction.result = 'committed';
    cluster.world.count('kafkaTransactionCommitted');
    return true;
  }

  #readCount(): Steps<number | undefined> {
    const topics = [{ name: TOPIC, lanes: [0] }];
    return this.#repeat(async (broker, deadlineUs) => {
      const found = await broker.read((view) => readKafkaCommits(view, GROUP, topics, true), {
        deadlineUs,
        from: 'leader',
      });
      const lane = typeof found === 'string' ? undefined : found[0]!.lanes[0];
      return lane?.error === 'NONE' ? (lane.commit?.offset ?? 0) : undefined;
    });
  }

  *#produce(transaction: Transaction): Steps<boolean> {
    const { dice, ids } = this.#connection;
    const [lane, value] = [dice.pick(LANES), this.#values.nextValue()];
    transaction.values.push(value);
    const { producerId: id, producerEpoch: epoch } = this.#producer;
    const producer = { id, epoch, sequence: this.#sequences[lane]!++, transactionalId: ID };
    const items = [{ queue: TOPIC, partition: ID, data: payloadWith(value, 8) }];
    const verdict = yield* this.#repeat(async (broker, deadlineUs) => {
      const push = pushCommand(items, { idBase: ids.mint(1), hashKey: broker.hashKey });
      const outcome = await broker.submit(
        { kind: 'produce', batches: [{ push, lane, producer }] },
        { deadlineUs },
      );
      return outcome.kind === 'produce' ? outcome.results[0]?.verdict : undefined;
    });
    return verdict === 'stored' || verdict === 'duplicate';
  }

  /** Returns whether the operation is known to have succeeded. */
  *#ask(operationOf: (number: number) => KafkaTransactionOperation): Steps<boolean> {
    const claim = { kind: 'kafkaTransaction', transactionalId: ID, ...this.#producer } as const;
    const result = yield* this.#repeat(async (broker, deadlineUs) => {
      const number = await broker.read((view) => readTransactionNumber(view, ID), {
        deadlineUs,
        from: 'node',
      });
      const outcome = await broker.submit({ ...claim, ...operationOf(number) }, { deadlineUs });
      if (outcome.kind !== 'kafkaTransaction') return undefined;
      return ['COORDINATOR_NOT_AVAILABLE', 'CONCURRENT_TRANSACTIONS'].includes(outcome.error)
        ? undefined
        : outcome;
    });
    if (result?.error !== 'NONE') return false;
    const { producerId, producerEpoch } = result;
    if (producerId >= 0) this.#producer = { producerId, producerEpoch };
    return true;
  }

  /** Sends a request until it has a result, or the run is over. */
  *#repeat<T>(submit: PortRequest<T | undefined>['submit']): Steps<T | undefined> {
    const last: { result?: T | undefined } = {};
    while (last.result === undefined && !this.#isOver) {
      yield (resume) => this.#connection.later(resume);
      yield (resume) =>
        this.#connection.send(submit, (result) => {
          last.result = result;
          resume();
        });
    }
    return last.result;
  }
}

/** Each transaction must be stored whole or not at all, as its producer was told, and no count may repeat or be skipped. */
export function judgeTransactions(
  { observer, world }: Cluster,
  instances: readonly Transactor[],
): void {
  const records = LANES.flatMap((lane) => laneRecords(observer.committed.engine, TOPIC, { lane }));
  const stored = new Set(records.map(({ text }) => valueOf(encodeUtf8(text), 0)));
  const counts: number[] = [];
  for (const { count, values, result } of instances.flatMap((it) => it.transactions)) {
    const found = values.filter((value) => stored.has(value));
    const isCommitted = result === 'unknown' ? found.length > 0 : result === 'committed';
    if (isCommitted) counts.push(count);
    if (found.length === (isCommitted ? values.length : 0)) continue;
    world.violate(
      PROPERTY,
      `of the ${result} transaction [${values.join()}], the topic has [${found.join()}]`,
    );
  }
  if (counts.sort((a, b) => a - b).every((count, i) => count === i + 1)) return;
  world.violate(PROPERTY, `the stored transactions have the counts ${counts.join()}`);
}
