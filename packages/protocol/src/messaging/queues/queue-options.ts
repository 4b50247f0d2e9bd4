// The options of one queue (wire contract §6.1): their type and defaults, which follow from the table of options,
// and how a change applies to them.

import { versionOfCapability } from '../../features/cluster-version/capabilities.ts';
import { CLUSTER_VERSION_MIN } from '../../features/cluster-version/feature.ts';
import { QUEUE_OPTIONS } from './option-table.ts';
import type { QueueOptionDescriptor } from './option-table.ts';
import { PRESETS } from './presets.ts';
import type { PresetName } from './presets.ts';

type Table = typeof QUEUE_OPTIONS;

export type QueueOptionName = keyof Table;

type OptInName = {
  [K in QueueOptionName]: Table[K] extends { since: string } ? K : never;
}[QueueOptionName];

type ValueOf<Row> = Row extends { values: readonly (infer Choice)[] }
  ? Choice
  : Row extends { type: 'integer' }
    ? number
    : Row extends { type: 'integers' }
      ? readonly number[]
      : Row extends { type: 'boolean' }
        ? boolean
        : string;

type Values = { readonly [K in QueueOptionName]: ValueOf<Table[K]> };

/** All options of a queue, labels included. Integers are i32. An opt-in option is absent while it is off. */
export interface QueueOptions extends Omit<Values, OptInName>, Partial<Pick<Values, OptInName>> {}

/** A change: an absent key is kept (merge) or reset (replace), null means that option's default. */
export type QueueOptionsPatch = {
  readonly [K in QueueOptionName]?: QueueOptions[K] | null;
};

/** The rows of the table with their names, in storage and digest order. */
export const QUEUE_OPTION_LIST = Object.entries(QUEUE_OPTIONS).map(([name, row]) => ({
  name,
  ...row,
})) as readonly (QueueOptionDescriptor & { readonly name: QueueOptionName })[];

/** Option names in storage and digest order. */
export const QUEUE_OPTION_NAMES: readonly QueueOptionName[] = QUEUE_OPTION_LIST.map(
  ({ name }) => name,
);

/** Defaults of a queue created by `/configure`. */
export const CONFIGURED_QUEUE_DEFAULTS = Object.fromEntries(
  QUEUE_OPTION_LIST.flatMap((row) => (row.since === undefined ? [[row.name, row.default]] : [])),
) as unknown as QueueOptions;

/** The `since` of the last opt-in option that the options, or a change of them, turn on. */
export function newestOptionsOf(options: QueueOptionsPatch): QueueOptionDescriptor['since'] {
  return QUEUE_OPTION_LIST.findLast(({ name, since }) => since && isOn(options[name]))?.since;
}

/** The cluster version that the options, or a change of them, need. */
export function clusterVersionOfOptions(options: QueueOptionsPatch): number {
  const since = newestOptionsOf(options);
  return since === undefined ? CLUSTER_VERSION_MIN : versionOfCapability(since);
}

/** The defaults of a configured queue that has this preset. */
export function defaultsOf(preset: PresetName | undefined): QueueOptions {
  return preset === undefined
    ? CONFIGURED_QUEUE_DEFAULTS
    : { ...CONFIGURED_QUEUE_DEFAULTS, ...PRESETS[preset] };
}

/**
 * Applies a change. Absent keys keep the value of `base`; null is the default of the preset, or else of `/configure`.
 * When the preset changes, options that are at their old default get the new one. An opt-in option that is
 * false, 0 or empty is left out.
 */
export function patchQueueOptions(base: QueueOptions, patch: QueueOptionsPatch): QueueOptions {
  const values: Partial<Record<QueueOptionName, unknown>> = {};
  const preset = patch.preset === undefined ? base.preset : (patch.preset ?? undefined);
  const defaults = defaultsOf(preset);
  const kept = preset === base.preset ? base : withDefaults(base, defaults);
  for (const name of QUEUE_OPTION_NAMES) {
    const value = patch[name] === undefined ? kept[name] : (patch[name] ?? defaults[name]);
    if (CONFIGURED_QUEUE_DEFAULTS[name] !== undefined || isOn(value)) values[name] = value;
  }
  return { ...CONFIGURED_QUEUE_DEFAULTS, ...values } as QueueOptions;
}

function withDefaults(base: QueueOptions, defaults: QueueOptions): QueueOptions {
  const old = defaultsOf(base.preset);
  const values: Partial<Record<QueueOptionName, unknown>> = {};
  for (const name of QUEUE_OPTION_NAMES) {
    values[name] = String(base[name]) === String(old[name]) ? defaults[name] : base[name];
  }
  // A preset must not switch the queue's own `retentionSeconds` on or off.
  if (base.retentionSeconds > 0) values.retentionEnabled = base.retentionEnabled;
  return values as QueueOptions;
}

function isOn(value: unknown): boolean {
  if (Array.isArray(value) || typeof value === 'string') return value.length > 0;
  return value === true || (typeof value === 'number' && value > 0);
}

/** Lease time of a queue created by a push or a pop, in seconds (wire contract §6.3). */
const IMPLICIT_LEASE_TIME_SECONDS = 60;

/** Options of a queue created by a push or a pop: labels come from the dotted name (wire contract §14). */
export function implicitQueueOptions(queue: string): QueueOptions {
  const firstDot = queue.indexOf('.');
  const namespace = firstDot < 0 ? queue : queue.slice(0, firstDot);
  const rest = firstDot < 0 ? '' : queue.slice(firstDot + 1);
  const secondDot = rest.indexOf('.');
  const task = secondDot < 0 ? rest : rest.slice(0, secondDot);
  return {
    ...CONFIGURED_QUEUE_DEFAULTS,
    leaseTime: IMPLICIT_LEASE_TIME_SECONDS,
    namespace,
    task,
  };
}
