// Records a leader's entries without the messages of the load, and replays them to a follower with other such messages.

import { fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import type { SharedRing } from '@queen-ts/base';
import { appendBlocksOf } from '@queen-ts/protocol';
import type { AppendReply, Entry, Message, NodeId } from '@queen-ts/raft';
import { nowUs, PayloadMaker, randomBelow } from '../load/message.ts';
import { times } from '../runner/timing.ts';
import { PAYLOAD_BYTES, PUSH_MESSAGES, serveCalls, standIns } from './control.ts';

/** The most that a leader has in flight. */
const WINDOW_ENTRIES = 8;
const HEARTBEAT_MS = 100;

/** The recorded start of a bulk block. It includes the header, which a follower checks. */
const KEPT_BYTES = 128;

/** The blocks of each load: their least size, which those of the fill lack, their messages, and the bytes at their end that are not recorded. */
const BLOCKS = {
  bulk: { bytesMin: 8192, messages: PUSH_MESSAGES, omitted: (size: number) => size - KEPT_BYTES },
  entity: { bytesMin: PAYLOAD_BYTES, messages: 1, omitted: () => PAYLOAD_BYTES },
};

/** In the file, each follows two words: its size, and the number of its messages. */
interface Recorded extends Omit<Entry, 'payload'> {
  readonly payloadBytes: number;
  /** The recorded parts of the payload, and the start and end of each. */
  readonly kept: Uint8Array;
  readonly ranges: Uint32Array;
}

/** Returns a function that appends each new entry to a file. */
export function recorder(file: string): (entry: Entry) => void {
  const fd = openSync(file, 'w');
  const { bytesMin, messages, omitted } = BLOCKS[standIns().load];
  let lastIndex = 0;
  return ({ payload, ...entry }) => {
    if (entry.index <= lastIndex) return;
    lastIndex = entry.index;
    const blocks = entry.type === 'command' ? appendBlocksOf(entry.head, bytesMin) : [];
    const cuts = [0];
    for (const { from, toExclusive } of blocks)
      cuts.push(toExclusive - omitted(toExclusive - from), toExclusive);
    const ranges = Uint32Array.from([...cuts, payload.length]);
    const kept = Buffer.concat(
      times(ranges.length / 2, (i) => payload.subarray(ranges[2 * i], ranges[2 * i + 1])),
    );
    const bytes = serialize({
      ...entry,
      kept,
      ranges,
      payloadBytes: payload.length,
    } satisfies Recorded);
    const words = Uint32Array.of(bytes.length, blocks.length * messages);
    writeSync(fd, Buffer.concat([new Uint8Array(words.buffer), bytes]));
  };
}

/** A recording, whose entries are read when they are needed: that of the entity load has gigabytes. */
class Recording {
  /** By index: the messages up to that entry. */
  readonly counts = [0];
  readonly #ends = [0];
  readonly #fd: number;

  constructor(file: string) {
    this.#fd = openSync(file, 'r');
    const { size } = fstatSync(this.#fd);
    const words = new Uint32Array(2);
    for (let at = 0; readSync(this.#fd, words, 0, words.byteLength, at) === words.byteLength;) {
      at += words.byteLength + words[0]!;
      // The leader was killed, perhaps in a write.
      if (at > size) break;
      this.#ends.push(at);
      this.counts.push(this.counts.at(-1)! + words[1]!);
    }
  }

  get lastIndex(): number {
    return this.#ends.length - 1;
  }

  read(index: number): Recorded {
    const from = this.#ends[index - 1]! + 8;
    const bytes = Buffer.allocUnsafe(this.#ends[index]! - from);
    readSync(this.#fd, bytes, 0, bytes.length, from);
    return deserialize(bytes) as Recorded;
  }
}

interface ReplayParts {
  readonly file: string;
  readonly incarnation: number;
  readonly ring: SharedRing;
  readonly deliver: (message: Message) => void;
}

/** Plays node 1 as the leader of node 2. */
export class Replay {
  readonly #parts: ReplayParts;
  readonly #recording: Recording;
  readonly #payloads: Buffer;
  readonly #header: Pick<Message, 'from' | 'to' | 'term' | 'incarnation'>;
  #sentIndex = 0;
  #sentTerm = 0;
  #ackedIndex = 0;
  /** How many messages may have been sent by now. */
  #allowed = (): number => 0;

  constructor(parts: ReplayParts) {
    this.#parts = parts;
    this.#recording = new Recording(parts.file);
    const maker = new PayloadMaker(PAYLOAD_BYTES);
    this.#payloads = Buffer.from(times(32_768, (i) => maker.make(i, nowUs())).join(''));
    const { term } = this.#recording.read(this.#recording.lastIndex);
    this.#header = { from: 1 as NodeId, to: 2 as NodeId, term, incarnation: parts.incarnation };
  }

  /** Sends the entries of the fill, and the others after `run`. */
  start(): void {
    setInterval(
      () => this.#parts.deliver({ kind: 'heartbeat', ...this.#header, readRound: 0 }),
      HEARTBEAT_MS,
    );
    setInterval(() => this.#send(), 1);
    serveCalls({
      run: (rate) => {
        let startMs: number | undefined;
        this.#allowed = () =>
          rate === 0
            ? Infinity
            : (rate * (performance.now() - (startMs ??= performance.now()))) / 1000;
        return 0;
      },
      count: () => this.#recording.counts[this.#ackedIndex]!,
      countAt: (index) => this.#recording.counts[index]!,
      stop: () => ((this.#allowed = () => 0), this.#recording.counts[this.#sentIndex]!),
    });
  }

  acknowledged({ rejected, index }: AppendReply): void {
    if (rejected) throw new Error(`the follower has rejected the entry after ${index}`);
    this.#ackedIndex = index;
    this.#send();
  }

  #send(): void {
    const { ring, deliver } = this.#parts;
    const lastIndex = Math.min(this.#recording.lastIndex, this.#ackedIndex + WINDOW_ENTRIES);
    for (; this.#sentIndex < lastIndex; this.#sentIndex += 1) {
      const prevIndex = this.#sentIndex;
      const count = this.#recording.counts[prevIndex + 1]!;
      if (count > 0 && count > this.#allowed()) return;
      const { payloadBytes, kept, ranges, ...entry } = this.#recording.read(prevIndex + 1);
      const from = randomBelow(this.#payloads.length - payloadBytes);
      const bytes = this.#payloads.subarray(from, from + payloadBytes);
      const payload = ring.copyOf(bytes) ?? new Uint8Array(bytes);
      for (let i = 0, at = 0; i < ranges.length; i += 2)
        payload.set(kept.subarray(at, (at += ranges[i + 1]! - ranges[i]!)), ranges[i]);
      const prevTerm = this.#sentTerm;
      this.#sentTerm = entry.term;
      const entries = [{ ...entry, payload }];
      deliver({
        kind: 'append',
        ...this.#header,
        prevIndex,
        prevTerm,
        entries,
        commitIndex: prevIndex,
      });
      if (ring.contains(payload)) ring.release(payload);
    }
  }
}
