// Schedules: one row each in an ordered table, keyed by tenant and name (ADR 0060). A row's deadline is a date of the
// replicated calendar, not a log time. The value is described in docs/internals/format/entry.md.

import { assert, ByteReader, ByteWriter } from '@queen-ts/base';
import type { EffectOf, ScheduleDefinition, ScheduleRow, ScheduleTiming } from '@queen-ts/protocol';
import { MISSED_POLICIES } from '@queen-ts/protocol';
import { decodeEnvelope, encodeEnvelope } from '../../messaging/envelope/envelope.ts';
import type { Envelope } from '../../messaging/envelope/envelope.ts';
import {
  hasEnvelopes,
  readOldScheduleMessage,
  writeOldScheduleMessage,
} from '../../migrations/held-messages/index.ts';
import { TurnIndex } from '../../state/background/turn-index.ts';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { splitTableKey } from '../../tables/table-keys.ts';

const FLAG = {
  PAUSED: 1,
  HAS_MANUAL_RUNS: 4,
  SUBMITS_JOB: 8,
  HAS_LAST_MANUAL: 16,
  HAS_ENVELOPE: 32,
} as const;

/**
 * The first time after `afterMs` that a cron expression matches in a zone, in milliseconds since the epoch.
 * Undefined if there is none, or if this node cannot read the expression or the zone. It must not throw.
 */
export type NextCronMs = (cron: string, timezone: string, afterMs: number) => number | undefined;

/** The schedules of all tenants. */
export class Schedules {
  readonly table: OrderedTable;
  /** Every schedule by its queue, paused ones too. */
  readonly turns = new TurnIndex();
  /** Derived from the rows; without tenants that have none. */
  readonly usage = new Map<string, { count: number; bytes: number }>();
  /** Derived from the rows. */
  readonly counts = { paused: 0, failing: 0 };
  /** What this node did while it led. Not replicated. `missed` counts outages that cost a schedule runs. */
  readonly fires = { appended: 0, duplicate: 0, failed: 0, missed: 0 };
  /** The newest clock correction that the rows follow. */
  aligned: EffectOf<'schedulesAligned'> = { kind: 'schedulesAligned', stepUs: 0, after: undefined };
  /** Only planners call it: time zone rules differ between nodes, so its results travel in effects. */
  nextCronMs: NextCronMs | undefined = undefined;
  readonly #value = new ByteWriter({ capacity: 256 });
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** The byte arrays of the result are views into the table, valid until it is written. */
  get(key: Uint8Array): ScheduleRow | undefined {
    const row = this.table.get(key);
    return row && decodeSchedule(row);
  }

  /** The value of a row, as a view that is valid until the next call. */
  encode(row: ScheduleRow): Uint8Array {
    return encodeSchedule(this.#value, row, hasEnvelopes(this.#state));
  }

  /** Inserts or replaces a row. */
  put(key: Uint8Array, row: ScheduleRow): void {
    const value = this.encode(row);
    const old = this.table.get(key);
    if (old !== undefined) this.#count(old, -1);
    const deadlineUs = row.progress.isPaused ? Infinity : row.progress.dueUs;
    this.table.set(key, value, deadlineUs);
    this.#count({ key, value, deadlineUs }, 1);
  }

  delete(key: Uint8Array): void {
    const old = this.table.get(key);
    assert(old !== undefined, 'a schedule that does not exist is removed');
    this.#count(old, -1);
    this.table.delete(key);
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => this.#count(row, 1));
  }

  #count({ key, value, deadlineUs }: Row, sign: 1 | -1): void {
    const [tenant] = splitTableKey(key, 1);
    const { queue } = decodeSchedule({ value }).definition;
    if (sign > 0) this.turns.put({ tenant, queue }, key, deadlineUs);
    else this.turns.set({ tenant, queue }, key, Infinity);
    const usage = this.usage.get(tenant) ?? { count: 0, bytes: 0 };
    usage.count += sign;
    usage.bytes += sign * (ROW_OVERHEAD_BYTES + key.length + value.length);
    if (usage.count === 0) this.usage.delete(tenant);
    else this.usage.set(tenant, usage);
    // The number of failed attempts is a varint that starts at the value's second byte.
    if (deadlineUs === Infinity) this.counts.paused += sign;
    else if (value[1] !== 0) this.counts.failing += sign;
  }
}

/** The message of every run. */
export function envelopeOf(definition: ScheduleDefinition): Envelope {
  const { producerSub = null, fingerprint } = definition;
  return { ...definition, producerSub, isSealed: fingerprint.length > 0 };
}

function encodeSchedule(writer: ByteWriter, row: ScheduleRow, hasEnvelope: boolean): Uint8Array {
  const { progress, definition, manualRuns, lastManualMs } = row;
  writer.clear();
  writer.u8(
    (progress.isPaused ? FLAG.PAUSED : 0) |
      (hasEnvelope ? FLAG.HAS_ENVELOPE : 0) |
      (manualRuns === undefined ? 0 : FLAG.HAS_MANUAL_RUNS) |
      (lastManualMs === undefined ? 0 : FLAG.HAS_LAST_MANUAL) |
      (row.submitsJob ? FLAG.SUBMITS_JOB : 0),
  );
  writer.varint(progress.attempts);
  writer.string(progress.lastError);
  writer.varint(progress.nextMs);
  writer.varint(progress.dueUs);
  writer.varint(progress.lastMs);
  writer.varint(progress.runCount);
  writer.varint(row.createdUs);
  writer.varint(row.updatedUs);
  writer.string(definition.cron);
  writer.string(definition.timezone);
  writer.varint(definition.everyMs);
  writer.u8(MISSED_POLICIES.indexOf(definition.missed));
  writer.string(definition.queue);
  (hasEnvelope ? writeMessage : writeOldScheduleMessage)(writer, definition);
  if (manualRuns !== undefined) writer.varint(manualRuns);
  if (lastManualMs !== undefined) writer.varint(lastManualMs);
  const { overlap } = row;
  if (overlap !== undefined) {
    for (const number of [overlap.partition, overlap.offset, overlap.skipped])
      writer.varint(number);
  }
  return writer.written();
}

/** Decodes a row of the table. The byte arrays of the result are views into it. */
export function decodeSchedule({ value }: Pick<Row, 'value'>): ScheduleRow {
  const reader = new ByteReader(value);
  const flags = reader.u8();
  return {
    progress: {
      isPaused: (flags & FLAG.PAUSED) !== 0,
      attempts: reader.varint(),
      lastError: reader.string(),
      nextMs: reader.varint(),
      dueUs: reader.varint(),
      lastMs: reader.varint(),
      runCount: reader.varint(),
    },
    createdUs: reader.varint(),
    updatedUs: reader.varint(),
    definition: {
      cron: reader.string(),
      timezone: reader.string(),
      everyMs: reader.varint(),
      missed: MISSED_POLICIES[reader.u8()]!,
      queue: reader.string(),
      ...(flags & FLAG.HAS_ENVELOPE ? readMessage(reader) : readOldScheduleMessage(reader, flags)),
    },
    ...((flags & FLAG.HAS_MANUAL_RUNS) !== 0 && { manualRuns: reader.varint() }),
    ...((flags & FLAG.HAS_LAST_MANUAL) !== 0 && { lastManualMs: reader.varint() }),
    ...((flags & FLAG.SUBMITS_JOB) !== 0 && { submitsJob: true }),
    ...(reader.remaining > 0 && {
      overlap: { partition: reader.varint(), offset: reader.varint(), skipped: reader.varint() },
    }),
  };
}

function writeMessage(writer: ByteWriter, definition: ScheduleDefinition): void {
  for (const bytes of [definition.fingerprint, encodeEnvelope(envelopeOf(definition))]) {
    writer.varint(bytes.length);
    writer.raw(bytes);
  }
}

function readMessage(
  reader: ByteReader,
): Omit<ScheduleDefinition, keyof ScheduleTiming | 'missed' | 'queue'> {
  const fingerprint = reader.raw(reader.varint());
  const { producerSub, isSealed: _, ...message } = decodeEnvelope(reader.raw(reader.varint()));
  return { ...message, fingerprint, producerSub: producerSub ?? undefined };
}
