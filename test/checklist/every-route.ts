// A valid request for every tenant-scoped route, with the data that it acts on.

import { buildDocument } from '@queen-ts/server';
import { CASES, createOwnedData, fullPath } from '@queen-ts/server/testing';
import type { Call, OwnerIds } from '@queen-ts/server/testing';

/** Sends one request. */
export type Send = (call: Call) => Promise<{ readonly status: number; readonly text: string }>;

/** One request of one route. */
export interface RouteCall {
  readonly name: string;
  readonly callOf: (ids: OwnerIds) => Call;
}

const READ_IDS = Object.values(buildDocument().paths)
  .flatMap((methods) => Object.values(methods))
  .flatMap((operation) => (operation['x-role'] === 'read-only' ? [operation.operationId] : []));

/** The requests of the routes that a `read-only` token may use. */
export const READS = callsOf((id) => READ_IDS.includes(id));

/** Those of all other routes. */
export const WRITES = callsOf((id) => !READ_IDS.includes(id));

/** Sends as a tenant, to a node that trusts the header. */
export function tenantSender(
  fetchPath: (path: string, init: RequestInit) => Promise<Response>,
  tenantNumber: number,
): Send {
  const tenant = `aaaaaaaa-0000-4000-8000-${String(tenantNumber).padStart(12, '0')}`;
  return async ([method, path, body, headers]) => {
    const response = await fetchPath(fullPath(path), {
      method,
      headers: { ...headers, 'x-queen-tenant': tenant },
      body: JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  };
}

/** Creates data of every feature. A request that fails throws, unless `mayFail`. */
export function createData(send: Send, { mayFail = false } = {}): Promise<OwnerIds> {
  return createOwnedData(async <T>(...call: Call): Promise<T> => {
    const { status, text } = await send(call);
    if (status < 300 || mayFail) return JSON.parse(text || '{}') as T;
    throw new Error(`${call[0]} ${call[1]} got ${status}: ${text}`);
  });
}

/** The node's clock, and the durations that it measures from or to the present. */
const BY_THE_CLOCK = [
  'timestamp',
  'safeTime',
  'resolvedTs',
  'clockMs',
  'now_ms',
  'waitMs',
  'remainingMs',
  'lagSeconds',
  'maxTimeLag',
  'timeLagSeconds',
  'time_lag_seconds',
  'lag_hours',
  'oldestUnsettledAgeMs',
];

/** A response without what changes as time passes. */
export function withoutAges({ status, text }: Awaited<ReturnType<Send>>): string {
  return (
    `${status} ${text}`
      // A feed names the end of the log, which background work and a restore move.
      .replace(/"next":\d+,"applied":\d+/, '"next","applied"')
      // A feed and the id of an event name the cluster, and a restore founds another.
      .replace(/"clusterId":"[^"]*"(?=,"removedThrough")/, '"clusterId"')
      .replaceAll(/^id: \w+-/gm, 'id: ')
      // A restore also begins an epoch of the jobs' histories.
      .replace(/(?<="clockMs":\d+,"epoch"):\d+/, '')
      // Messages shrink when they move from the log to a segment.
      .replaceAll(/"diskBytes":\d+/g, '"diskBytes"')
      // The overview sums up the ages of pending messages.
      .replace(/(?<="lag":\{"time":)\{[^}]*\}/, '')
      .replaceAll(new RegExp(`("(?:${BY_THE_CLOCK.join('|')})"):("[^"]*"|[\\d.]+)`, 'g'), '$1')
  );
}

function callsOf(isWanted: (id: string) => boolean): RouteCall[] {
  return Object.entries(CASES)
    .filter(([id]) => isWanted(id))
    .flatMap(([id, calls]) => calls.map((callOf, i) => ({ name: `${id} ${i + 1}`, callOf })));
}
