// Runs a noisy user beside a quiet one. When the noise ends, workers with short results work off its backlog.

import type { Outcome } from '@queen-ts/protocol';
import { QuietBackground } from '../invariants/quiet-background.ts';
import { ResultsKept } from '../invariants/results-kept.ts';
import { SubmitsRun } from '../invariants/submits-run.ts';
import { Scene } from '../mixed/scene.ts';
import type { Script } from '../mixed/scene.ts';
import { NOISY_QUEUES, NOISY_READERS, NoisyUser } from '../neighbours/noise.ts';
import { QUIET_QUEUE, QuietUser } from '../neighbours/quiet.ts';
import { REQUEST_MAX } from '../neighbours/scale.ts';
import type { Cluster } from '../nodes/cluster.ts';
import type { NeighboursProfile } from '../world/profile.ts';
import { ScriptRunner } from './script-runner.ts';

/** The longest pause between two scripts of a client. */
const QUIET_PAUSE_US = 150_000;
const NOISY_PAUSE_US = 200_000;
const WORKER_PAUSE_US = 100_000;

export class NeighbourClients {
  readonly #cluster: Cluster;
  readonly #profile: NeighboursProfile;
  readonly #runner: ScriptRunner;
  readonly #submits: SubmitsRun;
  readonly #background: QuietBackground;
  readonly #quiet: QuietUser;
  readonly #noisy: NoisyUser;
  #noisyCount = 0;
  #isOver = false;
  /** The budget has refused a worker, which has been reported. The backlog then stays. */
  #isBlocked = false;
  #isWorkedOff = false;
  #isDone = false;

  constructor(cluster: Cluster, profile: NeighboursProfile) {
    const { observer } = cluster;
    this.#cluster = cluster;
    this.#profile = profile;
    this.#runner = new ScriptRunner(cluster, 2200);
    const scene = new Scene(this.#runner);
    const submits = (this.#submits = new SubmitsRun(observer));
    const background = (this.#background = new QuietBackground(observer));
    observer.suite.add(submits);
    observer.suite.add(background);
    const results = new ResultsKept(observer);
    observer.suite.add(results);
    this.#noisy = new NoisyUser(scene, submits, results, profile);
    const checks = { facts: observer, submits, background };
    this.#quiet = new QuietUser(scene, profile.quietTenant, checks);
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  get goal(): string {
    return `the work of both users ends, but ${this.#unfinished ?? 'a request is open'}`;
  }

  get #unfinished(): string | undefined {
    const job = this.#isBlocked
      ? undefined
      : this.#submits.openJobIn([...NOISY_QUEUES, QUIET_QUEUE]);
    return job === undefined ? this.#background.unfinished : `job ${job} is open`;
  }

  start(): void {
    const runner = this.#runner;
    runner.run(this.#begin(), () => {
      this.#keepQuiet();
      this.#noisyCount = this.#profile.noisyClients;
      for (let i = 0; i < this.#profile.noisyClients; i += 1) {
        runner.run(this.#noisy.fill(), () => this.#makeNoise());
      }
    });
  }

  stop(): void {
    this.#isOver = true;
  }

  *#begin(): Script {
    yield* this.#quiet.begin();
    yield* this.#noisy.begin();
  }

  #makeNoise(): void {
    const runner = this.#runner;
    runner.after(runner.dice.between(1, NOISY_PAUSE_US * this.#profile.noisyClients), () => {
      if (!this.#isOver) runner.run(this.#noisy.act(), () => this.#makeNoise());
      else if (--this.#noisyCount === 0) runner.run(this.#noisy.end(), () => this.#drain());
    });
  }

  /** The quiet user goes on while the backlog is worked off. Then it finishes its own jobs. */
  #keepQuiet(): void {
    const runner = this.#runner;
    runner.after(runner.dice.between(1, QUIET_PAUSE_US), () => {
      if (!this.#isWorkedOff) return runner.run(this.#quiet.act(), () => this.#keepQuiet());
      runner.run(this.#endQuiet(), () => {
        this.#isDone = this.#unfinished === undefined;
        if (!this.#isDone) this.#keepQuiet();
      });
    });
  }

  #drain(): void {
    this.#runner.run(this.#workOff(), () => {
      this.#isWorkedOff = this.#isBlocked || !this.#submits.openJobIn(NOISY_QUEUES);
      if (!this.#isWorkedOff) this.#runner.after(WORKER_PAUSE_US, () => this.#drain());
    });
  }

  *#endQuiet(): Script {
    this.#worked(yield* this.#quiet.end());
  }

  #worked(outcome: Outcome | undefined): void {
    if (outcome === undefined) return;
    this.#cluster.observer.suite.tell('backlogWorked', outcome);
    this.#isBlocked ||= outcome.kind === 'refused' && outcome.code === 'state_full';
  }

  *#workOff(): Script {
    const noisy = this.#noisy;
    for (const queue of [...NOISY_QUEUES, ...NOISY_READERS]) {
      if (this.#isBlocked || this.#runner.ledger.partitionsOf(queue).length === 0) continue;
      for (;;) {
        const pop = yield* noisy.pop({ queue, batch: REQUEST_MAX.popBatch });
        const hasWork = pop?.kind === 'pop' && pop.claims.length > 0;
        this.#worked(hasWork ? yield* noisy.complete(pop, '"done"') : pop);
        if (!hasWork || this.#isBlocked) break;
      }
    }
  }
}
