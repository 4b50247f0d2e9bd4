// Runs the scripts of the mixed workload against the cluster, and has its checks see every committed effect.

import { FlowWorkload } from '../flows/workload.ts';
import type { Workload } from '../mixed/scene.ts';
import { PROGRESS, MixedWorkload } from '../mixed/workload.ts';
import type { Cluster } from '../nodes/cluster.ts';
import { ScriptRunner } from './script-runner.ts';

const CLIENTS = 4;

/** The longest pause between two scripts, as a share of the time with faults. */
const THINK_SHARE = 1 / 100;

/** The pause between two rounds of finishing. */
const ROUND_US = 200_000;

/** In every so many rounds, all limits are lifted again. */
const LIFT_EVERY = 25;

/** All clients of the workload. */
export class MixedClients {
  readonly #cluster: Cluster;
  readonly #runner: ScriptRunner;
  readonly #workload: Workload;
  #running = 0;
  #isOver = false;
  #isDone = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#runner = new ScriptRunner(cluster, 1930);
    const { sites, features } = cluster.world.profile;
    this.#workload = features.flows
      ? new FlowWorkload(this.#runner)
      : new MixedWorkload(this.#runner, {
          administers: sites === undefined,
          hasPool: features.pool,
          hasCalls: features.calls,
        });
    cluster.observer.suite.add({
      name: 'the checks of the mixed workload',
      taken: (): undefined => {
        this.#workload.checks?.taken();
      },
      effect: (...facts): undefined => {
        this.#workload.checks?.effect(...facts);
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
    const { safetyUs, features } = this.#cluster.world.profile;
    // A flow takes many scripts.
    const share = features.flows ? THINK_SHARE / 4 : THINK_SHARE;
    this.#runner.after(this.#runner.dice.between(1, Math.ceil(safetyUs * share)), () => {
      if (!this.#cluster.isFounded) this.#think();
      else if (!this.#isOver) this.#runner.run(this.#workload.next(), () => this.#think());
      else if (--this.#running === 0) this.#finish(0);
    });
  }

  #finish(round: number): void {
    this.#runner.run(this.#workload.finish(round % LIFT_EVERY === 0), () => {
      this.#isDone = this.#workload.unfinished === undefined;
      if (!this.#isDone) this.#runner.after(ROUND_US, () => this.#finish(round + 1));
    });
  }
}
