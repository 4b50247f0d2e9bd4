// The settings of the Kafka port.

import { expect, test } from 'vitest';
import { JWT_ENV } from '../testing/tokens.ts';
import { readConfig } from './config.ts';
import { settingsWithoutEffect } from './unsupported.ts';

const ON = { QUEEN_KAFKA_EMBEDDED: 'true', QUEEN_ALLOW_ANONYMOUS: 'true' };

const read = (environment, limitBytes = Infinity) =>
  readConfig({ ...ON, ...environment }, limitBytes).kafka;

test('the port is off by default, and its settings are then reported as having no effect', () => {
  const environment = { QUEEN_KAFKA_ADDR: 'nonsense' };
  expect(readConfig(environment).kafka).toBeUndefined();
  expect(settingsWithoutEffect(environment)).toEqual(['QUEEN_KAFKA_ADDR']);
});

test("Queen MQ's settings that we do not need are reported as having no effect", () => {
  const idle = ['QUEEN_KAFKA_DEDUP_WINDOW_SECONDS', 'QUEEN_KAFKA_PEERS', 'QUEEN_KAFKA_THREADS'];
  const used = { QUEEN_KAFKA_AUTO_CREATE: 'no', QUEEN_KAFKA_MAX_CONNECTIONS: '5' };
  const environment = { ...ON, ...used, ...Object.fromEntries(idle.map((name) => [name, '1'])) };
  expect(settingsWithoutEffect(environment)).toEqual(idle);
  expect(read(environment)).toMatchObject({ autoCreate: false, connectionsMax: 5 });
});

test.each([
  [undefined, undefined, ['127.0.0.1', 9092], ['127.0.0.1', 9092]],
  [':0', undefined, ['127.0.0.1', 0], ['127.0.0.1', 0]],
  ['[::1]:1', undefined, ['::1', 1], ['::1', 1]],
  ['0.0.0.0:9092', 'kafka-1.example:443', ['0.0.0.0', 9092], ['kafka-1.example', 443]],
])('the addresses %s and %s', (QUEEN_KAFKA_ADDR, QUEEN_KAFKA_ADVERTISED_ADDR, ...expected) => {
  const { listen, advertised } = read({ QUEEN_KAFKA_ADDR, QUEEN_KAFKA_ADVERTISED_ADDR });
  expect([listen, advertised].map(({ host, port }) => [host, port])).toEqual(expected);
});

test.each([
  [{ QUEEN_BIND_ADDR: '0.0.0.0' }, 'set QUEEN_KAFKA_ADVERTISED_ADDR'],
  [{ QUEEN_BIND_ADDR: '::' }, 'set QUEEN_KAFKA_ADVERTISED_ADDR'],
  [{ QUEEN_KAFKA_ADVERTISED_ADDR: ':9092' }, 'set QUEEN_KAFKA_ADVERTISED_ADDR'],
  [{ QUEEN_KAFKA_ADVERTISED_ADDR: 'PLAINTEXT://a:9092' }, 'without a scheme'],
  [{ QUEEN_KAFKA_DEFAULT_PARTITIONS: '1025' }, 'from 1 to 1024'],
  [{ QUEEN_KAFKA_GROUP_HEARTBEAT_INTERVAL_MS: '45000' }, 'sessions would end'],
  [{ QUEEN_KAFKA_SASL: 'plain' }, 'set JWT_ENABLED=true'],
  [{ QUEEN_KAFKA_SASL: 'off', ...JWT_ENV }, 'every Kafka client must log in'],
  [{ QUEEN_KAFKA_TLS_CERT: 'cert.pem' }, 'set QUEEN_TLS_CERT'],
])('%j stops the start', (environment, message) => {
  expect(() => read(environment)).toThrow(message);
});

test('a memory limit lowers the default budgets, and not one that is set', () => {
  const settings = read({ QUEEN_KAFKA_FETCH_MAX_BYTES: '50000000' }, 512 * 1024 * 1024);
  expect(settings.inflightBytesMax).toBeLessThan(32 * 1024 * 1024);
  expect(settings.fetchBytesMax).toBe(50_000_000);
});
