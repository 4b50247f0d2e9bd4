// The part of `queen.admin` that acts on a running queue: limits, pauses, repair, purge and erasure. It needs a broker of
// version 0.2.0 or later.

import type { HttpClient } from '../http/http-client.ts';
import { api, named, queryString } from '../http/paths.ts';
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
  TenantList,
} from './responses.ts';
import type { Where } from '../queue/where.ts';

/** The group of consumers that name none. */
export const QUEUE_MODE = '__QUEUE_MODE__';

/** How long the broker may search for an entity. */
const ENTITY_SEARCH_MS = 3_600_000;

/** `count` deliveries in every `perMs` milliseconds. */
export interface RateLimit {
  readonly count: number;
  readonly perMs: number;
  /** Most deliveries at once, after a quiet time. At most and by default `count`. */
  readonly burst?: number | undefined;
}

/** The limits of a group, across all its workers. One that is absent or null is removed. */
export interface GroupLimits {
  readonly rate?: RateLimit | null | undefined;
  /** Applies to each partition by itself. */
  readonly partitionRate?: RateLimit | null | undefined;
  /** Messages that all workers together may hold. */
  readonly maxInFlight?: number | null | undefined;
}

/** How long a pause lasts, and what is recorded about it. */
export interface PauseOptions {
  /** Without it, the pause lasts until it is resumed. */
  readonly durationMs?: number | undefined;
  /** Who pauses. With a token, it is recorded after the token's subject. */
  readonly by?: string | undefined;
  readonly reason?: string | undefined;
}

/** What to do with the message at a group's head. */
export interface RepairOptions {
  /** `retry` delivers it now, `skip` drops it, `dlq` makes it a dead letter. */
  readonly action: 'retry' | 'skip' | 'dlq';
  /** The repair rejects with `head_moved` unless the head is here: `headOffset` of `explain()`. */
  readonly offset?: number | undefined;
  /** With `dlq`: goes into the error of the dead letter. */
  readonly reason?: string | undefined;
}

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
    return this.#http.configure('PUT', `${groupPath(queue, group)}/limits`, limits);
  }

  /** Replaces the stored Kafka configs of a topic, such as `cleanup.policy`. It changes no queue option. */
  async setKafkaConfigs(queue: string, configs: Readonly<Record<string, string>>): Promise<void> {
    await this.#http.configure('PUT', api`/resources/queues/${queue}/kafka-configs`, { configs });
  }

  /** Lists tenants by name, with their quotas and usage. It needs an admin's token that names no tenant. */
  async listTenants(
    page: { readonly limit?: number; readonly offset?: number } = {},
  ): Promise<TenantList> {
    return this.#http.get(api`/system/tenants` + queryString(page));
  }

  /** Replaces a tenant's quota of one kind, `durable` by default. A limit that is left out is removed. */
  async setQuota(quota: {
    readonly tenant: string;
    readonly kind?: 'durable' | 'kv' | 'streams';
    readonly enabled?: boolean;
    readonly [limit: `max${string}`]: number | null;
  }): Promise<void> {
    await this.#http.configure('POST', api`/resources/quota`, quota);
  }

  /** Throws if the broker would refuse a value in these request bodies. `name` is that of the group, schedule or pool. */
  async checkConfiguration(
    bodies: Partial<
      Record<
        | 'configure'
        | 'kafkaConfigs'
        | 'mode'
        | 'limits'
        | 'schedule'
        | 'ephemeral'
        | 'quota'
        | 'key'
        | 'connections'
        | 'pool'
        | 'poolKey',
        object
      >
    > & {
      queue?: string;
      name?: string;
    },
  ): Promise<void> {
    await this.#http.configure('POST', api`/configure/check`, bodies);
  }

  /** The limits of a group, and the pause that holds it back. */
  async getLimits(queue: string, group: string | null): Promise<FlowControl> {
    return this.#http.get(`${groupPath(queue, group)}/limits`);
  }

  /** The queues and groups that are paused or limited. */
  async listFlowControls(params?: {
    queue?: string | undefined;
    limit?: number | undefined;
    offset?: number | undefined;
  }): Promise<FlowControlList> {
    return this.#http.get(api`/flow-control` + queryString(params));
  }

  /** Stops delivery to one group. It never shortens a pause that is in force. */
  async pauseGroup(
    queue: string,
    group: string | null,
    options: PauseOptions = {},
  ): Promise<FlowControlChange> {
    return this.#http.configure('POST', `${groupPath(queue, group)}/pause`, options);
  }

  /** Ends the pause of a group. A pause of its queue stays. */
  async resumeGroup(queue: string, group: string | null): Promise<FlowControlChange> {
    return this.#http.write('POST', `${groupPath(queue, group)}/resume`);
  }

  /** Stops delivery from one partition to one group. Both must exist. */
  async pausePartition(
    queue: string,
    group: string | null,
    partition: string,
    options: PauseOptions = {},
  ): Promise<PartitionPauseChange> {
    return this.#http.write('POST', partitionPath(queue, group, partition, '/pause'), options);
  }

  /** Ends the pause of a partition. A pause of its group or queue stays. */
  async resumePartition(
    queue: string,
    group: string | null,
    partition: string,
  ): Promise<PartitionPauseChange> {
    return this.#http.write('POST', partitionPath(queue, group, partition, '/resume'));
  }

  /** Ends all backoffs of a group and the pauses of `pauseOnFailure`, so that its failed messages are delivered now. */
  async retryGroup(
    queue: string,
    group: string | null,
    ...extra: never[]
  ): Promise<RetryGroupResult> {
    refuseExtra('retryGroup()', extra, 'repair() retries one partition');
    return this.#http.write('POST', `${groupPath(queue, group)}/retry`);
  }

  /** Stops delivery to every group of a queue. Pushes go on. */
  async pauseQueue(queue: string, options: PauseOptions = {}): Promise<FlowControlChange> {
    return this.#http.write('POST', api`/resources/queues/${queue}/pause`, options);
  }

  /** Ends the pause of a queue. The pauses of its groups stay. */
  async resumeQueue(queue: string): Promise<FlowControlChange> {
    return this.#http.write('POST', api`/resources/queues/${queue}/resume`);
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
    return this.#http.write('POST', partitionPath(queue, group, partition, '/repair'), options);
  }

  /** Removes the messages of a queue, and keeps its options and groups. `dryRun` only counts them. */
  async purgeQueue(
    queue: string,
    options: { deadLetters?: boolean | undefined; dryRun?: boolean | undefined } = {},
    ...extra: never[]
  ): Promise<PurgeQueueResult> {
    refuseOtherOptions('purgeQueue()', [options, ...extra], ['deadLetters', 'dryRun']);
    return this.#http.write('POST', api`/resources/queues/${queue}/purge`, options);
  }

  /** Counts what each queue holds under a partition name, which is what {@link erasePartition} would remove. */
  async findEntity(
    name: string,
    params?: { queue?: string | undefined; limit?: number | undefined },
  ): Promise<FoundEntity> {
    const path = api`/find/entity` + queryString({ ...params, name });
    return this.#http.send({ method: 'GET', path, repeat: 'safe', waitMs: ENTITY_SEARCH_MS });
  }

  /** Changes the filter of a group for later pushes. With `start`, a missing group is created. */
  async setFilter(
    queue: string,
    group: string,
    where: Where,
    options: { start?: 'now' | 'all' } = {},
  ): Promise<void> {
    refuseOtherOptions('setFilter()', [options], ['start']);
    await this.#http.write('POST', api`/consumer-groups/${group}/subscription`, {
      queue,
      where,
      ...options,
    });
  }

  /** The normal form of a filter as text. Rejects with `bad_where` if it is not valid. */
  async checkFilter(where: Where): Promise<string> {
    const body = JSON.stringify({ where });
    const request = { method: 'POST', path: api`/configure/check`, body, repeat: 'safe' } as const;
    return (await this.#http.send<{ where: string }>(request)).where;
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
    const path = named(api`/resources/queues/${queue}/partitions`, ['partition', partition], '', {
      keepCopies: keepCopies || undefined,
    });
    return this.#http.send({ method: 'DELETE', path, repeat: 'keyed', waitMs: ENTITY_SEARCH_MS });
  }

  /** Makes every member clear removed data from its files. Repeat it with the result's `index` until it is `done`. */
  async clearDisks(index?: number): Promise<ClearDisksStatus> {
    return this.#http.write('POST', api`/system/clear-disks`, { index });
  }
}

function partitionPath(
  queue: string,
  group: string | null,
  partition: string,
  action: string,
): string {
  return named(`${groupPath(queue, group)}/partitions`, ['partition', partition], action);
}

function groupPath(queue: string, group: string | null): string {
  return api`/consumer-groups/${group ?? QUEUE_MODE}/queues/${queue}`;
}
