// A submit of jobs for tests, and a job as release 0.4.0 stored it.

import { encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT, Findings, JOBS_NAMESPACE, parseJobs, SEALING } from '@queen-ts/protocol';
import type { CommandOf, HistoryWrite, Id128 } from '@queen-ts/protocol';
import { Jobs } from '../features/jobs/records/state.ts';
import { KvState } from '../features/kv/state.ts';
import { tableKey } from '../tables/table-keys.ts';
import type { EngineDriver } from './driver.ts';

/** The command for the items of `POST /jobs`, from a node that stores plain text. The default queue is `q`. */
export function jobsCommand(items: readonly object[], idBase: Id128): CommandOf<'jobs'> {
  const body = encodeUtf8(
    JSON.stringify({ jobs: items.map((it) => ({ queue: 'q', payload: 1, ...it })) }),
  );
  const command = parseJobs(
    body,
    { mintIds: () => idBase, producerSub: null, tenant: DEFAULT_TENANT },
    new Findings(),
  );
  return { ...command, items: command.items.map((it) => ({ ...it, sealing: SEALING.WAIVED })) };
}

/** The command with which the holder of job `id`, who has read its history, calls these children and suspends it. */
export function callsCommand(
  driver: EngineDriver,
  { id, leaseId }: Pick<HistoryWrite, 'id' | 'leaseId'>,
  children: readonly object[],
): CommandOf<'jobs'> {
  const from = driver.engine.state.feature(Jobs).find(DEFAULT_TENANT, id)?.history?.length ?? 0;
  const entries = children.map((_, i) => ({
    kind: 'call' as const,
    json: encodeUtf8(JSON.stringify({ kind: 'call', name: `${from + i}` })),
    delayMs: undefined,
  }));
  const calls = { id, leaseId, from, entries, dueMs: undefined, suspends: true };
  return { ...jobsCommand(children, driver.mintId(children.length)), calls };
}

/** Stores a row of the namespace of jobs with the time of the newest entry. The driver must be below version 6. */
export function putJobRow(driver: EngineDriver, id: string, record: object = {}): void {
  const { nowUs } = driver;
  const terms = { state: 'waiting', queue: 'q', partition: id, ttlSeconds: 600, keepSeconds: 600 };
  driver.applyEffects([
    {
      kind: 'kvPut',
      key: tableKey(DEFAULT_TENANT, JOBS_NAMESPACE, id),
      value: encodeUtf8(JSON.stringify({ ...terms, ...record })),
      version: driver.engine.state.feature(KvState).nextVersion,
      updatedUs: nowUs,
      expiresUs: nowUs + 600_000_000,
    },
  ]);
}
