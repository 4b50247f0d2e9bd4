// The entry point of a worker thread. It accepts connections on the client port, serves the routes of
// `worker-app.ts`, and passes everything else to the core thread: until the node serves, every request.

import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { unreachable } from '@queen-ts/base';
import type { InternalError, TlsCredentials } from '@queen-ts/cluster';
import { parentPort, workerData } from 'node:worker_threads';
import { pino } from 'pino';
import { fitted } from '../../config/memory-fit.ts';
import type { HotEdge } from '../../edge.ts';
import type { Sides } from '../../http/sockets/detach.ts';
import { HttpServer } from '../../http/sockets/http-server.ts';
import { bufferCollector } from '../../system/dead-buffers.ts';
import { SYSTEM_CLOCK } from '../../system/system.ts';
import { tuneHttpThread } from '../../system/tune-runtime.ts';
import { addBallast } from '../ballast.ts';
import { Channel } from '../channel.ts';
import { openRings } from '../rings.ts';
import { CoreProxy } from './core-proxy.ts';
import type { ClusterFacts, ToCore, ToWorker, WorkerSettings } from './messages.ts';
import { passAsCaller } from './pass-as-caller.ts';
import type { ReceivedRequest } from './pass-as-caller.ts';
import { RemoteBroker } from './remote-broker.ts';
import { limitsOf } from '../../http/budgets/shared-limits.ts';
import { EMPTY_REPORT, reportOf } from './thread-counters.ts';
import { Tunnels } from './tunnel.ts';
import { createWorkerApp, createWorkerEdge } from './worker-app.ts';

/** Also the most counting that a worker's death can lose. */
const REPORT_INTERVAL_MS = 1000;

/** The dead buffers that may gather, before it is fitted to a memory limit, and how often that is checked. */
const GARBAGE_BYTES = 128 * 1024 * 1024;
const GARBAGE_CHECK_MS = 25;

addBallast();
tuneHttpThread();

const {
  config,
  limits,
  limitMemory,
  thread,
  rateSlots,
  rings: ringMemory,
} = workerData as WorkerSettings;
const rings = openRings(ringMemory);
const sharedLimits = limitsOf(limitMemory, thread);
const core = new Channel<ToCore, ToWorker>(parentPort!, { receive, defer: setImmediate, rings });
const tunnels = new Tunnels(core);
const proxy = new CoreProxy(tunnels);
const server = new HttpServer((_request, sides) => pass(sides as Sides), limits);
const log = pino(
  { level: config.logLevel, base: null, timestamp: false },
  { write: (line) => core.send({ kind: 'log', line }) },
);
let tls: { current: TlsCredentials } | undefined;
let serving: { readonly broker: RemoteBroker; readonly edge: HotEdge } | undefined;

setInterval(() => report(false), REPORT_INTERVAL_MS);
// Every response that passes through leaves a dead copy here.
if (config.memoryShare < 1)
  setInterval(
    bufferCollector(() => fitted(config, GARBAGE_BYTES)),
    GARBAGE_CHECK_MS,
  );
core.send({ kind: 'loaded' });

function receive(message: ToWorker): void {
  switch (message.kind) {
    case 'result':
    case 'error':
    case 'changed':
      return serving!.broker.receive(message);
    case 'tunnel':
      return tunnels.receive(message);
    case 'credentials':
      tls = Object.assign(tls ?? {}, { current: message.credentials });
      return;
    case 'facts':
      if (serving === undefined) serve(message.facts);
      else serving.broker.facts = message.facts;
      return;
    case 'keySet':
      return void serving!.edge.accessControl.authenticator!.keySet!.adopt(message.text);
    case 'requestReport':
      return report(true);
    // A rejection of either ends this thread, and reaches the core thread as its error.
    case 'listen':
      return void listen(message);
    case 'close':
      return void close(message.graceMs);
    default:
      return unreachable(message);
  }
}

async function listen({ host, port }: { host: string; port: number }): Promise<void> {
  const onRefused = (): void => core.send({ kind: 'connectionRefused' });
  await server.listen({ host, port, tls, onRefused, shared: sharedLimits.connections });
  core.send({ kind: 'listening' });
}

function serve(facts: ClusterFacts): void {
  const broker = new RemoteBroker(core, facts, rings.calls, SYSTEM_CLOCK);
  const edge = createWorkerEdge({ broker, config, log, crash, onInternalError, sharedLimits });
  const passOn = (request: ReceivedRequest): Response | Promise<Response> =>
    passAsCaller(edge, request, pass);
  const app = createWorkerApp(edge, (exchange) => passOn(exchange.env as ReceivedRequest));
  if (rateSlots !== undefined) edge.accessControl.authenticator!.clients.rates.slots = rateSlots;
  const keySet = edge.accessControl.authenticator?.keySet;
  if (keySet !== undefined) keySet.onFetched = (text) => core.send({ kind: 'keySet', text });
  serving = { broker, edge };
  // Hono would serve HEAD through GET and write a second response.
  server.serve((request, bindings) =>
    request.method === 'HEAD'
      ? passOn(bindings as ReceivedRequest)
      : app.fetch(request, bindings as Sides),
  );
}

function pass(sides: Sides): Response {
  // The client may have left while its token was verified, and the proxy would have missed that.
  if (!sides.incoming.socket.destroyed) proxy.pass(sides);
  return RESPONSE_ALREADY_SENT;
}

function report(isRequested: boolean): void {
  const current = serving === undefined ? EMPTY_REPORT : reportOf(serving.edge);
  core.send({ kind: 'report', report: current, isRequested });
}

async function close(graceMs: number): Promise<void> {
  await server.close(graceMs);
  core.send({ kind: 'closed' });
}

/** Ends this thread, which the core thread then replaces. A worker holds no state and reads no stored data. */
function crash(error: unknown): never {
  throw error;
}

function onInternalError({ work, error }: InternalError): void {
  const { message, stack } = error instanceof Error ? error : new Error(String(error));
  core.send({ kind: 'internalError', work, message, stack });
  core.flush();
}
