// Checks and submits the changes of keys.

import { withoutNewKey } from '@queen-ts/engine';
import { BrokerError, Calendar, DEFAULT_TENANT, parseTenant } from '@queen-ts/protocol';
import type { KeyChange, KeyTable, OutcomeFor } from '@queen-ts/protocol';
import { randomBytes } from 'node:crypto';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { isConfined } from '../../security/auth/claims.ts';
import { requireRole } from '../../security/auth/operation-role.ts';
import type { KeyCopy } from '../../security/keys/key-copy.ts';
import { checkGrants, SUBJECT } from '../../security/keys/policy.ts';
import type { Policy } from '../../security/keys/policy.ts';
import type { Call } from '../contract/index.ts';
import { submitCommand } from '../control.ts';
import { KeyBody } from './schemas.ts';
import type { KeyPolicyBody } from './schemas.ts';

/** The policy travels with every command of the key's clients. */
const POLICY_BYTES_MAX = 16 * 1024;

/** Throws if `POST /api/cp/keys` would refuse the body or its caller. Changes nothing. */
export async function checkKey(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<void> {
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

export async function tableOf(edge: Edge): Promise<KeyTable> {
  const { keys } = edge.accessControl.authenticator?.clients ?? {};
  await keys?.refresh('leader');
  return keys?.table ?? { keys: [], blocks: [] };
}

/** Changes a key, and drops this node's copy of the keys. */
export async function changeKey(
  { edge, write }: Call,
  id: string,
  change: KeyChange,
): Promise<OutcomeFor<'changeKey'>> {
  const keys = keysOf(edge);
  const outcome = await submitCommand(edge, write, { kind: 'changeKey', id, change });
  keys.expire();
  return outcome;
}

export function creationOf(sent: z.infer<typeof KeyBody>): Extract<KeyChange, { op: 'create' }> {
  const tenant = sent.cluster_id === undefined ? DEFAULT_TENANT : tenantOf(sent.cluster_id);
  const name = checkedText('name', sent.name, 128);
  const signingKey = randomBytes(32).toString('hex');
  return { op: 'create', tenant, name, hash: hashOf(sent), signingKey, policy: policyOf(sent) };
}

export function policyOf({
  grants,
  limits = {},
  token_ttl_max_s,
}: z.infer<typeof KeyPolicyBody>): string {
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

export function warningOf({ grants }: Pick<Policy, 'grants'>): { warning?: string } {
  const at = grants.findIndex(
    ({ ops, group = '*' }) => ops.includes('consume') && /[*{]/.test(group),
  );
  if (at < 0) return {};
  return {
    warning: `grants[${at}] lets clients create consumer groups, each of which holds back retention: name one group`,
  };
}

export function hashOf({ key_hash: hash }: { readonly key_hash: string }): string {
  if (/^[\da-f]{64}$/i.test(hash)) return hash.toLowerCase();
  throw invalid('key_hash must be the SHA-256 of the secret, as 64 hex digits');
}

export function tenantOf(text: string): string {
  const tenant = parseTenant(text);
  if (tenant !== undefined) return tenant;
  throw invalid('the tenant must be 1 to 128 bytes without control characters');
}

export function checkedText(field: string, text: string, bytesMax: number): string {
  if (/^[^\p{Cc}\p{Cs}]+$/u.test(text) && Buffer.byteLength(text) <= bytesMax) return text;
  throw invalid(`${field} must be 1 to ${bytesMax} bytes without control characters`);
}

function invalid(message: string): BrokerError {
  return new BrokerError('bad_request', message);
}
