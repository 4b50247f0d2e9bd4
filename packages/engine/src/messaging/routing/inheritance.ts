// The options that a reader takes from its sources.

import { EFFECT, patchQueueOptions, QUEUE_OPTION_NAMES, tenantField } from '@queen-ts/protocol';
import type { QueueOptions } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { currentRules } from '../../state/routing/routes.ts';

/** A reading queue keeps messages as long as any of its sources would, and never deduplicates. */
export function inheritedOptions(
  reader: QueueState | undefined,
  {
    wanted,
    awaited,
  }: {
    readonly wanted: readonly { readonly source: QueueState }[];
    readonly awaited: readonly unknown[];
  },
): Partial<QueueOptions> {
  if (wanted.length === 0) return {};
  const all = wanted.map(({ source }) => source.options);
  // The reader may have the only copies from a deleted source, so its own options stand for those of that source.
  if (awaited.length > 0) all.push(reader!.options);
  return inheritedFrom(all);
}

/** What a reader takes from sources with these options. */
export function inheritedFrom(all: readonly QueueOptions[]): Partial<QueueOptions> {
  const longest = (secondsOf: (options: QueueOptions) => number): number =>
    all.some((it) => secondsOf(it) <= 0) ? 0 : Math.max(...all.map(secondsOf));
  return {
    retentionEnabled: all.every((it) => it.retentionEnabled),
    retentionSeconds: longest((it) => it.retentionSeconds),
    completedRetentionSeconds: longest((it) => it.completedRetentionSeconds),
    maxWaitTimeSeconds: longest((it) => it.maxWaitTimeSeconds),
    retentionSinkHold: all.find((it) => it.retentionSinkHold !== '')?.retentionSinkHold ?? '',
    retentionSinkHoldMaxSeconds: longest((it) => it.retentionSinkHoldMaxSeconds),
    encryptionEnabled: all.some((it) => it.encryptionEnabled),
    dedupWindowSeconds: 0,
  };
}

/** The options of a filtered group's hidden queue. It has no labels, and is no topic. */
export function hiddenOptions({ options }: QueueState): QueueOptions {
  const own = {
    namespace: '',
    task: '',
    dedupWindowSeconds: 0,
    kafkaPartitions: 0,
    kafkaCleanup: false,
  };
  return patchQueueOptions(options, own);
}

export function areEqualOptions(a: QueueOptions, b: QueueOptions): boolean {
  return QUEUE_OPTION_NAMES.every((name) => String(a[name]) === String(b[name]));
}

/** Passes a change of a queue's options on to its readers, and to theirs. */
export function updateReaders(context: PlanContext, source: QueueState): void {
  const { readers = [], retired = [] } = source.routing ?? {};
  for (const queue of [...readers.map((it) => it.queue), ...retired]) updateReader(context, queue);
}

/** Gives a reader the options of its sources. */
export function updateReader(
  context: PlanContext,
  queue: QueueState,
  keepsEncryption = context.limits.forbidsEncryptionOff,
): void {
  const route = queue.routing!.route!;
  // An encrypted source may have been deleted, or created again without encryption.
  const staysEncrypted = keepsEncryption && queue.options.encryptionEnabled;
  const options = queue.isHidden
    ? hiddenOptions(queue.base)
    : {
        ...queue.options,
        ...inheritedOptions(queue, { wanted: currentRules(route), awaited: route.awaited }),
        ...(staysEncrypted && { encryptionEnabled: true }),
      };
  if (areEqualOptions(queue.options, options)) return;
  const { number, key: name, id, createdUs, tenant } = queue;
  context.emit({
    kind: EFFECT.QUEUE_PUT,
    queue: number,
    ...tenantField(tenant),
    name,
    id,
    createdUs,
    options,
  });
  updateReaders(context, queue);
}
