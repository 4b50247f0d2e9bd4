// The list of features. The unions, the table of command traits and the codecs are derived from it.

import { CLOCK } from './features/clock/feature.ts';
import { CLUSTER_VERSION } from './features/cluster-version/feature.ts';
import { ERASURE } from './features/erasure/feature.ts';
import type { ProtocolFeature } from './features/feature.ts';
import { JOBS } from './features/jobs/feature.ts';
import { KAFKA_GROUPS } from './features/kafka-groups/feature.ts';
import { KAFKA_TRANSACTIONS } from './features/kafka-transactions/feature.ts';
import { KEYS } from './features/keys/feature.ts';
import { KV } from './features/kv/feature.ts';
import { LOCKS } from './features/locks/feature.ts';
import { LOG_HOLDS } from './features/log-holds/feature.ts';
import { POOLS } from './features/pools/feature.ts';
import { PRODUCERS } from './features/producers/feature.ts';
import { QUOTAS } from './features/quotas/feature.ts';
import { REPAIRS } from './features/repair/feature.ts';
import { ROUTING } from './features/routing/feature.ts';
import { SCHEDULES } from './features/schedules/feature.ts';
import { SERVED_WITH } from './features/served-with/feature.ts';
import { SITE } from './features/site/feature.ts';
import { STREAMS } from './features/streams/feature.ts';
import { SWITCHES } from './features/switches/feature.ts';
import { TASKS } from './features/tasks/feature.ts';
import { TIMERS } from './features/timers/feature.ts';
import { TRACES } from './features/traces/feature.ts';
import { DEAD_LETTERS } from './messaging/dead-letters/feature.ts';
import { DELIVERY_NOTES } from './messaging/delivery-notes/feature.ts';
import { FLOW_CONTROL } from './messaging/flow-control/feature.ts';
import { LANES } from './messaging/lanes/feature.ts';
import { LEASE_ACKS } from './messaging/lease-acks/feature.ts';
import { OVERTAKEN } from './messaging/overtaken/feature.ts';
import { POSITIONS } from './messaging/positions/feature.ts';
import { KEPT_OFFSETS } from './messaging/push/kept-offsets.ts';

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
  ERASURE,
  KAFKA_TRANSACTIONS,
  LOG_HOLDS,
  SITE,
  ROUTING,
  KEYS,
  KEPT_OFFSETS,
  JOBS,
  POOLS,
  SERVED_WITH,
  OVERTAKEN,
  TASKS,
] as const satisfies readonly ProtocolFeature[];
