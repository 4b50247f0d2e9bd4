// One client's way into the cluster: a request travels to a node, is handled there or not, and the
// answer travels back or is lost. Errors of the broker and of the way look alike to most callers.

import type { NodeBroker } from '@queen-ts/cluster';
import { RepairPending } from '@queen-ts/cluster';
import type { Outcome } from '@queen-ts/protocol';
import type { Cluster } from '../nodes/cluster.ts';
import { DiskError } from '../nodes/disk-error.ts';
import type { Process } from '../nodes/process.ts';
import type { Dice } from '../world/dice.ts';

/** One request. Its result is an outcome, unless it is a read. */
export interface PortRequest<T = Outcome> {
  readonly nodeId: number;
  /** How long the broker may take, in microseconds. */
  readonly waitUs: number;
  /** Hands the command to the broker. */
  readonly submit: (broker: NodeBroker, deadlineUs: number) => Promise<T>;
  /** The node has the outcome, which the client may never see. Throws what the edge would. */
  readonly answered: (process: Process, outcome: T) => void;
  /** The end of the request for the client; undefined when it does not know what happened. */
  readonly done: (outcome: T | undefined) => void;
}

/** A client gives up when the answer is this much later than the broker promised. */
const PATIENCE_US = 50_000;

/** How a request ends. */
interface WayBack<T> {
  readonly finish: (outcome: T | undefined) => void;
  /** Whether a node that reads the request now handles it. */
  readonly isOpen: () => boolean;
}

/** Sends requests. */
export class ClientPort {
  readonly #cluster: Cluster;
  readonly #dice: Dice;

  constructor(cluster: Cluster, dice: Dice) {
    this.#cluster = cluster;
    this.#dice = dice;
  }

  /** Sends one request; `done` is called once, later. */
  send<T = Outcome>(request: PortRequest<T>): void {
    const { time } = this.#cluster.world;
    let isDone = false;
    const { latencyUs } = this.#cluster.world.profile.network;
    const patienceUs = request.waitUs + PATIENCE_US + 4 * latencyUs;
    const givingUp = time.after(patienceUs, 'client', 0, () => finish(undefined));
    const finish = (outcome: T | undefined): void => {
      if (isDone) return;
      isDone = true;
      time.cancel(givingUp);
      request.done(outcome);
    };
    const { lateRate } = this.#cluster.world.profile.workload;
    const isHandledLate = this.#dice.chance(lateRate);
    const way = { finish, isOpen: () => !isDone || isHandledLate };
    const travelUs = this.#travelUs();
    time.after(travelUs, 'client', request.nodeId, () => this.#arrive(request, way));
  }

  #arrive<T>(request: PortRequest<T>, way: WayBack<T>): void {
    const process = this.#cluster.nodes[request.nodeId - 1]?.process;
    if (process?.isServing !== true || !process.isAlive) {
      // Nobody listens: the client learns that soon.
      this.#return(() => way.finish(undefined));
      return;
    }
    process.run(() => {
      const { broker } = process;
      if (broker === undefined || !way.isOpen()) return;
      const deadlineUs = process.host.clock.monotonicUs() + request.waitUs;
      request.submit(broker, deadlineUs).then(
        (outcome) => this.#answer(process, request, { outcome, finish: way.finish }),
        (error: unknown) => {
          // A bug of the client or the broker must not pass for a fault.
          if (error instanceof TypeError) throw error;
          this.#return(() => way.finish(undefined));
        },
      );
    });
  }

  #answer<T>(
    process: Process,
    request: PortRequest<T>,
    response: {
      readonly outcome: T;
      readonly finish: (outcome: T | undefined) => void;
    },
  ): void {
    process.run(() => {
      this.#cluster.observer.look(process.host.id);
      this.#cluster.observer.suite.tell('answered', process);
      const { world } = this.#cluster;
      try {
        request.answered(process, response.outcome);
      } catch (error) {
        if (!isRetryable(error)) throw error;
        return this.#return(() => response.finish(undefined));
      }
      if (!process.isAlive) return;
      if (!world.isPeaceful && this.#dice.chance(world.profile.network.dropRate)) {
        world.count('answerLost');
        return;
      }
      this.#return(() => response.finish(response.outcome));
    });
  }

  #return(run: () => void): void {
    this.#cluster.world.time.after(this.#travelUs(), 'client', 0, run);
  }

  #travelUs(): number {
    const { latencyUs } = this.#cluster.world.profile.network;
    return latencyUs + this.#dice.below(latencyUs);
  }
}

/** Whether a payload is unreadable only for now: its segment awaits a repair, or a snapshot is being installed. */
export function isRetryable(error: unknown): boolean {
  if (error instanceof RepairPending) return true;
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof DiskError && cause.code === 'STORE_CLOSED';
}
