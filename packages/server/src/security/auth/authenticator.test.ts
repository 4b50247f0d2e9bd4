import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, onTestFinished, test } from 'vitest';
import { readJwt } from '../../config/jwt-settings.ts';
import { createLog } from '../../logging/log.ts';
import { JWT_ENV, sign } from '../../testing/tokens.ts';
import { Authenticator } from './authenticator.ts';

const NOW = 1_800_000_000;
const RSA = generateKeyPairSync('rsa', { modulusLength: 2048 });
const EC = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const P384 = generateKeyPairSync('ec', { namedCurve: 'P-384' });
const ED = generateKeyPairSync('ed25519');
const OTHER_ED = generateKeyPairSync('ed25519');
const pemOf = ({ publicKey }) => publicKey.export({ type: 'spki', format: 'pem' });
const jwkOf = ({ publicKey }, kid) => ({ ...publicKey.export({ format: 'jwk' }), kid });

function setUp(env = {}) {
  const time = { seconds: 0 };
  const clock = { wallUs: () => (NOW + time.seconds) * 1e6, monotonicUs: () => time.seconds * 1e6 };
  const lines: string[] = [];
  const sink = { write: (line) => void lines.push(line) };
  const log = createLog({ logLevel: 'trace', logJson: true, nodeId: 1 }, sink);
  const authenticator = new Authenticator(
    readJwt({ ...JWT_ENV, JWT_AUDIENCE: '*', ...env })!,
    clock,
    log,
  );
  /** `ok`, or the reason of the refusal. */
  const check = async (token) =>
    Promise.resolve(authenticator.identify(await token)).then(
      () => 'ok',
      (error) => error.reason,
    );
  return { authenticator, time, lines, check };
}

describe('algorithms', () => {
  const secret = Buffer.from(JWT_ENV.JWT_SECRET);
  const KEYS = {
    HS256: secret,
    HS384: secret,
    HS512: secret,
    ES256: EC.privateKey,
    EdDSA: ED.privateKey,
    RS256: RSA.privateKey,
    RS384: RSA.privateKey,
    RS512: RSA.privateKey,
    PS256: RSA.privateKey,
    ES384: P384.privateKey,
    Ed25519: ED.privateKey,
  };

  test.each([
    ['HS256', RSA, 'HS256'],
    ['HS384', RSA, 'HS384'],
    ['HS512', RSA, 'HS512'],
    ['RS256', RSA, 'RS256 RS384 RS512'],
    ['RS384', RSA, 'RS384'],
    ['RS512', RSA, 'RS512'],
    ['ES256', EC, 'ES256'],
    ['PS256', RSA, 'PS256'],
    ['eddsa', ED, 'EdDSA Ed25519'],
    ['auto', P384, 'HS256 HS384 HS512 ES384'],
    ['auto', RSA, 'HS256 HS384 HS512 RS256 RS384 RS512 PS256'],
    ['auto', EC, 'HS256 HS384 HS512 ES256'],
  ])('JWT_ALGORITHM=%s accepts exactly its algorithms', async (name, pair, expected) => {
    const { check } = setUp({ JWT_ALGORITHM: name, JWT_PUBLIC_KEY: pemOf(pair) });
    for (const [alg, key] of Object.entries(KEYS)) {
      expect(await check(sign({}, { alg }, key)), alg).toBe(
        expected.includes(alg) ? 'ok' : 'algorithm',
      );
    }
  });

  test('the public key is never an HMAC secret, and a key inside the token is never used', async () => {
    const env = { JWT_ALGORITHM: 'auto', JWT_PUBLIC_KEY: pemOf(ED) };
    for (const pem of [pemOf(ED), pemOf(ED).trim()]) {
      const confused = sign({}, { alg: 'HS256' }, Buffer.from(pem));
      expect(await setUp(env).check(confused)).toBe('signature');
      expect(await setUp({ ...env, JWT_SECRET: '' }).check(confused)).toBe('algorithm');
    }
    const header = { alg: 'EdDSA', jwk: jwkOf(OTHER_ED, 'mine') };
    expect(await setUp(env).check(sign({}, header, OTHER_ED.privateKey))).toBe('signature');
  });
});

describe('claims', () => {
  test('the scheme may be in any case, or absent', async () => {
    const token = await sign({});
    for (const scheme of ['', 'Bearer ', 'bEARER  ']) {
      expect(await setUp().check(scheme + token)).toBe('ok');
    }
  });

  test('subject, tenant, grants and renamed roles are read', async () => {
    const { authenticator } = setUp({ JWT_ROLES_ARRAY_CLAIM: 'groups', JWT_ROLE_ADMIN: 'ops' });
    const claims = { sub: 42, tenant: 'acme', queues: [], role: 'admin', groups: ['read-only'] };
    expect(await authenticator.identify(await sign(claims))).toMatchObject({
      principal: { subject: '42', tenant: 'acme', isTenantFromToken: true, grants: [] },
      roles: ['read-only'],
    });
    expect(await authenticator.identify(await sign({ groups: ['ops'] }))).toMatchObject({
      principal: { subject: null, tenant: DEFAULT_TENANT, grants: undefined },
      roles: ['admin'],
    });
  });

  test.each([
    ...[null, '', 7, ['a'], 'a\n', 'x'.repeat(129)].map((tenant) => ({ tenant })),
    ...[null, 'orders', [''], [1], ['*.dlq'], {}].map((queues) => ({ queues })),
    ...[{}, 'a\nb', '\uD800', 'x'.repeat(1025)].map((sub) => ({ sub })),
    { exp: 'never' },
    { exp: null },
    { nbf: '1' },
    { iat: 'now' },
  ])('malformed claims are refused (%#)', async (claims) => {
    expect(await setUp().check(sign(claims))).toBe('claims');
  });

  test.each([
    ['org.id', { org: { id: 'acme' } }],
    ['org.id', { 'org.id': 'acme', org: { id: 'other' } }],
    ['kubernetes.io.namespace', { 'kubernetes.io': { namespace: 'acme' } }],
    ['https://example.com/org.id', { 'https://example.com/org': { id: 'acme' } }],
  ])('the tenant claim %s may be a path (%#)', async (JWT_TENANT_CLAIM, claims) => {
    const { authenticator } = setUp({ JWT_TENANT_CLAIM });
    const { principal } = await authenticator.identify(await sign({ role: 'admin', ...claims }));
    expect(principal).toMatchObject({ tenant: 'acme', isTenantFromToken: true });
  });

  test.each([['acme'], [['acme']], [null]])('a tenant path through %j is refused', async (org) => {
    expect(await setUp({ JWT_TENANT_CLAIM: 'org.id' }).check(sign({ org }))).toBe('claims');
  });

  test('with JWT_TENANT_CLAIM only a cluster admin needs no tenant', async () => {
    const { authenticator, check } = setUp({ JWT_TENANT_REQUIRED: undefined });
    expect(await check(sign({ role: 'admin', tenant_id: 'acme' }))).toBe('claims');
    const ofDefault = await authenticator.identify(await sign({ tenant: DEFAULT_TENANT }));
    expect(ofDefault.principal.tenant).toBe(DEFAULT_TENANT);
    expect(await check(sign({ role: 'admin' }))).toBe('claims');
    expect(await check(sign({ role: 'admin', tenant: 'acme' }))).toBe('ok');
    const rolesOf = async (claims) => (await authenticator.identify(await sign(claims))).roles;
    expect(await rolesOf({ role: 'cluster-admin' })).toEqual(['admin']);
    expect(await rolesOf({ role: 'cluster-admin', tenant: 'acme' })).toEqual([]);
    expect(() => setUp({ JWT_TENANT_REQUIRED: '1', JWT_TENANT_CLAIM: '' })).toThrow('needs');
  });

  test('only scopes are split at spaces', async () => {
    const { authenticator } = setUp({ JWT_ROLES_ARRAY_CLAIM: 'scope' });
    const token = await sign({ role: 'tenant admin', scope: 'openid read-only' });
    expect((await authenticator.identify(token)).roles).toEqual(['read-only']);
  });

  test('JWT_CLOCK_SKEW applies to exp, nbf and iat', async () => {
    const { check } = setUp({ JWT_CLOCK_SKEW: '10' });
    expect(await check(sign({ exp: NOW - 9, nbf: NOW + 10, iat: NOW + 10 }))).toBe('ok');
    expect(await check(sign({ exp: NOW - 10 }))).toBe('expired');
    expect(await check(sign({ nbf: NOW + 11 }))).toBe('not_yet_valid');
    expect(await check(sign({ iat: NOW + 11 }))).toBe('issued_in_future');
  });
});

describe('the cache', () => {
  test('returns a verified token synchronously until it expires', async () => {
    const { authenticator, time, check } = setUp();
    const token = await sign({ exp: NOW + 60 });
    const first = authenticator.identify(token);
    expect(authenticator.identify(token)).toBe(first);
    const identity = await first;
    time.seconds = 89.999;
    expect(authenticator.identify(token)).toBe(identity);
    time.seconds = 90;
    expect(await check(token)).toBe('expired');
    expect(authenticator.cachedCount).toBe(0);
  });

  test('holds no refused token, and drops the oldest when it is full @slow', async () => {
    const { authenticator, check } = setUp();
    expect(await check(sign({}, { alg: 'HS256' }, Buffer.alloc(32)))).toBe('signature');
    expect(authenticator.cachedCount).toBe(0);
    const filler = 'x'.repeat(750_000);
    const tokens = await Promise.all(Array.from({ length: 10 }, (_, i) => sign({ i, filler })));
    for (const token of tokens) expect(await check(token)).toBe('ok');
    expect(authenticator.cachedCount).toBe(8);
    expect(authenticator.identify(tokens[9])).not.toBeInstanceOf(Promise);
    expect(await check(tokens[0])).toBe('ok');
  });
});

describe('a JWKS endpoint', () => {
  const A = sign({}, { alg: 'RS256', kid: 'a' }, RSA.privateKey);
  const B = sign({}, { alg: 'ES256', kid: 'b' }, EC.privateKey);

  async function setUpJwks(keys, env = {}) {
    const endpoint = {
      keys,
      fetches: 0,
      respond: (response) => response.end(JSON.stringify({ keys: endpoint.keys })),
    };
    const server = createServer((_request, response) => {
      endpoint.fetches += 1;
      endpoint.respond(response);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => {
      server.close();
      server.closeAllConnections();
    });
    const JWT_JWKS_URL = `http://127.0.0.1:${server.address().port}/keys?key=private-part`;
    const settings = { JWT_ALGORITHM: 'auto', JWT_SECRET: '', JWT_JWKS_TIMEOUT_MS: '20000' };
    return { endpoint, ...setUp({ ...settings, JWT_JWKS_URL, ...env }) };
  }

  test('rotation: a new key is fetched on demand, and a removed key takes its tokens along', async () => {
    const { endpoint, time, check } = await setUpJwks([jwkOf(RSA, 'a')]);
    expect(await Promise.all([check(A), check(B), check(A)])).toEqual(['ok', 'unknown_key', 'ok']);
    endpoint.keys = [jwkOf(RSA, 'a'), jwkOf(EC, 'b')];
    time.seconds = 4.9;
    expect([await check(B), endpoint.fetches]).toEqual(['keys_unavailable', 1]);
    time.seconds = 5;
    expect([await check(B), await check(A), endpoint.fetches]).toEqual(['ok', 'ok', 2]);

    endpoint.keys = [jwkOf(EC, 'b')];
    time.seconds = 5 + 3599;
    expect([await check(A), endpoint.fetches]).toEqual(['ok', 2]);
    // A busy node does not wait for the periodic refresh.
    time.seconds = 5 + 3600;
    expect(await check(A)).toBe('ok');
    await expect.poll(() => check(A), { timeout: 20_000 }).not.toBe('ok');
    expect([await check(B), endpoint.fetches]).toEqual(['ok', 3]);
    time.seconds += 5;
    expect(await check(A)).toBe('unknown_key');
  });

  test('after an idle time, not even the first request passes with a removed key', async () => {
    const { endpoint, time, check } = await setUpJwks([jwkOf(RSA, 'a')]);
    expect(await check(A)).toBe('ok');
    endpoint.keys = [];
    time.seconds = 86_400;
    expect(await Promise.all([check(A), check(A)])).toEqual(['unknown_key', 'unknown_key']);
  });

  test('a token without kid is tried with every key that fits, also a new one', async () => {
    const { endpoint, time, check } = await setUpJwks([jwkOf(ED, 'x'), jwkOf(RSA, 'a')]);
    const token = sign({}, { alg: 'EdDSA' }, OTHER_ED.privateKey);
    expect(await check(token)).toBe('signature');
    endpoint.keys.push(jwkOf(OTHER_ED, 'y'));
    time.seconds = 5;
    expect(await check(token)).toBe('ok');
  });

  test('shared secrets and encryption keys in the set verify nothing', async () => {
    const secret = Buffer.alloc(32, 1);
    const oct = { kty: 'oct', kid: 's', k: secret.toString('base64url') };
    const { check } = await setUpJwks([oct, { ...jwkOf(RSA, 'a'), use: 'enc' }]);
    expect(await check(A)).toBe('unknown_key');
    expect(await check(sign({}, { alg: 'HS256', kid: 's' }, secret))).toBe('algorithm');
  });

  test.each([
    ['drops the connection', (response) => response.destroy()],
    ['responds 500', (response) => response.writeHead(500).end('{"keys":[]}')],
    ['redirects', (response) => response.writeHead(302, { location: '/keys' }).end()],
    ['sends no key set', (response) => response.end('private-part')],
    ['sends too much', (response) => response.end(`{"keys":[]}${' '.repeat(2 ** 20)}`)],
  ])('that %s keeps the known keys and admits no other', async (_name, fail) => {
    const { authenticator, endpoint, time, lines, check } = await setUpJwks([jwkOf(RSA, 'a')]);
    const { respond } = endpoint;
    expect(await check(A)).toBe('ok');
    Object.assign(endpoint, { respond: fail, keys: [jwkOf(EC, 'b')] });
    time.seconds = 86_400;
    const fresh = sign({ sub: 'new' }, { alg: 'RS256', kid: 'a' }, RSA.privateKey);
    expect([await check(A), await check(fresh)]).toEqual(['ok', 'ok']);
    expect([await check(B), await check(B)]).toEqual(['keys_unavailable', 'keys_unavailable']);
    expect(authenticator.keySet!.failureCount).toBe(1);
    expect(lines).toEqual([expect.stringContaining('cannot fetch JWT_JWKS_URL')]);
    expect(lines[0]).not.toContain('private-part');

    endpoint.respond = respond;
    time.seconds += 5;
    expect([await check(B), await check(A)]).toEqual(['ok', 'keys_unavailable']);
  });

  test('that never responds times out, and the node admits nobody', async () => {
    const { endpoint, check } = await setUpJwks([], { JWT_JWKS_TIMEOUT_MS: '20' });
    endpoint.respond = () => {};
    expect(await check(A)).toBe('keys_unavailable');
  });
});
