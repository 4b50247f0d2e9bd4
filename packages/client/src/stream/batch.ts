// Computes one cycle from a partition's messages and state. Nothing here talks to the broker.

import type { Message } from '../consume/message.ts';
import { transform } from './pipeline.ts';
import type { Callback, Item, Pipeline } from './pipeline.ts';
import type { GateVerdict } from './types.ts';
import { OpenWindows } from './window-state.ts';
import type { PartitionState } from './window-state.ts';
import { timeOf } from './windows.ts';

/** A message, and the values that the steps before the reducer or gate made of it. */
export interface Input {
  readonly message: Message;
  readonly items: readonly Item[];
  /** NaN when it has none, or when nothing needs it. */
  readonly timeMs: number;
}

/** What a cycle commits besides the changes of the state. */
export interface Output {
  /** Before the steps that follow the reducer or gate. */
  readonly results: readonly Item[];
  /** How many of the inputs are done. A gate may hold back the rest. */
  readonly doneCount: number;
  readonly lateCount?: number;
  /** The time up to which windows were closed, and when the first one that is left is due. */
  readonly windows?: { readonly clockMs: number; readonly nextDueMs: number };
}

/** Runs the first steps. Stops at a message whose event time is unusable, and returns it as `untimed`. */
export async function readInputs(
  pipeline: Pipeline,
  messages: readonly Message[],
): Promise<{ readonly inputs: Input[]; readonly untimed?: Message }> {
  const { window } = pipeline;
  const inputs: Input[] = [];
  for (const message of messages) {
    const { partition, partitionId, data: value } = message;
    const context = { partition, partitionId, key: partitionId };
    const items = await transform(pipeline, 'before', { message, value, context });
    // A message that was filtered out need not have an event time.
    const isTimed = window !== undefined && (items.length > 0 || window.eventTime === undefined);
    const timeMs = isTimed ? timeOf(window, message) : Number.NaN;
    if (isTimed && Number.isNaN(timeMs)) return { inputs, untimed: message };
    inputs.push({ message, items, timeMs });
  }
  return { inputs };
}

/**
 * Passes the inputs through the window or gate, and records the changes in `state`.
 * @param nowMs the time for a gate, or the time up to which a cycle without inputs closes windows.
 */
export async function compute(
  { window, reducer, gate }: Pipeline,
  inputs: readonly Input[],
  {
    state,
    nowMs,
    closedMax,
  }: { readonly state: PartitionState; readonly nowMs: number; readonly closedMax: number },
): Promise<Output> {
  if (gate !== undefined) return admit(gate, inputs, { state, nowMs });
  if (window === undefined || reducer === undefined) {
    return { results: inputs.flatMap(({ items }) => items), doneCount: inputs.length };
  }
  const windows = new OpenWindows(window, reducer, state);
  // Lateness is judged by the watermark before the batch.
  const { watermarkMs } = windows;
  const timed = inputs.filter(({ timeMs }) => !Number.isNaN(timeMs));
  if (window.shape.kind === 'session') timed.sort((a, b) => a.timeMs - b.timeMs);
  let clockMs = inputs.length === 0 ? nowMs : -Infinity;
  let lateCount = 0;
  for (const { items, timeMs } of timed) {
    clockMs = Math.max(clockMs, timeMs);
    if (timeMs < watermarkMs) lateCount += 1;
    if (timeMs < watermarkMs && window.onLate === 'drop') continue;
    for (const item of items) await windows.add(item, timeMs);
  }
  if (window.eventTime !== undefined) {
    if (timed.length > 0) windows.observe(clockMs);
    clockMs = windows.watermarkMs;
  }
  const { results, nextDueMs } = windows.close(clockMs, { closedMax });
  return { results, doneCount: inputs.length, lateCount, windows: { clockMs, nextDueMs } };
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
    for (const { value, context } of items) {
      const { key } = context;
      const state = staged.get(key) ?? structuredClone(changes.get(key) ?? rows.get(key) ?? {});
      const gateContext = { ...context, state, streamTimeMs: nowMs };
      const verdict = (await gate(value, gateContext)) as GateVerdict | null;
      if (!(typeof verdict === 'object' ? verdict?.allow : verdict)) return { results, doneCount };
      staged.set(key, gateContext.state);
    }
    for (const [key, state] of staged) {
      // A gate that keeps nothing must not keep its partition from being cleaned up.
      if (JSON.stringify(state) !== '{}') changes.set(key, state);
      else if (rows.has(key) || changes.has(key)) changes.set(key, undefined);
      if (changes.get(key) === undefined) rows.delete(key);
    }
    for (const item of items) results.push(item);
  }
  return { results, doneCount: inputs.length };
}
