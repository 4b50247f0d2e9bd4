// The list of features. The unions, the table of command traits and the codecs are derived from it.

import { CLUSTER_VERSION } from './cluster-version/feature.ts';
import type { ProtocolFeature } from './feature.ts';
import { QUOTAS } from './quotas/feature.ts';
import { SWITCHES } from './switches/feature.ts';

/** Every feature whose records are MessagePack tuples. */
export const FEATURES = [
  CLUSTER_VERSION,
  QUOTAS,
  SWITCHES,
] as const satisfies readonly ProtocolFeature[];
