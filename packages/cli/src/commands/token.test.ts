import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jwtVerify } from 'jose';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../program.ts';

const JWT_SECRET = 'a-secret-for-tests-0123456789abcdef';

async function token(args: string, env: Record<string, string> = { JWT_SECRET }) {
  const result = { out: '', error: '' };
  const exitCode = await runCli(['token', ...args.split(' ')], {
    version: '1.2.3',
    env,
    writeOut: (text) => void (result.out += text),
    writeError: (text) => void (result.error += text),
    runBroker: () => expect.fail('no broker is started'),
  });
  const verify = () => jwtVerify(result.out.trimEnd(), Buffer.from(JWT_SECRET));
  return { ...result, exitCode, verify };
}

test('a token lasts an hour and has only the claims that were asked for', async () => {
  const { payload, protectedHeader } = await (await token('--role read-only')).verify();
  expect(protectedHeader.alg).toBe('HS256');
  expect(payload).toEqual({ role: 'read-only', iat: payload.iat, exp: payload.iat! + 3600 });
});

test('a token follows the settings of the broker', async () => {
  const minted = await token('-r admin -s ana -t acme -q orders -q eu.* -e never', {
    JWT_SECRET: `"${JWT_SECRET}"\r`,
    JWT_ALGORITHM: 'hs512',
    JWT_ISSUER: 'us',
    JWT_AUDIENCE: 'queen',
    JWT_ROLES_CLAIM: 'level',
    JWT_ROLE_ADMIN: 'root',
    JWT_TENANT_CLAIM: 'org',
  });
  const { payload, protectedHeader } = await minted.verify();
  expect(protectedHeader.alg).toBe('HS512');
  expect(payload).toEqual({
    sub: 'ana',
    level: 'root',
    org: 'acme',
    queues: ['orders', 'eu.*'],
    iss: 'us',
    aud: 'queen',
    iat: payload.iat,
  });
});

test('where tenants are required, a token without one is a cluster admin or is refused', async () => {
  const env = { JWT_SECRET, JWT_TENANT_CLAIM: 'org' };
  expect((await (await token('-r admin', env)).verify()).payload.role).toBe('cluster-admin');
  expect((await (await token('-r admin -t acme', env)).verify()).payload.role).toBe('admin');
  expect((await token('-r read-only', env)).error).toContain('add --tenant');
});

test('the secret may be in a file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'queen-ts-token-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const JWT_SECRET_FILE = join(folder, 'secret');
  writeFileSync(JWT_SECRET_FILE, `${JWT_SECRET}\n`);
  const { payload } = await (await token('-r admin', { JWT_SECRET_FILE })).verify();
  expect(payload.role).toBe('admin');
});

test.each([
  ['-r admin', { JWT_SECRET_FILE: JWT_SECRET }, 'a readable file'],
  ['-r admin', {}, 'set JWT_SECRET'],
  ['-s ana', { JWT_SECRET }, '--role'],
  ['-r root', { JWT_SECRET }, 'read-write'],
  ['-r admin -t acme', { JWT_SECRET }, 'JWT_TENANT_CLAIM'],
  ['-r admin -e 0', { JWT_SECRET }, '15m'],
  ['-r admin -q *.dlq', { JWT_SECRET }, 'prefix'],
  ['-r admin -s a\nb', { JWT_SECRET }, 'control characters'],
  ['-r admin', { JWT_SECRET, JWT_ALGORITHM: 'RS256' }, 'JWT_ALGORITHM'],
])('token %j prints no token and names the problem', async (args, env, expected) => {
  const { out, error, exitCode } = await token(args, env);
  expect({ out, exitCode }).toEqual({ out: '', exitCode: 1 });
  expect(error).toContain(expected);
  expect(error).not.toContain(JWT_SECRET);
});
