// An edge over a fake broker, with a clock that stands still and a log that is kept.

import { SeededRng } from '@queen-ts/base';
import { EPHEMERAL_LIMITS_DEFAULT, EphemeralQueues } from '@queen-ts/cluster';
import type { NodeId } from '@queen-ts/cluster';
import type { Engine } from '@queen-ts/engine';
import type { Hono } from 'hono';
import { createApp } from '../app.ts';
import { createEdge } from '../edge.ts';
import type { Edge, EdgeConfig } from '../edge.ts';
import type { EdgeEnv } from '../http/exchange.ts';
import { HTTP_LIMITS_DEFAULT, HttpServer } from '../http/sockets/http-server.ts';
import type { HttpLimits } from '../http/sockets/http-server.ts';
import { createRegistry } from '../metrics/registry.ts';
import { createLog } from '../logging/log.ts';
import { fakeAdmin } from './fake-admin.ts';
import { FakeBroker } from './fake-broker.ts';
import { RawClient } from './raw-client.ts';

/** Monotonic time of every test edge, in microseconds. */
export const TEST_NOW_US = 5_000_000;

const NOTHING_DECLARED: Pick<Engine, 'ephemeral' | 'maintenance'> = {
  ephemeral: {
    queues: new Map(),
    countByTenant: new Map(),
    bytesByTenant: new Map(),
    changes: 0,
    recentNames: [],
  },
  maintenance: { pushPaused: false, popPaused: false, ephemeralPaused: false },
};

/** What a test works with. */
export interface TestEdge {
  readonly broker: FakeBroker;
  readonly admin: ReturnType<typeof fakeAdmin>;
  readonly edge: Edge;
  readonly app: Hono<EdgeEnv>;
  /** Records of the log, as JSON. */
  readonly lines: string[];
  readonly crashes: unknown[];
}

export function testEdge(
  options: {
    readonly config?: Partial<EdgeConfig>;
    readonly popsMax?: number;
    readonly wallUs?: () => number;
    readonly hashKey?: Uint32Array<ArrayBuffer>;
    readonly settings?: Pick<Engine, 'ephemeral' | 'maintenance'> &
      Partial<Pick<Engine, 'ephemeralAllowance'>>;
  } = {},
): TestEdge {
  const broker = new FakeBroker();
  broker.hashKey = options.hashKey ?? broker.hashKey;
  const lines: string[] = [];
  const crashes: unknown[] = [];
  const config: EdgeConfig = {
    bodyBytesMax: 1024 * 1024,
    popTimeoutMs: 30_000,
    pushTimeoutMs: 20_000,
    statementTimeoutMs: 10_000,
    defaultSubscriptionMode: 'all',
    admitBytesMax: 4 * 1024 * 1024,
    admitHoldMs: 50,
    promoteLagEntriesMax: 1000,
    readyLagEntriesMax: 1000,
    electionTimeoutMs: 1000,
    encryptionKey: undefined,
    storesPlaintextWithoutKey: false,
    ...options.config,
  };
  const admin = fakeAdmin();
  const clock = {
    wallUs: options.wallUs ?? ((): number => 1_700_000_000_000_000),
    monotonicUs: () => TEST_NOW_US,
  };
  const { settings = NOTHING_DECLARED } = options;
  const edge = createEdge({
    broker,
    admin,
    ephemeral: new EphemeralQueues({
      self: 1 as NodeId,
      clock,
      scheduler: { after: () => () => {}, defer: queueMicrotask },
      rng: new SeededRng(8),
      limits: { ...EPHEMERAL_LIMITS_DEFAULT, rate: { perSecond: 5000, burst: 10_000 } },
      settings: () => ({
        ephemeral: settings.ephemeral,
        maintenance: settings.maintenance,
        ephemeralAllowance: (tenant) => options.settings?.ephemeralAllowance?.(tenant) ?? Infinity,
      }),
      transport: undefined,
    }),
    clock,
    rng: new SeededRng(7),
    config,
    log: createLog(
      { logLevel: 'info', logJson: true, nodeId: 1 },
      { write: (line) => void lines.push(line) },
    ),
    onInternalError: ({ error }) => void crashes.push(error),
    crash: (error) => void crashes.push(error),
    ...(options.popsMax === undefined ? {} : { popsMax: options.popsMax }),
  });
  return { broker, admin, edge, app: createApp(edge, createRegistry(edge)), lines, crashes };
}

/** Serves an app on a free port until `close`. */
export async function serveApp(
  app: Hono<EdgeEnv>,
  limits: HttpLimits = HTTP_LIMITS_DEFAULT,
): Promise<{
  readonly server: HttpServer;
  readonly connect: () => Promise<RawClient>;
  readonly close: () => Promise<void>;
}> {
  const server = new HttpServer(app.fetch, limits);
  const { port } = await server.listen({ port: 0, host: '127.0.0.1' });
  return { server, connect: () => RawClient.open(port), close: () => server.close(0) };
}
