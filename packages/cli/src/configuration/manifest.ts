// The file of `apply`: queues, groups, pools, schedules and quotas in YAML or JSON, as documents or as a list.

import type { QueueConfig } from '@queen-ts/client';
import { isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments } from 'yaml';
import { CliError } from '../conventions/exit.ts';
import { lineError, readLines } from '../input/lines.ts';
import type { Source } from '../input/lines.ts';
import { readFileOption } from '../input/queue-options.ts';
import { readEphemeral } from './ephemeral.ts';
import type { EphemeralManifest } from './ephemeral.ts';
import { readGroup } from './groups.ts';
import type { GroupManifest } from './groups.ts';
import { readKey } from './keys.ts';
import type { KeyManifest } from './keys.ts';
import { readPool } from './pools.ts';
import type { PoolManifest } from './pools.ts';
import { readQuota } from './quotas.ts';
import type { QuotaManifest } from './quotas.ts';
import { readSchedule } from './schedules.ts';
import type { ScheduleManifest } from './schedules.ts';
import { causeOf, checkSyntax, isJsonFile, withoutComments } from './syntax.ts';
import { text as readText, texts, valueOf } from './yaml-fields.ts';
import type { Reading } from './yaml-fields.ts';
import { reads as readReads } from './routes.ts';
import type { Reads } from './routes.ts';

const LENGTH_MAX = 16 * 1024 * 1024;
const SHAPE = 'a queue has the fields name, namespace, task, options, reads and kafkaConfigs';

/** One queue as the file wants it. */
export interface QueueManifest {
  readonly kind: 'queue';
  readonly name: string;
  readonly namespace?: string;
  readonly task?: string;
  readonly options: QueueConfig;
  readonly reads?: Reads;
  readonly kafkaConfigs: Readonly<Record<string, string>> | undefined;
}

type Wanted =
  | QueueManifest
  | GroupManifest
  | PoolManifest
  | ScheduleManifest
  | EphemeralManifest
  | QuotaManifest
  | KeyManifest;

/** Groups and schedules depend on the options of their queue. A quota can be lower than what its tenant already has. */
const ORDER: Readonly<Record<Wanted['kind'], number>> = {
  queue: 0,
  group: 1,
  pool: 1,
  schedule: 1,
  ephemeral: 1,
  quota: 2,
  key: 2,
};

/** One object of a file, and where it begins. */
export type Manifest = Wanted & { readonly source: Source; readonly line: number };

/** Reads and checks all files. Throws a CliError that names the first bad line. */
export async function readManifests(sources: readonly Source[]): Promise<Manifest[]> {
  const found = new Map<string, Manifest>();
  for (const source of sources) await readManifest(source, found);
  return [...found.values()].sort((a, b) => ORDER[a.kind] - ORDER[b.kind]);
}

async function readManifest(source: Source, found: Map<string, Manifest>): Promise<void> {
  let text = '';
  for await (const lines of readLines(source)) {
    for (const line of lines) text += `${line.text}\n`;
    if (text.length > LENGTH_MAX) throw new CliError(`${source.name} exceeds 16 MiB: split it`);
  }
  const isJson = isJsonFile(source.name, text);
  if (isJson) text = withoutComments(text);
  const lineCounter = new LineCounter();
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const lineOf = (node: unknown): number => lineAt(isNode(node) ? (node.range?.[0] ?? 0) : 0);
  const fail: Reading['fail'] = (node, problem) => lineError(source, lineOf(node), problem);
  for (const document of parseAllDocuments(text, { lineCounter, prettyErrors: false })) {
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) {
      const line = lineAt(error.pos[0]);
      throw lineError(source, line, causeOf(error, text.split('\n', line).at(-1)!));
    }
    const reading = { document, lineOf, fail };
    checkSyntax(reading, text, isJson);
    const { contents } = document;
    if (contents === null || (isScalar(contents) && contents.value === null)) continue;
    for (const node of isSeq(contents) ? contents.items : [contents]) {
      const it = { ...readObject(reading, node), source, line: lineOf(node) };
      const key = JSON.stringify([
        it.kind,
        it.name,
        it.kind === 'group' && it.queue,
        it.kind === 'key' && it.tenant,
      ]);
      const earlier = found.get(key);
      if (earlier)
        throw fail(
          node,
          `${it.kind} "${it.name}" is already on line ${earlier.line} of ${earlier.source.name}`,
        );
      found.set(key, it);
    }
  }
}

function readObject(reading: Reading, node: unknown): Wanted {
  const kind = isMap(node) ? String(node.get('kind')).toLowerCase() : '';
  if (kind === 'group') return readGroup(reading, node);
  if (kind === 'ephemeralqueue') return readEphemeral(reading, node);
  if (kind === 'pool') return readPool(reading, node);
  if (kind === 'key') return readKey(reading, node);
  if (kind === 'quota') return readQuota(reading, node);
  return kind === 'schedule' ? readSchedule(reading, node) : readQueue(reading, node);
}

function readQueue(reading: Reading, node: unknown): QueueManifest {
  const { fail } = reading;
  if (!isMap(node)) throw fail(node, SHAPE);
  const labels: { name?: string; namespace?: string; task?: string; reads?: Reads } = {};
  let options: QueueConfig | undefined;
  let kafkaConfigs: QueueManifest['kafkaConfigs'];
  for (const { key, value } of node.items) {
    const field = String(key);
    if (field === 'name' || field === 'namespace' || field === 'task') {
      labels[field] = readText(reading, value, field);
    } else if ((field === 'options' || field === 'config') && options === undefined) {
      options = readOptions(reading, value);
    } else if (field === 'reads') {
      labels.reads = readReads(reading, value, field);
    } else if (field === 'kafkaConfigs') {
      kafkaConfigs = readKafkaConfigs(reading, value);
    } else if (field !== 'kind') {
      throw fail(key, `unexpected field "${field}": ${SHAPE}`);
    } else if (String(value).toLowerCase() !== 'queue') {
      throw fail(key, 'kind must be Queue, Group, Schedule, EphemeralQueue, Pool, Key or Quota');
    }
  }
  if (!labels.name) throw fail(node, `name is missing: ${SHAPE}`);
  return { ...labels, kind: 'queue', name: labels.name, options: options ?? {}, kafkaConfigs };
}

/** Spells each value as the broker stores it: a list without spaces or repeats. */
function readKafkaConfigs(reading: Reading, node: unknown): Record<string, string> {
  return Object.fromEntries(
    Object.entries(texts(reading, node, 'kafkaConfigs')).map(([name, value]) => {
      const items = new Set(value.split(',').map((it) => it.trim()));
      return [name, [...items].filter((it) => it !== '').join()];
    }),
  );
}

function readOptions(reading: Reading, node: unknown): QueueConfig {
  const given = valueOf(reading, node) ?? {};
  if (typeof given !== 'object' || Array.isArray(given)) {
    throw reading.fail(node, 'options must map names to values');
  }
  // `<<` merges another mapping, usually an alias.
  const { '<<': base, ...own } = given as Record<string, unknown>;
  const options = Object.entries({ ...(base as object), ...own }).map(([name, value]) => {
    try {
      return readFileOption(name, value);
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const pair = isMap(node) ? node.items.find(({ key }) => String(key) === name) : undefined;
      throw reading.fail(pair?.key ?? node, error.message);
    }
  });
  return Object.assign({}, ...options) as QueueConfig;
}
