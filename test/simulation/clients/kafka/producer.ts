// An idempotent producer with up to five open batches on a lane. It sends them again until they are acknowledged,
// and sometimes sends later ones without the first, as when a request is lost.

import { encodeUtf8 } from '@queen-ts/base';
import { laneRecords, pushCommand } from '@queen-ts/engine/testing';
import type { BatchResult } from '@queen-ts/protocol';
import { payloadWith, valueOf } from '../../facts/message-value.ts';
import { LANES, TOPIC } from './connection.ts';
import type { Connection } from './connection.ts';

const PROPERTY = 'Kafka batches are stored once and in order';
const OPEN_MAX = 5;

interface Batch {
  readonly sequence: number;
  readonly key: string;
  readonly values: readonly number[];
  /** Undefined until it is acknowledged. */
  baseOffset?: number;
}

/** One producer. */
export class Producer {
  readonly #connection: Connection;
  readonly #values: { nextValue(): number };
  /** By lane. */
  readonly #batches: Batch[][] = LANES.map(() => []);
  #id: number | undefined;
  #isOver = false;

  constructor(connection: Connection, values: { nextValue(): number }) {
    this.#connection = connection;
    this.#values = values;
  }

  /** Whether every batch is acknowledged. */
  get isDone(): boolean {
    return this.#batches.every((batches) => batches.every((it) => it.baseOffset !== undefined));
  }

  start(): void {
    if (this.#isOver && this.isDone) return;
    this.#connection.later(() => (this.#id === undefined ? this.#init() : this.#produce(this.#id)));
  }

  /** Makes no new batches. */
  stop(): void {
    this.#isOver = true;
  }

  /** Each lane must hold exactly this producer's batches, in their order and at their acknowledged offsets. */
  judge(): void {
    const { observer, world } = this.#connection.cluster;
    for (const [lane, batches] of this.#batches.entries()) {
      const own = new Set(batches.flatMap(({ values }) => values));
      const stored = laneRecords(observer.committed.engine, TOPIC, { lane }).flatMap(
        ({ offset, text }) => {
          const value = valueOf(encodeUtf8(text), 0);
          return own.has(value) ? `${value}@${offset}` : [];
        },
      );
      const told = batches.flatMap((it) =>
        it.values.map((value, i) => `${value}@${it.baseOffset! + i}`),
      );
      if (stored.join() === told.join()) continue;
      world.violate(PROPERTY, `lane ${lane} holds ${stored.join()}, not ${told.join()}`);
    }
  }

  #init(): void {
    this.#connection.send(
      (broker, deadlineUs) => broker.submit({ kind: 'initProducer' }, { deadlineUs }),
      (outcome) => {
        if (outcome?.kind === 'initProducer') this.#id = outcome.producerId;
        this.start();
      },
    );
  }

  #produce(id: number): void {
    const { dice, ids } = this.#connection;
    const lane = dice.pick(LANES);
    const open = this.#openBatches(this.#batches[lane]!);
    const sent = open.slice(dice.chance(0.2) ? 1 : 0);
    if (sent.length === 0) return this.start();
    this.#connection.send(
      (broker, deadlineUs) => {
        const batches = sent.map(({ sequence, key, values }) => {
          const items = values.map((value) => ({
            queue: TOPIC,
            partition: key,
            data: payloadWith(value, 8),
          }));
          const push = pushCommand(items, {
            idBase: ids.mint(items.length),
            hashKey: broker.hashKey,
          });
          return { push, lane, producer: { id, epoch: 0, sequence } };
        });
        return broker.submit({ kind: 'produce', batches }, { deadlineUs });
      },
      (outcome) => {
        const results = outcome?.kind === 'produce' ? outcome.results : [];
        results.forEach((result, i) => this.#take(sent[i]!, result, sent[i] === open[0]));
        this.start();
      },
    );
  }

  /** Adds a few batches, and returns all from the oldest one that is not acknowledged. */
  #openBatches(batches: Batch[]): Batch[] {
    const { dice, cluster } = this.#connection;
    const oldest = batches.findIndex((it) => it.baseOffset === undefined);
    const from = oldest < 0 ? batches.length : oldest;
    const end = this.#isOver ? 0 : Math.min(from + OPEN_MAX, batches.length + dice.between(1, 2));
    while (batches.length < end) {
      const last = batches.at(-1);
      batches.push({
        sequence: last === undefined ? 0 : last.sequence + last.values.length,
        key: cluster.world.name('k', dice.below(4)),
        values: Array.from({ length: dice.between(1, 3) }, () => this.#values.nextValue()),
      });
    }
    return batches.slice(from);
  }

  #take(batch: Batch, { verdict, baseOffset, refusal }: BatchResult, isOldest: boolean): void {
    const { world } = this.#connection.cluster;
    const what = `batch ${batch.sequence} of producer ${this.#id} is ${refusal?.code ?? verdict} at ${baseOffset}`;
    world.trace.add(() => what);
    if (verdict === 'duplicate') world.count('kafkaBatchRepeated');
    if (verdict === 'stored' || verdict === 'duplicate') {
      batch.baseOffset ??= baseOffset;
      if (batch.baseOffset !== baseOffset)
        world.violate(PROPERTY, `${what}, and was at ${batch.baseOffset}`);
    } else if (isOldest && verdict === 'outOfOrder') {
      world.violate(PROPERTY, `${what}, although all before it are acknowledged`);
    }
  }
}
