// Checkpoint records of pop mode: each group's consumption settings, the receipt keys, and, after
// each cursor, its hand-outs in offset order.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { EFFECT, EXIT, readEffect, writeEffect } from '@queen-ts/protocol';
import type { Effect, GroupModeEffect, HandoutPutEffect, ReceiptKey } from '@queen-ts/protocol';
import { PIECE_BYTES, RECORD } from '../../state/checkpoint-format.ts';
import type { FrozenHandouts } from '../../state/handouts.ts';
import { IN_ORDER } from '../../state/queue-state.ts';
import type { ExitRange, GroupState } from '../../state/queue-state.ts';
import { noteHandout } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';

/** How a group consumed when the state was frozen. */
export interface FrozenMode {
  readonly effect: GroupModeEffect;
  readonly exits: readonly ExitRange[];
}

/** Copies a group's consumption settings; undefined if they were never set. */
export function freezeMode(group: GroupState): FrozenMode | undefined {
  const { consumption, exits, number } = group;
  if (consumption === IN_ORDER) return undefined;
  const effect = { kind: EFFECT.GROUP_MODE, group: number, ...consumption };
  return { effect, exits: exits.slice() };
}

/** Writes a group's consumption settings, after the group's record. */
export function writeMode(writer: ByteWriter, { effect, exits }: FrozenMode, nowUs: number): void {
  writer.u8(RECORD.GROUP_MODE);
  writeEffect(writer, effect, nowUs);
  writer.varint(exits.length);
  for (const { partition, from, toExclusive, exit } of exits) {
    writer.varint(partition);
    writer.varint(from);
    writer.varint(toExclusive - from);
    writer.u8(exit);
  }
}

/** Reads the fields of {@link writeMode} after the kind byte. */
export function readMode(reader: ByteReader, state: State): void {
  const effect = readAs(reader, state, EFFECT.GROUP_MODE);
  const group = state.groups.get(effect.group);
  if (group === undefined) throw new CodecError(`the mode of no group ${effect.group}`);
  const { mode, version, epoch, options, drain, drainTimedOutUs } = effect;
  group.consumption = { mode, version, epoch, options, drain, drainTimedOutUs };
  if (drain !== undefined && !group.queue.isDeleted) state.draining.add(group);
  for (let left = reader.varint(); left > 0; left -= 1) {
    const partition = reader.varint();
    const from = reader.varint();
    const toExclusive = from + reader.varint();
    const exit = Object.values(EXIT)[reader.u8()];
    if (exit === undefined) throw new CodecError('an unknown exit');
    // `noteExit` would join ranges that became neighbours when those between them were forgotten.
    group.exits.push({ partition, from, toExclusive, exit });
  }
}

/** Writes the keys of receipts, if there are any. */
export function writeKeys(writer: ByteWriter, keys: readonly ReceiptKey[], nowUs: number): void {
  if (keys.length === 0) return;
  writer.u8(RECORD.RECEIPT_KEYS);
  writeEffect(writer, { kind: EFFECT.RECEIPT_KEYS, keys }, nowUs);
}

/** Reads the fields of {@link writeKeys} after the kind byte. */
export function readKeys(reader: ByteReader, state: State): void {
  state.receiptKeys = readAs(reader, state, EFFECT.RECEIPT_KEYS).keys;
}

/** Whether a cursor has anything for {@link writeHandouts} to write. */
export function hasHandouts(frozen: FrozenHandouts, cursorRow: number): boolean {
  return frozen.turn(cursorRow) !== 0 || frozen.first(cursorRow) !== 0;
}

/** Writes the hand-outs of a cursor that has some; yields whenever a piece is full. */
export function* writeHandouts(
  writer: ByteWriter,
  frozen: FrozenHandouts,
  at: {
    readonly cursorRow: number;
    readonly partition: number;
    readonly group: number;
    readonly nowUs: number;
  },
): Generator<void> {
  const { cursorRow, partition, group, nowUs } = at;
  const turn = frozen.turn(cursorRow);
  let row = frozen.first(cursorRow);
  const fresh = row === 0 ? 0 : frozen.fresh(cursorRow);
  writer.u8(RECORD.HANDOUTS);
  writeEffect(writer, { kind: EFFECT.HANDOUT_RESET, partition, group, turn, fresh }, nowUs);
  for (; row !== 0; row = frozen.next(row)) {
    const effect: HandoutPutEffect = {
      kind: EFFECT.HANDOUT_PUT,
      partition,
      group,
      offset: frozen.offset.get(row),
      count: 1,
      ...frozen.fields(row),
    };
    writer.u8(RECORD.HANDOUT);
    writeEffect(writer, effect, nowUs);
    if (writer.length >= PIECE_BYTES) yield;
  }
}

/** Reads hand-outs into the cursor that was read last. */
export class HandoutReader {
  readonly #state: State;
  /** Hand-outs read so far. */
  count = 0;

  constructor(state: State) {
    this.#state = state;
  }

  /** Reads what a cursor's hand-outs have in common, after the kind byte. */
  begin(reader: ByteReader, cursorRow: number): void {
    const { handouts } = this.#state;
    const { turn, fresh } = readAs(reader, this.#state, EFFECT.HANDOUT_RESET);
    if (cursorRow === 0) throw new CodecError('hand-outs of no cursor');
    handouts.setTurn(cursorRow, turn);
    handouts.setFresh(cursorRow, fresh);
  }

  /** Reads one hand-out after the kind byte. */
  handout(reader: ByteReader, cursorRow: number): void {
    const state = this.#state;
    const { handouts } = state;
    const effect = readAs(reader, state, EFFECT.HANDOUT_PUT);
    const group = state.groups.get(effect.group);
    if (group === undefined || cursorRow === 0) throw new CodecError('a hand-out of no cursor');
    const row = handouts.append(cursorRow, effect.offset);
    handouts.put(row, effect);
    group.handouts += 1;
    this.count += 1;
    noteHandout(state, row, group);
  }
}

function readAs<Kind extends Effect['kind']>(
  reader: ByteReader,
  state: State,
  kind: Kind,
): Extract<Effect, { readonly kind: Kind }> {
  const effect = readEffect(reader, state.nowUs);
  if (effect.kind !== kind) throw new CodecError(`effect ${effect.kind} where ${kind} was`);
  return effect as Extract<Effect, { readonly kind: Kind }>;
}
