// The broker's mark on a delivered job. The engine says which offsets have it, and the id is in the message.

import { decodeUtf8 } from '@queen-ts/base';
import { BLOCK_FRAME } from '../../block/block-reader.ts';
import type { BlockFrames } from '../../block/block-reader.ts';
import { headersSizeAt, originalIdOf } from '../../block/message-headers.ts';
import type { Claim } from '../../commands/outcomes.ts';
import { fragment } from '../../responses/json-writer.ts';
import type { JsonWriter } from '../../responses/json-writer.ts';
import { jobIdIn } from './convention.ts';

const JOB_ID = fragment(',"jobId":');
const JOB_STEP = fragment(',"jobStep":');

/** Whether an offset is in the `jobs` of a claim. */
export function isMarked(runs: readonly number[], offset: number): boolean {
  let [low, high] = [0, runs.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (runs[middle]! <= offset) low = middle + 1;
    else high = middle;
  }
  return low % 2 === 1;
}

/** The step of the job at an offset, by the `steps` of a claim. */
export function stepAt(steps: Claim['steps'], offset: number): number {
  if (steps === undefined) return 0;
  let [low, high] = [0, steps.length / 2];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (steps[2 * middle]! < offset) low = middle + 1;
    else high = middle;
  }
  return steps[2 * low] === offset ? steps[2 * low + 1]! : 0;
}

/** Writes the members `jobId` and `jobStep` of the marked message in frame `i`. */
export function writeJobId(
  writer: JsonWriter,
  { bytes, spans }: BlockFrames,
  i: number,
  step: number,
): void {
  const row = i * BLOCK_FRAME.WIDTH;
  const start = spans[row + BLOCK_FRAME.PAYLOAD_START]!;
  const size = headersSizeAt(bytes, start, spans[row + BLOCK_FRAME.PAYLOAD_LENGTH]!);
  const original = size === 0 ? undefined : originalIdOf(bytes.subarray(start, start + size));
  const id = jobIdIn(original ?? decodeUtf8(bytes, spans[row + BLOCK_FRAME.TXN_START]!, start)!);
  if (id === undefined) return;
  writer.raw(JOB_ID);
  writer.string(id);
  if (step === 0) return;
  writer.raw(JOB_STEP);
  writer.integer(step);
}

/** The member `jobRuns` beside frames: the position of each run among all messages, and its length. */
export function showJobRuns(claims: readonly Claim[]): [number, number][] | undefined {
  if (claims.every(({ jobs }) => jobs === undefined)) return undefined;
  const runs: [number, number][] = [];
  let position = 0;
  const add = (isJob: boolean): void => {
    const last = runs.at(-1);
    if (isJob && last !== undefined && last[0] + last[1] === position) last[1] += 1;
    else if (isJob) runs.push([position, 1]);
    position += 1;
  };
  for (const { spans, jobs = [] } of claims)
    for (const { baseOffset, first, count } of spans)
      for (let i = 0; i < count; i += 1) add(isMarked(jobs, baseOffset + first + i));
  return runs;
}

/** The member `jobSteps` beside frames: the position among all messages, and the step, of each job past its first. */
export function showJobSteps(claims: readonly Claim[]): [number, number][] | undefined {
  if (claims.every(({ steps }) => steps === undefined)) return undefined;
  return claims
    .flatMap(({ spans, steps }) =>
      spans.flatMap(({ baseOffset, first, count }) =>
        Array.from({ length: count }, (_, i) => stepAt(steps, baseOffset + first + i)),
      ),
    )
    .flatMap((step, position): [number, number][] => (step === 0 ? [] : [[position, step]]));
}
