// Inspection and repair. Each method calls one route and resolves with the broker's body as it is.

import { invalidArgument, QueenError } from '../errors.ts';
import type { TimerListOptions } from '../features/timers.ts';
import type { HttpClient } from '../http/http-client.ts';
import { api, queryString } from '../http/paths.ts';
import type { BodyOf, CallArguments, QueryOf, ResponseOf, Route } from '../http/routes.ts';
import { knownKeys } from '../input/arguments.ts';
import { refuseExtra, refusePartOfGroup } from '../input/narrowing.ts';
import { encodePayload } from '../produce/items.ts';
import type {
  GroupRow,
  PartitionPage,
  PartitionQuery,
  QueueList,
  QueueStats,
} from './monitoring-types.ts';
import { PoolOperations } from './pool-operations.ts';
import { QUEUE_MODE } from './queue-operations.ts';
import type {
  Caller,
  ClusterMembers,
  ConsumerList,
  DlqSignatures,
  Explanation,
  GroupPartition,
  GroupPartitionPage,
  ListedGroup,
  History,
  KafkaGroupDetail,
  KafkaGroupList,
  QueueLag,
  ListedQueues,
  QueueOps,
  QueueRates,
  QueueStatus,
  StateBudget,
  StateSwitches,
  StatusAnalytics,
  StatusSummary,
  SystemMetrics,
  TimerQueuePage,
  TraceNamePage,
  TracePage,
  WorkerMetrics,
} from './responses.ts';

/** How much a group has left to do in a queue. */
export type QueueDepth = ResponseOf<'GET /api/v1/resources/queues/:queue/depth'>;

type QueueQuery = QueryOf<'GET /api/v1/resources/queues'>;
type GroupQuery = QueryOf<'GET /api/v1/consumer-groups'>;

/** The broker does not recognize a repeat of these. */
const UNREPEATABLE = /^POST .*\/(ephemeral\/reset|raft\/transfer)$/;

/** Options of a backup. */
export interface BackupOptions {
  /** Upper limit for the rate of the stream; at least 65,536. Default: 64 MiB. */
  readonly bytesPerSecond?: number | undefined;
  /** The name under which the members keep the later log entries for `backupIncrement`. */
  readonly hold?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The broker writes a checkpoint before it responds. */
const BACKUP_WAIT_MS = 300_000;

/** Where a seek goes. With `partition`, the group moves only there. */
export type SeekTarget = ({ readonly toEnd: true } | { readonly timestamp: string | Date }) & {
  readonly partition?: string | undefined;
};

/**
 * The administrative routes. Parameters that are null or undefined are left out of the query.
 *
 * @example
 * const { pending } = await queen.admin.getQueueDepth('orders', 'billing');
 */
export class Admin extends PoolOperations {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    super(http);
    this.#http = http;
  }

  /**
   * Calls a route that speaks JSON, with the types of its contract. Pushes, pops, acks and transactions have their own methods.
   *
   * @example
   * const pool = await queen.admin.call('GET /api/v1/pools/:pool', { params: { pool: 'llm' } });
   */
  async call<R extends Route>(route: R, ...[input]: CallArguments<R>): Promise<ResponseOf<R>> {
    knownKeys('call()', input ?? {}, ['params', 'query', 'body']);
    const repeat = UNREPEATABLE.test(route) && { repeat: 'unsafe' };
    const call = [{ ...input, ...repeat, stringify: encodePayload }] as unknown as CallArguments<R>;
    return this.#http.call(route, ...call);
  }

  async getOverview(): Promise<ResponseOf<'GET /api/v1/resources/overview'>> {
    return this.#http.call('GET /api/v1/resources/overview');
  }

  /** How full the memory budget of the state is, and who holds it. */
  async getStateBudget(): Promise<StateBudget> {
    return this.#http.call('GET /api/v1/resources/state-budget');
  }

  async getNamespaces(): Promise<ResponseOf<'GET /api/v1/resources/namespaces'>> {
    return this.#http.call('GET /api/v1/resources/namespaces');
  }

  async getTasks(): Promise<ResponseOf<'GET /api/v1/resources/tasks'>> {
    return this.#http.call('GET /api/v1/resources/tasks');
  }

  listQueues(params: QueueQuery & { totals: true }): Promise<QueueList>;
  listQueues(params?: QueueQuery & { stats?: undefined }): Promise<ListedQueues>;
  listQueues(params: QueueQuery): Promise<ResponseOf<'GET /api/v1/resources/queues'>>;
  async listQueues(params?: QueueQuery): Promise<ResponseOf<'GET /api/v1/resources/queues'>> {
    return this.#http.call('GET /api/v1/resources/queues', { query: params });
  }

  async getPartitions(
    params?: QueryOf<'GET /api/v1/resources/partitions'>,
  ): Promise<ResponseOf<'GET /api/v1/resources/partitions'>> {
    return this.#http.call('GET /api/v1/resources/partitions', { query: params });
  }

  async getQueue(
    queue: string,
    params?: QueryOf<'GET /api/v1/resources/queues/:queue'>,
  ): Promise<ResponseOf<'GET /api/v1/resources/queues/:queue'>> {
    return this.#http.call('GET /api/v1/resources/queues/:queue', {
      params: { queue },
      query: params,
    });
  }

  async getQueueDepth(
    queue: string,
    group?: string | null,
    params?: QueryOf<'GET /api/v1/resources/queues/:queue/depth'>,
  ): Promise<QueueDepth> {
    return this.#http.call('GET /api/v1/resources/queues/:queue/depth', {
      params: { queue },
      query: { ...params, group },
    });
  }

  /** A page of a queue's partitions, or the one with a `name`. */
  async listPartitions(queue: string, params?: PartitionQuery): Promise<PartitionPage> {
    return this.#http.call('GET /api/v1/resources/queues/:queue/partitions', {
      params: { queue },
      query: params,
    });
  }

  /** Where a group stands in a page of partitions. A null group means queue mode. */
  async listGroupPartitions(
    queue: string,
    group: string | null,
    params?: PartitionQuery & { readonly sort?: 'lag' | undefined },
  ): Promise<GroupPartitionPage> {
    return this.#http.call('GET /api/v1/consumer-groups/:group/queues/:queue/partitions', {
      params: { group: group ?? QUEUE_MODE, queue },
      query: params,
    });
  }

  /** The partitions with the group's oldest pending messages, oldest first. */
  async getStuckPartitions(
    queue: string,
    group: string | null,
    limit?: number,
  ): Promise<GroupPartition[]> {
    return (await this.listGroupPartitions(queue, group, { sort: 'lag', limit })).partitions;
  }

  /** What a group is waiting for in a partition. A null group means queue mode. */
  async explain(queue: string, group: string | null, partition: string): Promise<Explanation> {
    return this.#http.call(
      'GET /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/explain',
      { params: { group: group ?? QUEUE_MODE, queue, partition } },
    );
  }

  /** A page of the unsettled messages of a group in pop mode. */
  async listInFlight(
    queue: string,
    group: string,
    params?: QueryOf<'GET /api/v1/consumer-groups/:group/queues/:queue/inflight'>,
  ): Promise<ResponseOf<'GET /api/v1/consumer-groups/:group/queues/:queue/inflight'>> {
    return this.#http.call('GET /api/v1/consumer-groups/:group/queues/:queue/inflight', {
      params: { group, queue },
      query: params,
    });
  }

  async listMessages(
    params?: QueryOf<'GET /api/v1/messages'>,
  ): Promise<ResponseOf<'GET /api/v1/messages'>> {
    return this.#http.call('GET /api/v1/messages', { query: params });
  }

  async getMessage(
    partitionId: string,
    transactionId: string,
  ): Promise<ResponseOf<'GET /api/v1/messages/:partitionId/:transactionId'>> {
    return this.#http.call('GET /api/v1/messages/:partitionId/:transactionId', {
      params: { partitionId, transactionId },
    });
  }

  /** Lists by name the queues that have pending timers. */
  async timerQueues(page: Omit<TimerListOptions, 'prefix'> = {}): Promise<TimerQueuePage> {
    return this.#http.call('GET /api/v1/timers', { query: page });
  }

  async deleteMessage(
    partitionId: string,
    transactionId: string,
    ...extra: never[]
  ): Promise<ResponseOf<'DELETE /api/v1/messages/:partitionId/:transactionId'>> {
    refuseExtra(
      'deleteMessage()',
      extra,
      'for the dead letters of one group, use deadLetters.purge(filter)',
    );
    return this.#http.call('DELETE /api/v1/messages/:partitionId/:transactionId', {
      params: { partitionId, transactionId },
    });
  }

  async retryMessage(
    partitionId: string,
    transactionId: string,
    ...extra: never[]
  ): Promise<ResponseOf<'POST /api/v1/messages/:partitionId/:transactionId/retry'>> {
    refuseExtra('retryMessage()', extra, 'to pass options, use deadLetters.replay(id, options)');
    return this.#http.call('POST /api/v1/messages/:partitionId/:transactionId/retry', {
      params: { partitionId, transactionId },
    });
  }

  /** The names of the retained trace events. Takes `limit` and `offset`, as the next two do. */
  async getTraceNames(params?: QueryOf<'GET /api/v1/traces/names'>): Promise<TraceNamePage> {
    return this.#http.call('GET /api/v1/traces/names', { query: params });
  }

  async getTracesByName(
    name: string,
    params?: QueryOf<'GET /api/v1/traces/by-name/:traceName'>,
  ): Promise<TracePage> {
    return this.#http.call('GET /api/v1/traces/by-name/:traceName', {
      params: { traceName: name },
      query: params,
    });
  }

  async getTracesForMessage(
    partitionId: string,
    transactionId: string,
    params?: QueryOf<'GET /api/v1/traces/:partitionId/:transactionId'>,
  ): Promise<TracePage> {
    return this.#http.call('GET /api/v1/traces/:partitionId/:transactionId', {
      params: { partitionId, transactionId },
      query: params,
    });
  }

  async getStatus(params?: QueryOf<'GET /api/v1/status'>): Promise<StatusSummary> {
    return this.#http.call('GET /api/v1/status', { query: params });
  }

  async getQueueStats(params?: QueryOf<'GET /api/v1/status/queues'>): Promise<QueueStats> {
    return this.#http.call('GET /api/v1/status/queues', { query: params }) as Promise<ListedQueues>;
  }

  async getQueueDetail(
    queue: string,
    params?: QueryOf<'GET /api/v1/status/queues/:queue'>,
  ): Promise<QueueStatus> {
    return this.#http.call('GET /api/v1/status/queues/:queue', {
      params: { queue },
      query: params,
    });
  }

  async getAnalytics(params?: QueryOf<'GET /api/v1/status/analytics'>): Promise<StatusAnalytics> {
    return this.#http.call('GET /api/v1/status/analytics', { query: params });
  }

  listConsumerGroups(params: GroupQuery & { totals: true }): Promise<GroupRow[]>;
  listConsumerGroups(params?: GroupQuery): Promise<ListedGroup[]>;
  async listConsumerGroups(params?: GroupQuery): Promise<ListedGroup[]> {
    return this.#http.call('GET /api/v1/consumer-groups', { query: params });
  }

  async getConsumerGroup(group: string): Promise<ResponseOf<'GET /api/v1/consumer-groups/:group'>> {
    return this.#http.call('GET /api/v1/consumer-groups/:group', { params: { group } });
  }

  async getLaggingConsumers(
    minLagSeconds = 60,
  ): Promise<ResponseOf<'GET /api/v1/consumer-groups/lagging'>> {
    return this.#http.call('GET /api/v1/consumer-groups/lagging', { query: { minLagSeconds } });
  }

  async deleteConsumerGroupForQueue(
    group: string,
    queue: string,
    deleteMetadata = true,
    ...extra: never[]
  ): Promise<ResponseOf<'DELETE /api/v1/consumer-groups/:group/queues/:queue'>> {
    refusePartOfGroup('deleteConsumerGroupForQueue()', [deleteMetadata, ...extra]);
    return this.#http.call('DELETE /api/v1/consumer-groups/:group/queues/:queue', {
      params: { group, queue },
      query: { deleteMetadata },
    });
  }

  /** The target is required, because the broker takes a seek without one as a seek to the end. */
  async seekConsumerGroup(
    group: string,
    queue: string,
    target: SeekTarget,
    ...extra: never[]
  ): Promise<ResponseOf<'POST /api/v1/consumer-groups/:group/queues/:queue/seek'>> {
    refuseExtra(
      'seekConsumerGroup()',
      extra,
      'a partition belongs in the target, as in { partition, toEnd: true }',
    );
    const { toEnd, timestamp } = { ...target } as { toEnd?: boolean; timestamp?: unknown };
    if (!toEnd && !timestamp)
      throw invalidArgument('a seek needs { toEnd: true } or { timestamp }');
    const { partition, ...position } = target;
    // JSON turns a Date into its ISO text.
    const body = position as BodyOf<'POST /api/v1/consumer-groups/:group/queues/:queue/seek'>;
    return partition === undefined
      ? this.#http.call('POST /api/v1/consumer-groups/:group/queues/:queue/seek', {
          params: { group, queue },
          body,
        })
      : this.#http.call(
          'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/seek',
          { params: { group, queue, partition }, body },
        );
  }

  async refreshConsumerStats(): Promise<ResponseOf<'POST /api/v1/stats/refresh'>> {
    return this.#http.call('POST /api/v1/stats/refresh', { repeat: 'safe' });
  }

  async getSystemMetrics(
    params?: QueryOf<'GET /api/v1/analytics/system-metrics'>,
  ): Promise<SystemMetrics> {
    return this.#http.call('GET /api/v1/analytics/system-metrics', { query: params });
  }

  async getWorkerMetrics(
    params?: QueryOf<'GET /api/v1/analytics/worker-metrics'>,
  ): Promise<WorkerMetrics> {
    return this.#http.call('GET /api/v1/analytics/worker-metrics', { query: params });
  }

  /**
   * Streams a backup of the whole cluster; the request starts with the iteration. Throws if the stream
   * is cut off, and what was read until then is no backup.
   *
   * @example
   * await pipeline(queen.admin.backup(), createWriteStream('queen.backup'));
   */
  backup({ bytesPerSecond, hold, signal }: BackupOptions = {}): AsyncIterable<Uint8Array> {
    const path = api`/system/backup` + queryString({ bytesPerSecond });
    return this.#http.download({ path, hold, signal, waitMs: BACKUP_WAIT_MS });
  }

  /** Streams the log entries after an index, which `queen-ts backup follow` stores behind a backup. */
  backupIncrement({
    after,
    storedUntil,
    hold,
    signal,
  }: { after: number; storedUntil?: number | undefined } & Pick<
    BackupOptions,
    'hold' | 'signal'
  >): AsyncIterable<Uint8Array> {
    return this.#http.download({
      path: api`/system/backup/increment` + queryString({ after, storedUntil }),
      hold,
      signal,
    });
  }

  /** Makes the voter `to` the leader; without `to`, the leader picks one. Resolves once it leads. */
  async transferLeadership(to?: number): Promise<{ leader: number }> {
    const repeat = to === undefined ? 'unsafe' : 'safe';
    return this.#http.call('POST /api/v1/system/raft/transfer', { body: { to }, repeat });
  }

  async getMaintenanceMode(): Promise<ResponseOf<'GET /api/v1/system/maintenance'>> {
    return this.#http.call('GET /api/v1/system/maintenance');
  }

  /** Pauses or resumes pushes in the whole cluster. */
  async setMaintenanceMode(
    enabled: boolean,
  ): Promise<ResponseOf<'POST /api/v1/system/maintenance'>> {
    return this.#http.call('POST /api/v1/system/maintenance', { body: { enabled } });
  }

  async getPopMaintenanceMode(): Promise<ResponseOf<'GET /api/v1/system/maintenance/pop'>> {
    return this.#http.call('GET /api/v1/system/maintenance/pop');
  }

  /** Pauses or resumes pops in the whole cluster. */
  async setPopMaintenanceMode(
    enabled: boolean,
  ): Promise<ResponseOf<'POST /api/v1/system/maintenance/pop'>> {
    return this.#http.call('POST /api/v1/system/maintenance/pop', { body: { enabled } });
  }

  /**
   * Sets the clock that stamps messages to the voters' wall clock, after it was ahead. Leases, timers and TTLs
   * keep their remaining time. `movedMs` is negative when it went back.
   */
  async resetClock(): Promise<ResponseOf<'POST /api/v1/system/clock/reset'>> {
    return this.#http.call('POST /api/v1/system/clock/reset', { repeat: 'safe' });
  }

  async getStateSwitches(): Promise<StateSwitches> {
    return this.#http.call('GET /api/v1/system/kv-timers');
  }

  /** Switches KV or timers on or off in the whole cluster. A switch that is absent stays as it is. */
  async setStateSwitches(
    switches: BodyOf<'POST /api/v1/system/kv-timers'>,
  ): Promise<StateSwitches> {
    return this.#http.call('POST /api/v1/system/kv-timers', { body: switches });
  }

  /** What the broker reads from the token. Rejects with status 401 if it needs one and has no valid one. */
  async getCaller(): Promise<Caller> {
    return this.#http.call('GET /auth/me');
  }

  /** Whether the cluster version allows a feature, such as `presets`. Each call asks the broker. */
  async hasCapability(name: string): Promise<boolean> {
    const { capabilities } = await this.#http.call('GET /api/v1/capabilities');
    return capabilities.includes(name);
  }

  /** The facts of every member. It works without a leader, and lists members that are down. */
  async getMembers(): Promise<ClusterMembers> {
    return this.#http.call('GET /api/v1/status/members');
  }

  /** Rates and lag up to now: in steps of 5 s for 15 minutes (the default), or of 1 minute for 6 hours. */
  async getHistory(params?: QueryOf<'GET /api/v1/analytics/history'>): Promise<History> {
    return this.#http.call('GET /api/v1/analytics/history', { query: params });
  }

  /** The average rates of each queue over the last `rangeSeconds` (default 60, at most 900). */
  async getQueueRates(params?: QueryOf<'GET /api/v1/analytics/queue-rates'>): Promise<QueueRates> {
    return this.#http.call('GET /api/v1/analytics/queue-rates', { query: params });
  }

  /** Groups with their lag, their waiting consumers and their last pop. */
  async getConsumers(params?: QueryOf<'GET /api/v1/analytics/consumers'>): Promise<ConsumerList> {
    return this.#http.call('GET /api/v1/analytics/consumers', { query: params });
  }

  /** The consumer groups of the Kafka port with their lag, by name. `limit` defaults to 100. */
  async listKafkaGroups(params?: QueryOf<'GET /api/v1/kafka/groups'>): Promise<KafkaGroupList> {
    return this.#http.call('GET /api/v1/kafka/groups', { query: params });
  }

  /** A Kafka group's members and partitions. Rejects with `kafka_group_not_found`. */
  async getKafkaGroup(group: string): Promise<KafkaGroupDetail> {
    return this.#http.call('GET /api/v1/kafka/groups/:group', { params: { group } });
  }

  async getQueueOps(params?: QueryOf<'GET /api/v1/analytics/queue-ops'>): Promise<QueueOps> {
    return this.#http.call('GET /api/v1/analytics/queue-ops', { query: params });
  }

  async getQueueLag(params?: QueryOf<'GET /api/v1/analytics/queue-lag'>): Promise<QueueLag[]> {
    return this.#http.call('GET /api/v1/analytics/queue-lag', { query: params });
  }

  /** Groups the newest `limit` dead letters (default 200, at most 1000) by their error. */
  async getDlqSignatures(
    queue: string,
    { group, limit }: { group?: string | undefined; limit?: number } = {},
  ): Promise<DlqSignatures> {
    const query = { queue, consumerGroup: group, limit };
    return this.#http.call('GET /api/v1/analytics/dlq-signatures', { query });
  }

  async getBuffers(): Promise<ResponseOf<'GET /api/v1/status/buffers'>> {
    return this.#http.call('GET /api/v1/status/buffers');
  }

  async getSharedState(): Promise<ResponseOf<'GET /api/v1/system/shared-state'>> {
    return this.#http.call('GET /api/v1/system/shared-state');
  }

  async getNodeStatus(): Promise<ResponseOf<'GET /status'>> {
    return this.#http.call('GET /status');
  }

  async health(): Promise<ResponseOf<'GET /health'>> {
    return this.#http.call('GET /health');
  }

  async metrics(): Promise<ResponseOf<'GET /metrics'>> {
    return this.#http.call('GET /metrics');
  }

  /** Always rejects, as in Queen MQ. See {@link purgeQueue}. */
  async clearQueue(_queue?: string, _partition?: string): Promise<never> {
    throw new QueenError('not_supported', 'clearQueue() removes nothing: use purgeQueue()');
  }

  /** Always rejects: the broker has no such operation. */
  async moveMessageToDLQ(_partitionId?: string, _transactionId?: string): Promise<never> {
    throw new QueenError(
      'not_supported',
      'ack the message with the status dlq, or use repair() for the head of a partition',
    );
  }
}
