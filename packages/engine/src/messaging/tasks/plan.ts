// Stores the definition of a task, and gives its queue and its group what it asks for.

import { CONSUMPTION, deniedNeed, quoted, TASK_GROUP } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused, TaskDefinition } from '@queen-ts/protocol';
import { definitionInOptions } from '../../migrations/task-options/index.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { KnownTask, QueueState } from '../../state/queue-state.ts';
import { definitionText, taskNamed, Tasks, taskSet } from '../../state/tasks.ts';
import type { StoredTask } from '../../state/tasks.ts';
import { hasOtherUse } from '../pop-mode/queries.ts';
import { planSetMode } from '../pop-mode/set-mode.ts';
import { planConfigure } from '../queues/configure.ts';
import { INDEPENDENT, newTaskQueue } from './group.ts';

type Command = CommandOf<'setTask'>;
type Outcome = OutcomeFor<'setTask'>;

/** How long a worker that starts may hold back deliveries, while it waits for the jobs that are running. */
const DRAIN_MS = 30_000;

/** A command that changes nothing has no effect. */
export function planSetTask(context: PlanContext, command: Command): Outcome | Refused {
  const { state, scope, quotas } = context;
  const { queue: name, by } = command;
  const known = scope.queueNamed(name);
  const old = taskNamed(context, name, known);
  const refusal = refuseCaller(context, command, known, old) ?? refuseReader(known);
  if (refusal !== undefined) return refusal;
  if (by === 'submitter' && known !== undefined) return outcomeOf(known, true);
  const task = nextTask(context, command, old);
  const effect = taskSet({ tenant: scope.tenant, name }, task);
  const bytes = state.feature(Tasks).table.growthOf(effect.key, effect.value.length);
  const noRoom = old
    ? undefined
    : (quotas.refuseGrowth(context, bytes) ??
      quotas.refuseOverShare(context, { bytes, isFinishing: true }));
  if (noRoom !== undefined && known === undefined) return noRoom;
  const configured = configure(context, command, known, task);
  if (configured.kind === 'refused') return configured;
  if (noRoom === undefined && (task !== old || old.isExpiring)) context.emit(effect);
  const outcome = setMode(context, command, task);
  if (noRoom === undefined) return outcome;
  // Only a worker can work off the backlog that takes the room, so it starts, and asks again.
  const problem = `the definition of ${quoted(name)} is not stored yet, so the options of its queue apply: ${noRoom.message}`;
  return { ...outcome, isSettled: false, problem };
}

/** A key may store the first definition, as its first pop may create the queue and the group. It may replace none. */
function refuseCaller(
  { scope: { narrowing } }: PlanContext,
  { queue: name, definition, by }: Command,
  queue: QueueState | undefined,
  old: KnownTask | undefined,
): Refused | undefined {
  if (narrowing === undefined) return undefined;
  const partition = { prefix: '' };
  const denied =
    by === 'submitter'
      ? 'a key or client token defines a task only as its worker'
      : deniedNeed(narrowing.layers, [
          { kind: 'queue', op: 'consume', name, partition, group: TASK_GROUP },
        ]);
  if (denied !== undefined) return { kind: 'refused', code: 'scope_denied', message: denied };
  const isStored = old?.isProvisional === false;
  if (isStored && by === 'runningWorker') return undefined;
  const found = isStored ? old : queue && definitionInOptions(queue, definition);
  if (found === undefined) return undefined;
  // Not every client says these.
  const { checksResults } = found;
  const debounce = found.debounce && (definition.debounce ?? found.debounce);
  if (definitionText(found) === definitionText({ ...definition, checksResults, debounce }))
    return undefined;
  const message = `the task ${quoted(name)} is defined as ${definitionText(found)}, and a key or client token cannot change that to ${definitionText(definition)}: start this worker once with the role read-write`;
  return { kind: 'refused', code: 'task_conflict', message };
}

function refuseReader(queue: QueueState | undefined): Refused | undefined {
  if (queue === undefined || !(queue.isReader || queue.isHidden)) return undefined;
  const message = `queue ${quoted(queue.name)} reads other queues, so a task on it would share their jobs: call the task from another one, or use a plain consumer`;
  return { kind: 'refused', code: 'reading_queue', message };
}

/** `old` itself if it stays. So an old instance of a service does not undo a deploy. */
function nextTask(
  { state }: PlanContext,
  { definition, by }: Command,
  old: KnownTask | undefined,
): StoredTask {
  if (by === 'submitter') return old ?? { ...definition, isProvisional: true };
  const isSame = old && definitionText(old) === definitionText(definition);
  if (old?.isProvisional === false && (by === 'runningWorker' || isSame)) return old;
  const orderedSinceUs = definition.ordered ? (old?.orderedSinceUs ?? state.nowUs) : undefined;
  return { ...definition, isProvisional: false, orderedSinceUs };
}

/** The preset would change the retries of other groups, and remove messages that they keep. */
function configure(
  context: PlanContext,
  { queue, queueId }: Command,
  known: QueueState | undefined,
  task: TaskDefinition,
): ReturnType<typeof planConfigure> {
  const getsPreset =
    known && !known.options.preset && !hasOtherUse(known) && !context.scope.narrowing;
  const options =
    known === undefined
      ? newTaskQueue(task)
      : {
          ...(getsPreset && ({ preset: 'jobs' } as const)),
          durableSteps: task.options.durableSteps ?? null,
        };
  return planConfigure(context, { kind: 'configure', queue, mode: 'merge', options, queueId });
}

/** In pop mode the group keeps the order already, so only the change to that mode holds back deliveries, and only once. */
function setMode(context: PlanContext, command: Command, { ordered }: TaskDefinition): Outcome {
  const { queue: name, by, secret } = command;
  const queue = context.scope.queueNamed(name)!;
  const mode = ordered ? CONSUMPTION.ORDERED : CONSUMPTION.POP;
  const consumption = queue.queueOfGroup(TASK_GROUP).groupByName(TASK_GROUP)?.consumption;
  const isDraining = consumption?.drain !== undefined;
  if (consumption?.mode === mode && !isDraining) return outcomeOf(queue, true);
  if (isDraining && by !== 'startingWorker') return outcomeOf(queue, false);
  const outcome = planSetMode(context, {
    kind: 'setMode',
    queue: name,
    group: TASK_GROUP,
    mode,
    options: ordered ? {} : INDEPENDENT,
    replacesOptions: false,
    inFlight: by === 'startingWorker' && !ordered ? 'drain' : 'refuse',
    drainTimeoutMs: DRAIN_MS,
    expectedVersion: undefined,
    isDryRun: false,
    secret,
  });
  const jobs = `the jobs of ${quoted(name)} wait for each other`;
  if (outcome.kind === 'refused') return outcomeOf(queue, false, `${jobs}: ${outcome.message}`);
  const { result, message, next } = outcome;
  if (result === 'inFlight')
    return outcomeOf(queue, false, ordered ? undefined : `${jobs} until none of them is running`);
  if (result === 'unsupported' || result === 'badOptions')
    return outcomeOf(queue, true, `the group of ${quoted(name)} keeps its mode: ${message}`);
  return outcomeOf(queue, result !== 'draining' && next === undefined);
}

function outcomeOf({ id, options }: QueueState, isSettled: boolean, problem?: string): Outcome {
  return { kind: 'setTask', queueId: id, leaseTime: options.leaseTime, isSettled, problem };
}
