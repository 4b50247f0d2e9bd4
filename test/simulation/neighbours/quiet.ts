// The quiet user: one small request at a time, and a little of each kind of background work.

import type { Access, Command, Outcome } from '@queen-ts/protocol';
import type { Facts } from '../invariants/invariant.ts';
import type { QuietBackground } from '../invariants/quiet-background.ts';
import type { InvariantSuite } from '../invariants/suite.ts';
import type { SubmitsRun } from '../invariants/submits-run.ts';
import { MIXED_PREFIX } from '../facts/ledger.ts';
import type { Scene, Script } from '../mixed/scene.ts';
import { User } from './user.ts';
import type { Item } from './user.ts';

export const QUIET_QUEUE = `${MIXED_PREFIX}quiet`;
const SOURCE = `${QUIET_QUEUE}-source`;
const READER = `${QUIET_QUEUE}-reader`;
const PARTITION = 'p';

const DELAY_US = 50_000;
const SCHEDULE_MS = 1000;

/** Its records go soon, so that it holds less than a hundredth of the budget. */
const KEEP_SECONDS = 1;

/** Tells the invariants how each of its requests ended, and what must follow it. */
export class QuietUser extends User {
  readonly #facts: Facts & { readonly suite: InvariantSuite };
  readonly #background: QuietBackground;
  /** By the id of a job that has not been completed, the job that depends on it. */
  readonly #dependents = new Map<string, Item>();
  readonly #tick: Item;

  constructor(
    scene: Scene,
    tenant: string,
    checks: {
      readonly facts: Facts & { readonly suite: InvariantSuite };
      readonly submits: SubmitsRun;
      readonly background: QuietBackground;
    },
  ) {
    super(scene, checks.submits, tenant, KEEP_SECONDS);
    this.#facts = checks.facts;
    this.#background = checks.background;
    this.#tick = this.item(QUIET_QUEUE, PARTITION);
  }

  override *send(command: Command, access?: Access): Script<Outcome | undefined> {
    const { committed, newestTerm, suite } = this.#facts;
    const before = committed.lastIndex;
    const outcome = yield* super.send(command, access);
    // A leader that was replaced may respond at any later time.
    const entries = newestTerm === this.#facts.newestTerm ? committed.lastIndex - before : 0;
    suite.tell('quietAnswered', { command, outcome, entries });
    return outcome;
  }

  /** Creates its queues, partitions, route and schedule, before the noise begins. */
  *begin(): Script {
    const items = [QUIET_QUEUE, SOURCE].map((queue) => this.item(queue, PARTITION));
    while ((yield* this.send(this.scene.push(items)))?.kind !== 'push');
    while ((yield* this.route(SOURCE, READER, 'all'))?.kind !== 'configure');
    while (this.scene.partition(READER, PARTITION) === undefined) yield* this.#work();
    while ((yield* this.schedule(this.#tick, SCHEDULE_MS))?.kind !== 'schedule');
    this.#background.expect('scheduled message', this.#tick, SCHEDULE_MS * 1000, true);
  }

  *act(): Script {
    const item = this.item(QUIET_QUEUE, PARTITION);
    yield* this.scene.dice.weighted<() => Script<unknown>>([
      [() => this.#delayJob(item), 1],
      [() => this.#chainJobs(item), 2],
      [() => this.#delayMessage(item), 2],
      [() => this.#route(), 1],
      [() => this.putValues('quiet', ['key'], 8, KEEP_SECONDS), 1],
    ])();
    yield* this.#work();
  }

  /** Ends its schedule, and completes what is left. It may be repeated. */
  *end(): Script<Outcome | undefined> {
    this.#background.forget(this.#tick);
    yield* this.send({ kind: 'schedule', op: 'delete', name: this.#tick.id });
    return yield* this.#work();
  }

  /** Returns the outcome of its last request. */
  *#work(): Script<Outcome | undefined> {
    const pop = yield* this.pop({ queue: QUIET_QUEUE });
    if (pop?.kind !== 'pop' || pop.claims.length === 0) return pop;
    const ack = yield* this.complete(pop, '1');
    if (ack?.kind !== 'ack' || ack.errors.some(Boolean)) return ack;
    for (const { job = '' } of this.messagesOf(pop)) {
      const dependent = this.#dependents.get(job);
      if (dependent !== undefined) this.#background.expect('dependent job', dependent, 0);
      this.#dependents.delete(job);
    }
    return ack;
  }

  *#delayJob(item: Item): Script {
    const { ids } = yield* this.submitJobs([{ ...item, delayMs: DELAY_US / 1000 }]);
    if (ids.length > 0) this.#background.expect('delayed job', item, DELAY_US);
  }

  *#chainJobs(first: Item): Script {
    const second = { ...this.item(QUIET_QUEUE, PARTITION), dependsOn: [first.id] };
    const { ids } = yield* this.submitJobs([first, second]);
    if (ids.length === 2) this.#dependents.set(first.id, second);
  }

  *#delayMessage(item: Item): Script {
    const isTimer = this.scene.dice.chance(0.5);
    const outcome = yield* isTimer
      ? this.setTimers([item], DELAY_US)
      : this.pushLater([item], DELAY_US);
    if (outcome !== undefined && outcome.kind !== 'refused')
      this.#background.expect(isTimer ? 'timer' : 'delayed push', item, DELAY_US);
  }

  *#route(): Script {
    const item = this.item(SOURCE, PARTITION);
    if ((yield* this.send(this.scene.push([item])))?.kind === 'push')
      this.#background.expect('routed message', { ...item, queue: READER }, 0);
  }
}
