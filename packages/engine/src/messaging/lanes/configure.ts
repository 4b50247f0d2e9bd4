// Creates and changes topics for the Kafka port. The options go the way of `/configure`, and Kafka's other configs
// are stored beside the queue, in the same entry.

import {
  hasDeletePolicy,
  implicitQueueOptions,
  retentionOptionsOf,
  TOPIC_LIMITS,
} from '@queen-ts/protocol';
import type { CommandOf, EffectOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { namedBytes } from '../../state/tenancy/object-bytes.ts';
import { planConfigure } from '../queues/configure.ts';
import { refuseNewQueue } from '../queues/create.ts';
import { refuseLaneCount } from '../queues/lane-count.ts';
import { configBytesOf } from './apply.ts';

type Command = CommandOf<'configureTopic'>;
type Outcome = OutcomeFor<'configureTopic'>;
type Configs = ReadonlyMap<string, string>;

/** Plans a creation or a change. One that changes nothing has no effect. */
export function planConfigureTopic(context: PlanContext, command: Command): Outcome | Refused {
  const { queue: name } = command;
  const known = context.scope.queueNamed(name);
  const queueId = known?.id ?? command.queueId;
  const laneCount = known?.laneCount ?? 0;
  const result = conflictOf(command, laneCount) ?? 'done';
  if (result !== 'done') return { kind: 'configureTopic', result, queueId, partitions: laneCount };
  const partitions = command.options.kafkaPartitions ?? laneCount;
  const before = known?.topicConfigs ?? new Map<string, string>();
  const configs = patched(before, command);
  const refusal =
    (partitions > 0 ? undefined : badRequest('a topic needs at least 1 partition')) ??
    refuseLaneCount(name, laneCount, partitions) ??
    refuseNewQueue(context, name) ??
    refuseConfigs(context, { name, known, configs });
  if (refusal !== undefined) return refusal;
  const outcome = { kind: 'configureTopic', result, queueId, partitions } as const;
  if (command.isDryRun) return outcome;
  const options = optionsUnderPolicy(command, known, configs);
  const configured = planConfigure(context, {
    kind: 'configure',
    queue: name,
    queueId,
    mode: 'merge',
    options: { ...(known ? keptOff(known, options) : newOptions(name)), ...options },
  });
  if (configured.kind === 'refused') return configured;
  const isSame =
    configs.size === before.size && [...configs].every(([key, value]) => before.get(key) === value);
  if (!isSame) context.emit(configsEffect(context.scope.queueNamed(name)!.number, configs));
  return outcome;
}

/** The effect that gives a queue these configs. */
export function configsEffect(queue: number, configs: Configs): EffectOf<'topicConfigsSet'> {
  const list = [...configs].map(([name, value]) => ({ name, value }));
  return { kind: 'topicConfigsSet', queue, configs: list };
}

/** As in Kafka, `retention.ms` applies only while the cleanup policy has `delete`. */
function optionsUnderPolicy(
  { options, replacesConfigs }: Command,
  known: QueueState | undefined,
  configs: Configs,
): Command['options'] {
  const { retentionEnabled: _enabled, retentionSeconds, ...others } = options;
  // The HTTP route that replaces the configs changes no option.
  if (replacesConfigs && retentionSeconds === undefined) return options;
  const before: Configs = known?.topicConfigs ?? new Map();
  const [msBefore, ms] = [before.get('retention.ms'), configs.get('retention.ms')];
  if (hasDeletePolicy(configs)) {
    const startsToApply = !hasDeletePolicy(before) && ms !== undefined;
    return startsToApply ? { ...options, ...retentionOptionsOf(ms) } : options;
  }
  // A retention that differs from `retention.ms` was asked for as a queue option, and stays.
  const wasApplied =
    (hasDeletePolicy(before) || ms !== msBefore) &&
    known?.options.retentionSeconds === retentionOptionsOf(msBefore).retentionSeconds;
  return wasApplied ? { ...others, retentionSeconds: 0 } : others;
}

/** Only a queue that begins as a topic gets Kafka's rules unasked. They take the place of a default preset. */
function newOptions(name: string): Command['options'] {
  return {
    ...implicitQueueOptions(name),
    preset: null,
    kafkaCleanup: true,
  };
}

/**
 * `retention.ms` needs `retentionEnabled`, which would also turn on a rule for completed messages that is off.
 * And Kafka's protocol has no way to confirm that `kafkaCleanup` may delete what a queue already holds.
 */
function keptOff(known: QueueState, options: Command['options']): Command['options'] {
  const isTurnedOn = options.retentionEnabled === true && !known.options.retentionEnabled;
  const hasOlderMessages = known.laneCount === 0 && known.partitions.count > 0;
  return {
    ...(isTurnedOn && { completedRetentionSeconds: 0 }),
    ...(hasOlderMessages && { kafkaCleanup: false }),
  };
}

function conflictOf({ action, options }: Command, lanes: number): Outcome['result'] | undefined {
  if (action === 'create') return lanes > 0 ? 'exists' : undefined;
  if (lanes === 0) return 'unknown';
  return (options.kafkaPartitions ?? Infinity) <= lanes ? 'notMorePartitions' : undefined;
}

function patched(before: Configs, command: Command): Configs {
  const configs = new Map(command.replacesConfigs ? [] : before);
  for (const [name, value] of command.configs) {
    if (value === null) configs.delete(name);
    else configs.set(name, value);
  }
  return configs;
}

function refuseConfigs(
  context: PlanContext,
  topic: {
    readonly name: string;
    readonly known: QueueState | undefined;
    readonly configs: Configs;
  },
): Refused | undefined {
  const { name, known, configs } = topic;
  const { configsMax, configBytesMax } = TOPIC_LIMITS;
  const bytes = configBytesOf(configs);
  if (configs.size > configsMax || bytes > configBytesMax) {
    return badRequest(
      `the topic would have ${configs.size} configs of ${bytes} bytes, and at most ${configsMax} ` +
        `of ${configBytesMax} bytes are allowed: remove some`,
    );
  }
  const counted = known ? configBytesOf(known.topicConfigs) : -namedBytes('QUEUE', name);
  return context.quotas.refuseGrowth(context, bytes - counted);
}

function badRequest(message: string): Refused {
  return { kind: 'refused', code: 'bad_request', message };
}
