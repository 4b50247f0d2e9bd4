// Divides the leader's background work (ADR 0103). Tenants take turns, and within a tenant the kinds of work do. Each
// turn has the same cost, and a tenant whose last item cost more waits for as many turns. Nothing here is replicated.

import { Turns } from '@queen-ts/base';
import type { PlanContext } from '../plan-context.ts';
import type { State } from '../state.ts';
import { COST_BYTES_PER_WORK } from '../work.ts';
import { ALL_TENANTS } from './work.ts';
import type { BackgroundWork, Progress, Task } from './work.ts';

/** The work of one cycle, so that requests are served between cycles, and of one turn. */
const CYCLE_WORK = 32_000;
const TURN_WORK = CYCLE_WORK / 8;

/** The most tenants that one kind of work is asked for at a time. */
const LISTED_MAX = 256;

/** The pause of blocked work after its first attempt, and the most that it grows to by doubling. */
const PAUSE_US_MIN = 100_000;
const PAUSE_US_MAX = 800_000;

/** Costly attempts pause longer, so that all blocked work of a kind takes one part in this many of the time. */
const PAUSE_PER_WORK = 200;

/** One kind of work. */
interface Kind {
  readonly work: BackgroundWork;
  readonly tasks: Map<string, OwnTask>;
  /** The unfinished listing of its tenants. */
  listing: Iterator<string, unknown> | undefined;
  /** While it is due and can do nothing, the leader is not woken for it before this time. */
  notBeforeUs: number;
  /** The time of the last cycle in which it made progress. */
  plannedUs: number;
}

interface OwnTask extends Task {
  readonly kind: Kind;
  isNewTurn: boolean;
  /** What its last turn cost beyond {@link TURN_WORK}. */
  debt: number;
  notBeforeUs: number;
  /** Its last pause; 0 unless it is blocked. */
  pauseUs: number;
}

/** The scheduler of one engine. */
export class Scheduler {
  readonly #kinds: readonly Kind[];
  readonly #ready = new Turns<OwnTask>(({ tenant }) => tenant);

  constructor(works: readonly BackgroundWork[]) {
    this.#kinds = works.map((work) => ({
      work,
      tasks: new Map(),
      listing: undefined,
      notBeforeUs: 0,
      plannedUs: 0,
    }));
  }

  /** When {@link run} needs a cycle next, in microseconds of log time; Infinity when it has no work. */
  nextUs(state: State): number {
    let nextUs = Infinity;
    for (const kind of this.#kinds) {
      // Work that a full cycle has left over has waited already.
      const slackUs = kind.tasks.size > 0 ? 0 : (kind.work.slackUs?.() ?? 0);
      nextUs = Math.min(nextUs, dueUsOf(kind, state) + slackUs);
    }
    return nextUs;
  }

  /** Gives turns until nothing is due or the cycle's share is spent. */
  run(context: PlanContext): void {
    const { state } = context;
    let left = CYCLE_WORK;
    if (!this.#listTasks(context)) return;
    // An item can make another due, as the end of a job does for its dependent.
    do {
      const before = left;
      for (const task of this.#ready.take()) {
        left -= this.#takeTurn(context, task, left);
        if (left <= 0 || !context.hasRoom()) return;
      }
      if (left === before) break;
    } while (this.#listTasks(context));
    for (const kind of this.#kinds) {
      const isStuck = kind.plannedUs < state.nowUs && kind.listing === undefined;
      if (isStuck && dueUsOf(kind, state) <= state.nowUs)
        kind.notBeforeUs = state.nowUs + PAUSE_US_MIN;
    }
  }

  /** Adds the tenants that have due work to those that take turns. Returns whether any kind is due. */
  #listTasks({ state, quarantine }: PlanContext): boolean {
    let isAnyDue = false;
    for (const kind of this.#kinds) {
      if (dueUsOf(kind, state) <= state.nowUs) {
        isAnyDue = true;
        const isListed = quarantine.run(kind.work.job, () => this.#listTasksOf(kind, state));
        if (isListed !== true) this.#forget(kind);
      } else if (kind.notBeforeUs <= state.nowUs) this.#forget(kind);
    }
    return isAnyDue;
  }

  /** Returns false if the work is not due after all. */
  #listTasksOf(kind: Kind, state: State): boolean {
    const { work, tasks } = kind;
    if (work.nextUs(state) > state.nowUs) return false;
    kind.listing ??= work.dueTenants?.(state) ?? [ALL_TENANTS].values();
    for (let count = 0; count < LISTED_MAX; count += 1) {
      const next = kind.listing.next();
      if (next.done === true) {
        kind.listing = undefined;
        break;
      }
      const task = tasks.get(next.value) ?? newTask(kind, next.value);
      tasks.set(task.tenant, task);
      if (task.notBeforeUs <= state.nowUs) this.#ready.add(task);
    }
    return true;
  }

  #forget(kind: Kind): void {
    kind.listing = undefined;
    if (kind.tasks.size === 0) return;
    for (const task of kind.tasks.values()) this.#ready.delete(task);
    kind.tasks.clear();
  }

  /** Returns the work that the turn has used. A turn that finds nothing to do is free. */
  #takeTurn(context: PlanContext, task: OwnTask, cycleLeft: number): number {
    const { kind } = task;
    const { nowUs } = context.state;
    const allowed = TURN_WORK - task.debt;
    if (allowed <= 0) {
      task.debt -= TURN_WORK;
      return 0;
    }
    const { used, progress } = context.quarantine.run(kind.work.job, () =>
      planItems(context, task, Math.min(allowed, cycleLeft)),
    ) ?? { used: 0, progress: 'idle' };
    task.debt = Math.max(0, used - allowed);
    if (progress === 'planned') return used;
    this.#ready.delete(task);
    if (progress === 'idle') kind.tasks.delete(task.tenant);
    else if (progress === 'paused') task.notBeforeUs = nowUs + 1;
    else {
      task.pauseUs = Math.min(PAUSE_US_MAX, Math.max(PAUSE_US_MIN, 2 * task.pauseUs));
      task.notBeforeUs = nowUs + Math.max(task.pauseUs, used * PAUSE_PER_WORK * kind.tasks.size);
    }
    return used;
  }
}

function newTask(kind: Kind, tenant: string): OwnTask {
  return { kind, tenant, isNewTurn: true, keys: undefined, debt: 0, notBeforeUs: 0, pauseUs: 0 };
}

/** Plans items of a task until they have cost `allowed`. Returns their cost, and what became of the last. */
function planItems(
  context: PlanContext,
  task: OwnTask,
  allowed: number,
): { readonly used: number; readonly progress: Progress } {
  const { kind } = task;
  const { planItem, itemsMax = context.limits.stepRowsMax } = kind.work;
  const startBytes = costBytesOf(context);
  for (let count = 0; ;) {
    task.isNewTurn = count === 0;
    const progress = planItem(context, task);
    if (progress === 'planned' || progress === 'paused') {
      count += 1;
      kind.plannedUs = context.state.nowUs;
      task.pauseUs = 0;
    }
    const work = (costBytesOf(context) - startBytes) / COST_BYTES_PER_WORK;
    const used = Math.max(work, (count * CYCLE_WORK) / itemsMax);
    if (progress !== 'planned' || used >= allowed || !context.hasRoom()) return { used, progress };
  }
}

function costBytesOf(context: PlanContext): number {
  return context.state.openBlocks.costBytes + context.stepBytes;
}

/** Work that cannot tell its deadline counts as due, so that it throws inside a cycle, where it is set aside. */
function dueUsOf({ work, notBeforeUs }: Kind, state: State): number {
  try {
    return Math.max(work.nextUs(state), notBeforeUs);
  } catch {
    return notBeforeUs;
  }
}
