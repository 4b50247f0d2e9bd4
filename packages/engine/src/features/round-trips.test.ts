// Generated values through the codecs of the engine's rows and records.

import { ByteWriter } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import { payloadOf } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeMark, encodeMark } from '../state/erasure-marks.ts';
import { decodeSurvivor, encodeSurvivor, placeKeyOf } from '../state/survivors.ts';
import { tableKey } from '../tables/table-keys.ts';
import { decodeJob, decodeJobHead, encodeJob } from './jobs/records/record.ts';
import { Schedules } from './schedules/state.ts';
import { ERASURE_MARK, JOB, SCHEDULE, SURVIVOR, TIMER_RECORD, TIMER_ROW } from './testing/rows.ts';
import { delayedKey } from './timers/key.ts';
import { readRecord, writeRecord } from './timers/record.ts';
import { Timers } from './timers/state.ts';

/** The tables need only a budget from the state. */
const STATE = { feature: () => ({ usedBytes: 0 }) };

test('a job', async () => {
  await forAll(JOB, (job) => {
    const row = encodeJob(job);
    expect(decodeJob(job.serial, row)).toEqual(job);
    expect(decodeJobHead(row)).toEqual({ state: job.state, flags: job.flags });
  });
});

test('a schedule', async () => {
  const schedules = new Schedules(STATE);
  const key = tableKey('tenant', 'name');
  await forAll(SCHEDULE, (row) => {
    schedules.put(key, row);
    expect(schedules.get(key)).toEqual(row);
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

test('the record of a timer', async () => {
  await forAll(fc.tuple(TIMER_RECORD, fc.nat(300)), ([record, start]) => {
    const writer = new ByteWriter();
    writer.reserve(start);
    const row = { entryIndex: 1, ...writeRecord(writer, record) };
    expect(readRecord({ payload: payloadOf(writer.written()) }, row)).toEqual(record);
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
