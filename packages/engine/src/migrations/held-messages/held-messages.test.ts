// Messages that were held at cluster version 7 are sent after the version has risen.

import { encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT, HEADER_LIMITS_DEFAULT, parseSchedule, SEALING } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { SIDE, sideKey } from '../../features/jobs/records/keys.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { heldMessage } from '../../features/jobs/submit/message.ts';
import { Schedules } from '../../features/schedules/state.ts';
import { dump, EngineDriver, jobsCommand, restoredFrom } from '../../testing.ts';

test('a held job and a schedule in the form of 0.6.0 are sent after the version has risen', () => {
  const driver = new EngineDriver({}, 7);
  const { engine, replica } = driver;
  const job = { id: 'j', partition: 'job', payload: 1, priority: 3, delayMs: 5000 };
  driver.plan({ ...jobsCommand([job], driver.mintId()), producerSub: 'ann' });
  const definition = parseSchedule(encodeUtf8('{"queue":"q","everyMs":5000,"payload":2}'), {
    tenant: DEFAULT_TENANT,
    partition: 'runs',
    producerSub: 'bob',
    headerLimits: HEADER_LIMITS_DEFAULT,
  });
  const put = {
    kind: 'schedule',
    op: 'put',
    name: 's',
    definition,
    sealing: SEALING.WAIVED,
  } as const;
  const jobs = replica.state.feature(Jobs);
  const held = jobs.find(DEFAULT_TENANT, 'j')!;
  driver.plan(put);
  const schedules = replica.state.feature(Schedules);
  const { key } = [...schedules.table.rows()][0]!;
  // What release 0.6.0 planned for the two.
  driver.applyEffects([
    {
      kind: 'jobSideSet',
      key: sideKey(DEFAULT_TENANT, SIDE.MESSAGE, held.serial),
      value: encodeUtf8('\x09["ann",3]1'),
      dueUs: undefined,
    },
    { kind: 'schedulePut', key, ...schedules.get(key)! },
  ]);
  const row = () => Buffer.from([...schedules.table.rows()][0]!.value);
  expect([row()[0], row().toString('latin1').slice(-13)]).toEqual([2, '\x04runs\x03bob\0\0\x012']);

  driver.cycle(() => engine.planClusterVersion(8));
  expect(heldMessage(replica.state, held)).toMatchObject({ producerSub: 'ann', priority: 3 });
  expect(driver.plan(put)).toMatchObject({ status: 'unchanged' });
  driver.wait(5);
  while (engine.nextDeadlineUs() <= driver.nowUs) driver.cycle(() => engine.planDue());
  const { messages } = driver.pop({ queue: 'q', partitions: 0, batch: 9 });
  expect(messages.map(({ data }) => data)).toEqual([1, 2]);
  expect([row()[0], row().toString('latin1').slice(-12)]).toEqual([32, '\x01\x06\x04runs\x03bob2']);
  expect(dump(restoredFrom(driver))).toEqual(dump(replica));
});
