import { expect, test } from 'vitest';
import { readHttpWorkers } from './worker-settings.ts';

const GIB = 1024 ** 3;

test.each([
  [1, 16, 0],
  [2, 16, 0],
  [4, 16, 2],
  [64, 256, 8],
  [16, 0.5, 0],
  [16, 2, 3],
])('%i cores and %f GiB get %i workers', (cores, gibibytes, workers) => {
  expect(readHttpWorkers({}, { cores, memoryBytes: gibibytes * GIB })).toBe(workers);
});

test('the default leaves memory for the Kafka threads', () => {
  const machine = { cores: 16, memoryBytes: 2 * GIB };
  expect(readHttpWorkers({ QUEEN_KAFKA_EMBEDDED: 'true' }, machine)).toBe(2);
});

test('the variable overrides the machine, within its range', () => {
  const machine = { cores: 16, memoryBytes: 64 * GIB };
  expect(readHttpWorkers({ QUEEN_HTTP_WORKERS: '0' }, machine)).toBe(0);
  expect(() => readHttpWorkers({ QUEEN_HTTP_WORKERS: '65' }, machine)).toThrow(
    'QUEEN_HTTP_WORKERS',
  );
});
