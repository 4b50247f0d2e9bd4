// The data of a job: its progress, result and error, its held message and its list of dependencies.
// All but short data stays in the log, and the row in memory has its address.

import { ByteReader, ByteWriter, CodecError, cloneBytes } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { chunksOf, loggedSizeOf } from '../history/history.ts';
import { ADDRESS, DATA_FIELDS, SEALED } from './record.ts';
import type { Job } from './record.ts';

/** Data of up to this size stays in its row, where it takes little more than an address and needs no read. */
export const INLINE_BYTES_MAX = 64;

/** Where data lies in the payload of an entry. */
export interface DataAddress {
  readonly entryIndex: number;
  readonly blockStart: number;
  readonly blockSize: number;
}

/** What a row keeps for `bytes`. The row must be written in the same entry. */
export function storeData(context: PlanContext, serial: number, bytes: Uint8Array): Uint8Array {
  if (bytes.length <= INLINE_BYTES_MAX) return bytes;
  const recordStart = context.payload.length;
  const address = appendData(context, bytes);
  context.emit({ kind: 'jobData', serial, recordStart, recordSize: bytes.length });
  return address;
}

/** Writes data to the entry's payload, and returns its address. A `jobData` effect must cover it. */
export function appendData({ payload, state }: PlanContext, bytes: Uint8Array): Uint8Array {
  const [recordStart, recordSize] = [payload.length, bytes.length];
  payload.raw(bytes);
  const writer = new ByteWriter({ capacity: 32 });
  writer.u8(ADDRESS);
  writer.u8(bytes[0] === SEALED ? SEALED : 0);
  for (const it of [state.entryIndex, recordStart, recordSize]) writer.varint(it);
  return writer.copy();
}

/** The record to store, with its new data in the log where that is long. */
export function withStoredData(context: PlanContext, old: Job | undefined, job: Job): Job {
  if (inlineBytes(job) <= INLINE_BYTES_MAX) return job;
  const stored = { ...job };
  for (const name of DATA_FIELDS) {
    const bytes = job[name];
    if (bytes !== undefined && bytes !== old?.[name])
      stored[name] = storeData(context, job.serial, bytes);
  }
  return stored;
}

/** Undefined unless the data is in the log. */
export function addressOf(stored: Uint8Array | undefined): DataAddress | undefined {
  if (stored?.[0] !== ADDRESS) return undefined;
  const reader = new ByteReader(stored, 2, stored.length);
  return { entryIndex: reader.varint(), blockStart: reader.varint(), blockSize: reader.varint() };
}

/** The bytes that a row keeps or points to. The result is valid until the next read or write. */
export function loadData(state: State, stored: Uint8Array): Uint8Array {
  const address = addressOf(stored);
  return address === undefined ? stored : dataAt(state, address);
}

/** The result is valid until the next read or write. */
export function dataAt(state: State, address: DataAddress): Uint8Array {
  const { entryIndex: index, blockStart: from, blockSize } = address;
  const bytes = state.payload.payload({ index, from, toExclusive: from + blockSize });
  if (bytes.length === blockSize) return bytes;
  throw new CodecError(`job data at ${index}:${from} has ${bytes.length} of ${blockSize} bytes`);
}

/** The job with the bytes of its data, for a response. It must not be stored. */
export function withLoadedData(state: State, job: Job): Job {
  if (loggedBytes(job) === 0) return job;
  const loaded = { ...job };
  for (const name of DATA_FIELDS)
    if (addressOf(job[name])) loaded[name] = cloneBytes(loadData(state, job[name]!));
  return loaded;
}

/** The size of data, wherever it is. */
export function sizeOfData(stored: Uint8Array | undefined): number {
  return addressOf(stored)?.blockSize ?? stored?.length ?? 0;
}

/** The size of a job's progress, result, error and other members, wherever they are. */
export function dataBytes({ progress, result, error, extra }: Job): number {
  return sizeOfData(progress) + sizeOfData(result) + sizeOfData(error) + sizeOfData(extra);
}

/** What they take in its row. */
export function inlineBytes({ progress, result, error, extra }: Job): number {
  return (
    (progress?.length ?? 0) + (result?.length ?? 0) + (error?.length ?? 0) + (extra?.length ?? 0)
  );
}

/** What they and its history take in the log. */
export function loggedBytes({ progress, result, error, extra, history }: Job): number {
  const bytes = sizeInLog(progress) + sizeInLog(result) + sizeInLog(error) + sizeInLog(extra);
  return bytes + loggedSizeOf(history);
}

/** How many addresses its record has. */
export function addressCount(job: Job): number {
  const fields = DATA_FIELDS.filter((it) => job[it]?.[0] === ADDRESS);
  return fields.length + chunksOf(job.history).length;
}

export function sizeInLog(stored: Uint8Array | undefined): number {
  return addressOf(stored)?.blockSize ?? 0;
}
