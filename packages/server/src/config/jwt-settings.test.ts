import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { readConfig } from './config.ts';
import { settingsWithoutEffect } from './unsupported.ts';

const ON = { JWT_ENABLED: 'true' };
const HS = { ...ON, JWT_SECRET: 'hidden-secret-0123456789abcdef-012' };
const ED = generateKeyPairSync('ed25519');
const PUBLIC = ED.publicKey.export({ type: 'spki', format: 'pem' });
const PRIVATE = ED.privateKey.export({ type: 'pkcs8', format: 'pem' });
const WEAK = generateKeyPairSync('rsa', { modulusLength: 1024 }).publicKey.export({
  type: 'spki',
  format: 'pem',
});

test.each([
  [ON, 'need JWT_SECRET'],
  [{ JWT_SECRET: 'hidden' }, 'JWT_SECRET is set, but JWT_ENABLED is not'],
  [{ JWT_PUBLIC_KEY: PUBLIC, JWT_ENABLED: '' }, 'JWT_PUBLIC_KEY is set, but JWT_ENABLED is not'],
  [{ JWT_JWKS_URL: 'http://127.0.0.1/hidden' }, 'JWT_JWKS_URL is set, but JWT_ENABLED is not'],
  [{ ...ON, JWT_JWKS_URL: 'http://127.0.0.1/hidden' }, 'no key for JWT_ALGORITHM'],
  [{ ...HS, JWT_ALGORITHM: 'RS256' }, 'need JWT_PUBLIC_KEY or JWT_JWKS_URL'],
  [{ ...HS, JWT_ALGORITHM: 'none' }, 'JWT_ALGORITHM="none" is not valid'],
  [{ ...ON, JWT_SECRET: 'hidden'.padEnd(31, '-') }, 'at least 32 random bytes'],
  [{ ...ON, JWT_SECRET: PUBLIC }, 'JWT_SECRET holds a PEM key'],
  [{ ...ON, JWT_ALGORITHM: 'EdDSA', JWT_PUBLIC_KEY: PRIVATE }, 'holds a private key'],
  [{ ...ON, JWT_ALGORITHM: 'EdDSA', JWT_PUBLIC_KEY: 'hidden' }, 'JWT_PUBLIC_KEY is not valid'],
  [{ ...ON, JWT_ALGORITHM: 'RS256', JWT_PUBLIC_KEY: PUBLIC }, 'does not fit JWT_ALGORITHM'],
  [{ ...HS, JWT_ALGORITHM: 'auto', JWT_PUBLIC_KEY: WEAK }, 'at least 2048 bits'],
  [{ ...ON, JWT_ALGORITHM: 'auto', JWT_JWKS_URL: 'http://a:hidden@127.0.0.1/' }, 'credentials'],
  [{ ...ON, JWT_ALGORITHM: 'auto', JWT_JWKS_URL: 'file:///hidden' }, 'an http(s) URL'],
  [{ ...ON, JWT_ALGORITHM: 'auto', JWT_JWKS_URL: 'http://127.0.0.1/hidden' }, 'needs JWT_AUDIENCE'],
  [{ ...ON, JWT_ALGORITHM: 'auto', JWT_PUBLIC_KEY: PUBLIC }, 'needs JWT_AUDIENCE'],
  [{ ...HS, JWT_SKIP_PATHS: '/api/*' }, 'prefixes that end with a slash'],
  [{ QUEEN_CORS_ORIGINS: 'app.example.com' }, 'such as https://app.example.com'],
  [{ QUEEN_CORS_ORIGINS: 'https://app.example.com/app' }, 'without a path'],
  [{ QUEEN_CORS_ORIGINS: 'null' }, 'QUEEN_CORS_ORIGINS="null"'],
  [{ QUEEN_ALLOWED_HOSTS: 'localhost:6632' }, 'without a port'],
])('wrong settings stop the start, and show no key (%#)', (env, expected) => {
  expect(() => readConfig(env)).toThrow(expected);
  expect(() => readConfig(env)).not.toThrow(/hidden|BEGIN/);
});

test('a PEM key may be on one line, and wins over a JWKS URL', () => {
  const env = {
    ...ON,
    JWT_ALGORITHM: 'auto',
    JWT_PUBLIC_KEY: PUBLIC.replaceAll('\n', '\\n'),
    JWT_JWKS_URL: 'http://127.0.0.1/keys',
    JWT_AUDIENCE: '*',
  };
  expect(readConfig(env).jwt!.audience).toBeUndefined();
  expect(readConfig(env).jwt).toMatchObject({ algorithms: ['EdDSA', 'Ed25519'], jwks: undefined });
  expect(settingsWithoutEffect(env)).toEqual(['JWT_JWKS_URL']);
});

test('a secret with JWT_ENABLED off is reported as having no effect', () => {
  expect(settingsWithoutEffect({ JWT_SECRET: 'x', JWT_ENABLED: 'off' })).toEqual(['JWT_SECRET']);
  expect(settingsWithoutEffect({ ...HS, JWT_ISUER: 'x', JWT_ISSUER: 'x' })).toEqual(['JWT_ISUER']);
});

test('a secret that is given as a file is not reported', () => {
  expect(settingsWithoutEffect({ ...ON, JWT_SECRET_FILE: 'secret' })).toEqual([]);
});

test('no path is skipped by default', () => {
  expect(readConfig(HS).jwt!.skipPaths).toEqual([]);
});
