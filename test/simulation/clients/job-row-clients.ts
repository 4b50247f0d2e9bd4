// A producer and a worker of release 0.4.0, which keep each job's record as a KV row. They stop at an upgrade,
// in which the leader must adopt every row with its message. A newer worker then completes the jobs.

import { completed } from '@queen-ts/engine';
import { readJobsById } from '@queen-ts/engine/internal';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import { MIXED_PREFIX } from '../facts/ledger.ts';
import { SubmitsRun } from '../invariants/submits-run.ts';
import { ENTITIES, Scene } from '../mixed/scene.ts';
import type { Script } from '../mixed/scene.ts';
import { User } from '../neighbours/user.ts';
import type { Item } from '../neighbours/user.ts';
import type { Cluster } from '../nodes/cluster.ts';
import { ScriptRunner } from './script-runner.ts';

const TENANT = 'rows';
const QUEUE = `${MIXED_PREFIX}rows`;

/** Longer than a wall clock jumps. */
const KEEP_SECONDS = 1_000_000;

/** Other clients count from 1 and from a million. */
const FIRST_VALUE = 2_000_000;

/** The longest pause between two scripts, as a share of the time with faults. */
const THINK_SHARE = 1 / 30;

export class JobRowClients {
  readonly #cluster: Cluster;
  readonly #runner: ScriptRunner;
  readonly #user: User;
  readonly #sent = new Map<string, Item>();
  /** The jobs that were acknowledged before the broker kept records, and that it has not been seen to adopt. */
  #rows: string[] = [];
  #isOver = false;
  #isDone = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#runner = new ScriptRunner(cluster, 2300);
    const submits = new SubmitsRun(cluster.observer);
    cluster.observer.suite.add(submits);
    this.#user = new User(new Scene(this.#runner, FIRST_VALUE), submits, TENANT, KEEP_SECONDS);
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  get goal(): string {
    return `every job is adopted and completed, but ${this.#unfinished ?? 'a request'} is not`;
  }

  get #hasJobs(): boolean {
    return this.#cluster.observer.committed.engine.clusterVersion >= SINCE_VERSION.jobs;
  }

  get #unfinished(): string | undefined {
    return this.#unadopted() ?? this.#user.submits.openJobIn([QUEUE]);
  }

  start(): void {
    const runner = this.#runner;
    const { safetyUs } = this.#cluster.world.profile;
    runner.after(runner.dice.between(1, Math.ceil(safetyUs * THINK_SHARE)), () => {
      this.#isDone = this.#isOver && this.#unfinished === undefined;
      if (this.#isDone) return;
      if (!this.#cluster.isFounded) return this.start();
      const submits = !this.#isOver && !this.#hasJobs && runner.dice.chance(0.6);
      runner.run(submits ? this.#submit() : this.#work(), () => this.start());
    });
  }

  stop(): void {
    this.#isOver = true;
  }

  *#submit(): Script {
    const { dice } = this.#runner;
    const length = dice.between(1, 2);
    const items = Array.from({ length }, () => this.#user.item(QUEUE, dice.pick(ENTITIES)));
    for (const item of items) this.#sent.set(item.id, item);
    const outcome = yield* this.#user.submitJobRows(items);
    if (outcome?.kind === 'transaction' && !this.#hasJobs)
      this.#rows.push(...items.map(({ id }) => id));
  }

  /** Once all rows are adopted, a newer worker acks, which writes no row. */
  *#work(): Script {
    const user = this.#user;
    const { dice } = this.#runner;
    const isNewer = this.#hasJobs;
    if (isNewer && this.#unadopted() !== undefined) return;
    const pop = yield* user.pop({ queue: QUEUE, batch: 2 });
    if (pop?.kind !== 'pop' || pop.claims.length === 0 || dice.chance(0.1)) return;
    const items = user.messagesOf(pop).map(({ job }) => this.#sent.get(job!)!);
    yield* isNewer ? user.complete(pop, '1') : user.completeJobRows(pop, items);
  }

  #unadopted(): string | undefined {
    const { observer, world } = this.#cluster;
    const { engine } = observer.committed;
    if (!this.#hasJobs) return this.#rows[0];
    const view = engine.view(engine.nowUs).as({ tenant: TENANT });
    const { jobs } = completed(readJobsById(view, this.#rows, false));
    const adopted = jobs.filter(({ job }) => job.serial !== 0).map(({ job }) => job.id);
    if (adopted.length > 0) world.count('jobsAdopted');
    this.#rows = this.#rows.filter((id) => !adopted.includes(id));
    return this.#rows[0];
  }
}
