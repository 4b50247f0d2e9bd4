// An application's `fetch` may read the async context of a call, for example to add a tenant's token. So only calls
// of one context share a request, and it is sent in that context.

import type * as AsyncHooks from 'node:async_hooks';

/** The async context in which a call was made. */
export interface CallContext {
  /** Empty outside every `AsyncLocalStorage`. */
  readonly id: string;
  /** The runtime cannot compare contexts, so each call has its own. */
  readonly isSingleUse: boolean;
  readonly run: <T>(fn: () => T) => T;
}

/** Gives the current context, or undefined if no request depends on it. */
export type ContextSource = () => CallContext | undefined;

/** Marks a `fetch` of ours, which reads no context, or an `AsyncLocalStorage` of ours, which no `fetch` reads. */
export const IGNORES_CONTEXT: unique symbol = Symbol.for('queen-ts.ignores-context');

/** The store of each `AsyncLocalStorage`. */
type Frame = ReadonlyMap<object, unknown>;
type Stores = readonly (readonly [object, unknown])[];

const NO_FRAME: Frame = new Map();

/** How many contexts a new frame is compared with. */
const RECENT_MAX = 32;

/** The source for a client with this `fetch`. */
export function contextSource(fetch: object | undefined): ContextSource {
  if (fetch === undefined || IGNORES_CONTEXT in fetch) return () => undefined;
  const { process } = globalThis as { process?: { getBuiltinModule?(name: string): unknown } };
  const hooks = process?.getBuiltinModule?.('node:async_hooks') as typeof AsyncHooks | undefined;
  if (hooks === undefined) return () => undefined;
  const frameOf = frameReader(hooks);
  const known = new WeakMap<Frame, CallContext>();
  const recent: (readonly [Stores, CallContext])[] = [];
  let count = 0;
  const create = (isEmpty: boolean): CallContext => ({
    id: isEmpty ? '' : `.${(count += 1)}`,
    isSingleUse: frameOf === undefined,
    run: hooks.AsyncLocalStorage.snapshot(),
  });
  // Node makes a new frame whenever it leaves a store, so equal frames are common.
  const find = (frame: Frame): CallContext => {
    const stores = [...frame].filter(
      ([key, store]) => store !== undefined && !(IGNORES_CONTEXT in key),
    );
    const isSame = (others: Stores): boolean =>
      others.length === stores.length && others.every(([key, store]) => frame.get(key) === store);
    let context = recent.find(([others]) => isSame(others))?.[1];
    if (context === undefined) {
      context = create(stores.length === 0);
      if (recent.push([stores, context]) > RECENT_MAX) recent.shift();
    }
    known.set(frame, context);
    return context;
  };
  return () => {
    const frame = frameOf?.();
    return frame === undefined ? create(false) : (known.get(frame) ?? find(frame));
  };
}

/** Each of Node's resources holds the frame of its creation. Undefined in a runtime where none does. */
function frameReader(hooks: typeof AsyncHooks): (() => Frame) | undefined {
  const resource = (): Record<symbol, Frame | undefined> =>
    new hooks.AsyncResource('queen', { requireManualDestroy: true }) as never;
  // The snapshot takes the probe out of the caller's context again.
  const probe = new hooks.AsyncLocalStorage();
  const sample = hooks.AsyncLocalStorage.snapshot()(() => probe.run(true, resource));
  const key = Object.getOwnPropertySymbols(sample).find((it) => sample[it]?.get?.(probe) === true);
  return key && (() => resource()[key] ?? NO_FRAME);
}

/** Calls `fn` in `context`, if there is one. */
export function inContext<T>(context: CallContext | undefined, fn: () => T): T {
  return context === undefined ? fn() : context.run(fn);
}
