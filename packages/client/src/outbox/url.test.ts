// Which certificates are checked. Nothing here connects.

import { afterEach, expect, test, vi } from 'vitest';
import { candidatesOf } from './url.ts';

afterEach(() => vi.unstubAllEnvs());

async function isVerified(address: string, env: Record<string, string> = {}): Promise<boolean> {
  for (const name of ['NODE_EXTRA_CA_CERTS', 'NODE_OPTIONS', 'PGSSLMODE', 'PGHOST'])
    vi.stubEnv(name, env[name] ?? '');
  const choices = (await candidatesOf(`postgres://u@${address}`)).flat() as {
    ssl: object | false;
  }[];
  return choices.every(
    ({ ssl }) => ssl && !('rejectUnauthorized' in ssl) && !('checkServerIdentity' in ssl),
  );
}

test.each([
  ['db.example.com/d?sslmode=require', {}],
  ['db.example.com/d?sslmode=prefer', {}],
  ['db.example.com/d?sslmode=allow', {}],
  ['db.example.com/d?sslnegotiation=direct', {}],
  ['db.example.com/d', { PGSSLMODE: 'require' }],
  ['/d?sslmode=require', { PGHOST: 'db.example.com' }],
  ['203.0.113.7/d?sslmode=require', {}],
  ['db/d?sslmode=require', { NODE_EXTRA_CA_CERTS: 'own.pem' }],
  ['10.0.0.7/d?sslmode=require', { NODE_OPTIONS: '--use-system-ca' }],
])('%s with %j is verified, as in release 0.5.0', async (address, env) => {
  expect(await isVerified(address, env)).toBe(true);
});

test.each([
  ['db.example.com/d', {}],
  ['db.example.com/d?sslmode=no-verify', {}],
  ['db.example.com/d?sslmode=require&uselibpqcompat=true', {}],
  ['db/d?sslmode=require', {}],
  ['db.apps.svc.cluster.local/d?sslmode=prefer', {}],
  ['10.0.0.7/d?sslmode=require', {}],
  ['localhost/d?sslmode=require', { NODE_EXTRA_CA_CERTS: 'own.pem' }],
])('%s with %j is read as psql does', async (address, env) => {
  expect(await isVerified(address, env)).toBe(false);
});
