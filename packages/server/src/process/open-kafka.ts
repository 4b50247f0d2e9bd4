// Connects the Kafka port to a node: its logins, tenants, encryption, budget and metrics are those of the HTTP edge.
// This module and the Kafka package are loaded only when the port is on.

import { guardedScheduler } from '@queen-ts/cluster';
import type { CredentialSource, Scheduler } from '@queen-ts/cluster';
import { KafkaListener } from '@queen-ts/kafka';
import type { Host, KafkaSettings, Session } from '@queen-ts/kafka';
import type { Registry } from 'prom-client';
import type { Config } from '../config/config.ts';
import { fitted } from '../config/memory-fit.ts';
import type { Edge } from '../edge.ts';
import { ByteBudget } from '../http/budgets/byte-budget.ts';
import { paced } from '../system/paced.ts';
import { counter, gauge, labelledCounter } from '../monitoring/families.ts';
import { isUnavailable } from '../monitoring/monitor.ts';
import { isListenError, StartRefusal } from '../system/refusal.ts';
import { noteAccepted } from '../system/system.ts';
import { AccessError } from '../security/auth/access-error.ts';
import type { Identity } from '../security/auth/claims.ts';
import { ANONYMOUS, callerOf } from '../http/request/principal.ts';
import { SATISFIED_BY } from '../security/auth/roles.ts';
import { ScopedBroker } from '../api/tenancy/scoped-broker.ts';
import { accessOf } from '../api/tenancy/scoped-handler.ts';
import { KafkaThreads } from '../threads/kafka-threads.ts';

/** The dead buffers that may gather on each Kafka thread. */
const THREAD_GARBAGE_BYTES = 48 * 1024 * 1024;

/** How long a handler waits for room in the budget. */
const HOLD_MS = 10_000;

/** Without authentication, every client may do everything. */
const EVERYONE: Identity = { principal: ANONYMOUS, roles: ['admin'], expiresAtSeconds: Infinity };

/** What the port needs besides the edge. */
export interface KafkaParts {
  readonly settings: KafkaSettings;
  readonly scheduler: Scheduler;
  readonly certificate: CredentialSource | undefined;
  readonly registry: Registry;
  readonly config: Config;
  /** The node's HTTP workers. It gets as many Kafka threads. */
  readonly workerCount: number;
}

/** Binds the port, which does not serve yet. Rejects with StartRefusal if the address cannot be used. */
export async function openKafka(edge: Edge, parts: KafkaParts): Promise<KafkaListener> {
  const host = { ...hostOf(edge, parts), threads: startThreads(edge, parts) };
  const listener = new KafkaListener(host);
  await listener.listen().catch(async (error: unknown) => {
    await host.threads?.close();
    if (!isListenError(error)) throw error;
    const { host: name, port } = parts.settings.listen;
    throw new StartRefusal(
      `cannot listen on ${name}:${port} for Kafka clients (${error.code}): set QUEEN_KAFKA_ADDR`,
    );
  });
  edge.monitor.kafkaAddress = () => listener.members?.get(edge.admin.view().nodeId) ?? null;
  addMetrics(parts.registry, listener, host);
  return listener;
}

function startThreads({ log }: Edge, { config, workerCount }: KafkaParts): Host['threads'] {
  if (workerCount === 0) return undefined;
  const { encryptionKey, encryptionReadKeys = [] } = config;
  const encryption = { encryptionKey, encryptionReadKeys };
  const growthBytes = fitted(config, THREAD_GARBAGE_BYTES);
  return new KafkaThreads(workerCount, { encryption, growthBytes }, log);
}

function hostOf(edge: Edge, { settings, scheduler, certificate }: KafkaParts): Host {
  const { broker, clock, rng, ids, log } = edge;
  const refusal = 'QUEEN_KAFKA_INFLIGHT_BYTES is used up on this node; try again later';
  const onError = (error: unknown): void =>
    edge.onInternalError({ site: 'request', work: 'Kafka port', error });
  return {
    settings,
    scheduler: guardedScheduler(scheduler, onError),
    certificate,
    broker,
    clock,
    rng,
    ids,
    log,
    anonymous: edge.config.jwt === undefined ? sessionOf(edge, EVERYONE) : undefined,
    budget: new ByteBudget({ bytesMax: settings.inflightBytesMax, holdMs: HOLD_MS, refusal }),
    pushBudget: edge.pushBudget,
    logIn: (token) => logIn(edge, token),
    view: () => edge.admin.view(),
    addressOf: (nodeId) =>
      edge.monitor.ask(nodeId, 'kafka', {}).catch((error: unknown) => {
        if (isUnavailable(error)) return null;
        throw error;
      }),
    paced: (steps) => paced(clock, steps),
    onAccept: noteAccepted,
    onError,
  };
}

async function logIn(edge: Edge, token: string): Promise<Session> {
  const { accessControl } = edge;
  try {
    const identity = await accessControl.authenticator!.identify(`Bearer ${token}`);
    if (identity.principal.session !== undefined) throw new AccessError('closed');
    return sessionOf(edge, identity);
  } catch (error) {
    if (error instanceof AccessError) accessControl.countRefusals(error.reason, 1);
    throw error;
  }
}

function sessionOf(edge: Edge, { principal, roles, expiresAtSeconds }: Identity): Session {
  const access = accessOf(principal);
  const broker = access === undefined ? edge.broker : new ScopedBroker(edge.broker, access);
  return {
    broker,
    access,
    caller: callerOf(principal),
    subject: principal.subject,
    encryption: edge.encryption.scopedTo(broker, principal.tenant),
    expiresAtUs: (expiresAtSeconds + (edge.config.jwt?.clockSkewSeconds ?? 0)) * 1e6,
    hasRole: (level) => roles.some((role) => SATISFIED_BY[level].includes(role)),
  };
}

function addMetrics(registry: Registry, listener: KafkaListener, { budget }: Host): void {
  const { counters } = listener;
  gauge(registry, 'queen_kafka_connections', 'Open connections of Kafka clients.', () => {
    return listener.connectionCount;
  });
  gauge(
    registry,
    'queen_kafka_inflight_bytes',
    'Memory held by Kafka requests and responses.',
    () => {
      return budget.usedBytes;
    },
  );
  gauge(
    registry,
    'queen_kafka_address_conflicts',
    "Other members that advertise this node's Kafka address.",
    () => {
      return listener.members?.conflicts ?? 0;
    },
  );
  counter(registry, 'queen_kafka_received_bytes_total', 'Bytes from Kafka clients.', () => {
    return counters.receivedBytes;
  });
  counter(registry, 'queen_kafka_sent_bytes_total', 'Bytes to Kafka clients.', () => {
    return counters.sentBytes;
  });
  counter(registry, 'queen_kafka_fetched_records_total', 'Records in Fetch responses.', () => {
    return counters.fetchedRecords;
  });
  counter(registry, 'queen_kafka_produced_records_total', 'Kafka records that were stored.', () => {
    return counters.producedRecords;
  });
  labelledCounter(registry, 'queen_kafka_produced_batches_total', {
    help: "Kafka record batches, by result: stored, duplicate, or the name of Kafka's error.",
    label: 'result',
    values: () => counters.batches,
  });
  labelledCounter(registry, 'queen_kafka_requests_total', {
    help: 'Kafka requests, by API.',
    label: 'api',
    values: () => counters.requests,
  });
  labelledCounter(registry, 'queen_kafka_requests_refused_total', {
    help: 'Kafka requests that failed as a whole, by API.',
    label: 'api',
    values: () => counters.refusals,
  });
  labelledCounter(registry, 'queen_kafka_connections_closed_total', {
    help: 'Kafka connections that this node closed, by reason.',
    label: 'reason',
    values: () => counters.closes,
  });
}
