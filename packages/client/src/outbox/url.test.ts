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

test.each([
  [
    'u:a#b?c@d%2F%@h:1/d',
    { user: 'u', password: 'a#b?c@d/%', host: 'h', port: '1', database: 'd' },
  ],
  ['h:1?user=a@b&password=c+d', { user: 'a@b', password: 'c+d', host: 'h', port: '1' }],
  ['u:p@h?application_name=a@b', { password: 'p', host: 'h', application_name: 'a@b' }],
  ['[::1]/a%20b?connection_limit=5&gssencmode=disable', { host: '::1', database: 'a b' }],
])('%s has its parts', async (address, parts) => {
  expect((await candidatesOf(`postgres://${address}`))[0]![0]).toMatchObject(parts);
});

test.each([
  ['service=shop', 'does not support service'],
  ['hostaddr=127.0.0.1', 'does not support hostaddr'],
  ['sslmod=require', 'does not support sslmod'],
  ['gssencmode=require', 'must be one of disable, prefer'],
  ['channel_binding=required', 'must be one of disable, prefer, require'],
  ['require_auth=md5,!none', 'require_auth must list'],
  ['sslcrl=list.pem', 'sslcrl'],
])('%s is refused, also in the options of a pool', async (query, problem) => {
  const url = `postgres://h/d?${query}`;
  for (const database of [url, { connectionString: url }])
    await expect(candidatesOf(database)).rejects.toThrow(problem);
});

test('what would reach another server is refused', async () => {
  await expect(candidatesOf('host=h dbname=d')).rejects.toThrow('must have the form');
  await expect(candidatesOf('postgres://u:a/b@h/d')).rejects.toThrow('%2F');
  vi.stubEnv('PGSERVICE', 'shop');
  await expect(candidatesOf('postgres:///')).rejects.toThrow('PGSERVICE');
});
