// The routes that run in a worker: the same records and handlers as on the core thread, on an edge whose
// broker is remote.

import type { Hono } from 'hono';
import { ACK_API } from '../../api/ack/routes.ts';
import { SUBMIT_API } from '../../api/jobs/routes.ts';
import { LEASE_ACKS_API } from '../../api/lease-acks/routes.ts';
import { bindHotRoutes } from '../../api/mounting/mount.ts';
import { POP_API } from '../../api/pop/routes.ts';
import { PUSH_API } from '../../api/push/routes.ts';
import type { Handler } from '../../api/route.ts';
import { TRANSACTION_API } from '../../api/transaction/routes.ts';
import { WATCH_API } from '../../api/watch/routes.ts';
import { createHotEdge } from '../../edge.ts';
import type { HotEdge, HotEdgeParts } from '../../edge.ts';
import type { EdgeEnv } from '../../http/exchange.ts';
import { routedApp } from '../../api/mounting/routed-app.ts';
import { SystemRng } from '../../system/system.ts';
import type { RemoteBroker } from './remote-broker.ts';

const WORKER_ROUTES = [
  PUSH_API,
  POP_API,
  ACK_API,
  LEASE_ACKS_API,
  TRANSACTION_API,
  SUBMIT_API,
  WATCH_API,
].flatMap(({ routes }) => routes);

/** What a worker's edge is built from. */
export interface WorkerEdgeParts extends Omit<HotEdgeParts, 'clock' | 'rng'> {
  readonly broker: RemoteBroker;
}

/** Builds the edge of a worker. */
export function createWorkerEdge(parts: WorkerEdgeParts): HotEdge {
  const { broker } = parts;
  return createHotEdge(
    { ...parts, clock: broker.clock, rng: new SystemRng() },
    {
      newestKeys: { read: (deadlineUs) => broker.readReceiptKeys(deadlineUs) },
      keys: (from) => broker.readKeys(from),
      watches: broker.watches,
    },
  );
}

/** Builds a worker's app. `pass` gets every other request, unchecked: the core thread checks it. */
export function createWorkerApp(edge: HotEdge, pass: Handler): Hono<EdgeEnv> {
  return routedApp(bindHotRoutes(WORKER_ROUTES, edge), edge, edge.accessControl).notFound(pass);
}
