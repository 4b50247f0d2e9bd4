// The byte form of queue options: a varint count, then the values in the order of
// `QUEUE_OPTION_NAMES`: zigzag varints, booleans as 0 or 1, texts, lists as a count and varints. The
// options of a later cluster version are written only when one of them is on. A reader that knows more options than the
// entry has gives the missing ones their defaults.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import type { QueueOptionDescriptor } from '../messaging/queues/option-table.ts';
import {
  CONFIGURED_QUEUE_DEFAULTS,
  newestOptionsOf,
  patchQueueOptions,
  QUEUE_OPTION_LIST,
  QUEUE_OPTION_NAMES,
} from '../messaging/queues/queue-options.ts';
import type { QueueOptionName, QueueOptions } from '../messaging/queues/queue-options.ts';

/** For each `since`, the options up to the last one that has it. */
const STORED_NAMES = new Map(
  QUEUE_OPTION_LIST.map(({ since }, i) => [since, QUEUE_OPTION_NAMES.slice(0, i + 1)]),
);

const BASE_COUNT = STORED_NAMES.get(undefined)!.length;

/** Writes all options. */
export function writeQueueOptions(writer: ByteWriter, options: QueueOptions): void {
  const names = STORED_NAMES.get(newestOptionsOf(options))!;
  writer.varint(names.length);
  for (const name of names) {
    const value = options[name] ?? 0;
    if (typeof value === 'object') writeList(writer, value);
    else if (typeof value === 'string') writer.string(value);
    else if (typeof value === 'boolean') writer.u8(value ? 1 : 0);
    else writer.varint(value < 0 ? -value * 2 - 1 : value * 2);
  }
}

/** Reads all options. Throws CodecError when there are more than this build knows. */
export function readQueueOptions(reader: ByteReader): QueueOptions {
  const count = reader.varint();
  if (count > QUEUE_OPTION_NAMES.length) throw new CodecError(`${count} queue options`);
  // Values are set in a copy of the defaults, which keeps one shape: built key by key it takes four times as long.
  const options: Partial<Record<QueueOptionName, unknown>> = {
    ...CONFIGURED_QUEUE_DEFAULTS,
  };
  for (let i = 0; i < count; i += 1) {
    const row = QUEUE_OPTION_LIST[i]!;
    options[row.name] = readOption(reader, row);
  }
  if (options.preset === '') options.preset = undefined;
  // Patching drops the opt-in options that are off.
  return count > BASE_COUNT
    ? patchQueueOptions(options as QueueOptions, {})
    : (options as QueueOptions);
}

/** An absent list or text is written as the number 0, which is the same byte as an empty one. */
function writeList(writer: ByteWriter, values: readonly number[]): void {
  writer.varint(values.length);
  for (const value of values) writer.varint(value);
}

function readList(reader: ByteReader, countMax: number): number[] {
  const length = reader.varint();
  if (length > countMax) throw new CodecError(`a list of ${length} values`);
  return Array.from({ length }, () => reader.varint());
}

function readOption(reader: ByteReader, row: QueueOptionDescriptor): unknown {
  if (row.type === 'integers') return readList(reader, row.countMax);
  if (row.type === 'boolean') {
    const value = reader.u8();
    if (value > 1) throw new CodecError(`boolean ${value}`);
    return value === 1;
  }
  if (row.type !== 'integer') return reader.string();
  const zigzag = reader.varint();
  return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
}
