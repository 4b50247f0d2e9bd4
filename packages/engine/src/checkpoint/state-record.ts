// The first record of a checkpoint: the state's scalar fields, and how many rows of each kind
// follow.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { EFFECT, readEffect, writeEffect } from '@queen-ts/protocol';
import {
  NO_ROWS,
  RECORD,
  ROW_COUNT_NAMES,
  STATE_FORMAT_VERSION,
  STATE_FORMAT_VERSION_BASE,
  STATE_FORMAT_VERSION_MIN,
} from '../state/checkpoint-format.ts';
import type { RowCounts } from '../state/checkpoint-format.ts';
import type { State } from '../state/state.ts';

/** The format version that introduced each kind of row. */
const FIRST_FORMAT: Partial<Record<keyof RowCounts, number>> = {
  ephemeralQueues: 4,
  handouts: 5,
  featureRecords: 6,
};

/** The counts that the first record has in a version. */
function countNames(version: number): (keyof RowCounts)[] {
  return ROW_COUNT_NAMES.filter((name) => version >= (FIRST_FORMAT[name] ?? 0));
}

/** Writes the first record. */
export function writeState(writer: ByteWriter, state: State, counts: RowCounts): void {
  const { identity, closedUs, closedIndex, digest } = state;
  const [a, b] = digest.lanes();
  const version = counts.featureRecords > 0 ? STATE_FORMAT_VERSION : STATE_FORMAT_VERSION_BASE;
  writer.u8(RECORD.STATE);
  writer.u8(version);
  writer.varint(closedUs);
  writer.varint(closedIndex);
  writer.u32(a);
  writer.u32(b);
  writer.varint(state.nextQueue);
  writer.varint(state.nextGroup);
  writer.varint(state.nextPartition);
  writer.varint(state.nextDeadLetter);
  for (const name of countNames(version)) writer.varint(counts[name]);
  writeEffect(writer, { kind: EFFECT.MAINTENANCE, ...state.maintenance }, closedUs);
  writer.u8(identity === undefined ? 0 : 1);
  if (identity === undefined) return;
  const [k0 = 0, k1 = 0, k2 = 0, k3 = 0] = identity.hashKey;
  const { clusterId } = identity;
  const genesis = { kind: EFFECT.GENESIS, clusterId, hashKey: [k0, k1, k2, k3] } as const;
  writeEffect(writer, genesis, closedUs);
}

/** Reads the fields after the kind byte into an empty state; returns the declared counts. */
export function readState(reader: ByteReader, state: State): RowCounts {
  const version = reader.u8();
  if (version < STATE_FORMAT_VERSION_MIN || version > STATE_FORMAT_VERSION) {
    throw new CodecError(
      `state format version ${version}, this program reads ` +
        `${STATE_FORMAT_VERSION_MIN} to ${STATE_FORMAT_VERSION}`,
    );
  }
  state.closedUs = reader.varint();
  state.nowUs = state.closedUs;
  state.closedIndex = reader.varint();
  state.entryIndex = state.closedIndex;
  state.digest.restore(reader.u32(), reader.u32());
  state.nextQueue = reader.varint();
  state.nextGroup = reader.varint();
  state.nextPartition = reader.varint();
  state.nextDeadLetter = reader.varint();
  const counts = { ...NO_ROWS };
  for (const name of countNames(version)) counts[name] = reader.varint();
  const maintenance = readEffect(reader, state.closedUs);
  if (maintenance.kind !== EFFECT.MAINTENANCE) {
    throw new CodecError(`maintenance of kind ${maintenance.kind}`);
  }
  const { pushPaused, popPaused, ephemeralPaused } = maintenance;
  state.maintenance = { pushPaused, popPaused, ephemeralPaused };
  if (reader.u8() === 0) return counts;
  const genesis = readEffect(reader, state.closedUs);
  if (genesis.kind !== EFFECT.GENESIS) throw new CodecError(`identity of kind ${genesis.kind}`);
  const { clusterId, hashKey } = genesis;
  state.identity = { clusterId, hashKey: Uint32Array.from(hashKey) };
  return counts;
}
