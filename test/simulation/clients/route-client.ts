// A client that creates reading queues and a filtered group one after another, so that each has more history to read.

import { UuidMinter } from '@queen-ts/base';
import type { CommandOf, Outcome } from '@queen-ts/protocol';
import { matchesOf, READERS } from '../invariants/routes.ts';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import { ClientPort } from './port.ts';

/** One client. */
export class RouteClient {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #ids: UuidMinter;
  readonly #port: ClientPort;
  #created = 0;
  #isOver = false;
  #isBusy = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#dice = cluster.world.dice(1910);
    const { time } = cluster.world;
    this.#ids = new UuidMinter(
      { wallUs: () => time.nowUs, monotonicUs: () => time.nowUs },
      this.#dice,
    );
    this.#port = new ClientPort(cluster, this.#dice);
  }

  /** Whether every reader has all its matches. */
  get isDone(): boolean {
    const { ledger } = this.#cluster.observer;
    const hasAll = ({ queue, source }: (typeof READERS)[number]): boolean =>
      ledger.partitionsOf(source).every(({ name }) => {
        const copies = ledger.partitionsOf(queue).find((it) => it.name === name)?.values ?? [];
        return copies.length === matchesOf(ledger, queue, name).length;
      });
    return !this.#isBusy && READERS.slice(0, this.#created).every(hasAll);
  }

  start(): void {
    const { time, profile } = this.#cluster.world;
    const { routePauseUs = profile.safetyUs / 3 } = profile;
    time.after(this.#dice.between(1, Math.ceil(routePauseUs)), 'client', 0, () => this.#act());
  }

  /** Sends nothing any more. */
  stop(): void {
    this.#isOver = true;
  }

  #act(): void {
    const { world, nodes, leader, isFounded } = this.#cluster;
    const reader = READERS[this.#created];
    if (this.#isOver || reader === undefined) return;
    if (!isFounded) return this.start();
    const where = JSON.stringify([{ field: 'transactionId', op: '>=', value: reader.firstId }]);
    const { group } = reader;
    const command: CommandOf<'configure' | 'setFilter'> =
      group !== undefined
        ? { kind: 'setFilter', queue: reader.source, group, where, start: 'all' }
        : {
            kind: 'configure',
            queue: reader.queue,
            mode: 'merge',
            options: {},
            queueId: this.#ids.mint(1),
            route: {
              from: [{ queue: reader.source, where }],
              where: undefined,
              partitionBy: undefined,
              start: 'all',
            },
          };
    this.#isBusy = true;
    this.#port.send({
      nodeId: leader?.id ?? this.#dice.pick(nodes).id,
      waitUs: 4 * world.profile.electionMs * 1000,
      submit: (broker, deadlineUs) => broker.submit(command, { deadlineUs }),
      answered: (_process, outcome: Outcome) => {
        if (outcome.kind !== command.kind) return;
        this.#created += 1;
        if (group !== undefined) world.count('filteredGroupCreated');
      },
      done: () => {
        this.#isBusy = false;
        this.start();
      },
    });
  }
}
