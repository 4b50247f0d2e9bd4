// The head of a log entry: what a replica must hold to apply it. Little-endian.
//
//   offset size  field
//   0      1     format version (2)
//   1      1     flags (1 dated)
//   2      2     bits 32 to 47 of the number at offset 16
//   4      4     effect count, >= 1
//   8      8     nowUs (float64): the entry's time, greater than that of every entry before
//   16     4     number of the first partition the entry creates, if it creates any
//   20     4     size of the outcome section in bytes
//   24     ..    if dated: the leader's wall clock, relative to nowUs (`writeTime`)
//   ..     ..    outcomes by request id: for each u8 flags (1 client's key, 2 owned), u32[4] id, varint owner
//                if owned, varint size, bytes (`outcomes/outcome-codec.ts`)
//   ..     ..    effects (`codec.ts`), in the order they were applied

import { ByteReader, ByteWriter, CodecError, isLaneSeries } from '@queen-ts/base';
import type { RequestId } from '../commands/ids.ts';
import type { Effect } from '../commands/unions.ts';
import { readEffectOfKind, writeEffect } from './codec.ts';
import { EFFECT } from './effects.ts';
import type { HandoutPutEffect } from './effects.ts';
import { readId, readTime, writeId, writeTime } from './fields.ts';
import { hasSameTerms, readSameTerms, SAME_TERMS_TAG, writeSameTerms } from './handout-codec.ts';

/** Version this build writes, and the only one it reads. */
const ENTRY_FORMAT_VERSION = 2;

/** Size of the fixed part of a head in bytes. */
export const ENTRY_HEAD_SIZE = 24;

const DATED_FLAG = 1;

const OUTCOME_FLAG = { CLIENT_KEY: 1, OWNED: 2 } as const;

/** An outcome that replicas remember. */
export interface RecordedOutcome {
  readonly request: RequestId;
  /** Names the tenant or grants that it counts against; 0 for none. From cluster version 3. */
  readonly owner: number;
  /** A view of the head. */
  readonly bytes: Uint8Array;
}

/** The effects that a feature encodes itself. */
export type BytesEffect = Extract<Effect, { readonly bytes: Uint8Array }>;

/** Collects the effects of one planning cycle. */
export class EntryWriter {
  readonly #writer = new ByteWriter({ capacity: 4096 });
  readonly #outcomes = new ByteWriter({ capacity: 1024 });
  #nowUs = 0;
  #effectCount = 0;
  #outcomesAt = ENTRY_HEAD_SIZE;
  #lastPut: HandoutPutEffect | undefined;
  /** The effect that {@link extend} has begun. */
  readonly #openBytes = new ByteWriter({ capacity: 1024 });
  #openKind: BytesEffect['kind'] | undefined;

  /** Effects written since {@link open}. */
  get effectCount(): number {
    return this.#effectCount;
  }

  /** Size of the head so far, in bytes. */
  get sizeBytes(): number {
    return this.#writer.length + this.#outcomes.length + this.#openBytes.length;
  }

  /** Whether neither an effect nor an outcome was written since {@link open}. */
  get isEmpty(): boolean {
    return this.#effectCount === 0 && this.#outcomes.length === 0;
  }

  /** Starts a new entry; what was written before is dropped. */
  open(entry: {
    readonly nowUs: number;
    readonly firstPartition: number;
    readonly dateUs?: number | undefined;
  }): void {
    this.#nowUs = entry.nowUs;
    this.#effectCount = 0;
    this.#lastPut = undefined;
    this.#openKind = undefined;
    this.#openBytes.clear();
    this.#writer.clear();
    this.#outcomes.clear();
    this.#writer.u8(ENTRY_FORMAT_VERSION);
    this.#writer.u8(entry.dateUs === undefined ? 0 : DATED_FLAG);
    this.#writer.u16(Math.floor(entry.firstPartition / 2 ** 32));
    this.#writer.u32(0);
    this.#writer.uint53(entry.nowUs);
    this.#writer.u32(entry.firstPartition >>> 0);
    this.#writer.u32(0);
    if (entry.dateUs !== undefined) writeTime(this.#writer, entry.dateUs, entry.nowUs);
    this.#outcomesAt = this.#writer.length;
  }

  /** Adds an effect. A hand-out may refer to the terms of the one before. */
  effect(effect: Effect): void {
    this.#effectCount += 1;
    if (effect.kind === EFFECT.HANDOUT_PUT) {
      if (this.#lastPut !== undefined && hasSameTerms(this.#lastPut, effect))
        return writeSameTerms(this.#writer, effect);
      this.#lastPut = effect;
    }
    writeEffect(this.#writer, effect, this.#nowUs);
  }

  /** The bytes of an effect that may grow until {@link close}. It follows the effects that are added meanwhile. */
  extend(kind: BytesEffect['kind']): ByteWriter {
    if (this.#openKind !== kind) {
      this.close();
      this.#openKind = kind;
      this.#effectCount += 1;
    }
    return this.#openBytes;
  }

  /** Ends the effect of {@link extend}, if one is open. */
  close(): void {
    if (this.#openKind === undefined) return;
    writeEffect(
      this.#writer,
      { kind: this.#openKind, bytes: this.#openBytes.written() },
      this.#nowUs,
    );
    this.#openKind = undefined;
    this.#openBytes.clear();
  }

  /** Adds the outcome of a request that had effects. */
  outcome(request: RequestId, bytes: Uint8Array, owner = 0): void {
    const keyFlag = request.isClientKey ? OUTCOME_FLAG.CLIENT_KEY : 0;
    this.#outcomes.u8(keyFlag | (owner === 0 ? 0 : OUTCOME_FLAG.OWNED));
    writeId(this.#outcomes, request.words);
    if (owner !== 0) this.#outcomes.varint(owner);
    this.#outcomes.varint(bytes.length);
    this.#outcomes.raw(bytes);
  }

  /** Returns a copy of the finished head. */
  finish(): Uint8Array {
    this.close();
    const outcomes = this.#outcomes.written();
    this.#writer.view.setUint32(4, this.#effectCount, true);
    this.#writer.view.setUint32(20, outcomes.length, true);
    const written = this.#writer.written();
    const head = new Uint8Array(written.length + outcomes.length);
    const at = this.#outcomesAt;
    head.set(written.subarray(0, at));
    head.set(outcomes, at);
    head.set(written.subarray(at), at + outcomes.length);
    return head;
  }
}

/** Reads the effects of one entry, one after the other. */
export class EntryHeadReader {
  readonly nowUs: number;
  readonly firstPartition: number;
  /** The leader's wall clock when it planned the entry. From cluster version 5. */
  readonly dateUs: number | undefined;
  readonly effectCount: number;
  readonly #outcomes: Uint8Array;
  readonly #reader: ByteReader;
  #left: number;
  #lastPut: HandoutPutEffect | undefined;

  /** Throws CodecError unless `head` starts as a head of a known version. */
  constructor(head: Uint8Array) {
    const reader = new ByteReader(head);
    const version = reader.u8();
    if (version !== ENTRY_FORMAT_VERSION) {
      throw new CodecError(
        `entry format ${version}, this program reads ${ENTRY_FORMAT_VERSION} only`,
      );
    }
    const flags = reader.u8();
    if (flags > DATED_FLAG) throw new CodecError('reserved bits of a head');
    const partitionHigh = reader.u16();
    this.effectCount = reader.u32();
    this.nowUs = reader.uint53();
    this.firstPartition = partitionHigh * 2 ** 32 + reader.u32();
    if (isLaneSeries(this.firstPartition)) throw new CodecError('partition number of a head');
    const outcomeBytes = reader.u32();
    this.dateUs = flags === DATED_FLAG ? readTime(reader, this.nowUs) : undefined;
    this.#outcomes = reader.raw(outcomeBytes);
    this.#reader = reader;
    this.#left = this.effectCount;
  }

  /** The next effect, or undefined after the last. Throws CodecError when bytes are left over. */
  next(): Effect | undefined {
    if (this.#left === 0) {
      this.#reader.expectEnd();
      return undefined;
    }
    this.#left -= 1;
    const kind = this.#reader.u8();
    if (kind === SAME_TERMS_TAG) return readSameTerms(this.#reader, this.#lastPut);
    const effect = readEffectOfKind(this.#reader, kind, this.nowUs);
    if (effect.kind === EFFECT.HANDOUT_PUT) this.#lastPut = effect;
    return effect;
  }

  /** The outcomes, in the order in which they were decided. Throws CodecError on damage. */
  *outcomes(): Generator<RecordedOutcome> {
    const reader = new ByteReader(this.#outcomes);
    while (reader.remaining > 0) {
      const flags = reader.u8();
      if (flags > OUTCOME_FLAG.CLIENT_KEY + OUTCOME_FLAG.OWNED)
        throw new CodecError(`outcome flags ${flags}`);
      const request = {
        words: readId(reader),
        isClientKey: (flags & OUTCOME_FLAG.CLIENT_KEY) !== 0,
      };
      const owner = (flags & OUTCOME_FLAG.OWNED) === 0 ? 0 : reader.varint();
      yield { request, owner, bytes: reader.raw(reader.varint()) };
    }
  }
}
