// The configuration of a node: the environment, read once, typed and validated. Nothing else in the
// product reads environment variables. `docs/reference/configuration.md` describes each of them.

import {
  BODY_BYTES_MAX_DEFAULT,
  ENTRY_BYTES_MAX_DEFAULT,
  POP_TIMEOUT_MS_MAX,
  PRESET_NAMES,
  TRACE_RETENTION_SECONDS_DEFAULT,
} from '@queen-ts/protocol';
import type { HeaderLimits, PresetName, TimerLimits } from '@queen-ts/protocol';
import type { EphemeralLimits } from '@queen-ts/cluster';
import type { KafkaSettings } from '@queen-ts/kafka';
import { hostname } from 'node:os';
import { readBrowserSettings } from './browser-settings.ts';
import type { BrowserSettings } from './browser-settings.ts';
import {
  readCluster,
  readClusterVersionMax,
  readPromoteLag,
  readReadyLag,
} from './cluster-settings.ts';
import type { ClusterSettings } from './cluster-settings.ts';
import { badValue } from './config-error.ts';
import { readDataDirectory } from './data-directory.ts';
import { readEncryption } from './encryption-settings.ts';
import type { EncryptionSettings } from './encryption-settings.ts';
import { readBoolean, readChoice, readInteger, readText } from './environment.ts';
import type { Environment } from './environment.ts';
import { readEphemeral } from './ephemeral-settings.ts';
import { checkExposure, readBindAddress } from './exposure.ts';
import { readHeaderLimits } from './header-settings.ts';
import { isJwtStated, readJwt } from './jwt-settings.ts';
import type { JwtSettings } from './jwt-settings.ts';
import { readKafka } from './kafka-settings.ts';
import { readLink } from './link-settings.ts';
import type { LinkSettings } from './link-settings.ts';
import { readLogSettings } from './log-settings.ts';
import type { LogSettings } from './log-settings.ts';
import { memoryLimitBytes, thisMachine } from './machine.ts';
import { loweredDefaults, memoryShare, readPartitionsMax } from './memory-fit.ts';
import { withSecretFiles } from './secret-files.ts';
import { readTrustsTenantHeader } from './tenancy-settings.ts';
import { readTimerLimits } from './timer-settings.ts';
import { readTls } from './tls-settings.ts';
import type { TlsSettings } from './tls-settings.ts';
import { refuseUnsupported } from './unsupported.ts';
import { readHttpWorkers } from './worker-settings.ts';

/** The settings of access control. Without any, only web pages of other origins are refused. */
export interface AccessSettings extends BrowserSettings {
  /** Absent: authentication is off. */
  readonly jwt?: JwtSettings | undefined;
  /** Opens the routes of keys without a JWT. */
  readonly cpToken?: string | undefined;
  /** A bearer token that opens the Prometheus metrics, and nothing else. */
  readonly metricsToken?: string | undefined;
}

/** Default of `QUEEN_METRICS_MAX_SERIES`. */
export const SERIES_MAX_DEFAULT = 1000;

/** Levels of the log, least severe first; `silent` turns it off. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'silent';

/** What a node is started with. Sizes are in bytes and durations in milliseconds. */
export interface Config
  extends AccessSettings, EncryptionSettings, TlsSettings, LogSettings, LinkSettings {
  /** 0 lets the system choose a free port. */
  readonly port: number;
  readonly bindAddress: string;
  /** Whether `JWT_ENABLED` is set, to either value. */
  readonly isJwtStated: boolean;
  /** Worker threads on the client port; 0: the core thread serves it. */
  readonly httpWorkers: number;
  /** The part of their usual size that caches may have under the memory limit. */
  readonly memoryShare: number;
  /** The lower of the visible and the stated memory limit; absent without either. */
  readonly memoryLimitBytes?: number;
  /** The variables whose default the memory limit has lowered, with their values. */
  readonly loweredDefaults: Environment;
  /** Absolute path. */
  readonly dataDirectory: string;
  readonly nodeId: number;
  /** Holds the cluster version at or below this; absent: it rises as far as all members allow. */
  readonly clusterVersionMax?: number | undefined;
  readonly bodyBytesMax: number;
  /** Absent: the defaults. */
  readonly headerLimits?: HeaderLimits;
  readonly timerLimits?: TimerLimits;
  /** How long the trace events that this node receives are kept. */
  readonly traceRetentionSeconds?: number;
  /** Largest planned command. */
  readonly entryBytesMax: number;
  /** What transaction ids may take in memory before they are spilled to disk. */
  readonly dedupMemoryBytes: number;
  /** Messages that groups in pop mode may have taken and not settled. */
  readonly popEntriesMax: number;
  /** Durable queues of the cluster. */
  readonly queuesMax: number;
  /** Most partitions and compacted keys in the cluster. */
  readonly partitionsMax?: number;
  /** What KV rows and timers may take in memory. */
  readonly stateBytesMax: number;
  /** Default `timeout` of a pop. */
  readonly popTimeoutMs: number;
  /** Deadline of a push: the same, up to a minute. */
  readonly pushTimeoutMs: number;
  /** Deadline of acks, lease extensions and everything else. */
  readonly statementTimeoutMs: number;
  readonly defaultSubscriptionMode: 'all' | 'new';
  /** The preset of new queues; absent without one. */
  readonly defaultPreset?: PresetName;
  /** Bytes of pushes admitted at once; 0 means no limit. */
  readonly admitBytesMax: number;
  /** How long a push waits to be admitted. */
  readonly admitHoldMs: number;
  /** Time from the start of one retention pass to the next. */
  readonly retentionIntervalMs: number;
  /** How long a partition is empty and unused before it is removed. */
  readonly partitionCleanupDays: number;
  /** Messages are refused once this much of a disk is used, in percent. */
  readonly diskHighPercent: number;
  /** They are taken again once less than this is used; at most the high mark. */
  readonly diskLowPercent: number;
  /** Undefined for a node that is alone. */
  readonly cluster: ClusterSettings | undefined;
  /** Entries that a learner may lag behind and still be promoted. */
  readonly promoteLagEntriesMax: number;
  /** Committed entries that this node may have to apply and still be ready. */
  readonly readyLagEntriesMax: number;
  readonly electionTimeoutMs: number;
  readonly heartbeatMs: number;
  readonly ephemeral: EphemeralLimits;
  /** Absent while the Kafka port is off. */
  readonly kafka?: KafkaSettings | undefined;
  /** Whether `x-queen-tenant` names the tenant of a request. */
  readonly trustsTenantHeader: boolean;
  /** Warnings about the input of a request are refusals. */
  readonly isStrict: boolean;
  /** Whether an unexpected exception stops the node, instead of costing one request. */
  readonly stopsOnInternalError?: boolean;
  /** Most queues, and most groups, with Prometheus series of their own. */
  readonly metricsSeriesMax?: number;
  readonly logLevel: LogLevel;
  readonly logJson: boolean;
}

/** Longest deadline of a request that is not a pop. */
const WRITE_TIMEOUT_MS_MAX = 60_000;

const PORT_DEFAULT = 6632;
const SIZE_MAX = 2 ** 31 - 1;
const MEBIBYTE = 1024 * 1024;
const ORDINAL_SUFFIX = /-(\d{1,9})$/;

const SUBSCRIPTION_MODES: ReadonlyMap<string, 'all' | 'new'> = new Map([
  ['all', 'all'],
  ['new', 'new'],
  ['new-only', 'new'],
  ['new_only', 'new'],
  ['newonly', 'new'],
]);

/** The minimum gives runs of 200,000 ids. Smaller runs would be too many, because a lookup checks each one. */
const DEDUP_MEMORY = { min: 16 * MEBIBYTE, max: 64 * 1024 * MEBIBYTE, fallback: 256 * MEBIBYTE };

const STATE_MEMORY = { min: 1024, max: 16 * 1024 * MEBIBYTE, fallback: 512 * MEBIBYTE };
const QUEUES = { min: 1, max: 10_000_000, fallback: 1_000_000 };
const TRACE_RETENTION = { min: 1, max: 315_360_000, fallback: TRACE_RETENTION_SECONDS_DEFAULT };
const POP_ENTRIES = { min: 1, max: 100_000_000, fallback: 1_000_000 };

const LOG_LEVELS: ReadonlyMap<string, LogLevel> = new Map(
  (['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const).map((level) => [
    level,
    level,
  ]),
);

/**
 * Reads and checks every setting. Throws ConfigError for the first that is wrong.
 * @param visibleBytes the memory limit of the cgroup; default budgets are lowered to fit into it.
 */
export function readConfig(variables: Environment, visibleBytes = memoryLimitBytes()): Config {
  const given = withSecretFiles(variables);
  const range = { min: 64 * 1024 * 1024, max: 2 ** 49, fallback: Infinity };
  const limitBytes = Math.min(visibleBytes, readInteger(given, 'QUEEN_MEMORY_LIMIT_BYTES', range));
  const lowered = loweredDefaults(given, limitBytes);
  const environment = Object.keys(lowered).length === 0 ? given : { ...given, ...lowered };
  refuseUnsupported(environment);
  const config = {
    ...readNode(environment, limitBytes),
    memoryShare: memoryShare(limitBytes),
    ...(limitBytes < Infinity && { memoryLimitBytes: limitBytes }),
  };
  const link = readLink(environment, config.nodeId);
  const kafka = readKafka(environment, config);
  checkExposure(environment, { ...config, kafka });
  return { ...config, ...link, loweredDefaults: lowered, kafka };
}

function readNode(
  environment: Environment,
  limitBytes: number,
): Omit<Config, 'memoryShare' | 'loweredDefaults'> {
  const statementTimeoutMs = readInteger(environment, 'QUEEN_STMT_TIMEOUT_MS', {
    min: 1,
    max: WRITE_TIMEOUT_MS_MAX,
    fallback: 30_000,
  });
  const popTimeoutMs = readPopTimeout(environment);
  const nodeId = readNodeId(environment);
  const cluster = readCluster(environment, nodeId);
  return {
    port: readInteger(environment, 'PORT', { min: 0, max: 65_535, fallback: PORT_DEFAULT }),
    bindAddress: readBindAddress(environment),
    httpWorkers: readHttpWorkers(environment, thisMachine(limitBytes)),
    dataDirectory: readDataDirectory(environment).used,
    nodeId,
    cluster,
    promoteLagEntriesMax: readPromoteLag(environment),
    readyLagEntriesMax: readReadyLag(environment),
    bodyBytesMax: readSize(environment, 'QUEEN_MAX_BODY_BYTES', BODY_BYTES_MAX_DEFAULT),
    headerLimits: readHeaderLimits(environment),
    timerLimits: readTimerLimits(environment),
    traceRetentionSeconds: readInteger(
      environment,
      'QUEEN_RAFT_TRACE_RETENTION_S',
      TRACE_RETENTION,
    ),
    entryBytesMax: readSize(environment, 'QUEEN_RAFT_ENTRY_MAX_BYTES', ENTRY_BYTES_MAX_DEFAULT),
    dedupMemoryBytes: readInteger(environment, 'QUEEN_DEDUP_MEMORY_BYTES', DEDUP_MEMORY),
    popEntriesMax: readInteger(environment, 'POP_MAX_ENTRIES', POP_ENTRIES),
    queuesMax: readInteger(environment, 'QUEEN_MAX_QUEUES', QUEUES),
    partitionsMax: readPartitionsMax(environment, limitBytes),
    stateBytesMax: readInteger(environment, 'QUEEN_STATE_MAX_BYTES', STATE_MEMORY),
    popTimeoutMs,
    pushTimeoutMs: Math.min(popTimeoutMs, WRITE_TIMEOUT_MS_MAX),
    statementTimeoutMs,
    defaultSubscriptionMode: readChoice(
      environment,
      'DEFAULT_SUBSCRIPTION_MODE',
      SUBSCRIPTION_MODES,
      'all',
    ),
    ...readDefaultPreset(environment),
    ...readAdmission(environment),
    jwt: readJwt(environment),
    isJwtStated: isJwtStated(environment),
    cpToken: readText(environment, 'QUEEN_PROXY_CP_TOKEN'),
    metricsToken: readText(environment, 'QUEEN_METRICS_TOKEN'),
    ...readBrowserSettings(environment),
    ...readEncryption(environment),
    ...readTls(environment, cluster !== undefined),
    ...readUpkeep(environment),
    ...readLogSettings(environment),
    ...readMetrics(environment),
    clusterVersionMax: readClusterVersionMax(environment),
    ...readDiskMarks(environment),
    ...readRaftTimes(environment, cluster !== undefined),
    ephemeral: readEphemeral(environment),
    trustsTenantHeader: readTrustsTenantHeader(environment),
    stopsOnInternalError: readBoolean(environment, 'QUEEN_STOP_ON_INTERNAL_ERROR', false),
    isStrict: readBoolean(environment, 'QUEEN_STRICT', false),
    logLevel: readChoice(environment, 'LOG_LEVEL', LOG_LEVELS, 'info'),
    logJson: readBoolean(environment, 'QUEEN_LOG_JSON', false),
  };
}

function readMetrics(environment: Environment): Pick<Config, 'metricsSeriesMax'> {
  const series = { min: 0, max: 100_000, fallback: SERIES_MAX_DEFAULT };
  return {
    metricsSeriesMax: readInteger(environment, 'QUEEN_METRICS_MAX_SERIES', series),
  };
}

function readSize(environment: Environment, name: string, fallback: number): number {
  return readInteger(environment, name, { min: 1024, max: SIZE_MAX, fallback });
}

function readPopTimeout(environment: Environment): number {
  const range = { min: 1, max: POP_TIMEOUT_MS_MAX };
  const alias = readInteger(environment, 'POP_DEFAULT_TIMEOUT_MS', { ...range, fallback: 30_000 });
  return readInteger(environment, 'DEFAULT_TIMEOUT', { ...range, fallback: alias });
}

function readNodeId(environment: Environment): number {
  const name = 'QUEEN_RAFT_NODE_ID';
  if (readText(environment, name)?.toLowerCase() !== 'ordinal') {
    return readInteger(environment, name, { min: 1, max: SIZE_MAX, fallback: 1 });
  }
  const host = readText(environment, 'HOSTNAME') ?? hostname();
  const suffix = ORDINAL_SUFFIX.exec(host)?.[1];
  if (suffix === undefined) {
    throw badValue(name, 'ordinal', `a number, since HOSTNAME ${JSON.stringify(host)} has none`);
  }
  return Number(suffix) + 1;
}

function readAdmission(environment: Environment): Pick<Config, 'admitBytesMax' | 'admitHoldMs'> {
  const megabytes = readInteger(environment, 'QUEEN_RAFT_ADMIT_MAX_MB', {
    min: 0,
    max: 1_048_576,
    fallback: 128,
  });
  return {
    admitBytesMax: megabytes * MEBIBYTE,
    admitHoldMs: readInteger(environment, 'QUEEN_RAFT_ADMIT_HOLD_MS', {
      min: 0,
      max: WRITE_TIMEOUT_MS_MAX,
      fallback: 15_000,
    }),
  };
}

function readUpkeep(
  environment: Environment,
): Pick<Config, 'retentionIntervalMs' | 'partitionCleanupDays'> {
  return {
    retentionIntervalMs: readInteger(environment, 'RETENTION_INTERVAL', {
      min: 100,
      max: 86_400_000,
      fallback: 5000,
    }),
    partitionCleanupDays: readInteger(environment, 'PARTITION_CLEANUP_DAYS', {
      min: 1,
      max: 36_500,
      fallback: 30,
    }),
  };
}

function readDiskMarks(
  environment: Environment,
): Pick<Config, 'diskHighPercent' | 'diskLowPercent'> {
  const name = 'QUEEN_RAFT_DISK_LOW_PCT';
  const range = { min: 1, max: 100 };
  const high = { ...range, fallback: 85 };
  const diskHighPercent = readInteger(environment, 'QUEEN_RAFT_DISK_HIGH_PCT', high);
  const low = { ...range, fallback: Math.min(80, diskHighPercent) };
  const diskLowPercent = readInteger(environment, name, low);
  if (diskLowPercent > diskHighPercent) {
    const most = `at most QUEEN_RAFT_DISK_HIGH_PCT (${diskHighPercent})`;
    throw badValue(name, String(diskLowPercent), most);
  }
  return { diskHighPercent, diskLowPercent };
}

function readRaftTimes(
  environment: Environment,
  isMember: boolean,
): Pick<Config, 'electionTimeoutMs' | 'heartbeatMs'> {
  const electionTimeoutMs = readInteger(environment, 'QUEEN_RAFT_ELECTION_MS', {
    min: 20,
    max: 60_000,
    fallback: isMember ? 1000 : 150,
  });
  const heartbeatMs = readInteger(environment, 'QUEEN_RAFT_HEARTBEAT_MS', {
    min: 10,
    max: 30_000,
    fallback: Math.min(isMember ? 100 : 50, Math.floor(electionTimeoutMs / 2)),
  });
  if (heartbeatMs * 2 > electionTimeoutMs) {
    throw badValue(
      'QUEEN_RAFT_HEARTBEAT_MS',
      String(heartbeatMs),
      `at most half of QUEEN_RAFT_ELECTION_MS (${electionTimeoutMs})`,
    );
  }
  return { electionTimeoutMs, heartbeatMs };
}

function readDefaultPreset(environment: Environment): { defaultPreset?: PresetName } {
  const choices = new Map(PRESET_NAMES.map((name) => [name, name]));
  const defaultPreset = readChoice<PresetName | undefined>(
    environment,
    'QUEEN_DEFAULT_PRESET',
    choices,
    undefined,
  );
  return defaultPreset === undefined ? {} : { defaultPreset };
}
