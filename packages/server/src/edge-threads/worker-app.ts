// The routes that run in a worker: the same records and handlers as on the core thread, on an edge whose
// broker is remote.

import type { Hono } from 'hono';
import type { Logger } from 'pino';
import { ACK_API } from '../api/ack/routes.ts';
import { bindRoutes } from '../api/mount.ts';
import { POP_API } from '../api/pop/routes.ts';
import { PUSH_API } from '../api/push/routes.ts';
import type { AppContext, Handler } from '../api/route.ts';
import { TRANSACTION_API } from '../api/transaction/routes.ts';
import { createEdge, POPS_MAX } from '../edge.ts';
import type { Edge } from '../edge.ts';
import { Encryption } from '../encryption/encryption.ts';
import type { EdgeEnv } from '../http/exchange.ts';
import { SYSTEM_CLOCK, SystemRng } from '../process/system.ts';
import { routedApp } from '../routed-app.ts';
import { budgetsOf } from './messages.ts';
import type { WorkerSettings } from './messages.ts';
import { coreOnly } from './remote-broker.ts';
import type { RemoteBroker } from './remote-broker.ts';

const WORKER_ROUTES = [PUSH_API, POP_API, ACK_API, TRANSACTION_API].flatMap(({ routes }) => routes);

/** What a worker's edge is built from. */
export interface WorkerEdgeParts {
  readonly broker: RemoteBroker;
  readonly log: Logger;
  readonly crash: (error: unknown) => void;
}

/** Builds the edge of a worker. */
export function createWorkerEdge(settings: WorkerSettings, parts: WorkerEdgeParts): Edge {
  const { config, workerCount } = settings;
  const { broker } = parts;
  const clock = SYSTEM_CLOCK;
  const edge = createEdge({
    ...parts,
    config,
    clock,
    rng: new SystemRng(),
    admin: absent('admin'),
    ephemeral: absent('ephemeral'),
    sharedBudgets: budgetsOf(settings),
    popsMax: Math.ceil(POPS_MAX / workerCount),
  });
  const admin = { view: () => broker.facts };
  return { ...edge, encryption: new Encryption({ broker, admin, clock }, config) };
}

/** Builds a worker's app. `pass` gets every other request, unchecked: the core thread checks it. */
export function createWorkerApp(edge: Edge, pass: Handler): Hono<EdgeEnv> {
  const routes = bindRoutes(WORKER_ROUTES, edge, absent<AppContext>('app'));
  return routedApp(routes, edge, edge.accessControl).notFound(pass);
}

/** Stands for a part that only the core thread has: any use of it throws. */
function absent<T extends object>(name: string): T {
  return new Proxy({} as T, { get: (_target, member) => coreOnly(`${name}.${String(member)}`) });
}
