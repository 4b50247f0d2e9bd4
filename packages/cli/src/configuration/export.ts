// Writes a broker's configuration as the file that `apply` reads. Equal configurations give equal text.

import type { Queen, QueueConfig, ScheduleList } from '@queen-ts/client';
import { stringify } from 'yaml';
import { listGroups, listQueues, requireQueue } from '../commands/lookups.ts';
import { ownOptions } from '../input/queue-options.ts';
import { present } from './changes.ts';
import { fetchDeclarations } from './ephemeral.ts';
import { fetchGroup } from './groups.ts';
import { fetchKeys } from './keys.ts';
import { fetchOverrides, fetchPools } from './pools.ts';
import { fetchQuotas } from './quotas.ts';
import { fetchSchedule } from './schedules.ts';
import { exported, readsOf, withoutInherited } from './routes.ts';

const PAGE_SIZE = 1000;
const UNITS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 };

/** What JSON leaves unescaped, although YAML forbids it, a terminal acts on it, or it looks like a space. */
const UNPRINTABLE = /[\u007f-\u00a0\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Without quotes, `apply` may take such text for a comment or for typographic quotes. */
const LIKE_A_SLIP = /"(true|false|null|-?[\d.]+)?\s*\/[/*]|"[“„‘]/;

/** Yields one YAML document for each queue, each group with a mode, limits or a filter, each pool, each schedule, and each declared ephemeral queue. */
export async function* exportAll(queen: Queen): AsyncGenerator<string> {
  const groups = await groupNames(queen);
  for (const { name, namespace, task, options, route } of (await listQueues(queen)).sort((a, b) =>
    a.name < b.name ? -1 : 1,
  )) {
    if (name === '') {
      yield '# The queue with the empty name is left out: no URL can name it.\n';
      continue;
    }
    const isTopic = options.kafkaPartitions !== undefined;
    // `apply` keeps these settings of a topic if the file leaves them out, so their defaults are written too.
    const kafkaCleanup = options.kafkaCleanup ?? (isTopic ? false : undefined);
    const kafkaConfigs = isTopic ? await fetchKafkaConfigs(queen, name) : undefined;
    const reads = readsOf(route);
    const own = ownOptions(options);
    if (route?.from.some(({ missing }) => missing))
      yield '# The next queue reads a deleted queue. For another cluster, add that queue or remove it from `reads`.\n';
    yield documentOf({
      kind: 'Queue',
      name,
      namespace: namespace || undefined,
      task: task || undefined,
      options: {
        ...present({ ...(reads ? withoutInherited(own) : own), kafkaCleanup }),
        ...absentRetries(own),
      },
      reads,
      kafkaConfigs,
    });
    for (const group of [...(groups.get(name) ?? [])].sort()) {
      const settings = await fetchGroup(queen, name, group);
      const filter = route?.readers.find((it) => it.group === group);
      const where = filter && exported({ where: '', conditions: [], ...filter });
      if (filter || settings.mode === 'pop' || settings.options || settings.limits)
        yield documentOf({ kind: 'Group', queue: name, name: group, where, ...settings });
    }
  }
  for (const [name, pool] of await fetchPools(queen))
    yield documentOf({ kind: 'Pool', name, ...pool, overrides: await fetchOverrides(queen, name) });
  let after: string | null = null;
  do {
    const page: ScheduleList = await queen.schedules.list({ limit: PAGE_SIZE, after });
    for (const { name } of page.schedules) yield await scheduleDocument(queen, name);
    after = page.nextAfter;
  } while (after !== null);
  for (const [name, options] of [...(await fetchDeclarations(queen))].sort(byName)) {
    const sorted = Object.fromEntries(Object.entries(options).sort(byName));
    yield documentOf({ kind: 'EphemeralQueue', name, options: present(sorted) });
  }
}

/** Yields one YAML document for each tenant with a quota. */
export async function* exportQuotas(queen: Queen): AsyncGenerator<string> {
  for (const [name, quotas] of await fetchQuotas(queen))
    yield documentOf({ kind: 'Quota', name, ...quotas });
}

/** Yields one YAML document for each key. */
export async function* exportKeys(queen: Queen): AsyncGenerator<string> {
  for (const key of await fetchKeys(queen)) yield documentOf({ kind: 'Key', ...key });
}

/** `apply` would give a new queue the retries that its file does not name. */
function absentRetries({ preset, backoffMs, maxExpiries }: QueueConfig): QueueConfig {
  if (preset) return {};
  return { ...(!backoffMs && { backoffMs: null }), ...(!maxExpiries && { maxExpiries: null }) };
}

function byName([a]: [string, unknown], [b]: [string, unknown]): number {
  return a < b ? -1 : 1;
}

async function fetchKafkaConfigs(queen: Queen, name: string): Promise<Record<string, string>> {
  const { kafkaConfigs = {} } = await requireQueue(queen, name);
  return Object.fromEntries(Object.entries(kafkaConfigs).sort(byName));
}

/** The names of the groups, by queue. */
async function groupNames(queen: Queen): Promise<Map<string, Set<string>>> {
  const found: { queue: string; group: string | null }[] = await listGroups(queen, {});
  for (let offset = 0, hasMore = true; hasMore; offset += PAGE_SIZE) {
    const { items, truncated } = await queen.admin.listFlowControls({ limit: PAGE_SIZE, offset });
    found.push(...items.filter((it) => it.rate ?? it.partitionRate ?? it.maxInFlight));
    hasMore = truncated && items.length > 0;
  }
  const groups = new Map<string, Set<string>>();
  for (const { queue, group } of found)
    groups.set(queue, (groups.get(queue) ?? new Set<string>()).add(group!));
  return groups;
}

async function scheduleDocument(queen: Queen, name: string): Promise<string> {
  const definition = await fetchSchedule(queen, name);
  if (definition === undefined) return '';
  const { payload, every: ms, ...fields } = definition;
  const [unit, size] = Object.entries(UNITS).find(([, it]) => (ms ?? 0) % it === 0)!;
  // As JSON, the payload keeps its digits.
  return `${documentOf({ kind: 'Schedule', name, ...fields, every: ms && `${ms / size}${unit}` })}payload: ${escaped(payload)}\n`;
}

function documentOf(fields: object): string {
  const json = JSON.stringify(fields);
  const needsQuotes = json.search(UNPRINTABLE) >= 0 || LIKE_A_SLIP.test(json);
  const type = needsQuotes ? 'QUOTE_DOUBLE' : 'PLAIN';
  return `---\n${escaped(stringify(fields, { lineWidth: 0, blockQuote: false, defaultStringType: type, defaultKeyType: type }))}`;
}

function escaped(quoted: string): string {
  return quoted.replace(
    UNPRINTABLE,
    (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
