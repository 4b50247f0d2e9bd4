// The routes of KV, and the switches of KV and timers.

import { readKvNamespaces, readStateSummary } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { ErrorCode, OutcomeFor } from '@queen-ts/protocol';
import { BODY_READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import { feature, returns, route, takes, takesBytes } from '../contract/index.ts';
import type { Shown } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { callKv, callOneKey, listKv, refuseQuery } from './kv.ts';
import * as schemas from './schemas.ts';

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
  path: '/api/v1/kv/:ns/:key',
  hasRestParameter: true,
  input: { isDestructive: true, reviewsBodyOnDemand: true, tolerated: OPTION_NAMES },
} as const;

const TIME = '2026-01-05T09:30:00.000000Z';
const ROW = { key: 'user/42', value: { plan: 'pro' }, version: 21 };
const READ_ROW = { ...ROW, expiresAt: null, updatedAt: TIME };
const PUT_RESULT = { index: 0, op: 'put', applied: true, ...ROW, expiresAt: null };

const SWITCHES = {
  role: 'admin',
  responses: {
    200: returns(schemas.Switches, {
      kvEnabled: true,
      timersScheduleEnabled: true,
      timersFireEnabled: true,
      quotaTenants: 0,
      quotaAgeMs: null,
      quotaHot: 0,
    }),
  },
} as const;

const ONE_RESULT = 'The result, or `kv_precondition` when a `required` condition is lost.';

export const KV_API = feature({ section: 'KV', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/kv',
    id: 'kvCall',
    takesJoinedCalls: true,
    role: 'read-write',
    returnsPages: true,
    openTo: 'clients',
    input: { isDestructive: true, reviewsBodyOnDemand: true },
    summary: 'Reads and writes keys in one atomic step.',
    description:
      'Up to 256 operations on 1,024 keys, each key written at most once. Conditions are decided on ' +
      'the state before the call, and a read sees the writes listed before it. A missing key or a ' +
      'lost condition is a result with status 200.',
    body: takesBytes(schemas.KvBody, {
      'write a key': [{ op: 'put', ns: 'app', key: ROW.key, value: ROW.value, forever: true }],
      'count up to a limit': [{ op: 'incr', ns: 'rate', key: 'acme', max: 100, ttlSeconds: 60 }],
    }),
    responses: {
      200: returns(
        schemas.KvResponse,
        { results: [PUT_RESULT] },
        'One result per operation, or `kv_precondition` and no changes.',
      ),
    },
    errors: [...KV_STORE_ERRORS, ...INPUT_ERRORS],
    handle: callKv,
  }),
  route({
    ...ONE_KEY,
    on: 'GET /api/v1/kv/:ns/:key',
    id: 'kvGet',
    role: 'read-only',
    openTo: 'clients',
    input: { tolerated: OPTION_NAMES },
    summary: 'Reads one key.',
    description: 'The header `ETag` has the version. A missing key is `found: false`, not a 404.',
    responses: {
      200: returns(schemas.KvPathResponse, { index: 0, op: 'get', found: true, ...READ_ROW }),
    },
    errors: [...INPUT_ERRORS, 'overloaded', 'outcome_unknown', 'kv_disabled', 'rate_limited'],
    handle: (call) => callOneKey(call, 'get'),
  }),
  route({
    ...ONE_KEY,
    on: 'PUT /api/v1/kv/:ns/:key',
    id: 'kvPut',
    role: 'read-write',
    openTo: 'clients',
    summary: 'Writes one key.',
    body: takesBytes(schemas.KvPutBody, { 'without expiry': { value: ROW.value, forever: true } }),
    responses: { 200: returns(schemas.KvPathResponse, PUT_RESULT, ONE_RESULT) },
    errors: [...KV_STORE_ERRORS, ...INPUT_ERRORS],
    handle: (call) => callOneKey(call, 'put'),
  }),
  route({
    ...ONE_KEY,
    on: 'DELETE /api/v1/kv/:ns/:key',
    id: 'kvDelete',
    role: 'read-write',
    openTo: 'clients',
    summary: 'Deletes one key.',
    body: {
      ...takesBytes(schemas.KvDeleteBody, { 'if unchanged': { expect: 21 } }),
      isRequired: false,
    },
    responses: {
      200: returns(
        schemas.KvPathResponse,
        { index: 0, op: 'delete', applied: true, ...ROW },
        ONE_RESULT,
      ),
    },
    errors: [...INPUT_ERRORS, 'kv_disabled'],
    handle: (call) => callOneKey(call, 'delete'),
  }),
  route({
    on: 'GET /api/v1/resources/kv/namespaces',
    id: 'kvNamespaces',
    role: 'read-only',
    input: { tolerated: OPTION_NAMES },
    summary: 'Lists the namespaces that have keys.',
    responses: {
      200: returns(
        schemas.KvNamespaces,
        { namespaces: [{ namespace: 'app', keys: 1 }], truncated: false },
        'Sorted by name. A count may include keys that expired in the last second.',
      ),
    },
    errors: ['kv_bad_request'],
    handle({ edge, exchange }) {
      refuseQuery(exchange);
      return readState(edge, readKvNamespaces, 'leader');
    },
  }),
  route({
    on: 'POST /api/v1/resources/kv/list',
    id: 'kvList',
    role: 'read-only',
    input: { reviewsBodyOnDemand: true, tolerated: OPTION_NAMES },
    summary: 'Lists the keys of a namespace, page by page.',
    description: 'Works also while KV is switched off.',
    body: takesBytes(schemas.KvListBody, { 'first page': { namespace: 'app' } }),
    responses: {
      200: returns(
        schemas.KvPage,
        { rows: [READ_ROW], truncated: false, nextAfter: null },
        'Rows in the byte order of their keys. Go on until `truncated` is false.',
      ),
    },
    errors: KV_READ_ERRORS,
    handle: listKv,
  }),
  route({
    ...SWITCHES,
    on: 'GET /api/v1/system/kv-timers',
    id: 'showStateSwitches',
    section: 'Maintenance',
    scope: 'cluster',
    summary: 'Shows whether KV and timers are switched on.',
    handle: async ({ edge }) =>
      switchesBody((await readState(edge, readStateSummary, 'leader')).switches),
  }),
  route({
    ...SWITCHES,
    on: 'POST /api/v1/system/kv-timers',
    id: 'setStateSwitches',
    section: 'Maintenance',
    scope: 'cluster',
    summary: 'Switches KV and timers on or off in the whole cluster.',
    body: takes(schemas.SwitchesBody, { 'KV on': { kv: true } }),
    async handle({ edge, write, body }) {
      if (Object.keys(body).length === 0) {
        const message = 'send at least one of kv, timersSchedule and timersFire, as true or false';
        throw new BrokerError('bad_request', message);
      }
      return switchesBody(await submitCommand(edge, write, { kind: 'setSwitches', ...body }));
    },
  }),
]);

function switchesBody(
  switches: Omit<OutcomeFor<'setSwitches'>, 'kind'>,
): Shown<typeof schemas.Switches> {
  return {
    kvEnabled: switches.kv,
    timersScheduleEnabled: switches.timersSchedule,
    timersFireEnabled: switches.timersFire,
    quotaTenants: 0,
    quotaAgeMs: null,
    quotaHot: 0,
  };
}
