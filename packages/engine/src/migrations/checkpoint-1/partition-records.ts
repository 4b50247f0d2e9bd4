// The checkpoint format of cluster version 1, with one record per partition. Numbers and times are
// delta-encoded, so a typical partition takes about 45 bytes.

import { CodecError } from '@queen-ts/base';
import type { ByteReader } from '@queen-ts/base';
import { readTime } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import type { BlockTail } from '../../tables/block-tails.ts';

/** The previous partition, which is the base of the deltas. */
interface PartitionBefore {
  number: number;
  createdUs: number;
}

function readTail(
  reader: ByteReader,
  at: { readonly tail: number; readonly createdUs: number },
): BlockTail {
  const retained = reader.varint();
  const number = reader.varint();
  const oldestUs = readTime(reader, at.createdUs);
  const entryIndex = reader.varint();
  const newest = {
    entryIndex,
    blockStart: reader.varint(),
    blockSize: reader.varint(),
    count: reader.varint(),
  };
  if (reader.u8() === 0) return { newest, number, retained, oldestUs, page: undefined };
  const page = {
    entryIndex: entryIndex - reader.varint(),
    blockStart: reader.varint(),
    blockSize: reader.varint(),
    count: reader.varint(),
    baseOffset: at.tail - reader.varint(),
    createdUs: readTime(reader, at.createdUs),
  };
  return { newest, number, retained, oldestUs, page };
}

/** Reads partitions into a state. */
export class PartitionReader {
  readonly #state: State;
  readonly #before: PartitionBefore;
  /** Row of the partition read last. */
  #row = 0;

  /** `state.nowUs` must already be restored. */
  constructor(state: State) {
    this.#state = state;
    this.#before = { number: 0, createdUs: state.nowUs };
  }

  /** Reads the fields of a partition after the kind byte; `bytes` is what the reader reads. */
  partition(reader: ByteReader, bytes: Uint8Array): void {
    const { partitions, queues, nextPartition } = this.#state;
    const number = this.#before.number + reader.varint();
    const queueNumber = reader.varint();
    const queue = queues.get(queueNumber);
    const isValid = number > this.#before.number && number < nextPartition;
    if (queue === undefined || !isValid) {
      throw new CodecError(`partition ${number} of queue ${queueNumber}`);
    }
    const nameLength = reader.varint();
    const nameStart = reader.skip(nameLength);
    const ordinal = reader.varint();
    const logStart = reader.varint();
    const retained = reader.varint();
    const retainedBytes = reader.varint();
    const createdUs = readTime(reader, this.#before.createdUs);
    const lastAppendUs = reader.u8() === 0 ? 0 : readTime(reader, createdUs);
    const row = partitions.restore({
      number,
      queue: queueNumber,
      bytes,
      nameStart,
      nameLength,
      ordinal,
      createdUs,
    });
    partitions.logStart.set(row, logStart);
    partitions.tail.set(row, logStart + retained);
    partitions.retainedBytes.set(row, retainedBytes);
    partitions.lastAppendUs.set(row, lastAppendUs);
    partitions.activeUs.set(row, readTime(reader, createdUs));
    queue.partitions.restore(ordinal, row);
    queue.addObjectBytes(OBJECT_BYTES.PARTITION + nameLength);
    queue.newestAppendUs = Math.max(queue.newestAppendUs, lastAppendUs);
    queue.retainedMessages += retained;
    queue.addRetainedBytes(retainedBytes);
    this.#before.number = number;
    this.#before.createdUs = createdUs;
    this.#row = row;
    if (retained > 0) this.#blocks(reader, queue, retained);
  }

  /** Reads the block locations of the partition whose row was just restored. */
  #blocks(reader: ByteReader, queue: QueueState, messages: number): void {
    const { blocks, partitions } = this.#state;
    const row = this.#row;
    const at = { tail: partitions.tail.get(row), createdUs: partitions.createdUs.get(row) };
    const tail = readTail(reader, at);
    const { newest, page, oldestUs, retained } = tail;
    const isValid =
      newest.count >= 1 &&
      retained >= 1 &&
      newest.count + retained - 1 <= messages &&
      oldestUs <= partitions.lastAppendUs.get(row) &&
      (page === undefined || page.baseOffset >= partitions.logStart.get(row));
    if (!isValid) throw new CodecError(`${retained} blocks of partition ${this.#before.number}`);
    blocks.tails.restore(row, tail);
    queue.retainedBlocks += retained;
    queue.newestEntry = Math.max(queue.newestEntry, newest.entryIndex);
  }
}
