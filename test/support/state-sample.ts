// One of everything that a cluster keeps beside its queues, for the tests of backups and snapshots.

import { expect } from 'vitest';
import { eventually } from './eventually.ts';
import { expectJson } from './http-client.ts';
import type { HttpClient } from './http-client.ts';
import { incompressible } from './incompressible.ts';

const HEADERS = { origin: 'sample' };
const HOUR_SECONDS = 3600;

/** The first partition of the cluster. */
const PARTITION = '1';

/** Checks that a member has the sample. It should lead, or some reads go to another one. */
export type SampleCheck = (client: HttpClient) => Promise<void>;

/** Waits until a member serves reads of the state. */
export async function untilStateIsServed(client: HttpClient): Promise<void> {
  await eventually(
    'a read of KV',
    async () => (await client.request('GET', '/api/v1/kv/sample/row')).status === 200,
  );
}

/** Stores a KV row, a permit, a pending timer, a trace event, stream state and a quota. A partition must exist. */
export async function storeSample(client: HttpClient): Promise<SampleCheck> {
  const post = async <T>(path: string, body: unknown, status = 200): Promise<T> =>
    expectJson<T>(await client.post(path, body), status);
  const row = { op: 'put', ns: 'sample', key: 'row', value: { n: 1 }, ttlSeconds: HOUR_SECONDS };
  await post('/api/v1/kv', [row]);
  await post('/api/v1/locks', [
    { op: 'acquire', name: 'lock', owner: 'me', ttlSeconds: HOUR_SECONDS },
  ]);
  // Its version is the highest, and is then in no row.
  const { results } = await post<{ results: [{ version: number }] }>('/api/v1/kv', [
    { ...row, key: 'gone' },
  ]);
  await post('/api/v1/kv', [{ op: 'delete', ns: 'sample', key: 'gone' }]);
  const payload = Buffer.from(JSON.stringify(incompressible(20_000))).toString('base64');
  const timer = { queue: 'later', timerKey: 'timer', txn: 't', payload, headers: HEADERS };
  await post('/api/v1/timers', [{ op: 'schedule', ...timer, delayMs: HOUR_SECONDS * 1000 }]);
  const event = { partitionId: PARTITION, transactionId: 't', traceNames: ['sample'], data: 2 };
  await post('/api/v1/traces', event, 201);
  const query = { name: 'sample', source_queue: 'any', config_hash: 'a' };
  const { query_id } = await post<{ query_id: string }>('/streams/v1/queries', query);
  const place = { query_id, partition_id: PARTITION };
  await post('/streams/v1/cycle', {
    ...place,
    state_ops: [{ type: 'upsert', key: 'sum', value: 3 }],
  });
  await post('/api/v1/resources/quota', { tenant: 'acme', kind: 'kv', maxRows: 4 });

  const stored = await readSample(client, place);
  expect(stored).toMatchObject({
    row: { value: row.value },
    lock: { results: [{ holders: [{ owner: 'me' }] }] },
    timer,
    traces: { traces: [{ data: 2 }] },
    state: [{ key: 'sum', value: 3 }],
    quota: { kv: { maxRows: 4 } },
  });
  return async (other) => {
    expect(await readSample(other, place)).toEqual(stored);
    const put = await other.post('/api/v1/kv', [{ ...row, key: 'gone' }]);
    expect(expectJson<{ results: typeof results }>(put, 200).results[0].version).toBeGreaterThan(
      results[0].version,
    );
  };
}

async function readSample(client: HttpClient, place: object): Promise<object> {
  const get = async (path: string): Promise<unknown> =>
    expectJson(await client.request('GET', `/api/v1${path}`), 200);
  const state = await client.post('/streams/v1/state/get', place);
  return {
    row: await get('/kv/sample/row'),
    lock: expectJson(await client.post('/api/v1/locks', [{ op: 'get', name: 'lock' }]), 200),
    timer: await get('/timers/later/timer'),
    traces: await get('/traces/by-name/sample'),
    state: expectJson<{ rows: unknown }>(state, 200).rows,
    quota: await get('/resources/quota?tenant=acme'),
  };
}
