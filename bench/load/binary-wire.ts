// Requests to durable queues in the binary forms: `QPB1` pushes, `QPF1` pops, and counts for results.
// With `--wire packed`, pushes and transactions are compressed and bring their message ids.

import { ByteReader, ByteWriter, UuidMinter, writeIdBytes } from '@queen-ts/base';
import { randomInt } from 'node:crypto';
import { constants, zstdCompressSync } from 'node:zlib';
import { DURABLE } from './durable-wire.ts';
import { nowUs, partitionName } from './message.ts';
import type { PushedMessage } from './message.ts';
import type { LoadOptions } from './options.ts';
import { queueOf } from './queues.ts';
import { movedCopies, movedQueue, settlementOf, transactionAcks } from './settlement.ts';
import type { DurableMessage, Settlement } from './settlement.ts';
import type { Place, Wire } from './wire.ts';

const FLAG = { COUNTS: 2, TRANSACTION_IDS: 4, PACKED: 8 } as const;
const FRAME_FLAG = { TRACE_ID: 1, PRODUCER: 2 } as const;
const ID_SIZE = 16;
const MESSAGE_SIZE_HINT = 80;
const LEVEL_ONE = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

const ids = new UuidMinter(
  { wallUs: nowUs, monotonicUs: nowUs },
  { u32: () => randomInt(2 ** 32) },
);

/** Builds the requests. */
export const BINARY: Wire = {
  ...DURABLE,
  pushBody: (load, queue, messages) => {
    const writer = writerFor(load, messages);
    const form = load.wire === 'packed' ? FLAG.PACKED : load.dedup ? FLAG.TRANSACTION_IDS : 0;
    writeAscii(writer, 'QPB1');
    writer.u8(FLAG.COUNTS | form);
    writeGroups(writer, load, { queue, messages });
    return writer.written();
  },
  isPushRefused: (body) => !body.includes('"error":0}'),
  popPath: (place, waitMs) => `${DURABLE.popPath(place, waitMs)}&frames=true`,
  deliveryOf: (body, place) => {
    // The broker answers with JSON for an encrypted queue, for example.
    const isFramed = body.toString('latin1', 0, 4) === 'QPF1';
    const messages = isFramed
      ? readFrames(body)
      : (DURABLE.deliveryOf(body, place).messages as DurableMessage[]);
    const isPacked = place.load.wire === 'packed' && place.load.ack === 'transaction';
    const settlement = isPacked
      ? packedTransaction(messages, place)
      : settlementOf(messages, place);
    return { messages, settlement };
  },
  isRefused: (body) => DURABLE.isRefused(body) || /"failed":[1-9]/.test(body.toString('latin1')),
};

function packedTransaction(popped: readonly DurableMessage[], place: Place): Settlement {
  const messages = movedCopies(popped);
  const writer = writerFor(place.load, messages);
  const head = Buffer.from(`{"operations":[${transactionAcks(popped, place.group)}]}`);
  writeAscii(writer, 'QTB1');
  writer.u8(FLAG.COUNTS);
  writer.u32(head.length);
  writer.raw(head);
  writeGroups(writer, place.load, { queue: movedQueue(place.queue), messages });
  return {
    path: '/api/v1/transaction',
    bodies: [{ text: writer.written(), count: popped.length }],
  };
}

function writerFor({ size }: LoadOptions, messages: readonly PushedMessage[]): ByteWriter {
  return new ByteWriter({ capacity: 256 + messages.length * (size + MESSAGE_SIZE_HINT) });
}

function writeGroups(
  writer: ByteWriter,
  load: LoadOptions,
  { queue, messages }: { readonly queue: string; readonly messages: readonly PushedMessage[] },
): void {
  const groups = Map.groupBy(messages, ({ position }) => position);
  writer.u32(groups.size);
  for (const [position, group] of groups) {
    for (const name of [queueOf(load, queue, position), partitionName(load, position)]) {
      const bytes = Buffer.from(name);
      writer.u16(bytes.length);
      writer.raw(bytes);
    }
    writer.u32(group.length);
    if (load.wire === 'packed') writePacked(writer, load, group);
    else writePlain(writer, load, group);
  }
}

function writePlain(writer: ByteWriter, load: LoadOptions, group: readonly PushedMessage[]): void {
  for (const { id, payload } of group) {
    if (load.dedup) {
      writer.u16(id.length);
      writeAscii(writer, id);
    }
    writer.u32(payload.length);
    writeAscii(writer, payload);
  }
}

/** A frame needs a transaction id, so every packed message has one. */
function writePacked(writer: ByteWriter, load: LoadOptions, group: readonly PushedMessage[]): void {
  const frames = writerFor(load, group);
  for (const { id, payload } of group) {
    frames.u32(1 + ID_SIZE + 2 + id.length + payload.length);
    frames.u8(0);
    const at = frames.reserve(ID_SIZE);
    writeIdBytes(ids.mint(1), frames.bytes, at);
    frames.u16(id.length);
    writeAscii(frames, id);
    writeAscii(frames, payload);
  }
  const packed = zstdCompressSync(frames.written(), LEVEL_ONE);
  writer.u32(packed.length);
  writer.raw(packed);
}

/** The ids and payloads of a load are ASCII. */
function writeAscii(writer: ByteWriter, text: string): void {
  const at = writer.reserve(text.length);
  Buffer.from(writer.bytes.buffer).write(text, at, 'latin1');
}

function readFrames(body: Buffer): DurableMessage[] {
  const reader = new ByteReader(body, 5);
  const text = (size: number): string => body.toString('utf8', reader.skip(size), reader.position);
  reader.skip(reader.u32());
  reader.skip(reader.u16());
  const leaseId = text(reader.u16());
  reader.skip(reader.u16());
  const messages: DurableMessage[] = [];
  for (let claims = reader.u32(); claims > 0; claims--) {
    const partitionId = String(reader.u32() + reader.u32() * 2 ** 32);
    const partition = text(reader.u16());
    // Skip the offsets and the attempt: this broker sends only claimed messages, so none is filtered out.
    reader.skip(8 + 8 + 4);
    for (let records = reader.u32(); records > 0; records--) {
      reader.skip(8 + 8);
      const count = reader.u32();
      if (reader.u8() !== 0) throw new Error('a framed pop has a compressed record');
      reader.skip(4);
      for (let i = 0; i < count; i++) {
        const end = reader.u32() + reader.position;
        const flags = reader.u8();
        reader.skip(flags & FRAME_FLAG.TRACE_ID ? 2 * ID_SIZE : ID_SIZE);
        const transactionId = text(reader.u16());
        reader.skip(flags & FRAME_FLAG.PRODUCER ? reader.u16() : 0);
        const data = JSON.parse(text(end - reader.position)) as DurableMessage['data'];
        messages.push({ transactionId, partitionId, leaseId, partition, data });
      }
    }
  }
  return messages;
}
