// The byte form of how groups consume, and of the keys of receipts.
//
//   GROUP_MODE    varint group, u8 mode, varint version, varint epoch, options,
//                 u8 0, or u8 1 and the drain: u8 mode, options, time of its end, or u8 2 and the time at
//                 which the last drain ran out
//   options       u16 of the options that are set, in the order of `POP_OPTION_NAMES`, and their values:
//                 varints, lists of them behind their length, words as the number of the word
//   RECEIPT_KEYS  varint count, for each: varint id, u8 size and secret, u8 0, or u8 1 and when it was retired

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { CONSUMPTION, POP_OPTION_NAMES, POP_OPTION_RULES } from '../messaging/pop-mode/pop-mode.ts';
import { BACKOFF_VALUES_MAX } from '../limits.ts';
import type { ConsumptionMode, PopOptionName, PopOptions } from '../messaging/pop-mode/pop-mode.ts';
import type { ReceiptKey } from '../messaging/pop-mode/receipt.ts';
import { EFFECT } from './effects.ts';
import type { Drain, GroupModeEffect, ReceiptKeysEffect } from './effects.ts';
import { readTime, writeTime } from './fields.ts';

/** What follows the options. */
const DRAIN = { NONE: 0, UNDER_WAY: 1, TIMED_OUT: 2 } as const;

/** Writes how a group consumes. */
export function writeGroupMode(writer: ByteWriter, effect: GroupModeEffect, nowUs: number): void {
  const { drain, drainTimedOutUs } = effect;
  writer.varint(effect.group);
  writer.u8(effect.mode);
  writer.varint(effect.version);
  writer.varint(effect.epoch);
  writePopOptions(writer, effect.options);
  if (drain !== undefined) {
    writer.u8(DRAIN.UNDER_WAY);
    writer.u8(drain.mode);
    writePopOptions(writer, drain.options);
    writeTime(writer, drain.deadlineUs, nowUs);
  } else if (drainTimedOutUs !== undefined) {
    writer.u8(DRAIN.TIMED_OUT);
    writeTime(writer, drainTimedOutUs, nowUs);
  } else writer.u8(DRAIN.NONE);
}

/** Reads how a group consumes. */
export function readGroupMode(reader: ByteReader, nowUs: number): GroupModeEffect {
  const settings = {
    kind: EFFECT.GROUP_MODE,
    group: reader.varint(),
    mode: readMode(reader),
    version: reader.varint(),
    epoch: reader.varint(),
    options: readPopOptions(reader),
  };
  const form = reader.u8();
  if (form > DRAIN.TIMED_OUT) throw new CodecError(`drain of form ${form}`);
  return {
    ...settings,
    drain: form === DRAIN.UNDER_WAY ? readDrain(reader, nowUs) : undefined,
    drainTimedOutUs: form === DRAIN.TIMED_OUT ? readTime(reader, nowUs) : undefined,
  };
}

function readDrain(reader: ByteReader, nowUs: number): Drain {
  return {
    mode: readMode(reader),
    options: readPopOptions(reader),
    deadlineUs: readTime(reader, nowUs),
  };
}

function readMode(reader: ByteReader): ConsumptionMode {
  const mode = reader.u8();
  if (mode !== CONSUMPTION.ORDERED && mode !== CONSUMPTION.POP) {
    throw new CodecError(`consumption mode ${mode}`);
  }
  return mode;
}

function writePopOptions(writer: ByteWriter, options: PopOptions): void {
  const names = POP_OPTION_NAMES.filter((name) => options[name] !== undefined);
  writer.u16(names.reduce((bits, name) => bits | (1 << POP_OPTION_NAMES.indexOf(name)), 0));
  for (const name of names) {
    const value = options[name];
    const rule = POP_OPTION_RULES[name];
    if (typeof value === 'number') writer.varint(value);
    else if (typeof value === 'string') {
      writer.u8(rule.kind === 'word' ? (rule.words as readonly string[]).indexOf(value) : 0);
    } else if (value !== undefined) {
      writer.u8(value.length);
      for (const wait of value) writer.varint(wait);
    }
  }
}

function readPopOptions(reader: ByteReader): PopOptions {
  const bits = reader.u16();
  if (bits >>> POP_OPTION_NAMES.length !== 0) throw new CodecError(`options ${bits} of pop mode`);
  const options: Partial<Record<PopOptionName, unknown>> = {};
  for (const [position, name] of POP_OPTION_NAMES.entries()) {
    if ((bits & (1 << position)) !== 0) options[name] = readPopOption(reader, name);
  }
  return options as PopOptions;
}

function readPopOption(reader: ByteReader, name: PopOptionName): unknown {
  const rule = POP_OPTION_RULES[name];
  if (rule.kind === 'integer') return reader.varint();
  const number = reader.u8();
  if (rule.kind === 'waits') {
    if (number > BACKOFF_VALUES_MAX) throw new CodecError(`${number} values of ${name}`);
    return Array.from({ length: number }, () => reader.varint());
  }
  const word = rule.words[number];
  if (word === undefined) throw new CodecError(`word ${number} of ${name}`);
  return word;
}

export function writeReceiptKeys(
  writer: ByteWriter,
  { keys }: ReceiptKeysEffect,
  nowUs: number,
): void {
  writer.varint(keys.length);
  for (const { id, secret, retiredUs } of keys) {
    writer.varint(id);
    writer.u8(secret.length);
    writer.raw(secret);
    writer.u8(retiredUs === 0 ? 0 : 1);
    if (retiredUs !== 0) writeTime(writer, retiredUs, nowUs);
  }
}

/** Reads the keys; their secrets are copies. */
export function readReceiptKeys(reader: ByteReader, nowUs: number): ReceiptKeysEffect {
  const keys: ReceiptKey[] = [];
  for (let left = reader.varint(); left > 0; left -= 1) {
    keys.push({
      id: reader.varint(),
      secret: reader.raw(reader.u8()).slice(),
      retiredUs: reader.u8() === 0 ? 0 : readTime(reader, nowUs),
    });
  }
  return { kind: EFFECT.RECEIPT_KEYS, keys };
}
