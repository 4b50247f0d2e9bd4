// Opens this node as a single node, or as a cluster member with a peer transport.

import { parseUuid } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import {
  BROKER_LIMITS_DEFAULT,
  LOG_LIMITS_DEFAULT,
  Member,
  TcpTransport,
  TRANSPORT_LIMITS_DEFAULT,
} from '@queen-ts/cluster';
import type {
  ElectionNotice,
  RestoredPeer,
  EphemeralLoss,
  MemberOptions,
  NodeId,
  Place,
  Scheduler,
  Transport,
  TransportEvent,
} from '@queen-ts/cluster';
import { ENGINE_LIMITS_DEFAULT, PASS_LIMITS_DEFAULT } from '@queen-ts/engine';
import { appendBlocksOf } from '@queen-ts/protocol';
import {
  ENTRY_CACHE_BYTES,
  SHARED_CACHE_SHARE,
  SMALL_WRITE_BUFFER_BYTES,
  WRITE_BUFFER_BYTES,
} from '@queen-ts/storage';
import type { DataDirectory, MirrorFile } from '@queen-ts/storage';
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import type { Logger } from 'pino';
import { nextCronMs } from '../api/schedules/cron/cron.ts';
import type { ClusterSettings } from '../config/cluster-settings.ts';
import type { Config } from '../config/config.ts';
import { fitted } from '../config/memory-fit.ts';
import type { DiskWatch } from '../system/disk-watch.ts';
import { repairsOf } from '../node/disk/repairs.ts';
import { storeLimitsOf } from '../node/disk/store-limits.ts';
import { keyIdsOf, sealedBytesFinder } from '../security/encryption/sealed-bytes.ts';
import type { NodeTls } from '../security/tls/node-tls.ts';
import type { TransportSettings } from '../threads/peer-messages.ts';
import { keepCodeOfNewThreads, shrinkHeapOfNewThreads } from '../system/tune-runtime.ts';
import { addBallast } from '../threads/ballast.ts';
import { CheckpointThread, wantsCheckpointThread } from '../threads/checkpoint-thread.ts';
import { PeerThread } from '../threads/peer-thread.ts';
import type { Rings } from '../threads/rings.ts';
import { startThread } from '../threads/start-thread.ts';
import { BreakableLoading } from './breakable-loading.ts';
import { openDataVersion } from './data-version.ts';
import { newClusterIdentity } from './genesis.ts';
import { writeBufferBytesOn } from '../system/disk-reserve.ts';
import { readDiskRoom } from '../system/disk-watch.ts';
import { StartRefusal } from '../system/refusal.ts';
import type { SystemRng } from '../system/system.ts';
import { VERSION } from '../system/version.ts';
import { protectionsOf } from './served-with.ts';
import { stallLogger } from './stall-log.ts';
import { routeCiphers } from '../security/encryption/route-cipher.ts';

/** The store's thread collects its garbage whenever its buffers have grown by this much. */
const STORE_GARBAGE_BYTES = 64 * 1024 * 1024;

/** The share of the budgets under a memory limit of 592 MiB. */
const SMALLEST_SHARE = 1 / 8;

const DAY_US = 86_400_000_000;

/** A wiped voter must not vote: it has forgotten what it promised (ADR 0002). */
const IDENTITY_REFUSED =
  'this data directory is not the one that joined the cluster under this node id: run `queen-ts cluster replace` with this id; if a majority has lost its data, see docs/operating/backup.md';

const PEER_RESTORED =
  'a member lacks entries that it had acknowledged, as after a start from an older copy of its directory; it gets them again, and does not count until then';

const CHECKPOINT_FAILED =
  'a checkpoint failed: the node keeps serving and tries again; until then its log grows and it can make no backup (docs/operating/runbook.md#queencheckpointfailed)';

const EPHEMERAL_LOST =
  'ephemeral messages are lost: the node that held them was stopped, restarted, removed or unreachable for too long, and could not hand them over';

const CLUSTER_OF_ITS_OWN =
  'this data directory holds a cluster with this node as its only voter, so the node runs alone; the other nodes in QUEEN_RAFT_PEERS are not members: add them (docs/operating/cluster.md#grow-the-cluster), or start this node with an empty directory to bootstrap or join a cluster with them';

/** What every member needs, with or without a disk. */
export interface MemberRuntime {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly rng: SystemRng;
  readonly log: Logger;
  readonly onFailure: (error: unknown) => void;
  readonly onInternalError?: MemberOptions['onInternalError'];
}

type StorageOption = 'incarnation' | 'hardState' | 'checkpoints' | 'openLog';
type PeerOption = 'configured' | 'voters' | 'openTransport';

/** What a member is opened with. */
export interface MemberParts extends MemberRuntime {
  readonly directory: DataDirectory;
  /** Present if the directory was seeded from another cluster. */
  readonly mirrorFile?: MirrorFile | undefined;
  readonly disk: DiskWatch;
  readonly tls: NodeTls;
  /** Present if the node has HTTP workers. Only then is a further thread likely to find a free core. */
  readonly rings: Rings | undefined;
  /** A node in someone else's process starts no thread at all. */
  readonly isEmbedded?: boolean;
  /** Breaks the loading of the state off; opening then rejects. */
  readonly signal: AbortSignal;
}

/**
 * Loads state and log; the member neither votes nor serves before its start. Rejects with StartRefusal
 * where the node is to be alone and its log says that it is not.
 */
export async function openMember(config: Config, parts: MemberParts): Promise<Member> {
  const { directory, rings } = parts;
  const keyIds = keyIdsOf(config);
  const isSealed = sealedBytesFinder(keyIds);
  const thread = rings && { start: () => startThread('log', keyIds), ring: rings.entries };
  const cacheBytes = entryCacheBytesOf(config);
  // V8 does not count the shared part of the cache.
  if (rings !== undefined) addBallast(cacheBytes * SHARED_CACHE_SHARE);
  // The watch of the disk reports a size that cannot be read.
  const room = await readDiskRoom(directory.path).catch(() => ({ usedBytes: 0, freeBytes: 0 }));
  const writeBufferBytes = Math.min(
    fitted(config, WRITE_BUFFER_BYTES),
    SMALL_WRITE_BUFFER_BYTES,
    writeBufferBytesOn(room.usedBytes + room.freeBytes),
  );
  const growthBytes = Math.max(STORE_GARBAGE_BYTES / 8, fitted(config, STORE_GARBAGE_BYTES));
  const startStoreThread = (): ReturnType<typeof startThread> => {
    // The thread pauses between moves, and frees its memory by exiting.
    keepCodeOfNewThreads();
    // The smallest containers run close to the size at which the core thread forces collections (ADR 0053).
    if (config.memoryShare <= SMALLEST_SHARE) shrinkHeapOfNewThreads();
    return startThread('store', { growthBytes });
  };
  const messages = {
    limits: storeLimitsOf(config),
    repairs: config.cluster && repairsOf(parts.log),
    startThread: parts.isEmbedded ? undefined : startStoreThread,
  };
  const openLog: DataDirectory['openLog'] = (options) =>
    directory.openLog({
      ...options,
      isSealed,
      blocksOf: appendBlocksOf,
      cacheBytes,
      writeBufferBytes,
      thread,
      messages,
    });
  const loading = new BreakableLoading(
    { checkpoints: directory.checkpoints, openLog },
    parts.signal,
  );
  const member = await open(config, parts, loading);
  loading.done();
  const voters = votersIn(member);
  const isOnlyVoter = voters.length === 1 && voters[0] === nodeIdOf(config);
  if (config.cluster === undefined && !isOnlyVoter) refuseOthers(voters);
  if (config.cluster !== undefined && isOnlyVoter) {
    const strangers = strangersIn(config.cluster, member);
    if (strangers.length > 0) parts.log.warn({ strangers }, CLUSTER_OF_ITS_OWN);
  }
  return member;
}

/** The size of the log's cache. Older entries have been moved to segments, which have their own. */
export function entryCacheBytesOf(config: Config): number {
  return Math.min(fitted(config, ENTRY_CACHE_BYTES), config.checkpointEveryBytes);
}

async function open(
  config: Config,
  parts: MemberParts,
  loading: BreakableLoading,
): Promise<Member> {
  const { cluster } = config;
  const nodeId = nodeIdOf(config);
  const { directory, disk, mirrorFile } = parts;
  const { incarnation } = directory.identity;
  const options = {
    ...memberOptions(config, parts),
    onStall: stallLogger(parts.log, parts.clock),
    onElection: (notice: ElectionNotice) => parts.log.info(notice, 'an election is due'),
    onPeerRestored: ({ id, ...indexes }: RestoredPeer) =>
      parts.log.warn({ peer: id, ...indexes }, PEER_RESTORED),
    incarnation,
    hardState: directory.hardState,
    mirror: mirrorFile && {
      sourceId: parseUuid(mirrorFile.sourceId)!,
      ownTerm: mirrorFile.ownTerm ?? Infinity,
    },
    dataVersion: await openDataVersion(directory, config.clusterVersionMax, parts.log),
    clusterVersionMax: config.clusterVersionMax,
    snapshots: directory.snapshots,
    diskGate: disk.gate,
    openEncoder: parts.isEmbedded ? undefined : (rows: number) => openEncoder(config, rows),
    entryRing: parts.rings?.entries,
    dedupMemory: {
      memoryBytesMax: config.dedupMemoryBytes,
      // Ids then take at most about a quarter as many bytes in a checkpoint as the log grows between two.
      runIdsMin: config.checkpointEveryBytes / 64,
      spillFiles: () => directory.openSpillFile(),
    },
    checkpoints: loading.checkpoints,
    openLog: loading.openLog,
  };
  if (cluster === undefined) {
    const configured = new Map<NodeId, Place>();
    return Member.open({ ...options, configured, voters: [nodeId], openTransport: undefined });
  }
  const { peers } = cluster;
  const isJoining = cluster.isJoining && mirrorFile === undefined;
  const founders = peers.map(({ id }) => id).filter((id) => !isJoining || id !== nodeId);
  return Member.open({
    ...options,
    configured: new Map(peers.map(({ id, raft, http }) => [id, { raft, http }])),
    voters: founders,
    openTransport: (local) =>
      openTransport(parts, {
        ...transportOptions(cluster),
        nodeId,
        incarnation,
        clusterId: local.peerClusterId,
        versions: local.versions.range,
        limits: TRANSPORT_LIMITS_DEFAULT,
      }),
  });
}

function openEncoder(config: Config, rowCount: number): CheckpointThread | undefined {
  if (!wantsCheckpointThread(config, rowCount)) return undefined;
  return new CheckpointThread(startThread('checkpoint', undefined));
}

function openTransport(parts: MemberParts, settings: TransportSettings): Transport {
  const { clock, scheduler, rng, rings, onFailure } = parts;
  const tls = parts.tls.peer;
  const onEvent = (event: TransportEvent): void => logEvent(parts.log, event);
  if (rings) return new PeerThread(settings, { tls, rings, clock, onEvent, onFailure });
  return new TcpTransport({ ...settings, tls, clock, scheduler, rng, randomBytes, onEvent });
}

function votersIn({ admin }: Member): readonly number[] {
  const { members } = admin.view();
  return members.filter(({ role }) => role === 'voter').map(({ nodeId }) => nodeId);
}

/** The nodes in QUEEN_RAFT_PEERS that are not members. */
function strangersIn({ peers }: ClusterSettings, { admin }: Member): readonly number[] {
  const members = new Set(admin.view().members.map(({ nodeId }) => nodeId));
  return peers.map(({ id }) => id).filter((id) => !members.has(id));
}

/** A single node has no transport, and would wait forever for the other voters. */
function refuseOthers(voters: readonly number[]): never {
  throw new StartRefusal(
    `this data directory belongs to a cluster (voters: ${voters.join(', ')}), but this node is started alone: set QUEEN_RAFT_REPLICATOR=raft and QUEEN_RAFT_PEERS`,
  );
}

function transportOptions({ token, listen, self, peers }: ClusterSettings) {
  return {
    token,
    listen,
    advertise: self.raft,
    peers: peers.map(({ id, raft }) => ({ id, address: raft })),
  };
}

/** Connections open and close routinely as members restart. A refused one needs the operator's attention. */
function logEvent(log: Logger, { kind, peer, connectionClass, message }: TransportEvent): void {
  const isExpected = kind === 'connected' || kind === 'disconnected';
  log[isExpected ? 'info' : 'warn']({ peer, connectionClass, event: kind }, message);
}

/** The options of a member apart from its storage and its peers. The test broker shares them. */
export function memberOptions(
  config: Config,
  runtime: MemberRuntime,
): Omit<MemberOptions, StorageOption | PeerOption> {
  const { clock, scheduler, rng, log, onFailure } = runtime;
  const nodeId = nodeIdOf(config);
  return {
    nodeId,
    clock,
    rng,
    scheduler,
    ephemeral: config.ephemeral,
    onEphemeralLoss: (loss: EphemeralLoss) => log.warn(loss, EPHEMERAL_LOST),
    facts: { hostname: hostname(), version: VERSION },
    onIdentityRefused: () => log.error(IDENTITY_REFUSED),
    onCheckpointFailed: (err, retryInUs) =>
      log.error({ err, retryInSeconds: retryInUs / 1_000_000 }, CHECKPOINT_FAILED),
    nextCronMs,
    routeCipherOf: routeCiphers(config),
    storesPlaintextWithoutKey: config.storesPlaintextWithoutKey,
    engineLimits: {
      ...ENGINE_LIMITS_DEFAULT,
      entryBytesMax: Math.min(config.entryBytesMax, ENGINE_LIMITS_DEFAULT.entryBytesMax),
      popBytesMax: fitted(config, ENGINE_LIMITS_DEFAULT.popBytesMax),
      handoutsMax: config.popEntriesMax,
      forbidsEncryptionOff: config.forbidsEncryptionOff === true,
      defaultPreset: config.defaultPreset,
      protections: protectionsOf(config),
      queuesMax: config.queuesMax,
      partitionsMax: config.partitionsMax ?? Infinity,
      stateBytesMax: config.stateBytesMax,
      passes: {
        ...PASS_LIMITS_DEFAULT,
        retentionIntervalUs: config.retentionIntervalMs * 1000,
        partitionIdleUs: config.partitionCleanupDays * DAY_US,
      },
    },
    limits: {
      ...BROKER_LIMITS_DEFAULT,
      queuedBytesMax: fitted(config, BROKER_LIMITS_DEFAULT.queuedBytesMax),
      checkpointLogBytesMin: config.checkpointEveryBytes,
    },
    logLimits: {
      ...LOG_LIMITS_DEFAULT,
      holdUs: config.purgeHoldSeconds * 1_000_000,
      holdBytesMax: config.purgeHoldBytes,
      trailBytesMin: config.checkpointEveryBytes,
    },
    electionMs: config.electionTimeoutMs,
    heartbeatMs: config.heartbeatMs,
    genesis: newClusterIdentity(clock, rng),
    onFailure,
    onInternalError: runtime.onInternalError,
  };
}

/** Brands the number, whose range the configuration has checked. */
export function nodeIdOf(config: Config): NodeId {
  return config.nodeId as NodeId;
}
