// What the other workspaces use of @queen-ts/server.

export { routedApp } from './api/mounting/routed-app.ts';
export type { OpenApiDocument } from './api/openapi/document-types.ts';
export { buildDocument } from './api/openapi/document.ts';
export { LIMITS_OF } from './api/quotas/schemas.ts';
export type { Route } from './api/route.ts';
export { readConfig } from './config/config.ts';
export { withBody } from './http/body/with-body.ts';
export { ByteBudget } from './http/budgets/byte-budget.ts';
export { jsonBytes } from './http/response/responses.ts';
export { HttpServer } from './http/sockets/http-server.ts';
export { createLog } from './logging/log.ts';
export { EdgeCounters } from './monitoring/edge-counters.ts';
export { linkStatusOf } from './monitoring/link-status.ts';
export { SourceError } from './node/standby/source-client.ts';
export { Standby } from './node/standby/standby.ts';
export { startNode } from './process/start-node.ts';
export { SYSTEM_CLOCK, SystemRng } from './system/system.ts';
export { addBallast } from './threads/ballast.ts';
export { Channel } from './threads/channel.ts';
export type { ToCore, ToWorker, WorkerSettings } from './threads/edge/messages.ts';
export { EMPTY_REPORT } from './threads/edge/thread-counters.ts';
export type { FromPeerThread, PeerThreadSettings, ToPeerThread } from './threads/peer-messages.ts';
export { PeerThread } from './threads/peer-thread.ts';
export { createRings, openRings } from './threads/rings.ts';
