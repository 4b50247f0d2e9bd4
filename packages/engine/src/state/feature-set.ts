// Calls the hooks of the listed features. The core reaches features only through this class.

import { assert, InvariantError } from '@queen-ts/base';
import { FEATURE_KINDS } from '@queen-ts/protocol';
import type { Command, Effect, Outcome, TransactionCommand } from '@queen-ts/protocol';
import type { EffectHandler, EngineFeature, FeatureData } from './feature.ts';
import type {
  BytesKind,
  FrozenEffects,
  LiveRange,
  Removal,
  RemovalStep,
  RiderDecision,
} from './feature-types.ts';
import type { FeaturePlanner, PlanContext } from './plan-context.ts';
import type { QueueState } from './queue-state.ts';
import type { FeatureHooks, State } from './state.ts';

type Planner = (context: PlanContext, command: Command) => Outcome;
type RiderPlanner = (
  context: PlanContext,
  command: { readonly kind: string },
  transaction?: TransactionCommand,
) => RiderDecision;

/** The features of one engine. */
export class FeatureSet implements FeatureHooks, FeaturePlanner {
  readonly #features: readonly EngineFeature[];
  readonly #planners: ReadonlyMap<string, Planner>;
  readonly #riders: ReadonlyMap<string, RiderPlanner>;
  readonly #handlers: ReadonlyMap<string, EffectHandler<Effect>>;
  readonly #digests: readonly ((state: State) => number)[];
  readonly #data: readonly FeatureData[];
  readonly #entryEndHooks: readonly ((state: State) => void)[];

  /** Throws InvariantError when a command or effect of the protocol's features has no handler, or two. */
  constructor(features: readonly EngineFeature[]) {
    this.#features = features;
    this.#planners = byKind(
      features.map(({ commands }) => commands),
      FEATURE_KINDS.commands,
    );
    this.#riders = byKind(
      features.map(({ riders = {} }) => riders),
      [],
    );
    this.#handlers = byKind(
      features.map(({ effects }) => effects),
      FEATURE_KINDS.effects,
    );
    this.#digests = features.flatMap(({ digest }) => digest ?? []);
    this.#data = features.flatMap(({ data }) => data ?? []);
    this.#entryEndHooks = features.flatMap(({ entryEnded }) => entryEnded ?? []);
  }

  plan(context: PlanContext, command: Command): Outcome {
    const plan = this.#planners.get(command.kind);
    if (plan === undefined) throw new InvariantError(`no feature plans command ${command.kind}`);
    return plan(context, command);
  }

  prepare(
    context: PlanContext,
    command: { readonly kind: string },
    transaction?: TransactionCommand,
  ): RiderDecision {
    const prepare = this.#riders.get(command.kind);
    if (prepare === undefined) throw new InvariantError(`command ${command.kind} is no rider`);
    return prepare(context, command, transaction);
  }

  handles(effect: Effect): boolean {
    return this.#handlers.has(String(effect.kind));
  }

  apply(state: State, effect: Effect): void {
    this.#handler(effect).apply(state, effect);
  }

  livePayload(state: State, effect: Effect, entryIndex: number): readonly LiveRange[] {
    return this.#handler(effect).livePayload?.(state, effect, entryIndex) ?? [];
  }

  bytesOf(state: State, tenant: string, kind: BytesKind): number {
    return this.#data.reduce((sum, data) => sum + (data[kind]?.(state, tenant) ?? 0), 0);
  }

  removeTenant(context: PlanContext, tenant: string, which: 'queueCreators' | 'all'): boolean {
    return this.#features
      .filter(({ createsQueues }) => which === 'all' || createsQueues)
      .every(({ data }) => context.hasRoom() && (data?.removeTenant?.(context, tenant) ?? true));
  }

  countMessages(state: State, queue: QueueState): number {
    return this.#data.reduce((sum, { messages }) => sum + (messages?.count(state, queue) ?? 0), 0);
  }

  removeMessages(context: PlanContext, queue: QueueState, removal: Removal): RemovalStep {
    const steps = this.#data.flatMap((it) => it.messages?.remove(context, queue, removal) ?? []);
    const removed = steps.reduce((sum, step) => sum + step.removed, 0);
    return { removed, isDone: steps.every(({ isDone }) => isDone) };
  }

  keepsPartition(state: State, partition: number): boolean {
    return this.#features.some(({ keepsPartition }) => keepsPartition?.(state, partition) === true);
  }

  partitionRemoved(state: State, partition: number): void {
    for (const { partitionRemoved } of this.#data) partitionRemoved?.(state, partition);
  }

  queueDeleted(state: State, queue: QueueState): void {
    for (const { queueDeleted } of this.#data) queueDeleted?.(state, queue);
  }

  lowestCommit(state: State, queue: QueueState, lane: number): number {
    const commits = this.#features.map(({ lowestCommit }) => lowestCommit?.(state, queue, lane));
    return Math.min(...commits.map((commit) => commit ?? Infinity));
  }

  entryEnded(state: State): void {
    for (const hook of this.#entryEndHooks) hook(state);
  }

  freeze(state: State): readonly FrozenEffects[] {
    return this.#features.map(({ checkpoint }) => checkpoint(state));
  }

  dump(state: State): string[] {
    return this.#features.flatMap(({ dump }) => [...dump(state)]);
  }

  updateDigest(state: State): void {
    for (const digest of this.#digests) {
      const value = digest(state);
      if (value !== 0) state.digest.number(value);
    }
  }

  #handler({ kind }: Effect): EffectHandler<Effect> {
    const handler = this.#handlers.get(String(kind));
    if (handler === undefined) throw new InvariantError(`no feature handles effect ${kind}`);
    return handler;
  }
}

/** Merges tables of handlers. Each handler is only ever called with values of its own kind. */
function byKind<Handler>(
  tables: readonly object[],
  required: readonly string[],
): Map<string, Handler> {
  const handlers = new Map<string, Handler>();
  for (const [kind, handler] of tables.flatMap((table) => Object.entries(table))) {
    assert(!handlers.has(kind), () => `two engine features handle ${kind}`);
    handlers.set(kind, handler as Handler);
  }
  for (const kind of required) {
    assert(handlers.has(kind), () => `no engine feature handles ${kind}: add one to features.ts`);
  }
  return handlers;
}
