// The recipes of the manual, each with a token in its provider's shape. Keys come from a local server.

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { parseEnv } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readJwt } from '../../config/jwt-settings.ts';
import { createLog } from '../../logging/log.ts';
import { SYSTEM_CLOCK } from '../../system/system.ts';
import { sign } from '../../testing/tokens.ts';
import { Authenticator } from './authenticator.ts';

const PAGE = new URL('../../../../../docs/operating/identity-providers.md', import.meta.url);
const [COMMON, ...SECTIONS] = readFileSync(PAGE, 'utf8').split('\n## ');
const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const jwk = { ...publicKey.export({ format: 'jwk' }), kid: 'k', use: 'sig' };
const server = createServer((_, response) => response.end(JSON.stringify({ keys: [jwk] })));

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => void server.close());

async function identify(provider, claims, env = {}) {
  const section = SECTIONS.find((text) => text.startsWith(provider));
  const recipe = [COMMON, section].map((text) => /```ini\n([^]*?)```/.exec(text)[1]).join('');
  const JWT_JWKS_URL = `http://127.0.0.1:${server.address().port}/`;
  const settings = readJwt({ ...parseEnv(recipe), ...env, JWT_JWKS_URL });
  const log = createLog({ logLevel: 'silent', logJson: true, nodeId: 1 }, { write() {} });
  const token = await sign(claims, { alg: 'RS256', kid: 'k' }, privateKey);
  return new Authenticator(settings, SYSTEM_CLOCK, log).identify(token);
}

const KEYCLOAK = {
  iss: 'https://sso.example.com/realms/shop',
  aud: ['queen', 'account'],
  scope: 'profile email',
  realm_access: { roles: ['offline_access', 'read-write'] },
  resource_access: { queen: { roles: ['read-only'] } },
};
const AUTH0 = {
  iss: 'https://shop.eu.auth0.com/',
  aud: ['https://queen.example.com', 'https://shop.eu.auth0.com/userinfo'],
  sub: 'auth0|1',
  permissions: ['queen:write'],
};
const ENTRA = { iss: 'https://login.microsoftonline.com/TENANT_ID/v2.0', aud: 'CLIENT_ID' };
const COGNITO = {
  iss: 'https://cognito-idp.eu-west-1.amazonaws.com/POOL_ID',
  client_id: 'CLIENT_ID',
  token_use: 'access',
};

test.each([
  ['Keycloak', KEYCLOAK, 'read-write'],
  ['Auth0', AUTH0, 'read-write'],
  ['Microsoft', { ...ENTRA, roles: ['Queen.Admin'] }, 'admin'],
  ['Microsoft', { ...ENTRA, scp: 'User.Read Queen.Write' }, 'read-write'],
  ['Amazon', { ...COGNITO, scope: 'queen/write other/read' }, 'read-write'],
  ['Amazon', { ...COGNITO, scope: 'openid', 'cognito:groups': ['admin'] }, 'admin'],
])(
  '%s: a token has its role, and one for another service is refused',
  async (name, claims, role) => {
    expect((await identify(name, claims)).roles).toEqual([role]);
    const foreign = identify(name, { ...claims, aud: 'other', client_id: 'other' });
    await expect(foreign).rejects.toMatchObject({ reason: 'audience' });
  },
);

test("Keycloak's client roles and Auth0's organizations", async () => {
  const clientRoles = { JWT_ROLES_ARRAY_CLAIM: 'resource_access.queen.roles' };
  expect((await identify('Keycloak', KEYCLOAK, clientRoles)).roles).toEqual(['read-only']);
  const tenants = { JWT_TENANT_CLAIM: 'org_id' };
  const member = await identify('Auth0', { ...AUTH0, org_id: 'org_1' }, tenants);
  expect(member.principal.tenant).toBe('org_1');
  await expect(identify('Auth0', AUTH0, tenants)).rejects.toMatchObject({ reason: 'claims' });
});
