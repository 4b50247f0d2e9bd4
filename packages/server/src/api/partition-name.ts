// How bodies name a partition (wire contract §11).

import { DEFAULT_PARTITION, RawNumber } from '@queen-ts/protocol';
import { z } from 'zod';

/** A name; a number is taken as it is spelled; absent and null mean the default partition. */
export const PartitionName = z.preprocess(
  (name) => (name instanceof RawNumber ? name.text : name),
  z
    .union([z.string(), z.number()])
    .nullish()
    .transform((name) => (name === null || name === undefined ? DEFAULT_PARTITION : String(name)))
    .describe('Omitted or null: `Default`. A number is used as written.'),
);
