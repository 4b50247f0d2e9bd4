// The list of engine features. Checkpoints and the digest follow its order: add new ones at the end.

import { CLOCK } from './features/clock/feature.ts';
import { CLUSTER_VERSION } from './features/cluster-version/feature.ts';
import { EPHEMERAL } from './features/ephemeral/feature.ts';
import { ERASURE } from './features/erasure/feature.ts';
import { JOBS } from './features/jobs/feature.ts';
import { KAFKA_GROUPS } from './features/kafka-groups/feature.ts';
import { KAFKA_TRANSACTIONS } from './features/kafka-transactions/feature.ts';
import { KEYS } from './features/keys/feature.ts';
import { KV } from './features/kv/feature.ts';
import { LOCKS } from './features/locks/feature.ts';
import { LOG_HOLDS } from './features/log-holds/feature.ts';
import { MAINTENANCE } from './features/maintenance/feature.ts';
import { PRODUCERS } from './features/producers/feature.ts';
import { QUOTAS } from './features/quotas/feature.ts';
import { TIMERS_WITHIN_QUOTA } from './features/quotas/timer-quota.ts';
import { REPAIRS } from './features/repair/feature.ts';
import { SCHEDULES } from './features/schedules/feature.ts';
import { SERVED_WITH } from './features/served-with/feature.ts';
import { SITE } from './features/site/feature.ts';
import { STATE_SWITCHES } from './features/state-switches/feature.ts';
import { STREAMS } from './features/streams/feature.ts';
import { TRACES } from './features/traces/feature.ts';
import { LEASE_ACKS } from './messaging/ack/lease-acks.ts';
import { OVERTAKEN } from './messaging/ack/overtaken-feature.ts';
import { DEAD_LETTERS } from './messaging/dead-letters/feature.ts';
import { DEAD_LETTER_RETENTION } from './messaging/dead-letters/retention.ts';
import { DELIVERY_NOTES } from './messaging/delivery-notes/feature.ts';
import { FLOW_CONTROL } from './messaging/flow-control/feature.ts';
import { PARTITION_PAUSES } from './messaging/flow-control/partition-pauses.ts';
import { LANES } from './messaging/lanes/feature.ts';
import { POOLS, PRIORITIES } from './messaging/pools/feature.ts';
import { POSITIONS } from './messaging/positions/feature.ts';
import { DIRECT_MESSAGES } from './messaging/push/direct-messages.ts';
import { KEPT_OFFSETS } from './messaging/push/kept-offsets.ts';
import { ROUTING } from './messaging/routing/feature.ts';
import { TASKS } from './messaging/tasks/feature.ts';
import { COMPACTION } from './messaging/topic-cleanup/feature.ts';
import type { EngineFeature } from './state/feature.ts';

/** Everything that the engine does beside queues, messages and consumer groups. */
export const FEATURES: readonly EngineFeature[] = [
  MAINTENANCE,
  EPHEMERAL,
  CLUSTER_VERSION,
  DEAD_LETTER_RETENTION,
  QUOTAS,
  STATE_SWITCHES,
  KV,
  LOCKS,
  POSITIONS,
  DEAD_LETTERS,
  TIMERS_WITHIN_QUOTA,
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
  PARTITION_PAUSES,
  KAFKA_TRANSACTIONS,
  COMPACTION,
  LOG_HOLDS,
  SITE,
  ROUTING,
  KEYS,
  KEPT_OFFSETS,
  DIRECT_MESSAGES,
  JOBS,
  POOLS,
  PRIORITIES,
  SERVED_WITH,
  OVERTAKEN,
  TASKS,
];
