// The change of a large record as an effect that leaves out what stays. Without it, a command that changes the state of
// many jobs would copy all their results into one entry.

import type { EffectOf } from '@queen-ts/protocol';
import { lastNumber } from './keys.ts';
import { decodeJob, encodeJob } from './record.ts';
import type { Job } from './record.ts';

/** A smaller record is written whole, which takes less time. */
export const PATCHED_BYTES_MIN = 512;

/** The fields that can be large, with the value that stands in for them. Their positions are the stored bits of `kept`. */
const FIELDS = [
  ['id', ''],
  ['queue', ''],
  ['partition', ''],
  ['group', undefined],
  ['key', undefined],
  ['places', []],
  ['progress', undefined],
  ['result', undefined],
  ['error', undefined],
  ['extra', undefined],
] as const satisfies readonly (readonly [keyof Job, unknown])[];

type Patch = Pick<EffectOf<'jobPatch'>, 'kept' | 'value'>;

/** What turns `old` into `job`. */
export function patchOf(old: Job, job: Job): Patch {
  const changed = { ...job };
  let kept = 0;
  FIELDS.forEach(([name, empty], bit) => {
    if (old[name] !== job[name]) return;
    kept |= 1 << bit;
    Object.assign(changed, { [name]: empty });
  });
  return { kept, value: encodeJob(changed).slice() };
}

/** The record after a patch. */
export function patched(old: Job, { key, kept, value }: EffectOf<'jobPatch'>): Job {
  const job = decodeJob(lastNumber(key), value);
  FIELDS.forEach(([name], bit) => {
    if ((kept & (1 << bit)) !== 0) Object.assign(job, { [name]: old[name] });
  });
  return job;
}
