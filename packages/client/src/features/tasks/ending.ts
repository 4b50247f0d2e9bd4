// Decides what a run does when no step runs and no entry waits to be stored: how its job waits, undoes or ends.

import { ackOf, chainOf, describeError, NonRetryableError } from '../../consume/failure.ts';
import { QueenError } from '../../errors.ts';
import type { Draft, StepFailure } from './entries.ts';
import type { DeliveredJob } from './port.ts';
import type { StepRecord } from './record.ts';
import type { Replay } from './replay.ts';
import { failureOf, StepError } from './step-error.ts';
import { mismatch } from './step.ts';
import type { Block, Step } from './step.ts';

/** How the code has ended. */
export type Outcome = { readonly result: unknown } | { readonly error: unknown };

/** `complete` without a result ends a cancelled job as `cancelled`. `fail` stores its `failure` first. */
export type Action =
  | { readonly kind: 'suspend' }
  | { readonly kind: 'write'; readonly drafts: readonly Draft[] }
  | { readonly kind: 'undo'; readonly record: StepRecord }
  | { readonly kind: 'block'; readonly block: Block }
  | { readonly kind: 'complete'; readonly result: unknown }
  | {
      readonly kind: 'fail';
      readonly error: unknown;
      readonly isFinal: boolean;
      readonly failure?: Draft | undefined;
    };

type Tries = Pick<DeliveredJob, 'attempt' | 'isLastAttempt'>;

const SUSPEND: Action = { kind: 'suspend' };
const CANCELLED: Action = { kind: 'complete', result: undefined };

/** The attempts of a cancelled job whose `catch` throws an error of its own. */
const CANCELLED_ATTEMPTS_MAX = 3;

/** Entries of one request. */
const DRAFTS_MAX = 1000;

/** The reason with which the steps end that the code has not waited for. */
export function jobEnded(): QueenError {
  return new QueenError('job_ended', 'the job has ended');
}

/** Undefined if the code has yet to go on. */
export function nextAction(
  replay: Replay,
  outcome: Outcome | undefined,
  job: Tries,
): Action | undefined {
  const { history, reactions } = replay;
  if (history.abort !== undefined) return undoAll(replay, outcome !== undefined);
  const block = replay.block ?? (outcome === undefined ? blockOfWaiting(replay) : undefined);
  if (block !== undefined)
    return history.cancellation && history.owed.length > 0
      ? abort(replay, undefined)
      : { kind: 'block', block };
  if (outcome === undefined) return undefined;
  if ('error' in outcome) return afterThrow(replay, outcome.error, job);
  if (history.interrupt !== undefined) {
    const { name, error } = history.interrupt;
    return afterThrow(replay, new StepError(error as StepFailure, name), job);
  }
  return reactions.isInterrupted ? endCancelled(replay) : afterReturn(replay, outcome.result, job);
}

/**
 * The code hangs or has crashed outside its steps, and will not be retried. The entry that this writes takes effect in
 * the next delivery.
 * @param after the step whose outcome the code has got last.
 */
export function afterHang(replay: Replay, error: unknown, after: string | undefined): Action {
  const { history } = replay;
  const failure = history.cancellation?.error ?? failureOf(error);
  if (
    history.abort !== undefined ||
    (history.interrupt === undefined && history.hasActionAfter(after))
  ) {
    const message = `the code no longer reaches its stored steps: ${describeError(error)}`;
    return { kind: 'block', block: mismatch(undefined, message) };
  }
  if (after !== undefined && history.interrupt === undefined)
    return write({ kind: 'interrupt', name: after, error: failure });
  if (history.owed.length > 0 || history.childCount > 0)
    return write({ kind: 'abort', error: history.cancellation ? undefined : failure });
  return history.cancellation ? CANCELLED : { kind: 'fail', error, isFinal: true };
}

/** The code waits for a step that will never end. */
function blockOfWaiting(replay: Replay): Block | undefined {
  const { open, due, unnamed, guards } = replay;
  if (unnamed.length > 0) return replay.names.ambiguity(unnamed[0]!);
  if (due.size > 0 && guards.size > 0)
    return guardBlock(replay, `the step "${due.values().next().value!.name}" would start`);
  for (const step of due) {
    const name = replay.rivalOf(step)?.name;
    const cause = step.isCancellable ? 'holds its event' : 'has an open child';
    const message = `the step "${step.name}" would start, but the code has not reached the stored step "${name}", which ${cause}: roll back, or retry the job with force`;
    if (name !== undefined) return mismatch(name, message);
  }
  for (const name of open.keys()) if (!replay.recordOf(name)?.entry.givenUp) return undefined;
  if (open.size === 0) return undefined;
  const name = [...open.keys()].at(-1)!;
  return mismatch(name, `the code has returned to the wait "${name}", which has lost a race`);
}

function guardBlock({ guards }: Replay, what: string): Block {
  const names = Array.from(guards, (it) => it.name);
  const message = `${what}, but the code has not reached the stored step "${names[0]}", which may have undone earlier ones: roll back, cancel the job, or retry it with force`;
  return mismatch(names[0], message, names);
}

function afterReturn(replay: Replay, result: unknown, job: Tries): Action {
  const { history, open, unnamed, guards } = replay;
  if (guards.size > 0)
    return history.cancellation
      ? endCancelled(replay)
      : { kind: 'block', block: guardBlock(replay, 'the job would complete') };
  // An earlier call has lost a race.
  const isUnsent = ({ kind, record, askedAfter }: Step): boolean =>
    kind === 'call' && (record?.state ?? 'due') === 'due' && askedAfter === replay.deliveredCount;
  const unsent = unnamed.find(isUnsent) ?? [...open.values()].find(isUnsent);
  if (unsent !== undefined) {
    const message = `the code has returned without awaiting the call "${unsent.given}", so its child has not run: await it, as in Promise.all(items.map(…))`;
    return afterThrow(replay, new NonRetryableError(message), job);
  }
  // The broker completes a cancelled job that has a result.
  if (history.steps.size === 0)
    return history.cancellation ? CANCELLED : { kind: 'complete', result };
  if (history.childCount > 0)
    return history.areCallsCancelled ? SUSPEND : write({ kind: 'cancelCalls' });
  const unfinished = history.owed.findLast((it) => it.state !== 'completed' && !it.isDropped);
  if (unfinished === undefined) return { kind: 'complete', result: result ?? null };
  // Once its undo may have begun, the step must never run again.
  if (unfinished.state === 'due' || unfinished.state === 'waiting')
    return write({ kind: 'run', name: unfinished.name, error: failureOf(jobEnded()) });
  return undo(replay, unfinished);
}

function afterThrow(replay: Replay, thrown: unknown, { attempt, isLastAttempt }: Tries): Action {
  const { history, reactions, names, undos } = replay;
  const { isCancellation, isOfStep, steps, final } = blame(replay, thrown);
  if (isCancellation) return endCancelled(replay);
  const { status } = ackOf(thrown);
  let [error, isFinal] = [thrown, status === 'dlq' || (status === 'failed' && isOfStep)];
  // If the code of a cancelled job may have missed a compensation, the job leaves a dead letter.
  if (history.cancellation !== undefined && !isFinal) {
    const isReached = (it: StepRecord): boolean => !it.isAction || names.has(it.name);
    if (!reactions.isInterrupted && [...history.steps.values()].every(isReached))
      return endCancelled(replay);
    if (undos.unreached !== undefined) return abort(replay, undefined);
    if (status === 'retry') error = new Error(describeError(error), { cause: error });
    isFinal = !reactions.isInterrupted || attempt >= CANCELLED_ATTEMPTS_MAX;
  }
  const isOver = isFinal || (ackOf(error).status === 'failed' && isLastAttempt);
  const mayOwe = history.openCalls.values().some((it) => it.entry.undo ?? undos.has(it.name));
  if (isOver && (history.owed.length > 0 || undos.added.length > 0 || mayOwe)) {
    const block = undos.unreached && undos.blockOf(undos.unreached);
    if (block === undefined || history.cancellation) return abort(replay, failureOf(error));
    const message = `${block.error.message}. The code has thrown: ${failureOf(error).message}`;
    return { kind: 'block', block: { ...block, error: { ...block.error, message } } };
  }
  const last = replay.lastAction?.record && replay.lastAction.name;
  const isNews =
    (isOver && (isOfStep || steps.length > 0)) ||
    (last ?? history.lastBeforeThrow) !== history.lastBeforeThrow;
  const failure: Draft = {
    kind: 'failure',
    steps: isOver ? steps : [],
    final: isOver && final,
    last,
  };
  return { kind: 'fail', error, isFinal, failure: isNews ? failure : undefined };
}

function endCancelled(replay: Replay): Action {
  const { history, undos } = replay;
  const hasWork = history.owed.length > 0 || undos.added.length > 0 || history.childCount > 0;
  return hasWork ? abort(replay, undefined) : CANCELLED;
}

function abort(replay: Replay, error: StepFailure | undefined): Action {
  return addedUndos(replay) ?? write({ kind: 'abort', error });
}

/** An undo that a deploy has added may replace a compensation that has run. */
function addedUndos(replay: Replay): Action | undefined {
  const added = replay.undos.added.slice(0, DRAFTS_MAX);
  if (added.length === 0) return undefined;
  if (replay.guards.size === 0)
    return write(...added.map(({ name }): Draft => ({ kind: 'start', name, undo: true })));
  const block = guardBlock(replay, `the undo of the step "${added[0]!.name}" would start`);
  return { kind: 'block', block };
}

function undoAll(replay: Replay, hasEnded: boolean): Action | undefined {
  const { history, undos } = replay;
  const { error } = history.abort!;
  if (history.childCount > 0) return SUSPEND;
  const isCodeBusy = !hasEnded && !replay.isWaiting;
  if (isCodeBusy && undos.unreached !== undefined) return undefined;
  const isCancelled = history.cancellation !== undefined;
  const next = history.owed.findLast((it) => !isCancelled || undos.isReached(it));
  const record = next ?? history.owed.at(-1);
  const action = addedUndos(replay) ?? (record && undo(replay, record));
  if (action !== undefined) return action;
  if (error === undefined) return CANCELLED;
  return { kind: 'fail', error: new StepError(error as StepFailure), isFinal: true };
}

function undo({ undos }: Replay, record: StepRecord): Action {
  if (record.isDropped) return write({ kind: 'undo', name: record.name, skipped: true });
  const block = undos.blockOf(record);
  if (block !== undefined) return { kind: 'block', block };
  return record.undo?.state === 'waiting' ? SUSPEND : { kind: 'undo', record };
}

/** What an error that has ended the code says about the steps. */
function blame(
  replay: Replay,
  error: unknown,
): { isCancellation: boolean; isOfStep: boolean; steps: string[]; final: boolean } {
  const { steps, cancellation } = replay.history;
  const causes = chainOf(error).filter((it) => it instanceof StepError);
  const records = causes.flatMap(({ step }) => replay.recordOf(step ?? '') ?? []);
  const blamed = records.filter((it) => it.cancellation === undefined);
  const latest = new Set([...replay.reactions.latest, ...replay.ended].map((it) => it.record!));
  const failed = [...latest].filter((it) => it.error && it.cancellation === undefined);
  const isAborted = cancellation !== undefined && (causes.length > 0 || steps.size === 0);
  return {
    isCancellation: blamed.length === 0 && (isAborted || records.length > 0),
    isOfStep: blamed.length > 0,
    // A retry must not repeat a step that has succeeded.
    steps: Array.from(new Set([...blamed, ...failed]), ({ name }) => name).filter(
      (name) => steps.get(name)?.kind !== 'run' || steps.get(name)!.error !== undefined,
    ),
    final: blamed.some((it) => !latest.has(it)),
  };
}

function write(...drafts: Draft[]): Action {
  return { kind: 'write', drafts };
}
