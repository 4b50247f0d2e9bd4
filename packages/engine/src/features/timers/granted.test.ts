// Subjects that share timer keys get the results of a model in which each has its own keys.

import { SeededRng } from '@queen-ts/base';
import { SEALING, TIMER_STATUS } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { Timers } from './state.ts';

const MESSAGE = { headers: new Uint8Array(0), payload: Uint8Array.of(49), sealing: SEALING.NONE };

function send(driver: EngineDriver, sub: string, fields = {}) {
  const grant = {
    kind: 'timers',
    name: 'q',
    partition: `${sub}/*`,
    group: '*',
    key: '*',
    ops: ['write'],
  };
  const layers = [[{ ...grant, partition: '*' }], [grant]];
  const timer = { op: 'schedule', queue: 'q', timerKey: 'k', partition: `${sub}/`, delayUs: 1e12 };
  const outcome = driver.plan({
    kind: 'timers',
    operations: [{ ...timer, ...MESSAGE, ...fields }],
    idBase: driver.mintId(),
    producerSub: sub,
    access: { tenant: 't', grants: ['q'], narrowing: { id: sub, layers } },
  });
  return outcome.kind === 'refused' ? outcome.code : outcome.statuses[0];
}

it('each subject has its own timer under a shared key', () => {
  const driver = new EngineDriver();
  const rng = new SeededRng(1);
  const pick = (...all: string[]): string => all[rng.u32() % all.length]!;
  const pending = new Set<string>();
  for (let step = 0; step < 300; step += 1) {
    const [sub, timerKey] = [pick('a', 'ab', 'c'), pick('k', 'kk')];
    const action = pick('schedule', 'schedule', 'fire', 'cancel');
    const had = pending.delete(sub + timerKey);
    if (action === 'schedule') pending.add(sub + timerKey);
    const [fields, status] =
      action === 'cancel'
        ? [{ op: 'cancel', partition: undefined }, had ? 'cancelled' : 'absent']
        : [
            { partition: `${sub}/${pick('1', '2')}`, ...(action === 'fire' && { delayUs: 0 }) },
            had ? 'rescheduled' : 'scheduled',
          ];
    expect(send(driver, sub, { timerKey, ...fields })).toBe(TIMER_STATUS[status]);
    expect(driver.replica.state.feature(Timers).table.count).toBe(pending.size);
  }
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});

it.each([
  [5, 9, 'scope_denied'],
  [6, 1, 'quota_exceeded'],
])(
  'at cluster version %i with maxTimers %i, the second subject gets %s',
  (version, maxTimers, code) => {
    const driver = new EngineDriver({}, version);
    driver.plan({
      kind: 'setFeatureQuota',
      tenant: 't',
      feature: 'kv',
      quota: { enabled: true, maxTimers },
    });
    expect([send(driver, 'a'), send(driver, 'b')]).toEqual([TIMER_STATUS.scheduled, code]);
  },
);
