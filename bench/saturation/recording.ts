// Records a leader's entries without the messages of the load, and replays them to a follower with other such messages.

import { openSync, readFileSync, writeSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import type { SharedRing } from '@queen-ts/base/internal';
import { appendBlocksOf } from '@queen-ts/protocol/internal';
import type { AppendReply, Entry, Message, NodeId } from '@queen-ts/raft';
import { nowUs, PayloadMaker, randomBelow } from '../load/message.ts';
import { times } from '../runner/timing.ts';
import { PUSH_MESSAGES, serveCalls } from './control.ts';

/** The most that a leader has in flight. */
const WINDOW_ENTRIES = 8;
const HEARTBEAT_MS = 100;
/** Smaller blocks are those of the fill. */
const BLOCK_BYTES_MIN = 8192;

/** The recorded start of a large block. It includes the header, which a follower checks. */
const KEPT_BYTES = 128;

interface Recorded extends Omit<Entry, 'payload'> {
  readonly payloadBytes: number;
  /** The recorded parts of the payload, by position. One large block lies between each two. */
  readonly kept: ReadonlyMap<number, Uint8Array>;
}

/** Returns a function that appends each new entry to a file. */
export function recorder(file: string): (entry: Entry) => void {
  const fd = openSync(file, 'w');
  let lastIndex = 0;
  return ({ payload, ...entry }) => {
    if (entry.index <= lastIndex) return;
    lastIndex = entry.index;
    const kept = new Map<number, Uint8Array>();
    let at = 0;
    for (const block of entry.type === 'command'
      ? appendBlocksOf(entry.head, BLOCK_BYTES_MIN)
      : []) {
      kept.set(at, payload.subarray(at, block.from + KEPT_BYTES));
      at = block.toExclusive;
    }
    kept.set(at, payload.subarray(at));
    const bytes = serialize({ ...entry, kept, payloadBytes: payload.length } satisfies Recorded);
    writeSync(fd, Buffer.concat([new Uint8Array(Uint32Array.of(bytes.length).buffer), bytes]));
  };
}

function* read(file: string): Generator<Recorded> {
  const bytes = readFileSync(file);
  for (let at = 4; at < bytes.length; at += 4) {
    const end = at + bytes.readUInt32LE(at - 4);
    // The leader was killed, perhaps in a write.
    if (end > bytes.length) return;
    yield deserialize(bytes.subarray(at, end)) as Recorded;
    at = end;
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
  readonly #entries: readonly Recorded[];
  /** By index: the messages up to that entry. */
  readonly #counts = [0];
  readonly #payloads: Buffer;
  readonly #header: Pick<Message, 'from' | 'to' | 'term' | 'incarnation'>;
  #sentIndex = 0;
  #ackedIndex = 0;
  /** How many messages may have been sent by now. */
  #allowed = (): number => 0;

  constructor(parts: ReplayParts) {
    this.#parts = parts;
    this.#entries = [...read(parts.file)];
    for (const { kept } of this.#entries)
      this.#counts.push(this.#counts.at(-1)! + (kept.size - 1) * PUSH_MESSAGES);
    const maker = new PayloadMaker(256);
    this.#payloads = Buffer.from(times(32_768, (i) => maker.make(i, nowUs())).join(''));
    const { term } = this.#entries.at(-1)!;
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
      count: () => this.#counts[this.#ackedIndex]!,
      countAt: (index) => this.#counts[index]!,
      stop: () => ((this.#allowed = () => 0), this.#counts[this.#sentIndex]!),
    });
  }

  acknowledged({ rejected, index }: AppendReply): void {
    if (rejected) throw new Error(`the follower has rejected the entry after ${index}`);
    this.#ackedIndex = index;
    this.#send();
  }

  #send(): void {
    const { ring, deliver } = this.#parts;
    const lastIndex = Math.min(this.#entries.length, this.#ackedIndex + WINDOW_ENTRIES);
    for (; this.#sentIndex < lastIndex; this.#sentIndex += 1) {
      const prevIndex = this.#sentIndex;
      const count = this.#counts[prevIndex + 1]!;
      if (count > 0 && count > this.#allowed()) return;
      const { payloadBytes, kept, ...entry } = this.#entries[prevIndex]!;
      const from = randomBelow(this.#payloads.length - payloadBytes);
      const bytes = this.#payloads.subarray(from, from + payloadBytes);
      const payload = ring.copyOf(bytes) ?? new Uint8Array(bytes);
      for (const [at, part] of kept) payload.set(part, at);
      const prevTerm = this.#entries[prevIndex - 1]?.term ?? 0;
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
