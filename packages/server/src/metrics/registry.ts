// Prometheus families. Values are read from the counters and the broker when somebody scrapes; the
// hot routes never touch prom-client.

import type { CheckpointStatus } from '@queen-ts/cluster';
import { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { addAccess } from './access.ts';
import { addEphemeral } from './ephemeral.ts';
import { counter, gauge, labelledCounter, labelledGauge } from '../monitoring/families.ts';
import { addFlowControl } from './flow-control.ts';
import { addJobs } from './jobs.ts';
import { addKafkaGroups } from './kafka-groups.ts';
import { addKafkaTransactions } from './kafka-transactions.ts';
import { addKv } from './kv.ts';
import { addLatencies } from './latencies.ts';
import { addLogUpkeep } from './log-upkeep.ts';
import { addNumbers } from './numbers.ts';
import { addPopMode } from './pop-mode.ts';
import { addQueues } from './queues.ts';
import { addQuotas } from './quotas.ts';
import { addStateGauges } from './state-gauges.ts';
import { addRoutes } from './routes.ts';
import { addSchedules } from './schedules.ts';
import { addTimers } from './timers.ts';

/** The worker threads of a node, and their push budgets together. */
export interface WorkerGauges {
  readonly listeningCount: number;
  readonly restartCount: number;
  readonly usedBytes: number;
  readonly waiterCount: number;
}

const NO_WORKERS = { listeningCount: 0, restartCount: 0, usedBytes: 0, waiterCount: 0 };

/** Builds a registry of its own for `edge`: two nodes in one process do not mix. */
export function createRegistry(edge: Edge, workers: WorkerGauges = NO_WORKERS): Registry {
  const registry = new Registry();
  addProcess(registry, edge);
  addRequests(registry, edge);
  addAccess(registry, edge.accessControl);
  gauge(
    registry,
    'queen_watchers',
    'Clients that watch a partition on this node.',
    () => edge.watched.watcherCount,
  );
  addAdmission(registry, edge, workers);
  addWorkers(registry, workers);
  addLog(registry, edge);
  addCheckpoints(registry, edge);
  addLogUpkeep(registry, edge.broker);
  addState(registry, edge);
  addQueues(registry, edge);
  addLatencies(registry, edge.monitor.telemetry);
  addPopMode(registry, edge, edge.monitor.seriesMax);
  addFlowControl(registry, edge);
  addQuotas(registry, edge);
  addKv(registry, edge);
  addNumbers(registry, edge);
  addTimers(registry, edge);
  addJobs(registry, edge);
  addSchedules(registry, edge);
  addRoutes(registry, edge);
  addKafkaGroups(registry, edge);
  addKafkaTransactions(registry, edge);
  addStateGauges(registry, edge);
  addEphemeral(registry, edge.allEphemeral);
  return registry;
}

function addProcess(registry: Registry, edge: Edge): void {
  gauge(registry, 'queen_uptime_seconds', 'Seconds since the start of the process.', () =>
    Math.floor((edge.clock.monotonicUs() - edge.startedUs) / 1e6),
  );
  gauge(
    registry,
    'queen_cluster_clock_offset_seconds',
    "The cluster's clock minus this node's wall clock.",
    () => edge.broker.status().clockOffsetUs / 1e6,
  );
  gauge(registry, 'queen_process_resident_memory_bytes', 'Resident memory.', () =>
    process.memoryUsage.rss(),
  );
}

function addRequests(registry: Registry, { counters }: Edge): void {
  const name = (part: string): string => `queen_process_${part}_total`;
  counter(registry, name('push_requests'), 'Push requests.', () => counters.pushRequests);
  counter(registry, name('push_messages'), 'Items of pushes.', () => counters.pushMessages);
  counter(registry, name('pop_requests'), 'Pop requests.', () => counters.popRequests);
  counter(registry, name('pop_messages'), 'Messages delivered.', () => counters.popMessages);
  counter(registry, name('ack_requests'), 'Ack requests.', () => counters.ackRequests);
  counter(registry, name('ack_messages'), 'Items of acks.', () => counters.ackMessages);
  counter(
    registry,
    'queen_push_conflicts_total',
    'Pushes and transactions in which an expectedOffset was not met.',
    () => counters.pushConflicts,
  );
  counter(registry, 'queen_pop_empty_total', 'Pops that delivered nothing.', () => {
    return counters.popEmpty;
  });
  counter(
    registry,
    'queen_pop_undelivered_total',
    'Pops whose messages were released because the client had disconnected.',
    () => counters.popUndelivered,
  );
  labelledCounter(registry, 'queen_http_refused_total', {
    help: 'Refused requests by error code.',
    label: 'code',
    values: () => counters.errors,
  });
  labelledCounter(registry, 'queen_http_input_warnings_total', {
    help: 'Warnings about the input of requests, by kind.',
    label: 'kind',
    values: () => counters.warnings,
  });
}

function addWorkers(registry: Registry, workers: WorkerGauges): void {
  gauge(registry, 'queen_http_workers', 'Worker threads that accept connections.', () => {
    return workers.listeningCount;
  });
  counter(registry, 'queen_http_worker_restarts_total', 'Dead worker threads replaced.', () => {
    return workers.restartCount;
  });
}

function addAdmission(registry: Registry, edge: Edge, workers: WorkerGauges): void {
  const { pushBudget } = edge;
  labelledCounter(registry, 'queen_raft_admit_total', {
    help: 'Pushes that the memory budget admitted, delayed or refused.',
    label: 'outcome',
    values: () => Object.entries(pushBudget.counts),
  });
  gauge(registry, 'queen_raft_admit_bytes', 'Bytes of admitted pushes.', () => {
    return pushBudget.usedBytes + workers.usedBytes;
  });
  gauge(registry, 'queen_raft_admit_waiting', 'Pushes waiting for admission.', () => {
    return pushBudget.waiterCount + workers.waiterCount;
  });
}

function addLog(registry: Registry, { broker }: Edge): void {
  labelledGauge(registry, 'queen_raft_index', {
    help: 'Log positions.',
    label: 'kind',
    values: () => {
      const { lastIndex, commitIndex, appliedIndex } = broker.status();
      return [
        ['log', lastIndex],
        ['committed', commitIndex],
        ['applied', appliedIndex],
      ];
    },
  });
  gauge(registry, 'queen_raft_term', 'Raft term.', () => broker.status().term);
  gauge(registry, 'queen_raft_is_leader', 'Whether this node leads.', () =>
    broker.status().role === 'leader' ? 1 : 0,
  );
  counter(registry, 'queen_raft_proposals_total', 'Entries proposed.', () => {
    return broker.status().entriesTotal;
  });
  counter(registry, 'queen_raft_entry_bytes_total', 'Bytes of proposed entries.', () => {
    return broker.status().entryBytesTotal;
  });
  counter(registry, 'queen_raft_log_syncs_total', 'Synced log writes.', () => {
    return broker.status().syncsTotal;
  });
  const appendHelp = 'Time with an append in flight, until the core thread heard of its end.';
  counter(registry, 'queen_raft_log_append_seconds_total', appendHelp, () => {
    return broker.status().appendUsTotal / 1e6;
  });
}

function addCheckpoints(registry: Registry, { broker }: Edge): void {
  const name = (part: string): string => `queen_checkpoint_${part}`;
  const status = (): CheckpointStatus => broker.status().checkpoints;
  labelledCounter(registry, 'queen_checkpoints_total', {
    help: 'Checkpoints finished, dropped and failed.',
    label: 'outcome',
    values: () => {
      const { finishedTotal, droppedTotal, failedTotal } = status();
      return [
        ['finished', finishedTotal],
        ['dropped', droppedTotal],
        ['failed', failedTotal],
      ];
    },
  });
  gauge(registry, name('bytes'), 'Size of the newest checkpoint.', () => status().sizeBytes);
  gauge(registry, name('duration_seconds'), 'Duration of the last checkpoint.', () => {
    return status().durationUs / 1e6;
  });
  gauge(
    registry,
    name('age_seconds'),
    'Time since the last checkpoint; NaN before the first.',
    () => {
      return (status().ageUs ?? Number.NaN) / 1e6;
    },
  );
  gauge(registry, name('uncovered_log_bytes'), 'Log bytes that a restart would replay.', () => {
    return status().uncoveredBytes;
  });
}

function addState(registry: Registry, { broker }: Edge): void {
  gauge(registry, 'queen_parked_long_polls', 'Pops that wait for messages.', () => {
    return broker.status().parkedPops;
  });
  gauge(registry, 'queen_waiting_fetches', 'Fetches that wait for messages.', () => {
    return broker.status().waitingReads;
  });
  gauge(registry, 'queen_raft_queued_commands', 'Commands waiting for the next entry.', () => {
    return broker.status().queuedCommands;
  });
  gauge(
    registry,
    'queen_raft_queued_bytes',
    'Bytes of commands waiting for the next entry.',
    () => {
      return broker.status().queuedBytes;
    },
  );
  gauge(registry, 'queen_queues', 'Queues.', () => broker.status().queues);
  gauge(registry, 'queen_partitions', 'Partitions.', () => broker.status().partitions);
  gauge(registry, 'queen_cursors', 'Cursors.', () => broker.status().cursors);
  gauge(registry, 'queen_dlq_depth', 'Dead letters.', () => broker.status().deadLetters);
  counter(
    registry,
    'queen_dlq_expired_total',
    'Dead letters removed by dlqRetentionSeconds.',
    () => broker.status().expiredDeadLetters,
  );
  gauge(registry, 'queen_pop_entries', 'Messages in flight in pop mode.', () => {
    return broker.status().handouts;
  });
  gauge(registry, 'queen_dedup_ids', 'Transaction ids remembered for dedup.', () => {
    return broker.status().rememberedIds;
  });
  gauge(
    registry,
    'queen_dedup_spilled_ids',
    'Remembered transaction ids that are spilled to disk.',
    () => {
      return broker.status().spilledIds;
    },
  );
}
