// Whatever a command stores for its user is encrypted on an encrypted queue, or its guide says that it is not.

import { readFileSync } from 'node:fs';
import { growsDisk } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { ROUTES } from '../../api/index.ts';
import { CALLER_CONFIG, senderOf } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { CASES, createOwnedData, SECRET } from '../../testing/isolation-cases.ts';

/** The commands that store plain text, with the guide that says so and its words. */
const PLAIN = {
  kv: ['kv', 'not [encrypted]'],
  locks: ['locks', 'not [encrypted]'],
  pausePartition: ['limits-and-pauses', 'it is not encrypted'],
  pausePoolKey: ['pools', 'it is not encrypted'],
  setPause: ['limits-and-pauses', 'it is not encrypted'],
};

/** The leader seals these, which test/integration/sealed-texts.long.test.ts and test/integration/jobs/disk.test.ts check. */
const SEALED_LATER = ['trace', 'streamCycle', 'jobHistories', 'jobEvent'];

/** Those that seal what they store, or copy what is sealed. */
const OTHERS = [
  'push',
  'timers',
  'schedule',
  'transaction',
  'replayDeadLetter',
  'redrive',
  'repair',
  'fireTimer',
  'jobs',
  // The leader seals it, which test/integration/jobs/disk.test.ts checks.
  'changeJob',
];

function hasSecret(value: unknown): boolean {
  if (typeof value === 'string') return value.includes(SECRET);
  if (value instanceof Uint8Array) return Buffer.from(value).includes(SECRET);
  return typeof value === 'object' && value !== null && Object.values(value).some(hasSecret);
}

test('every command that stores data is known to be plain or not @slow', async () => {
  const { broker, driver, edge } = engineEdge(CALLER_CONFIG);
  driver.checksRows = false;
  const [storing, plain] = [new Set<string>(), new Set<string>()];
  const plan = broker.onSubmit;
  broker.onSubmit = (command, options) => {
    if (growsDisk(command) || hasSecret(command)) storing.add(command.kind);
    if (hasSecret(command)) plain.add(command.kind);
    return plan(command, options);
  };
  const send = senderOf(edge);
  for (const { id } of ROUTES.filter((it) => it.role !== 'read-only' && it.id in CASES)) {
    const ask = async (...call) => JSON.parse((await send({ tenant: id }, call)).text || '{}');
    await ask(...CASES[id][0](await createOwnedData(ask)));
  }
  const sentPlain = [...Object.keys(PLAIN), ...SEALED_LATER];
  expect([...storing].toSorted()).toEqual([...sentPlain, ...OTHERS].toSorted());
  expect([...plain].toSorted()).toEqual(sentPlain.toSorted());
});

test.each(Object.values(PLAIN))(
  'the guide on %s says that its data is not encrypted',
  (guide, words) => {
    const path = new URL(`../../../../../docs/guides/${guide}.md`, import.meta.url);
    expect(readFileSync(path, 'utf8').replaceAll('\n', ' ')).toContain(words);
  },
);
