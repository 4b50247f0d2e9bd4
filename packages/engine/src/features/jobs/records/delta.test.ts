import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { JOB } from '../../testing/rows.ts';
import { NO_HISTORY } from '../history/history.ts';
import { decodeChange, encodeChange } from './delta.ts';
import { encodeJob, newJob } from './record.ts';
import { readPhase } from './phase.ts';

const submittedUs = 1_800_000_000_000_000;
const names = { queue: 'q', partition: 'p', group: 'g', key: 'k', ttlSeconds: 1, keepSeconds: 2 };
const place = (offset: number) => ({ queue: 1, partition: 2, offset });
const OLD = {
  ...newJob({ serial: submittedUs + 3, tenant: 't', id: 'a', submittedUs }, names),
  phase: 'queued',
  places: [place(1), place(2)],
};

const withPhase = (job) => ({ ...job, phase: readPhase(job.state, job.flags, job.places) });

/** No change of a job touches these, and the phase has no field of its own. */
const FIXED = new Set([
  'phase',
  'serial',
  'tenant',
  'id',
  'submittedUs',
  'submitter',
  'parent',
  'parentStep',
  'alias',
]);

function otherValue(name: string) {
  if (name === 'state') return 'failed';
  if (name === 'history') return { ...NO_HISTORY, length: 1, tail: Uint8Array.of(49) };
  if (name === 'places') return [place(1), place(3), place(4)];
  if (['progress', 'result', 'error', 'extra'].includes(name)) return Uint8Array.of(49);
  if (name.endsWith('Us')) return submittedUs + 7;
  return typeof OLD[name] === 'string' ? 'é' : 2 ** 32;
}

it.each(Object.keys(OLD).filter((it) => !FIXED.has(it)))(
  'carries a change of %s alone, and back',
  (name) => {
    const changed = withPhase({ ...OLD, [name]: otherValue(name) });
    for (const [old, job] of [
      [OLD, changed],
      [changed, OLD],
    ]) {
      const bytes = encodeChange({ old, job, dueUs: 5 }).slice();
      expect(bytes.length).toBeLessThan(24);
      expect(decodeChange(bytes, () => old)).toEqual({ old, job, dueUs: 5 });
    }
  },
);

it('carries a change of any fields together', async () => {
  const names = fc.subarray(Object.keys(OLD).filter((name) => !FIXED.has(name)));
  await forAll(fc.tuple(JOB, JOB, names), ([old, other, changed]) => {
    const job = withPhase({
      ...old,
      ...Object.fromEntries(changed.map((name) => [name, other[name]])),
    });
    const change = { old, job, dueUs: 5 };
    expect(decodeChange(encodeChange(change), () => old)).toEqual(change);
  });
});

it('carries a new record and a removal', () => {
  const job = { ...OLD, submitter: 2 ** 51, step: 2, parent: submittedUs, parentStep: 1 };
  const added = { old: undefined, job, dueUs: undefined, row: encodeJob(job).slice() };
  expect(decodeChange(encodeChange(added), () => undefined)).toEqual(added);
  const removed = { old: job, job: undefined, dueUs: undefined };
  expect(decodeChange(encodeChange(removed), () => job)).toEqual(removed);
});
