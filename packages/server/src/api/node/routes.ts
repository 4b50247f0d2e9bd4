// Routes of one node: health, metrics and the API documentation.

import { capabilitiesAt, CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import type { z } from 'zod';
import { json } from '../../http/response/responses.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { documentHandler, pageHandler } from './docs.ts';
import { health, healthWhileLoading, live, writable } from './health.ts';
import { prometheus, summary } from './metrics.ts';
import {
  Capabilities,
  Health,
  Liveness,
  MetricsSummary,
  OpenApi,
  SCHEMAS,
  Unwritable,
} from './schemas.ts';

const RAFT = {
  role: 'leader',
  leader: true,
  term: 3,
  applied: 120,
  commit: 120,
  lagEntries: 0,
  quorumAgeMs: 40,
  storageReady: true,
};

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'GET',
    path: '/health',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'health',
    section: 'Node',
    summary: 'Readiness check: whether this node can serve requests.',
    responses: {
      200: {
        description: 'The node is ready.',
        schema: Health,
        example: { status: 'healthy', engine: 'raft', version: '0.6.0', raft: RAFT },
      },
      503: {
        description: 'The node is not ready; `reason` says why.',
        schema: Health,
      },
    },
    errors: [],
    handler: (edge, app) => () => health(edge, app),
    handlerWhileLoading: healthWhileLoading,
  },
  {
    method: 'GET',
    path: '/health/writable',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'writable',
    section: 'Node',
    summary:
      'Check for a balancer over two sites: whether this node is ready and its cluster takes writes.',
    responses: {
      200: {
        description: 'The node takes writes.',
        schema: Health,
        example: { status: 'healthy', engine: 'raft', version: '0.6.0', raft: RAFT },
      },
      503: { description: 'It does not; `reason` says why.', schema: Unwritable },
    },
    errors: [],
    handler: (edge, app) => () => writable(edge, app),
    handlerWhileLoading: healthWhileLoading,
  },
  {
    method: 'GET',
    path: '/health/live',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'live',
    section: 'Node',
    summary: 'Liveness check: whether this process should keep running.',
    responses: {
      200: { description: 'The process is alive.', schema: Liveness, example: { status: 'alive' } },
      503: { description: 'The node has failed.', schema: Liveness },
    },
    errors: [],
    handler: (edge) => () => live(edge),
    handlerWhileLoading: () => json({ status: 'alive' }),
  },
  {
    method: 'GET',
    path: '/api/v1/capabilities',
    role: 'public',
    // Otherwise `x-queen-scope` would close it.
    openTo: 'clients',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'capabilities',
    section: 'Node',
    summary: 'Lists the features that the cluster version allows.',
    description: 'A broker up to 0.4.0 has no list, and responds with 401, 403 or 404.',
    responses: {
      200: {
        description: 'The list.',
        schema: Capabilities,
        example: capabilitiesOf(CLUSTER_VERSION_MAX),
      },
    },
    errors: [],
    handler:
      ({ admin }) =>
      () =>
        json(capabilitiesOf(admin.view().clusterVersion)),
  },
  {
    method: 'GET',
    path: '/metrics',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'metrics',
    section: 'Node',
    summary: 'Shows a JSON summary of this node’s metrics.',
    responses: {
      200: {
        description: 'The summary.',
        schema: MetricsSummary,
        example: {
          uptime: 3600,
          requests: { total: 1000, rate: 12.4 },
          messages: { total: 5000, rate: 62 },
          memory: { rss: 1, heapTotal: 1, heapUsed: 1, external: 1, arrayBuffers: 1 },
          cpu: { user: 1_000_000, system: 200_000 },
          engine: 'raft',
          raft: RAFT,
        },
      },
    },
    errors: [],
    handler: (edge) => () => summary(edge),
  },
  {
    method: 'GET',
    path: '/metrics/prometheus',
    // Labels name the tenants, queues and groups.
    role: 'read-only',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'prometheus',
    section: 'Node',
    summary: 'Exposes this node’s metrics to Prometheus.',
    responses: {
      200: {
        description: 'The Prometheus text format, version 0.0.4.',
        contentType: 'text/plain; version=0.0.4; charset=utf-8',
        example: 'queen_raft_is_leader 1\n',
      },
    },
    errors: [],
    handler:
      (_edge, { registry }) =>
      () =>
        prometheus(registry),
  },
  {
    method: 'GET',
    path: '/api/v1/openapi.json',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'openapi',
    section: 'Node',
    summary: 'Returns the OpenAPI 3.1 document of this API.',
    responses: {
      200: {
        description: 'The document.',
        schema: OpenApi,
      },
    },
    errors: [],
    handler: (_edge, app) => documentHandler(app),
  },
  {
    method: 'GET',
    path: '/docs',
    role: 'public',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'docs',
    section: 'Node',
    summary: 'Renders the OpenAPI document as an HTML page.',
    responses: {
      200: {
        description: 'A self-contained page without scripts.',
        contentType: 'text/html; charset=utf-8',
      },
    },
    errors: [],
    handler: (_edge, app) => pageHandler(app),
  },
];

export const NODE_API: Feature = { routes: ROUTES, schemas: SCHEMAS };

function capabilitiesOf(clusterVersion: number): z.infer<typeof Capabilities> {
  return { clusterVersion, capabilities: capabilitiesAt(clusterVersion) };
}
