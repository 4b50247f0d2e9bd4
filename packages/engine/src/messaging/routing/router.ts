// Gives the routes that are behind their turns, within a budget. It runs on the leader after the pushes of a cycle, so
// copies usually commit with their originals (ADR 0092).

import type { PlanContext } from '../../state/plan-context.ts';
import {
  comparePositions,
  isBefore,
  positionOf,
  STAMP_SLACK_US,
} from '../../state/routing/append-list.ts';
import { History, partitionsOf } from '../../state/routing/history.ts';
import type { HistorySource } from '../../state/routing/history.ts';
import { endOf, Routes } from '../../state/routing/routes.ts';
import type { Backlog, Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { Pass, progressAt } from './pass.ts';
import type { Budget } from './pass.ts';
import { stepScan } from './scans.ts';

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

/** The most blocks in a pass. */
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
  const paused = new Set<Route>();
  passBacklogOn(context);
  stepScan(context);
  const isReady = (it: Route): boolean =>
    it.retryUs <= nowUs && !routes.waiting.has(it) && !paused.has(it);
  // This also visits what is added meanwhile, such as the readers of a reader.
  for (const route of context.hasRoom() ? routes.due.take(isReady) : []) {
    const together = route.sources[0]!.routing!.readers.filter((it) =>
      isAlongside(it, route, nowUs),
    );
    const hasRead = takeTurn(context, together, budget);
    if (hasRead) budget.left -= TURN_BYTES;
    for (const it of together) {
      if (!hasRead) paused.add(it);
      else if (routes.due.delete(it)) routes.due.add(it);
    }
    if (budget.left <= 0 || !context.hasRoom()) break;
  }
  routes.lastStep = { entryIndex, payloadBytes: context.payload.length };
  let nextUs = Infinity;
  for (const { retryUs } of routes.due) nextUs = Math.min(nextUs, retryUs);
  const hasWritten = context.head.effectCount > effectCount;
  routes.notBeforeUs =
    nextUs === Infinity ? 0 : Math.max(nextUs, hasWritten ? 0 : nowUs + PAUSE_US);
  if (routes.due.size > 0) return;
  routes.backlog = routes.scan = undefined;
  if (routes.waiting.size > 0) routes.waiting.clear();
}

function isAlongside(a: Route, b: Route, nowUs: number): boolean {
  const isSamePlace =
    a.retryUs <= nowUs && a.floorUs === b.floorUs && comparePositions(a.position, b.position) === 0;
  return isSamePlace && hasSources(a, b.sources);
}

function hasSources({ sources }: Route, others: Route['sources']): boolean {
  return sources.length === others.length && sources.every((it, i) => it === others[i]);
}

function isInJournals({ payload }: State, { sources, position }: Route): boolean {
  return sources.every((it) =>
    it.routing!.journal!.serves(position, payload.stored?.movedIndex ?? 0),
  );
}

/** Returns false if the routes have to wait for their history, or for a scan. */
function takeTurn(context: PlanContext, routes: readonly Route[], budget: StepBudget): boolean {
  const { state } = context;
  const [route] = routes as [Route];
  if (isInJournals(state, route)) {
    const pass = new Pass(context, routes, budget);
    readJournals(state, pass, route);
    return pass.close();
  }
  const history = historyFor(context, routes);
  const { stepRowsMax } = context.limits;
  while (history?.isReady === false && budget.left > 0 && history.step(stepRowsMax))
    budget.left -= HISTORY_STEP_BYTES;
  if (history?.isReady !== true) return false;
  const extraBytes = HISTORY_COPY.PER_STORED_BYTE * budget.storedBytes * routes.length;
  // The routes that are up to date go on with the rest of the budget.
  const own = { left: Math.min(budget.left, budget.historyLeft + extraBytes) };
  const before = own.left;
  if (budget.historyLeft + extraBytes <= 0) return false;
  const pass = new Pass(context, routes, own);
  copyHistory(pass, history, route);
  const hasRead = pass.close();
  const { backlog, spans } = state.feature(Routes);
  backlog!.isTried = hasRead;
  spans.set(route, history.nextHint.span);
  budget.left -= before - own.left;
  budget.historyLeft -= before - own.left;
  return hasRead;
}

function copyHistory(pass: Pass, history: History, { position }: Route): void {
  for (let rank = history.rankAt(position); rank < history.count; rank += 1) {
    if (!pass.read(history.at(rank), history.payloadsAt(rank))) return;
  }
  pass.finish({ position: history.end, floorUs: history.nextHint.floorUs });
}

/** Merges the journals of the sources, and looks only at the blocks that the pass takes. */
function readJournals(state: State, pass: Pass, route: Route): void {
  const end = { position: endOf(route), floorUs: Math.max(0, state.nowUs - STAMP_SLACK_US) };
  const journals = route.sources.map((source) => source.routing!.journal!);
  const sources = journals.map((journal) => journal.appendsFrom(route.position));
  const heads = sources.map((it) => it.next().value);
  for (let left = PASS_BLOCKS; ; left -= 1) {
    let first = 0;
    for (let i = 1; i < heads.length; i += 1)
      if (!heads[first] || (heads[i] && isBefore(heads[i]!, positionOf(heads[first]!)))) first = i;
    const append = heads[first];
    if (append === undefined || left === 0)
      return void pass.finish(append ? progressAt(append, 0) : end);
    if (!pass.read(append, state.payload)) return;
    heads[first] = sources[first]!.next().value;
  }
}

/** The stretch at the position of some routes; undefined while others read theirs. One at a time bounds the memory. */
function historyFor(context: PlanContext, together: readonly Route[]): History | undefined {
  const routes = context.state.feature(Routes);
  const [route] = together as [Route];
  if (!uses(route, routes.backlog)) {
    for (const it of together) routes.waiting.add(it);
    passBacklogOn(context);
  }
  if (!uses(route, routes.backlog)) return undefined;
  for (const it of together) routes.waiting.delete(it);
  return routes.backlog!.history;
}

/**
 * Once no route needs the stretch, begins that of the route whose turn it is. A stalled route keeps its stretch until
 * it has tried it once, or two of them would replace each other's unfinished ones forever.
 */
function passBacklogOn({ state, limits }: PlanContext): void {
  const routes = state.feature(Routes);
  const { backlog, due, waiting } = routes;
  if (waiting.size === 0) return;
  const users =
    backlog?.sources[0]!.routing!.readers.filter((it) => due.has(it) && uses(it, backlog)) ?? [];
  for (const it of users) waiting.delete(it);
  if (users.some((it) => (it.stall === undefined || !backlog!.isTried) && !isInJournals(state, it)))
    return;
  for (const route of waiting.take()) {
    waiting.delete(route);
    if (!due.has(route)) continue;
    const { sources, position: from, floorUs } = route;
    const range = { from, end: endOf(route), share: limits.stretchShare ?? 1 };
    const history = new History(state, sourceOf(state, sources), range, {
      floorUs,
      span: routes.spans.get(route),
    });
    routes.backlog = { sources, history, isTried: false };
    return;
  }
}

/** A function of its own, because its closure would otherwise keep the previous stretch, and so all earlier ones. */
function sourceOf(state: State, sources: Route['sources']): HistorySource {
  return { partitions: partitionsOf(state, sources), hasQueue: (queue) => sources.includes(queue) };
}

/** The end of an unfinished stretch is not known yet, so only the routes in its first block use it. */
function uses(route: Route, backlog: Backlog | undefined): boolean {
  if (backlog === undefined || !hasSources(route, backlog.sources)) return false;
  const { from, end, floorUs, isReady } = backlog.history;
  const { position } = route;
  if (floorUs > route.floorUs) return false;
  if (!isReady) return position.entry === from.entry && position.start === from.start;
  return comparePositions(from, position) <= 0 && comparePositions(position, end) < 0;
}
