// The mixed workload: every feature on the same four queues and three entities, so that each meets all others. Each
// run favours one kind of script and leaves out some, because a run with everything rarely gets deep into anything.

import { administer, startAll, stopBriefly } from './cluster-admin.ts';
import { MixedChecks } from './checks.ts';
import { consume, pushFenced, Watcher, work } from './consumers.ts';
import * as operator from './operators.ts';
import { presetOptions } from './options.ts';
import { append, link, push, repeatWithPriority, setTimer } from './producers.ts';
import { GROUP, QUEUES, READERS, Scene, SOURCES, SUBJECTS, submit } from './scene.ts';
import type { Host, Script, Workload } from './scene.ts';
import { Subject } from './subjects.ts';

export const PROGRESS = 'everything makes progress once faults and quotas are lifted';

const OPEN_LIMITS = { rate: undefined, partitionRate: undefined, maxInFlight: undefined };

/** Under a small `popBytesMax`, a pop brings one message, and routes can have copied hundreds. */
const POPS_PER_ROUND = 20;

export class MixedWorkload implements Workload {
  readonly checks: MixedChecks;
  readonly #scene: Scene;
  readonly #subjects: readonly Subject[];
  readonly #watchers: readonly Watcher[];
  readonly #scripts: (readonly [(scene: Scene) => Script, number])[];
  #hasBegun = false;

  /** @param administers allows the commands that concern the whole cluster, such as its fence. */
  constructor(host: Host, { administers = true, hasPool = false, hasCalls = false }) {
    const { dice } = host;
    const scene = (this.#scene = new Scene(host));
    this.checks = new MixedChecks(scene);
    this.#subjects = SUBJECTS.map((name) => new Subject(scene, name));
    this.#watchers = [SOURCES[0]!, READERS[0]!].map((it) => new Watcher(scene, it, SUBJECTS[0]));
    const optional: [(scene: Scene) => Script, number][] = [
      [work, 12],
      [append, 4],
      [link, 2],
      [pushFenced, 1.5],
      [setTimer, 1],
      [() => dice.pick(this.#subjects).act(), 10],
      [() => dice.pick(this.#watchers).readPage(), 3],
      [operator.configure, 2],
      [operator.route, 3],
      [operator.setQuota, 1],
      [operator.stallRoutes, 1],
      [operator.purge, 0.5],
      [operator.erase, 1],
      [operator.deleteSomething, 1],
      [operator.handleDeadLetter, 1.5],
      [operator.control, 1.5],
      [operator.moveGroup, 1.5],
      [operator.useFeature, 1.5],
    ];
    if (administers) optional.push([stopBriefly, 0.5], [administer, 0.5]);
    const favourite = dice.pick([dice.pick(optional)[0], dice.pick(optional)[0], work]);
    this.#scripts = [
      [push, 8],
      [() => this.checks.jobs.act(), dice.pick([0, 2, 8])],
      [favourite, 8],
      ...optional.filter(() => dice.chance(0.6)),
    ];
    if (hasPool)
      this.#scripts.push(
        [() => this.checks.pool.act(), 6],
        [work, 12],
        [() => repeatWithPriority(scene, this.checks.timers), 2],
      );
    if (hasCalls) this.#scripts.push([() => this.checks.jobs.calls.act(), 24]);
  }

  get unfinished(): string | undefined {
    const { routes, timers, jobs } = this.checks;
    if (jobs.stuck !== undefined) return `job ${jobs.stuck} is still held`;
    if (jobs.calls.stuck) return `the parent or child ${jobs.calls.stuck} is still open`;
    if (routes.missing !== undefined) return `${routes.missing} is not copied`;
    if (timers.size > 0) return `timer ${JSON.stringify([...timers][0])} has not fired`;
    if (this.#watchers.some(({ isBehind }) => isBehind)) return 'a watcher is behind';
    const [backlog] = this.#backlogs();
    return backlog && `group ${backlog.group} has not finished ${backlog.queue}`;
  }

  next(): Script {
    const scene = this.#scene;
    if (this.#hasBegun) return scene.dice.weighted(this.#scripts)(scene);
    this.#hasBegun = true;
    return this.#begin();
  }

  *finish(liftsLimits: boolean): Script {
    if (liftsLimits) {
      yield* startAll();
      // Nodes have no key, and the history of a parent in an encrypted queue waits for one.
      for (const queue of SOURCES)
        if (this.#scene.liveQueue(queue)?.options.encryptionEnabled)
          yield* submit(
            operator.configureCommand(this.#scene, queue, { encryptionEnabled: false }),
          );
      yield* this.checks.pool.resumeAll();
      yield* this.checks.jobs.readResults();
      yield* submit({ kind: 'schedule', op: 'delete', name: operator.SCHEDULE });
    }
    for (const { queue, group } of this.#backlogs()) yield* this.#drain(queue, group);
    for (const watcher of this.#watchers) if (watcher.isBehind) yield* watcher.readPage();
  }

  /** Most runs are too short for options that are set late to matter. */
  *#begin(): Script {
    const scene = this.#scene;
    for (const queue of SOURCES) {
      if (scene.dice.chance(0.7))
        yield* submit(operator.configureCommand(scene, queue, presetOptions(scene.dice)));
    }
  }

  *#drain(queue: string, group: string): Script {
    for (let pops = 0; pops < POPS_PER_ROUND; pops += 1) {
      const outcome = yield* group === GROUP.web
        ? this.#subjects[0]!.consume(queue)
        : consume(this.#scene, { queue, group });
      if (outcome?.kind === 'pop' && outcome.claims.length > 0) continue;
      if (pops === 0) yield* this.#unblock(queue, group);
      return;
    }
  }

  *#unblock(queue: string, group: string): Script {
    const partitions = this.#scene.host.ledger.partitionsOf(queue).map(({ name }) => name);
    yield* submit({ kind: 'setPause', queue, group: undefined, pause: undefined });
    yield* submit({ kind: 'setPause', queue, group, pause: undefined });
    yield* submit({ kind: 'setLimits', queue, group, limits: OPEN_LIMITS });
    yield* submit({ kind: 'retryGroup', queue, group });
    for (const partition of new Set(partitions))
      yield* submit({ kind: 'pausePartition', queue, group, partition, pause: undefined });
  }

  /** The groups that have not completed every retained message. */
  #backlogs(): { queue: string; group: string }[] {
    const { ledger } = this.#scene.host;
    const isBehind = (queue: string, group: string): boolean =>
      ledger
        .partitionsOf(group === GROUP.some ? `${queue}\u0001${group}` : queue)
        .filter(
          ({ name, isRemoved }) => !isRemoved && (group !== GROUP.web || name === SUBJECTS[0]),
        )
        .some(
          (it) => Math.max(it.logStart, it.cursors.get(group)?.latest.next ?? 0) < it.values.length,
        );
    return QUEUES.flatMap((queue) =>
      [GROUP.work, GROUP.some, GROUP.web]
        .filter((it) => isBehind(queue, it))
        .map((group) => ({ queue, group })),
    );
  }
}
