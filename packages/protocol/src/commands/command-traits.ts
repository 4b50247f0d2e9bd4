// What the cluster and the HTTP layer must know about each kind of command, in one table. The compiler
// checks that every core command has a row; features bring their own rows (`features.ts`).

import { assert, InvariantError } from '@queen-ts/base';
import { CLUSTER_VERSION_MIN } from '../features/cluster-version/feature.ts';
import { FEATURE_COMMANDS } from '../features/feature-records.ts';
import type { FeatureCommand, FeatureTraits } from '../features/feature-records.ts';
import type { CommandTraits, Priority, Trait } from '../features/feature.ts';
import { bytesOfReports, hasLargeResult } from '../features/jobs/convention.ts';
import { clusterVersionOfOptions } from '../messaging/queues/queue-options.ts';
import type { Command, CommandOf, Outcome, OutcomeOf } from './unions.ts';

type CoreKind = Exclude<Command['kind'], FeatureCommand['kind']>;

/** The kind of a core command's outcome. */
type CoreOutcomeKind<K> = K extends 'purgeDeadLetters' | 'deleteDeadLetters'
  ? 'deletedDeadLetters'
  : Extract<K, Outcome['kind']>;

/** The outcome of a command of kind `K` that was neither refused nor rolled back. */
export type OutcomeFor<K extends Command['kind']> = OutcomeOf<
  K extends CoreKind ? CoreOutcomeKind<K> : Extract<FeatureTraits, { kind: K }>['outcome']['kind']
>;

/** The traits that most core commands share. */
const SETTLE = { priority: 'settle', growsDisk: false } as const;
const STORE = { priority: 'store', growsDisk: false } as const;

/** A command that names one queue, and one whose planner finds its queues in the caller's scope. */
const ONE_QUEUE = { namedQueues: ({ queue }: { readonly queue: string }): string[] => [queue] };
const IN_SCOPE = { namedQueues: (): string[] => [] };

const CORE: { readonly [K in CoreKind]: CommandTraits<CommandOf<K>, OutcomeFor<K>> } = {
  push: {
    ...STORE,
    outcome: { kind: 'push' },
    namedQueues: ({ queues }) => queues,
    growsDisk: true,
    payloadBytes: ({ body }) => body.length,
  },
  pop: {
    outcome: { kind: 'pop' },
    namedQueues: ({ scope }) => (scope.kind === 'labels' ? [] : [scope.queue]),
    priority: 'pop',
    growsDisk: false,
    // The search was cut short before it found anything; the engine resumes it where it stopped.
    nextStep: (command, { isCut }) => (isCut ? command : undefined),
  },
  ack: {
    ...SETTLE,
    ...IN_SCOPE,
    outcome: { kind: 'ack' },
    growsDisk: hasLargeResult,
    payloadBytes: bytesOfReports,
    nextStep: resume,
  },
  transaction: {
    ...STORE,
    outcome: { kind: 'transaction' },
    namedQueues: (command) => partsOf(command).flatMap((part) => namedQueuesOf(part) ?? []),
    growsDisk: (command) => partsOf(command).some(growsDisk),
    clusterVersion: (command) =>
      partsOf(command).reduce(
        (version, part) => Math.max(version, clusterVersionOf(part)),
        CLUSTER_VERSION_MIN,
      ),
    payloadBytes: (command) => partsOf(command).reduce((sum, it) => sum + payloadBytesOf(it), 0),
  },
  extend: {
    ...SETTLE,
    ...IN_SCOPE,
    outcome: { kind: 'extend' },
  },
  release: { ...SETTLE, outcome: { kind: 'release' } },
  configure: {
    ...STORE,
    outcome: { kind: 'configure' },
    namedQueues: ({ queue, options: { deadLetterNoticeQueue }, route }) => [
      queue,
      ...(deadLetterNoticeQueue ? [deadLetterNoticeQueue] : []),
      ...(route?.from ?? []).map((source) => source.queue),
    ],
    clusterVersion: ({ options }) => clusterVersionOfOptions(options),
  },
  deleteQueue: { ...SETTLE, ...ONE_QUEUE, outcome: { kind: 'deleteQueue' }, nextStep: resume },
  seek: {
    ...STORE,
    ...ONE_QUEUE,
    outcome: { kind: 'seek' },
    mayBeLong: true,
    nextStep: (command, outcome) =>
      resume(
        { ...command, countedBefore: outcome.partitionsUpdated, endedBefore: outcome.ended },
        outcome,
      ),
  },
  deleteGroup: {
    ...SETTLE,
    ...ONE_QUEUE,
    outcome: { kind: 'deleteGroup' },
    mayBeLong: true,
    nextStep: (command, outcome) =>
      resume({ ...command, countedBefore: outcome.cursorsDeleted }, outcome),
  },
  subscribe: {
    ...STORE,
    ...IN_SCOPE,
    outcome: { kind: 'subscribe' },
    mayBeLong: true,
    nextStep: resume,
  },
  replayDeadLetter: {
    ...STORE,
    outcome: { kind: 'replayDeadLetter' },
    namedQueues: ({ queue }) => (queue === undefined ? [] : [queue]),
    growsDisk: true,
    payloadBytes: ({ payload }) => payload?.length ?? 0,
  },
  purgeDeadLetters: {
    ...SETTLE,
    ...ONE_QUEUE,
    outcome: { kind: 'deletedDeadLetters' },
    mayBeLong: true,
    nextStep: (command, outcome) => resume({ ...command, countedBefore: outcome.deleted }, outcome),
  },
  deleteDeadLetters: {
    ...SETTLE,
    ...IN_SCOPE,
    outcome: { kind: 'deletedDeadLetters' },
    mayBeLong: true,
    nextStep: (command, outcome) => resume({ ...command, countedBefore: outcome.deleted }, outcome),
  },
  maintenance: { ...SETTLE, outcome: { kind: 'maintenance' } },
  declareEphemeral: { ...STORE, ...ONE_QUEUE, outcome: { kind: 'declareEphemeral' } },
  settle: {
    ...SETTLE,
    ...IN_SCOPE,
    outcome: { kind: 'settle' },
    growsDisk: hasLargeResult,
    payloadBytes: bytesOfReports,
    nextStep: resume,
  },
  renew: { ...SETTLE, ...IN_SCOPE, outcome: { kind: 'renew' }, nextStep: resume },
  setMode: {
    ...STORE,
    ...ONE_QUEUE,
    outcome: { kind: 'setMode' },
    mayBeLong: ({ inFlight }) => inFlight === 'force',
    nextStep: resume,
  },
  rotateReceiptKey: { ...STORE, outcome: { kind: 'rotateReceiptKey' } },
  reclaim: {
    ...SETTLE,
    ...ONE_QUEUE,
    outcome: { kind: 'reclaim' },
    mayBeLong: true,
    nextStep: (command, outcome) =>
      resume({ ...command, countedBefore: outcome.released }, outcome),
  },
};

const TRAITS = new Map<string, unknown>(Object.entries(CORE));
for (const traits of FEATURE_COMMANDS) {
  assert(!TRAITS.has(traits.kind), () => `command ${traits.kind} is declared twice`);
  TRAITS.set(traits.kind, traits);
}

/** Every kind of command. */
export function commandKinds(): string[] {
  return [...TRAITS.keys()];
}

/** The priority at which a command waits to be planned. */
export function priorityOf(kind: Command['kind']): Priority {
  return traitsOf(kind).priority;
}

/** The kind of a command's outcome, unless it is refused or rolled back. */
export function outcomeKindOf(kind: Command['kind']): Outcome['kind'] {
  return traitsOf(kind).outcome.kind;
}

/** Whether a command stores users' data, and so is refused while a disk is full. */
export function growsDisk(command: Command): boolean {
  return valueOf(traitsOf(command.kind).growsDisk, command);
}

/** The lowest cluster version at which a command may be planned. */
export function clusterVersionOf(command: Command): number {
  return valueOf(traitsOf(command.kind).clusterVersion ?? CLUSTER_VERSION_MIN, command);
}

/** The queues that a command names; undefined when it is cluster-wide. */
export function namedQueuesOf(command: Command): readonly string[] | undefined {
  return traitsOf(command.kind).namedQueues?.(command);
}

/** Whether a command's planner checks the grants of a key or client token. */
export function checksOwnGrants(command: Command): boolean {
  return traitsOf(command.kind).checksOwnGrants === true;
}

/** Bytes of users' data that a command holds. */
export function payloadBytesOf(command: Command): number {
  return valueOf(traitsOf(command.kind).payloadBytes ?? 0, command);
}

/** Whether a command counts against the limit of multi-step commands. */
export function mayBeLong(command: Command): boolean {
  return valueOf(traitsOf(command.kind).mayBeLong ?? false, command);
}

/** The step after the one with this outcome; undefined when the command is complete or was refused. */
export function nextStep(command: Command, outcome: Outcome): Command | undefined {
  const traits = traitsOf(command.kind);
  if (traits.nextStep === undefined || outcome.kind !== traits.outcome.kind) return undefined;
  return traits.nextStep(command, outcome);
}

/** The parts of a transaction, from which its traits follow. */
function partsOf({
  push,
  acks,
  settles = [],
  riders = [],
}: CommandOf<'transaction'>): readonly Command[] {
  return [...(push ? [push] : []), ...(riders as readonly FeatureCommand[]), ...acks, ...settles];
}

function traitsOf(kind: Command['kind']): CommandTraits<Command, Outcome> {
  const traits = TRAITS.get(kind);
  if (traits === undefined) throw new InvariantError(`unknown command ${kind}`);
  // A row is only called with commands of its own kind.
  return traits as CommandTraits<Command, Outcome>;
}

function valueOf<T extends boolean | number>(trait: Trait<Command, T>, command: Command): T {
  return typeof trait === 'function' ? trait(command) : trait;
}

/** The command again, starting where the last step stopped. */
function resume<C extends { readonly from?: unknown }>(
  command: C,
  { next }: { readonly next?: C['from'] | undefined },
): C | undefined {
  return next === undefined ? undefined : { ...command, from: next };
}
