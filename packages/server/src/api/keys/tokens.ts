// POST /api/v1/tokens: mints a client token. Nothing is stored.

import { BrokerError } from '@queen-ts/protocol';
import type { StoredKey } from '@queen-ts/protocol';
import type { z } from 'zod';
import { readJsonBody } from '../../http/body/json-body.ts';
import { principalOf } from '../../http/request/principal.ts';
import { AccessError } from '../../security/auth/access-error.ts';
import { signToken } from '../../security/keys/clients.ts';
import type { KeyCopy } from '../../security/keys/key-copy.ts';
import { checkGrants, separatorIn } from '../../security/keys/policy.ts';
import type { Policy } from '../../security/keys/policy.ts';
import { takes } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { formatDate, keysOf, subjectOf } from './keys.ts';
import { TokenBody } from './schemas.ts';
import type { ClientToken } from './schemas.ts';

const BODY_BYTES_MAX = 64 * 1024;
/** The token must fit into a header line, of which nginx allows 8 KiB. */
const ALLOW_BYTES_MAX = 4096;
const TTL_SECONDS_DEFAULT = 3600;

/** The body. Its errors have Queen MQ's code for this route. */
export const TOKEN_BODY = {
  ...takes(TokenBody, { 'one order': { sub: 'order-1001', ttlSeconds: 600 } }),
  bytesMax: BODY_BYTES_MAX,
  read: readRequest,
};

export async function mint({
  edge,
  exchange,
  body,
}: Call<unknown, unknown, z.infer<typeof TokenBody>>): Promise<Shown<typeof ClientToken>> {
  const { sub, allow, ttlSeconds, key: named } = body;
  const keys = keysOf(edge);
  const key = await keyOf(keys, principalOf(exchange).session?.keyId, named);
  const { grants, token_ttl_max_s: ttlMax } = JSON.parse(key.policy) as Policy;
  if (grants.length === 0) throw invalid('the key must have grants: set its policy');
  const separator = separatorIn(sub, grants) ?? separatorIn(sub, allow ?? []);
  if (separator !== undefined) {
    throw invalid(
      `sub contains "${separator}", which the grants use to keep subjects apart: give them another separator`,
    );
  }
  const expiresIn = ttlSeconds ?? Math.min(TTL_SECONDS_DEFAULT, ttlMax);
  if (expiresIn > ttlMax)
    throw invalid(`ttlSeconds must be at most ${ttlMax}, the limit of the key`);
  if (keys.isBlocked(key.id, sub)) throw new AccessError('blocked');
  const iat = Math.floor(edge.clock.wallUs() / 1e6);
  const exp = iat + expiresIn;
  const token = await signToken(key, { sub, allow, iat, exp });
  return { token, sub, key: key.id, expiresAt: formatDate(exp * 1e6), expiresIn };
}

function readRequest(body: Uint8Array): z.infer<typeof TokenBody> {
  try {
    const sent = readJsonBody(TokenBody, body);
    subjectOf(sent.sub);
    checkGrants(sent.allow ?? [], 'allow');
    if (Buffer.byteLength(JSON.stringify(sent.allow ?? [])) <= ALLOW_BYTES_MAX) return sent;
  } catch (error) {
    throw error instanceof BrokerError ? invalid(error.message) : error;
  }
  throw invalid(`allow must be at most ${ALLOW_BYTES_MAX} bytes of JSON`);
}

/** @param ownId of the key that asks; undefined for an admin. */
async function keyOf(
  keys: KeyCopy,
  ownId: string | undefined,
  named: string | undefined,
): Promise<StoredKey> {
  if (ownId !== undefined) {
    const own = keys.withId(ownId);
    if (own === undefined) throw new AccessError('revoked');
    if (named === undefined || named === own.id || named === own.name) return own;
    throw new BrokerError('forbidden', 'a key can mint only its own tokens: leave out "key"');
  }
  if (named === undefined) throw invalid('key is missing: an admin must name the key');
  await keys.refresh('leader');
  const withId = keys.withId(named);
  const found = withId
    ? [withId]
    : keys.table.keys.filter((it) => it.name === named && it.signingKey !== '');
  if (found.length > 1)
    throw new BrokerError('key_ambiguous', 'several keys have this name: send the id');
  if (found.length === 0)
    throw new BrokerError('key_unknown', 'no key has this id or name, or it is revoked');
  return found[0]!;
}

function invalid(message: string): BrokerError {
  return new BrokerError('invalid_request', message);
}
