// Results that memory has no room for. Their bytes stay in the log, and the record has their address.

import { ByteReader, ByteWriter, cloneBytes } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { LOGGED, LOGGED_SEALED, SEALED } from './record.ts';
import type { Job } from './record.ts';

/** Where a result lies in the payload of an entry. */
export interface ResultAddress {
  readonly entryIndex: number;
  readonly blockStart: number;
  readonly blockSize: number;
}

/** Writes a result into the entry's payload, and returns what the record keeps in its place. */
export function logResult(context: PlanContext, stored: Uint8Array): Uint8Array {
  const { payload, state } = context;
  const [recordStart, recordSize] = [payload.length, stored.length];
  payload.raw(stored);
  context.emit({ kind: 'jobResult', recordStart, recordSize });
  const writer = new ByteWriter({ capacity: 24 });
  writer.u8(stored[0] === SEALED ? LOGGED_SEALED : LOGGED);
  for (const it of [state.entryIndex, recordStart, recordSize]) writer.varint(it);
  return writer.written();
}

/** Undefined unless the result is in the log. */
export function resultAddress(result: Uint8Array | undefined): ResultAddress | undefined {
  if (result?.[0] !== LOGGED && result?.[0] !== LOGGED_SEALED) return undefined;
  const reader = new ByteReader(result, 1, result.length);
  return { entryIndex: reader.varint(), blockStart: reader.varint(), blockSize: reader.varint() };
}

/** The size of a job's result, wherever it is. */
export function resultBytes({ result }: Job): number {
  return resultAddress(result)?.blockSize ?? result?.length ?? 0;
}

/** The job with the bytes of its result, for a response. It must not be stored. */
export function withResult(state: State, job: Job): Job {
  const address = resultAddress(job.result);
  if (address === undefined) return job;
  const { entryIndex: index, blockStart: from, blockSize } = address;
  const bytes = state.payload.payload({ index, from, toExclusive: from + blockSize });
  return { ...job, result: cloneBytes(bytes) };
}
