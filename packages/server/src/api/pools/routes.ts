// Pools: fair shares of the workers, and limits for each key across queues.

import { readKeyPause, readOverrides, readPool, readPools } from '@queen-ts/engine';
import { BrokerError, POOL_LIMITS, QueryError, shown } from '@queen-ts/protocol';
import type { CommandOf, KeyOverride } from '@queen-ts/protocol';
import { WRITE_ERRORS } from '../../http/operation.ts';
import { feature, mayTake, parameter, returns, route, takes } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, refuseLongNames, submitCommand } from '../control.ts';
import { MILLISECONDS } from '../examples.ts';
import { askedPause } from '../flow-control/flow-control.ts';
import { PauseBody } from '../flow-control/schemas.ts';
import {
  definitionOf,
  limitsBody,
  noPool,
  overrideOf,
  poolBody,
  poolKey,
  poolName,
} from './definition.ts';
import { keyBody, keyDetailBody, keyPauseBody, readKeys } from './keys.ts';
import * as schemas from './schemas.ts';

/** A listed key with the longest name and pause. */
const KEY_BYTES = 2048;

const NAMED = ['name_too_long', 'pool_not_found'] as const;
const READ = { role: 'read-only', errors: NAMED } as const;
const READ_ON_LEADER = { role: 'read-only', errors: [...WRITE_ERRORS, ...NAMED] } as const;
const WRITE = {
  role: 'read-write',
  errors: [...NAMED, 'state_full', 'quota_exceeded', 'storage_quota_exceeded'],
} as const;

const PAGE = {
  after: parameter.text('The `next` of the previous page.'),
  limit: parameter.limit(100, POOL_LIMITS.keysListedMax),
};

const RATE = { count: 10, perMs: 1000, burst: 10 };
const POOL = {
  name: 'llm',
  key: '{key}/*',
  groups: [{ queue: 'pages', group: 'workers', key: null }],
  perKey: { concurrency: 3, rate: RATE },
  total: { concurrency: 200, rate: null },
};
const ACME = {
  key: 'acme',
  slots: 3,
  ready: 120,
  waitMs: 40,
  heldBy: 'concurrency',
  concurrency: 3,
  rate: RATE,
  weight: 1,
  hasOverride: false,
  pause: null,
} as const;
const RESUMED = { changed: true, pool: 'llm', key: 'acme', pause: null };
const PAUSED = { ...RESUMED, pause: { by: null, reason: null, at: MILLISECONDS, until: null } };

const AT_ONCE = 'It applies to the backlog at once.';
const CHANGED = { 200: returns(schemas.PoolKeyChange, { changed: true }, AT_ONCE) };

const PAUSE = {
  ...WRITE,
  openTo: 'clients',
  description: 'A pause never shortens one that is already in force.',
  input: { isDestructive: true },
  body: mayTake(PauseBody, { 'for 30 seconds': { durationMs: 30_000 } }),
  responses: { 200: returns(schemas.PoolKeyPause, PAUSED) },
} as const;

export const POOLS_API = feature({ section: 'Pools', scope: 'tenant', schemas }, [
  route({
    on: 'GET /api/v1/pools',
    id: 'listPools',
    role: 'read-only',
    summary: 'Lists the pools by name.',
    query: PAGE,
    responses: { 200: returns(schemas.PoolList, { pools: [POOL] }) },
    async handle({ edge, query: { after, limit } }) {
      const pools = await readState(edge, (view) => readPools(view, after, limit + 1), 'leader');
      const next = pools[limit] && pools[limit - 1]!.name;
      return { pools: pools.slice(0, limit).map(poolBody), next };
    },
  }),
  route({
    ...WRITE,
    on: 'PUT /api/v1/pools/:pool',
    id: 'setPool',
    summary: 'Creates or replaces a pool.',
    description: 'Its queues and groups need not exist yet. A group can be in only one pool.',
    input: { isDestructive: true },
    body: takes(schemas.PoolBody, {
      'fairness alone': { key: '{key}/*', groups: [{ queue: 'pages', group: 'workers' }] },
      'with limits': POOL,
    }),
    responses: { 200: returns(schemas.PoolChange, { changed: true, pool: POOL }, AT_ONCE) },
    async handle({ edge, write, params, body }) {
      const pool = poolName(params.pool);
      const definition = definitionOf(pool, body);
      const { result } = await submitCommand(edge, write, { kind: 'setPool', pool, definition });
      return { changed: result === 'changed', pool: poolBody({ name: pool, ...definition }) };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/pools/:pool',
    id: 'getPool',
    summary: 'Shows a pool.',
    responses: { 200: returns(schemas.Pool, POOL) },
    async handle({ edge, params }) {
      const name = poolName(params.pool);
      const pool = await readState(edge, (view) => readPool(view, name), 'leader');
      if (pool === undefined) throw noPool(name);
      return poolBody(pool);
    },
  }),
  route({
    on: 'DELETE /api/v1/pools/:pool',
    id: 'deletePool',
    role: 'read-write',
    summary: 'Deletes a pool with its overrides and pauses. Its groups go on without it.',
    responses: { 200: returns(schemas.PoolDeletion, { deleted: true }) },
    async handle({ edge, write, params }) {
      const command = {
        kind: 'setPool',
        pool: poolName(params.pool),
        definition: undefined,
      } as const;
      return { deleted: (await submitCommand(edge, write, command)).result === 'changed' };
    },
  }),
  route({
    ...READ_ON_LEADER,
    on: 'GET /api/v1/pools/:pool/keys',
    id: 'listPoolKeys',
    summary: 'Lists the busiest keys of a pool, or the paused ones, as the leader sees them.',
    query: {
      ...PAGE,
      paused: parameter.flag('Lists the paused keys by name. Only these have pages.'),
    },
    responses: {
      200: returns(schemas.PoolKeyList, { slots: 3, activeKeys: 1, complete: true, keys: [ACME] }),
    },
    async handle(call) {
      const { edge, params, query } = call;
      const [pool, { after, limit }] = [poolName(params.pool), query];
      const paused = query.paused ? { after } : undefined;
      if (!paused && after !== undefined)
        throw new QueryError(
          'query parameter after needs paused=true: the busiest keys have no pages',
        );
      await edge.room?.reserve(limit * KEY_BYTES);
      const found = await readKeys(call, { pool, key: undefined, limit, paused });
      const keys = found.keys.filter((it) => !paused || it.pause);
      return {
        slots: found.slots,
        activeKeys: found.activeKeys,
        complete: found.isComplete,
        keys: keys.map((it) => keyBody(it, edge.broker.calendar, found.groupHolds)),
        next: paused && found.keys[limit - 1]?.key,
      };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/pools/:pool/overrides',
    id: 'listPoolOverrides',
    summary: 'Lists the overrides of a pool by key.',
    query: PAGE,
    responses: {
      200: returns(schemas.PoolOverrideList, {
        overrides: [{ key: 'acme', concurrency: 50, rate: null, weight: 3 }],
      }),
    },
    async handle({ edge, params, query: { after, limit } }) {
      const [name, page] = [poolName(params.pool), { after, limit: limit + 1 }];
      const rows = await readState(edge, (view) => readOverrides(view, name, page), 'leader');
      if (rows === undefined) throw noPool(name);
      const overrides = rows
        .slice(0, limit)
        .map((it) => ({ key: it.key, ...limitsBody(it), weight: it.weight ?? null }));
      return { overrides, next: rows[limit] && rows[limit - 1]!.key };
    },
  }),
  route({
    ...READ_ON_LEADER,
    on: 'GET /api/v1/pools/:pool/keys/:key',
    alsoInQuery: 'key',
    id: 'getPoolKey',
    summary: 'Shows what a key uses, what holds it back, and who holds its slots.',
    description: 'Any key exists, and an idle one uses nothing.',
    responses: {
      200: returns(schemas.PoolKeyDetail, {
        ...ACME,
        holders: [{ queue: 'pages', group: 'workers', partition: 'acme/doc-17', slots: 3 }],
      }),
    },
    async handle(call) {
      const { keys, holders, groupHolds } = await readKeys(call, {
        ...poolKey(call.params),
        limit: 1,
      });
      return keyDetailBody(keys[0]!, holders, call.edge.broker.calendar, groupHolds);
    },
  }),
  route({
    ...WRITE,
    on: 'PUT /api/v1/pools/:pool/keys/:key',
    alsoInQuery: 'key',
    id: 'setPoolKey',
    summary: 'Gives one key its own limits or weight.',
    input: { isDestructive: true },
    body: takes(schemas.PoolKeyBody, { 'a large customer': { concurrency: 50, weight: 3 } }),
    responses: CHANGED,
    handle: (call) => setOverride(call, overrideOf(call.body)),
  }),
  route({
    ...WRITE,
    on: 'DELETE /api/v1/pools/:pool/keys/:key',
    alsoInQuery: 'key',
    id: 'deletePoolKey',
    summary: "Gives a key the pool's limits again. Its pause stays.",
    responses: CHANGED,
    handle: (call) => setOverride(call, undefined),
  }),
  route({
    ...PAUSE,
    on: 'POST /api/v1/pools/:pool/keys/:key/pause',
    alsoInQuery: 'key',
    id: 'pausePoolKey',
    summary: 'Stops delivery for one key in all groups of its pool.',
    handle: (call) => setPause(call, poolKey(call.params), askedPause(call)),
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/pools/:pool/keys/:key/resume',
    alsoInQuery: 'key',
    id: 'resumePoolKey',
    summary: 'Ends the pause of a key, and wakes waiting pops.',
    responses: { 200: returns(schemas.PoolKeyPause, RESUMED) },
    handle: (call) => setPause(call, poolKey(call.params), undefined),
  }),
  route({
    ...PAUSE,
    on: 'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause-key',
    alsoInQuery: 'partition',
    id: 'pauseKeyOfPartition',
    summary:
      "Pauses the key of a partition in its group's pool, for a worker that knows neither name.",
    handle(call) {
      refuseLongNames(call.params);
      return setPause(call, call.params, askedPause(call));
    },
  }),
]);

async function setOverride(
  { edge, write, params }: Call<Record<'pool' | 'key', string>>,
  override: KeyOverride | undefined,
): Promise<{ changed: boolean }> {
  const command = { kind: 'setPoolKey', ...poolKey(params), override } as const;
  const { result } = await submitCommand(edge, write, command);
  if (result === 'noPool') throw noPool(params.pool);
  return { changed: result === 'changed' };
}

type PauseCommand = CommandOf<'pausePoolKey'>;

async function setPause(
  { edge, write }: Call,
  target: PauseCommand['target'],
  pause: PauseCommand['pause'],
): Promise<Shown<typeof schemas.PoolKeyPause>> {
  const command = { kind: 'pausePoolKey', target, pause } as const;
  const { result, pool, key } = await submitCommand(edge, write, command);
  if (result === 'noPool') {
    if ('pool' in target) throw noPool(target.pool);
    const message = `group ${shown(target.group)} of queue ${shown(target.queue)} is in no pool: add it to one, or pause the partition`;
    throw new BrokerError('pool_not_found', message);
  }
  const now = await readState(edge, (view) => readKeyPause(view, pool, key), 'leader');
  return {
    changed: result === 'changed',
    pool,
    key,
    pause: keyPauseBody(now, edge.broker.calendar),
  };
}
