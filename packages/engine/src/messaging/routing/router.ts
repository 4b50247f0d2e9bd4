// Gives the routes that are behind their turns, within a budget. It runs on the leader after the pushes of a cycle, so
// copies usually commit with their originals (ADR 0092).

import type { PlanContext } from '../../state/plan-context.ts';
import {
  comparePositions,
  isBefore,
  positionOf,
  STAMP_SLACK_US,
} from '../../state/routing/append-list.ts';
import type { Append } from '../../state/routing/append-list.ts';
import { History, partitionsOf } from '../../state/routing/history.ts';
import type { HistorySource } from '../../state/routing/history.ts';
import { endOf, Routes } from '../../state/routing/routes.ts';
import type { Backlog, Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { hasRoom, Pass, progressAt } from './pass.ts';
import type { Budget } from './pass.ts';

/** The name of this work in the log and in `doctor`, if it fails. */
export const ROUTING_JOB = 'routing';

/** What one step may read and write. See `Pass` for what counts. */
const STEP_BYTES = 6 * 1024 * 1024;

/** The cost of a route's turn, and of one step of listing or loading history. */
const TURN_BYTES = 2048;
const HISTORY_STEP_BYTES = STEP_BYTES / 6;

/**
 * Requests wait while history is copied, so a step copies little of it. For each byte that its cycle has stored, and for each
 * route, it may spend this much more, which lets a route catch up with a busy source.
 */
const HISTORY_COPY = { BYTES: 256 * 1024, PER_STORED_BYTE: 48 } as const;

/** The budget of a step, its part for history, and the bytes that its cycle has stored since the step before. */
interface StepBudget extends Budget {
  historyLeft: number;
  readonly storedBytes: number;
}

/** The most blocks of one source in a pass. */
const PASS_BLOCKS = 4096;

/** The pause while segments are loaded or history is listed. */
const PAUSE_US = 1000;

/** Plans one bounded step. */
export function planRoutes(context: PlanContext): void {
  const { nowUs, entryIndex } = context.state;
  const routes = context.state.feature(Routes);
  const stepEnd = routes.lastStep.entryIndex === entryIndex ? routes.lastStep.payloadBytes : 0;
  const budget = {
    left: STEP_BYTES,
    historyLeft: HISTORY_COPY.BYTES,
    storedBytes: context.payload.length - stepEnd,
  };
  const effectCount = context.head.effectCount;
  const waiting = new Set<Route>();
  // A set's iterator also visits what is added meanwhile, such as the readers of a reader.
  for (const route of routes.due) {
    if (budget.left <= 0 || !hasRoom(context)) break;
    if (route.retryUs > nowUs || waiting.has(route)) continue;
    const together = route.sources[0]!.routing!.readers.filter((it) =>
      isAlongside(it, route, nowUs),
    );
    budget.left -= TURN_BYTES;
    const hasRead = takeTurn(context, together, budget);
    for (const it of together) {
      if (!hasRead) waiting.add(it);
      else if (routes.due.delete(it)) routes.due.add(it);
    }
  }
  routes.lastStep = { entryIndex, payloadBytes: context.payload.length };
  let nextUs = Infinity;
  for (const { retryUs } of routes.due) nextUs = Math.min(nextUs, retryUs);
  const hasWritten = context.head.effectCount > effectCount;
  routes.notBeforeUs =
    nextUs === Infinity ? 0 : Math.max(nextUs, hasWritten ? 0 : nowUs + PAUSE_US);
  if (routes.due.size === 0) routes.backlog = undefined;
}

function isAlongside(a: Route, b: Route, nowUs: number): boolean {
  const isSamePlace =
    a.retryUs <= nowUs && a.floorUs === b.floorUs && comparePositions(a.position, b.position) === 0;
  return isSamePlace && (a === b || keyOf(a) === keyOf(b));
}

function keyOf({ sources }: Route): string {
  return sources.map(({ number }) => number).join();
}

/** Returns false if the routes have to wait for their history. */
function takeTurn(context: PlanContext, routes: readonly Route[], budget: StepBudget): boolean {
  const { state } = context;
  const [route] = routes as [Route];
  const movedIndex = state.payload.stored?.movedIndex ?? 0;
  if (route.sources.every((it) => it.routing!.journal!.serves(route.position, movedIndex))) {
    readJournals(context, routes, budget);
    return true;
  }
  const history = historyFor(context, route);
  const { stepRowsMax } = context.limits;
  while (history?.isReady === false && budget.left > 0 && history.step(stepRowsMax))
    budget.left -= HISTORY_STEP_BYTES;
  if (history?.isReady !== true) return false;
  const extraBytes = HISTORY_COPY.PER_STORED_BYTE * budget.storedBytes * routes.length;
  // The routes that are up to date go on with the rest of the budget.
  const own = { left: Math.min(budget.left, budget.historyLeft + extraBytes) };
  const before = own.left;
  if (budget.historyLeft + extraBytes <= 0) return false;
  state.feature(Routes).backlog!.isTried = true;
  copyHistory(new Pass(context, routes, own), history, route);
  budget.left -= before - own.left;
  budget.historyLeft -= before - own.left;
  return true;
}

function copyHistory(pass: Pass, history: History, { position }: Route): void {
  for (let rank = history.rankAt(position); rank < history.count; rank += 1) {
    if (!pass.read(history.at(rank), history.payloadsAt(rank))) return;
  }
  pass.finish({ position: history.end, floorUs: history.nextHint.floorUs });
}

function readJournals(context: PlanContext, routes: readonly Route[], budget: Budget): void {
  const { state } = context;
  const [route] = routes as [Route];
  const appends: Append[] = [];
  let end = { position: endOf(route), floorUs: Math.max(0, state.nowUs - STAMP_SLACK_US) };
  for (const source of route.sources) {
    const journal = source.routing!.journal!;
    const first = journal.rowAt(route.position);
    const last = Math.min(journal.list.count, first + PASS_BLOCKS);
    for (let row = first; row < last; row += 1) appends.push(journal.list.at(row));
    const next = last < journal.list.count ? journal.list.at(last) : undefined;
    if (next !== undefined && isBefore(next, end.position)) end = progressAt(next, 0);
  }
  if (route.sources.length > 1)
    appends.sort((a, b) => comparePositions(positionOf(a), positionOf(b)));
  const pass = new Pass(context, routes, budget);
  for (const append of appends) {
    if (isBefore(append, end.position) && !pass.read(append, state.payload)) return;
  }
  pass.finish(end);
}

/**
 * The stretch at a route's position; undefined while other routes read theirs. One at a time bounds the memory. A stalled
 * route keeps its stretch until it has tried it once, or two of them would replace each other's unfinished ones forever.
 */
function historyFor({ state }: PlanContext, route: Route): History | undefined {
  const routes = state.feature(Routes);
  const { backlog } = routes;
  if (backlog !== undefined) {
    if (uses(route, backlog)) return backlog.history;
    for (const other of routes.due)
      if ((other.stall === undefined || !backlog.isTried) && uses(other, backlog)) return undefined;
  }
  const key = keyOf(route);
  const follows =
    backlog?.key === key && comparePositions(backlog.history.end, route.position) === 0;
  const hint = {
    ...(follows && backlog.history.isReady && backlog.history.nextHint),
    floorUs: route.floorUs,
  };
  const range = { from: route.position, end: endOf(route) };
  const history = new History(state, sourceOf(state, route.sources), range, hint);
  routes.backlog = { key, history, isTried: false };
  return history;
}

/** A function of its own, because its closure would otherwise keep the previous stretch, and so all earlier ones. */
function sourceOf(state: State, sources: Route['sources']): HistorySource {
  return { partitions: partitionsOf(state, sources), hasQueue: (queue) => sources.includes(queue) };
}

function uses(route: Route, { key, history }: Backlog): boolean {
  return keyOf(route) === key && covers(history, route);
}

function covers({ from, end, floorUs }: History, route: Route): boolean {
  const { position } = route;
  return (
    floorUs <= route.floorUs &&
    comparePositions(from, position) <= 0 &&
    comparePositions(position, end) < 0
  );
}
