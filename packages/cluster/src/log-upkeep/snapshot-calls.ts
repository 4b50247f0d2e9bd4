// The wire format of snapshot calls and their responses. The sender makes one call at a time. Each
// response names the next piece that the receiver wants, so a call can be repeated after a broken
// connection. The format is little-endian, and integers are varints unless stated otherwise.
//
//   call:   u8 version (1), u8 kind, transfer, then
//     offer:  term, incarnation, index, term and checksum of the last record covered, membership (size, bytes),
//             cluster version
//     piece:  number from 0, bytes up to the end
//     finish: nothing
//   response: u8 version (1), u8 status, next piece, and to an offer what the receiver holds, up to the end

import { ByteReader, ByteWriter, CodecError } from '@queen-ts/base';
import type { LogPosition } from '@queen-ts/raft';

/** Kind of the peer requests that carry these calls. */
export const SNAPSHOT_REQUEST_KIND = 16;

const VERSION = 1;
const KIND = { offer: 1, piece: 2, finish: 3 } as const;

/** Begins a transfer, or asks for its progress. */
export interface SnapshotOffer {
  readonly kind: 'offer';
  /** The transfer's random id. */
  readonly transfer: number;
  /** The sender's term, and the incarnation of its disk. */
  readonly term: number;
  readonly incarnation: number;
  readonly position: LogPosition;
  readonly membership: Uint8Array;
  /** The version of the sender's data: the snapshot contains nothing newer. */
  readonly clusterVersion: number;
}

/** One call of a snapshot transfer. */
export type SnapshotCall =
  | SnapshotOffer
  | {
      readonly kind: 'piece';
      readonly transfer: number;
      readonly number: number;
      readonly bytes: Uint8Array;
    }
  | { readonly kind: 'finish'; readonly transfer: number };

/**
 * The status of a response:
 * - `go`: send piece `next`.
 * - `done`: the receiver has everything up to the index, from this transfer or otherwise.
 * - `busy`: retry later.
 * - `unknown`: there is no such transfer, or no room for it.
 * - `invalid`: a piece was damaged.
 */
export const SNAPSHOT_STATUSES = ['go', 'done', 'busy', 'unknown', 'invalid'] as const;
export type SnapshotStatus = (typeof SNAPSHOT_STATUSES)[number];

/** The response to a call. */
export interface SnapshotResponse {
  readonly status: SnapshotStatus;
  readonly next: number;
  /** See `IncomingSnapshot.held`. */
  readonly held?: Uint8Array | undefined;
}

/** Encodes a call. */
export function encodeSnapshotCall(call: SnapshotCall): Uint8Array {
  const writer = new ByteWriter({ capacity: call.kind === 'piece' ? call.bytes.length + 32 : 128 });
  writer.u8(VERSION);
  writer.u8(KIND[call.kind]);
  writer.varint(call.transfer);
  if (call.kind === 'piece') {
    writer.varint(call.number);
    writer.raw(call.bytes);
  }
  if (call.kind === 'offer') {
    const { term, incarnation, position, membership } = call;
    const numbers = [term, incarnation, position.index, position.term, position.checksum];
    for (const number of numbers) writer.varint(number);
    writer.varint(membership.length);
    writer.raw(membership);
    writer.varint(call.clusterVersion);
  }
  return writer.written();
}

/** Decodes a call, whose byte fields are views of `bytes`. Throws CodecError. */
export function decodeSnapshotCall(bytes: Uint8Array): SnapshotCall {
  const reader = new ByteReader(bytes);
  readVersion(reader);
  const kind = reader.u8();
  const transfer = reader.varint();
  if (kind === KIND.piece) {
    const number = reader.varint();
    return { kind: 'piece', transfer, number, bytes: reader.raw(reader.remaining) };
  }
  if (kind === KIND.finish) {
    reader.expectEnd();
    return { kind: 'finish', transfer };
  }
  if (kind !== KIND.offer) throw new CodecError(`snapshot call ${kind}`);
  const term = reader.varint();
  const incarnation = reader.varint();
  const position = { index: reader.varint(), term: reader.varint(), checksum: reader.varint() };
  const membership = reader.raw(reader.varint());
  const clusterVersion = reader.varint();
  reader.expectEnd();
  return { kind: 'offer', transfer, term, incarnation, position, membership, clusterVersion };
}

/** Encodes a response. */
export function encodeSnapshotResponse({ status, next, held }: SnapshotResponse): Uint8Array {
  const writer = new ByteWriter({ capacity: 16 });
  writer.u8(VERSION);
  writer.u8(SNAPSHOT_STATUSES.indexOf(status));
  writer.varint(next);
  if (held !== undefined) writer.raw(held);
  return writer.written();
}

/** Decodes a response. Throws CodecError. */
export function decodeSnapshotResponse(bytes: Uint8Array): SnapshotResponse {
  const reader = new ByteReader(bytes);
  readVersion(reader);
  const status = SNAPSHOT_STATUSES[reader.u8()];
  const next = reader.varint();
  if (status === undefined) throw new CodecError('unknown status of a snapshot');
  if (status === 'go' && next === 0 && reader.remaining > 0)
    return { status, next, held: reader.raw(reader.remaining) };
  reader.expectEnd();
  return { status, next };
}

function readVersion(reader: ByteReader): void {
  const version = reader.u8();
  if (version !== VERSION) throw new CodecError(`snapshot call version ${version}`);
}
