// What members ask each other: the calls, their answers, and both as bytes. A call is a kind and a
// record; an answer is a value with the log index that it rests on, or an operating error.

import { CodecError } from '@queen-ts/base';
import { BrokerError, ERRORS } from '@queen-ts/protocol';
import type { Command, ErrorCode, PopCommand, RequestId } from '@queen-ts/protocol';
import type { MembershipChange, NodeId } from '@queen-ts/raft';
import * as messagePack from './peer-values.ts';
import * as protocol1 from './protocol-1/values.ts';
import { PeerRequestError } from './transport.ts';
import type { PeerRequest, PeerRequestOptions, Transport } from './transport.ts';

/** Kinds of calls; the numbers are part of the peer protocol. */
export const CALL = {
  /** Plan and commit a command: {@link SubmitCall}, answered with its outcome. */
  SUBMIT: 1,
  /** Claim messages: {@link PopCall}, answered with the outcome. */
  POP: 2,
  /** Confirm the leadership; the answer's index is what a linearizable read must have applied. */
  READ_INDEX: 3,
  /** Payload bytes of committed entries: {@link PayloadCall}, answered with as many byte arrays. */
  PAYLOADS: 4,
  /** One change of the members: {@link MembersCall}; answered when it is committed. */
  CHANGE_MEMBERS: 5,
  /** Hand over the leadership: {@link TransferCall}; answered with the id of the new leader. */
  TRANSFER: 6,
  /** What a node knows of itself and, if it leads, of the others: no body. */
  NODE_VIEW: 7,
  /** How full the disk of the asker is: {@link DiskCall}; no answer but that it came. */
  DISK: 8,
  /** Anything about ephemeral queues: `EphemeralRequest`. */
  EPHEMERAL: 9,
  /** The state digest at a log index: {@link DigestCall}. From peer protocol 2 on. */
  DIGEST: 10,
  /** A monitoring query, which the server defines and responds to. From peer protocol 2 on. */
  REPORT: 11,
  /** Entries of the log by content: {@link HistoryCall}. The first release does not have it. */
  HISTORY: 15,
} as const;

/** Room for the outcome of a push of 150 messages, or of an ack of 800. */
const ANSWER_SIZE_HINT = 4096;

/** A write, prepared by the node that received it. */
export interface SubmitCall {
  readonly command: Command;
  readonly requestId: RequestId | undefined;
}

/** A pop, prepared by the node that received it. */
export interface PopCall {
  readonly command: PopCommand;
  readonly wait: boolean;
  readonly requestId: RequestId | undefined;
}

/** Spans of payloads, all of committed entries. */
export interface PayloadCall {
  readonly ranges: readonly {
    readonly index: number;
    readonly from: number;
    readonly to: number;
  }[];
}

/** One step of a change. */
export interface MembersCall {
  readonly change: MembershipChange;
}

/** 0 lets the leader choose the voter that is closest. */
export interface TransferCall {
  readonly to: number;
}

/** Asks for the digest of the state that the log up to `index` leads to. */
export interface DigestCall {
  readonly index: number;
}

/** Asks how far a peer's log reaches, and which entries it has at these indexes. */
export interface HistoryCall {
  readonly indexes: readonly number[];
}

/** A report of a disk. */
export interface DiskCall {
  /** Used part, in [0, 1]. */
  readonly used: number;
}

/** An answer: the value, and the highest index that the peer knew committed when it answered. */
export interface PeerAnswer {
  readonly index: number;
  readonly value: unknown;
}

/** A call before it is encoded. */
export interface PeerCall {
  readonly kind: number;
  readonly body: object;
  /** About how many bytes it takes; saves protocol 1 the copies of a growing buffer. */
  readonly sizeHint?: number;
}

/** A call in the protocol version of one connection. */
export type EncodedCall = Pick<PeerRequest, 'kind' | 'bytes' | 'version'>;

/** What a caller needs of the transport. */
export type CallTransport = Pick<Transport, 'request' | 'requestVersion'>;

/** Calls a peer. Rejects with PeerRequestError, CodecError, or the BrokerError that the peer sent. */
export async function callPeer(
  transport: CallTransport,
  to: NodeId,
  { deadlineUs, signal, ...call }: PeerCall & PeerRequestOptions,
): Promise<PeerAnswer> {
  const request = encodeCall(call, versionFor(transport, to));
  const bytes = await transport.request(to, request, { deadlineUs, ...(signal && { signal }) });
  return decodeAnswer(bytes, request.version);
}

/** The version to encode a call in that is sent in this turn. Throws PeerRequestError without a connection. */
export function versionFor(transport: CallTransport, to: NodeId): number {
  const version = transport.requestVersion(to);
  if (version === undefined) throw new PeerRequestError(to, 'unreachable', 'notApplied');
  return version;
}

/** Encodes a call. Throws CodecError. */
export function encodeCall({ kind, body, sizeHint }: PeerCall, version: number): EncodedCall {
  return { kind, version, bytes: codecOf(version).encodeValue(body, sizeHint) };
}

/** Decodes the body of a call. Throws CodecError. The peer is authenticated, so its shape is trusted. */
export function decodeCall<T>({ bytes, version }: EncodedCall): T {
  const call = codecOf(version).decodeValue(bytes);
  if (!isRecord(call)) throw new CodecError('a call must be a record');
  return call as T;
}

/** Encodes a response. */
export function encodeAnswer({ index, value }: PeerAnswer, version: number): Uint8Array {
  return codecOf(version).encodeValue({ index, value }, ANSWER_SIZE_HINT);
}

/** Encodes an operating error; the caller throws it. */
export function encodeError({ code, message, details }: BrokerError, version: number): Uint8Array {
  return codecOf(version).encodeValue({ code, message, details });
}

/** Decodes a response; throws the BrokerError that it is, or CodecError. */
export function decodeAnswer(bytes: Uint8Array, version: number): PeerAnswer {
  const answer = codecOf(version).decodeValue(bytes);
  if (!isRecord(answer)) throw new CodecError('a response must be a record');
  if ('code' in answer) throw errorOf(answer);
  const { index, value } = answer;
  if (typeof index !== 'number') throw new CodecError('a response has no index');
  return { index, value };
}

function codecOf(version: number): typeof protocol1 {
  return version === 1 ? protocol1 : messagePack;
}

function errorOf({ code, message, details }: Readonly<Record<string, unknown>>): BrokerError {
  if (typeof code !== 'string' || !(code in ERRORS)) throw new CodecError('an unknown error code');
  const text = typeof message === 'string' ? message : '';
  return new BrokerError(code as ErrorCode, text, isRecord(details) ? { details } : {});
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
