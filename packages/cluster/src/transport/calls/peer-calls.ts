// The calls between members, their responses, and their encoding. A call is a kind and a record. A
// response is either a value with the log index that it depends on, or a BrokerError.

import { CodecError } from '@queen-ts/base';
import { BrokerError, ERRORS, packPop, unpackPop } from '@queen-ts/protocol';
import type { Command, ErrorCode, PopCommand, RequestId } from '@queen-ts/protocol';
import type { MembershipChange, NodeId } from '@queen-ts/raft';
import { decodeValue, encodeValue } from './peer-values.ts';
import { PeerRequestError } from '../transport.ts';
import type { PeerRequest, PeerRequestOptions, Transport } from '../transport.ts';

/** The time that a caller adds to its deadline for the response to travel, in microseconds. */
export const RESPONSE_MARGIN_US = 500_000;

/** Kinds of calls; the numbers are part of the peer protocol. */
export const CALL = {
  /** Plans and commits a {@link SubmitCall}; the response is its outcome. */
  SUBMIT: 1,
  /** Claims messages for a {@link PopCall}; the response is its outcome. */
  POP: 2,
  /**
   * Confirms the leadership; the response is the index that a linearizable read must have applied.
   */
  READ_INDEX: 3,
  /**
   * Reads the payload ranges of a {@link PayloadCall}; the response has one byte array per range.
   */
  PAYLOADS: 4,
  /** Makes the membership change of a {@link MembersCall}; responds when it is committed. */
  CHANGE_MEMBERS: 5,
  /** Transfers leadership as a {@link TransferCall} says; the response is a `TransferResult`. */
  TRANSFER: 6,
  /** Returns a node's view of itself and, if it leads, of the others. It has no body. */
  NODE_VIEW: 7,
  /** Reports the caller's disk usage in a {@link DiskCall}; the response is empty. */
  DISK: 8,
  /** Carries an `EphemeralRequest`, which wraps every call for ephemeral queues. */
  EPHEMERAL: 9,
  /** The state digest at a log index: {@link DigestCall}. */
  DIGEST: 10,
  /** A monitoring query, which the server defines and responds to. */
  REPORT: 11,
  /** Entries of the log by content: {@link HistoryCall}. */
  HISTORY: 15,
  /** Lists or reads segments for a repair; the message store defines it. */
  SEGMENTS: 17,
  /** Warns of a request that will block each member for a while. It has no body. */
  LONG_STEP: 18,
  /** From version 9 on: carries a call between two followers through the leader (`member/relay.ts`). */
  RELAY: 19,
} as const;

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
    /** The partition's number. */
    readonly stream?: number | undefined;
  }[];
}

/** One membership change. */
export interface MembersCall {
  readonly change: MembershipChange;
}

/** A leadership transfer. With `to` 0, the leader chooses the most up-to-date voter. */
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

/** Asks for a node's view of the cluster. */
export interface ViewCall {
  /** If it is set, the node first asks the other voters for their views, and gives each this long. The last release ignores it. */
  readonly reachUs?: number;
}

/** A disk usage report. */
export interface DiskCall {
  /** The used fraction, in [0, 1]. */
  readonly used: number;
}

/** A response: the value, and the peer's commit index when it responded. */
export interface PeerResponse {
  readonly index: number;
  readonly value: unknown;
}

/** A call before it is encoded. */
export interface PeerCall {
  readonly kind: number;
  readonly body: object;
}

/** A call as it is sent. */
export type EncodedCall = Pick<PeerRequest, 'kind' | 'bytes'>;

/** What a caller needs of the transport. */
export type CallTransport = Pick<Transport, 'request' | 'requestVersion'>;

/** Calls a peer. Rejects with PeerRequestError, CodecError, or the BrokerError that the peer sent. */
export async function callPeer(
  transport: CallTransport,
  to: NodeId,
  { deadlineUs, signal, ...call }: PeerCall & PeerRequestOptions,
): Promise<PeerResponse> {
  requireConnection(transport, to);
  const request = encodeCall(call);
  const bytes = await transport.request(to, request, { deadlineUs, ...(signal && { signal }) });
  return decodeResponse(bytes);
}

/** Throws PeerRequestError when there is no connection, before a call is encoded in vain. */
export function requireConnection(transport: CallTransport, to: NodeId): void {
  if (transport.requestVersion(to) === undefined)
    throw new PeerRequestError(to, 'unreachable', 'notApplied');
}

/** Encodes a call. Throws CodecError. */
export function encodeCall({ kind, body }: PeerCall): EncodedCall {
  return { kind, bytes: encodeValue(body) };
}

/** Decodes the body of a call. Throws CodecError. The peer is authenticated, so its shape is trusted. */
export function decodeCall<T>({ bytes }: EncodedCall): T {
  const call = decodeValue(bytes);
  if (!isRecord(call)) throw new CodecError('a call must be a record');
  return call as T;
}

/** Encodes a response. */
export function encodeResponse({ index, value }: PeerResponse): Uint8Array {
  return encodeValue({ index, value: packPop(value) });
}

/** Encodes a BrokerError as a response, which the calling node throws. */
export function encodeError(error: BrokerError): Uint8Array {
  const { code, message, details, retryAfterSeconds } = error;
  const wait = retryAfterSeconds === undefined ? undefined : { retryAfterSeconds };
  return encodeValue({ code, message, details, ...wait });
}

/** Decodes a response. Throws the BrokerError that it carries, or CodecError. */
export function decodeResponse(bytes: Uint8Array): PeerResponse {
  const response = decodeValue(bytes);
  if (!isRecord(response)) throw new CodecError('a response must be a record');
  if ('code' in response) throw errorOf(response);
  const { index, value } = response;
  if (typeof index !== 'number') throw new CodecError('a response has no index');
  return { index, value: unpackPop(value) };
}

function errorOf(response: Readonly<Record<string, unknown>>): BrokerError {
  const { code, message, details, retryAfterSeconds } = response;
  if (typeof code !== 'string' || !(code in ERRORS)) throw new CodecError('an unknown error code');
  const text = typeof message === 'string' ? message : '';
  return new BrokerError(code as ErrorCode, text, {
    ...(isRecord(details) && { details }),
    ...(typeof retryAfterSeconds === 'number' && { retryAfterSeconds }),
  });
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
