// Generated values through the codecs between members. Raft messages are in codecs/message-codec.test.ts.

import { forAll } from '@queen-ts/base/testing/generators';
import { BROKER_ERROR, POP_OUTCOME } from '@queen-ts/protocol/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import * as snapshots from '../log-upkeep/snapshot-calls.ts';
import * as calls from './calls/peer-calls.ts';
import { encodeRequest, encodeResponse } from './codecs/request-codec.ts';
import * as handshake from './handshake/handshake-codec.ts';
import {
  CHALLENGE,
  HELLO,
  REQUEST,
  RESPONSE,
  SNAPSHOT_CALLS,
  SNAPSHOT_RESPONSE,
} from './testing/arbitrary-frames.ts';
import { PARTIES } from './testing/arbitrary-message.ts';
import { framesOf, readerFor } from './testing/wire.ts';

test.each([
  ['a hello', HELLO, handshake.encodeHello, handshake.decodeHello],
  ['a challenge', CHALLENGE, handshake.encodeChallenge, handshake.decodeChallenge],
  [
    'a snapshot call',
    fc.oneof(...Object.values(SNAPSHOT_CALLS)),
    snapshots.encodeSnapshotCall,
    snapshots.decodeSnapshotCall,
  ],
  [
    'its response',
    SNAPSHOT_RESPONSE,
    snapshots.encodeSnapshotResponse,
    snapshots.decodeSnapshotResponse,
  ],
])('%s', async (_name, values, encode, decode) => {
  await forAll(values, (value) => expect(decode(encode(value))).toEqual(value));
});

test.each([
  ['request', REQUEST, encodeRequest],
  ['response', RESPONSE, encodeResponse],
])('the frames of a %s', async (name, values, encode) => {
  // `toEqual` is slow on large arrays.
  const comparable = (it) => ({ ...it, bytes: Buffer.from(it.bytes).toString('latin1') });
  await forAll(values, (value) => {
    const arrived = [];
    const reader = readerFor('bulk', PARTIES, { [name]: (it) => arrived.push(it) });
    reader.push(framesOf(encode(value)).bytes);
    expect(arrived.map(comparable)).toEqual([comparable(value)]);
  });
});

test('the outcome of a pop', async () => {
  await forAll(POP_OUTCOME, (value) => {
    const response = { index: 7, value };
    expect(calls.decodeResponse(calls.encodeResponse(response))).toEqual(response);
  });
});

test('an error', async () => {
  await forAll(BROKER_ERROR, (error) => {
    expect(() => calls.decodeResponse(calls.encodeError(error))).toThrow(
      expect.objectContaining({
        ...Object.fromEntries(Object.entries(error)),
        message: error.message,
      }),
    );
  });
});
