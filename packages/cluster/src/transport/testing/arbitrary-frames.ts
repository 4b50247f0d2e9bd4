// Generates what members send each other in a hand-written form, besides Raft messages.

import {
  BYTES,
  columnOf,
  fixed,
  ID,
  maybe,
  recordOf,
  TEXT,
  U32,
  uint,
  UINT,
} from '@queen-ts/base/testing/generators';
import type { KindsOf } from '@queen-ts/base/testing/generators';
import type { LogPosition } from '@queen-ts/raft';
import * as fc from 'fast-check';
import { SNAPSHOT_STATUSES } from '../../log-upkeep/snapshot-calls.ts';
import type { SnapshotCall, SnapshotResponse } from '../../log-upkeep/snapshot-calls.ts';
import type { RequestFrame, ResponseFrame } from '../codecs/request-codec.ts';
import { NONCE_SIZE } from '../handshake/handshake-codec.ts';
import type { Challenge, Hello, PeerIdentity } from '../handshake/handshake-codec.ts';
import { NODE_ID } from './arbitrary-message.ts';

const BYTE = uint(8);
const NONCE = columnOf(Uint8Array, NONCE_SIZE, BYTE);

const IDENTITY = recordOf<PeerIdentity>({
  nodeId: NODE_ID,
  incarnation: uint(48).map((it) => it || 1),
  session: ID,
  clusterId: maybe(ID),
});

export const HELLO: fc.Arbitrary<Hello> = recordOf({
  versionMin: BYTE,
  versionMax: BYTE,
  connectionClass: fc.constantFrom('control', 'bulk'),
  isDialBack: fc.boolean(),
  from: IDENTITY,
  to: NODE_ID,
  nonce: NONCE,
  address: TEXT,
});

export const CHALLENGE: fc.Arbitrary<Challenge> = recordOf({
  version: BYTE,
  from: IDENTITY,
  nonce: NONCE,
});

/** Within the first frame, or in one or more data frames. */
const BODY = fc.oneof(
  BYTES,
  uint(19).map((size) => new Uint8Array(size).fill(size % 251)),
);

export const REQUEST: fc.Arbitrary<RequestFrame> = recordOf({
  id: UINT,
  kind: BYTE,
  timeoutUs: UINT,
  bytes: BODY,
});

export const RESPONSE: fc.Arbitrary<ResponseFrame> = recordOf({
  id: UINT,
  status: fc.constantFrom('ok', 'overloaded', 'failed'),
  bytes: BODY,
});

export const SNAPSHOT_CALLS: KindsOf<SnapshotCall> = {
  offer: recordOf({
    ...fixed({ kind: 'offer' }),
    transfer: UINT,
    term: UINT,
    incarnation: UINT,
    position: recordOf<LogPosition>({ index: UINT, term: UINT, checksum: U32 }),
    membership: BYTES,
    clusterVersion: BYTE.map((it) => it + 1),
  }),
  piece: recordOf({ ...fixed({ kind: 'piece' }), transfer: UINT, number: UINT, bytes: BYTES }),
  finish: recordOf({ ...fixed({ kind: 'finish' }), transfer: UINT }),
};

/** Only the response that begins a transfer says what the receiver holds. */
export const SNAPSHOT_RESPONSE: fc.Arbitrary<SnapshotResponse> = recordOf(
  { status: fc.constantFrom(...SNAPSHOT_STATUSES), next: UINT, held: maybe(BYTES) },
  (it) => (it.held === undefined ? it : { ...it, status: 'go', next: 0 }),
);
