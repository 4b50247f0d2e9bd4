// Loading and reloading certificate files.

import { TestAuthority } from '@queen-ts/base/testing';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createLog } from '../../logging/log.ts';
import { CredentialFiles } from './credential-files.ts';

const DAY_MS = 86_400_000;
const authority = new TestAuthority();
const FIRST = { ...authority.issue({ days: 5 }), ca: authority.cert };
const SECOND = { ...authority.issue({ days: 20 }), ca: authority.cert };
const other = new TestAuthority('other-ca');

const UNUSABLE = [
  ['a key of another certificate', { cert: SECOND.cert }, 'X_KEY is not the key of'],
  ['half a certificate', { cert: FIRST.cert.slice(0, 300) }, 'X_CERT has an incomplete'],
  ['half a chain', { cert: FIRST.cert + FIRST.ca.slice(0, 300) }, 'X_CERT has an incomplete'],
  ['an empty certificate', { cert: '' }, 'X_CERT has no PEM certificate'],
  ['swapped files', { cert: FIRST.key, key: FIRST.cert }, 'X_CERT has no PEM certificate'],
  ['half a key', { key: FIRST.key.slice(0, 100) }, 'X_KEY is not a complete PEM private key'],
  ['half an authority', { ca: FIRST.ca.slice(0, 300) }, 'X_CA has an incomplete'],
  ['another authority', { ca: other.cert }, 'X_CERT is not signed by X_CA'],
] as const;

let dir: string;
let lines: string[];
let nowMs: number;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'queen-tls-'));
  lines = [];
  nowMs = Date.now();
});

afterEach(() => rmSync(dir, { recursive: true }));

function write(files: Readonly<Record<string, string>>, folder = dir): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}

function open(serverName?: string): Promise<CredentialFiles> {
  const sink = { write: (line: string) => void lines.push(line) };
  const log = createLog({ logLevel: 'info', logJson: false, nodeId: 1 }, sink);
  const paths = {
    prefix: 'X_',
    cert: join(dir, 'cert'),
    key: join(dir, 'key'),
    ca: join(dir, 'ca'),
    serverName,
  };
  return CredentialFiles.open(paths, { log, nowMs: () => nowMs });
}

describe.each(UNUSABLE)('%s', (_what, files, problem) => {
  test('stops the start', async () => {
    write({ ...FIRST, ...files });
    await expect(open()).rejects.toThrow(problem);
  });

  test('leaves the previous certificate in use and warns once, until it is repaired', async () => {
    write(FIRST);
    const credentials = await open();
    write(files);
    await credentials.reload();
    await credentials.reload();
    expect(credentials).toMatchObject({ current: FIRST, isReloadFailing: true });
    expect(lines).toEqual([expect.stringContaining(problem)]);
    expect(lines[0]).not.toContain(FIRST.key.split('\n')[1]);
    write(SECOND);
    await credentials.reload();
    expect(credentials).toMatchObject({ current: SECOND, isReloadFailing: false });
  });
});

test('the expiry is that of the authority if it ends first, whatever else the CA file holds', async () => {
  const brief = new TestAuthority('brief-ca', undefined, 1);
  write({ ...brief.issue({ days: 365 }), ca: authority.cert + brief.cert });
  expect(Math.round(((await open()).expiresAtMs - nowMs) / DAY_MS)).toBe(1);
  write({ ...SECOND, ca: brief.cert + authority.cert });
  expect(Math.round(((await open()).expiresAtMs - nowMs) / DAY_MS)).toBe(20);
});

test.each([
  ['serverAuth', 'as a client certificate (INVALID_PURPOSE)'],
  ['clientAuth', 'as a server certificate (INVALID_PURPOSE)'],
])('a renewal with only %s is not adopted, and is reported at a start', async (usages, problem) => {
  write(FIRST);
  const credentials = await open();
  write(authority.issue({ usages }));
  nowMs = Date.now();
  await credentials.reload();
  expect([credentials.current, credentials.isReloadFailing]).toEqual([FIRST, true]);
  await open();
  expect(lines).toEqual([expect.stringContaining(problem), expect.stringContaining(problem)]);
});

test('a renewal is adopted only if it keeps the name that members check', async () => {
  write(FIRST);
  const credentials = await open('localhost');
  const renew = async (names: string) => {
    write(authority.issue({ names }));
    nowMs = Date.now();
    await credentials.reload();
  };
  await renew('DNS:other');
  expect([credentials.current, credentials.isReloadFailing]).toEqual([FIRST, true]);
  expect(lines).toEqual([expect.stringContaining('X_CERT is not issued for localhost')]);
  await renew('DNS:other,DNS:localhost');
  expect(credentials.current).not.toEqual(FIRST);
});

test('a missing file or a directory is named by its variable', async () => {
  await expect(open()).rejects.toThrow('cannot read X_CERT (ENOENT)');
  mkdirSync(join(dir, 'cert'));
  await expect(open()).rejects.toThrow('X_CERT must be the path of a PEM file');
});

test('follows the symlink swap of a Kubernetes secret', async () => {
  const publish = (version: string, files: typeof FIRST): void => {
    mkdirSync(join(dir, version));
    write(files, join(dir, version));
    symlinkSync(version, join(dir, '..data_tmp'));
    renameSync(join(dir, '..data_tmp'), join(dir, '..data'));
  };
  publish('..1', FIRST);
  for (const name of Object.keys(FIRST)) symlinkSync(join('..data', name), join(dir, name));
  const credentials = await open();
  const { current, expiresAtMs } = credentials;
  await credentials.reload();
  expect(credentials.current).toBe(current);
  publish('..2', SECOND);
  rmSync(join(dir, '..1'), { recursive: true });
  await credentials.reload();
  expect(credentials.current).toEqual(SECOND);
  expect(Math.round((credentials.expiresAtMs - expiresAtMs) / DAY_MS)).toBe(15);
});

test('switches to a certificate only while it is valid, and warns once of an expiry', async () => {
  write(FIRST);
  const credentials = await open();
  write(SECOND);
  const startMs = nowMs;
  for (const days of [-1, 21, 22]) {
    nowMs = startMs + days * DAY_MS;
    await credentials.reload();
    expect(credentials.current).toEqual(FIRST);
  }
  expect(lines).toEqual([expect.stringMatching('valid only'), expect.stringMatching('expired')]);
  nowMs = startMs;
  await credentials.reload();
  expect(credentials.current).toEqual(SECOND);
});
