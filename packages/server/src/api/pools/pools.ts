// Handlers of the routes of pools.

import { readIdleKeys, readKeyPause, readOverrides, readPool, readPools } from '@queen-ts/engine';
import { BrokerError, POOL_LIMITS, QueryError, shown } from '@queen-ts/protocol';
import type {
  Calendar,
  CommandOf,
  KeyUse,
  OutcomeFor,
  Pause,
  SlotHolder,
} from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { queryLimit } from '../../http/request/query-parameters.ts';
import { pathSegment } from '../../http/request/target.ts';
import { json } from '../../http/response/responses.ts';
import {
  queryOf,
  readState,
  refuseLongNames,
  requireCapability,
  submitCommand,
} from '../control.ts';
import { askedPause, partitionPlace } from '../flow-control/flow-control.ts';
import type { Write } from '../request-options.ts';
import { groupBody, limitsBody, poolBody, readDefinition, readOverride } from './definition.ts';
import { pathOrQuery } from '../name-in-query.ts';

/** The sizes of a page. */
export const POOL_PAGE = { limitDefault: 100, limitMax: POOL_LIMITS.keysListedMax };

/** A listed key with the longest name and pause. */
const KEY_BYTES = 2048;

/** The name in `/api/v1/pools/:pool`. */
function poolOf(exchange: Exchange): string {
  return checkedPoolName(pathSegment(exchange, 3));
}

/** The names in `/api/v1/pools/:pool/keys/:key`. The query names a key that no path can hold. */
function keyOf(exchange: Exchange): { pool: string; key: string } {
  const sent = pathOrQuery(exchange, 'key', pathSegment(exchange, 5));
  const key = checkedLength(sent, 'a key', POOL_LIMITS.keyLengthMax);
  return { pool: poolOf(exchange), key };
}

export function checkedPoolName(name: string): string {
  return checkedLength(name, "a pool's name", POOL_LIMITS.nameLengthMax);
}

function checkedLength(name: string, what: string, lengthMax: number): string {
  if (name.length <= lengthMax) return name;
  throw new BrokerError('name_too_long', `${what} may have at most ${lengthMax} characters`);
}

function noPool(name: string): BrokerError {
  return new BrokerError(
    'pool_not_found',
    `there is no pool ${shown(name)}: create it with PUT /api/v1/pools/:pool`,
  );
}

export async function setPool(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const name = poolOf(exchange);
  const definition = readDefinition(name, body);
  const { result } = await submitCommand(
    edge,
    { exchange, body },
    { kind: 'setPool', pool: name, definition },
  );
  return json({ changed: result === 'changed', pool: poolBody({ name, ...definition }) });
}

export async function deletePool(edge: Edge, exchange: Exchange): Promise<Response> {
  const { result } = await submitCommand(
    edge,
    { exchange },
    { kind: 'setPool', pool: poolOf(exchange), definition: undefined },
  );
  return json({ deleted: result === 'changed' });
}

export async function showPool(edge: Edge, exchange: Exchange): Promise<Response> {
  const name = poolOf(exchange);
  const pool = await readState(edge, (view) => readPool(view, name), 'leader');
  if (pool === undefined) throw noPool(name);
  return json(poolBody(pool));
}

function pageOf(exchange: Exchange): { after: string | undefined; limit: number } {
  const query = queryOf(exchange);
  return { after: query.text('after'), limit: queryLimit(query, POOL_PAGE) };
}

export async function listPools(edge: Edge, exchange: Exchange): Promise<Response> {
  const { after, limit } = pageOf(exchange);
  const pools = await readState(edge, (view) => readPools(view, after, limit + 1), 'leader');
  return json({
    pools: pools.slice(0, limit).map(poolBody),
    next: pools[limit] && pools[limit - 1]!.name,
  });
}

export async function listOverrides(edge: Edge, exchange: Exchange): Promise<Response> {
  const [name, { after, limit }] = [poolOf(exchange), pageOf(exchange)];
  const rows = await readState(
    edge,
    (view) => readOverrides(view, name, { after, limit: limit + 1 }),
    'leader',
  );
  if (rows === undefined) throw noPool(name);
  const overrides = rows
    .slice(0, limit)
    .map((it) => ({ key: it.key, ...limitsBody(it), weight: it.weight ?? null }));
  return json({ overrides, next: rows[limit] && rows[limit - 1]!.key });
}

/** Replaces the override of a key, or without a body removes it. */
export async function setKey(edge: Edge, write: Write): Promise<Response> {
  const at = keyOf(write.exchange);
  const override = write.body && readOverride(write.body);
  const { result } = await submitCommand(edge, write, { kind: 'setPoolKey', ...at, override });
  if (result === 'noPool') throw noPool(at.pool);
  return json({ changed: result === 'changed' });
}

/** Pauses or resumes the key in the path. */
export function pauseKey(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
  pauses: boolean,
): Promise<Response> {
  const pause = pauses ? askedPause(exchange, body) : undefined;
  return changePause(
    edge,
    { exchange, body },
    { kind: 'pausePoolKey', target: keyOf(exchange), pause },
  );
}

/** Pauses the key of the partition in the path. */
export function pauseKeyOfPartition(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const target = partitionPlace(exchange);
  refuseLongNames(target);
  return changePause(
    edge,
    { exchange, body },
    { kind: 'pausePoolKey', target, pause: askedPause(exchange, body) },
  );
}

async function changePause(
  edge: Edge,
  write: Write,
  command: CommandOf<'pausePoolKey'>,
): Promise<Response> {
  const { result, pool, key } = await submitCommand(edge, write, command);
  const { target } = command;
  if (result !== 'noPool')
    return json({
      changed: result === 'changed',
      pool,
      key,
      pause: pauseOf(
        await readState(edge, (view) => readKeyPause(view, pool, key), 'leader'),
        edge.broker.calendar,
      ),
    });
  if ('pool' in target) throw noPool(target.pool);
  const message = `group ${shown(target.group)} of queue ${shown(target.queue)} is in no pool: add it to one, or pause the partition`;
  throw new BrokerError('pool_not_found', message);
}

function pauseOf(pause: Pause | undefined, calendar: Calendar): object | null {
  if (pause === undefined) return null;
  const { by = null, reason = null, sinceUs, untilUs } = pause;
  return {
    by,
    reason,
    at: calendar.formatMs(sinceUs),
    until: untilUs === undefined ? null : calendar.formatMs(untilUs),
  };
}

function keyBody(use: KeyUse, calendar: Calendar): object {
  const { key, slots, ready, waitUs, heldBy = null, weight, hasOverride, pause } = use;
  const waitMs = Math.floor(waitUs / 1000);
  return {
    key,
    slots,
    ready,
    waitMs,
    heldBy,
    ...limitsBody(use),
    weight,
    hasOverride,
    pause: pauseOf(pause, calendar),
  };
}

function readKeys(
  edge: Edge,
  exchange: Exchange,
  command: CommandOf<'readPoolKeys'>,
): Promise<OutcomeFor<'readPoolKeys'>> {
  return submitCommand(edge, { exchange }, command).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code !== 'standby') throw error;
    return readState(edge, (view) => readIdleKeys(view, command));
  });
}

export async function listKeys(edge: Edge, exchange: Exchange): Promise<Response> {
  const [pool, { after, limit }] = [poolOf(exchange), pageOf(exchange)];
  const paused = queryOf(exchange).boolean('paused') ? { after } : undefined;
  if (paused) await requireCapability(edge, 'pausedKeys', 'listing paused keys');
  else if (after !== undefined)
    throw new QueryError('query parameter after needs paused=true: the busiest keys have no pages');
  await edge.room?.reserve(limit * KEY_BYTES);
  const found = await readKeys(edge, exchange, {
    kind: 'readPoolKeys',
    pool,
    key: undefined,
    limit,
    paused,
  });
  if (!found.isFound) throw noPool(pool);
  const { slots, activeKeys, isComplete: complete } = found;
  return json({
    slots,
    activeKeys,
    complete,
    keys: found.keys
      .filter((it) => !paused || it.pause)
      .map((it) => keyBody(it, edge.broker.calendar)),
    next: paused && found.keys[limit - 1]?.key,
  });
}

export async function showKey(edge: Edge, exchange: Exchange): Promise<Response> {
  const at = keyOf(exchange);
  const { isFound, keys, holders } = await readKeys(edge, exchange, {
    kind: 'readPoolKeys',
    ...at,
    limit: 1,
  });
  if (!isFound) throw noPool(at.pool);
  return json(keyDetailBody(keys[0]!, holders, edge.broker.calendar));
}

export function keyDetailBody(
  use: KeyUse,
  holders: readonly SlotHolder[],
  calendar: Calendar,
): object {
  return {
    ...keyBody(use, calendar),
    holders: holders.map((it) => ({ ...it, group: groupBody(it.group) })),
  };
}
