// Handles the requests for a backup and for an increment.

import { onStandby } from '@queen-ts/cluster';
import { BrokerError, DEFAULT_TENANT, QueryError } from '@queen-ts/protocol';
import { hash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { NO_STORE } from '../../http/response/responses.ts';
import { IncrementEncoder } from '../../node/increment.ts';
import { VERSION } from '../../system/version.ts';
import { parameter } from '../contract/index.ts';
import type { Call, Values } from '../contract/index.ts';
import { BackupStream } from './backup-stream.ts';
import { DEFAULT_HOLD, holdOf } from './holds.ts';

/** Content type of a backup. */
export const BACKUP_TYPE = 'application/octet-stream';

export const BACKUP_HEADERS = { ...NO_STORE, 'Content-Type': BACKUP_TYPE };

const BYTES_PER_SECOND_MIN = 65_536;

/** The rate of a backup. At the minimum a piece still leaves every two seconds. */
export const RATE = {
  bytesPerSecond: parameter.mapped(
    parameter.withDefault(
      67_108_864,
      parameter.bounded(
        { minimum: BYTES_PER_SECOND_MIN },
        parameter.unsigned('Upper limit for the rate of the stream.'),
      ),
    ),
    (rate, name) => {
      if (rate >= BYTES_PER_SECOND_MIN) return rate;
      throw new QueryError(`query parameter ${name} must be at least ${BYTES_PER_SECOND_MIN}`);
    },
  ),
};

type BackupCall = Call<unknown, Values<typeof RATE>>;

export async function sendBackup(call: BackupCall): Promise<Response> {
  const open = backupOpener(call);
  if (call.exchange.req.method === 'HEAD') return new Response(null, { headers: BACKUP_HEADERS });
  const { body, startedAt } = await open(socketSides(call.exchange)?.outgoing);
  const name = `queen-${startedAt.replaceAll(/[-:]|\.\d+/g, '')}.backup`;
  const headers = { ...BACKUP_HEADERS, 'Content-Disposition': `attachment; filename="${name}"` };
  return new Response(body, { headers });
}

/** Checks a request, and returns a function that opens its backup. With `outgoing`, the backup ends with that response. */
export function backupOpener({
  edge,
  exchange,
  query: { bytesPerSecond },
}: BackupCall): (
  outgoing?: ServerResponse,
) => Promise<{ body: ReadableStream<Uint8Array>; startedAt: string }> {
  refuseTenants(exchange);
  refuseStandby(edge);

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

export async function sendIncrement({
  edge,
  exchange,
  query,
}: Call<unknown, { after: number; storedUntil: number | undefined }>): Promise<Response> {
  refuseTenants(exchange);
  refuseStandby(edge);
  const { increments } = edge;
  if (increments === undefined) throw inMemory();
  const encoder = new IncrementEncoder();
  const hold = holdOf(exchange) ?? DEFAULT_HOLD;
  const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
  const header = await increments.read({ afterIndex: query.after, hold, deadlineUs }, encoder.add);
  if (query.storedUntil !== undefined) increments.storedUntilMs = query.storedUntil;
  return new Response(await encoder.finish(header), { headers: BACKUP_HEADERS });
}

/** Access control refuses a tenant's token, but not a tenant that a proxy names in a header. */
export function refuseTenants(exchange: Exchange): void {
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
