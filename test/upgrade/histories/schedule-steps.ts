// The part of a recorded history that has schedules and delayed pushes.

import { assert, encodeUtf8 } from '@queen-ts/base';
import type { EngineDriver } from '@queen-ts/engine/testing';
import {
  DEFAULT_TENANT,
  HEADER_LIMITS_DEFAULT,
  parsePush,
  parseSchedule,
  SEALING,
  TIMER_LIMITS_DEFAULT,
} from '@queen-ts/protocol';
import { plan } from './feature-steps.ts';

/** Leaves a schedule that will fire, a paused one and one of jobs, and deletes another. */
export function fillSchedules(driver: EngineDriver): void {
  const body = { queue: 'scheduled', everyMs: 60_000, headers: { h: 'größe' }, payload: '😀' };
  const parse = (more = {}) =>
    parseSchedule(encodeUtf8(JSON.stringify({ ...body, ...more })), {
      tenant: DEFAULT_TENANT,
      partition: 'runs',
      producerSub: 'somebody',
      headerLimits: HEADER_LIMITS_DEFAULT,
    });
  const put = { kind: 'schedule', op: 'put', sealing: SEALING.NONE } as const;
  for (const name of ['fires', 'paused', 'deleted']) {
    plan(driver, { ...put, name, definition: parse() });
  }
  plan(driver, { ...put, name: 'job', definition: parse({ job: true, priority: 7 }) });
  plan(driver, { kind: 'schedule', op: 'run', name: 'job' });
  plan(driver, { kind: 'schedule', op: 'pause', name: 'paused' });
  plan(driver, { kind: 'schedule', op: 'run', name: 'paused' });
  plan(driver, { kind: 'schedule', op: 'delete', name: 'deleted' });
}

/** Leaves a delayed message that will fire and one that stays, and pushes a duplicate of that one. */
export function pushDelayed(driver: EngineDriver): void {
  const item = { queue: 'delayed', payload: 1, transactionId: 'stays' };
  const first = [
    { ...item, delayMs: 1e9 },
    { ...item, transactionId: null, delayMs: 60_000 },
  ];
  for (const items of [first, [item, { ...item, transactionId: 'now' }]]) {
    const push = parsePush(encodeUtf8(JSON.stringify({ items })), {
      hashKey: driver.hashKey,
      mintIds: (count) => driver.mintId(count),
      producerSub: null,
      tenant: DEFAULT_TENANT,
      delaySettings: { limits: TIMER_LIMITS_DEFAULT, nowUs: () => driver.nowUs },
    });
    assert(push.kind === 'push', () => JSON.stringify(push));
    plan(driver, push);
  }
}
