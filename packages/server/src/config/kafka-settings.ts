// Settings of the Kafka port (docs/reference/configuration.md).

import { parseAddress } from '@queen-ts/cluster';
import type { HostPort } from '@queen-ts/cluster';
import type { KafkaSettings } from '@queen-ts/kafka';
import { KAFKA_TRANSACTION_LIMITS, TOPIC_LIMITS } from '@queen-ts/protocol';
import { badValue, ConfigError } from './config-error.ts';
import { readBoolean, readChoice, readInteger, readText } from './environment.ts';
import type { Environment } from './environment.ts';
import { fitted } from './memory-fit.ts';

const MEBIBYTE = 1024 * 1024;
const INT32_MAX = 2 ** 31 - 1;
const PORT_DEFAULT = 9092;
const WILDCARD = /^(0\.0\.0\.0|[0:]+)$/;

/** The variable, the least value, the greatest and the default of each number. */
const NUMBERS = {
  defaultPartitions: ['QUEEN_KAFKA_DEFAULT_PARTITIONS', 1, TOPIC_LIMITS.partitionsMax, 16],
  groupJoinDelayMs: ['QUEEN_KAFKA_GROUP_JOIN_DELAY_MS', 0, 300_000, 3000],
  groupMembersMax: ['QUEEN_KAFKA_GROUP_MAX_MEMBERS', 1, 10_000, 1000],
  groupHeartbeatIntervalMs: ['QUEEN_KAFKA_GROUP_HEARTBEAT_INTERVAL_MS', 100, 60_000, 5000],
  groupSessionTimeoutMs: ['QUEEN_KAFKA_GROUP_SESSION_TIMEOUT_MS', 6000, 1_800_000, 45_000],
  connectionsMax: ['QUEEN_KAFKA_MAX_CONNECTIONS', 1, 1_000_000, 10_000],
  requestBytesMax: ['QUEEN_KAFKA_MAX_REQUEST_BYTES', 1024, 256 * MEBIBYTE, 100 * MEBIBYTE],
  inflightBytesMax: ['QUEEN_KAFKA_INFLIGHT_BYTES', MEBIBYTE, 64 * 1024 * MEBIBYTE, 256 * MEBIBYTE],
  fetchBytesMax: ['QUEEN_KAFKA_FETCH_MAX_BYTES', 1024, 256 * MEBIBYTE, 50 * MEBIBYTE],
  frameReadTimeoutMs: ['QUEEN_KAFKA_FRAME_READ_TIMEOUT_MS', 100, INT32_MAX, 30_000],
  idleTimeoutMs: ['QUEEN_KAFKA_IDLE_TIMEOUT_MS', 100, INT32_MAX, 600_000],
  metadataPartitionsMax: ['QUEEN_KAFKA_METADATA_MAX_PARTITIONS', 1, 1_000_000, 100_000],
  transactionTimeoutMsMax: [
    'QUEEN_KAFKA_TRANSACTION_MAX_TIMEOUT_MS',
    1,
    INT32_MAX,
    KAFKA_TRANSACTION_LIMITS.timeoutMsMax,
  ],
} as const;

/** A memory limit lowers the size of a stored batch as it lowers that of an HTTP body. */
const STORED_BYTES = { FULL: 64 * MEBIBYTE, LEAST: 16 * MEBIBYTE } as const;

const VARIABLES = [
  'QUEEN_KAFKA_ADDR',
  'QUEEN_KAFKA_ADVERTISED_ADDR',
  'QUEEN_KAFKA_AUTO_CREATE',
  'QUEEN_KAFKA_SASL',
  ...Object.values(NUMBERS).map(([name]) => name),
];

const SASL_MODES: ReadonlyMap<string, boolean> = new Map([
  ['off', false],
  ['plain', true],
  ['required', true],
]);

/** What the port takes from the node's other settings. */
interface NodeSettings extends Pick<KafkaSettings, 'pushTimeoutMs' | 'statementTimeoutMs'> {
  readonly bindAddress: string;
  readonly memoryShare: number;
  readonly jwt?: object | undefined;
}

/** The variables of the port that have an effect in `environment`. */
export function kafkaVariablesInUse(environment: Environment): readonly string[] {
  return ['QUEEN_KAFKA_EMBEDDED', ...(isOn(environment) ? VARIABLES : [])];
}

/** Reads the settings; undefined while the port is off. Throws ConfigError. */
export function readKafka(environment: Environment, node: NodeSettings): KafkaSettings | undefined {
  if (!isOn(environment)) return undefined;
  refuseConflicts(environment, node);
  const numbers = Object.entries(NUMBERS).map(([field, [name, min, max, full]]) => {
    const fallback = name.endsWith('_BYTES') ? fitted(node, full) : full;
    return [field, readInteger(environment, name, { min, max, fallback })];
  });
  const values = Object.fromEntries(numbers) as Record<keyof typeof NUMBERS, number>;
  if (values.groupHeartbeatIntervalMs >= values.groupSessionTimeoutMs) {
    throw new ConfigError(
      'sessions would end between heartbeats: set QUEEN_KAFKA_GROUP_HEARTBEAT_INTERVAL_MS below QUEEN_KAFKA_GROUP_SESSION_TIMEOUT_MS',
    );
  }
  const listen = readAddress(environment, 'QUEEN_KAFKA_ADDR', node.bindAddress) ?? {
    host: node.bindAddress,
    port: PORT_DEFAULT,
  };
  return {
    ...values,
    listen,
    advertised: readAdvertised(environment, listen),
    storedBytesMax: Math.max(STORED_BYTES.LEAST, fitted(node, STORED_BYTES.FULL)),
    autoCreate: readBoolean(environment, 'QUEEN_KAFKA_AUTO_CREATE', true),
    pushTimeoutMs: node.pushTimeoutMs,
    statementTimeoutMs: node.statementTimeoutMs,
  };
}

function isOn(environment: Environment): boolean {
  return readBoolean(environment, 'QUEEN_KAFKA_EMBEDDED', false);
}

/** A port that is less protected than its settings say must not open. */
function refuseConflicts(environment: Environment, { jwt }: NodeSettings): void {
  const hasJwt = jwt !== undefined;
  if (readChoice(environment, 'QUEEN_KAFKA_SASL', SASL_MODES, hasJwt) !== hasJwt) {
    throw new ConfigError(
      hasJwt
        ? 'QUEEN_KAFKA_SASL is off, but with JWT_ENABLED every Kafka client must log in: unset it'
        : 'QUEEN_KAFKA_SASL needs tokens to check: set JWT_ENABLED=true, or unset it',
    );
  }
  for (const name of ['QUEEN_KAFKA_TLS_CERT', 'QUEEN_KAFKA_TLS_KEY']) {
    if (readText(environment, name) === undefined) continue;
    throw new ConfigError(
      `${name} is set, but the Kafka port uses the certificate of the HTTP port: unset it, and set QUEEN_TLS_CERT and QUEEN_TLS_KEY`,
    );
  }
}

function readAdvertised(environment: Environment, listen: HostPort): HostPort {
  const name = 'QUEEN_KAFKA_ADVERTISED_ADDR';
  const advertised = readAddress(environment, name, '0.0.0.0') ?? listen;
  if (!WILDCARD.test(advertised.host)) return advertised;
  throw new ConfigError(
    `Kafka clients cannot connect to ${advertised.host}: set ${name} to the host:port at which they reach this node, such as localhost:${listen.port}`,
  );
}

/** Reads `host:port` or `:port`. The port may be 0. */
function readAddress(environment: Environment, name: string, host: string): HostPort | undefined {
  const text = readText(environment, name);
  if (text === undefined) return undefined;
  const hasHost = !text.startsWith(':');
  const parsed = parseAddress(`${hasHost ? '' : 'host'}${text.replace(/:0$/, ':1')}`);
  if (parsed === undefined) throw badValue(name, text, 'host:port, without a scheme');
  return { host: hasHost ? parsed.host : host, port: text.endsWith(':0') ? 0 : parsed.port };
}
