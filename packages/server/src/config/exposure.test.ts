import { expect, test } from 'vitest';
import { JWT_ENV } from '../testing/tokens.ts';
import { readConfig } from './config.ts';
import { settingsWithoutEffect } from './unsupported.ts';

const OPEN = { QUEEN_ALLOW_ANONYMOUS: 'true' };
const MEMBER = {
  QUEEN_RAFT_REPLICATOR: 'raft',
  QUEEN_RAFT_PEERS: '1=a:7400/a:6632',
  QUEEN_RAFT_TOKEN: 'secret',
};

test('a node without settings listens on loopback, and so does its Kafka port', () => {
  expect(readConfig({ QUEEN_KAFKA_EMBEDDED: 'true' })).toMatchObject({
    bindAddress: '127.0.0.1',
    kafka: { listen: { host: '127.0.0.1' } },
  });
});

test.each(['127.0.0.2', '::1', 'localhost'])('%s needs no authentication', (QUEEN_BIND_ADDR) => {
  expect(readConfig({ QUEEN_BIND_ADDR }).bindAddress).toBe(QUEEN_BIND_ADDR);
});

test.each([
  ...['0.0.0.0', '::', '10.0.0.1', 'queen-1', '127.example.com'].map((QUEEN_BIND_ADDR) => ({
    QUEEN_BIND_ADDR,
  })),
  { QUEEN_KAFKA_ADDR: '10.0.0.1:9092', QUEEN_KAFKA_EMBEDDED: 'true' },
])('%j needs authentication, or leave to go without', (env) => {
  const refusal = new RegExp(`^${Object.keys(env)[0]} .*JWT_ENABLED=true.*ALLOW_ANONYMOUS=true`);
  expect(() => readConfig(env)).toThrow(refusal);
  expect(() => readConfig({ ...env, JWT_ENABLED: 'false' })).toThrow(refusal);
  expect(readConfig({ ...env, ...OPEN }).jwt).toBeUndefined();
  expect(readConfig({ ...env, ...JWT_ENV }).jwt).toBeDefined();
  expect(settingsWithoutEffect({ ...env, ...OPEN })).toEqual([]);
});

test('a member does not start without an address, and learns all that it lacks at once', () => {
  expect(() => readConfig(MEMBER)).toThrow(/needs QUEEN_BIND_ADDR.*QUEEN_ALLOW_ANONYMOUS/);
  expect(() => readConfig({ ...MEMBER, ...JWT_ENV })).toThrow(/needs QUEEN_BIND_ADDR.*network$/);
});
