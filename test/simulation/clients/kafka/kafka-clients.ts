// Two idempotent producers and a group of three consumers, on a topic of their own. Some seeds have a second group,
// of the consumer protocol.

import type { Cluster } from '../../nodes/cluster.ts';
import { Connection, LANES, TOPIC } from './connection.ts';
import { Consumer } from './consumer.ts';
import type { Owners } from './consumer.ts';
import { GroupHistory } from './group-history.ts';
import { Member } from './member.ts';
import { Producer } from './producer.ts';
import { judgeTransactions, Transactor } from './transactor.ts';

const FIRST_STREAM = 9092;

/** Which seeds have members of the consumer protocol. */
const [CONSUMER_PERIOD, CONSUMER_REMAINDER] = [4, 2];

/** Few rebalances complete under faults, so the members cause more for this long afterwards. */
const CHURN_US = 4_000_000;

/** The Kafka clients of one run. */
export class KafkaClients {
  readonly #admin: Connection;
  readonly #producers: readonly Producer[];
  readonly #members: readonly Member[];
  readonly #transactors: readonly Transactor[];
  readonly #consumers: readonly Consumer[];
  #isChurning = true;

  constructor(cluster: Cluster, values: { nextValue(): number }) {
    const connect = (i: number): Connection => new Connection(cluster, FIRST_STREAM + i);
    const history = new GroupHistory(cluster.world);
    this.#admin = connect(0);
    this.#producers = [1, 2].map((i) => new Producer(connect(i), values));
    this.#members = [3, 4, 5].map((i) => new Member(connect(i), history, `m${i}`));
    const transactors = cluster.world.profile.features.kafkaTransactions ? [6, 7] : [];
    this.#transactors = transactors.map((i) => new Transactor(connect(i), values));
    const owners: Owners = new Map();
    // A cluster without transactions is held at a version that also lacks the consumer protocol.
    const consumers =
      transactors.length > 0 && cluster.world.seed % CONSUMER_PERIOD === CONSUMER_REMAINDER
        ? [8, 9, 10]
        : [];
    this.#consumers = consumers.map((i) => new Consumer(connect(i), owners, `c${i}`));
  }

  /** Whether every batch is acknowledged, and all members have their assignments of one generation. */
  get isDone(): boolean {
    if (this.#isChurning) return false;
    const owned = this.#consumers
      .map(({ lanes }) => lanes.join('+'))
      .filter(Boolean)
      .sort();
    if (this.#consumers.length > 0 && owned.join() !== LANES.join()) return false;
    const generation = this.#members[0]!.stableIn;
    const isStable =
      generation !== undefined && this.#members.every((it) => it.stableIn === generation);
    return isStable && [...this.#producers, ...this.#transactors].every(({ isDone }) => isDone);
  }

  /** Creates the topic, and then starts the clients. */
  start(): void {
    const admin = this.#admin;
    if (!admin.cluster.isFounded) return admin.later(() => this.start());
    const topic = {
      queue: TOPIC,
      queueId: admin.ids.mint(1),
      options: { kafkaPartitions: LANES.length },
    };
    admin.send(
      (broker, deadlineUs) =>
        broker.submit({ kind: 'configure', mode: 'merge', ...topic }, { deadlineUs }),
      (outcome) => {
        if (outcome?.kind !== 'configure') return admin.later(() => this.start());
        for (const client of [
          ...this.#producers,
          ...this.#members,
          ...this.#transactors,
          ...this.#consumers,
        ])
          client.start();
      },
    );
  }

  /** Lets the clients finish what they have begun. */
  stop(): void {
    for (const producer of this.#producers) producer.stop();
    this.#admin.cluster.world.time.after(CHURN_US, 'client', 0, () => {
      this.#isChurning = false;
      for (const client of [...this.#members, ...this.#transactors, ...this.#consumers])
        client.stop();
    });
  }

  /** Ends the clients, and checks the topic. */
  judge(): void {
    for (const member of [...this.#members, ...this.#consumers]) member.close();
    for (const producer of this.#producers) producer.judge();
    judgeTransactions(this.#admin.cluster, this.#transactors);
  }
}
