// Creates a queue or changes its options (wire contract §6). Types were checked at the edge; here
// values are merged and clamped.

import {
  CONFIGURED_QUEUE_DEFAULTS,
  EFFECT,
  patchQueueOptions,
  tenantField,
} from '@queen-ts/protocol';
import type { ConfigureCommand, ConfigureOutcome, QueueOptions, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { chargeWork } from '../../state/work.ts';
import { refuseNoticeQueue } from '../dead-letters/notices.ts';
import { endTopic, refuseTopicEnd } from '../lanes/end-topic.ts';
import { refuseNewQueue, withDefaultPreset } from './create.ts';
import { refuseLaneCount } from './lane-count.ts';
import { QueueGraph } from '../routing/cycles.ts';
import { areEqualOptions, inheritedOptions, updateReaders } from '../routing/inheritance.ts';
import { namedSources } from '../../state/routing/routes.ts';
import { decideSources } from '../routing/reading-queues.ts';
import { putRoute } from '../routing/rules.ts';
import type { Reading } from '../routing/rules.ts';

const MIN_POP_WAIT_TIME_MS_MAX = 60_000;

const TASK_READS: Refused = {
  kind: 'refused',
  code: 'reading_queue',
  message:
    'the queue of a task cannot read others, because it would share their jobs and steps: remove from or durableSteps',
};

/** Plans a configuration. A change that changes nothing has no effect. */
export function planConfigure(
  context: PlanContext,
  command: ConfigureCommand,
): ConfigureOutcome | Refused {
  const target = command.options.deadLetterNoticeQueue;
  const refusal =
    refuseNewQueue(context, command.queue) ??
    (target ? refuseNoticeQueue(context, command.queue, target) : undefined);
  if (refusal !== undefined) return refusal;
  const { state } = context;
  const known = context.scope.queueNamed(command.queue);
  const reading = decideSources(context, known, command);
  if ('kind' in reading) return reading;
  const inherited = inheritedOptions(known, reading);
  const base =
    command.mode === 'merge'
      ? (known?.options ?? withDefaultPreset(context, CONFIGURED_QUEUE_DEFAULTS))
      : CONFIGURED_QUEUE_DEFAULTS;
  const changes = { ...restoredWindow(known, reading), ...command.options, ...inherited };
  const endsEncryption = turnsEncryptionOff(known?.options, { ...command, options: changes });
  if (endsEncryption && context.limits.forbidsEncryptionOff)
    return encryptionMustStay(command.queue);
  const laneCount = known?.laneCount ?? 0;
  // Only an explicit 0 ends a topic, so a replacement that omits the number of lanes keeps it.
  const { kafkaPartitions = laneCount } = command.options;
  const ended = laneCount > 0 && kafkaPartitions === 0 ? known : undefined;
  // It also keeps `kafkaCleanup`, which the Kafka port has set and not the caller.
  const { kafkaCleanup = !ended && known?.options.kafkaCleanup === true } = command.options;
  const options = clamp(
    patchQueueOptions(base, {
      ...changes,
      kafkaPartitions,
      kafkaCleanup,
    }),
  );
  const problem = ended
    ? refuseTopicEnd(context, ended)
    : refuseLaneCount(command.queue, laneCount, kafkaPartitions ?? 0);
  if (problem !== undefined) return problem;
  if (options.durableSteps && reading.wanted.length + reading.awaited.length > 0) return TASK_READS;
  const cycle = refuseCycle(context, command.queue, reading, options);
  if (cycle !== undefined) return cycle;
  if (ended) endTopic(context, ended);
  const id = known?.id ?? command.queueId;
  if (known === undefined || !areEqualOptions(known.options, options)) {
    context.emit({
      kind: EFFECT.QUEUE_PUT,
      queue: known?.number ?? state.nextQueue,
      ...tenantField(context.scope.tenant),
      name: command.queue,
      id,
      createdUs: known?.createdUs ?? state.nowUs,
      options,
    });
  }
  const queue = context.scope.queueNamed(command.queue)!;
  if (command.route)
    putRoute(context, queue, reading, { sinceUs: command.route.start === 'all' ? 0 : undefined });
  updateReaders(context, queue);
  return {
    kind: 'configure',
    queue: command.queue,
    queueId: id,
    options,
    ...(endsEncryption && { endsEncryption }),
  };
}

/** A reader does not deduplicate, so a queue that stops reading gets the default window back. */
function restoredWindow(
  known: QueueState | undefined,
  { wanted, awaited }: Required<Reading>,
): ConfigureCommand['options'] {
  const stops =
    wanted.length + awaited.length === 0 && namedSources(known?.routing?.route).length > 0;
  return stops ? { dedupWindowSeconds: null } : {};
}

function refuseCycle(
  { state, scope }: PlanContext,
  queue: string,
  { wanted, awaited }: Required<Reading>,
  options: QueueOptions,
): Refused | undefined {
  const graph = new QueueGraph(state, scope.tenant);
  const sources = [...wanted.map(({ source: { name }, where }) => ({ name, where })), ...awaited];
  const refusal = graph.connect(queue, { sources, noticeQueue: options.deadLetterNoticeQueue });
  chargeWork(state, graph.work);
  return refusal;
}

/** Whether a command would end the encryption of a queue that has these options. */
export function turnsEncryptionOff(
  before: QueueOptions | undefined,
  { mode, options }: ConfigureCommand,
): boolean {
  if (before?.encryptionEnabled !== true) return false;
  return !patchQueueOptions(mode === 'merge' ? before : CONFIGURED_QUEUE_DEFAULTS, options)
    .encryptionEnabled;
}

/** The refusal of such a command. */
export function encryptionMustStay(queue: string): Refused {
  const message = `the request would turn encryption off for queue ${JSON.stringify(queue)}, which QUEEN_ENCRYPTION_FORBID_OFF forbids: send encryptionEnabled: true`;
  return { kind: 'refused', code: 'bad_request', message };
}

function clamp(options: QueueOptions): QueueOptions {
  const { dedupWindowSeconds, minPopWaitTime } = options;
  return {
    ...options,
    dedupWindowSeconds: Math.max(0, dedupWindowSeconds),
    minPopWaitTime: Math.min(Math.max(0, minPopWaitTime), MIN_POP_WAIT_TIME_MS_MAX),
  };
}
