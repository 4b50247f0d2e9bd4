// Reads the effect `jobRun` of release 0.7.0, which starts or completes one plain job.

import { ByteReader } from '@queen-ts/base';
import type { JobRun } from '../../features/jobs/ranges/codec.ts';
import { readData } from '../../features/jobs/records/record.ts';
import type { State } from '../../state/state.ts';

/** Throws CodecError on damage. */
export function decodeRun(bytes: Uint8Array): JobRun {
  const reader = new ByteReader(bytes);
  const [group, partition, offset] = [reader.varint(), reader.varint(), reader.varint()];
  if (reader.remaining === 0) return { group, partition, offset, completion: undefined };
  const result = readData(reader);
  const completion = { acker: result ? 0 : reader.varint(), result };
  return { group, partition, offset, completion };
}

/** Whether every member reads `jobRanges`. Until then the leader writes the record of a plain job as that of any other. */
export function hasJobRanges({ clusterVersion }: State): boolean {
  return clusterVersion >= 9;
}
