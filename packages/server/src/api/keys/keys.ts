// Handlers that create, change and list keys, and that block their subjects.

import { randomBytes } from 'node:crypto';
import { formatUuid } from '@queen-ts/base';
import { RESULT_ROW_BYTES, withoutNewKey } from '@queen-ts/engine';
import { BrokerError, Calendar, DEFAULT_TENANT, parseTenant } from '@queen-ts/protocol';
import type { KeyChange, KeyTable, OutcomeFor } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { pathSegment } from '../../http/request/target.ts';
import { json } from '../../http/response/responses.ts';
import { auditChange } from '../../security/auth/audit.ts';
import { isConfined } from '../../security/auth/claims.ts';
import { requireRole } from '../../security/auth/operation-role.ts';
import type { KeyCopy } from '../../security/keys/key-copy.ts';
import { checkGrants, SUBJECT } from '../../security/keys/policy.ts';
import type { Policy } from '../../security/keys/policy.ts';
import { submitCommand } from '../control.ts';
import type { Write } from '../request-options.ts';
import { reserveResponse } from '../tenancy/within-shares.ts';
import { BlockBody, KeyBody, KeyPolicyBody, RotateKeyBody } from './schemas.ts';

/** Positions in `/api/cp/keys/:keyId/blocks/:sub`. A tenant is where the id is. */
const SEGMENT = { ID: 3, SUB: 5 } as const;

/** The policy travels with every command of the key's clients. */
const POLICY_BYTES_MAX = 16 * 1024;

type Body = Write & { readonly body: Uint8Array };

/** `POST /api/cp/keys`. */
export async function createKey(edge: Edge, write: Body): Promise<Response> {
  const sent = readJsonBody(KeyBody, write.body);
  const change = creationOf(sent);
  auditChange(write.exchange, { tenant: change.tenant, name: change.name, grants: sent.grants });
  const { id, existed } = await submit(edge, write, change, formatUuid(edge.ids.mint(1)));
  return json({ id, existed, ...warningOf(sent) }, existed ? 200 : 201);
}

/** Throws if {@link createKey} would refuse the body or its caller. Changes nothing. */
export async function checkKey(edge: Edge, { exchange, body }: Body): Promise<void> {
  requireRole(exchange, 'admin', 'checking a key');
  if (isConfined(principalOf(exchange)))
    throw new BrokerError(
      'forbidden',
      'checking a key needs a token without a tenant or "queues" claim',
    );
  const change = creationOf(readJsonBody(KeyBody, body));
  keysOf(edge);
  const result = withoutNewKey((await tableOf(edge)).keys, change);
  if (result?.kind === 'refused') throw new BrokerError(result.code, result.message);
}

/** `PUT /api/cp/keys/:keyId/policy`. */
export async function setPolicy(edge: Edge, write: Body): Promise<Response> {
  const sent = readJsonBody(KeyPolicyBody, write.body);
  const policy = policyOf(sent);
  auditChange(write.exchange, sent);
  await submit(edge, write, { op: 'policy', policy });
  return json({ ok: true, ...warningOf(sent) });
}

/** `POST /api/cp/keys/:keyId/rotate`. */
export async function rotateKey(edge: Edge, write: Body): Promise<Response> {
  const sent = readJsonBody(RotateKeyBody, write.body);
  await submit(edge, write, { op: 'rotate', hash: hashOf(sent), graceSeconds: sent.grace_seconds });
  return json({ ok: true });
}

/** `DELETE /api/cp/keys/:keyId`. */
export async function revokeKey(edge: Edge, exchange: Exchange): Promise<Response> {
  const { existed } = await submit(edge, { exchange }, { op: 'revoke' });
  return json({ ok: true, already_revoked: existed });
}

/** `POST /api/cp/keys/:keyId/blocks`. */
export async function blockSubject(edge: Edge, write: Body): Promise<Response> {
  const sent = readJsonBody(BlockBody, write.body);
  const sub = subjectOf(sent.sub);
  const reason = sent.reason ? checkedText('reason', sent.reason, 256) : '';
  auditChange(write.exchange, { sub, reason });
  await submit(edge, write, { op: 'block', sub, reason });
  return json({ ok: true });
}

/** `DELETE /api/cp/keys/:keyId/blocks/:sub`. */
export async function unblockSubject(edge: Edge, exchange: Exchange): Promise<Response> {
  const sub = subjectOf(pathSegment(exchange, SEGMENT.SUB));
  const { existed } = await submit(edge, { exchange }, { op: 'unblock', sub });
  return json({ ok: true, existed });
}

/** `GET /api/cp/keys`. */
export async function listKeys(edge: Edge, exchange: Exchange): Promise<Response> {
  const { keys, blocks } = await tableOf(edge);
  const bytes = keys.reduce((sum, { policy }) => sum + RESULT_ROW_BYTES + policy.length, 0);
  await reserveResponse(edge, exchange, bytes);
  const blocksOf = Map.groupBy(blocks, ({ id }) => id);
  const rows = keys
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
  return json({ keys: rows });
}

/** `GET /api/cp/clusters/:tenant/blocks`. */
export async function listBlocks(edge: Edge, exchange: Exchange): Promise<Response> {
  const tenant = tenantOf(pathSegment(exchange, SEGMENT.ID));
  const { keys, blocks } = await tableOf(edge);
  const ids = new Set(keys.flatMap((key) => (key.tenant === tenant ? key.id : [])));
  const own = blocks.filter(({ id }) => ids.has(id));
  await reserveResponse(edge, exchange, own.length * RESULT_ROW_BYTES);
  const rows = own.map(({ id, sub, reason, atUs }) => ({
    key: id,
    sub,
    reason: reason || null,
    at: formatDate(atUs),
  }));
  return json({ blocks: rows });
}

/** Throws `not_configured` while authentication is off, where a key would seem to protect something. */
export function keysOf({ accessControl }: Edge): KeyCopy {
  if (accessControl.authenticator !== undefined) return accessControl.authenticator.clients.keys;
  throw new BrokerError(
    'not_configured',
    'keys and client tokens need authentication: set JWT_ENABLED=true',
  );
}

/** Throws `bad_request` unless `sub` can be the subject of a client token. */
export function subjectOf(sub: string): string {
  if (SUBJECT.test(sub)) return sub;
  throw invalid('sub must be 1 to 255 visible ASCII characters other than "*", "$", "{" and "}"');
}

/** A date in microseconds as text. */
export function formatDate(dateUs: number): string {
  return Calendar.UNCORRECTED.formatUs(dateUs);
}

async function tableOf(edge: Edge): Promise<KeyTable> {
  const { keys } = edge.accessControl.authenticator?.clients ?? {};
  await keys?.refresh('leader');
  return keys?.table ?? { keys: [], blocks: [] };
}

async function submit(
  edge: Edge,
  write: Write,
  change: KeyChange,
  id = pathSegment(write.exchange, SEGMENT.ID),
): Promise<OutcomeFor<'changeKey'>> {
  const keys = keysOf(edge);
  const outcome = await submitCommand(edge, write, { kind: 'changeKey', id, change });
  keys.expire();
  return outcome;
}

function creationOf(sent: z.infer<typeof KeyBody>): Extract<KeyChange, { op: 'create' }> {
  const tenant = sent.cluster_id === undefined ? DEFAULT_TENANT : tenantOf(sent.cluster_id);
  const name = checkedText('name', sent.name, 128);
  const signingKey = randomBytes(32).toString('hex');
  return { op: 'create', tenant, name, hash: hashOf(sent), signingKey, policy: policyOf(sent) };
}

function policyOf({ grants, limits = {}, token_ttl_max_s }: z.infer<typeof KeyPolicyBody>): string {
  checkGrants(grants, 'grants');
  for (const owner of ['key', 'sub'] as const) {
    if (limits[`${owner}_burst`] !== undefined && limits[`${owner}_rps`] === undefined) {
      throw invalid(`limits.${owner}_rps is missing: a burst needs a rate`);
    }
  }
  const policy = JSON.stringify({ grants, limits, token_ttl_max_s } satisfies Policy);
  if (Buffer.byteLength(policy) <= POLICY_BYTES_MAX) return policy;
  throw invalid(
    `the policy must be at most ${POLICY_BYTES_MAX} bytes of JSON: use fewer or shorter grants`,
  );
}

function warningOf({ grants }: Pick<Policy, 'grants'>): { warning?: string } {
  const at = grants.findIndex(
    ({ ops, group = '*' }) => ops.includes('consume') && /[*{]/.test(group),
  );
  if (at < 0) return {};
  return {
    warning: `grants[${at}] lets clients create consumer groups, each of which holds back retention: name one group`,
  };
}

function hashOf({ key_hash: hash }: { readonly key_hash: string }): string {
  if (/^[\da-f]{64}$/i.test(hash)) return hash.toLowerCase();
  throw invalid('key_hash must be the SHA-256 of the secret, as 64 hex digits');
}

function tenantOf(text: string): string {
  const tenant = parseTenant(text);
  if (tenant !== undefined) return tenant;
  throw invalid('the tenant must be 1 to 128 bytes without control characters');
}

function checkedText(field: string, text: string, bytesMax: number): string {
  if (/^[^\p{Cc}\p{Cs}]+$/u.test(text) && Buffer.byteLength(text) <= bytesMax) return text;
  throw invalid(`${field} must be 1 to ${bytesMax} bytes without control characters`);
}

function invalid(message: string): BrokerError {
  return new BrokerError('bad_request', message);
}
