// At cluster version 8 every record passes `transition()`, so that engine shows what the ranges must give.

import { forAll } from '@queen-ts/base/testing/generators';
import { EntryHeadReader } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ackCommand } from '../../../testing/commands.ts';
import { EngineDriver } from '../../../testing/driver.ts';
import { jobsCommand } from '../../../testing/jobs.ts';
import { setMode, settleCommand } from '../../../testing/pop-mode.ts';
import { withLoadedData } from '../records/data.ts';
import { Jobs } from '../records/state.ts';

const AT = { queue: 'q', group: 'g' };

function start(isPopMode, version) {
  const driver = new EngineDriver({}, version);
  const held = [];
  driver.configure('q', {});
  if (isPopMode) setMode(driver, AT);
  return {
    driver,
    submit: (items) => driver.plan(jobsCommand(items, driver.mintId(items.length))),
    pop: (fields) => {
      const { messages } = driver.pop({ ...AT, partitions: 0, ...fields });
      if (!fields.autoAck) held.push(...messages);
    },
    ack: (reports, skipped = 0) => {
      const messages = held.splice(0, skipped + reports.length).slice(skipped);
      if (messages.length === 0) return;
      const items = messages.map((it) => ({ ...it, partition: it.partitionNumber }));
      const command = isPopMode
        ? settleCommand(items, 'g')
        : ackCommand(items, { ...AT, hashKey: driver.hashKey });
      driver.plan({ ...command, reports: reports.slice(0, items.length) });
    },
    records: () => {
      const { state } = driver.replica;
      const jobs = state.feature(Jobs);
      // A start by range keeps the deadline, at which the leader only checks that the job still has a group.
      const deadlineOf = (job) => job.phase !== 'running' && jobs.deadlineOf(job);
      return [...jobs.rows.jobs()].map((it) => [withLoadedData(state, it), deadlineOf(it)]);
    },
  };
}

const maybe = (...values) => fc.constantFrom(undefined, undefined, undefined, ...values);
const ITEM = fc.record({
  partition: maybe('a', 'é'),
  group: maybe('g', 'other'),
  key: maybe(undefined, 'k'),
  transactionId: maybe(undefined, 't'),
  keepSeconds: maybe(5),
  ttlSeconds: maybe(700),
  delayMs: maybe(undefined, 60_000),
});
const REPORT = fc.constantFrom(
  null,
  { result: '1' },
  { result: '2' },
  { result: JSON.stringify('long'.repeat(20)) },
  { resultFollows: false },
  { resultFollows: true },
  { progress: '1' },
);
const alike = (item) =>
  fc.oneof(
    fc.array(item, { minLength: 1 }),
    item.map((it) => [it, it, it]),
  );
const STEP = fc.oneof(
  fc.tuple(fc.constant('submit'), alike(ITEM)),
  fc.tuple(
    fc.constant('pop'),
    fc.record({ batch: fc.integer({ min: 1, max: 9 }), autoAck: maybe(true).map(Boolean) }),
  ),
  fc.tuple(fc.constant('ack'), alike(REPORT), fc.nat(1)),
);

test('ranges give the records that transitions give', async () => {
  await forAll(fc.tuple(fc.boolean(), fc.array(STEP, { minLength: 8 })), ([isPopMode, steps]) => {
    const [general, ranged] = [start(isPopMode, 8), start(isPopMode, 9)];
    for (const [name, ...values] of steps) {
      for (const it of [general, ranged]) it[name](...values);
      expect(ranged.records()).toEqual(general.records());
    }
  });
});

test.each([
  ['one partition', false, () => ({})],
  ['one partition in pop mode', true, () => ({})],
  ['entities', false, (i) => ({ partition: `p${i}` })],
  ['entities in pop mode', true, (i) => ({ partition: `p${i}` })],
])('the life of a hundred jobs in %s takes three effects', (_, isPopMode, itemOf) => {
  const { driver, submit, pop, ack, records } = start(isPopMode, 9);
  const hundred = (make) => Array.from({ length: 100 }, (__, i) => make(i));
  submit(hundred(itemOf));
  pop({ batch: 100 });
  ack(hundred((i) => ({ result: `${i}` })));
  const kinds = [];
  for (const { head } of driver.entries)
    for (let reader = new EntryHeadReader(head), it = reader.next(); it; it = reader.next())
      kinds.push(`${it.kind}`);
  expect(records().map(([job]) => job.state)).toEqual(hundred(() => 'completed'));
  expect(kinds.filter((it) => it.startsWith('job'))).toEqual([
    'jobRanges',
    'jobRanges',
    'jobRanges',
  ]);
});
