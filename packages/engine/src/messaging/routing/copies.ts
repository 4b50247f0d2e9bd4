// Collects the copies for one reader, and builds their push.

import { ByteWriter, encodeUtf8, hash128 } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from '@queen-ts/protocol';
import type { Candidate, PushCommand } from '@queen-ts/protocol';
import type { OnCopied } from '../../state/job-hooks.ts';

const NO_TRACE = [0, 0, 0, 0] as const;
const ID = new Uint32Array(ID_WORDS);

/** Copies that have one producer, and are all sealed or all plain. */
export class Copies {
  count = 0;
  /** The copies that belong to jobs. */
  readonly jobs: {
    readonly onCopied: OnCopied;
    readonly partition: string;
    readonly position: number;
  }[] = [];
  readonly #body = new ByteWriter({ capacity: 1024 });
  readonly #text = new ByteWriter({ capacity: 256 });
  readonly #items: number[] = [];
  readonly #ids: number[] = [];
  readonly #traceIds: number[] = [];
  /** By position, with holes. */
  readonly #priorities: number[] = [];
  readonly #originalOffsets: number[] | undefined;
  readonly #originalTimesUs: number[] | undefined;
  /** The positions of the items, by the name of their partition. */
  readonly #partitions = new Map<string, number[]>();
  readonly #producerSub: string | null;
  readonly #sealing: number;

  /** @param keepsOriginals whether each copy has the offset and the time of its original. */
  constructor(producerSub: string | null, sealing: number, keepsOriginals: boolean) {
    this.#originalOffsets = keepsOriginals ? [] : undefined;
    this.#originalTimesUs = keepsOriginals ? [] : undefined;
    this.#producerSub = producerSub;
    this.#sealing = sealing;
  }

  get sizeBytes(): number {
    return this.#body.length + this.#text.length;
  }

  /** @param payload replaces the stored one. */
  add(message: Candidate, partition: string, payload: Uint8Array | undefined): void {
    const { block, ordinal } = message;
    const { bytes, txnStart, txnLength, payloadStart, payloadLength } = block;
    const [body, text] = [this.#body, this.#text];
    const [bodyStart, textStart] = [body.length, text.length];
    if (txnLength !== MINTED_TXN) text.raw(bytes.subarray(txnStart, txnStart + txnLength));
    if (payload === undefined) body.raw(bytes.subarray(payloadStart, payloadStart + payloadLength));
    else {
      body.raw(message.storedHeaders);
      body.raw(payload);
    }
    // The order of `PUSH_ITEM`. No item counts as a repeat, because equal ids may come from different partitions.
    this.#items.push(textStart, txnLength, bodyStart, body.length - bodyStart, this.count);
    block.writeMessageId(ordinal, ID, 0);
    this.#ids.push(ID[0]!, ID[1]!, ID[2]!, ID[3]!);
    this.#traceIds.push(...(block.traceId(ordinal) ?? NO_TRACE));
    this.#originalOffsets?.push(block.baseOffset + ordinal);
    this.#originalTimesUs?.push(block.createdUs);
    const positions = this.#partitions.get(partition);
    if (positions === undefined) this.#partitions.set(partition, [this.count]);
    else positions.push(this.count);
    this.count += 1;
  }

  /** Whether a copy from that time may join the others. Those of one partition form one block, which has one time. */
  admits(partition: string, createdUs: number): boolean {
    const times = this.#originalTimesUs;
    const first = times && this.#partitions.get(partition)?.[0];
    return (
      first === undefined || Math.floor(times![first]! / 1000) === Math.floor(createdUs / 1000)
    );
  }

  /** Gives the latest copy a priority. */
  prioritize(priority: number): void {
    if (priority > 0) this.#priorities[this.count - 1] = priority;
  }

  /** Call it once. */
  toPush(queue: string, hashKey: Uint32Array): PushCommand {
    const groupColumns = new Uint32Array(this.#partitions.size * PUSH_GROUP.WIDTH);
    const order = new Uint32Array(this.count);
    let [group, ordered] = [0, 0];
    for (const [name, positions] of this.#partitions) {
      const start = this.#text.length;
      this.#text.raw(encodeUtf8(name));
      groupColumns[group + PUSH_GROUP.NAME_START] = start;
      groupColumns[group + PUSH_GROUP.NAME_LENGTH] = this.#text.length - start;
      groupColumns[group + PUSH_GROUP.ORDER_START] = ordered;
      groupColumns[group + PUSH_GROUP.ORDER_COUNT] = positions.length;
      order.set(positions, ordered);
      [group, ordered] = [group + PUSH_GROUP.WIDTH, ordered + positions.length];
    }
    const text = this.#text.written();
    const itemColumns = new Uint32Array(this.#items);
    const txnHashes = new Uint32Array(this.count * ID_WORDS);
    for (let i = 0; i < this.count; i += 1) {
      const start = itemColumns[i * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_START]!;
      const size = itemColumns[i * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_LENGTH]!;
      if (size !== MINTED_TXN) hash128(hashKey, text, start, start + size, txnHashes, i * ID_WORDS);
    }
    const body = this.#body.written();
    return {
      kind: 'push',
      itemCount: this.count,
      queues: [queue],
      body,
      text,
      itemColumns,
      txnHashes,
      groupColumns,
      order,
      idBase: NO_TRACE,
      producerSub: this.#producerSub,
      clientIds: new Uint32Array(this.#ids),
      traceIds: new Uint32Array(this.#traceIds),
      sealings: Uint8Array.of(this.#sealing),
      originalOffsets: this.#originalOffsets,
      originalTimesUs: this.#originalTimesUs,
      ...(this.#priorities.length > 0 && {
        priorities: Uint8Array.from({ length: this.count }, (_, i) => this.#priorities[i] ?? 0),
      }),
      madeBy: 'route',
    };
  }
}
