// Reads and writes the subscriptions and assignments of classic consumers, for groups that have both kinds of members.

import { ByteReader, ByteWriter, CodecError, decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { partitionOf } from './partitions.ts';
import type { TopicLanes } from './partitions.ts';
import type { StoredGroup } from './stored-group.ts';

const [INT16, INT32] = [2, 4];

/** Their members need no data besides the partitions, although librdkafka sends some. */
const STANDARD_ASSIGNORS = new Set(['range', 'roundrobin', 'sticky', 'cooperative-sticky']);

/** The partitions that a joining member keeps, sorted; undefined if its subscription is malformed. */
export function keptIn(group: StoredGroup, subscription: Uint8Array): number[] | undefined {
  return parsed(subscription, (reader) => {
    const version = readInt(reader, INT16);
    for (let left = readInt(reader, INT32); left > 0; left -= 1) readSized(reader, INT16);
    if (version < 1) return [];
    readSized(reader, INT32);
    // Some clients put their assignor's version in front of the fields of version 0.
    return reader.remaining === 0 ? [] : readPartitions(group, reader);
  });
}

/** The partitions of an assignment, sorted; undefined if it is malformed or has data of a custom assignor. */
export function assignedIn(group: StoredGroup, assignment: Uint8Array): number[] | undefined {
  if (assignment.length === 0) return [];
  return parsed(assignment, (reader) => {
    readInt(reader, INT16);
    const partitions = readPartitions(group, reader);
    if (STANDARD_ASSIGNORS.has(group.row.protocol)) return partitions;
    return reader.remaining > 0 && readInt(reader, INT32) > 0 ? undefined : partitions;
  });
}

/** Version 0 of an assignment, or of a subscription if the topics have no lanes. */
export function classicBytes(
  topics: readonly (TopicLanes | { name: string; lanes?: never })[],
): Uint8Array {
  const writer = new ByteWriter();
  writeInt(writer, INT16, 0);
  writeInt(writer, INT32, topics.length);
  for (const { name, lanes } of topics) {
    const bytes = encodeUtf8(name);
    writeInt(writer, INT16, bytes.length);
    writer.raw(bytes);
    for (const it of lanes ? [lanes.length, ...lanes] : []) writeInt(writer, INT32, it);
  }
  // No user data.
  writeInt(writer, INT32, -1);
  return writer.written();
}

function parsed<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T | undefined {
  try {
    return read(new ByteReader(bytes));
  } catch (error) {
    if (error instanceof CodecError) return undefined;
    throw error;
  }
}

/** Leaves out partitions that do not exist. */
function readPartitions(group: StoredGroup, reader: ByteReader): number[] {
  const partitions = new Set<number>();
  for (let topics = readInt(reader, INT32); topics > 0; topics -= 1) {
    const name = readSized(reader, INT16);
    const [queue] = group.topicsNamed([decodeUtf8(name, 0, name.length) ?? '']);
    for (let lanes = readInt(reader, INT32); lanes > 0; lanes -= 1) {
      const lane = readInt(reader, INT32);
      if (queue && lane >= 0 && lane < queue.laneCount) partitions.add(partitionOf(queue, lane));
    }
  }
  return [...partitions].sort((a, b) => a - b);
}

function readSized(reader: ByteReader, lengthSize: number): Uint8Array {
  return reader.raw(Math.max(0, readInt(reader, lengthSize)));
}

/** Signed and big-endian. */
function readInt(reader: ByteReader, size: number): number {
  let value = (reader.u8() << 24) >> 24;
  for (let i = 1; i < size; i += 1) value = (value << 8) | reader.u8();
  return value;
}

function writeInt(writer: ByteWriter, size: number, value: number): void {
  for (let i = size - 1; i >= 0; i -= 1) writer.u8((value >> (8 * i)) & 0xff);
}
