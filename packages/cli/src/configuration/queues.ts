// The options, labels and Kafka configs of a queue in a configuration file.

import type { Queen, QueueConfig } from '@queen-ts/client';
import { retriesFor } from '@queen-ts/client/internal';
import { findQueue } from '../commands/lookups.ts';
import { lineError } from '../input/lines.ts';
import { changedOptions, describeChanges, ineffectiveOptions } from '../input/queue-options.ts';
import { changesOf, checkValues } from './changes.ts';
import type { Plan } from './changes.ts';
import type { Manifest, QueueManifest } from './manifest.ts';
import { routeChanges, routeOptions, withoutInherited } from './routes.ts';

const RETENTION_SECONDS_MAX = 2 ** 31 - 1;

/** The plan has all options, so `create()` must not add its own. */
const PLAIN: QueueConfig = { backoffMs: null, maxExpiries: null };

/** Compares a queue with the file. */
export async function planQueue(
  queen: Queen,
  manifest: Manifest & QueueManifest,
  force: boolean,
): Promise<Plan> {
  const { name, namespace = '', task = '', source, line } = manifest;
  const before = await findQueue(queen, name);
  const { options: stored = {}, kafkaConfigs: oldConfigs = {} } = before ?? {};
  const { reads } = manifest;
  // The file need not state what a reading queue inherits.
  const old: QueueConfig = reads ? withoutInherited(stored, manifest.options) : stored;
  const ofRoute = await routeChanges(queen, before?.route, reads);
  const route = ofRoute.length > 0 ? routeOptions(reads) : {};
  const retries = defaultRetries(manifest, before && old);
  const options = { ...keptOptions(manifest, old), ...retries, ...manifest.options };
  const isTopic = Boolean(options.kafkaPartitions);
  const configs = manifest.kafkaConfigs ?? (isTopic ? oldConfigs : {});
  if (!isTopic && Object.keys(configs).length > 0)
    throw lineError(source, line, 'kafkaConfigs needs the option kafkaPartitions');
  const labels = { namespace, task };
  const ofOptions = [
    ...ofRoute,
    ...describeChanges(old, options),
    ...changesOf({ namespace: before?.namespace ?? '', task: before?.task ?? '' }, labels),
  ];
  const ofConfigs = changesOf(oldConfigs, configs).map((it) => `kafkaConfigs.${it}`);
  const setsConfigs = isTopic && ofConfigs.length > 0;
  // Only the differences are sent, so an option that a program has set since the comparison stays.
  const configure = (from: QueueConfig | undefined, to: QueueConfig): Promise<unknown> =>
    queen
      .queue(name)
      .config({ ...(!from && PLAIN), ...changedOptions(from ?? {}, to), ...labels, ...route })
      .create({ mode: from ? 'merge' : 'replace', force });
  const execute = async (): Promise<unknown> => {
    if (!setsConfigs) return configure(before && old, options);
    if (ofOptions.length === 0) return queen.admin.setKafkaConfigs(name, configs);
    const interim = withoutRemoval(old, options);
    await configure(before && old, interim);
    await queen.admin.setKafkaConfigs(name, configs);
    return configure(interim, options);
  };
  const check = async (): Promise<void> => {
    await checkValues(queen, {
      configure: {
        queue: name,
        mode: 'replace',
        options: { ...options, ...labels, ...route },
        ...(force && { force }),
      },
      ...(setsConfigs && { kafkaConfigs: { configs } }),
    });
  };
  const remarks = ineffectiveSettings(
    manifest,
    reads ? { retentionEnabled: true, ...options } : options,
  ).map((it) => `Queue ${name}: ${it}`);
  const changes = [...ofOptions, ...ofConfigs];
  const routing = {
    connections: connectionsOf(manifest, old, options),
    wasConnected: Boolean(before?.route ?? old.deadLetterNoticeQueue),
  };
  return { isNew: before === undefined, changes, remarks, ...routing, check, execute };
}

function connectionsOf(
  { name, reads }: QueueManifest,
  old: QueueConfig,
  options: QueueConfig,
): Plan['connections'] {
  return {
    queue: name,
    from: reads?.from,
    partitionBy: reads?.partitionBy,
    deadLetterNoticeQueue: options.deadLetterNoticeQueue || undefined,
    options: { ...changedOptions(old, options) },
  };
}

/** A sentence for each setting of a queue that has no effect. */
function ineffectiveSettings({ options, kafkaConfigs }: QueueManifest, all: QueueConfig): string[] {
  const remarks = ineffectiveOptions(options, all);
  const ms = kafkaConfigs?.['retention.ms'];
  if (ms === undefined || kafkaConfigs?.['cleanup.policy'] === 'compact') return remarks;
  const rounded = Math.max(1, Math.ceil(Number(ms) / 1000));
  const seconds = Number(ms) < 0 || rounded > RETENTION_SECONDS_MAX ? 0 : rounded;
  if (seconds === (options.retentionEnabled ? (options.retentionSeconds ?? 0) : 0)) return remarks;
  const needs = `${seconds > 0 ? 'retentionEnabled=true and ' : ''}retentionSeconds=${seconds}`;
  return [...remarks, `retention.ms has no effect without ${needs}.`];
}

/** The retries that `create()` gives, where the file names none. An existing queue that has none is left so. */
function defaultRetries({ options }: QueueManifest, old: QueueConfig | undefined): QueueConfig {
  const { maxExpiries, ...waits } = retriesFor(options);
  const takesAll = old === undefined || Boolean(old.preset);
  return {
    ...((takesAll || Boolean(old.backoffMs?.length)) && waits),
    ...((takesAll || Boolean(old.maxExpiries)) && { maxExpiries }),
  };
}

/** Encryption, and what Kafka clients have set, stay unless the file names it. */
function keptOptions({ options }: QueueManifest, old: QueueConfig): QueueConfig {
  const { encryptionEnabled, kafkaPartitions, kafkaCleanup } = old;
  return {
    encryptionEnabled,
    ...(options.kafkaPartitions !== 0 && { kafkaPartitions, kafkaCleanup }),
  };
}

/** The options while the configs change. One side's retention under the other's policy could remove records that both keep. */
function withoutRemoval(old: QueueConfig, next: QueueConfig): QueueConfig {
  const kafkaCleanup = old.kafkaCleanup && next.kafkaCleanup;
  return { ...next, retentionEnabled: false, maxWaitTimeSeconds: 0, kafkaCleanup };
}
