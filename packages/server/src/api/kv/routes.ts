// The routes of KV, and the switches of KV and timers.

import type { ErrorCode } from '@queen-ts/protocol';
import { BODY_READ_ERRORS, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { ResponseShape } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { callHandler, listHandler, namespacesHandler, pathHandler } from './kv.ts';
import {
  KvBody,
  KvDeleteBody,
  KvListBody,
  KvNamespaces,
  KvPage,
  KvPathResponse,
  KvPutBody,
  KvResponse,
  SCHEMAS,
  Switches,
  SwitchesBody,
} from './schemas.ts';
import { setSwitchesHandler, showSwitchesHandler } from './switches.ts';

/** What may refuse a call that stores a KV row. */
export const KV_STORE_ERRORS: readonly ErrorCode[] = [
  ...WRITE_ERRORS,
  'kv_disabled',
  'feature_gated',
  'quota_exceeded',
  'storage_quota_exceeded',
  'rate_limited',
  'storage_full',
  'state_full',
];

const INPUT_ERRORS: readonly ErrorCode[] = ['kv_bad_request', 'payload_too_large'];
const KV_READ_ERRORS: readonly ErrorCode[] = [
  ...BODY_READ_ERRORS,
  ...INPUT_ERRORS,
  'outcome_unknown',
  'rate_limited',
];

const KV = { scope: 'tenant', section: 'KV' } as const;

/** As query parameters these reach the handler, which refuses any query with a reason of its own. */
const OPTION_NAMES = [
  'expect',
  'required',
  'ttlSeconds',
  'forever',
  'keepTtl',
  'prefix',
  'after',
  'limit',
];

const ONE_KEY = {
  ...KV,
  path: '/api/v1/kv/:ns/:key',
  hasRestParameter: true,
  input: { isDestructive: true, reviewsBodyOnDemand: true, tolerated: OPTION_NAMES },
} as const satisfies Partial<RouteRecord>;

const TIME = '2026-01-05T09:30:00.000000Z';
const ROW = { key: 'user/42', value: { plan: 'pro' }, version: 21 };
const READ_ROW = { ...ROW, expiresAt: null, updatedAt: TIME };
const PUT_RESULT = { index: 0, op: 'put', applied: true, ...ROW, expiresAt: null };

function oneResult(example: object): ResponseShape {
  const description = 'The result, or `kv_precondition` when a `required` condition is lost.';
  return { description, schema: KvPathResponse, example };
}

const SWITCHES = {
  path: '/api/v1/system/kv-timers',
  role: 'admin',
  scope: 'cluster',
  section: 'Maintenance',
  responses: {
    200: {
      description: 'The switches.',
      schema: Switches,
      example: {
        kvEnabled: true,
        timersScheduleEnabled: true,
        timersFireEnabled: true,
        quotaTenants: 0,
        quotaAgeMs: null,
        quotaHot: 0,
      },
    },
  },
} as const satisfies Partial<RouteRecord>;

const ROUTES: readonly RouteRecord[] = [
  {
    ...KV,
    method: 'POST',
    path: '/api/v1/kv',
    role: 'read-write',
    id: 'kvCall',
    returnsPages: true,
    openTo: 'clients',
    input: { isDestructive: true, reviewsBodyOnDemand: true },
    summary: 'Reads and writes keys in one atomic step.',
    description:
      'Up to 256 operations on 1,024 keys, each key written at most once. Conditions are decided on ' +
      'the state before the call, and a read sees the writes listed before it. A missing key or a ' +
      'lost condition is a result with status 200.',
    takesIdempotencyKey: true,
    body: {
      schema: KvBody,
      isRequired: true,
      examples: {
        'write a key': [{ op: 'put', ns: 'app', key: ROW.key, value: ROW.value, forever: true }],
        'count up to a limit': [{ op: 'incr', ns: 'rate', key: 'acme', max: 100, ttlSeconds: 60 }],
      },
    },
    responses: {
      200: {
        description: 'One result per operation, or `kv_precondition` and no changes.',
        schema: KvResponse,
        example: { results: [PUT_RESULT] },
      },
    },
    errors: [...KV_STORE_ERRORS, ...INPUT_ERRORS],
    handler: callHandler,
  },
  {
    ...ONE_KEY,
    method: 'GET',
    role: 'read-only',
    id: 'kvGet',
    openTo: 'clients',
    input: { tolerated: OPTION_NAMES },
    summary: 'Reads one key.',
    description: 'The header `ETag` has the version. A missing key is `found: false`, not a 404.',
    responses: { 200: oneResult({ index: 0, op: 'get', found: true, ...READ_ROW }) },
    errors: [
      ...READ_ERRORS,
      ...INPUT_ERRORS,
      'overloaded',
      'outcome_unknown',
      'kv_disabled',
      'rate_limited',
    ],
    handler: (edge) => pathHandler(edge, 'get'),
  },
  {
    ...ONE_KEY,
    method: 'PUT',
    role: 'read-write',
    id: 'kvPut',
    openTo: 'clients',
    summary: 'Writes one key.',
    takesIdempotencyKey: true,
    body: {
      schema: KvPutBody,
      isRequired: true,
      examples: { 'without expiry': { value: ROW.value, forever: true } },
    },
    responses: { 200: oneResult(PUT_RESULT) },
    errors: [...KV_STORE_ERRORS, ...INPUT_ERRORS],
    handler: (edge) => pathHandler(edge, 'put'),
  },
  {
    ...ONE_KEY,
    method: 'DELETE',
    role: 'read-write',
    id: 'kvDelete',
    openTo: 'clients',
    summary: 'Deletes one key.',
    takesIdempotencyKey: true,
    body: { schema: KvDeleteBody, isRequired: false, examples: { 'if unchanged': { expect: 21 } } },
    responses: { 200: oneResult({ index: 0, op: 'delete', applied: true, ...ROW }) },
    errors: [...WRITE_ERRORS, ...INPUT_ERRORS, 'kv_disabled'],
    handler: (edge) => pathHandler(edge, 'delete'),
  },
  {
    ...KV,
    method: 'GET',
    path: '/api/v1/resources/kv/namespaces',
    role: 'read-only',
    id: 'kvNamespaces',
    input: { tolerated: OPTION_NAMES },
    summary: 'Lists the namespaces that have keys.',
    responses: {
      200: {
        description: 'Sorted by name. A count may include keys that expired in the last second.',
        schema: KvNamespaces,
        example: { namespaces: [{ namespace: 'app', keys: 1 }], truncated: false },
      },
    },
    errors: [...READ_ERRORS, 'kv_bad_request'],
    handler: namespacesHandler,
  },
  {
    ...KV,
    method: 'POST',
    path: '/api/v1/resources/kv/list',
    role: 'read-only',
    id: 'kvList',
    input: { reviewsBodyOnDemand: true, tolerated: OPTION_NAMES },
    summary: 'Lists the keys of a namespace, page by page.',
    description: 'Works also while KV is switched off.',
    body: {
      schema: KvListBody,
      isRequired: true,
      examples: { 'first page': { namespace: 'app' } },
    },
    responses: {
      200: {
        description: 'Rows in the byte order of their keys. Go on until `truncated` is false.',
        schema: KvPage,
        example: { rows: [READ_ROW], truncated: false, nextAfter: null },
      },
    },
    errors: KV_READ_ERRORS,
    handler: listHandler,
  },
  {
    ...SWITCHES,
    method: 'GET',
    id: 'showStateSwitches',
    summary: 'Shows whether KV and timers are switched on.',
    errors: READ_ERRORS,
    handler: showSwitchesHandler,
  },
  {
    ...SWITCHES,
    method: 'POST',
    id: 'setStateSwitches',
    summary: 'Switches KV and timers on or off in the whole cluster.',
    takesIdempotencyKey: true,
    body: { schema: SwitchesBody, isRequired: true, examples: { 'KV on': { kv: true } } },
    errors: [...WRITE_ERRORS],
    handler: setSwitchesHandler,
  },
];

export const KV_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
