// Settings of the wider product that this build does not have. One that changes who may do what, or
// where data lives, stops the start: running without it would be worse than not running. Any other
// is reported once, so that nobody believes it has an effect.

import { isMisspelling } from '@queen-ts/protocol';
import { ConfigError } from './config-error.ts';
import { readBoolean, readText, variableNames } from './environment.ts';
import type { Environment } from './environment.ts';
import { jwtVariablesInUse } from './jwt-settings.ts';
import { kafkaVariablesInUse } from './kafka-settings.ts';
import { LINK_VARIABLES } from './link-settings.ts';
import { SECRET_FILE_VARIABLES } from './secret-files.ts';
import { TLS_VARIABLES } from './tls-settings.ts';

/** Refused when set to anything. The value is never shown: some are secrets. */
const REFUSED_WHEN_SET: ReadonlyMap<string, string> = new Map([
  ['QUEEN_RAFT_APPLY_SKIP', 'stepping over an entry'],
]);

/** Refused when switched on. */
const REFUSED_WHEN_ON: ReadonlyMap<string, string> = new Map([
  ['QUEEN_EPHEMERAL_REQUIRE_GRANT', 'per-tenant grants for ephemeral queues'],
  ['QUEEN_S3_EMBEDDED', 'the S3 sink'],
]);

/** Variables that have an effect. */
const SUPPORTED: ReadonlySet<string> = new Set([
  'PORT',
  'QUEEN_BIND_ADDR',
  'QUEEN_ALLOW_ANONYMOUS',
  'QUEEN_HTTP_WORKERS',
  'QUEEN_MEMORY_LIMIT_BYTES',
  'QUEEN_CORS_ORIGINS',
  'QUEEN_ALLOWED_HOSTS',
  'JWT_ENABLED',
  'QUEEN_RAFT_DIR',
  'QUEEN_RAFT_NODE_ID',
  'QUEEN_RAFT_REPLICATOR',
  'QUEEN_RAFT_PEERS',
  'QUEEN_RAFT_LISTEN',
  'QUEEN_RAFT_TOKEN',
  'QUEEN_RAFT_AUTO_JOIN',
  'QUEEN_RAFT_WAIT_FOR_THIRD',
  'QUEEN_RAFT_JOIN',
  'QUEEN_RAFT_FORCE_RECOVER',
  'QUEEN_RAFT_MAX_CLUSTER_VERSION',
  'QUEEN_RAFT_PROMOTE_MAX_LAG',
  'QUEEN_RAFT_READY_LAG_ENTRIES',
  'QUEEN_MAX_BODY_BYTES',
  'QUEEN_MAX_HEADERS',
  'QUEEN_MAX_HEADER_BYTES',
  'QUEEN_TIMERS_MAX_HORIZON_S',
  'QUEEN_TIMERS_MAX_PAYLOAD_BYTES',
  'QUEEN_TIMERS_MAX_OPS_PER_CALL',
  'QUEEN_RAFT_TRACE_RETENTION_S',
  'QUEEN_STATE_MAX_BYTES',
  'QUEEN_RAFT_ENTRY_MAX_BYTES',
  'QUEEN_DEDUP_MEMORY_BYTES',
  'POP_MAX_ENTRIES',
  'QUEEN_MAX_QUEUES',
  'QUEEN_MAX_PARTITIONS',
  'DEFAULT_TIMEOUT',
  'POP_DEFAULT_TIMEOUT_MS',
  'QUEEN_STMT_TIMEOUT_MS',
  'DEFAULT_SUBSCRIPTION_MODE',
  'QUEEN_DEFAULT_PRESET',
  'QUEEN_ENCRYPTION_KEY',
  'QUEEN_ENCRYPTION_READ_KEYS',
  ...SECRET_FILE_VARIABLES,
  ...TLS_VARIABLES,
  ...LINK_VARIABLES,
  'QUEEN_ENCRYPTION_MISSING_KEY',
  'QUEEN_ENCRYPTION_FORBID_OFF',
  'QUEEN_RAFT_ADMIT_MAX_MB',
  'QUEEN_RAFT_ADMIT_HOLD_MS',
  'RETENTION_INTERVAL',
  'PARTITION_CLEANUP_DAYS',
  'QUEEN_RAFT_PURGE_HOLD_S',
  'QUEEN_RAFT_PURGE_HOLD_BYTES',
  'QUEEN_RAFT_DURABLE_EVERY_BYTES',
  'QUEEN_RAFT_DISK_HIGH_PCT',
  'QUEEN_RAFT_DISK_LOW_PCT',
  'QUEEN_RAFT_ELECTION_MS',
  'QUEEN_RAFT_HEARTBEAT_MS',
  'QUEEN_EPHEMERAL_MAX_BYTES',
  'QUEEN_EPHEMERAL_QUEUE_MAX_BYTES',
  'QUEEN_EPHEMERAL_QUEUE_MAX_LENGTH',
  'QUEEN_EPHEMERAL_LEASE_S',
  'QUEEN_EPHEMERAL_RETRY_LIMIT',
  'QUEEN_EPHEMERAL_IMPLICIT_IDLE_S',
  'QUEEN_EPHEMERAL_RATE',
  'QUEEN_EPHEMERAL_BURST',
  'QUEEN_EPHEMERAL_MEMBER_TTL_MS',
  'QUEEN_TENANCY_HEADER',
  'QUEEN_KV_TRUSTED_PROXY',
  'QUEEN_ERASE_WITHIN_S',
  'QUEEN_STOP_ON_INTERNAL_ERROR',
  'QUEEN_STRICT',
  'QUEEN_METRICS_MAX_SERIES',
  'QUEEN_METRICS_TOKEN',
  'LOG_LEVEL',
  'QUEEN_LOG_JSON',
]);

/** If one of these is misspelt, the node starts with less protection or on other data, and nothing else stops it. */
const PROTECTIVE: readonly string[] = [
  'JWT_ENABLED',
  'JWT_ISSUER',
  'JWT_AUDIENCE',
  'JWT_TENANT_CLAIM',
  ...TLS_VARIABLES,
  'QUEEN_ENCRYPTION_FORBID_OFF',
  'QUEEN_ERASE_WITHIN_S',
  'QUEEN_RAFT_DIR',
  'QUEEN_RAFT_MAX_CLUSTER_VERSION',
];

const PRODUCT_NAME = /^(QUEEN_|JWT_|POP_WAIT_|RETENTION_|PARTITION_CLEANUP_)/;
/** Those of clients, which often share a shell with a broker. `QUEEN_TOKEN` is reported: it protects nothing. */
const CLIENT_NAME = /^QUEEN_(URL|SERVER|CA|CONTEXT|CONFIG|CLIENT_LOG|SDK_POP_AUTOPILOT)$/;
/** What Kubernetes puts into every container for a service that is called `queen`. */
const SERVICE_LINK = /^QUEEN_(SERVICE_(HOST|PORT)[_=]|PORT_|PORT=tcp:)/;

/** Throws ConfigError if the environment asks for a protection or a role that is not there. */
export function refuseUnsupported(environment: Environment): void {
  if (readText(environment, 'QUEEN_RAFT_FORCE_RECOVER') !== undefined) {
    throw new ConfigError(
      'QUEEN_RAFT_FORCE_RECOVER is set, but a node does not recover at its start: unset it, and run `queen-ts recover --dir <data directory>` while the node is stopped',
    );
  }
  for (const [name, feature] of REFUSED_WHEN_SET) {
    if (readText(environment, name) !== undefined) throw notInThisBuild(name, feature);
  }
  for (const [name, feature] of REFUSED_WHEN_ON) {
    if (readBoolean(environment, name, false)) throw notInThisBuild(name, feature);
  }
  const isSet = (name: string): boolean => readText(environment, name) !== undefined;
  for (const name of settingsWithoutEffect(environment)) {
    const meant = PROTECTIVE.find((known) => !isSet(known) && isMisspelling(name, known));
    if (meant === undefined) continue;
    throw new ConfigError(`${name} is no setting: rename it to ${meant}, or unset it`);
  }
}

/** Returns the names, sorted, that look like settings of this product and have no effect. */
export function settingsWithoutEffect(environment: Environment): readonly string[] {
  const inUse = [...jwtVariablesInUse(environment), ...kafkaVariablesInUse(environment)];
  const names = variableNames(environment).filter(
    (name) =>
      PRODUCT_NAME.test(name) &&
      !CLIENT_NAME.test(name) &&
      !SERVICE_LINK.test(`${name}=${environment[name]}`) &&
      !SUPPORTED.has(name) &&
      !inUse.includes(name) &&
      !REFUSED_WHEN_ON.has(name) &&
      readText(environment, name) !== undefined,
  );
  return names.sort();
}

function notInThisBuild(name: string, feature: string): ConfigError {
  return new ConfigError(`${name} is set, but this build does not have ${feature} yet: unset it`);
}
