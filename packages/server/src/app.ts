// The HTTP surface of a node: every route, as one Hono app. Opens no socket: `app.request()` tests
// it, `http-server.ts` serves it.

import type { Hono } from 'hono';
import type { Registry } from 'prom-client';
import type { Edge } from './edge.ts';
import type { EdgeEnv } from './http/exchange.ts';
import { ackRoutes } from './api/ack/ack.ts';
import { configureRoutes } from './api/configure/configure.ts';
import { consumerGroupRoutes } from './api/consumer-groups/consumer-groups.ts';
import { deadLetterRoutes } from './api/dead-letters/dead-letters.ts';
import { docsRoutes } from './api/node/docs.ts';
import { groupChangeRoutes } from './api/consumer-groups/group-changes.ts';
import { ephemeralRoutes } from './api/ephemeral/ephemeral.ts';
import { groupModeRoutes } from './api/pop-mode/group-mode.ts';
import { healthRoutes } from './api/node/health.ts';
import { leaseRoutes } from './api/lease/lease.ts';
import { maintenanceRoutes } from './api/maintenance/maintenance.ts';
import { membershipRoutes } from './api/cluster/membership.ts';
import { messageRoutes } from './api/messages/messages.ts';
import { metricsRoutes } from './api/node/metrics.ts';
import { offsetReadRoutes } from './api/offset-reads/offset-reads.ts';
import { popRoutes } from './api/pop/pop.ts';
import { pushRoutes } from './api/push/push.ts';
import { queueRoutes } from './api/queues/queues.ts';
import { raftViewRoutes } from './api/cluster/raft-views.ts';
import { renewRoutes } from './api/pop-mode/renew.ts';
import { rollupRoutes } from './api/queues/rollups.ts';
import { transactionRoutes } from './api/transaction/transaction.ts';
import { routedApp } from './routed-app.ts';

/** Builds the app. `registry` is what `/metrics/prometheus` shows. */
export function createApp(edge: Edge, registry: Registry): Hono<EdgeEnv> {
  const routes = [
    ...pushRoutes(edge),
    ...popRoutes(edge),
    ...ackRoutes(edge),
    ...leaseRoutes(edge),
    ...transactionRoutes(edge),
    ...configureRoutes(edge),
    ...queueRoutes(edge),
    ...rollupRoutes(edge),
    ...deadLetterRoutes(edge),
    ...messageRoutes(edge),
    ...consumerGroupRoutes(edge),
    ...groupChangeRoutes(edge),
    ...groupModeRoutes(edge),
    ...renewRoutes(edge),
    ...offsetReadRoutes(edge),
    ...maintenanceRoutes(edge),
    ...ephemeralRoutes(edge),
    ...membershipRoutes(edge),
    ...raftViewRoutes(edge),
    ...healthRoutes(edge),
    ...metricsRoutes(edge, registry),
    ...docsRoutes(),
  ];
  return routedApp(routes, edge);
}
