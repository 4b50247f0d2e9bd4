// The messages of a load. A payload has a fixed size, and holds its position in its partition and the
// time when it was due.

import { randomBytes } from 'node:crypto';
import { eventMembers } from './events.ts';

const EMPTY_FILLER = ',"x":""';
/** The size of the pool of random fillers, in bytes. It is far larger than a compressor's window. */
const FILLERS_BYTES = 8 * 2 ** 20;

/** The size of a payload without filler. */
export const PAYLOAD_BYTES_MIN = payloadText(0, 0, EMPTY_FILLER).length;
/** A payload is filled with the fields of an event, one repeated letter, or random text. */
export const PAYLOAD_KINDS = ['events', 'letters', 'random'] as const;

/** A message to push, with its partition's position, its transaction id or '', and its JSON text. */
export interface PushedMessage {
  readonly position: number;
  readonly id: string;
  readonly payload: string;
}

/** The fields of a received message that a consumer records. */
export interface ReceivedMessage {
  readonly partition: string;
  readonly data: { readonly s: string; readonly t: string };
}

/** The payload makers of a thread share their fillers. */
const fillers = new Map<string, readonly string[]>();

/** Builds payloads of one size. */
export class PayloadMaker {
  readonly #fillers: readonly string[];

  constructor(size: number, kind: (typeof PAYLOAD_KINDS)[number] = 'events') {
    const [length, key] = [size - PAYLOAD_BYTES_MIN, `${kind} ${size}`];
    const make = {
      events: () => eventMembers(length + EMPTY_FILLER.length, randomBelow),
      letters: () => `,"x":"${'x'.repeat(length)}"`,
      random: () => `,"x":"${randomBytes(length).toString('base64').slice(0, length)}"`,
    };
    const count = kind === 'letters' ? 1 : Math.ceil(FILLERS_BYTES / size);
    this.#fillers = fillers.get(key) ?? Array.from({ length: count }, make[kind]);
    fillers.set(key, this.#fillers);
  }

  make(sequence: number, dueUs: number): string {
    return payloadText(sequence, dueUs, this.#fillers[randomBelow(this.#fillers.length)]!);
  }
}

/**
 * When the machine's monotonic clock began, in µs since the epoch. All processes of a load use their
 * parent's value, because the order of deliveries is judged by their times.
 */
export const clock = {
  originUs: (performance.timeOrigin + performance.now()) * 1000 - monotonicUs(),
};

/** Returns the microseconds since the epoch, by a clock that all threads share. */
export function nowUs(): number {
  return clock.originUs + monotonicUs();
}

/** Returns a random integer in [0, bound). */
export function randomBelow(bound: number): number {
  return Math.floor(Math.random() * bound);
}

/** Returns the name of a partition: `p`, its position, and with keys `/` and its key. */
export function partitionName({ keys = 0 }: { readonly keys?: number }, position: number): string {
  return keys === 0 ? `p${position}` : `p${position}/${position % keys}`;
}

/** Returns the position in such a name. */
export function partitionPosition(name: string): number {
  return Number.parseInt(name.slice(1), 10);
}

function monotonicUs(): number {
  return Number(process.hrtime.bigint()) / 1000;
}

function payloadText(sequence: number, dueUs: number, filler: string): string {
  const s = String(sequence).padStart(12, '0');
  const t = String(Math.round(dueUs)).padStart(16, '0');
  return `{"s":"${s}","t":"${t}"${filler}}`;
}
