// Inspection and repair. Each method calls one route and resolves with the broker's body as it is.

import { invalidArgument, QueenError } from '../errors.ts';
import type { TimerListOptions } from '../features/timers.ts';
import type { HttpClient } from '../http/http-client.ts';
import { api, named, queryString } from '../http/paths.ts';
import type { Query } from '../http/paths.ts';
import type { CallArguments, ResponseOf, Route } from '../http/routes.ts';
import { refuseExtra, refusePartOfGroup } from '../input/narrowing.ts';
import type { QueueSelection, QueueStats, TimeRange } from './monitoring-types.ts';
import type { PartitionPage, PartitionQuery } from './partition-status.ts';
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
  History,
  KafkaGroupDetail,
  KafkaGroupList,
  QueueLag,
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

/** A response body. The broker's OpenAPI document describes its fields. */
export type AdminBody = Record<string, unknown>;

/** How much a group has left to do in a queue. */
export type QueueDepth = AdminBody & { pending: number; processing: number; ready: number };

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
   * Calls any route of the API that speaks JSON, with the types of its contract.
   *
   * @example
   * const pool = await queen.admin.call('GET /api/v1/pools/:pool', { params: { pool: 'llm' } });
   */
  call<R extends Route>(route: R, ...input: CallArguments<R>): Promise<ResponseOf<R>> {
    return this.#http.call(route, ...input);
  }

  async getOverview(params?: Query): Promise<AdminBody> {
    return this.#http.get(api`/resources/overview` + queryString(params));
  }

  /** How full the memory budget of the state is, and who holds it. */
  async getStateBudget(): Promise<StateBudget> {
    return this.#http.get(api`/resources/state-budget`);
  }

  async getNamespaces(): Promise<AdminBody> {
    return this.#http.get(api`/resources/namespaces`);
  }

  async getTasks(): Promise<AdminBody> {
    return this.#http.get(api`/resources/tasks`);
  }

  async listQueues(params?: Query): Promise<AdminBody> {
    return this.#http.get(api`/resources/queues` + queryString(params));
  }

  async getPartitions(params?: Query): Promise<AdminBody> {
    return this.#http.get(api`/resources/partitions` + queryString(params));
  }

  async getQueue(queue: string, params?: Query): Promise<AdminBody> {
    return this.#http.get(api`/resources/queues/${queue}` + queryString(params));
  }

  async getQueueDepth(queue: string, group?: string | null, params?: Query): Promise<QueueDepth> {
    return this.#http.get(
      api`/resources/queues/${queue}/depth` + queryString({ ...params, group }),
    );
  }

  /** A page of a queue's partitions, or the one with a `name`. */
  async listPartitions(queue: string, params?: PartitionQuery): Promise<PartitionPage> {
    return this.#http.get(api`/resources/queues/${queue}/partitions` + queryString(params));
  }

  /** Where a group stands in a page of partitions. A null group means queue mode. */
  async listGroupPartitions(
    queue: string,
    group: string | null,
    params?: PartitionQuery & { readonly sort?: 'lag' | undefined },
  ): Promise<GroupPartitionPage> {
    const path = api`/consumer-groups/${group ?? QUEUE_MODE}/queues/${queue}/partitions`;
    return this.#http.get(path + queryString(params));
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
    const name = group ?? QUEUE_MODE;
    return this.#http.get(
      named(
        api`/consumer-groups/${name}/queues/${queue}/partitions`,
        ['partition', partition],
        '/explain',
      ),
    );
  }

  /** A page of the unsettled messages of a group in pop mode. */
  async listInFlight(queue: string, group: string, params?: Query): Promise<AdminBody> {
    return this.#http.get(
      api`/consumer-groups/${group}/queues/${queue}/inflight` + queryString(params),
    );
  }

  async listMessages(params?: Query): Promise<AdminBody> {
    return this.#http.get(api`/messages` + queryString(params));
  }

  async getMessage(partitionId: string, transactionId: string): Promise<AdminBody> {
    return this.#http.get(api`/messages/${partitionId}/${transactionId}`);
  }

  /** Lists by name the queues that have pending timers. */
  async timerQueues(page: Omit<TimerListOptions, 'prefix'> = {}): Promise<TimerQueuePage> {
    return this.#http.get(api`/timers` + queryString({ ...page }));
  }

  async deleteMessage(
    partitionId: string,
    transactionId: string,
    ...extra: never[]
  ): Promise<AdminBody> {
    refuseExtra(
      'deleteMessage()',
      extra,
      'for the dead letters of one group, use deadLetters.purge(filter)',
    );
    return this.#http.write('DELETE', api`/messages/${partitionId}/${transactionId}`);
  }

  async retryMessage(
    partitionId: string,
    transactionId: string,
    ...extra: never[]
  ): Promise<AdminBody> {
    refuseExtra('retryMessage()', extra, 'to pass options, use deadLetters.replay(id, options)');
    return this.#http.write('POST', api`/messages/${partitionId}/${transactionId}/retry`);
  }

  /** The names of the retained trace events. Takes `limit` and `offset`, as the next two do. */
  async getTraceNames(params?: Query): Promise<TraceNamePage> {
    return this.#http.get(api`/traces/names` + queryString(params));
  }

  async getTracesByName(name: string, params?: Query): Promise<TracePage> {
    return this.#http.get(api`/traces/by-name/${name}` + queryString(params));
  }

  async getTracesForMessage(
    partitionId: string,
    transactionId: string,
    params?: Query,
  ): Promise<TracePage> {
    return this.#http.get(api`/traces/${partitionId}/${transactionId}` + queryString(params));
  }

  async getStatus(params?: Query & QueueSelection & TimeRange): Promise<StatusSummary> {
    return this.#http.get(api`/status` + queryString(params));
  }

  async getQueueStats(params?: Query): Promise<QueueStats> {
    return this.#http.get(api`/status/queues` + queryString(params));
  }

  async getQueueDetail(queue: string, params?: Query): Promise<QueueStatus> {
    return this.#http.get(api`/status/queues/${queue}` + queryString(params));
  }

  async getAnalytics(params?: Query & QueueSelection & TimeRange): Promise<StatusAnalytics> {
    return this.#http.get(api`/status/analytics` + queryString(params));
  }

  async listConsumerGroups(params?: Query): Promise<AdminBody[]> {
    return this.#http.get(api`/consumer-groups` + queryString(params));
  }

  async getConsumerGroup(group: string): Promise<AdminBody> {
    return this.#http.get(api`/consumer-groups/${group}`);
  }

  async getLaggingConsumers(minLagSeconds = 60): Promise<AdminBody[]> {
    return this.#http.get(api`/consumer-groups/lagging` + queryString({ minLagSeconds }));
  }

  async deleteConsumerGroupForQueue(
    group: string,
    queue: string,
    deleteMetadata = true,
    ...extra: never[]
  ): Promise<AdminBody> {
    refusePartOfGroup('deleteConsumerGroupForQueue()', [deleteMetadata, ...extra]);
    return this.#http.write(
      'DELETE',
      api`/consumer-groups/${group}/queues/${queue}` + queryString({ deleteMetadata }),
    );
  }

  /** The target is required, because the broker takes a seek without one as a seek to the end. */
  async seekConsumerGroup(
    group: string,
    queue: string,
    target: SeekTarget,
    ...extra: never[]
  ): Promise<AdminBody> {
    refuseExtra(
      'seekConsumerGroup()',
      extra,
      'a partition belongs in the target, as in { partition, toEnd: true }',
    );
    const { toEnd, timestamp } = { ...target } as { toEnd?: boolean; timestamp?: unknown };
    if (!toEnd && !timestamp)
      throw invalidArgument('a seek needs { toEnd: true } or { timestamp }');
    const { partition, ...position } = target;
    const path =
      partition === undefined
        ? api`/consumer-groups/${group}/queues/${queue}/seek`
        : named(
            api`/consumer-groups/${group}/queues/${queue}/partitions`,
            ['partition', partition],
            '/seek',
          );
    return this.#http.write('POST', path, position);
  }

  async refreshConsumerStats(): Promise<AdminBody> {
    return this.#http.send({ method: 'POST', path: api`/stats/refresh`, repeat: 'safe' });
  }

  async getSystemMetrics(params?: Query & TimeRange): Promise<SystemMetrics> {
    return this.#http.get(api`/analytics/system-metrics` + queryString(params));
  }

  async getWorkerMetrics(params?: Query & TimeRange): Promise<WorkerMetrics> {
    return this.#http.get(api`/analytics/worker-metrics` + queryString(params));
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
    const path = api`/system/raft/transfer`;
    return this.#http.send({ method: 'POST', path, body: JSON.stringify({ to }), repeat });
  }

  async getMaintenanceMode(): Promise<AdminBody & { maintenanceMode: boolean }> {
    return this.#http.get(api`/system/maintenance`);
  }

  /** Pauses or resumes pushes in the whole cluster. */
  async setMaintenanceMode(enabled: boolean): Promise<AdminBody & { maintenanceMode: boolean }> {
    return this.#http.write('POST', api`/system/maintenance`, { enabled });
  }

  async getPopMaintenanceMode(): Promise<AdminBody & { popMaintenanceMode: boolean }> {
    return this.#http.get(api`/system/maintenance/pop`);
  }

  /** Pauses or resumes pops in the whole cluster. */
  async setPopMaintenanceMode(
    enabled: boolean,
  ): Promise<AdminBody & { popMaintenanceMode: boolean }> {
    return this.#http.write('POST', api`/system/maintenance/pop`, { enabled });
  }

  /**
   * Sets the clock that stamps messages to the voters' wall clock, after it was ahead. Leases, timers and TTLs
   * keep their remaining time. `movedMs` is negative when it went back.
   */
  async resetClock(): Promise<{ before: string; after: string; movedMs: number }> {
    return this.#http.send({ method: 'POST', path: api`/system/clock/reset`, repeat: 'safe' });
  }

  async getStateSwitches(): Promise<StateSwitches> {
    return this.#http.get(api`/system/kv-timers`);
  }

  /** Switches KV or timers on or off in the whole cluster. A switch that is absent stays as it is. */
  async setStateSwitches(switches: {
    readonly [Name in 'kv' | 'timersSchedule' | 'timersFire']?: boolean | undefined;
  }): Promise<StateSwitches> {
    return this.#http.write('POST', api`/system/kv-timers`, switches);
  }

  /** What the broker reads from the token. Rejects with status 401 if it needs one and has no valid one. */
  async getCaller(): Promise<Caller> {
    return this.#http.get('/auth/me');
  }

  /** Whether the cluster version allows a feature, such as `presets`. Each call asks the broker. */
  async hasCapability(name: string): Promise<boolean> {
    const { capabilities } = await this.#http.get<{ capabilities: string[] }>(api`/capabilities`);
    return capabilities.includes(name);
  }

  /** The facts of every member. It works without a leader, and lists members that are down. */
  async getMembers(): Promise<ClusterMembers> {
    return this.#http.get(api`/status/members`);
  }

  /** Rates and lag up to now: in steps of 5 s for 15 minutes (the default), or of 1 minute for 6 hours. */
  async getHistory(
    params?: QueueSelection & { rangeSeconds?: number; stepSeconds?: number },
  ): Promise<History> {
    return this.#http.get(api`/analytics/history` + queryString(params));
  }

  /** The average rates of each queue over the last `rangeSeconds` (default 60, at most 900). */
  async getQueueRates(params?: QueueSelection & { rangeSeconds?: number }): Promise<QueueRates> {
    return this.#http.get(api`/analytics/queue-rates` + queryString(params));
  }

  /** Groups with their lag, their waiting consumers and their last pop. */
  async getConsumers(params?: {
    queue?: string | undefined;
    group?: string | undefined;
    search?: string | undefined;
    limit?: number;
    offset?: number;
  }): Promise<ConsumerList> {
    return this.#http.get(api`/analytics/consumers` + queryString(params));
  }

  /** The consumer groups of the Kafka port with their lag, by name. `limit` defaults to 100. */
  async listKafkaGroups(params?: {
    queue?: string | undefined;
    after?: string | null | undefined;
    limit?: number | undefined;
  }): Promise<KafkaGroupList> {
    return this.#http.get(api`/kafka/groups` + queryString(params));
  }

  /** A Kafka group's members and partitions. Rejects with `kafka_group_not_found`. */
  async getKafkaGroup(group: string): Promise<KafkaGroupDetail> {
    return this.#http.get(api`/kafka/groups/${group}`);
  }

  async getQueueOps(params?: QueueSelection & TimeRange): Promise<QueueOps> {
    return this.#http.get(api`/analytics/queue-ops` + queryString(params));
  }

  async getQueueLag(params?: QueueSelection & TimeRange): Promise<QueueLag[]> {
    return this.#http.get(api`/analytics/queue-lag` + queryString(params));
  }

  /** Groups the newest `limit` dead letters (default 200, at most 1000) by their error. */
  async getDlqSignatures(
    queue: string,
    { group, limit }: { group?: string | undefined; limit?: number } = {},
  ): Promise<DlqSignatures> {
    const query = queryString({ queue, consumerGroup: group, limit });
    return this.#http.get(api`/analytics/dlq-signatures` + query);
  }

  async getBuffers(): Promise<AdminBody & { pending: number }> {
    return this.#http.get(api`/status/buffers`);
  }

  async getSharedState(): Promise<
    AdminBody & Record<'appliedIndex' | 'durableIndex' | 'queues', number>
  > {
    return this.#http.get(api`/system/shared-state`);
  }

  async getNodeStatus(): Promise<
    AdminBody & { nodeId: number; hostname: string; version: string; uptimeSeconds: number }
  > {
    return this.#http.get('/status');
  }

  async health(): Promise<AdminBody> {
    return this.#http.get('/health');
  }

  async metrics(): Promise<AdminBody> {
    return this.#http.get('/metrics');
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
