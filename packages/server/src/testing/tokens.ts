// Tokens for tests, and the settings of a node that accepts them.

import { SignJWT } from 'jose';
import type { JWTHeaderParameters } from 'jose';

/** The environment of a node with HS256 authentication and tenants, which also accepts tokens without a tenant. */
export const JWT_ENV = {
  JWT_ENABLED: 'true',
  JWT_SECRET: 'a-secret-for-tests-0123456789abcdef',
  JWT_TENANT_CLAIM: 'tenant',
  JWT_TENANT_REQUIRED: 'false',
} as const;

type Key = Parameters<SignJWT['sign']>[0];

/** Signs `claims` as they are; by default with the secret of {@link JWT_ENV}. */
export function sign(
  claims: Record<string, unknown>,
  header: JWTHeaderParameters = { alg: 'HS256' },
  key: Key = Buffer.from(JWT_ENV.JWT_SECRET),
): Promise<string> {
  return new SignJWT(claims).setProtectedHeader(header).sign(key);
}

/** Request headers with the token that {@link sign} returns. */
export async function bearer(...args: Parameters<typeof sign>): Promise<{ authorization: string }> {
  return { authorization: `Bearer ${await sign(...args)}` };
}
