// Computes one cycle from a partition's messages and state. Nothing here talks to the broker.

import type { Message } from '../../consume/message.ts';
import { refuseRounded } from './numbers.ts';
import { transform } from './pipeline.ts';
import type { Callback, Input, Item, Pipeline } from './pipeline.ts';
import type { GateVerdict } from './types.ts';
import { toStored } from './values.ts';
import { OpenWindows } from './window-state.ts';
import type { PartitionState } from './window-state.ts';
import { CLOCK_SLACK_MS, timeOf } from './windows.ts';
import type { Window } from './windows.ts';

/** What a cycle commits besides the changes of the state. */
export interface Output {
  /** Before the steps that follow the reducer or gate. */
  readonly results: readonly Item[];
  /** How many of the inputs are done. A gate, or the limit of results, may hold back the rest. */
  readonly doneCount: number;
  readonly lateCount?: number;
  /** The broker's time that the cycle has reached, and that at which a flush has work next. */
  readonly windows?: { readonly clockMs: number; readonly nextDueMs: number };
}

/** A message that would fail at every delivery. */
interface Unusable {
  readonly message: Message;
  readonly code: 'invalid_event_time' | 'invalid_aggregate_value';
  readonly problem: string;
}

/** Runs the first steps. Stops at a message whose event time or value is unusable. */
export async function readInputs(
  pipeline: Pipeline,
  messages: readonly Message[],
): Promise<{ readonly inputs: Input[]; readonly unusable?: Unusable }> {
  const { window, reducer } = pipeline;
  const inputs: Input[] = [];
  for (const message of messages) {
    const { partition, partitionId, data: value } = message;
    const context = { partition, partitionId, key: partitionId };
    const items = await transform(pipeline, 'before', { message, value, context });
    // A message that was filtered out need not have an event time.
    const isTimed = window !== undefined && (items.length > 0 || window.eventTime === undefined);
    const timeMs = isTimed ? timeOf(window, message) : Number.NaN;
    if (isTimed && Number.isNaN(timeMs)) {
      const problem = 'eventTime gives no valid time';
      return { inputs, unusable: { message, code: 'invalid_event_time', problem } };
    }
    for (let i = 0; reducer?.read !== undefined && i < items.length; i += 1) {
      const { value: read, problem } = await reducer.read(items[i]!.value);
      if (problem !== undefined)
        return { inputs, unusable: { message, code: 'invalid_aggregate_value', problem } };
      items[i] = { ...items[i]!, value: read };
    }
    inputs.push({ message, items, timeMs });
  }
  return { inputs };
}

/** What a cycle is computed from, besides its inputs. */
interface Situation {
  readonly state: PartitionState;
  /** The time for a gate, or the broker's time at which a cycle without inputs closes windows. */
  readonly nowMs: number;
  /** The broker's time at which the state was read. */
  readonly brokerMs: number;
  readonly closedMax: number;
}

/** Passes the inputs through the window or gate, and records the changes in `state`. */
export async function compute(
  { window, reducer, gate }: Pipeline,
  inputs: readonly Input[],
  { state, nowMs, brokerMs, closedMax }: Situation,
): Promise<Output> {
  if (gate !== undefined) return admit(gate, inputs, { state, nowMs });
  if (window === undefined || reducer === undefined) {
    return { results: inputs.flatMap(({ items }) => items), doneCount: inputs.length };
  }
  const windows = new OpenWindows(window, reducer, state);
  const hasEventTime = window.eventTime !== undefined;
  const idleMs = nowMs - state.writtenAtMs;
  if (inputs.length === 0 && idleMs >= window.idleTimeoutMs) windows.passIdleTime(idleMs);
  if (inputs.length === 0 && !hasEventTime)
    windows.closeAhead(brokerMs + CLOCK_SLACK_MS, closedMax);
  let clockMs = inputs.length === 0 ? nowMs : -Infinity;
  const close = (): boolean =>
    windows.close(hasEventTime ? windows.watermarkMs : clockMs, closedMax);
  let doneCount = 0;
  // No message is added while a window that is due is still open.
  while (close() && doneCount < inputs.length) {
    const input = inputs[doneCount]!;
    if (!windows.followClock(input.message, closedMax)) break;
    await windows.add(input);
    if (!hasEventTime) clockMs = input.timeMs;
    doneCount += 1;
  }
  const { results, lateCount } = windows;
  const nextDueMs = nextFlushMs(window, windows, state);
  return { results, doneCount, lateCount, windows: { clockMs, nextDueMs } };
}

/** The broker's time at which a flush would close a window. */
function nextFlushMs(
  { eventTime, idleTimeoutMs }: Window,
  { nextDueMs, watermarkMs }: OpenWindows,
  { writtenAtMs, changes }: PartitionState,
): number {
  if (eventTime === undefined) return nextDueMs;
  if (nextDueMs <= watermarkMs) return -Infinity;
  // A change gives the state a new version, so the runner looks at it again.
  if (changes.size > 0) return Infinity;
  return writtenAtMs + Math.max(idleTimeoutMs, nextDueMs - watermarkMs);
}

/** A message passes with all of its values or not at all, and none passes after one that did not. */
async function admit(
  gate: Callback,
  inputs: readonly Input[],
  { state: { rows, changes }, nowMs }: { readonly state: PartitionState; readonly nowMs: number },
): Promise<Output> {
  const results: Item[] = [];
  for (const [doneCount, { items }] of inputs.entries()) {
    const staged = new Map<string, unknown>();
    for (const { message, value, context } of items) {
      const { key } = context;
      const state = staged.get(key) ?? structuredClone(changes.get(key) ?? rows.get(key) ?? {});
      const gateContext = { ...context, state, streamTimeMs: nowMs };
      const verdict = (await gate(value, gateContext)) as GateVerdict | null;
      if (!(typeof verdict === 'object' ? verdict?.allow : verdict)) return { results, doneCount };
      refuseRounded(gateContext.state, message);
      staged.set(key, gateContext.state);
    }
    for (const [key, state] of staged) {
      // A gate that keeps nothing must not keep its partition from being cleaned up.
      if (JSON.stringify(toStored(state)) !== '{}') changes.set(key, state);
      else if (rows.has(key) || changes.has(key)) changes.set(key, undefined);
      if (changes.get(key) === undefined) rows.delete(key);
    }
    for (const item of items) results.push(item);
  }
  return { results, doneCount: inputs.length };
}
