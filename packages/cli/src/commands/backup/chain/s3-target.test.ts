// The S3 target against one mock on loopback, which is the bucket, STS and the container's credential endpoint.

import { createHash } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BackupSimulation } from '../../../testing/backup-simulation.ts';
import { s3Target } from './s3-target.ts';

const KEYS = { ACCESS_KEY_ID: 'id', SECRET_ACCESS_KEY: 'secret', SESSION_TOKEN: 'first' };
const BYTES = Buffer.from('bytes');
const xml = (fields: object): string =>
  Object.entries(fields)
    .map(([tag, it]) => `<${tag}>${typeof it === 'object' ? xml(it) : it}</${tag}>`)
    .join('');
const refusal = (Code: string, status = 400) => [status, xml({ Error: { Code, Message: Code } })];

class MockAws {
  /** The only session token that has not expired. */
  token = 'first';
  /** By host name and path. */
  readonly objects = new Map<string, Buffer>();
  readonly folder = mkdtempSync(join(tmpdir(), 'queen-s3-'));
  url = '';
  /** How far its clock is ahead of ours. */
  aheadMs = 0;

  async start() {
    const server = createServer((request, response) => {
      void buffer(request).then((bytes) => {
        const [status, body] = this.#respond(request, bytes);
        response
          .writeHead(status, { date: new Date(Date.now() + this.aheadMs).toUTCString() })
          .end(body);
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${server.address().port}`;
    onTestFinished(() => {
      server.close().closeAllConnections();
      rmSync(this.folder, { recursive: true });
      vi.unstubAllEnvs();
      vi.restoreAllMocks();
    });
    return this;
  }

  file(name: string, text: string) {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** No setting of this machine applies, and every endpoint is the mock. */
  open(variables: Record<string, string>) {
    for (const name of Object.keys(process.env))
      if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    const all = {
      EC2_METADATA_DISABLED: 'true',
      EC2_METADATA_SERVICE_ENDPOINT: this.url,
      ENDPOINT_URL: this.url,
      ENDPOINT_URL_STS: this.url,
      CONFIG_FILE: join(this.folder, 'config'),
      SHARED_CREDENTIALS_FILE: join(this.folder, 'credentials'),
      ...variables,
    };
    for (const [name, value] of Object.entries(all)) vi.stubEnv(`AWS_${name}`, value);
    return s3Target('s3://acme/queen', process.env);
  }

  #respond({ method, url, headers }: IncomingMessage, body: Buffer) {
    const keys = {
      AccessKeyId: 'id',
      SecretAccessKey: 'secret',
      Expiration: new Date(Date.now() + 3_600_000).toISOString(),
    };
    if (headers.authorization === 'pod')
      return [200, JSON.stringify({ ...keys, Token: this.token })];
    if (body.includes('WebIdentityToken=pod')) {
      const AssumeRoleWithWebIdentityResult = {
        Credentials: { ...keys, SessionToken: this.token },
      };
      return [200, xml({ AssumeRoleWithWebIdentityResponse: { AssumeRoleWithWebIdentityResult } })];
    }
    const signed = String(headers['x-amz-date']).replace(/(....)(..)(.....)(..)/, '$1-$2-$3:$4:');
    if (Math.abs(Date.parse(signed) - Date.now() - this.aheadMs) > 900_000)
      return refusal('RequestTimeTooSkewed', 403);
    if (headers['x-amz-security-token'] !== this.token) return refusal('ExpiredToken');
    if (Object.keys(headers).some((it) => it.includes('checksum')))
      return refusal('NotImplemented');
    const { hostname, pathname, searchParams } = new URL(`http://${headers.host}${url}`);
    if (searchParams.has('list-type')) return [200, xml({ ListBucketResult: { KeyCount: 0 } })];
    const key = hostname + pathname;
    if (method === 'PUT') {
      if (headers['content-md5'] !== createHash('md5').update(body).digest('base64'))
        return refusal('InvalidRequest');
      this.objects.set(key, body);
      return [200];
    }
    if (!this.objects.has(key)) return refusal('NoSuchKey', 404);
    if (method === 'DELETE') this.objects.delete(key);
    return [200, this.objects.get(key)];
  }
}

test('uses a bucket that requires Content-MD5 and knows no other checksum', async () => {
  const target = (await new MockAws().start()).open(KEYS);
  await target.write('a/b', BYTES);
  expect(await target.read('a/b')).toEqual(BYTES);
  await target.remove('a/b');
  await target.remove('a/b');
  expect(await target.read('a/b')).toBeUndefined();
});

test.each([
  ['', 's3.localhost/acme/queen/a/b'],
  ['virtual', 'acme.s3.localhost/queen/a/b'],
])('the addressing style "%s" writes to %s', async (style, key) => {
  const aws = await new MockAws().start();
  const { lookup } = dns;
  vi.spyOn(dns, 'lookup').mockImplementation((_, ...rest) => lookup('127.0.0.1', ...rest));
  const target = aws.open({
    ...KEYS,
    S3_ADDRESSING_STYLE: style,
    ENDPOINT_URL_S3: aws.url.replace('127.0.0.1', 's3.localhost'),
  });
  await target.write('a/b', BYTES);
  expect([...aws.objects.keys()]).toEqual([key]);
});

test.each<[string, (aws: MockAws) => Record<string, string>]>([
  [
    'a web identity',
    (aws) => ({
      ROLE_ARN: 'arn:aws:iam::1:role/backup',
      WEB_IDENTITY_TOKEN_FILE: aws.file('jwt', 'pod'),
    }),
  ],
  [
    'a container',
    (aws) => ({
      CONTAINER_CREDENTIALS_FULL_URI: aws.url,
      CONTAINER_AUTHORIZATION_TOKEN_FILE: aws.file('jwt', 'pod'),
    }),
  ],
  [
    'a profile',
    (aws) => ({
      SHARED_CREDENTIALS_FILE: aws.file(
        'credentials',
        `[default]\naws_access_key_id=id\naws_secret_access_key=secret\naws_session_token=${aws.token}`,
      ),
    }),
  ],
])('takes the credentials of %s, and renews them when they expire', async (_, provide) => {
  const aws = await new MockAws().start();
  const target = aws.open(provide(aws));
  await target.write('a/b', BYTES);
  aws.token = 'second';
  provide(aws);
  expect(await target.read('a/b')).toEqual(BYTES);
});

test('a running backup ends when the token in its environment expires', async () => {
  const aws = await new MockAws().start();
  const say = (line: string): void => {
    if (line.startsWith('stored a full backup')) aws.token = 'second';
  };
  await expect(
    new BackupSimulation().follow(Infinity, { target: aws.open(KEYS), say }),
  ).rejects.toThrow('AWS_SESSION_TOKEN has expired');
});

test('follows the clock of the store, and still reports other refusals', async () => {
  const aws = await new MockAws().start();
  const target = aws.open(KEYS);
  aws.aheadMs = 1_200_000;
  expect(await target.list()).toEqual(new Map());
  aws.aheadMs = -1_200_000;
  await Promise.all([target.write('a', BYTES), target.write('b', BYTES)]);
  aws.aheadMs = 0;
  expect(await target.read('b')).toEqual(BYTES);
  aws.aheadMs = 1_200_000;
  aws.token = 'second';
  await expect(target.list()).rejects.toThrow('AWS_SESSION_TOKEN has expired');
});

test('names missing credentials and wrong variables', async () => {
  const aws = await new MockAws().start();
  await expect(aws.open({}).list()).rejects.toThrow('S3 needs credentials');
  expect(() => aws.open({ S3_ADDRESSING_STYLE: 'host' })).toThrow('auto, path or virtual');
  expect(() => aws.open({ ENDPOINT_URL_S3: 'http://' })).toThrow('not an HTTP URL');
});
