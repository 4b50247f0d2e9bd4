// Generated values through the codecs of the engine's rows and records.

import { ByteReader, ByteWriter, utf8Size } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeEnvelope,
  encodeEnvelope,
  ENVELOPE_FIXED_BYTES_MAX,
  writeEnvelope,
} from '../messaging/envelope/envelope.ts';
import { decodeOldJobMessage } from '../migrations/held-messages/index.ts';
import { decodeMark, encodeMark } from '../state/erasure-marks.ts';
import { decodeSurvivor, encodeSurvivor, placeKeyOf } from '../state/survivors.ts';
import { tableKey } from '../tables/table-keys.ts';
import { TEXT, decodeJob, encodeJob, hasText } from './jobs/records/record.ts';
import { Schedules } from './schedules/state.ts';
import {
  ENVELOPE,
  ERASURE_MARK,
  JOB,
  SCHEDULE,
  STAMP,
  SURVIVOR,
  TIMER_ROW,
} from './testing/rows.ts';
import { delayedKey } from './timers/key.ts';
import { Timers } from './timers/state.ts';

/** The tables need only a budget from the state. */
const STATE = { feature: () => ({ usedBytes: 0 }) };

test('a job', async () => {
  await forAll(JOB, (job) => {
    const row = encodeJob(job);
    expect(decodeJob(job.serial, row)).toEqual(job);
    expect(hasText(new ByteReader(row), TEXT.ID, job.id)).toBe(
      Buffer.byteLength(job.id) === job.id.length,
    );
    expect(hasText(new ByteReader(row), TEXT.GROUP, `${job.group ?? ''}x`)).toBe(false);
  });
});

test.each([7, 8])('a schedule at cluster version %i', async (clusterVersion) => {
  const schedules = new Schedules({ ...STATE, clusterVersion });
  const key = tableKey('tenant', 'name');
  await forAll(SCHEDULE, (row) => {
    schedules.put(key, row);
    const priority = clusterVersion === 7 ? undefined : row.definition.priority;
    expect(schedules.get(key)).toEqual({ ...row, definition: { ...row.definition, priority } });
  });
});

test('the row of a timer', async () => {
  const timers = new Timers(STATE);
  const key = delayedKey('tenant', 'queue', 'name');
  await forAll(TIMER_ROW, (row) => {
    timers.put({ ...row, key });
    expect(timers.get(key)).toEqual({ ...row, key });
  });
});

test('an envelope, with and without a stamp', async () => {
  await forAll(fc.tuple(ENVELOPE, STAMP, fc.nat(300)), ([envelope, stamp, start]) => {
    expect(decodeEnvelope(encodeEnvelope(envelope))).toEqual(envelope);
    const writer = new ByteWriter();
    writer.reserve(start);
    writeEnvelope(writer, envelope, stamp);
    const bytes = writer.written().subarray(start);
    expect(decodeEnvelope(bytes)).toEqual({ ...envelope, ...stamp });
    const { partition, producerSub, headers, payload } = envelope;
    const head = decodeEnvelope(bytes.subarray(0, bytes.length - payload.length));
    expect(head).toEqual({ ...envelope, ...stamp, payload: new Uint8Array(0) });
    const textSize = utf8Size(partition) + utf8Size(stamp.txn) + utf8Size(producerSub ?? '');
    const fixedSize = bytes.length - textSize - headers.length - payload.length;
    expect(fixedSize).toBeLessThanOrEqual(ENVELOPE_FIXED_BYTES_MAX);
  });
});

test("a held job's message below cluster version 8, which no envelope looks like", async () => {
  await forAll(ENVELOPE, (envelope) => {
    const ofJob = { partition: envelope.partition, isSealed: envelope.isSealed };
    const { producerSub, priority, headers, payload } = envelope;
    const old = new ByteWriter();
    old.string(JSON.stringify(priority ? [producerSub, priority] : producerSub));
    old.raw(headers);
    old.raw(payload);
    expect(decodeOldJobMessage(old.written(), ofJob)).toEqual(envelope);
    expect(decodeOldJobMessage(encodeEnvelope(envelope), ofJob)).toBeUndefined();
  });
});

test('a survivor of compaction', async () => {
  await forAll(SURVIVOR, (it) => {
    expect(decodeSurvivor({ key: placeKeyOf(it), value: encodeSurvivor(it) })).toEqual(it);
  });
});

test('an erasure mark', async () => {
  await forAll(ERASURE_MARK, (mark) => expect(decodeMark(encodeMark(mark))).toEqual(mark));
});
