import { expect, onTestFinished, test } from 'vitest';
import { clusterVersionOf, commandKinds } from '../../commands/command-traits.ts';
import { QUEUE_OPTION_LIST } from '../../messaging/queues/queue-options.ts';
import { capabilitiesAt, CAPABILITY_VERSIONS } from './capabilities.ts';
import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from './feature.ts';

const NEXT = CLUSTER_VERSION_MAX + 1;

/** Adds a property for one test. */
function pretend(target: object, name: string, value: unknown): void {
  Object.assign(target, { [name]: value });
  onTestFinished(() => void Reflect.deleteProperty(target, name));
}

test('the table has only versions that a serving cluster may lack', () => {
  const versions = Object.values(CAPABILITY_VERSIONS);
  expect(versions.filter((it) => it <= CLUSTER_VERSION_MIN)).toEqual([]);
  expect(versions.filter((it) => it > CLUSTER_VERSION_MAX)).toEqual([]);
});

test('the `since` of each queue option is a capability', () => {
  const names = QUEUE_OPTION_LIST.flatMap(({ since }) => since ?? []);
  expect(capabilitiesAt(CLUSTER_VERSION_MAX)).toEqual(expect.arrayContaining(names));
});

test('an entry of the table is listed last, from its version on', () => {
  const before = capabilitiesAt(CLUSTER_VERSION_MAX);
  pretend(CAPABILITY_VERSIONS, 'later', NEXT);
  expect(capabilitiesAt(CLUSTER_VERSION_MAX)).toEqual(before);
  expect(capabilitiesAt(NEXT)).toEqual([...before, 'later']);
});

test('no command needs a version that this build lacks', () => {
  const versions = commandKinds().map((kind) =>
    clusterVersionOf({ kind, acks: [], ops: [], items: [], writes: [], options: {} }),
  );
  expect(Math.min(...versions)).toBe(CLUSTER_VERSION_MIN);
  expect(Math.max(...versions)).toBeLessThanOrEqual(CLUSTER_VERSION_MAX);
});

test('a command needs the version of its trait, and a transaction that of its parts', () => {
  const plain = { kind: 'kv', ops: [] };
  const newer = { kind: 'configure', options: { keepFinishedJobs: 5 } };
  pretend(CAPABILITY_VERSIONS, 'compactJobs', NEXT);
  const transaction = { kind: 'transaction', acks: [], riders: [plain, newer] };
  expect([plain, newer, transaction].map(clusterVersionOf)).toEqual([
    CLUSTER_VERSION_MIN,
    NEXT,
    NEXT,
  ]);
});

test('a queue option needs the version of its capability only to be turned on', () => {
  pretend(CAPABILITY_VERSIONS, 'compactJobs', NEXT);
  const versionOf = (keepFinishedJobs) =>
    clusterVersionOf({ kind: 'configure', options: { keepFinishedJobs } });
  expect([5, 0, null].map(versionOf)).toEqual([NEXT, CLUSTER_VERSION_MIN, CLUSTER_VERSION_MIN]);
});
