// Two runners of one stream, which also feed it. Each sums the values of its batch by window into the
// query's state, may sleep past its lease, and sends a cycle again when it got no response.

import { UuidMinter } from '@queen-ts/base';
import type { NodeBroker } from '@queen-ts/cluster';
import { readStreamState } from '@queen-ts/engine';
import type { EngineView } from '@queen-ts/engine';
import { ackCommand, popCommand, pushCommand } from '@queen-ts/engine/testing';
import type { Command, CommandOf, Outcome, OutcomeOf } from '@queen-ts/protocol';
import type { PartitionFacts } from '../facts/ledger.ts';
import { payloadWith, transactionIdOf } from '../facts/message-value.ts';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import { ClientPort } from './port.ts';

const QUEUE = 'stream-source';
const GROUP = 'streams.sums';
const RUNNERS = 2;
const THINK_US = 60_000;
const LEASE_SECONDS = 1;

/** A value stands for its event time; a window spans this many. */
const WINDOW = 64;

type Sums = Map<string, number>;

/** All of them. */
export class StreamRunners {
  readonly #cluster: Cluster;
  readonly #values: { nextValue(): number };
  readonly #dice: Dice;
  readonly #ids: UuidMinter;
  readonly #port: ClientPort;
  #queryId: string | undefined;
  #openCount = 0;
  #isOver = false;

  constructor(cluster: Cluster, values: { nextValue(): number }) {
    this.#cluster = cluster;
    this.#values = values;
    this.#dice = cluster.world.dice(1380);
    const { time } = cluster.world;
    const clock = { wallUs: () => time.nowUs, monotonicUs: () => time.nowUs };
    this.#ids = new UuidMinter(clock, this.#dice);
    this.#port = new ClientPort(cluster, this.#dice);
  }

  /** Whether no request is open. */
  get isDone(): boolean {
    return this.#openCount === 0;
  }

  start(): void {
    for (let i = 0; i < RUNNERS; i += 1) this.#later(() => this.#act());
  }

  /** Sends nothing any more. */
  stop(): void {
    this.#isOver = true;
  }

  /** Compares the committed state with a recomputation over the messages that the group has acked. */
  judge(): void {
    const { observer, world } = this.#cluster;
    const source = this.#source;
    if (source === undefined) return;
    const acked = source.values.slice(0, source.cursors.get(GROUP)?.latest.next ?? 0);
    const read = this.#readSums(observer.committed.engine.view(0), source.number);
    let step = read.next();
    while (step.done !== true) step = read.next();
    const [stored, expected] = [step.value, added(new Map(), acked)].map((sums) =>
      Array.from(sums, (sum) => sum.join(':'))
        .toSorted()
        .join(' '),
    );
    if (stored === expected) return;
    world.violate('a stream counts each message once', `its sums are ${stored}, not ${expected}`);
  }

  get #source(): PartitionFacts | undefined {
    return this.#cluster.observer.ledger.partitionsOf(QUEUE)[0];
  }

  #later(run: () => void): void {
    const pauseUs = this.#dice.between(1, this.#dice.chance(0.03) ? 2e6 * LEASE_SECONDS : THINK_US);
    this.#cluster.world.time.after(pauseUs, 'client', 0, () => {
      if (!this.#isOver) run();
    });
  }

  #act(): void {
    if (!this.#cluster.isFounded) return this.#later(() => this.#act());
    if (this.#queryId === undefined) {
      const query = { name: 'sums', sourceQueue: QUEUE, sinkQueue: undefined, configHash: 'a' };
      return this.#send(() => ({
        kind: 'registerStream',
        ...query,
        reset: false,
        mintedId: this.#ids.mint(1),
      }));
    }
    if (this.#dice.chance(0.5)) {
      const fields = { queue: QUEUE, group: GROUP, batch: 3, leaseSeconds: LEASE_SECONDS };
      return this.#send(() => popCommand(fields, this.#ids.mint(1)));
    }
    const value = this.#values.nextValue();
    const item = { queue: QUEUE, id: transactionIdOf(value), data: payloadWith(value, 0) };
    this.#send(({ hashKey }) => pushCommand([item], { idBase: this.#ids.mint(1), hashKey }));
  }

  /** Reads the state and commits the batch. A retry sends the same cycle: only its lease makes that harmless. */
  #commit({ claims, leaseId }: OutcomeOf<'pop'>): void {
    const { partitionNumber: partition, spans } = claims[0]!;
    const values = spans.flatMap(({ baseOffset, first, count }) =>
      this.#source!.values.slice(baseOffset + first, baseOffset + first + count),
    );
    let cycle: CommandOf<'streamCycle'> | undefined;
    const prepare = async (broker: NodeBroker, deadlineUs: number): Promise<Command> => {
      if (cycle !== undefined) return cycle;
      const sums = await broker.read((view) => this.#readSums(view, partition), {
        deadlineUs,
        from: 'leader',
      });
      const last = { partition, id: transactionIdOf(values.at(-1)!), lease: leaseId };
      const item = ackCommand([last], { hashKey: broker.hashKey, group: GROUP });
      return (cycle ??= {
        kind: 'streamCycle',
        queryId: this.#queryId!,
        partition,
        configHash: undefined,
        stateVersion: undefined,
        ops: Array.from(added(sums, values), ([key, sum]) => ({ key, value: String(sum) })),
        push: undefined,
        ack: { item, releasesLease: true, count: values.length },
      });
    };
    const send = (): void => this.#send(prepare, send);
    send();
  }

  #send(
    prepare: (broker: NodeBroker, deadlineUs: number) => Command | Promise<Command>,
    retry = (): void => this.#act(),
  ): void {
    const { world, nodes, leader } = this.#cluster;
    this.#openCount += 1;
    this.#port.send({
      nodeId: leader?.id ?? this.#dice.pick(nodes).id,
      waitUs: 4 * world.profile.electionMs * 1000,
      submit: async (broker, deadlineUs) => {
        const command = await prepare(broker, deadlineUs);
        return command.kind === 'pop'
          ? broker.pop(command, { deadlineUs, wait: false, signal: new AbortController().signal })
          : broker.submit(command, { deadlineUs });
      },
      answered: () => {},
      done: (outcome: Outcome | undefined) => {
        this.#openCount -= 1;
        if (outcome?.kind === 'registerStream') this.#queryId = outcome.queryId;
        const hasBatch = outcome?.kind === 'pop' && outcome.claims.length > 0;
        this.#later(() =>
          hasBatch ? this.#commit(outcome) : outcome === undefined ? retry() : this.#act(),
        );
      },
    });
  }

  *#readSums(view: EngineView, partition: number): Generator<undefined, Sums, undefined> {
    const filter = {
      queryId: this.#queryId ?? '',
      partition,
      keys: [],
      keyPrefix: '',
      ripeAtMs: undefined,
    };
    const state = yield* readStreamState(view, filter);
    return new Map(state?.rows.map(({ key, value }) => [key, Number(value)]));
  }
}

function added(sums: Sums, values: readonly number[]): Sums {
  for (const value of values) {
    const window = String(Math.floor(value / WINDOW));
    sums.set(window, (sums.get(window) ?? 0) + value);
  }
  return sums;
}
