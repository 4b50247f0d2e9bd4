// The variables of TLS, and secrets given as files.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readConfig } from './config.ts';
import { settingsWithoutEffect } from './unsupported.ts';

const MEMBER = {
  QUEEN_BIND_ADDR: '127.0.0.1',
  QUEEN_RAFT_REPLICATOR: 'raft',
  QUEEN_RAFT_PEERS: '1=a:7400/a:6632',
  QUEEN_RAFT_TOKEN: 'secret',
};
const CLIENT = { QUEEN_TLS_CERT: 'a.crt', QUEEN_TLS_KEY: 'a.key' };
const PEER = { QUEEN_RAFT_TLS_CERT: 'b.crt', QUEEN_RAFT_TLS_KEY: 'b.key', QUEEN_RAFT_TLS_CA: 'ca' };

test('TLS is off by default, and required between members once their files are set', () => {
  expect(readConfig(MEMBER)).toMatchObject({ clientTls: undefined, peerTls: undefined });
  const environment = { ...MEMBER, ...CLIENT, ...PEER };
  expect(readConfig(environment)).toMatchObject({
    clientTls: { cert: resolve('a.crt'), key: resolve('a.key') },
    peerTls: { mode: 'require', ca: resolve('ca') },
  });
  expect(settingsWithoutEffect(environment)).toEqual([]);
  expect(readConfig({ ...environment, QUEEN_RAFT_TLS_MODE: 'off' }).peerTls).toBeUndefined();
});

test.each([
  [{ QUEEN_TLS_CERT: 'a' }, 'QUEEN_TLS_CERT is set without QUEEN_TLS_KEY'],
  [{ QUEEN_TLS_KEY: 'a' }, 'QUEEN_TLS_KEY is set without QUEEN_TLS_CERT'],
  [{ ...CLIENT, QUEEN_TLS_KEY: '-----BEGIN x' }, /^QUEEN_TLS_KEY holds PEM text: [a-z ]+$/],
  [{ ...MEMBER, ...PEER, QUEEN_RAFT_TLS_CA: '' }, 'without QUEEN_RAFT_TLS_CA'],
  [{ ...MEMBER, QUEEN_RAFT_TLS_MODE: 'dial' }, 'without QUEEN_RAFT_TLS_CERT'],
  [{ ...MEMBER, ...PEER, QUEEN_RAFT_TLS_MODE: 'on' }, 'one of off, accept, dial, require'],
  [PEER, 'this node runs as a single node'],
  [{ ...MEMBER, QUEEN_RAFT_TOKEN_FILE: 'a' }, 'are both set'],
  [{ QUEEN_ENCRYPTION_KEY_FILE: 'f'.repeat(64) }, /^cannot read \w+_FILE \(ENOENT\): [a-z ]+$/],
])('refuses %j', (environment, problem) => {
  expect(() => readConfig(environment)).toThrow(problem);
});

test('a secret is read from its file without the line break, and an empty file is refused', () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-secret-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'secret');
  const files = { QUEEN_RAFT_TOKEN_FILE: file, QUEEN_ENCRYPTION_KEY_FILE: file };
  const environment = { ...MEMBER, QUEEN_RAFT_TOKEN: '', ...files };
  writeFileSync(file, `${'ab'.repeat(32)}\r\n`);
  expect(readConfig(environment)).toMatchObject({
    cluster: { token: 'ab'.repeat(32) },
    encryptionKey: Buffer.alloc(32, 0xab),
  });
  expect(settingsWithoutEffect(environment)).toEqual([]);
  writeFileSync(file, '\n');
  expect(() => readConfig(environment)).toThrow('QUEEN_RAFT_TOKEN_FILE names an empty file');
});
