// Pools: fair shares of the workers, and limits for each key across queues.

import { BAD_QUERY, READ_ERRORS, WRITE_ERRORS, textFilter } from '../../http/operation.ts';
import { bodyHandler } from '../control.ts';
import { MILLISECONDS } from '../examples.ts';
import { PauseBody } from '../flow-control/schemas.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  POOL_PAGE,
  deletePool,
  listKeys,
  listOverrides,
  listPools,
  pauseKey,
  pauseKeyOfPartition,
  setKey,
  setPool,
  showKey,
  showPool,
} from './pools.ts';
import {
  Pool,
  PoolBody,
  PoolChange,
  PoolDeletion,
  PoolKeyBody,
  PoolKeyChange,
  PoolKeyDetail,
  PoolKeyList,
  PoolKeyPause,
  PoolList,
  PoolOverrideList,
  SCHEMAS,
} from './schemas.ts';
import { nameParameter } from '../name-in-query.ts';

const POOL = '/api/v1/pools/:pool';
const KEY = `${POOL}/keys/:key`;

const POOLS = { scope: 'tenant', section: 'Pools' } as const;
const NAMED_ERRORS = ['name_too_long', 'pool_not_found'] as const;
const READ = {
  ...POOLS,
  method: 'GET',
  role: 'read-only',
  errors: [...READ_ERRORS, ...NAMED_ERRORS],
} as const;
const READ_ON_LEADER = { ...READ, errors: [...WRITE_ERRORS, ...NAMED_ERRORS] } as const;
const WRITE = {
  ...POOLS,
  role: 'read-write',
  takesIdempotencyKey: true,
  errors: [
    ...WRITE_ERRORS,
    ...NAMED_ERRORS,
    'state_full',
    'quota_exceeded',
    'storage_quota_exceeded',
  ],
} as const;

const LIMIT = {
  name: 'limit',
  description: `Page size, clamped to the range 1 to ${POOL_PAGE.limitMax}.`,
  schema: { type: 'integer', default: POOL_PAGE.limitDefault },
} as const;
const PAGE = [textFilter('after', 'The `next` of the previous page.'), LIMIT];

const KEY_QUERY = [
  textFilter('key', 'The key, if no path can hold it: empty, `.` or `..`. The path then has `-`.'),
];

const RATE = { count: 10, perMs: 1000, burst: 10 };
const EXAMPLE = {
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
};

const CHANGED = {
  200: {
    description: 'It applies to the backlog at once.',
    schema: PoolKeyChange,
    example: { changed: true },
  },
};

function pauseResponses(pause: object | null): RouteRecord['responses'] {
  const example = { changed: true, pool: 'llm', key: 'acme', pause };
  return { 200: { description: 'The pause after the request.', schema: PoolKeyPause, example } };
}

const PAUSE = {
  ...WRITE,
  method: 'POST',
  openTo: 'clients',
  description: 'A pause never shortens one that is already in force.',
  input: { isDestructive: true },
  body: {
    schema: PauseBody,
    isRequired: false,
    examples: { 'for 30 seconds': { durationMs: 30_000 } },
  },
  responses: pauseResponses({ by: null, reason: null, at: MILLISECONDS, until: MILLISECONDS }),
} as const;

const ROUTES: readonly RouteRecord[] = [
  {
    ...READ,
    path: '/api/v1/pools',
    id: 'listPools',
    summary: 'Lists the pools by name.',
    query: PAGE,
    responses: {
      200: { description: 'A page.', schema: PoolList, example: { pools: [EXAMPLE] } },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listPools(edge, exchange),
  },
  {
    ...WRITE,
    method: 'PUT',
    path: POOL,
    id: 'setPool',
    summary: 'Creates or replaces a pool.',
    description: 'Its queues and groups need not exist yet. A group can be in only one pool.',
    input: { isDestructive: true },
    body: {
      schema: PoolBody,
      isRequired: true,
      examples: {
        'fairness alone': { key: '{key}/*', groups: [{ queue: 'pages', group: 'workers' }] },
        'with limits': EXAMPLE,
      },
    },
    responses: {
      200: {
        description: 'It applies to the backlog at once.',
        schema: PoolChange,
        example: { changed: true, pool: EXAMPLE },
      },
    },
    handler: (edge) => bodyHandler(edge, (exchange, body) => setPool(edge, exchange, body)),
  },
  {
    ...READ,
    path: POOL,
    id: 'getPool',
    summary: 'Shows a pool.',
    responses: { 200: { description: 'Its definition.', schema: Pool, example: EXAMPLE } },
    handler: (edge) => (exchange) => showPool(edge, exchange),
  },
  {
    ...WRITE,
    method: 'DELETE',
    path: POOL,
    id: 'deletePool',
    summary: 'Deletes a pool with its overrides and pauses. Its groups go on without it.',
    responses: {
      200: {
        description: '`deleted` is false if there was none.',
        schema: PoolDeletion,
        example: { deleted: true },
      },
    },
    errors: [...WRITE_ERRORS, 'name_too_long'],
    handler: (edge) => (exchange) => deletePool(edge, exchange),
  },
  {
    ...READ_ON_LEADER,
    path: `${POOL}/keys`,
    id: 'listPoolKeys',
    summary: 'Lists the busiest keys of a pool, or the paused ones.',
    query: [
      ...PAGE,
      {
        name: 'paused',
        description: 'Lists the paused keys by name. Only these have pages.',
        schema: { type: 'boolean', default: false },
      },
    ],
    responses: {
      200: {
        description: 'As the leader sees them.',
        schema: PoolKeyList,
        example: { slots: 3, activeKeys: 1, complete: true, keys: [ACME] },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listKeys(edge, exchange),
  },
  {
    ...READ,
    path: `${POOL}/overrides`,
    id: 'listPoolOverrides',
    summary: 'Lists the overrides of a pool by key.',
    query: PAGE,
    responses: {
      200: {
        description: 'A page.',
        schema: PoolOverrideList,
        example: { overrides: [{ key: 'acme', concurrency: 50, rate: null, weight: 3 }] },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listOverrides(edge, exchange),
  },
  {
    ...READ_ON_LEADER,
    path: KEY,
    id: 'getPoolKey',
    query: KEY_QUERY,
    summary: 'Shows what a key uses, what holds it back, and who holds its slots.',
    responses: {
      200: {
        description: 'Any key exists, and an idle one uses nothing.',
        schema: PoolKeyDetail,
        example: {
          ...ACME,
          holders: [{ queue: 'pages', group: 'workers', partition: 'acme/doc-17', slots: 3 }],
        },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => showKey(edge, exchange),
  },
  {
    ...WRITE,
    method: 'PUT',
    path: KEY,
    id: 'setPoolKey',
    query: KEY_QUERY,
    summary: 'Gives one key its own limits or weight.',
    input: { isDestructive: true },
    body: {
      schema: PoolKeyBody,
      isRequired: true,
      examples: { 'a large customer': { concurrency: 50, weight: 3 } },
    },
    responses: CHANGED,
    handler: (edge) => bodyHandler(edge, (exchange, body) => setKey(edge, { exchange, body })),
  },
  {
    ...WRITE,
    method: 'DELETE',
    path: KEY,
    id: 'deletePoolKey',
    query: KEY_QUERY,
    summary: "Gives a key the pool's limits again. Its pause stays.",
    responses: CHANGED,
    handler: (edge) => (exchange) => setKey(edge, { exchange }),
  },
  {
    ...PAUSE,
    path: `${KEY}/pause`,
    id: 'pausePoolKey',
    query: KEY_QUERY,
    summary: 'Stops delivery for one key in all groups of its pool.',
    handler: (edge) => bodyHandler(edge, (exchange, body) => pauseKey(edge, exchange, body, true)),
  },
  {
    ...WRITE,
    method: 'POST',
    path: `${KEY}/resume`,
    id: 'resumePoolKey',
    query: KEY_QUERY,
    summary: 'Ends the pause of a key, and wakes waiting pops.',
    responses: pauseResponses(null),
    handler: (edge) => bodyHandler(edge, (exchange, body) => pauseKey(edge, exchange, body, false)),
  },
  {
    ...PAUSE,
    path: '/api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause-key',
    id: 'pauseKeyOfPartition',
    query: [nameParameter('partition')],
    summary:
      "Pauses the key of a partition in its group's pool, for a worker that knows neither name.",
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) => pauseKeyOfPartition(edge, exchange, body)),
  },
];

/** The routes and schemas of pools. */
export const POOLS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
