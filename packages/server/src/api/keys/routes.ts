// The routes of keys and client tokens.

import { formatUuid } from '@queen-ts/base';
import { RESULT_ROW_BYTES } from '@queen-ts/engine';
import { auditChange } from '../../security/auth/audit.ts';
import type { Policy } from '../../security/keys/policy.ts';
import { feature, Reply, route, takes } from '../contract/index.ts';
import { reserveResponse } from '../tenancy/within-shares.ts';
import {
  changeKey,
  checkedText,
  creationOf,
  formatDate,
  hashOf,
  policyOf,
  subjectOf,
  tableOf,
  tenantOf,
  warningOf,
} from './keys.ts';
import * as schemas from './schemas.ts';
import { mint, TOKEN_BODY } from './tokens.ts';

const OPERATOR = { role: 'admin' } as const;

const CHANGE = { ...OPERATOR, errors: ['not_configured', 'key_unknown'] } as const;

const CHANGED = {
  200: { description: 'Every node applies it within about a second.', schema: schemas.KeyChanged },
};

const POLICY = {
  grants: [{ queue: 'orders', partition: '{sub}', ops: ['read'] }],
  limits: { sub_rps: 10 },
};
const key_hash = '5e'.repeat(32);

export const KEYS_API = feature({ section: 'Keys and client tokens', scope: 'cluster', schemas }, [
  route({
    ...OPERATOR,
    on: 'POST /api/v1/tokens',
    id: 'mintToken',
    submitsNothing: true,
    openTo: 'keys',
    summary: 'Mints a client token for one subject.',
    description: 'The caller is a key, or an admin that names one. The token is not stored.',
    responses: { 201: { description: 'The token.', schema: schemas.ClientToken } },
    errors: ['invalid_request', 'key_unknown', 'key_ambiguous', 'not_configured'],
    body: TOKEN_BODY,
    handle: mint,
  }),
  route({
    ...CHANGE,
    on: 'POST /api/cp/keys',
    id: 'createKey',
    summary: 'Registers a key by the hash of its secret.',
    body: takes(schemas.KeyBody, { shop: { name: 'shop', key_hash, ...POLICY } }),
    responses: {
      200: {
        description: 'A key has this hash already. Nothing was changed.',
        schema: schemas.KeyCreated,
      },
      201: { description: 'The key is new.', schema: schemas.KeyCreated },
    },
    async handle(call) {
      const { edge, exchange, body } = call;
      const change = creationOf(body);
      auditChange(exchange, { tenant: change.tenant, name: change.name, grants: body.grants });
      const { id, existed } = await changeKey(call, formatUuid(edge.ids.mint(1)), change);
      const created = { id, existed, ...warningOf(body) };
      return existed ? created : new Reply(201, created);
    },
  }),
  route({
    ...OPERATOR,
    on: 'GET /api/cp/keys',
    id: 'listKeys',
    summary: 'Lists the keys that are not revoked, oldest first.',
    responses: {
      200: { description: 'None while authentication is off.', schema: schemas.KeyList },
    },
    async handle({ edge, exchange }) {
      const { keys, blocks } = await tableOf(edge);
      const bytes = keys.reduce((sum, { policy }) => sum + RESULT_ROW_BYTES + policy.length, 0);
      await reserveResponse(edge, exchange, bytes);
      const blocksOf = Map.groupBy(blocks, ({ id }) => id);
      const listed = keys
        .filter(({ signingKey }) => signingKey !== '')
        .map(({ id, tenant, name, hash, policy, createdUs }) => ({
          id,
          cluster_id: tenant,
          name,
          key_hash: hash,
          ...(JSON.parse(policy) as Policy),
          created_at: formatDate(createdUs),
          blocked: blocksOf.get(id)?.length ?? 0,
        }));
      return { keys: listed };
    },
  }),
  route({
    ...CHANGE,
    on: 'PUT /api/cp/keys/:keyId/policy',
    id: 'setKeyPolicy',
    summary: 'Replaces the grants and limits of a key, also for the tokens that it has minted.',
    body: takes(schemas.KeyPolicyBody, { policy: POLICY }),
    responses: CHANGED,
    async handle(call) {
      const policy = policyOf(call.body);
      auditChange(call.exchange, call.body);
      await changeKey(call, call.params.keyId, { op: 'policy', policy });
      return { ok: true, ...warningOf(call.body) };
    },
  }),
  route({
    ...CHANGE,
    on: 'POST /api/cp/keys/:keyId/rotate',
    id: 'rotateKey',
    summary: 'Replaces the secret of a key. Its tokens stay valid.',
    body: takes(schemas.RotateKeyBody, { 'an hour of grace': { key_hash, grace_seconds: 3600 } }),
    responses: CHANGED,
    async handle(call) {
      const [hash, graceSeconds] = [hashOf(call.body), call.body.grace_seconds];
      await changeKey(call, call.params.keyId, { op: 'rotate', hash, graceSeconds });
      return { ok: true };
    },
  }),
  route({
    ...CHANGE,
    on: 'DELETE /api/cp/keys/:keyId',
    id: 'revokeKey',
    summary: 'Revokes a key and all its tokens.',
    responses: { 200: { description: 'The key is revoked.', schema: schemas.KeyRevoked } },
    async handle(call) {
      const { existed } = await changeKey(call, call.params.keyId, { op: 'revoke' });
      return { ok: true, already_revoked: existed };
    },
  }),
  route({
    ...CHANGE,
    on: 'POST /api/cp/keys/:keyId/blocks',
    id: 'blockSubject',
    summary: 'Refuses the tokens of one subject, and mints none for it.',
    body: takes(schemas.BlockBody, { block: { sub: 'order-1001', reason: 'a leaked link' } }),
    responses: CHANGED,
    async handle(call) {
      const sub = subjectOf(call.body.sub);
      const reason = call.body.reason ? checkedText('reason', call.body.reason, 256) : '';
      auditChange(call.exchange, { sub, reason });
      await changeKey(call, call.params.keyId, { op: 'block', sub, reason });
      return { ok: true };
    },
  }),
  route({
    ...CHANGE,
    on: 'DELETE /api/cp/keys/:keyId/blocks/:sub',
    id: 'unblockSubject',
    summary: 'Ends the block of a subject.',
    responses: { 200: { description: 'The subject is not blocked.', schema: schemas.Unblocked } },
    async handle(call) {
      const { keyId, sub } = call.params;
      const { existed } = await changeKey(call, keyId, { op: 'unblock', sub: subjectOf(sub) });
      return { ok: true, existed };
    },
  }),
  route({
    ...OPERATOR,
    on: 'GET /api/cp/clusters/:tenant/blocks',
    id: 'listBlocks',
    summary: "Lists the blocks of a tenant's keys.",
    responses: { 200: { description: 'Oldest first.', schema: schemas.BlockList } },
    async handle({ edge, exchange, params }) {
      const tenant = tenantOf(params.tenant);
      const { keys, blocks } = await tableOf(edge);
      const ids = new Set(keys.flatMap((key) => (key.tenant === tenant ? key.id : [])));
      const own = blocks.filter(({ id }) => ids.has(id));
      await reserveResponse(edge, exchange, own.length * RESULT_ROW_BYTES);
      return {
        blocks: own.map(({ id, sub, reason, atUs }) => ({
          key: id,
          sub,
          reason: reason || null,
          at: formatDate(atUs),
        })),
      };
    },
  }),
]);
