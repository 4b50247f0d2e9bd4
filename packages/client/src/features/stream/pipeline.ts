// The steps of a stream as data: which orders are allowed, their hash, and how stateless steps run.

import type { Message } from '../../consume/message.ts';
import { invalidArgument } from '../../errors.ts';
import { withDigits } from './numbers.ts';
import type { Digits } from './numbers.ts';
import type { StreamContext } from './types.ts';
import type { Window } from './windows.ts';

/** A function of the application. It may return a promise. */
export type Callback = (...args: unknown[]) => unknown;

/** Reports a problem of the data that does not stop its batch. */
export type Report = (code: string, message: string) => void;

/** Folds the values of a window. */
export interface Reducer {
  readonly label: string;
  /** Likely mistakes in its definition. */
  readonly warnings: readonly string[];
  /** Whether its state may hold copies of values, whose digits must be kept. */
  readonly keepsValues: boolean;
  readonly start: () => unknown;
  /** Turns a value into what `step` gets, before any window changes. A `problem` makes its message a dead letter. */
  readonly read?: (value: unknown) => Promise<{ value?: unknown; problem?: string }>;
  readonly step: (acc: unknown, item: Item) => unknown;
  readonly finish: (acc: unknown) => unknown;
}

/** A step without state. */
export interface Transform {
  readonly kind: 'map' | 'filter' | 'flatMap' | 'where' | 'keyBy';
  readonly run: Callback;
}

/** Where results go. */
export type Sink =
  | { readonly kind: 'to'; readonly queue: string; readonly partition: Callback | undefined }
  | { readonly kind: 'foreach'; readonly run: Callback };

/** One call on a stream. */
export type Step =
  | Transform
  | Sink
  | { readonly kind: 'window'; readonly window: Window }
  | { readonly kind: 'reduce'; readonly reducer: Reducer }
  | { readonly kind: 'gate'; readonly run: Callback };

/** All steps, sorted into those before and after the reducer or gate. */
export interface Pipeline {
  readonly before: readonly Transform[];
  readonly after: readonly Transform[];
  readonly window?: Window;
  readonly reducer?: Reducer;
  readonly gate?: Callback;
  readonly sink?: Sink;
}

/** A value on its way. The result of a window has no message, but may have digits. */
export interface Item {
  readonly message: Message | undefined;
  readonly digits?: Digits | undefined;
  readonly value: unknown;
  readonly context: StreamContext;
}

/** A message, and the values that the steps before the reducer or gate made of it. */
export interface Input {
  readonly message: Message;
  readonly items: readonly Item[];
  /** NaN when it has none, or when nothing needs it. */
  readonly timeMs: number;
}

/** Checks that an argument is a function. */
export function callback(name: string, value: unknown): Callback {
  if (typeof value === 'function') return value as Callback;
  throw invalidArgument(`${name} needs a function`);
}

/** The pipeline with one more step. Throws when the step cannot stand there. */
export function withStep(pipeline: Pipeline, step: Step): Pipeline {
  const problem = problemOf(pipeline, step);
  if (problem !== undefined) throw invalidArgument(problem);
  if (step.kind === 'to' || step.kind === 'foreach') return { ...pipeline, sink: step };
  if (step.kind === 'window') return { ...pipeline, window: step.window };
  if (step.kind === 'reduce') return { ...pipeline, reducer: step.reducer };
  if (step.kind === 'gate') return { ...pipeline, gate: step.run };
  const stage = (pipeline.reducer ?? pipeline.gate) === undefined ? 'before' : 'after';
  return { ...pipeline, [stage]: [...pipeline[stage], step] };
}

/** SHA-256 of the kinds and settings of the steps, in hex. Functions are not part of it. */
export async function configHashOf({
  before,
  after,
  window,
  reducer,
  gate,
  sink,
}: Pipeline): Promise<string> {
  const description = JSON.stringify([
    before.map(({ kind }) => kind),
    window && [
      window.tag,
      window.graceMs,
      window.eventTime !== undefined,
      window.latenessMs,
      window.onLate,
    ],
    reducer?.label,
    gate !== undefined,
    after.map(({ kind }) => kind),
    sink?.kind === 'to' ? ['to', sink.queue] : sink?.kind,
  ]);
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(description));
  return Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Runs the steps before or after the reducer or gate. The former get the message, the latter the value. */
export async function transform(
  pipeline: Pipeline,
  stage: 'before' | 'after',
  first: Item,
): Promise<Item[]> {
  let items = [first];
  for (const { kind, run } of pipeline[stage]) {
    const next: Item[][] = [];
    for (const item of items) {
      const { message, value, context } = item;
      const whole = message ?? { data: value, partition: context.partition };
      const result = await run(kind === 'where' || stage === 'before' ? whole : value, context);
      next.push(itemsOf(kind, item, result));
    }
    items = next.flat();
  }
  return items;
}

/** What becomes of an item, given the result of a step's function. */
function itemsOf(kind: Transform['kind'], item: Item, result: unknown): Item[] {
  if (kind === 'map') return [{ ...item, value: result }];
  if (kind === 'keyBy')
    return [{ ...item, context: { ...item.context, key: keyOf(result, item) } }];
  if (kind === 'flatMap') return Array.from(valuesOf(result), (value) => ({ ...item, value }));
  return result ? [item] : [];
}

/** Two ids that round to the same number are different keys. */
function keyOf(result: unknown, { message }: Item): string {
  if (typeof result !== 'object' || result === null) return String(withDigits(result, message));
  return JSON.stringify(result, (_, value: unknown) => withDigits(value, message));
}

function valuesOf(result: unknown): Iterable<unknown> {
  if (result === undefined || result === null) return [];
  if (typeof result === 'object' && Symbol.iterator in result) return result as Iterable<unknown>;
  throw invalidArgument('the function of flatMap() must return a list');
}

function problemOf(
  { before, window, reducer, gate, sink }: Pipeline,
  { kind }: Step,
): string | undefined {
  if (sink !== undefined) return `${sink.kind}() must be the last step`;
  if (kind === 'keyBy' && before.some((step) => step.kind === kind))
    return 'a stream has at most one keyBy()';
  if (kind === 'keyBy' && (reducer ?? gate)) return 'keyBy() must come before the reducer or gate';
  if (kind === 'window' && window) return 'a stream has at most one window';
  if (kind === 'reduce' && reducer) return 'a stream has at most one reduce() or aggregate()';
  if (kind === 'reduce' && !window) return 'reduce() and aggregate() need a window before them';
  if (kind === 'gate' && gate) return 'a stream has at most one gate()';
  const isMixed = (kind === 'gate' && window) || (kind === 'window' && gate);
  return isMixed
    ? 'a stream has a gate or a window, not both: chain two streams through a queue'
    : undefined;
}
