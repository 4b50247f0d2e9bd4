// The part of `queen.admin` that acts on a running queue: limits, pauses, repair, purge and erasure. It needs a broker of
// version 0.2.0 or later.

import type { HttpClient } from '../http/http-client.ts';
import type { BodyOf, QueryOf, ResponseOf } from '../http/routes.ts';
import { refuseExtra, refuseOtherOptions } from '../input/narrowing.ts';
import type {
  EraseResult,
  FlowControl,
  FlowControlChange,
  FlowControlList,
  FoundEntity,
  PartitionPauseChange,
  PurgeQueueResult,
  RepairResult,
  RetryGroupResult,
  ClearDisksStatus,
} from './responses.ts';
import type { Where } from '../queue/where.ts';

/** The group of consumers that name none. */
export const QUEUE_MODE = '__QUEUE_MODE__';

/** How long the broker may search for an entity. */
const ENTITY_SEARCH_MS = 3_600_000;

/** `count` deliveries in every `perMs` milliseconds. */
export type RateLimit = NonNullable<GroupLimits['rate']>;

/** The limits of a group, across all its workers. One that is absent or null is removed. */
export type GroupLimits = BodyOf<'PUT /api/v1/consumer-groups/:group/queues/:queue/limits'>;

/** How long a pause lasts, and what is recorded about it. */
export type PauseOptions = BodyOf<'POST /api/v1/consumer-groups/:group/queues/:queue/pause'>;

/** What to do with the message at a group's head. */
export type RepairOptions =
  BodyOf<'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/repair'>;

/** In every method, a null group means queue mode. */
export class QueueOperations {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  /**
   * Replaces the limits of a group; `{}` removes them. Repeating the call at every deploy changes nothing.
   *
   * @example
   * await queen.admin.setLimits('mails', 'sender', { rate: { count: 100, perMs: 1000 }, maxInFlight: 20 });
   */
  async setLimits(
    queue: string,
    group: string | null,
    limits: GroupLimits,
  ): Promise<FlowControlChange> {
    return this.#http.call('PUT /api/v1/consumer-groups/:group/queues/:queue/limits', {
      params: groupOf(queue, group),
      body: limits,
    });
  }

  /** Replaces the stored Kafka configs of a topic, such as `cleanup.policy`. It changes no queue option. */
  async setKafkaConfigs(queue: string, configs: Readonly<Record<string, string>>): Promise<void> {
    await this.#http.call('PUT /api/v1/resources/queues/:queue/kafka-configs', {
      params: { queue },
      body: { configs },
    });
  }

  /** Lists tenants by name, with their quotas and usage. It needs an admin's token that names no tenant. */
  async listTenants(
    page?: QueryOf<'GET /api/v1/system/tenants'>,
  ): Promise<ResponseOf<'GET /api/v1/system/tenants'>> {
    return this.#http.call('GET /api/v1/system/tenants', { query: page });
  }

  /** Replaces a tenant's quota of one kind, `durable` by default. A limit that is left out is removed. */
  async setQuota(quota: BodyOf<'POST /api/v1/resources/quota'>): Promise<void> {
    await this.#http.call('POST /api/v1/resources/quota', { body: quota });
  }

  /** Throws if the broker would refuse a value in these request bodies. `name` is that of the group, schedule or pool. */
  async checkConfiguration(bodies: BodyOf<'POST /api/v1/configure/check'>): Promise<void> {
    await this.#http.call('POST /api/v1/configure/check', { body: bodies });
  }

  /** The limits of a group, and the pause that holds it back. */
  async getLimits(queue: string, group: string | null): Promise<FlowControl> {
    return this.#http.call('GET /api/v1/consumer-groups/:group/queues/:queue/limits', {
      params: groupOf(queue, group),
    });
  }

  /** The queues and groups that are paused or limited. */
  async listFlowControls(params?: QueryOf<'GET /api/v1/flow-control'>): Promise<FlowControlList> {
    return this.#http.call('GET /api/v1/flow-control', { query: params });
  }

  /** Stops delivery to one group. It never shortens a pause that is in force. */
  async pauseGroup(
    queue: string,
    group: string | null,
    options: PauseOptions = {},
  ): Promise<FlowControlChange> {
    return this.#http.call('POST /api/v1/consumer-groups/:group/queues/:queue/pause', {
      params: groupOf(queue, group),
      body: options,
    });
  }

  /** Ends the pause of a group. A pause of its queue stays. */
  async resumeGroup(queue: string, group: string | null): Promise<FlowControlChange> {
    return this.#http.call('POST /api/v1/consumer-groups/:group/queues/:queue/resume', {
      params: groupOf(queue, group),
    });
  }

  /** Stops delivery from one partition to one group. Both must exist. */
  async pausePartition(
    queue: string,
    group: string | null,
    partition: string,
    options: PauseOptions = {},
  ): Promise<PartitionPauseChange> {
    return this.#http.call(
      'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause',
      { params: { ...groupOf(queue, group), partition }, body: options },
    );
  }

  /** Ends the pause of a partition. A pause of its group or queue stays. */
  async resumePartition(
    queue: string,
    group: string | null,
    partition: string,
  ): Promise<PartitionPauseChange> {
    return this.#http.call(
      'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/resume',
      { params: { ...groupOf(queue, group), partition } },
    );
  }

  /** Ends all backoffs of a group and the pauses of `pauseOnFailure`, so that its failed messages are delivered now. */
  async retryGroup(
    queue: string,
    group: string | null,
    ...extra: never[]
  ): Promise<RetryGroupResult> {
    refuseExtra('retryGroup()', extra, 'repair() retries one partition');
    return this.#http.call('POST /api/v1/consumer-groups/:group/queues/:queue/retry', {
      params: groupOf(queue, group),
    });
  }

  /** Stops delivery to every group of a queue. Pushes go on. */
  async pauseQueue(queue: string, options: PauseOptions = {}): Promise<FlowControlChange> {
    return this.#http.call('POST /api/v1/resources/queues/:queue/pause', {
      params: { queue },
      body: options,
    });
  }

  /** Ends the pause of a queue. The pauses of its groups stay. */
  async resumeQueue(queue: string): Promise<FlowControlChange> {
    return this.#http.call('POST /api/v1/resources/queues/:queue/resume', { params: { queue } });
  }

  /**
   * Acts on the message that blocks a partition. A worker that holds it loses it.
   *
   * @example
   * const { headOffset } = await queen.admin.explain('orders', 'billing', 'customer-7');
   * await queen.admin.repair('orders', 'billing', 'customer-7', { action: 'dlq', offset: headOffset });
   */
  async repair(
    queue: string,
    group: string | null,
    partition: string,
    options: RepairOptions,
    ...extra: never[]
  ): Promise<RepairResult> {
    refuseExtra('repair()', extra, 'an offset belongs in the options');
    return this.#http.call(
      'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/repair',
      { params: { ...groupOf(queue, group), partition }, body: options },
    );
  }

  /** Removes the messages of a queue, and keeps its options and groups. `dryRun` only counts them. */
  async purgeQueue(
    queue: string,
    options: BodyOf<'POST /api/v1/resources/queues/:queue/purge'> = {},
    ...extra: never[]
  ): Promise<PurgeQueueResult> {
    refuseOtherOptions('purgeQueue()', [options, ...extra], ['deadLetters', 'dryRun']);
    return this.#http.call('POST /api/v1/resources/queues/:queue/purge', {
      params: { queue },
      body: options,
    });
  }

  /** Counts what each queue holds under a partition name, which is what {@link erasePartition} would remove. */
  async findEntity(
    name: string,
    params?: Omit<QueryOf<'GET /api/v1/find/entity'>, 'name'>,
  ): Promise<FoundEntity> {
    const query = { ...params, name };
    return this.#http.call('GET /api/v1/find/entity', { query, waitMs: ENTITY_SEARCH_MS });
  }

  /** Changes the filter of a group for later pushes. With `start`, a missing group is created. */
  async setFilter(
    queue: string,
    group: string,
    where: Where,
    options: { start?: 'now' | 'all' } = {},
  ): Promise<void> {
    refuseOtherOptions('setFilter()', [options], ['start']);
    await this.#http.call('POST /api/v1/consumer-groups/:group/subscription', {
      params: { group },
      body: { queue, where, ...options },
    });
  }

  /** The normal form of a filter as text. Rejects with `bad_where` if it is not valid. */
  async checkFilter(where: Where): Promise<string> {
    const call = { body: { where }, repeat: 'safe' } as const;
    return (await this.#http.call('POST /api/v1/configure/check', call)).where!;
  }

  /**
   * Removes a partition with its messages, dead letters, timers, stream state and traces. It cannot be undone.
   * `keepCopies` accepts that copies remain in queues that read this one with `partitionBy` or beside other sources.
   */
  async erasePartition(
    queue: string,
    partition: string,
    ...args: [options?: { keepCopies?: boolean }]
  ): Promise<EraseResult> {
    const { keepCopies, ...others } = typeof args[0] === 'object' ? { ...args[0] } : {};
    refuseExtra(
      'erasePartition()',
      keepCopies === undefined ? args : [others, ...args.slice(1)],
      'findEntity() counts without erasing',
    );
    return this.#http.call('DELETE /api/v1/resources/queues/:queue/partitions/:partition', {
      params: { queue, partition },
      query: { keepCopies: keepCopies || undefined },
      waitMs: ENTITY_SEARCH_MS,
    });
  }

  /** Makes every member clear removed data from its files. Repeat it with the result's `index` until it is `done`. */
  async clearDisks(index?: number): Promise<ClearDisksStatus> {
    return this.#http.call('POST /api/v1/system/clear-disks', { body: { index } });
  }
}

function groupOf(queue: string, group: string | null): { queue: string; group: string } {
  return { queue, group: group ?? QUEUE_MODE };
}
