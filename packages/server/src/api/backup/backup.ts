// Handles the requests for a backup and for an increment.

import { onStandby } from '@queen-ts/cluster';
import { BrokerError, DEFAULT_TENANT, QueryError } from '@queen-ts/protocol';
import { hash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { NO_STORE } from '../../http/response/responses.ts';
import { queryOf } from '../control.ts';
import { socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { VERSION } from '../../system/version.ts';
import { principalOf } from '../../http/request/principal.ts';
import type { Handler } from '../route.ts';
import { BackupStream } from './backup-stream.ts';
import { DEFAULT_HOLD, holdOf } from './holds.ts';
import { IncrementEncoder } from '../../node/increment.ts';

/** Content type of a backup. */
export const BACKUP_TYPE = 'application/octet-stream';

/** Bounds of the rate. At the minimum a piece still leaves every two seconds. */
export const BYTES_PER_SECOND = { min: 65_536, fallback: 67_108_864 } as const;

export function backupHandler(edge: Edge): Handler {
  return async (exchange) => {
    const open = backupOpener(edge, exchange);
    const typed = { ...NO_STORE, 'Content-Type': BACKUP_TYPE };
    if (exchange.req.method === 'HEAD') return new Response(null, { headers: typed });
    const { body, startedAt } = await open(socketSides(exchange)?.outgoing);
    const headers = {
      ...typed,
      'Content-Disposition': `attachment; filename="queen-${startedAt.replaceAll(/[-:]|\.\d+/g, '')}.backup"`,
    };
    return new Response(body, { headers });
  };
}

/** Checks a request, and returns a function that opens its backup. With `outgoing`, the backup ends with that response. */
export function backupOpener(
  edge: Edge,
  exchange: Exchange,
): (outgoing?: ServerResponse) => Promise<{ body: ReadableStream<Uint8Array>; startedAt: string }> {
  refuseTenants(exchange);
  refuseStandby(edge);
  const { min, fallback } = BYTES_PER_SECOND;
  const bytesPerSecond = queryOf(exchange).unsigned('bytesPerSecond') ?? fallback;
  if (bytesPerSecond < min) {
    throw new QueryError(`query parameter bytesPerSecond must be at least ${min}`);
  }
  const { backups, clock, log } = edge;
  if (backups === undefined) throw inMemory();
  return async (outgoing) => {
    const startedAt = new Date(clock.wallUs() / 1000).toISOString();
    const backup = await backups.open(
      deadlineIn(edge, edge.config.statementTimeoutMs),
      holdOf(exchange),
    );
    const { nodeId } = edge.admin.view();
    const { index, term } = backup.position;
    const manifest = {
      startedAt,
      nodeId,
      release: VERSION,
      dataVersion: backup.dataVersion,
      index,
      term,
      clusterId: backup.clusterId,
      lineage: hash('sha256', `backup lineage ${edge.broker.hashKey.join()}`),
      lastWriteMs: backup.momentMs,
    };
    const disconnect = outgoing && ((): void => void outgoing.destroy());
    const stream = new BackupStream({ backup, manifest, bytesPerSecond, clock, log, disconnect });
    // The client may have left while the checkpoint was written; nobody would read or cancel the body.
    if (outgoing?.destroyed === true) stream.cancel();
    outgoing?.once('close', () => stream.cancel());
    return { body: new ReadableStream(stream, { highWaterMark: 0 }), startedAt };
  };
}

export function incrementHandler(edge: Edge): Handler {
  return async (exchange) => {
    refuseTenants(exchange);
    refuseStandby(edge);
    const query = queryOf(exchange);
    const [afterIndex, storedUntilMs] = [
      query.unsigned('after') ?? 0,
      query.unsigned('storedUntil'),
    ];
    const { increments } = edge;
    if (increments === undefined) throw inMemory();
    const encoder = new IncrementEncoder();
    const hold = holdOf(exchange) ?? DEFAULT_HOLD;
    const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
    const header = await increments.read({ afterIndex, hold, deadlineUs }, encoder.add);
    if (storedUntilMs !== undefined) increments.storedUntilMs = storedUntilMs;
    return new Response(await encoder.finish(header), {
      headers: { ...NO_STORE, 'Content-Type': BACKUP_TYPE },
    });
  };
}

/** Access control refuses a tenant's token, but not a tenant that a proxy names in a header. */
export function refuseTenants(exchange: Parameters<Handler>[0]): void {
  if (principalOf(exchange).tenant === DEFAULT_TENANT) return;
  throw new BrokerError('forbidden', 'a backup holds all tenants: request it without a tenant');
}

/** A standby cannot promise that it has every acknowledged write, and cannot keep a hold. */
export function refuseStandby({ standby }: Edge): void {
  if (standby?.isStandby === true) throw onStandby();
}

function inMemory(): BrokerError {
  return new BrokerError('not_supported', 'this broker keeps its data in memory: no backups');
}
