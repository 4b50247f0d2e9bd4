// The byte form of hand-outs. A flags byte says which optional parts follow, so that a first delivery of
// many messages takes about 30 bytes.
//
//   varint partition, varint group, varint offset, varint count, u8 HANDOUT_FLAG,
//   time of visibility, time of delivery
//   LEASED    claim id
//   REPEATED  varint attempt, varint charged, time of the first delivery; else 1, 1, the same time
//   RENEWED   varint generation
//   FAILED    varint failures
//   WORKER    u32 hash
//   ERROR     text
//   NAMED     id of the client's name for the pop
//
// From cluster version 7, a put that differs from the entry's previous put only in its messages is written as
// `SAME_TERMS_TAG`, varint partition, varint offset, varint count.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { EFFECT, HELD_US, EXIT, ZERO_ID } from './effects.ts';
import type { HandoutPutEffect, HandoutResetEffect, HandoutSettleEffect } from './effects.ts';
import { DISTANCE_MAX, readId, readTime, writeId, writeTime } from './fields.ts';

/** Stands for `HELD_US`, which is too far from any entry's time to be written as a distance. */
const heldTime = (nowUs: number): number => Math.max(-1, nowUs - DISTANCE_MAX);

const HANDOUT_FLAG = {
  LEASED: 1,
  REPEATED: 2,
  RENEWED: 4,
  FAILED: 8,
  WORKER: 16,
  ERROR: 32,
  NAMED: 64,
} as const;
const HANDOUT_FLAGS_ALL = 127;

/** Stands in place of an effect's kind. No `EFFECT` has this number. */
export const SAME_TERMS_TAG = 65;

/** Whether two puts differ only in their partitions, offsets and counts. */
export function hasSameTerms(a: HandoutPutEffect, b: HandoutPutEffect): boolean {
  return (
    a.group === b.group &&
    a.claimId.every((word, i) => word === b.claimId[i]) &&
    a.attemptId.every((word, i) => word === b.attemptId[i]) &&
    a.attempt === b.attempt &&
    a.charged === b.charged &&
    a.generation === b.generation &&
    a.failures === b.failures &&
    a.visibleUs === b.visibleUs &&
    a.deliveredUs === b.deliveredUs &&
    a.firstUs === b.firstUs &&
    a.worker === b.worker &&
    a.error === b.error
  );
}

/** Writes a put that {@link hasSameTerms} as the previous one, with its tag. */
export function writeSameTerms(writer: ByteWriter, effect: HandoutPutEffect): void {
  writer.u8(SAME_TERMS_TAG);
  writer.varint(effect.partition);
  writer.varint(effect.offset);
  writer.varint(effect.count);
}

/** Reads what follows the tag. */
export function readSameTerms(
  reader: ByteReader,
  previous: HandoutPutEffect | undefined,
): HandoutPutEffect {
  if (previous === undefined) throw new CodecError('hand-outs with the terms of no earlier ones');
  const effect = { ...previous };
  effect.partition = reader.varint();
  effect.offset = reader.varint();
  effect.count = reader.varint();
  if (effect.count === 0) throw new CodecError('0 hand-outs');
  return effect;
}

/** Writes hand-outs. Times are relative to `nowUs`. */
export function writeHandoutPut(writer: ByteWriter, effect: HandoutPutEffect, nowUs: number): void {
  const { claimId, attemptId, attempt, charged, generation, failures, worker, error } = effect;
  const isLeased = claimId.some((word) => word !== 0);
  const isNamed = attemptId.some((word) => word !== 0);
  const isRepeated = attempt !== 1 || charged !== 1 || effect.firstUs !== effect.deliveredUs;
  const flags =
    (isLeased ? HANDOUT_FLAG.LEASED : 0) |
    (isRepeated ? HANDOUT_FLAG.REPEATED : 0) |
    (generation > 0 ? HANDOUT_FLAG.RENEWED : 0) |
    (failures > 0 ? HANDOUT_FLAG.FAILED : 0) |
    (worker === 0 ? 0 : HANDOUT_FLAG.WORKER) |
    (error === '' ? 0 : HANDOUT_FLAG.ERROR) |
    (isNamed ? HANDOUT_FLAG.NAMED : 0);
  writer.varint(effect.partition);
  writer.varint(effect.group);
  writer.varint(effect.offset);
  writer.varint(effect.count);
  writer.u8(flags);
  writeTime(writer, effect.visibleUs === HELD_US ? heldTime(nowUs) : effect.visibleUs, nowUs);
  writeTime(writer, effect.deliveredUs, nowUs);
  if (isLeased) writeId(writer, claimId);
  if (isRepeated) {
    writer.varint(attempt);
    writer.varint(charged);
    writeTime(writer, effect.firstUs, nowUs);
  }
  if (generation > 0) writer.varint(generation);
  if (failures > 0) writer.varint(failures);
  if (worker !== 0) writer.u32(worker);
  if (error !== '') writer.string(error);
  if (isNamed) writeId(writer, attemptId);
}

export function readHandoutPut(reader: ByteReader, nowUs: number): HandoutPutEffect {
  const partition = reader.varint();
  const group = reader.varint();
  const offset = reader.varint();
  const count = reader.varint();
  const flags = reader.u8();
  if (flags > HANDOUT_FLAGS_ALL || count === 0) {
    throw new CodecError(`${count} hand-outs with flags ${flags}`);
  }
  const has = (flag: number): boolean => (flags & flag) !== 0;
  const time = readTime(reader, nowUs);
  const visibleUs = time === heldTime(nowUs) ? HELD_US : time;
  const deliveredUs = readTime(reader, nowUs);
  const claimId = has(HANDOUT_FLAG.LEASED) ? readId(reader) : ZERO_ID;
  const isRepeated = has(HANDOUT_FLAG.REPEATED);
  return {
    kind: EFFECT.HANDOUT_PUT,
    partition,
    group,
    offset,
    count,
    claimId,
    attempt: isRepeated ? reader.varint() : 1,
    charged: isRepeated ? reader.varint() : 1,
    firstUs: isRepeated ? readTime(reader, nowUs) : deliveredUs,
    generation: has(HANDOUT_FLAG.RENEWED) ? reader.varint() : 0,
    failures: has(HANDOUT_FLAG.FAILED) ? reader.varint() : 0,
    visibleUs,
    deliveredUs,
    worker: has(HANDOUT_FLAG.WORKER) ? reader.u32() : 0,
    error: has(HANDOUT_FLAG.ERROR) ? reader.string() : '',
    attemptId: has(HANDOUT_FLAG.NAMED) ? readId(reader) : ZERO_ID,
  };
}

/** Writes what is settled. */
export function writeHandoutSettle(writer: ByteWriter, effect: HandoutSettleEffect): void {
  writer.varint(effect.partition);
  writer.varint(effect.group);
  writer.varint(effect.offset);
  writer.varint(effect.count);
  writer.u8(effect.exit);
}

export function readHandoutSettle(reader: ByteReader): HandoutSettleEffect {
  const partition = reader.varint();
  const group = reader.varint();
  const offset = reader.varint();
  const count = reader.varint();
  const exit = Object.values(EXIT)[reader.u8()];
  if (exit === undefined || count === 0) throw new CodecError(`${count} settled, exit ${exit}`);
  return { kind: EFFECT.HANDOUT_SETTLE, partition, group, offset, count, exit };
}

export function writeHandoutReset(writer: ByteWriter, effect: HandoutResetEffect): void {
  writer.varint(effect.partition);
  writer.varint(effect.group);
  writer.varint(effect.turn);
  writer.varint(effect.fresh);
}

export function readHandoutReset(reader: ByteReader): HandoutResetEffect {
  return {
    kind: EFFECT.HANDOUT_RESET,
    partition: reader.varint(),
    group: reader.varint(),
    turn: reader.varint(),
    fresh: reader.varint(),
  };
}
