// Runs the scripts of the mixed workload against the cluster, and has its checks see every committed effect.

import type { NodeBroker } from '@queen-ts/cluster';
import { PROGRESS, MixedWorkload } from '../mixed/workload.ts';
import type { Request, Script } from '../mixed/scene.ts';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import { EPOCH_US } from '../nodes/node-clock.ts';
import { ClientPort } from './port.ts';

const CLIENTS = 4;

/** The longest pause between two scripts, as a share of the time with faults. */
const THINK_SHARE = 1 / 100;

/** The pause after a lost response, and between two rounds of finishing. */
const PAUSE_US = 20_000;
const ROUND_US = 200_000;

/** In every so many rounds, all limits are lifted again. */
const LIFT_EVERY = 25;

const NEVER = new AbortController().signal;

/** All clients of the workload. */
export class MixedClients {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #port: ClientPort;
  readonly #workload: MixedWorkload;
  #running = 0;
  #isOver = false;
  #isDone = false;

  constructor(cluster: Cluster) {
    const { world, observer } = cluster;
    this.#cluster = cluster;
    this.#dice = world.dice(1930);
    this.#port = new ClientPort(cluster, this.#dice);
    this.#workload = new MixedWorkload({
      ledger: observer.ledger,
      handouts: observer.handouts,
      dice: this.#dice,
      hashKey: () => observer.committed.engine.identity!.hashKey,
      nowUs: () => EPOCH_US + (world.profile.lateUs ?? 0) + world.time.nowUs,
      count: (event) => world.count(event),
      violate: (property, message) => world.violate(property, message),
    });
    observer.suite.add({
      name: 'the checks of the mixed workload',
      taken: (): undefined => {
        this.#workload.checks.taken();
      },
      effect: (...facts): undefined => {
        this.#workload.checks.effect(...facts);
      },
    });
  }

  /** Whether no script is open, and nothing is left to do. */
  get isDone(): boolean {
    return this.#isDone;
  }

  get goal(): string {
    return `${PROGRESS}, but ${this.#workload.unfinished ?? 'a request is open'}`;
  }

  start(): void {
    this.#running = CLIENTS;
    for (let i = 0; i < CLIENTS; i += 1) this.#think();
  }

  /** Once the open scripts have ended, one client finishes what is left. */
  stop(): void {
    this.#isOver = true;
  }

  #think(): void {
    const { safetyUs } = this.#cluster.world.profile;
    this.#after(this.#dice.between(1, Math.ceil(safetyUs * THINK_SHARE)), () => {
      if (!this.#cluster.isFounded) this.#think();
      else if (!this.#isOver) this.#run(this.#workload.next(), undefined, () => this.#think());
      else if (--this.#running === 0) this.#finish(0);
    });
  }

  #finish(round: number): void {
    this.#run(this.#workload.finish(round % LIFT_EVERY === 0), undefined, () => {
      this.#isDone = this.#workload.unfinished === undefined;
      if (!this.#isDone) this.#after(ROUND_US, () => this.#finish(round + 1));
    });
  }

  #run(script: Script, response: unknown, done: () => void): void {
    const next = script.next(response);
    if (next.done === true) return done();
    const request = next.value;
    const { nodes, world, leader } = this.#cluster;
    const isAnyNode = 'read' in request && this.#dice.chance(0.5);
    let opened: unknown;
    this.#port.send({
      nodeId: ((!isAnyNode && leader) || this.#dice.pick(nodes)).id,
      waitUs: world.isPeaceful ? 5_000_000 : 2000 * world.profile.electionMs,
      submit: (broker, deadlineUs) => send(broker, request, deadlineUs),
      answered: ({ broker }, result) => {
        opened = request.open ? request.open(result as never, broker!) : result;
        world.trace.add(() =>
          'command' in request ? `mixed ${JSON.stringify(result).slice(0, 200)}` : 'mixed read',
        );
      },
      done: (result) => {
        if (result !== undefined) this.#run(script, opened, done);
        else this.#after(PAUSE_US, () => this.#run(script, undefined, done));
      },
    });
  }

  #after(us: number, run: () => void): void {
    this.#cluster.world.time.after(us, 'client', 0, run);
  }
}

function send(broker: NodeBroker, request: Request, deadlineUs: number): Promise<unknown> {
  if ('read' in request) return broker.read(request.read, { from: request.from, deadlineUs });
  const { command } = request;
  return command.kind === 'pop'
    ? broker.pop(command, { deadlineUs, wait: false, signal: NEVER })
    : broker.submit(command, { deadlineUs });
}
