import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EngineDriver } from '../../../testing/driver.ts';
import { NO_HISTORY } from '../history/history.ts';
import { decodeJob, encodeJob, heldPlace, newJob } from '../records/record.ts';
import { transition } from './transition.ts';

const place = { queue: 1, partition: 1, offset: 0 };
const history = { ...NO_HISTORY, length: 1 };
const written = { history, group: 'g', isCompensated: false };
const again = { endByUs: 0, history: undefined };
const EVENTS = {
  entered: { place },
  delivered: { runner: 1 },
  returned: { isRefunded: true },
  attemptFailed: {},
  stepped: written,
  suspended: written,
  notified: { history },
  cancelRequested: { history, group: 'g', cause: 'deadline' },
  acked: {},
  overtaken: { untilUs: 1 },
  withdrawn: {},
  resultOverdue: {},
  completed: {},
  failed: { letter: 1 },
  cancelled: {},
  ended: { state: 'removed', cause: 'skipped' },
  recalled: { ...again, queue: 1, dueUs: 0, isSealed: false },
  replayed: { ...again, queue: 'q', partition: 'p', place },
};

function start() {
  const { state } = new EngineDriver().engine;
  const submit = { serial: 1, tenant: 't', id: 'a', submittedUs: 1 };
  const job = newJob(submit, { queue: 'q', partition: 'p', ttlSeconds: 1, keepSeconds: 1 });
  return {
    held: { ...job, places: [heldPlace(1, 1)] },
    next: (old, kind) => transition(state, old, { kind, ...EVENTS[kind] }).job,
  };
}

test.each([
  ['entered delivered returned', 'queued waiting'],
  ['entered delivered suspended attemptFailed', 'suspended waiting'],
  ['entered delivered suspended notified', 'queued waiting'],
  ['entered delivered suspended cancelRequested', 'queued waiting'],
  ['notified', 'held waiting'],
  ['entered delivered acked', 'acked running'],
  ['entered delivered overtaken acked', 'acked completed'],
  ['entered delivered overtaken withdrawn', 'queued waiting'],
  ['entered delivered acked resultOverdue', 'finished completed'],
  ['entered ended delivered', 'running running'],
  ['entered failed recalled', 'held waiting'],
  ['entered cancelled replayed', 'finished cancelled'],
])('after %s a job is %s', (kinds, expected) => {
  const { held, next } = start();
  const { phase, state } = kinds.split(' ').reduce(next, held);
  expect(`${phase} ${state}`).toBe(expected);
});

test.each([
  'delivered',
  'entered delivered suspended delivered',
  'entered delivered acked withdrawn',
  'entered delivered overtaken cancelled',
  'entered completed failed',
  'entered cancelled completed',
])('no job goes through %s', (kinds) => {
  const { held, next } = start();
  const list = kinds.split(' ');
  const job = list.slice(0, -1).reduce(next, held);
  expect(() => next(job, list.at(-1))).toThrow(`gets the event ${list.at(-1)}`);
});

test('the bytes of a record state the phase that its events have given it', async () => {
  const { held, next } = start();
  await forAll(
    fc.array(fc.constantFrom(...Object.keys(EVENTS)), { minLength: 40, maxLength: 80 }),
    (kinds) => {
      let job = held;
      for (const kind of kinds) {
        try {
          job = next(job, kind);
        } catch (error) {
          if (!error.message.includes('gets the event')) throw error;
        }
        const stored = decodeJob(job.serial, encodeJob(job));
        expect([stored.phase, stored.state], kinds.join()).toEqual([job.phase, job.state]);
        if (job.phase === 'finished' && kind !== 'failed' && kind !== 'ended') job = held;
      }
    },
  );
});
