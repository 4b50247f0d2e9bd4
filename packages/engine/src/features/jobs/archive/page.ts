// A page of the archive: finished jobs of one queue and state in an entry's payload, and its row in memory
// (docs/internals/format/jobs.md).

import { ByteReader, ByteWriter, cloneBytes } from '@queen-ts/base';
import type { StoredRange } from '@queen-ts/base';
import { DEFAULT_TENANT, JOB_STATES } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';
import type { DataAddress } from '../records/data.ts';
import { decodeJob, encodeJob, readData, tenantText, writeData } from '../records/record.ts';
import type { Job } from '../records/record.ts';

/** With as many bits for each name, and {@link PROBES}, a filter passes one absent name in 300. */
const FILTER_BITS = 12;
const PROBES = 8;

/** The row of a page. Its address covers the data of its jobs, and then their slots. */
export interface JobPage extends DataAddress {
  /** Unique, and ascending in the order of writing. A page that is written again keeps it. */
  readonly number: number;
  readonly state: JobState;
  readonly tenant: string;
  readonly queue: string;
  /** Its jobs that are not vacated, and its entries in the hash index. */
  readonly count: number;
  readonly hashCount: number;
  readonly firstSerial: number;
  readonly lastSerial: number;
  /** The earliest end of its jobs. */
  readonly oldestUs: number;
  /** When to write it again without its vacated slots, or 0. */
  readonly rewriteUs: number;
  readonly dataSize: number;
  /** A bit for each slot whose job is gone or is back in memory. Empty if there is none. */
  readonly vacated: Uint8Array;
}

/** What a page tells of a job without decoding it. */
export interface Slot {
  readonly position: number;
  readonly serial: number;
  readonly idHash: number;
  /** 0 for none. */
  readonly aliasHash: number;
  readonly finishedUs: number;
  readonly expiryUs: number;
  /** The slots of the page, and where this one goes on with its record. */
  readonly bytes: Uint8Array;
  readonly at: number;
}

/** A record with the values of its `DEPENDENCIES` and `CHILDREN` rows. */
export interface ArchivedJob {
  readonly job: Job;
  readonly dependencies: Uint8Array | undefined;
  readonly children: Uint8Array | undefined;
}

export function encodePage(page: JobPage): Uint8Array {
  const out = new ByteWriter({ capacity: 128 });
  out.u8(JOB_STATES.indexOf(page.state));
  out.string(tenantText(page.tenant));
  out.string(page.queue);
  const { count, hashCount, firstSerial, lastSerial, oldestUs, rewriteUs } = page;
  for (const it of [count, hashCount, firstSerial, lastSerial - firstSerial, oldestUs, rewriteUs])
    out.varint(it);
  for (const it of [page.entryIndex, page.blockStart, page.blockSize, page.dataSize])
    out.varint(it);
  out.raw(page.vacated);
  return out.written();
}

/** The result keeps nothing of `value`. */
export function decodePage(number: number, value: Uint8Array): JobPage {
  const reader = new ByteReader(value);
  let firstSerial: number;
  return {
    number,
    state: JOB_STATES[reader.u8()]!,
    tenant: reader.string() || DEFAULT_TENANT,
    queue: reader.string(),
    count: reader.varint(),
    hashCount: reader.varint(),
    firstSerial: (firstSerial = reader.varint()),
    lastSerial: firstSerial + reader.varint(),
    oldestUs: reader.varint(),
    rewriteUs: reader.varint(),
    entryIndex: reader.varint(),
    blockStart: reader.varint(),
    blockSize: reader.varint(),
    dataSize: reader.varint(),
    vacated: new Uint8Array(reader.raw(reader.remaining)),
  };
}

/** Where the slots of a page lie. */
export function slotsRangeOf({
  entryIndex,
  blockStart,
  blockSize,
  dataSize,
}: JobPage): StoredRange {
  return { index: entryIndex, from: blockStart + dataSize, toExclusive: blockStart + blockSize };
}

export function isVacated({ vacated }: JobPage, { position }: Slot): boolean {
  return ((vacated[position >> 3] ?? 0) & (1 << (position & 7))) !== 0;
}

/** Times are stored relative to the time before them. The first is `baseUs`, which no serial or end is below. */
export function writeSlot(
  out: ByteWriter,
  baseUs: number,
  slot: Omit<Slot, 'position' | 'bytes' | 'at'>,
  { job, dependencies, children }: ArchivedJob,
): void {
  out.u32(slot.idHash);
  out.u32(slot.aliasHash);
  out.varint(slot.serial - baseUs);
  out.varint(slot.finishedUs - baseUs);
  out.varint(slot.expiryUs - slot.finishedUs);
  writeData(out, encodeJob(job));
  writeData(out, dependencies);
  writeData(out, children);
}

/** Throws CodecError on damage. */
export function readSlots(bytes: Uint8Array): Slot[] {
  const slots: Slot[] = [];
  eachSlot(bytes, ({ position, idHash, aliasHash, serial, finishedUs, expiryUs, at }) =>
    slots.push({ position, idHash, aliasHash, serial, finishedUs, expiryUs, bytes, at }),
  );
  return slots;
}

/** Copies of some slots, which keep nothing of `bytes`. It is several times as fast as reading all. */
export function findSlots(bytes: Uint8Array, isWanted: (slot: Slot) => boolean): Slot[] {
  const slots: Slot[] = [];
  eachSlot(bytes, (slot, end) => isWanted(slot) && slots.push(copyOfSlot(slot, end)));
  return slots;
}

/** @param end where the slot ends in its bytes, or any later position. */
export function copyOfSlot(slot: Slot, end: number | undefined): Slot {
  return { ...slot, bytes: cloneBytes(slot.bytes.subarray(slot.at, end)), at: 0 };
}

/** The slots are preceded by `baseUs`. Each call of `visit` gets the same object. */
function eachSlot(bytes: Uint8Array, visit: (slot: Slot, end: number) => unknown): void {
  const reader = new ByteReader(bytes);
  const baseUs = reader.varint();
  const slot = {
    position: 0,
    idHash: 0,
    aliasHash: 0,
    serial: 0,
    finishedUs: 0,
    expiryUs: 0,
    bytes,
    at: 0,
  };
  for (; reader.remaining > 0; slot.position += 1) {
    slot.idHash = reader.u32();
    slot.aliasHash = reader.u32();
    slot.serial = baseUs + reader.varint();
    slot.finishedUs = baseUs + reader.varint();
    slot.expiryUs = slot.finishedUs + reader.varint();
    slot.at = reader.position;
    for (let part = 0; part < 3; part += 1) reader.skip(reader.varint());
    visit(slot, reader.position);
  }
}

/** A reader at the start of a slot's record. */
export function recordIn({ bytes, at }: Slot): ByteReader {
  const reader = new ByteReader(bytes, at);
  reader.varint();
  return reader;
}

export function archivedIn({ serial, bytes, at }: Slot): ArchivedJob {
  const reader = new ByteReader(bytes, at);
  const job = decodeJob(serial, reader.raw(reader.varint()));
  return { job, dependencies: readData(reader), children: readData(reader) };
}

/** A Bloom filter of the hashes of names that many jobs share: partitions and parents. */
export function filterOf(hashes: ReadonlySet<number>): Uint8Array {
  const filter = new Uint8Array(8 + Math.ceil((hashes.size * FILTER_BITS) / 8));
  for (const hash of hashes) {
    for (let i = 0; i < PROBES; i += 1) {
      const bit = bitOf(filter, hash, i);
      filter[bit >> 3]! |= 1 << (bit & 7);
    }
  }
  return filter;
}

export function mayHold(filter: Uint8Array, hash: number): boolean {
  for (let i = 0; i < PROBES; i += 1) {
    const bit = bitOf(filter, hash, i);
    if ((filter[bit >> 3]! & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

function bitOf({ length }: Uint8Array, hash: number, probe: number): number {
  const mixed = Math.imul(hash ^ Math.imul(probe, 0x85eb_ca6b), 0x9e37_79b1);
  return ((mixed ^ (mixed >>> 15)) >>> 0) % (length * 8);
}
