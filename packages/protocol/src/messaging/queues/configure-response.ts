// The response of `/configure` (wire contract §6.2), and the options object that queue listings
// show as well.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import type { ConfigureOutcome } from '../../commands/outcomes.ts';
import { offValueOf, QUEUE_OPTIONS } from './option-table.ts';
import { PRESETS } from './presets.ts';
import type { PresetName } from './presets.ts';
import type { QueueOptionName, QueueOptions } from './queue-options.ts';

/** Options as clients see them: without the labels, and `maxSize` under its older name as well. */
export type ShownQueueOptions = Omit<QueueOptions, 'namespace' | 'task'> & {
  readonly maxQueueSize: number;
};

/** Returns the `options` object of a response; written back to `/configure` it changes nothing. */
export function showQueueOptions(options: QueueOptions): ShownQueueOptions {
  const { namespace: _namespace, task: _task, ...shown } = options;
  return {
    ...shown,
    ...(options.preset && turnedOff(options, options.preset)),
    maxQueueSize: options.maxSize,
  };
}

/** What a preset turns on is shown also while it is off, because its absence would mean the preset's value. */
function turnedOff(options: QueueOptions, preset: PresetName): object {
  const names = Object.keys(PRESETS[preset]) as QueueOptionName[];
  return Object.fromEntries(
    names.map((name) => [name, options[name] ?? offValueOf(QUEUE_OPTIONS[name])]),
  );
}

/** Returns the body of the response. */
export function renderConfigure(
  { queue, queueId, options }: ConfigureOutcome,
  warning?: string,
  route?: { readonly catchingUp: boolean },
): Uint8Array {
  return encodeUtf8(
    JSON.stringify({
      configured: true,
      queueId: formatUuid(queueId),
      partitionId: null,
      queue,
      namespace: options.namespace,
      task: options.task,
      storage: 'segments',
      options: showQueueOptions(options),
      warning,
      catchingUp: route?.catchingUp,
      route,
    }),
  );
}
