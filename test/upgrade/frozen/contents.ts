// Reads everything that a node stores through its API, as a list of requests with their responses.

import { hash } from 'node:crypto';
import type { HttpClient } from '../../support/http-client.ts';

/** Fields that do not follow from the stored data. */
const VOLATILE = new Set([
  // The node's clock gives these times and ages.
  'safeTime',
  'now_ms',
  'maxTimeLag',
  'timeLagSeconds',
  'lagSeconds',
  'oldestUnsettledAgeMs',
  // Messages shrink when they move from the log to a segment.
  'diskBytes',
]);
/** A job's history names the time of the read, and an epoch that each restore or promotion begins. */
const OF_THE_READ = new Set(['clockMs', 'epoch']);
/** Longer strings are compared by their hash, which keeps the recordings small. */
const STRING_LENGTH_MAX = 1000;
const READS_AT_ONCE = 16;

/** A request that changes nothing (a POST if it has a body), and its response. */
export interface Read {
  readonly path: string;
  readonly body?: object;
  readonly response: unknown;
}

/** The part of a response to `POST /api/v1/fetch` that tests look at. */
export interface Fetched {
  readonly entries: readonly {
    readonly queue: string;
    readonly partition: string;
    readonly highWatermark: number;
    readonly records: readonly { offset: number; transactionId: string; payload: unknown }[];
  }[];
}

interface Partitions {
  readonly entries: readonly { partitions: readonly { name: string; logStart: number }[] }[];
}

/** Sends a request and returns the stored data in its response; throws unless the status is 200. */
export async function send(client: HttpClient, read: Omit<Read, 'response'>): Promise<unknown> {
  const { path, body } = read;
  const { status, text } = await (body ? client.post(path, body) : client.request('GET', path));
  if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
  const isHistory = path.endsWith('/history');
  return mapJson(JSON.parse(text), (value, key, parent) => {
    if (isHistory && 'entries' in parent && OF_THE_READ.has(key)) return undefined;
    if (VOLATILE.has(key)) return undefined;
    const isLong = typeof value === 'string' && value.length > STRING_LENGTH_MAX;
    return isLong ? `sha256:${hash('sha256', value)}` : value;
  });
}

/** Sends the requests several at a time, so that a cluster confirms them together. The responses are in their order. */
export async function sendAll(
  client: HttpClient,
  reads: readonly Omit<Read, 'response'>[],
): Promise<unknown[]> {
  const responses: unknown[] = [];
  for (let first = 0; first < reads.length; first += READS_AT_ONCE) {
    const sending = reads.slice(first, first + READS_AT_ONCE).map((read) => send(client, read));
    responses.push(...(await Promise.all(sending)));
  }
  return responses;
}

/** Returns a copy of a JSON value that `map` has changed as a reviver would. `JSON.parse` with a reviver takes several times as long. */
export function mapJson(root: unknown, map: (value, key: string, parent: object) => unknown) {
  const copy = (value: unknown, key: string, parent: object): unknown => {
    if (value === null || typeof value !== 'object') return map(value, key, parent);
    if (Array.isArray(value)) {
      const items = value.map((item) => copy(item, '', value));
      return map(items, key, parent);
    }
    const fields = Object.entries(value).map(([name, field]) => [name, copy(field, name, value)]);
    return map(Object.fromEntries(fields.filter(([, field]) => field !== undefined)), key, parent);
  };
  return copy(root, '', {});
}

/** Sends a request that changes data; throws unless it succeeds. */
export async function write(
  client: HttpClient,
  method: string,
  path: string,
  body?: object,
): Promise<void> {
  const { status, text } = await client.request(
    method,
    path,
    body && { body: JSON.stringify(body) },
  );
  if (status >= 300) throw new Error(`${path}: ${status} ${text}`);
}

/** Reads every queue, option, message, group, cursor, delivery and dead letter. */
export async function readContents(client: HttpClient): Promise<Read[]> {
  const reads: Read[] = [];
  const read = async <T>(route: string, body?: object): Promise<T> => {
    const request = { path: `/api/v1/${route}`, ...(body && { body }) };
    const response = (await send(client, request)) as T;
    reads.push({ ...request, response });
    return response;
  };
  const { queues } = await read<{ queues: { name: string }[] }>('resources/queues');
  for (const { name: queue } of queues) {
    await read(`resources/queues/${queue}`);
    await read(`dlq?queue=${queue}`);
    const listed = await read<Partitions>('partitions/changed', { entries: [{ queue }] });
    const entries = listed.entries[0]!.partitions.map(({ name, logStart }) => {
      return { queue, partition: name, offset: logStart };
    });
    await read('fetch', { entries });
  }
  const groups =
    await read<{ name: string; queueName: string; members: number }[]>('consumer-groups');
  for (const name of new Set(
    groups.filter((group) => group.members > 0).map((group) => group.name),
  )) {
    await read(`consumer-groups/${name}`);
    await read('consumer-groups/positions', { consumerGroup: name });
  }
  for (const { name, queueName } of groups) {
    const path = `consumer-groups/${name}/queues/${queueName}`;
    const { mode } = await read<{ mode: string }>(`${path}/mode`);
    if (mode === 'pop') await read(`${path}/inflight`);
  }
  await read('ephemeral/queues');
  await read('system/maintenance');
  return reads;
}
