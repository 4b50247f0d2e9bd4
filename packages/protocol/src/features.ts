// The list of features. The unions, the table of command traits and the codecs are derived from it.

import { CLOCK } from './clock/feature.ts';
import { CLUSTER_VERSION } from './cluster-version/feature.ts';
import { DEAD_LETTERS } from './dead-letters/feature.ts';
import { DELIVERY_NOTES } from './delivery-notes/feature.ts';
import type { ProtocolFeature } from './feature.ts';
import { FLOW_CONTROL } from './flow-control/feature.ts';
import { KAFKA_GROUPS } from './kafka-groups/feature.ts';
import { KV } from './kv/feature.ts';
import { LANES } from './lanes/feature.ts';
import { LEASE_ACKS } from './lease-acks/feature.ts';
import { LOCKS } from './locks/feature.ts';
import { POSITIONS } from './positions/feature.ts';
import { PRODUCERS } from './producers/feature.ts';
import { QUOTAS } from './quotas/feature.ts';
import { REPAIRS } from './repair/feature.ts';
import { SCHEDULES } from './schedules/feature.ts';
import { STREAMS } from './streams/feature.ts';
import { SWITCHES } from './switches/feature.ts';
import { TIMERS } from './timers/feature.ts';
import { TRACES } from './traces/feature.ts';

/** Every feature whose records are MessagePack tuples. */
export const FEATURES = [
  CLUSTER_VERSION,
  QUOTAS,
  SWITCHES,
  KV,
  LOCKS,
  POSITIONS,
  DEAD_LETTERS,
  TIMERS,
  TRACES,
  STREAMS,
  CLOCK,
  DELIVERY_NOTES,
  LEASE_ACKS,
  SCHEDULES,
  FLOW_CONTROL,
  REPAIRS,
  LANES,
  KAFKA_GROUPS,
  PRODUCERS,
] as const satisfies readonly ProtocolFeature[];
