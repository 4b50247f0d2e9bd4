// Generates what the log and the checkpoint files store in a hand-written form.

import {
  BYTES,
  fixed,
  maybe,
  POSITIVE,
  recordOf,
  U32,
  uint,
  UINT,
} from '@queen-ts/base/testing/generators';
import type { CheckpointMeta, LogPosition } from '@queen-ts/raft';
import * as fc from 'fast-check';

import type {
  AttachmentReference,
  CheckpointHeader,
  Description,
} from '../checkpoint/checkpoint-file.ts';
import { PAYLOAD_CHUNK_BYTES, SMALL_SLICE_BYTES } from '../log/keys.ts';
import type { PackedFields } from '../log/packing/packed-record.ts';
import type { StoredSlice } from '../log/packing/slice.ts';
import type { FixedFields } from '../log/record-fields.ts';

export const CHECKPOINT_HEADER: fc.Arbitrary<CheckpointHeader> = recordOf({
  position: recordOf<LogPosition>({ index: POSITIVE, term: UINT, checksum: U32 }),
  pieceCount: U32,
  piecesChecksum: U32,
  sizeBytes: UINT,
  descriptionBytes: U32,
});

const SHORT_TEXT = fc.string({ maxLength: 64, size: 'max' });

const REFERENCE = recordOf<AttachmentReference>({
  id: UINT.map((it) => it.toString(16).padStart(16, '0')),
  tableAt: UINT,
  tableChecksum: U32,
  pieceCount: U32,
  statePieceCount: U32,
});

export const DESCRIPTION: fc.Arbitrary<Description> = recordOf({
  meta: recordOf<CheckpointMeta>({
    index: POSITIVE,
    membership: BYTES,
    clusterId: SHORT_TEXT,
    digest: SHORT_TEXT,
  }),
  references: fc.array(REFERENCE, { maxLength: 3 }),
});

/** Ascending and distinct. */
function positions(values: fc.Arbitrary<number>, minLength: number): fc.Arbitrary<number[]> {
  return fc
    .uniqueArray(values, { minLength, maxLength: 6 })
    .map((it) => it.toSorted((a, b) => a - b));
}

/** Up to a whole slice. Small ones do not compress, and large ones do. */
export const CONTENT: fc.Arbitrary<Uint8Array> = fc
  .tuple(uint(16), BYTES)
  .map(([size, pattern]) => Buffer.alloc(size + 1, pattern));

export const FIXED_FIELDS: fc.Arbitrary<FixedFields> = recordOf({
  type: fc.constantFrom('command', 'noop', 'membership'),
  term: POSITIVE,
  index: POSITIVE,
  previousChecksum: U32,
  // The test sets it to the size of its head.
  ...fixed({ headBytes: 0 }),
  payloadBytes: uint(25).map((it) => it + 512 * PAYLOAD_CHUNK_BYTES),
});

/** Its slices exist in every payload of {@link FIXED_FIELDS}. */
export const PACKED_FIELDS: fc.Arbitrary<PackedFields> = recordOf({
  checksum: U32,
  sliceBytes: fc.constantFrom(SMALL_SLICE_BYTES, PAYLOAD_CHUNK_BYTES),
  slices: maybe(positions(uint(9), 0)),
  keptBytes: U32,
  slicesBytes: U32,
});

/** A sparse slice ends with its last run. */
export const SLICE: fc.Arbitrary<StoredSlice> = CONTENT.chain((bytes) =>
  recordOf<StoredSlice>({
    ...fixed({ bytes }),
    runs: maybe(
      positions(fc.nat(bytes.length - 1), 1).map((it) => [
        ...it.slice(1 - (it.length % 2)),
        bytes.length,
      ]),
    ),
    recordChecksum: U32,
  }),
);
