import { ByteReader, ByteWriter } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { clusterVersionOf } from '../../commands/command-traits.ts';
import { readQueueOptions, writeQueueOptions } from '../../entry/options-codec.ts';
import { CLUSTER_VERSION_MAX } from '../../features/cluster-version/feature.ts';
import { readOption } from './option-value.ts';
import {
  CONFIGURED_QUEUE_DEFAULTS,
  patchQueueOptions,
  QUEUE_OPTION_LIST,
} from './queue-options.ts';

const ON = {
  maxDeliveries: 5,
  backoffMs: [0, 2000],
  windowBufferMaxSeconds: 7,
  dlqRetentionSeconds: 2 ** 31 - 1,
};
const OFF = {
  maxDeliveries: 0,
  backoffMs: [],
  windowBufferMaxSeconds: null,
  dlqRetentionSeconds: 0,
};

function encoded(options) {
  const writer = new ByteWriter();
  writeQueueOptions(writer, options);
  return writer.written();
}
const versionOf = (options) => clusterVersionOf({ kind: 'configure', options });

test.each(Object.entries(ON))('%s is stored alone', (name, value) => {
  const options = patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, { [name]: value });
  expect(readQueueOptions(new ByteReader(encoded(options)))).toStrictEqual({
    ...CONFIGURED_QUEUE_DEFAULTS,
    [name]: value,
  });
});

test('options that are turned off leave no trace', () => {
  const options = patchQueueOptions(patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, ON), OFF);
  expect(options).toStrictEqual(CONFIGURED_QUEUE_DEFAULTS);
  expect(encoded(options)[0]).toBe(21);
});

test.each([{ kafkaPartitions: 1024 }, { kafkaKeys: 'ignore' }])('%j is stored alone', (patch) => {
  const options = patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, patch);
  const read = readQueueOptions(new ByteReader(encoded(options)));
  expect(read).toStrictEqual({ ...CONFIGURED_QUEUE_DEFAULTS, ...patch });
});

test('a queue that is no topic is stored without the options of a topic', () => {
  const patch = { ...ON, kafkaPartitions: 0, kafkaKeys: null };
  expect(encoded(patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, patch))[0]).toBe(25);
});

test.each([{ deadLetterNoticeQueue: 'notices' }, { backoffJitterPercent: 50 }])(
  '%j is stored',
  (patch) => {
    const options = patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, patch);
    expect(readQueueOptions(new ByteReader(encoded(options)))).toEqual({
      ...CONFIGURED_QUEUE_DEFAULTS,
      ...patch,
    });
  },
);

test.each([{ preset: 'jobs' }, { pauseOnFailure: true }, { maxExpiries: 4 }] as const)(
  '%j is stored with what it implies',
  (patch) => {
    const options = patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, patch);
    expect(readQueueOptions(new ByteReader(encoded(options)))).toStrictEqual(options);
    expect(options).toMatchObject(patch);
  },
);

// A new row that moved these, or joined one of their `since`, would change stored bytes.
test('the released options keep their order, and the count that each is stored with', () => {
  const released = {
    21: 'leaseTime retryLimit deadLetterQueue dlqAfterMaxRetries dedupWindowSeconds delayedProcessing windowBuffer retentionEnabled retentionSeconds completedRetentionSeconds maxWaitTimeSeconds encryptionEnabled retentionSinkHold retentionSinkHoldMaxSeconds minPopWaitTime priority retryDelay ttl maxSize namespace task',
    25: 'maxDeliveries backoffMs windowBufferMaxSeconds dlqRetentionSeconds',
    27: 'kafkaPartitions kafkaKeys',
    29: 'deadLetterNoticeQueue backoffJitterPercent',
    30: 'kafkaCleanup',
    33: 'preset pauseOnFailure maxExpiries',
  };
  const expected = Object.entries(released).flatMap(([count, names]) =>
    names.split(' ').map((name) => [name, Number(count)]),
  );
  const stored = QUEUE_OPTION_LIST.slice(0, expected.length).map((row) => [
    row.name,
    encoded({ ...CONFIGURED_QUEUE_DEFAULTS, [row.name]: exampleOf(row) })[0],
  ]);
  expect(stored).toEqual(expected);
});

test('the cluster versions of the rows ascend, and each is one that this build has', () => {
  const versions = QUEUE_OPTION_LIST.map((row) => versionOf({ [row.name]: exampleOf(row) }));
  expect(versions).toEqual(versions.toSorted((a, b) => a - b));
  expect(versions.at(-1)).toBeLessThanOrEqual(CLUSTER_VERSION_MAX);
});

test.each(QUEUE_OPTION_LIST)('$name is read, stored and reset by its row', (row) => {
  const value = exampleOf(row);
  expect(readOption(row.name, value)).toEqual({ ok: true, value });
  const options = patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, { [row.name]: value });
  expect(options[row.name]).toEqual(value);
  expect(readQueueOptions(new ByteReader(encoded(options)))).toStrictEqual(options);
  expect(patchQueueOptions(options, { [row.name]: null })).toStrictEqual(CONFIGURED_QUEUE_DEFAULTS);
});

/** A valid value that is not the default. */
function exampleOf(row) {
  const integer = (row.range ?? row.clamp)?.[1] ?? -7;
  const examples = { integer, integers: [integer], boolean: !row.default, choice: row.values?.[0] };
  return examples[row.type] ?? 'text';
}
