// The composition root: builds a node from real parts and tears it down again. Everything below it
// takes its clock, randomness, disk and network as arguments.

import type { Clock } from '@queen-ts/base';
import { isError } from '@queen-ts/base';
import { DiskGate, guardedScheduler } from '@queen-ts/cluster';
import type { CredentialSource, HostPort, Member, Scheduler } from '@queen-ts/cluster';
import type { KafkaListener } from '@queen-ts/kafka';
import {
  markServedWith,
  openDataDirectory,
  readMirrorFile,
  writeMirrorFile,
} from '@queen-ts/storage';
import type { DataDirectory, MirrorFile } from '@queen-ts/storage';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import { createApp } from '../app.ts';
import type { Config } from '../config/config.ts';
import { createEdge } from '../edge.ts';
import type { Edge } from '../edge.ts';
import { HTTP_LIMITS_DEFAULT, HttpServer } from '../http/sockets/http-server.ts';
import { addClusterVersion } from '../metrics/cluster-version.ts';
import { addQuorum } from '../metrics/quorum.ts';
import { addDigests } from '../metrics/digests.ts';
import { addDisk } from '../metrics/disk.ts';
import { EdgeCounters } from '../monitoring/edge-counters.ts';
import { addForwarding } from '../metrics/forwarding.ts';
import { addInternalErrors } from '../metrics/internal-errors.ts';
import { addLink } from '../metrics/link.ts';
import type { LinkStatus } from '../monitoring/link-status.ts';
import { linkStatusOf } from '../monitoring/link-status.ts';
import { addMessageStore } from '../metrics/message-store.ts';
import type { MonitoredNode } from '../monitoring/monitor.ts';
import { createRegistry } from '../metrics/registry.ts';
import { addRings } from '../threads/ring-metrics.ts';
import { addRuntime } from '../metrics/runtime.ts';
import { autoJoin } from '../node/membership/auto-join.ts';
import { RemovalWatch } from '../node/membership/removal-watch.ts';
import { ClockWatch } from '../node/clock/clock-watch.ts';
import { ConversionWatch } from '../migrations/index.ts';
import type { Standby } from '../node/standby/standby.ts';
import { DiskWatch, usedPart } from '../system/disk-watch.ts';
import { AccessControl } from '../security/auth/access-control.ts';
import { openTls } from '../security/tls/node-tls.ts';
import type { NodeTls } from '../security/tls/node-tls.ts';
import { EdgeThreads } from '../threads/edge/edge-threads.ts';
import { canSharePort } from '../threads/edge/shared-port.ts';
import { createRings } from '../threads/rings.ts';
import type { Rings } from '../threads/rings.ts';
import { logContainerLimits } from './container-limits.ts';
import { refuseOldHold } from './data-version.ts';
import { fitToFileLimit, kafkaShareOf, readFileLimit } from './file-limit.ts';
import { InternalErrors } from '../logging/internal-errors.ts';
import { entryCacheBytesOf, nodeIdOf, openMember } from './open-member.ts';
import { prepareMirror } from './prepare-mirror.ts';
import { protectionsOf, refuseLostJwt } from './served-with.ts';
import { peerListenRefusal } from '../system/refusal.ts';
import { createLoadingApp, createWaitingApp } from './starting-app.ts';
import { runAfter, SYSTEM_CLOCK, SYSTEM_SCHEDULER, SystemRng } from '../system/system.ts';
import { tellWaiting } from './waiting-notice.ts';
import { refuseWrongClock } from '../system/wall-clock.ts';
import { addBackup } from '../metrics/backup.ts';

/** How long requests in flight may take once the node stops; less than its watchdog allows. */
const CLOSE_GRACE_MS = 8_500;

/** How long a stopping node still serves the requests in flight. */
const DRAIN_MS = 4_000;

/** Descriptors of a worker thread's event loop and listener. */
const FILES_PER_WORKER = 8;

/** Descriptors of the event loops of the log thread and the peer thread. */
const FILES_OF_THREADS = 2 * FILES_PER_WORKER;

/** Least time between two warnings about refused connections. */
const REFUSED_WARNING_MS = 60_000;

/** What a node tells its owner. */
export interface NodeOptions {
  readonly log: Logger;
  /** Called when the node cannot go on: end the process, non-zero, or call `halt`. */
  readonly onFailure: (error: unknown) => void;
  /** Gives up a start that is not done yet: a node may wait for its cluster for ever. */
  readonly signal?: AbortSignal;
  /**
   * True in someone else's process. The node then replaces no global, starts no thread, installs no
   * collectors of process metrics (they cannot be removed), and passes exceptions of its timers to `onFailure`.
   */
  readonly isEmbedded?: boolean;
}

/** A node that serves. */
export interface RunningNode {
  readonly address: AddressInfo;
  /** The advertised address of the Kafka port; undefined while it is off. */
  readonly kafka?: HostPort | undefined;
  /** What the client port serves; undefined for plain HTTP. */
  readonly certificate: CredentialSource | undefined;
  /** Absolute path. */
  readonly dataDirectory: string;
  /** Whether the data directory was created by this start. */
  readonly isNew: boolean;
  /** Finishes the requests in flight, then closes everything. Call it once. */
  stop(): Promise<void>;
  /** After a failure: drops every connection and releases everything, without a checkpoint. */
  halt(cause: unknown): Promise<void>;
}

/**
 * Starts a node; resolves when it serves, or with undefined when the signal aborted before it did.
 * Rejects with what keeps it from starting. Unless it serves, it holds nothing any more.
 */
export async function startNode(
  config: Config,
  options: NodeOptions,
): Promise<RunningNode | undefined> {
  const { log, onFailure: crash, signal = new AbortController().signal } = options;
  const { isEmbedded = false } = options;
  refuseWrongClock(Date.now());
  refuseLostJwt(config);
  const accessControl = new AccessControl(config, SYSTEM_CLOCK, log);
  const fileLimit = readFileLimit();
  const workerCount = isEmbedded ? 0 : await usableWorkerCount(config, log);
  const threadCount = config.kafka === undefined ? workerCount : 2 * workerCount;
  const threadFiles = workerCount === 0 ? 0 : threadCount * FILES_PER_WORKER + FILES_OF_THREADS;
  const kafkaConnectionsMax = kafkaShareOf(config.kafka?.connectionsMax ?? 0, fileLimit);
  const limits = fitToFileLimit(HTTP_LIMITS_DEFAULT, fileLimit - threadFiles - kafkaConnectionsMax);
  const internalErrors = new InternalErrors({ ...config, log, crash });
  const onInternalError = internalErrors.report;
  const errors = { log, crash, onInternalError, counters: new EdgeCounters() };
  const { fetch } = createLoadingApp(errors, accessControl);
  const rings = workerCount === 0 ? undefined : createRings(entryCacheBytesOf(config));
  const rateSlots = accessControl.authenticator?.clients.rates.slots;
  const threads = { config, workerCount, limits, rateSlots, log, crash, onInternalError };
  const server =
    rings === undefined
      ? new HttpServer(fetch, limits, !isEmbedded)
      : new EdgeThreads(fetch, { ...threads, rings });
  const tls = await openTls(config, log);
  try {
    const { port, bindAddress: host } = config;
    const onRefused = refusedWarning(log, { connectionsMax: limits.connectionsMax, fileLimit });
    const address = await server.listen({ port, host, tls: tls.client, onRefused });
    const parts = {
      signal,
      server,
      rings,
      address,
      tls,
      accessControl,
      kafkaConnectionsMax,
      internalErrors,
      onSeeding: (status: () => LinkStatus) =>
        server.serve(createLoadingApp(errors, accessControl, status).fetch),
    };
    return await openNode(config, { ...options, ...parts });
  } catch (error) {
    tls.close();
    await server.close(signal.aborted ? CLOSE_GRACE_MS : 0);
    // An aborted start is not a failure.
    if (isAbortOf(signal, error)) return undefined;
    throw error;
  }
}

async function usableWorkerCount(config: Config, log: Logger): Promise<number> {
  if (config.httpWorkers === 0 || (await canSharePort(config.bindAddress)))
    return config.httpWorkers;
  log.info(
    { platform: process.platform },
    'no HTTP worker threads: they need SO_REUSEPORT, which spreads connections only on Linux',
  );
  return 0;
}

interface OpenOptions extends NodeOptions {
  readonly signal: AbortSignal;
  readonly server: HttpServer | EdgeThreads;
  readonly rings: Rings | undefined;
  readonly tls: NodeTls;
  readonly accessControl: AccessControl;
  readonly address: AddressInfo;
  readonly kafkaConnectionsMax: number;
  readonly internalErrors: InternalErrors;
  readonly onSeeding: (status: () => LinkStatus) => void;
}

interface NodeParts extends OpenOptions {
  readonly directory: DataDirectory;
  readonly disk: DiskWatch;
  readonly stopping: AbortController;
  readonly rng: SystemRng;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly kafka?: KafkaListener | undefined;
  readonly standby?: Standby | undefined;
}

/** Opens directory and member and lets them serve; undefined when the signal aborted before. */
async function openNode(config: Config, options: OpenOptions): Promise<RunningNode | undefined> {
  const { log, signal } = options;
  signal.throwIfAborted();
  await refuseOldHold(config.clusterVersionMax, config.dataDirectory);
  const rng = new SystemRng();
  const scheduler = options.isEmbedded
    ? guardedScheduler(SYSTEM_SCHEDULER, options.onFailure)
    : SYSTEM_SCHEDULER;
  logContainerLimits(config, log);
  const disk = createDiskWatch(config, log);
  await disk.makeRoom();
  signal.throwIfAborted();
  await prepareMirror(config, { ...options, rng });
  const directory = await openDataDirectory({
    path: config.dataDirectory,
    nodeId: nodeIdOf(config),
    rng,
    schedule: (run, delayMs) => scheduler.after(delayMs * 1000, run),
    onFailure: options.onFailure,
    onSnapshotTooLarge: ({ code, message: reason }) =>
      log.error({ code, reason }, 'this member cannot catch up'),
  });
  const stopping = new AbortController();
  const parts = { ...options, directory, disk, stopping, rng, scheduler, clock: SYSTEM_CLOCK };
  let member: Member;
  let standby: Standby | undefined;
  try {
    for (const it of protectionsOf(config)) await markServedWith(directory.path, it);
    const mirrorFile = await readMirrorFile(directory.path);
    member = await openMember(config, {
      ...parts,
      mirrorFile,
      onInternalError: parts.internalErrors.report,
    });
    standby = mirrorFile && (await openStandby(config, member, { ...parts, file: mirrorFile }));
  } catch (error) {
    await directory.close();
    throw error;
  } finally {
    // Opening checkpoints and log adds to them.
    directory.watchWarnings((warning) => log.warn({ warning }, 'data directory'));
  }
  return serve(config, member, { ...parts, standby });
}

async function openStandby(
  { source }: Config,
  { local }: Member,
  parts: NodeParts & { readonly file: MirrorFile },
): Promise<Standby> {
  const loaded = await import('../node/standby/standby.ts');
  const { SourceClient } = await import('../node/standby/source-client.ts');
  const { disk, directory } = parts;
  // Both are 0 if the file system does not tell.
  const freeBytes = (): number => (disk.room.usedBytes === 0 ? Infinity : disk.room.freeBytes);
  return new loaded.Standby({
    ...parts,
    local,
    source,
    freeBytes,
    save: (file) => writeMirrorFile(directory.path, file),
    connect: (settings, signal) => new SourceClient(settings, signal),
  });
}

function edgeOf(config: Config, member: Member, parts: NodeParts): Edge {
  const { server, log, rng, standby, onFailure: crash } = parts;
  const edge = createEdge({
    broker: member.broker,
    admin: member.admin,
    ephemeral: member.ephemeral.queues,
    backups: member.backups,
    increments: member.increments,
    standby,
    clock: SYSTEM_CLOCK,
    rng,
    config,
    log,
    crash,
    onInternalError: parts.internalErrors.report,
    accessControl: parts.accessControl,
    sharedLimits: server instanceof EdgeThreads ? server.sharedLimits : undefined,
    monitored: monitoredNode(config, member, parts),
    stopping: parts.stopping.signal,
  });
  standby?.attach(edge);
  return edge;
}

async function serve(
  config: Config,
  member: Member,
  parts: NodeParts,
): Promise<RunningNode | undefined> {
  const { server, address, directory, disk, log, signal, standby } = parts;
  const workers = server instanceof EdgeThreads ? server : undefined;
  const edge = edgeOf(config, member, parts);
  const conversion = new ConversionWatch(edge);
  const watchers = [
    edge.monitor.recorder,
    new ClockWatch(edge),
    conversion,
    new RemovalWatch(member, edge),
  ];
  const running = new AbortController();
  const stopWatchers = (): void => (running.abort(), watchers.forEach((it) => it.stop()));
  let kafka: KafkaListener | undefined;
  const stop = (): Promise<void> => stopNode(member, { ...parts, kafka }).finally(stopWatchers);
  const registry = registryOf(edge, member, parts);
  let stopped: Promise<void> | undefined;
  const giveUp = (): void => {
    stopped = stop();
    // Waited for below.
    stopped.catch(() => {});
  };
  const checkAccess = (): void => refuseLostJwt(config, member);
  try {
    checkAccess();
    kafka = await listenForKafka(config, edge, { ...parts, registry });
    signal.throwIfAborted();
    signal.addEventListener('abort', giveUp, { once: true });
    server.serve(createWaitingApp(edge, registry).fetch);
    await disk.start(() => member.tellDisk(usedPart(conversion.withoutCopies(disk.room))));
    signal.throwIfAborted();
    const { cluster } = config;
    if (cluster?.autoJoins)
      void autoJoin({ ...parts, member, cluster, checkAccess }, running.signal);
    await startMember(member, parts);
    // A new member has only now received the data.
    checkAccess();
    signal.throwIfAborted();
  } catch (error) {
    if (signal.aborted) {
      await (stopped ?? stop());
      return undefined;
    }
    running.abort();
    await disk.stop();
    await Promise.allSettled([standby?.stop(), member.stop(), kafka?.close(0)]);
    await directory.close();
    throw error;
  } finally {
    signal.removeEventListener('abort', giveUp);
  }
  const { keyId, readKeyIds } = edge.encryption;
  if (keyId !== undefined) log.info({ keyId, readKeyIds }, 'encryption at rest is enabled');
  server.serve(createApp(edge, registry).fetch);
  workers?.attach(edge);
  for (const watcher of watchers) watcher.start(parts.scheduler);
  standby?.start();
  const halt = (cause: unknown): Promise<void> =>
    haltNode(member, { ...parts, kafka }, cause).finally(stopWatchers);
  const { path: dataDirectory, isNew } = directory;
  const certificate = parts.tls.client;
  return { address, kafka: kafka?.serve(), certificate, dataDirectory, isNew, stop, halt };
}

function registryOf(edge: Edge, member: Member, parts: NodeParts): Registry {
  const { server, disk } = parts;
  const registry = createRegistry(edge, server instanceof EdgeThreads ? server : undefined);
  addDisk(registry, disk);
  addRings(registry, parts.rings);
  addMessageStore(registry, member.broker);
  addBackup(registry, member.increments!, member.broker);
  addLink(registry, () => linkStatusOf(edge));
  parts.tls.addMetrics(registry);
  addClusterVersion(registry, member.admin);
  addQuorum(registry, edge);
  addForwarding(registry, member.forwards);
  addDigests(registry, member.digests);
  addInternalErrors(registry, parts.internalErrors, member.broker);
  if (!parts.isEmbedded) addRuntime(registry);
  return registry;
}

async function listenForKafka(
  config: Config,
  edge: Edge,
  {
    server,
    scheduler,
    tls,
    registry,
    kafkaConnectionsMax,
  }: NodeParts & { readonly registry: Registry },
): Promise<KafkaListener | undefined> {
  if (config.kafka === undefined) return undefined;
  const workerCount = server instanceof EdgeThreads ? config.httpWorkers : 0;
  const settings = { ...config.kafka, connectionsMax: kafkaConnectionsMax };
  const { openKafka } = await import('./open-kafka.ts');
  return openKafka(edge, {
    settings,
    scheduler,
    certificate: tls.client,
    registry,
    config,
    workerCount,
  });
}

function monitoredNode(config: Config, member: Member, parts: NodeParts): MonitoredNode {
  const { address, port } = parts.address;
  const { diskHighPercent, diskLowPercent, metricsSeriesMax: seriesMax } = config;
  const security = {
    isAuthenticated: config.jwt !== undefined,
    hasTls: parts.tls.client !== undefined,
  };
  const host = { disk: parts.disk, diskHighPercent, diskLowPercent, address, port, ...security };
  return {
    member,
    host: { ...host, memoryLimitBytes: config.memoryLimitBytes },
    seriesMax,
    internalErrors: parts.internalErrors,
  };
}

async function stopNode(member: Member, parts: NodeParts): Promise<void> {
  const { server, directory, disk } = parts;
  parts.tls.close();
  if (parts.standby !== undefined) await parts.standby.stop();
  // The handover runs while this node still serves, so its clients find their messages on the new owners.
  await member.handOverEphemeral();
  // The listener closes first. Waiting requests then get their responses, which lets their connections close.
  const closed = Promise.all([server.close(CLOSE_GRACE_MS), parts.kafka?.close(CLOSE_GRACE_MS)]);
  await disk.stop();
  await member.handOver();
  parts.stopping.abort();
  member.endWaits();
  // Requests in flight may still read the state, and go to the next leader.
  await Promise.race([closed, pause(DRAIN_MS, undefined, { ref: false })]);
  await member.stop();
  await closed;
  await directory.close();
}

/** Never rejects: the stores of a failed node may fail again, and the first error is the one to report. */
async function haltNode(member: Member, parts: NodeParts, cause: unknown): Promise<void> {
  const closed = Promise.all([parts.server.close(0), parts.kafka?.close(0)]);
  parts.tls.close();
  member.local.fail(cause);
  await Promise.allSettled([closed, parts.standby?.stop(), parts.disk.stop(), member.stop()]);
  await Promise.allSettled([parts.directory.close()]);
}

/** Resolves when the member serves; until then the log says whom it waits for. */
async function startMember(member: Member, { log, standby }: NodeParts): Promise<void> {
  const endNotice = tellWaiting(member, log, runAfter);
  try {
    await member.start(standby?.admits);
  } catch (error) {
    throw peerListenRefusal(error);
  } finally {
    endNotice();
  }
}

/** Returns a function that warns of refused connections, at most once a minute. */
function refusedWarning(
  log: Logger,
  limits: { readonly connectionsMax: number; readonly fileLimit: number },
): () => void {
  const isLowered = limits.connectionsMax < HTTP_LIMITS_DEFAULT.connectionsMax;
  const remedy = isLowered
    ? 'raise the open-file limit (ulimit -n)'
    : 'spread them over more nodes';
  let warnedMs = -Infinity;
  return () => {
    if (performance.now() - warnedMs < REFUSED_WARNING_MS) return;
    warnedMs = performance.now();
    log.warn(limits, `refusing connections beyond the limit: ${remedy}`);
  };
}

/** Whether a start was broken off; storage wraps what its callers throw. */
function isAbortOf(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted) return false;
  return error === signal.reason || (isError(error) && error.cause === signal.reason);
}

function createDiskWatch(config: Config, log: Logger): DiskWatch {
  const { diskHighPercent, diskLowPercent, dataDirectory } = config;
  const gate = new DiskGate({ high: diskHighPercent / 100, low: diskLowPercent / 100 });
  return new DiskWatch({ dataDirectory, gate, log });
}
