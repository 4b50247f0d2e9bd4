// A client of topics. It makes the queues of the other clients topics and adds lanes, moves the starts of lanes, and
// reads lanes on any node. It also pushes to a topic of its own, whose lanes outlast its partitions.

import { UuidMinter } from '@queen-ts/base';
import type { NodeBroker } from '@queen-ts/cluster';
import type { EngineView, LaneRead, Read } from '@queen-ts/engine';
import { laneBounds, readLane, topicOf } from '@queen-ts/engine';
import { recordsOf } from '@queen-ts/engine/testing';
import type { CommandOf } from '@queen-ts/protocol';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import { pushOperation } from './operations.ts';
import type { Operation } from './operations.ts';
import { ClientPort } from './port.ts';

const OWN_TOPIC = 'topic';
const THINK_US = 30_000;
const LANES_MAX = 3;

/** One client. */
export class LaneClient {
  readonly #cluster: Cluster;
  readonly #values: { nextValue(): number };
  readonly #dice: Dice;
  readonly #ids: UuidMinter;
  readonly #port: ClientPort;
  #isOver = false;

  constructor(cluster: Cluster, values: { nextValue(): number }) {
    this.#cluster = cluster;
    this.#values = values;
    this.#dice = cluster.world.dice(1630);
    const { time } = cluster.world;
    const clock = { wallUs: () => time.nowUs, monotonicUs: () => time.nowUs };
    this.#ids = new UuidMinter(clock, this.#dice);
    this.#port = new ClientPort(cluster, this.#dice);
  }

  start(): void {
    const pauseUs = this.#dice.between(1, 2 * THINK_US);
    this.#cluster.world.time.after(pauseUs, 'client', 0, () => this.#act());
  }

  /** Sends nothing any more. */
  stop(): void {
    this.#isOver = true;
  }

  get #waitUs(): number {
    return 2 * this.#cluster.world.profile.electionMs * 1000;
  }

  #act(): void {
    if (this.#isOver) return;
    if (!this.#cluster.isFounded) return this.start();
    const dice = this.#dice;
    const { observer, world } = this.#cluster;
    const shared = this.#cluster.world.name('q', dice.between(1, world.profile.workload.queues));
    const compacts = world.profile.features.compaction;
    const queue = compacts
      ? OWN_TOPIC
      : dice.pick([OWN_TOPIC, OWN_TOPIC, shared, shared, 'scratch']);
    const view = observer.committed.engine.view(0);
    const topic = topicOf(view, queue);
    if (topic === undefined) return this.#configure(queue, 0);
    const lane = dice.below(topic.partitions);
    const { start, end } = laneBounds(view, topic, lane);
    const offset = dice.pick([start, end, dice.between(start, end)]);
    dice.weighted([
      [(): void => this.#read(queue, lane, offset), 8],
      [(): void => this.#push(), compacts ? 12 : 3],
      [(): void => this.#write({ kind: 'trimLanes', queue, lanes: [{ lane, offset }] }), 1],
      [(): void => this.#configure(queue, topic.partitions), topic.partitions < LANES_MAX ? 1 : 0],
    ])();
  }

  #configure(queue: string, lanesBefore: number): void {
    const isOwn = queue === OWN_TOPIC;
    const compacts = isOwn && this.#cluster.world.profile.features.compaction === true;
    this.#write({
      kind: 'configureTopic',
      action: lanesBefore === 0 ? 'create' : 'alter',
      queue,
      queueId: this.#ids.mint(1),
      options: {
        kafkaPartitions: lanesBefore + 1,
        ...(isOwn && { maxWaitTimeSeconds: 1 }),
        ...(!compacts && { kafkaCleanup: false }),
      },
      configs: isOwn
        ? [['cleanup.policy', 'compact'], ...(compacts ? [['segment.ms', '100'] as const] : [])]
        : [],
      replacesConfigs: false,
      isDryRun: false,
    });
  }

  #push(): void {
    const messages = Array.from({ length: this.#dice.between(1, 4) }, () => ({
      value: this.#values.nextValue(),
      partition: this.#cluster.world.name('p', this.#dice.below(5)),
      hasOwnId: false,
      fillingBytes: this.#dice.below(64),
    }));
    const idBase = this.#ids.mint(messages.length);
    this.#send(pushOperation(this.#cluster, { queue: OWN_TOPIC, messages }, idBase));
  }

  #write(command: CommandOf<'configureTopic' | 'trimLanes'>): void {
    const submit: Operation['submit'] = (broker, deadlineUs) =>
      broker.submit(command, { deadlineUs });
    this.#send({ submit, answered: () => {} });
  }

  #send(operation: Operation): void {
    const nodeId = this.#cluster.leader?.id ?? this.#dice.pick(this.#cluster.nodes).id;
    this.#port.send({ ...operation, nodeId, waitUs: this.#waitUs, done: () => this.start() });
  }

  #read(name: string, lane: number, offset: number): void {
    const { observer, nodes, leader } = this.#cluster;
    const from = this.#dice.pick(['node', 'leader'] as const);
    const request = { lane, offset, bytesMax: Infinity, countMax: this.#dice.pick([1, 5, 100]) };
    function* read(view: EngineView): Read<LaneRead | undefined> {
      const topic = topicOf(view, name);
      return topic && (yield* readLane(view, topic, request));
    }
    let committedBefore = 0;
    this.#port.send({
      nodeId: (this.#dice.chance(0.5) ? leader?.id : undefined) ?? this.#dice.pick(nodes).id,
      waitUs: this.#waitUs,
      submit: (broker: NodeBroker, deadlineUs) => {
        committedBefore = from === 'leader' ? observer.committed.lastIndex : 0;
        return broker.read(read, { deadlineUs, from });
      },
      answered: ({ broker, host }, result) => {
        if (result === undefined || broker === undefined) return;
        if (result.next > offset + result.count) this.#cluster.world.count('readCompacted');
        // The invariant reads the payloads, so that a failure to read them is its finding.
        const records = () => result.slices.flatMap((slice) => recordsOf(broker.payloads, slice));
        // A read of a damaged segment may fail, and the port handles that.
        if (host.disk.segmentDamage.isPresent) records();
        observer.suite.tell('laneRead', { request, result, committedBefore, records });
      },
      done: () => this.start(),
    });
  }
}
