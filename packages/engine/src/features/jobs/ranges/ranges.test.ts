// At cluster version 8 every record passes `transition()`, so that engine shows what the ranges must give.

import { forAll } from '@queen-ts/base/testing/generators';
import { encodeUtf8 } from '@queen-ts/base';
import { EntryHeadReader, jobIdIn } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ackCommand } from '../../../testing/commands.ts';
import { restoredFrom } from '../../../testing/deliveries.ts';
import { dump } from '../../../testing/dump.ts';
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
    step: (writes) => {
      const { rows } = driver.engine.state.feature(Jobs);
      const holders = held.flatMap(({ id, lease, receipt }) => {
        const job = [...rows.jobs()].find((it) => it.id === jobIdIn(id));
        const holder = receipt ? { receipt: Float64Array.from(receipt) } : { leaseId: lease };
        return job ? { id: job.id, from: job.history?.length ?? 0, ...holder } : [];
      });
      const entryOf = ([kind, size]) => ({
        kind,
        json: encodeUtf8(JSON.stringify('x'.repeat(size))),
      });
      const sent = holders.map((it, i) => ({
        ...it,
        suspends: false,
        entries: writes[i % writes.length].map(entryOf),
      }));
      driver.plan({ kind: 'jobHistories', writes: sent });
    },
    records: () => {
      const { state } = driver.replica;
      const jobs = state.feature(Jobs);
      // A start or a step by range keeps the deadline, at which the leader only checks that the job still has a group.
      const deadlineOf = (job) => job.phase !== 'running' && jobs.deadlineOf(job);
      return [...jobs.rows.jobs()].map((it) => [
        withLoadedData(state, it),
        deadlineOf(it),
        jobs.lists.tallyOf(it).bytes,
        jobs.unrefusedBytes,
        [...jobs.bytesByTenant],
      ]);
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
const ENTRY = fc.tuple(
  fc.constantFrom('step', 'step', 'failure', 'final'),
  fc.constantFrom(1, 20, 300),
);
const STEP = fc.oneof(
  fc.tuple(fc.constant('step'), alike(fc.array(ENTRY, { minLength: 1, maxLength: 2 }))),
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

const hundred = (make) => Array.from({ length: 100 }, (_, i) => make(i));

function jobEffectsIn(entries) {
  const kinds = [];
  for (const { head } of entries)
    for (let reader = new EntryHeadReader(head), it = reader.next(); it; it = reader.next())
      kinds.push(`${it.kind}`);
  return kinds.filter((it) => it.startsWith('job'));
}

test('the later steps of a hundred jobs take one effect, and survive a checkpoint', () => {
  const { driver, submit, pop, step, records } = start(true, 9);
  submit(hundred(() => ({})));
  pop({ batch: 100 });
  for (let i = 0; i < 3; i += 1) step([[['step', 20]]]);
  expect(jobEffectsIn(driver.entries.slice(-1))).toEqual(['jobRanges']);
  expect(records().map(([job]) => job.history.steps)).toEqual(hundred(() => 3));
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});

test.each([
  ['one partition', false, () => ({})],
  ['one partition in pop mode', true, () => ({})],
  ['entities', false, (i) => ({ partition: `p${i}` })],
  ['entities in pop mode', true, (i) => ({ partition: `p${i}` })],
])('the life of a hundred jobs in %s takes three effects', (_, isPopMode, itemOf) => {
  const { driver, submit, pop, ack, records } = start(isPopMode, 9);
  submit(hundred(itemOf));
  pop({ batch: 100 });
  ack(hundred((i) => ({ result: `${i}` })));
  expect(records().map(([job]) => job.state)).toEqual(hundred(() => 'completed'));
  expect(jobEffectsIn(driver.entries)).toEqual(['jobRanges', 'jobRanges', 'jobRanges']);
});
