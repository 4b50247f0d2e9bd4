// Sends requests on behalf of tenants and of tokens with grants, to one engine or to a cluster member.

import type { Member } from '@queen-ts/cluster';
import type { TestMembers } from '@queen-ts/cluster/testing';
import { SeededRng } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { setImmediate } from 'node:timers/promises';
import { ROUTES } from '../api/index.ts';
import { bindRoutes } from '../api/mounting/mount.ts';
import { buildDocument } from '../api/openapi/document.ts';
import { createEdge } from '../edge.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../http/exchange.ts';
import { routeCiphers } from '../security/encryption/route-cipher.ts';
import { routedApp } from '../api/mounting/routed-app.ts';
import { createRegistry } from '../metrics/registry.ts';
import { setPrincipal } from '../http/request/principal.ts';
import { testEdge } from './test-edge.ts';

/** The claims of a caller; `{}` is the default tenant without grants. */
export interface Caller {
  readonly tenant?: string;
  readonly queues?: readonly string[];
}

/** Method, path as {@link fullPath} takes it, JSON body and headers. */
export type Call = readonly [string, string, (object | undefined)?, Record<string, string>?];

/** Sends one request. */
export type Send = (caller: Caller, call: Call) => Promise<{ status: number; text: string }>;

/** A node with an encryption key. */
export const CALLER_CONFIG = {
  encryptionKey: new Uint8Array(32).fill(7),
  storesPlaintextWithoutKey: false,
};

/** The same key for the engines of members. */
export const CALLER_CIPHERS: ReturnType<typeof routeCiphers> = routeCiphers(CALLER_CONFIG);

/** Puts `/api/v1` before a path, unless it is that of a stream route. */
export function fullPath(path: string): string {
  return path.startsWith('/streams/') ? path : `/api/v1${path}`;
}

/** Sends through the routes of `edge`. */
export function senderOf(edge: Edge): Send {
  const context = { registry: createRegistry(edge), isServing: true, buildDocument };
  const routes = bindRoutes(ROUTES, edge, context).map((route) => ({
    ...route,
    handler: (exchange: Exchange) => {
      const { tenant = DEFAULT_TENANT, queues } = JSON.parse(
        exchange.req.header('caller')!,
      ) as Caller;
      setPrincipal(exchange, { subject: null, tenant, isTenantFromToken: true, grants: queues });
      return route.handler(exchange);
    },
  }));
  const app = routedApp(routes, edge);
  return async (caller, [method, path, body, headers]) => {
    const response = await app.request(fullPath(path), {
      method,
      headers: { ...headers, caller: JSON.stringify(caller) },
      body: body === undefined ? null : JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  };
}

/** The edge of a member. */
export function memberEdge(cluster: TestMembers, member: Member): Edge {
  const { config, log } = testEdge({ config: CALLER_CONFIG }).edge;
  const { nodeId } = member.broker.status();
  return createEdge({
    broker: member.broker,
    admin: member.admin,
    ephemeral: member.ephemeral.queues,
    monitored: { member },
    clock: cluster.clockOf(nodeId),
    rng: new SeededRng(nodeId + cluster.time.monotonicUs()),
    config,
    log,
    onInternalError: cluster.onInternalError,
    crash: (error) => cluster.failures.push(error as Error),
  });
}

/** Sends through a member. Virtual time passes while a request is pending. */
export function memberSender(cluster: TestMembers, member: Member): Send {
  const send = senderOf(memberEdge(cluster, member));
  return async (caller, call) => {
    const response = send(caller, call);
    while ((await Promise.race([response, setImmediate()])) === undefined) {
      await cluster.time.pass(1000);
    }
    return response;
  };
}
