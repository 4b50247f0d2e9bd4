// The one route list. The router and the OpenAPI document are both built from it.

import { ACK_API } from './ack/routes.ts';
import { BACKUP_API } from './backup/routes.ts';
import { ANALYTICS_API } from './analytics/routes.ts';
import { CLUSTER_API } from './cluster/routes.ts';
import { CONFIGURE_API } from './configure/routes.ts';
import { CONSUMER_GROUPS_API } from './consumer-groups/routes.ts';
import { DEAD_LETTER_FILTERS_API } from './dead-letters/bulk-routes.ts';
import { DEAD_LETTERS_API } from './dead-letters/routes.ts';
import { EPHEMERAL_API } from './ephemeral/routes.ts';
import { ERASURE_API } from './erasure/routes.ts';
import { FEED_API } from './feed/routes.ts';
import { FIND_API } from './find/routes.ts';
import { FLOW_CONTROL_API } from './flow-control/routes.ts';
import { IDENTITY_API } from './identity/routes.ts';
import { JOBS_API } from './jobs/routes.ts';
import { KAFKA_GROUPS_API } from './kafka-groups/routes.ts';
import { KEYS_API } from './keys/routes.ts';
import { KV_API } from './kv/routes.ts';
import { LEASE_API } from './lease/routes.ts';
import { LEASE_ACKS_API } from './lease-acks/routes.ts';
import { LINK_API } from './link/routes.ts';
import { LOCKS_API } from './locks/routes.ts';
import { MAINTENANCE_API } from './maintenance/routes.ts';
import { MESSAGES_API } from './messages/routes.ts';
import { NODE_API } from './node/routes.ts';
import { OFFSET_READS_API } from './offset-reads/routes.ts';
import { PARTITIONS_API } from './partitions/routes.ts';
import { POP_API } from './pop/routes.ts';
import { POP_MODE_API } from './pop-mode/routes.ts';
import { PUSH_API } from './push/routes.ts';
import { POOLS_API } from './pools/routes.ts';
import { QUEUES_API } from './queues/routes.ts';
import { QUOTAS_API } from './quotas/routes.ts';
import { STATE_BUDGET_API } from './quotas/state-budget.ts';
import { REPAIR_API } from './repair/routes.ts';
import { SCHEDULES_API } from './schedules/routes.ts';
import { STREAMS_API } from './streams/routes.ts';
import { TIMERS_API } from './timers/routes.ts';
import { TRACES_API } from './traces/routes.ts';
import { STATUS_API } from './status/routes.ts';
import { TRANSACTION_API } from './transaction/routes.ts';
import { WATCH_API } from './watch/routes.ts';
import type { Feature, RouteRecord } from './route.ts';

/** Every feature, in the order of the document. A new one is registered here and nowhere else. */
export const FEATURES: readonly Feature[] = [
  PUSH_API,
  POP_API,
  ACK_API,
  LEASE_ACKS_API,
  LEASE_API,
  TRANSACTION_API,
  CONFIGURE_API,
  QUEUES_API,
  DEAD_LETTERS_API,
  DEAD_LETTER_FILTERS_API,
  CONSUMER_GROUPS_API,
  KAFKA_GROUPS_API,
  PARTITIONS_API,
  POP_MODE_API,
  FLOW_CONTROL_API,
  POOLS_API,
  REPAIR_API,
  ERASURE_API,
  MESSAGES_API,
  FIND_API,
  TRACES_API,
  OFFSET_READS_API,
  FEED_API,
  WATCH_API,
  JOBS_API,
  TIMERS_API,
  SCHEDULES_API,
  STREAMS_API,
  KV_API,
  LOCKS_API,
  EPHEMERAL_API,
  MAINTENANCE_API,
  QUOTAS_API,
  STATE_BUDGET_API,
  KEYS_API,
  STATUS_API,
  ANALYTICS_API,
  CLUSTER_API,
  BACKUP_API,
  LINK_API,
  IDENTITY_API,
  NODE_API,
];

/** Every route. */
export const ROUTES: readonly RouteRecord[] = FEATURES.flatMap(({ routes }) => routes);
