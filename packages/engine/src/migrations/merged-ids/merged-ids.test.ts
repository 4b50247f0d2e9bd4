// The id of a follow-up that was merged at cluster version 7 is recognised after the version has risen.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { hashOfNames, numbersKey, SIDE, sideKey } from '../../features/jobs/records/keys.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { EngineDriver, jobsCommand } from '../../testing.ts';

test('a repeat of the submit gets the job that has taken its message', () => {
  const driver = new EngineDriver({}, 7);
  const { state } = driver.engine;
  const submit = (job) => driver.plan(jobsCommand([{ partition: 'p', ...job }], driver.mintId()));
  submit({ id: 'holder' });
  const { serial } = state.feature(Jobs).find(DEFAULT_TENANT, 'holder')!;
  const hashes = hashOfNames(state, DEFAULT_TENANT, 'q', 'p', 'merged');
  const key = sideKey(DEFAULT_TENANT, SIDE.MERGED, ...hashes);
  const dueUs = driver.nowUs + 600_000_000;
  driver.applyEffects([{ kind: 'jobSideSet', key, value: numbersKey(serial), dueUs }]);

  driver.cycle(() => driver.engine.planClusterVersion(8));
  expect(submit({ id: 'merged', key: 'k', followUp: true })).toMatchObject({
    found: [{ id: 'holder' }],
  });
});
