// The one route list. The router and the OpenAPI document are both built from it.

import { ACK_ROUTES } from './ack/routes.ts';
import { CLUSTER_ROUTES } from './cluster/routes.ts';
import { CONFIGURE_ROUTES } from './configure/routes.ts';
import { CONSUMER_GROUPS_ROUTES } from './consumer-groups/routes.ts';
import { DEAD_LETTERS_ROUTES } from './dead-letters/routes.ts';
import { EPHEMERAL_ROUTES } from './ephemeral/routes.ts';
import { LEASE_ROUTES } from './lease/routes.ts';
import { MAINTENANCE_ROUTES } from './maintenance/routes.ts';
import { MESSAGES_ROUTES } from './messages/routes.ts';
import { NODE_ROUTES } from './node/routes.ts';
import { OFFSET_READS_ROUTES } from './offset-reads/routes.ts';
import { POP_ROUTES } from './pop/routes.ts';
import { POP_MODE_ROUTES } from './pop-mode/routes.ts';
import { PUSH_ROUTES } from './push/routes.ts';
import { QUEUES_ROUTES } from './queues/routes.ts';
import { TRANSACTION_ROUTES } from './transaction/routes.ts';
import type { RouteRecord } from './route.ts';

/** Every route, in the order of the document. */
export const ROUTES: readonly RouteRecord[] = [
  ...PUSH_ROUTES,
  ...TRANSACTION_ROUTES,
  ...POP_ROUTES,
  ...ACK_ROUTES,
  ...LEASE_ROUTES,
  ...CONFIGURE_ROUTES,
  ...QUEUES_ROUTES,
  ...DEAD_LETTERS_ROUTES,
  ...CONSUMER_GROUPS_ROUTES,
  ...POP_MODE_ROUTES,
  ...MESSAGES_ROUTES,
  ...OFFSET_READS_ROUTES,
  ...EPHEMERAL_ROUTES,
  ...CLUSTER_ROUTES,
  ...MAINTENANCE_ROUTES,
  ...NODE_ROUTES,
];
