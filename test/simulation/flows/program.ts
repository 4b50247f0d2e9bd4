// The programs of flows, and what a worker does next with a history. It shares no code with the SDK.

import type { Dice } from '../world/dice.ts';

/** An entry as a client reads it. */
// oxlint-disable-next-line typescript/no-explicit-any -- JSON of the wire, which the checks judge
export type Entry = Readonly<Record<string, any>>;

export type Operation =
  | { readonly kind: 'run'; readonly bytes: number; readonly hasUndo?: boolean }
  | { readonly kind: 'sleep' | 'wait'; readonly delayMs: number }
  | {
      readonly kind: 'call';
      readonly children: readonly string[];
      readonly awaits: boolean;
      readonly cancellable?: boolean;
    }
  | { readonly kind: 'fail'; readonly final: boolean };

/** A write, or else the status of an ack. */
export type Move =
  | { readonly entries: readonly Entry[]; readonly suspend?: boolean; readonly dueMs?: number }
  | 'completed'
  | 'dlq';

const DEPTH_MAX = 2;

/** The id of a child starts with that of its parent. */
export function programOf(dice: Dice, id: string): Operation[] {
  const mayCall = id.split('-').length <= DEPTH_MAX;
  return Array.from({ length: dice.pick([0, 1, 2, 3, 3, 14]) }, (_, i) => {
    const children = ['a', 'b'].slice(dice.below(2)).map((it) => `${id}-${i}${it}`);
    return dice.weighted<Operation>([
      [{ kind: 'run', bytes: dice.pick([0, 0, 100, 600]), hasUndo: i === 0 }, i > 2 ? 100 : 4],
      [{ kind: 'sleep', delayMs: dice.pick([0, 50, 700, 3000]) }, 3],
      [{ kind: 'wait', delayMs: dice.pick([300, 2000]) }, 2],
      [
        { kind: 'call', children, awaits: dice.chance(0.85), cancellable: dice.chance(0.6) },
        mayCall ? 3 : 0,
      ],
      [{ kind: 'fail', final: dice.chance(0.2) }, 1],
    ]);
  });
}

/** Every third result is too long for a record. */
export function resultOf(id: string): string {
  return id.padEnd(id.length % 3 === 0 ? 90 : 0, '.');
}

/** The children whose calls are not cancellable, and have no end yet. */
export function sparedIn(history: readonly Entry[]): string[] {
  const open = new Set<string>();
  for (const { kind, job, cancellable } of history)
    if (kind === 'child') open.delete(job);
    else if (kind === 'call' && cancellable === false) open.add(job);
  return [...open];
}

/** The undos that a history owes, and the children that it waits for. */
export function booksOf(history: readonly Entry[]): { owed: number; open: Map<string, boolean> } {
  const open = new Map<string, boolean>();
  let owed = 0;
  for (const { kind, job, undo, state, completed } of history) {
    if (kind === 'call') open.set(job, undo === true);
    if (kind === 'child' && open.get(job) && (state === 'completed' || completed)) owed += 1;
    if (kind === 'child') open.delete(job);
    owed += Number(kind === 'start') - Number(kind === 'undo');
  }
  return { owed, open };
}

/** An aborted flow waits for all its children, and runs its undos. */
function windUp(history: readonly Entry[], abort: Entry): Move {
  const { owed, open } = booksOf(history);
  if (open.size > 0) return { entries: [], suspend: true };
  if (owed > 0) return { entries: [{ kind: 'undo', name: `effect ${owed}` }] };
  return abort.error ? 'dlq' : 'completed';
}

/** A cancelled flow waits for its spared children, and then undoes its work with one step and one child. */
export function nextMove(
  id: string,
  program: readonly Operation[],
  history: readonly Entry[],
): Move {
  const abort = history.find(({ kind }) => kind === 'abort');
  if (abort !== undefined) return windUp(history, abort);
  const isCancelled = history.some(({ kind }) => kind === 'cancel');
  if (isCancelled && sparedIn(history).length > 0) return { entries: [], suspend: true };
  const undo: Operation[] = [{ kind: 'run', bytes: 0 }];
  if (!id.includes('-')) undo.push({ kind: 'call', children: [`${id}-undo`], awaits: true });
  let waits = 0;
  for (const [i, operation] of (isCancelled ? undo : program).entries()) {
    if (operation.kind === 'wait') waits += 1;
    const move = moveOf(operation, `${isCancelled ? 'undo' : 'step'} ${i}`, history, waits);
    if (move !== undefined) return move;
  }
  return 'completed';
}

/** Undefined if the operation has ended well. */
function moveOf(
  operation: Operation,
  name: string,
  history: readonly Entry[],
  waits: number,
): Move | undefined {
  const lastOf = (test: (entry: Entry) => boolean): number => history.findLastIndex(test);
  const at = lastOf((it) => it.name === name);
  const [failedAt, retriedAt] = ['failure', 'retry'].map((kind) =>
    lastOf((it) => it.kind === kind),
  );
  const fail = (final: boolean): Move =>
    failedAt! > retriedAt! ? 'dlq' : { entries: [{ kind: 'failure', steps: [name], final }] };
  switch (operation.kind) {
    case 'run':
      if (operation.hasUndo && lastOf((it) => it.kind === 'start') < 0)
        return { entries: [{ kind: 'start', name: 'effect', undo: true }] };
      return at >= 0
        ? undefined
        : { entries: [{ kind: 'run', name, result: 'x'.repeat(operation.bytes) }] };
    case 'fail':
      return retriedAt! >= 0 ? undefined : fail(operation.final);
    case 'call': {
      const callAt = (child: string): number =>
        lastOf((it) => it.kind === 'call' && it.job === child);
      const endOf = (child: string): Entry | undefined =>
        history.slice(callAt(child)).findLast((it) => it.kind === 'child' && it.job === child);
      const hasFailed = (child: string): boolean =>
        (endOf(child)?.state ?? 'completed') !== 'completed';
      const due = operation.children.filter(
        (it) => callAt(it) < 0 || (endOf(it)?.state === 'failed' && callAt(it) < retriedAt!),
      );
      const { cancellable } = operation;
      const undo = (cancellable && operation.children.length === 1) || undefined;
      const entries = due.map((job) => ({ kind: 'call', name, job, cancellable, undo }));
      if (entries.length > 0) return { entries, suspend: operation.awaits };
      if (!operation.awaits) return undefined;
      if (operation.children.some(hasFailed)) return fail(false);
      return operation.children.every(endOf) ? undefined : { entries: [], suspend: true };
    }
    default: {
      const { kind, delayMs } = operation;
      if (at < 0) return { entries: [{ kind, name, event: 'e', delayMs }], suspend: true };
      const { dueMs } = history[at]!;
      const hasEvent =
        kind === 'wait' && history.filter((it) => it.kind === 'event').length >= waits;
      const isOver = hasEvent || history.slice(at + 1).some(({ clockMs }) => clockMs >= dueMs);
      return isOver ? undefined : { entries: [], suspend: true, dueMs };
    }
  }
}
