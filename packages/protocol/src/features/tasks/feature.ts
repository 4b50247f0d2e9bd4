// The definitions of tasks: their command and their rows (docs/internals/format/entry.md).

import type { Id128 } from '../../commands/ids.ts';
import {
  CONFIGURED_QUEUE_DEFAULTS,
  patchQueueOptions,
} from '../../messaging/queues/queue-options.ts';
import type { QueueOptions, QueueOptionsPatch } from '../../messaging/queues/queue-options.ts';
import { field } from '../../records/field.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import { storedRecord } from '../../records/stored-record.ts';
import { versionOfCapability } from '../cluster-version/capabilities.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** The queue options that a task has for itself, in the order in which they are stored. */
export const TASK_OPTION_NAMES = [
  'retryLimit',
  'backoffMs',
  'backoffJitterPercent',
  'jobDeadlineSeconds',
  'jobKeepSeconds',
  'durableSteps',
] as const;

export type TaskOptions = Pick<QueueOptions, (typeof TASK_OPTION_NAMES)[number]>;

/** What the broker knows of a task. */
export interface TaskDefinition {
  readonly ordered: boolean;
  readonly debounce?:
    { readonly waitMs: number; readonly atMostMs?: number | undefined } | undefined;
  /** Whether its workers store what a schema has made of the result. */
  readonly checksResults: boolean;
  readonly options: TaskOptions;
}

/** A task's options among these. What they leave out is off, or else as in the preset `jobs`. */
export function taskOptionsOf(given: QueueOptionsPatch): TaskOptions {
  const all = patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, { ...given, preset: 'jobs' });
  const names = TASK_OPTION_NAMES.filter((name) => all[name] !== undefined);
  return Object.fromEntries(names.map((name) => [name, all[name]])) as TaskOptions;
}

/** Stores the definition of a task, and creates its queue and its group. */
export interface SetTaskCommand {
  readonly kind: 'setTask';
  readonly queue: string;
  readonly definition: TaskDefinition;
  /** Only a worker that starts replaces a definition. A submitter's counts until a worker has stored one. */
  readonly by: 'startingWorker' | 'runningWorker' | 'submitter';
  /** For a queue that is missing, and for the first receipt key. */
  readonly queueId: Id128;
  readonly secret: Uint8Array;
}

const SET_OUTCOME = storedRecord('setTask', {
  queueId: field.id,
  leaseTime: field.int,
  isSettled: field.boolean,
  problem: field.optional(field.text),
});

const SET: FeatureCommandTraits<SetTaskCommand, RecordOf<typeof SET_OUTCOME>> = {
  kind: 'setTask',
  outcome: SET_OUTCOME,
  // A worker must be able to start while a backlog fills the node.
  priority: 'settle',
  growsDisk: false,
  clusterVersion: versionOfCapability('taskDefinitions'),
  checksOwnGrants: true,
  namedQueues: ({ queue }) => [queue],
};

/** The feature, as `features.ts` lists it. An effect without a value removes its row. */
export const TASKS = {
  commands: [SET],
  effects: [
    storedRecord('taskSet', {
      key: field.bytes,
      value: field.optional(field.bytes),
      dueUs: field.optional(field.uint),
    }),
    storedRecord('taskRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
