// Response bodies, as the OpenAPI document describes them. Times are ISO strings.
// `npm run openapi` generates this file: do not edit it.

/** The caller as the broker identifies it. */
export interface Caller {
  /** False: the node needs no token, and every caller is admin. */
  readonly authEnabled: boolean;
  /** The `sub` claim. */
  readonly subject: string | null;
  readonly roles: readonly ('admin' | 'read-write' | 'read-only' | 'write-only')[];
  readonly tenant: string;
  /** The queue names and patterns of the `queues` claim; null allows all queues. */
  readonly grants: readonly string[] | null;
  /** False: cluster-wide routes refuse this token. */
  readonly clusterAccess: boolean;
  /** The `exp` claim, in seconds since the epoch. */
  readonly expiresAt: number | null;
  /** True: this node has no encryption key, so it refuses pushes to queues that encrypt. */
  readonly refusesEncrypted: boolean;
  /** `QUEEN_MAX_BODY_BYTES`, `QUEEN_MAX_HEADERS` and `QUEEN_MAX_HEADER_BYTES` of this node. */
  readonly pushLimits?: {
    readonly bodyBytes: number;
    readonly headers: number;
    readonly headerBytes: number;
  };
}

/** A member as the leader sees it. */
export interface ClusterMember {
  readonly nodeId: number;
  readonly voter: boolean;
  /** `host:port`; empty when it is not known. */
  readonly raft: string;
  /** `host:port`; empty when it is not known. */
  readonly http: string;
  /** Log entries by which the member lags behind. */
  readonly lag: number | null;
  /** Milliseconds since the leader last heard from the member. */
  readonly lastAckMs?: number | null;
  readonly live: boolean;
  /** The member’s data directory is not the one that joined the cluster. */
  readonly identityRefused: boolean;
  readonly receivesSnapshot: boolean;
  /** The progress of the snapshot that the leader is sending to the member. */
  readonly catchUp?: { readonly sentBytes: number; readonly expectedBytes: number };
}

/** The cluster as one member sees it. */
export type ClusterMembers = {
  clusterId: string;
  clusterVersion: number;
  /** 0 without a leader. */
  leaderId: number;
  term: number;
  self: number;
  complete: boolean;
  /** Members that did not respond in time. */
  nodesMissing: number[];
  members: MemberFacts[];
};

/** The queue after it was created or changed. */
export interface ConfiguredQueue {
  readonly configured: true;
  /** Says that encryption was turned off, or names a retry option that does not take effect. */
  readonly warning?: string;
  readonly queue: string;
  readonly namespace: string;
  readonly task: string;
  readonly options: QueueOptions;
  readonly catchingUp?: boolean;
  readonly route?: QueueRoute;
}

/** A page of groups, the most lagging first. */
export type ConsumerList = {
  total: number;
  /** How long the leader has led; null without one. */
  observedSeconds: number | null;
  groups: GroupConsumers[];
};

/** The newest dead letters of a queue, grouped by error. */
export type DlqSignatures = {
  queue: string;
  /** All dead letters that match. The other fields describe the sample. */
  rowsNow: number;
  sample: number;
  retryCounts: { retryCount: number; n: number }[];
  groups: { group: string; n: number }[];
  oldest: string | null;
  newest: string | null;
  avgBytes: number;
  signatures: {
    /** A valid `signature` in a filter of dead letters. */
    text: string;
    n: number;
    share: number;
    example: string;
  }[];
  byDay: { day: string; n: number }[];
};

/** What a group waits for in a partition. */
export interface Explanation {
  queue: string;
  group: string;
  mode: 'ordered' | 'pop';
  partition: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partitionId: string;
  /** First offset that is not settled; null without a cursor. */
  cursor: number | null;
  /** Offset that the next message gets. */
  tail: number;
  /** Includes messages in flight. */
  pending: number;
  inFlight: number;
  /** Pending messages that no lease, backoff, delay or window holds. */
  ready: number;
  lagSeconds: number;
  oldestPendingAt: string | null;
  /** What the next delivery waits for. Later brokers may add reasons. */
  reason:
    | 'empty'
    | 'subscription_start'
    | 'paused'
    | 'mode_change'
    | 'leased'
    | 'backoff'
    | 'children'
    | 'window'
    | 'delayed'
    | 'receipts'
    | 'rate_limit'
    | 'inflight_limit'
    | 'no_consumer'
    | 'ready';
  /** `reason` as a sentence. Its wording may change. */
  explanation: string;
  /** When the reason ends by itself, if it does. */
  until: string | null;
  /** First retained offset. */
  logStart: number;
  /** The message that a repair would act on, if any. */
  headOffset?: number;
  /** The oldest pending message may have crashed a worker. */
  isSuspect?: true;
  pause?: Pause;
  /** The partition's key, if the group is in a pool. It has holders only while it is held back. */
  pool?: {
    /** Empty for the partitions whose names do not match the pattern. */
    key: string;
    slots: number;
    heldBy: 'paused' | 'concurrency' | 'rate' | 'totalConcurrency' | 'totalRate' | null;
    /** Slots: leased partitions, or in pop mode leased messages. */
    concurrency: number | null;
    rate: { count: number; perMs: number; burst: number } | null;
    weight: number;
    hasOverride: boolean;
    pause: {
      by: string | null;
      reason: string | null;
      at: string;
      /** Null: until it is resumed. */
      until: string | null;
    } | null;
    /** Up to 20. */
    holders: { queue: string; group: string | null; partition: string; slots: number }[];
    name: string;
  };
  /** Ordered groups: the lease, kept after it expired until the next pop or ack. */
  lease: {
    id: string;
    expiresAt: string;
    /** Position in the partition, starting at 0. */
    fromOffset: number;
    /** Last offset of the lease. */
    toOffset: number;
    expired: boolean;
  } | null;
  /** Who got the oldest pending message last, until that delivery is settled. */
  holder?: {
    /** The `workerId` of the pop; null without one. */
    worker: string | null;
    /** When the lease or receipt was given out. */
    since: string;
    ageSeconds: number;
  } | null;
  failures: {
    /** Deliveries of the oldest pending message. */
    deliveries: number;
    /** Those that were acked as `failed`. */
    failed: number;
    /** The offsets of the newest 1,000 dead letters of the group. */
    deadLetterOffsets?: number[];
    /** Up to 1,000 offsets that repairs have skipped in the last 90 days. */
    skippedOffsets?: number[];
    /** Ordered groups: the last message that failed with it each time. */
    failedToOffset?: number;
    /** Those that ended with an expired lease or a `retry`. */
    expired: number;
    /** Dead letters of the group in this partition. */
    deadLetters: number;
    /** The last error that an ack gave for it. */
    lastError: string | null;
    /** Ordered groups: its stack, if it had one. */
    lastErrorStack?: string;
  };
  /** An unsettled message that was first delivered more than `completedRetentionSeconds` ago. */
  retentionHold?: {
    partition: string;
    offset: number;
    /** The settled messages after it, which stay until it is settled. */
    messages: number;
    /** Their size, estimated from the mean of the partition. */
    bytes: number;
  };
  /** Pop mode: the cap that keeps messages of the partition from being delivered. */
  cap?: {
    /** The setting: `maxInFlight`, `maxUnsettled` or `POP_MAX_ENTRIES`. */
    name: string;
    /** Whose messages count: `partition`, `group`, `queue`, `tenant` or `cluster`. */
    scope: string;
    /** How many messages that scope may hold now. */
    limit: number;
    /** The cap and its cure as a sentence. Its wording may change. */
    explanation: string;
  };
  /** Pop mode: delivered messages that are with a worker, in a backoff, or deliverable. */
  receipts: { leased: number; waiting: number; ready: number } | null;
}

/** The pause and the limits of a queue or of a group in it. */
export type FlowControl = {
  queue: string;
  /** Null for the queue itself. */
  group: string | null;
  pause: Pause | null;
  rate: { count: number; perMs: number; burst: number } | null;
  partitionRate: { count: number; perMs: number; burst: number } | null;
  maxInFlight: number | null;
  /** Messages that count against `maxInFlight`. */
  inFlight: number;
  /** Set if only other groups have popped from the queue. */
  warning?: string;
};

/** The state after a change. A resumed group still shows the pause of its queue. */
export type FlowControlChange = {
  success: true;
  /** False if it was so already, or a longer pause is in force. */
  changed: boolean;
  /** True if the queue did not know the group before. */
  groupCreated: boolean;
  queue: string;
  /** Null for the queue itself. */
  group: string | null;
  pause: Pause | null;
  rate: { count: number; perMs: number; burst: number } | null;
  partitionRate: { count: number; perMs: number; burst: number } | null;
  maxInFlight: number | null;
  /** Messages that count against `maxInFlight`. */
  inFlight: number;
  /** Set if only other groups have popped from the queue. */
  warning?: string;
};

/** The queues and groups that have a pause or a limit. */
export type FlowControlList = {
  items: FlowControl[];
  truncated: boolean;
  /** Only if there are any. */
  partitions?: { queue: string; group: string; partition: string; pause: Pause }[];
};

export type FeedEntry = {
  /** The log index of the write. Several messages can share one. */
  position: number;
  kind: 'push';
  queue: string;
  partition: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partitionId: string;
  /** Position in the partition, starting at 0. */
  offset: number;
  id: string;
  transactionId: string;
  /** Any JSON value, byte for byte as pushed. */
  payload: unknown;
  /** Only in a replayed dead letter: the transaction id that it was first pushed with. */
  originalTransactionId?: string;
  /** Absent when the message has none. */
  headers?: Record<string, string>;
  /** The origin of a linked message. */
  link?: {
    queue: string;
    partition: string;
    /** Position in the partition, starting at 0. */
    offset: number;
  };
  ts: string;
};

export type FeedPage = {
  entries: FeedEntry[];
  /** The `from` of the next request. */
  next: number;
  /** The newest position on this node. */
  applied: number;
  caughtUp: boolean;
  /** Every message still to come is newer. */
  resolvedTs: string;
  /** Positions belong to it. It changes with a restore, recovery or promotion. */
  clusterId: string;
  /** The queues that have lost a message at or after `from`, each with the newest such position. */
  removedThrough: Record<string, number>;
};

/** The result of firing a timer early. */
export type FiredTimer = {
  /** False only with `absent`. */
  readonly ok: boolean;
  /** `absent`: the timer has fired, was cancelled, or never existed. */
  readonly status: 'fired' | 'absent';
  readonly queue: string;
  readonly timerKey: string;
  /** The transaction id of the message. */
  readonly txn: string | null;
  /** The timer is gone, but nothing was pushed: the partition has a message with this transaction id. */
  readonly duplicate?: boolean;
};

/** What a queue reads, and the queues and filtered groups that read it. */
export type QueueRoute = {
  from: {
    queue: string;
    where: string;
    conditions: { field: string; op: string; value?: unknown }[];
    /** The source was deleted, and is read again once it exists. */
    missing?: true;
  }[];
  partitionBy: string;
  group: null;
  catchingUp: boolean;
  lagSeconds: number;
  /** Why it cannot go on. */
  stalled: string | null;
  /** Matches that releases up to 0.6.0 left out, because they had no usable `partitionBy` value. */
  unrouted: number;
  /** Messages that were removed before it had read them. */
  expired: number;
  /** Set if `expired` may be too high, as it can be with a filter or a deleted source. */
  expiredIsUpperBound?: true;
  readers: {
    queue: string;
    group?: string;
    where?: string;
    conditions?: { field: string; op: string; value?: unknown }[];
    catchingUp: boolean;
    lagSeconds: number;
    /** Why it cannot go on. */
    stalled: string | null;
    /** Matches that releases up to 0.6.0 left out, because they had no usable `partitionBy` value. */
    unrouted: number;
    /** Messages that were removed before it had read them. */
    expired: number;
    /** Set if `expired` may be too high, as it can be with a filter or a deleted source. */
    expiredIsUpperBound?: true;
  }[];
  /** Always empty: a link is a copy. */
  holders: { queue: string }[];
  /**
   * In the detail of a queue: how many of its first 10,000 partitions `completedRetentionSeconds` cannot
   * shorten, because no route or group reads their oldest message.
   */
  unreadPartitions?: number;
};

/** The partitions that have a name, oldest queue first. */
export type FoundPartitions = {
  readonly partitions: readonly {
    readonly queue: string;
    readonly partition: string;
    /** Id of a partition. A re-created partition gets a new id. */
    readonly partitionId: string;
    /** Retained messages. */
    readonly messages: number;
    readonly lastWriteAt: string | null;
  }[];
  /** More queues than `limit` have such a partition. */
  readonly truncated: boolean;
};

/** One group on one queue. */
export type GroupConsumers = {
  queue: string;
  /** Null for a queue with messages and no group. */
  group: string | null;
  /** Includes messages in flight. */
  pending: number;
  processing: number;
  lagSeconds: number;
  waitingConsumers: number | null;
  lastPopAt: string | null;
  /**
   * Only if the oldest message is a job that waits for its children: the lag without such jobs and the
   * messages that they block.
   */
  lagWithoutParentsSeconds?: number;
  /**
   * A backlog, nothing in flight, no waiting consumer, and no pop for 60 seconds. A backlog that waits
   * for the children of jobs does not count.
   */
  noConsumer: boolean;
};

/** Where a group stands in one partition. */
export interface GroupPartition {
  partition: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partitionId: string;
  /** First offset that is not settled; null without a cursor. */
  cursor: number | null;
  /** Offset that the next message gets. */
  tail: number;
  /** Includes messages in flight. */
  pending: number;
  inFlight: number;
  /** Pending messages that no lease, backoff, delay or window holds. */
  ready: number;
  lagSeconds: number;
  oldestPendingAt: string | null;
  /** What the next delivery waits for. Later brokers may add reasons. */
  reason: WaitReason;
}

/** Where a group stands in a page of partitions. */
export interface GroupPartitionPage {
  queue: string;
  group: string;
  partitions: GroupPartition[];
  /** `after` of the next page; null on the last page. */
  next: string | null;
  /** Only if the request asked for it. */
  consistent?: true;
}

/** Evenly spaced points, oldest first. */
export type History = {
  stepSeconds: number;
  /** False if a member is missing or a step left queues out. */
  complete: boolean;
  /** Members that did not respond in time. */
  nodesMissing: number[];
  points: HistoryPoint[];
};

/** A Kafka consumer group with its members and partitions. */
export interface KafkaGroupDetail {
  readonly group: string;
  /** `consumer` once a member has `group.protocol=consumer`. Brokers up to 0.4.0 omit it. */
  readonly type?: 'classic' | 'consumer';
  readonly state: 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable';
  readonly generation: number;
  /** `consumer` for consumers; empty if it only stores commits. */
  readonly protocolType: string;
  /** The assignor of the generation; empty without members. */
  readonly protocol: string;
  readonly memberCount: number;
  /** The sum over `topics`. */
  readonly lag: number;
  /** Those that it subscribes to or has commits for, by name. */
  readonly topics: {
    readonly queue: string;
    /** Retained records after the commits. Partitions without a commit add nothing. */
    readonly lag: number;
  }[];
  readonly members: {
    readonly memberId: string;
    /** Set for a static member. */
    readonly instanceId: string | null;
    readonly clientId: string;
    readonly clientHost: string;
  }[];
  readonly partitions: {
    readonly queue: string;
    /** The number of the topic's partition. */
    readonly partition: number;
    /** The commit; null without one. */
    readonly offset: number | null;
    readonly endOffset: number;
    readonly lag: number | null;
    /** Its owner; null while it moves, or while a classic group rebalances. */
    readonly memberId: string | null;
  }[];
  /** Whether `partitions` was cut at 32,768. */
  readonly truncated: boolean;
}

/** A page of Kafka consumer groups, by name. */
export interface KafkaGroupList {
  readonly groups: KafkaGroupRow[];
  readonly truncated: boolean;
  /** Pass it as `after` for the next page. */
  readonly nextAfter: string | null;
}

/** A Kafka consumer group with its lag. */
export interface KafkaGroupRow {
  readonly group: string;
  /** `consumer` once a member has `group.protocol=consumer`. Brokers up to 0.4.0 omit it. */
  readonly type?: 'classic' | 'consumer';
  readonly state: 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable';
  readonly generation: number;
  /** `consumer` for consumers; empty if it only stores commits. */
  readonly protocolType: string;
  /** The assignor of the generation; empty without members. */
  readonly protocol: string;
  readonly memberCount: number;
  /** The sum over `topics`. */
  readonly lag: number;
  /** Those that it subscribes to or has commits for, by name. */
  readonly topics: {
    readonly queue: string;
    /** Retained records after the commits. Partitions without a commit add nothing. */
    readonly lag: number;
  }[];
}

/** Rates and backlog in one step. A value that was not recorded is null. */
export type HistoryPoint = {
  timestamp: string;
  pushPerSecond: number | null;
  popPerSecond: number | null;
  ackPerSecond: number | null;
  failPerSecond: number | null;
  deadLettersPerSecond: number | null;
  /** Includes messages in flight. */
  pending: number | null;
  processing: number | null;
  deadLetters: number | null;
  lagSeconds: number | null;
  waitingConsumers: number | null;
};

/** The part that a node plays in a pair of sites. */
export type LinkStatus = {
  /** Only `primary` and `promoted` take writes. */
  role: 'primary' | 'fenced' | 'standby' | 'promoted';
  /** Whether this node leads. A standby has no leader. */
  leader: boolean;
  /** The number of promotions in the history of the data. */
  generation: number;
  /** On a standby: the fence of the source, once it is copied. */
  fence?: {
    /** The last entry that mirrors get. */
    index: number;
    /** The mirrors that the source has handed over to. */
    successors: string[];
  };
  /** The mirrors that follow this cluster. */
  readers: {
    name: string;
    after: number;
    /** Since its hold last moved, which it does not on an idle cluster. */
    idleMs: number;
    /** Whether this node had to give up entries that the mirror lacks. */
    lost: boolean;
  }[];
  /** Whether the log keeps entries for a mirror. */
  holding: boolean;
  /** The id of the cluster that is or was followed. */
  source?: string;
  /** When the node was seeded, or the cluster promoted. */
  sinceUs?: number;
  /** The last entry of the source that is here. */
  position?: { index: number; term: number; nowUs: number };
  /** Every write that the source acknowledged before this time is here. */
  copiedUntil?: string;
  /** After a promotion: whether the source had handed over, so that nothing was lost. */
  fenced?: boolean;
  /** After a promotion: whether the source responds without a fence. */
  sourceWritable?: boolean;
  /** Of this mirror’s data directory. */
  id?: string;
  name?: string;
  configuredSource?: string[];
  follower?: {
    /** `waiting` heals by itself, `halted` needs an operator, and `idle` has no source. */
    state: 'following' | 'waiting' | 'halted' | 'idle';
    /** The URL that responded last. */
    source: string | null;
    scanned: number;
    sourceApplied: number | null;
    lagEntries: number | null;
    /** Writes of this many last milliseconds may be missing. */
    lagMs: number;
    lastAnswerMs: number | null;
    /** Copied since the node started. */
    entries: number;
    error: string | null;
  };
};

/** One member of the cluster. What is not known is null. */
export type MemberFacts = {
  nodeId: number;
  /** Whether it is the node that responded. */
  local: boolean;
  role: 'voter' | 'learner';
  state: 'leader' | 'follower' | 'candidate' | 'learner' | 'unreachable';
  reachable: boolean;
  /** The progress of the snapshot that the leader is sending to the member. */
  catchUp?: { sentBytes: number; expectedBytes: number };
  link?: LinkStatus;
  /** Whether it reports that its data directory is not the one that joined the cluster. */
  identityRefused?: boolean;
  /** Why facts are missing. */
  error: string | null;
  raftAddr: string;
  httpAddr: string;
  /** The highest cluster version that it supports. */
  supportedVersion: number | null;
  hostname: string | null;
  version: string | null;
  clusterVersion: number | null;
  uptimeSeconds: number | null;
  appliedIndex: number | null;
  /** Entries of the leader that it does not have. */
  lagEntries: number | null;
  heartbeatAgeMs: number | null;
  wallClock: string | null;
  /** Its clock minus that of the responding node, within half of `roundTripMs`. */
  clockSkewMs: number | null;
  /** The cluster’s clock, which stamps messages, minus its wall clock. */
  clusterClockOffsetMs?: number | null;
  roundTripMs: number | null;
  /** Unexpected exceptions that the node survived. */
  internalErrors?: {
    /** Since the node started. */
    count: number;
    lastAt: string | null;
    /** The route, command or job that failed last. */
    lastWork: string | null;
    /** What the leader skips or refuses because it failed. */
    setAside: { work: string; retryAt: string }[];
  } | null;
  disk: {
    usedBytes: number;
    freeBytes: number;
    usedRatio: number;
    /** The ratio from which pushes are refused. */
    highWatermark: number;
    /** The ratio below which they are accepted again. */
    lowWatermark: number;
    /** Whether it refuses pushes because a voter’s disk is full. */
    full: boolean;
  } | null;
  /** Only on Linux. */
  openFiles: { used: number; limit: number } | null;
  memory: { rssBytes: number; heapUsedBytes: number; limitBytes: number } | null;
  /** Only while it converts the messages of an older release to segments: the part that is done. */
  convertedRatio?: number;
  /** Only while segment files wait for their repair. */
  damagedSegments?: number;
  /** The release of its time zone data, such as `2026c`. */
  zoneData?: string;
  /** The used part of the numbers for queues, groups, partitions and dead letters, from 0 to 1. */
  numbersUsed?: Record<string, number>;
  exposure: {
    address: string;
    authenticated: boolean;
    tls: boolean;
    /** It listens beyond loopback without authentication. */
    open: boolean;
  } | null;
};

/** The members of the cluster. */
export interface Membership {
  readonly nodeId?: number;
  /**
   * The node whose view this is. With `follower`, no leader could be asked and the members’ state is
   * unknown.
   */
  readonly source: 'leader' | 'follower';
  /** 0 when there is no leader. */
  readonly leader: number;
  readonly term: number;
  readonly voters: number[];
  readonly learners: number[];
  readonly members: ClusterMember[];
}

/** The mode of a group. */
export interface ModeState {
  readonly queue: string;
  readonly consumerGroup: string;
  readonly mode: 'ordered' | 'pop';
  /** Only in responses to changes. */
  readonly previousMode?: 'ordered' | 'pop';
  /** Names a retry option that does not take effect. */
  readonly warning?: string;
  readonly state: 'active' | 'draining';
  readonly version: number;
  readonly inFlight: { readonly leased: number; readonly waiting: number };
  /** The options of a group in pop mode. */
  readonly options: PopModeOptions;
  /** The options that were set for this group. The others follow defaults. */
  readonly ownOptions?: {
    /** Visibility timeout of a delivery; default: the queue’s `leaseTime`. */
    readonly invisibleMs?: number;
    /** Maximum total visibility timeout of one delivery, including renewals. */
    readonly maxInvisibleMs?: number;
    /** Maximum number of leased messages per partition. */
    readonly maxInFlight?: number;
    /**
     * Maximum number of leased and waiting messages per partition. Unless it was set, waiting messages do
     * not count.
     */
    readonly maxUnsettled?: number;
    /** Maximum number of workers per partition; 0: unlimited. */
    readonly shareWorkers?: number;
    /** Maximum number of deliveries per message; 0: unlimited. */
    readonly maxDeliveries?: number;
    /** Number of failures that are retried. */
    readonly retryLimit?: number;
    /** Backoff after the n-th failure; the last value repeats. */
    readonly backoffMs?: number[];
    /** Backoff after an expired visibility timeout; the last value repeats. */
    readonly expiryBackoffMs?: number[];
    readonly lateAck?: 'reject' | 'accept';
    readonly deadLetter?: 'inherit' | 'on' | 'off';
  };
  /** The `maxUnsettled` that is in force, or null. `options` has a number even if none was set. */
  readonly unsettledLimit?: number | null;
}

/** A timer that has neither fired nor been cancelled. */
export interface PendingTimer {
  readonly queue: string;
  readonly timerKey: string;
  readonly partition: string;
  readonly deliverAt: string;
  readonly txn: string;
  readonly messageId: string;
  /** Absent when the message has none. */
  readonly headers?: Record<string, string>;
  /** Whether the payload is encrypted at rest. */
  readonly encrypted: boolean;
  readonly producerSub: string | null;
  /** Failed attempts to fire. */
  readonly attempts: number;
  /** The cause of the last failed attempt. */
  readonly lastError: string | null;
  readonly createdAt: string;
  /** When it was last scheduled. */
  readonly updatedAt: string;
}

/** The options of a group in pop mode. */
export interface PopModeOptions {
  /** Visibility timeout of a delivery; default: the queue’s `leaseTime`. */
  invisibleMs: number;
  /** Maximum total visibility timeout of one delivery, including renewals. */
  maxInvisibleMs: number;
  /** Maximum number of leased messages per partition. */
  maxInFlight: number;
  /**
   * Maximum number of leased and waiting messages per partition. Unless it was set, waiting messages do
   * not count.
   */
  maxUnsettled: number;
  /** Maximum number of workers per partition; 0: unlimited. */
  shareWorkers: number;
  /** Maximum number of deliveries per message; 0: unlimited. */
  maxDeliveries: number;
  /** Number of failures that are retried. */
  retryLimit: number;
  /** Backoff after the n-th failure; the last value repeats. */
  backoffMs: readonly number[];
  /** Backoff after an expired visibility timeout; the last value repeats. */
  expiryBackoffMs: readonly number[];
  lateAck: 'reject' | 'accept';
  deadLetter: 'inherit' | 'on' | 'off';
}

/** Groups whose workers are shared fairly by key, with the limits of each key and of all. */
export type Pool = {
  name: string;
  key: string;
  groups: { queue: string; group: string | null; key: string | null }[];
  perKey: {
    /** Slots: leased partitions, or in pop mode leased messages. */
    concurrency: number | null;
    rate: { count: number; perMs: number; burst: number } | null;
  };
  total: {
    /** Slots: leased partitions, or in pop mode leased messages. */
    concurrency: number | null;
    rate: { count: number; perMs: number; burst: number } | null;
  };
};

/** What a key uses, and the limits that are in force for it. */
export type PoolKey = {
  /** Empty for the partitions whose names do not match the pattern. */
  key: string;
  slots: number;
  /** Its partitions that wait for a pop. One that is leased counts if it got more messages. */
  ready: number;
  /** For how long it has had such partitions without a delivery. */
  waitMs: number;
  heldBy: 'paused' | 'concurrency' | 'rate' | 'totalConcurrency' | 'totalRate' | null;
  /** Slots: leased partitions, or in pop mode leased messages. */
  concurrency: number | null;
  rate: { count: number; perMs: number; burst: number } | null;
  weight: number;
  hasOverride: boolean;
  pause: {
    by: string | null;
    reason: string | null;
    at: string;
    /** Null: until it is resumed. */
    until: string | null;
  } | null;
};

export type PoolKeyDetail = {
  /** Empty for the partitions whose names do not match the pattern. */
  key: string;
  slots: number;
  /** Its partitions that wait for a pop. One that is leased counts if it got more messages. */
  ready: number;
  /** For how long it has had such partitions without a delivery. */
  waitMs: number;
  heldBy: 'paused' | 'concurrency' | 'rate' | 'totalConcurrency' | 'totalRate' | null;
  /** Slots: leased partitions, or in pop mode leased messages. */
  concurrency: number | null;
  rate: { count: number; perMs: number; burst: number } | null;
  weight: number;
  hasOverride: boolean;
  pause: {
    by: string | null;
    reason: string | null;
    at: string;
    /** Null: until it is resumed. */
    until: string | null;
  } | null;
  /** Up to 20. */
  holders: { queue: string; group: string | null; partition: string; slots: number }[];
};

export type PoolKeyList = {
  /** With `paused`: the `after` of the next page. */
  next?: string;
  /** Of all keys. */
  slots: number;
  /** The keys that have slots or ready partitions. */
  activeKeys: number;
  /** False while the leader is still finding the ready partitions. A standby counts none. */
  complete: boolean;
  /** The most slots first, then the most ready partitions. Idle keys with a pause or an override follow. */
  keys: PoolKey[];
};

export type PoolKeyPause = {
  /** False if it was so already, or a longer pause is in force. */
  changed: boolean;
  pool: string;
  key: string;
  pause: {
    by: string | null;
    reason: string | null;
    at: string;
    /** Null: until it is resumed. */
    until: string | null;
  } | null;
};

export type PoolList = {
  pools: Pool[];
  /** The `after` of the next page; absent on the last. */
  next?: string;
};

export type PoolOverrideList = {
  overrides: {
    key: string;
    /** Slots: leased partitions, or in pop mode leased messages. */
    concurrency: number | null;
    rate: { count: number; perMs: number; burst: number } | null;
    weight: number | null;
  }[];
  /** The `after` of the next page; absent on the last. */
  next?: string;
};

/** What a purge removed, or would remove. */
export type PurgeQueueResult = {
  success: true;
  queue: string;
  dryRun: boolean;
  /** Stored messages, whether or not they were consumed. */
  messages: number;
  deadLetters: number;
  deadLettersKept: number;
};

/** What the queue held of the entity when the erasure began. */
export type EraseResult = {
  success: true;
  partition: string;
  /** False if the queue held nothing under this name. */
  erased: boolean;
  queue: string;
  /** Stored messages, whether or not they were consumed. */
  messages: number;
  deadLetters: number;
  /** Pending timers and delayed messages. */
  timers: number;
  /** Keys of stream state. */
  streamKeys: number;
  /** Trace events. */
  traces: number;
};

/** The queues that hold anything under a partition name. */
export type FoundEntity = {
  name: string;
  queues: {
    queue: string;
    /** Stored messages, whether or not they were consumed. */
    messages: number;
    deadLetters: number;
    /** Pending timers and delayed messages. */
    timers: number;
    /** Keys of stream state. */
    streamKeys: number;
    /** Trace events. */
    traces: number;
  }[];
  truncated: boolean;
};

/** The partition’s own pause after the request. Its group or queue may have another. */
export type PartitionPauseChange = {
  success: true;
  /** False if it was so already, or a longer pause is in force. */
  changed: boolean;
  queue: string;
  group: string;
  partition: string;
  pause: Pause | null;
};

/** How many waits were ended. */
export type RetryGroupResult = {
  success: true;
  queue: string;
  group: string;
  /** Partitions of an ordered group, or messages in pop mode. */
  retried: number;
};

/** How far the members have come in clearing removed data from their disks. */
export type ClearDisksStatus = {
  index: number;
  /** Whether what was removed up to `index` is in no file of any member. */
  done: boolean;
  /** Members that are still rewriting files. */
  nodesPending: number[];
  /** Members that did not respond. */
  nodesMissing: number[];
  /**
   * Nodes of standbys that have not confirmed `index`. The members wait for them up to
   * `QUEEN_RAFT_PURGE_HOLD_S`.
   */
  standbysBehind?: string[];
};

/** The age of a queue’s oldest unprocessed message in one bucket. */
export type QueueLag = {
  queueName: string;
  popCount: number | null;
  avgLagMs: number | null;
  maxLagMs: number | null;
  bucketMinutes: number;
  bucketTime: string;
};

/** Operations by bucket and queue, oldest first. */
export type QueueOps = {
  timeRange: { from: string; to: string };
  bucketMinutes: number;
  series: {
    bucket: string;
    queueName: string;
    pushRequests: number | null;
    pushMessages: number | null;
    popMessages: number | null;
    popEmpty: number | null;
    ackRequests: number | null;
    ackSuccess: number | null;
    ackFailed: number | null;
    transactions: number | null;
    partitionsCreated: number | null;
    partitionsDeleted: number | null;
    avgLagMs: number | null;
    maxLagMs: number | null;
    pushPerSecond: number | null;
    popPerSecond: number | null;
    ackPerSecond: number | null;
    emptyPerSecond: number | null;
    parkedCount: number | null;
  }[];
  queues: string[];
  /** False if a member is missing or a step left queues out. */
  complete: boolean;
  /** Members that did not respond in time. */
  nodesMissing: number[];
};

/** The options of a queue. Times are in seconds unless a name or a description says otherwise. */
export interface QueueOptions {
  /**
   * Seconds for which a pop leases its batch, at least 1. It is 60 in a queue created by a push or a pop.
   */
  leaseTime: number;
  /** Failures of one message that are redelivered. The next one creates a dead letter. */
  retryLimit: number;
  /** Keeps messages that exceed `retryLimit` or `maxDeliveries` as dead letters. */
  deadLetterQueue: boolean;
  /** The same as `deadLetterQueue`. Messages are dropped only when both options are false. */
  dlqAfterMaxRetries: boolean;
  /** Seconds for which a `transactionId` is remembered. 0 turns deduplication off. */
  dedupWindowSeconds: number;
  /** Seconds between a push and the first delivery. */
  delayedProcessing: number;
  /** Seconds without a push before a partition delivers. It debounces bursts. */
  windowBuffer: number;
  /** Turns on `retentionSeconds` and `completedRetentionSeconds`. */
  retentionEnabled: boolean;
  /** Removes messages of this age, consumed or not. 0: never. */
  retentionSeconds: number;
  /** Removes messages of this age that every group has completed. 0: never. */
  completedRetentionSeconds: number;
  /** Like `retentionSeconds`, but independent of `retentionEnabled` and of a sink hold. */
  maxWaitTimeSeconds: number;
  /** Encrypts the payloads of new messages at rest. */
  encryptionEnabled: boolean;
  /**
   * Name of an export sink. No sink reports progress to Queen TS, so any name holds messages for
   * `retentionSinkHoldMaxSeconds`.
   */
  retentionSinkHold: string;
  /**
   * With a sink hold, the minimum age at which `retentionSeconds` and `completedRetentionSeconds` remove
   * a message. From 60 to 31,536,000.
   */
  retentionSinkHoldMaxSeconds: number;
  /** Milliseconds that a long poll waits for its batch to fill. From 0 to 60,000. */
  minPopWaitTime: number;
  /** Stored, but has no effect. */
  priority: number;
  /** Stored, but has no effect. */
  retryDelay: number;
  /** Stored, but has no effect. */
  ttl: number;
  /** Stored, but has no effect. */
  maxSize: number;
  /** Ordered groups: deliveries after which an unsettled message is given up. Only when set. */
  maxDeliveries?: number;
  /**
   * Ordered groups: milliseconds that a partition waits after the 1st, 2nd, … failure of a message. The
   * last value repeats. One number or up to 32, each from 0 to 604,800,000. Only when set.
   */
  backoffMs?: readonly number[];
  /**
   * Seconds after which `windowBuffer` delivers a partition although pushes go on, counted from its
   * oldest waiting message. Only when set.
   */
  windowBufferMaxSeconds?: number;
  /**
   * Removes dead letters this long after they were created. It is independent of `retentionEnabled`. Only
   * when set.
   */
  dlqRetentionSeconds?: number;
  /**
   * Makes the queue a Kafka topic with this many partitions. Kafka consumers see the messages that are
   * stored from then on. The number can only grow, `"mode":"replace"` keeps it, and 0 removes the topic.
   * From 0 to 1,024. Only when set.
   */
  kafkaPartitions?: number;
  /**
   * With `partition`, the key of a Kafka record names the message's partition. With `ignore`, each Kafka
   * partition gets one. Only when set.
   */
  kafkaKeys?: 'partition' | 'ignore';
  /** The queue that gets a notice for each dead letter. Only when set. */
  deadLetterNoticeQueue?: string;
  /**
   * Shortens each wait of `backoffMs` by a random part of up to this share. It also applies to the
   * `backoffMs` of groups in pop mode. From 0 to 100. Only when set.
   */
  backoffJitterPercent?: number;
  /**
   * Applies compaction and `retention.bytes`. Without worker groups, removed records also leave the
   * queue. It is on in a queue that the Kafka port creates, and `"mode":"replace"` keeps it. Only when
   * set.
   */
  kafkaCleanup?: boolean;
  /**
   * Other defaults: retries with growing waits for about a day. Then `jobs` makes a dead letter, and
   * `events` pauses the partition. `live` keeps messages for a day and expects no consumer. Options that
   * you set win. Only when set.
   */
  preset?: 'jobs' | 'events' | 'live';
  /** Pauses the partition for the group instead of giving a message up. Only when set. */
  pauseOnFailure?: boolean;
  /**
   * Expired leases after which a message is given up, in both group modes. Failures do not count. Only
   * when set.
   */
  maxExpiries?: number;
  /**
   * Seconds for which transaction ids are kept, in place of `completedRetentionSeconds`, which applies if
   * this is 0. They stay for at least `dedupWindowSeconds` and 15 minutes. Older ids are found only by
   * searching the messages. Only when set.
   */
  idRetentionSeconds?: number;
  /** Keeps only the records of this many jobs, those that have ended last. 0: no limit. Only when set. */
  keepFinishedJobs?: number;
}

/** The averages of one queue. */
export type QueueRate = {
  queue: string;
  pushPerSecond: number | null;
  popPerSecond: number | null;
  ackPerSecond: number | null;
  failPerSecond: number | null;
  deadLettersPerSecond: number | null;
  /** Includes messages in flight. */
  pending: number | null;
  /** Positive while the backlog grows. */
  pendingChange: number | null;
  lagSeconds: number | null;
};

/** The queues that were not idle, busiest first. */
export type QueueRates = {
  rangeSeconds: number;
  /** False if a member is missing or a step left queues out. */
  complete: boolean;
  /** Members that did not respond in time. */
  nodesMissing: number[];
  queues: QueueRate[];
};

/** One queue with a page of its partitions. */
export type QueueStatus = {
  queue: {
    id: string;
    name: string;
    namespace: string;
    task: string;
    priority: number;
    createdAt: string;
    config: Record<string, unknown>;
  };
  partitions: {
    /** Id of a partition. A re-created partition gets a new id. */
    id: string;
    name: string;
    messages: {
      total: number;
      pending: number;
      processing: number;
      completed: number;
      deadLetter: number;
    };
    retainedBytes: number;
  }[];
  partitionCount: number;
  totals: {
    messages: {
      total: number;
      pending: number;
      processing: number;
      completed: number;
      deadLetter: number;
      /** `pending` may be too low. That of each group is exact. */
      pendingIsLowerBound?: true;
    };
  };
};

/** What a repair did. */
export type RepairResult = {
  success: true;
  queue: string;
  group: string;
  partition: string;
  action: 'retry' | 'skip' | 'dlq';
  /** The message that was acted on. */
  offset: number;
  /** True if a worker held it. That worker’s ack will fail. */
  revoked: boolean;
  deadLetterId: string | null;
};

/** A schedule with its message and its next runs. */
export interface ScheduleDetail {
  readonly name: string;
  readonly queue: string;
  readonly partition: string;
  readonly cron: string | null;
  readonly timezone: string | null;
  readonly everyMs: number | null;
  /** Which occurrences fire after an outage of more than a minute. */
  readonly missed: 'latest' | 'all' | 'none';
  /** Only when set. */
  readonly skipIfUnfinished?: boolean;
  /** The runs that `skipIfUnfinished` has skipped. */
  readonly skipped?: number;
  /** Only when set. */
  readonly job?: boolean;
  readonly paused: boolean;
  /** Null while paused. */
  readonly nextRunAt: string | null;
  /** The last occurrence that fired. */
  readonly lastRunAt: string | null;
  /** Occurrences that fired. Manual runs do not count. */
  readonly runs: number;
  /** Runs that were started by hand. Absent before the first. */
  readonly manualRuns?: number;
  /** Failed attempts to fire the next run. */
  readonly attempts: number;
  /** The cause of the last failed attempt. */
  readonly lastError: string | null;
  /** Whether the payload is encrypted at rest. */
  readonly encrypted: boolean;
  readonly createdAt: string;
  /** When its definition last changed. */
  readonly updatedAt: string;
  /**
   * Set if other schedulers read the stored cron expression differently. A PUT refuses such an
   * expression.
   */
  readonly warning?: string;
  /** The next five occurrences; empty while paused. */
  readonly nextRuns: string[];
  /** Absent when the message has none. */
  readonly headers?: Record<string, string>;
  /** Any JSON value, decrypted. */
  readonly payload: unknown;
}

/** A page of schedules, by name. */
export interface ScheduleList {
  readonly schedules: ScheduleRow[];
  readonly truncated: boolean;
  /** Pass it as `after` for the next page. */
  readonly nextAfter: string | null;
}

/** The result of a change to a schedule. */
export interface ScheduleResult {
  readonly name: string;
  readonly status: 'created' | 'updated' | 'unchanged' | 'deleted' | 'absent' | 'queued';
  /** The next five occurrences; empty while paused. */
  readonly nextRuns: string[];
  /** Of the message that a run appended. */
  readonly transactionId?: string;
  /** Of the job that a run submitted. */
  readonly jobId?: string;
}

/** A schedule without its message. */
export interface ScheduleRow {
  readonly name: string;
  readonly queue: string;
  readonly partition: string;
  readonly cron: string | null;
  readonly timezone: string | null;
  readonly everyMs: number | null;
  /** Which occurrences fire after an outage of more than a minute. */
  readonly missed: 'latest' | 'all' | 'none';
  /** Only when set. */
  readonly skipIfUnfinished?: boolean;
  /** The runs that `skipIfUnfinished` has skipped. */
  readonly skipped?: number;
  /** Only when set. */
  readonly job?: boolean;
  readonly paused: boolean;
  /** Null while paused. */
  readonly nextRunAt: string | null;
  /** The last occurrence that fired. */
  readonly lastRunAt: string | null;
  /** Occurrences that fired. Manual runs do not count. */
  readonly runs: number;
  /** Runs that were started by hand. Absent before the first. */
  readonly manualRuns?: number;
  /** Failed attempts to fire the next run. */
  readonly attempts: number;
  /** The cause of the last failed attempt. */
  readonly lastError: string | null;
  /** Whether the payload is encrypted at rest. */
  readonly encrypted: boolean;
  readonly createdAt: string;
  /** When its definition last changed. */
  readonly updatedAt: string;
  /**
   * Set if other schedulers read the stored cron expression differently. A PUT refuses such an
   * expression.
   */
  readonly warning?: string;
}

/** How full the memory budget of the state is, and who holds it. */
export interface StateBudget {
  /** For a tenant's token, what that tenant holds. */
  readonly usedBytes: number;
  /**
   * `QUEEN_STATE_MAX_BYTES` of this node. For a tenant's token, its share while no other tenant holds
   * anything.
   */
  readonly maxBytes: number;
  /** That of the budget, or of the fullest share if it is higher. */
  readonly usedRatio: number;
  /** The ten largest, the largest first. */
  readonly tenants: {
    readonly tenant: string;
    readonly usedBytes: number;
    /** What it may hold beside what the others hold now. A tenant's token gets its largest share. */
    readonly maxBytes: number;
    readonly kinds: {
      readonly jobs: number;
      readonly kv: number;
      readonly timers: number;
      readonly schedules: number;
      readonly pools: number;
      readonly streams: number;
      readonly traces: number;
      readonly other: number;
    };
  }[];
  /** The ten largest of those tenants, the largest first. */
  readonly holders: {
    readonly tenant: string;
    readonly kind: 'jobs' | 'timers' | 'kv' | 'pools';
    /** A queue, a KV namespace or a pool. */
    readonly name: string;
    /** An estimate. */
    readonly bytes: number;
  }[];
  /** A tenant has too many names of a kind to compare them all. */
  readonly truncated: boolean;
}

/** Whether KV and timers are switched on. */
export interface StateSwitches {
  kvEnabled: boolean;
  timersScheduleEnabled: boolean;
  timersFireEnabled: boolean;
}

/** The messages pushed in a range, as one point. */
export type StatusAnalytics = {
  dataPoints: { timestamp: string; messages: number }[];
  interval: 'hour';
  from: string;
  to: string;
  /** Members that did not respond in time. */
  nodesMissing: number[];
};

/** Throughput over a range, newest first, and the present totals. */
export type StatusSummary = {
  timeRange: { from: string; to: string };
  bucketMinutes: number;
  pointCount: number;
  throughput: {
    timestamp: string;
    ingested: number;
    processed: number;
    popMessages: number;
    ingestedPerSecond: number;
    processedPerSecond: number;
    popPerSecond: number;
    avgLagMs: number | null;
    maxLagMs: number | null;
    avgEventLoopLagMs: number | null;
    maxEventLoopLagMs: number | null;
    ackFailed: number;
    dlqCount: number;
    queenCpuUserPct: number | null;
    queenCpuSysPct: number | null;
    queenRssMb: number | null;
  }[];
  queues: {
    id: string;
    name: string;
    namespace: string;
    task: string;
    partitions: number;
    totalConsumed: number;
  }[];
  messages: {
    total: number;
    pending: number;
    processing: number;
    completed: number;
    deadLetter: number;
    /** `pending` may be too low. That of each group is exact. */
    pendingIsLowerBound?: true;
    /** Failed acks in the range. */
    failed: number;
    requests: { push: number; pop: number; ack: number };
    batchEfficiency: { push: number; pop: number; ack: number };
  };
  leases: { active: number; partitionsWithLeases: number; totalBatchSize: number };
  deadLetterQueue: {
    totalMessages: number;
    currentMessages: number;
    /** Among the newest 200 dead letters, like `topErrors`. */
    affectedPartitions: number;
    topErrors: { error: string; count: number }[];
  };
  /** Empty for a tenant, and for a token with grants. */
  workers: WorkerRow[];
  errors: { ackFailed: number; dlqMessages: number };
  /** Members that did not respond in time. */
  nodesMissing?: number[];
};

export type StreamPartitionList = {
  readonly success: true;
  readonly partitions: readonly {
    /** Id of a partition. A re-created partition gets a new id. */
    readonly partition_id: string;
    readonly partition: string;
    readonly queue: string;
    readonly updated_at: string;
    /** Changes with the partition's state; 0 while it has none. */
    readonly state_version: number;
    /** The group has settled every message. */
    readonly caught_up?: boolean;
  }[];
  /** Id of a partition. A re-created partition gets a new id. */
  readonly next: string | null;
  /** The broker's clock, in milliseconds since the epoch. */
  readonly now_ms: number;
};

export type StreamQuery = {
  readonly query_id: string;
  readonly name: string;
  readonly source_queue: string;
  readonly sink_queue: string | null;
  readonly config_hash: string;
  readonly created_at: string;
  readonly updated_at: string;
};

export type StreamStateRows = {
  readonly success: true;
  readonly rows: readonly {
    readonly key: string;
    readonly value: unknown;
    readonly updated_at: string;
  }[];
  /** Changes with the partition's state; 0 while it has none. */
  readonly state_version: number;
  /** The broker's clock, in milliseconds since the epoch. */
  readonly now_ms: number;
};

/** Process figures by member and bucket. */
export type SystemMetrics = {
  timeRange: { from: string; to: string };
  bucketMinutes: number;
  replicaCount: number;
  replicas: {
    hostname: string;
    port: number | null;
    /** The node id. */
    workerId: number;
    timeSeries: {
      timestamp: string;
      sampleCount: number;
      metrics: {
        /** Microseconds per second. */
        cpu: { user_us: GaugeRange; system_us: GaugeRange };
        memory: { rss_bytes: GaugeRange; heap_used_bytes: GaugeRange };
        event_loop: { lag_ms: GaugeRange };
        /** Queued commands, unapplied entries, and log since the last checkpoint. */
        raft: { inflight: GaugeRange; applied_lag: GaugeRange; log_bytes: GaugeRange };
      };
    }[];
  }[];
  pointCount: number;
  /** Members that did not respond in time. */
  nodesMissing: number[];
};

export interface TimerPage {
  readonly rows: PendingTimer[];
  readonly truncated: boolean;
  /** Pass it as `after` for the next page. */
  readonly nextAfter: string | null;
}

/** A page of the queues that have pending timers. */
export interface TimerQueuePage {
  readonly queues: { readonly queue: string; readonly count: number }[];
  readonly truncated: boolean;
  /** Pass it as `after` for the next page. */
  readonly nextAfter: string | null;
}

/** The result of a schedule or a cancel. */
export interface TimerResult {
  /** False only with `absent`. */
  readonly ok: boolean;
  /** `absent`: the timer has fired, was cancelled, or never existed. */
  readonly status: 'scheduled' | 'rescheduled' | 'cancelled' | 'absent';
  readonly queue: string;
  readonly timerKey: string;
  readonly txn: string | null;
  /** Of a schedule: the id that the message will have. */
  readonly messageId?: string;
  /** The timer does not fire earlier. */
  readonly deliverAt?: string;
}

/** A page of names, in their order. The counts are those of the retained events. */
export type TraceNamePage = {
  readonly trace_names: readonly {
    readonly trace_name: string;
    readonly trace_count: number;
    readonly message_count: number;
    readonly last_seen: string;
  }[];
  readonly total: number;
  readonly pagination: { readonly limit: number; readonly offset: number };
};

/** A page of events, newest first. */
export type TracePage = {
  readonly traces: readonly TraceRecord[];
  /** The same as `traces`. */
  readonly events: readonly TraceRecord[];
  readonly total: number;
  readonly pagination: { readonly limit: number; readonly offset: number };
};

/** One event. The broker repeats most fields in snake case. */
export type TraceRecord = {
  readonly traceId: string;
  /** Id of a partition. A re-created partition gets a new id. */
  readonly partitionId: string | null;
  readonly messageId: string | null;
  readonly transactionId: string;
  readonly consumerGroup: string | null;
  readonly eventType: string;
  readonly worker: string | null;
  readonly names: readonly string[];
  readonly createdAt: string;
  readonly queue_name: string | null;
  readonly partition_name: string | null;
  readonly data: unknown;
};

/** What the next delivery waits for. Later brokers may add reasons. */
export type WaitReason =
  | 'empty'
  | 'subscription_start'
  | 'paused'
  | 'mode_change'
  | 'leased'
  | 'backoff'
  | 'children'
  | 'window'
  | 'delayed'
  | 'receipts'
  | 'rate_limit'
  | 'inflight_limit'
  | 'no_consumer'
  | 'ready';

/** The requests that the members received, by bucket, newest first. */
export type WorkerMetrics = {
  timeRange: { from: string; to: string };
  bucketMinutes: number;
  pointCount: number;
  timeSeries: {
    timestamp: string;
    pushRequests: number;
    popRequests: number;
    ackRequests: number;
    pushMessages: number;
    popMessages: number;
    ackMessages: number;
    pushPerSecond: number;
    popPerSecond: number;
    ackPerSecond: number;
    jobsDone: number;
    avgEventLoopLagMs: number | null;
    maxEventLoopLagMs: number | null;
    avgLagMs: number | null;
    maxLagMs: number | null;
    ackSuccess: number;
    ackFailed: number;
    dlqCount: number;
  }[];
  workers: WorkerRow[];
  queues: {
    queueName: string;
    popCount: number;
    avgLagMs: number | null;
    maxLagMs: number | null;
  }[];
  summary: {
    totalPushMessages: number;
    totalPopMessages: number;
    totalAckMessages: number;
    totalPushRequests: number;
    totalPopRequests: number;
    totalAckRequests: number;
    totalAckFailed: number;
    totalDlq: number;
    pendingMessages: number;
  };
  /** Members that did not respond in time. */
  nodesMissing: number[];
};

export type BlockList = {
  readonly blocks: readonly {
    readonly key: string;
    readonly sub: string;
    readonly reason: string | null;
    readonly at: string;
  }[];
};

export type ClientToken = {
  readonly token: string;
  readonly sub: string;
  readonly key: string;
  readonly expiresAt: string;
  /** In seconds. */
  readonly expiresIn: number;
};

export type KeyList = {
  readonly keys: readonly {
    readonly id: string;
    readonly cluster_id: string;
    readonly name: string;
    readonly key_hash: string;
    readonly grants: readonly {
      readonly queue?: string;
      readonly kv?: string;
      readonly timers?: string;
      readonly partition?: string;
      readonly group?: string;
      readonly key?: string;
      readonly ops: readonly ('produce' | 'prioritize' | 'consume' | 'read' | 'write')[];
    }[];
    readonly limits: {
      readonly key_rps?: number;
      readonly key_burst?: number;
      readonly sub_rps?: number;
      readonly sub_burst?: number;
    };
    readonly token_ttl_max_s: number;
    readonly created_at: string;
    /** The number of blocked subjects. */
    readonly blocked: number;
  }[];
};

export type ChangedPartition = {
  /** Id of a partition. A re-created partition gets a new id. */
  id: string;
  name: string;
  lastOffset: number;
  logStart: number;
  lastWriteAt: string | null;
};

export type DeadLetterFields = {
  id: string;
  queue: string;
  partition: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partitionId: string;
  /** The same as `failedAt`. */
  createdAt: string;
  consumerGroup: string;
  /** Position in the partition, starting at 0. */
  offset: number;
  messageId: string;
  transactionId: string;
  /** Only in a replayed dead letter: the transaction id that it was first pushed with. */
  originalTransactionId?: string;
  /** Absent when the message has none. */
  headers?: Record<string, string>;
  errorMessage: string;
  /** Present when the error of the ack had a stack. */
  errorStack?: string;
  retryCount: number;
  failedAt: string;
  /** This field and the following ones appear only in pop mode. */
  mode?: 'pop';
  /** `retries_exhausted`, `max_deliveries` or `rejected`. */
  reason?: string;
  deliveryAttempt?: number;
  failureCount?: number;
  firstDeliveredAt?: string;
  lastDeliveredAt?: string;
  lastError?: string;
  lastWorker?: string | null;
};

export type FetchedRecordFields = {
  /** Position in the partition, starting at 0. */
  offset: number;
  transactionId: string;
  /** `recover --salvage` has given the message up. Its ids and its payload are placeholders. */
  lost?: true;
  /** Only in a replayed dead letter: the transaction id that it was first pushed with. */
  originalTransactionId?: string;
  /** Absent when the message has none. */
  headers?: Record<string, string>;
  ts: string;
};

export type FoundMessageFields = {
  id: string;
  transactionId: string;
  /** Only in a replayed dead letter: the transaction id that it was first pushed with. */
  originalTransactionId?: string;
  /** Absent when the message has none. */
  headers?: Record<string, string>;
  traceId: string | null;
  producerSub: string | null;
  createdAt: string;
  /** Position in the partition, starting at 0. */
  offset: number;
  queue: string;
  partition: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partitionId: string;
  status: 'pending' | 'processing' | 'completed' | 'dead_letter';
  /** The groups for which a repair has skipped it in the last 90 days. */
  skippedBy?: string[];
  /**
   * Set if a search has found a message that only this group has. The offset and status are the group's
   * own.
   */
  filteredGroup?: string;
  busStatus: { consumedBy: number; totalGroups: number };
  queuePath: string;
  namespace: string;
  task: string;
  /** False when the payload was omitted to limit the page size. */
  payloadAvailable: boolean;
  leaseExpiresAt: string | null;
  isEncrypted: boolean;
  /** `recover --salvage` has given the message up. Its ids and its payload are placeholders. */
  lost?: true;
};

export type GaugeRange = { avg: number; min: number; max: number; last: number };

export type KvRowFields = {
  key: string;
  /** In the response to a repeated write: the value was too large to be remembered. */
  valueOmitted?: true;
  /** Grows with every write of the key, also across deletion and expiry. */
  version: number;
  expiresAt: string | null;
  updatedAt: string;
  expired?: true;
};

/** Who paused a queue, group or partition, when and why. */
export type Pause = {
  /** What was paused. */
  scope: 'queue' | 'group';
  /** Only when the group was paused in one partition. */
  partitionOnly?: boolean;
  by: string | null;
  reason: string | null;
  at: string;
  /** Null: until it is resumed. */
  until: string | null;
};

export type WorkerRow = {
  hostname: string;
  /** The node id. */
  workerId: number;
  avgEventLoopLagMs: number | null;
  maxEventLoopLagMs: number | null;
  /** Items of the pushes and acks that it received. */
  messagesProcessed: number;
};

export type EphemeralDepth = {
  queue: string;
  group: string | null;
  tier: 'declared' | 'implicit';
  pending: number;
  partitionsPending: number;
  bytes: number;
  partitions: { partition: string; pending: number; bytes: number }[];
  groups: {
    group: string;
    pending: number;
    /** Messages dropped before the group acknowledged them. */
    skipped: number;
  }[];
};

export type EphemeralQueueList = {
  queues: {
    queue: string;
    tier: 'declared' | 'implicit';
    /** Number of messages. */
    depth: number;
    /** Total payload size. */
    bytes: number;
    /** Partitions that have messages. */
    partitions: number;
    groups: number;
    drops: { bounds: number; ttl: number; retry: number };
    /** The options in effect on this node. */
    options: {
      maxBytes: number;
      maxLength: number;
      policy: 'reject' | 'dropOldest';
      ttlSeconds: number;
      leaseSeconds: number;
      retryLimit: number;
      windowBuffer: { ms: number; count: number } | null;
    };
    /** The options that were declared; only if asked for. */
    ownOptions?: {
      /** Payload bytes; default 16 MiB. */
      maxBytes?: number;
      /** Messages; default 10000. */
      maxLength?: number;
      /** When full; default `reject`. */
      policy?: 'reject' | 'dropOldest';
      /** Older messages are dropped; default 0: never. */
      ttlSeconds?: number;
      /** Seconds until an unacknowledged message is redelivered; default 30. */
      leaseSeconds?: number;
      /** Maximum number of redeliveries; default 5. */
      retryLimit?: number;
      /** Holds a long poll until `count` messages are ready, for at most `ms` milliseconds; default: off. */
      windowBuffer?: { ms: number; count: number };
    };
  }[];
  count: number;
  /**
   * Memory used by the ephemeral queues of this node. With tenants or grants, the sum of `bytes` of the
   * listed queues.
   */
  cellBytes: number;
};

export type EphemeralReset = { queue: string; dropped: number };

export type GroupRow = {
  name: string;
  topics: string[];
  queueName: string;
  /** Partitions with a cursor. */
  members: number;
  partitionCursors: number;
  partitionsWithLag: number;
  /** Pending messages at its cursors. If it has more, `totals` has them all. */
  totalLag: number;
  /** The age of the oldest of them. */
  maxTimeLag: number;
  state: 'Lagging' | 'Stable' | 'Dead';
  storage: 'segments';
  kind: 'queen';
  subscriptionMode: 'all' | 'new' | 'timestamp' | null;
  subscriptionTimestamp: string | null;
  subscriptionCreatedAt: string | null;
  conflation: boolean;
  filtered?: true;
  where?: string;
  /**
   * With `totals=true`, and whenever the group has messages in partitions without a cursor, which it also
   * covers.
   */
  totals: {
    mode: 'ordered' | 'pop';
    /** Includes messages in flight. */
    pending: number;
    inFlight: number;
    deadLetters: number;
    partitionsWithLag: number;
    lagSeconds: number;
    oldestPendingAt: string | null;
  };
};

export type Health = {
  status: 'healthy' | 'settling';
  /** Why the node is not ready. */
  reason?:
    | 'starting'
    | 'stopped'
    | 'identity_refused'
    | 'no_leader'
    | 'leader_unreachable'
    | 'quorum_lost'
    | 'apply_lag'
    | 'catching_up';
  engine: 'raft';
  version: string;
};

export type TenantList = {
  tenants: {
    kind: 'durable';
    enabled: boolean;
    maxQueues: number | null;
    maxBytes: number | null;
    maxMessagesPerSecond: number | null;
    tenant: string;
    usage: { queues: number; bytes: number };
    kv?: {
      kind: 'kv';
      enabled: boolean;
      maxRows: number | null;
      maxBytes: number | null;
      maxTimers: number | null;
      maxTimerHorizonSeconds: number | null;
      maxReadsPerSecond: number | null;
      maxWritesPerSecond: number | null;
      usage: { rows: number; bytes: number; timers: number };
    };
    streams?: {
      kind: 'streams';
      enabled: boolean;
      maxQueries: number | null;
      usage: { queries: number };
    };
  }[];
  total: number;
  limit: number;
  offset: number;
};

export type MessageDetail = {
  id: string;
  transactionId: string;
  /** Any JSON value, byte for byte as pushed. */
  data: unknown;
  /** Any JSON value, byte for byte as pushed. */
  payload: unknown;
  /** Only in a replayed dead letter: the transaction id that it was first pushed with. */
  originalTransactionId?: string;
  /** Absent when the message has none. */
  headers?: Record<string, string>;
  traceId: string | null;
  producerSub: string | null;
  createdAt: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partitionId: string;
  partition: string;
  queue: string;
  queuePath: string;
  namespace: string;
  task: string;
  status: 'pending' | 'processing' | 'completed' | 'dead_letter';
  errorMessage: string | null;
  retryCount: number;
  isEncrypted: boolean;
  /** `recover --salvage` has given the message up. Its ids and its payload are placeholders. */
  lost?: true;
  queueConfig: QueueOptions;
  mode: {
    hasQueueMode: boolean;
    busGroupsCount: number;
    type: 'none' | 'queue' | 'bus' | 'hybrid';
  };
  consumerGroups: {
    name: string;
    committed: number;
    consumed: boolean;
    leaseExpiresAt: string | null;
  }[];
};

export type Overview = {
  queues: number;
  partitions: number;
  namespaces: number;
  tasks: number;
  messages: {
    total: number;
    pending: number;
    processing: number;
    completed: number;
    failed: number;
    deadLetter: number;
    /** `pending` may be too low. That of each group is exact. */
    pendingIsLowerBound?: true;
  };
  lag: {
    /** Seconds. */
    time: { avg: number; median: number; min: number; max: number };
    offset: { avg: number; median: number; min: number; max: number };
  };
  timestamp: string;
  statsAge: 0;
};

export type PartitionRows = {
  partitions: {
    /** Id of a partition. A re-created partition gets a new id. */
    id: string;
    name: string;
    createdAt: string;
    messages: {
      total: number;
      pending: number;
      processing: number;
      completed: number;
      deadLetter: number;
    };
    stats: {
      total: number;
      pending: number;
      processing: number;
      completed: number;
      deadLetter: number;
    };
    cursor: { totalConsumed: number; batchesConsumed: number };
    lastActivity: string | null;
    oldestMessage: string | null;
    newestMessage: string | null;
    retainedBytes: number;
  }[];
  /** `after` of the next page; null on the last page. */
  next: string | null;
};

export type QueueDetail = {
  route?: QueueRoute;
  id: string;
  name: string;
  namespace: string;
  task: string;
  createdAt: string;
  options: QueueOptions;
  segments: { segments: number; messages: number };
  totals: {
    total: number;
    /** Includes leased messages. */
    pending: number;
    processing: number;
    completed: number;
    failed: null;
    deadLetter: number;
    /** `pending` may be too low. That of each group is exact. */
    pendingIsLowerBound?: true;
  };
  retainedBytes: number;
  /**
   * An estimate of what its messages take on the disk of the node that responds, after compression.
   * Absent on a node without a disk.
   */
  diskBytes?: number;
  /** The configs that Kafka clients have set on a topic. */
  kafkaConfigs?: Record<string, string>;
  /**
   * Only in a topic: what its Kafka partitions retain. A message that workers have too is stored once,
   * and counts in both sizes.
   */
  kafkaRetainedBytes?: number;
  /** Total number of partitions, when the page does not show them all. */
  partitionCount?: number;
};

export type QueueList = {
  queues: QueueRow[];
  kvRows: number;
  /** 0 for a token with grants. */
  kvBytes: number;
  timerRows: number;
  timerBytes: number;
  /** With `totals=true`: queues that match, on all pages. */
  total: number;
};

export type QueueRow = {
  id: string;
  name: string;
  queue: string;
  namespace: string;
  task: string;
  storage: 'segments';
  partitions: number;
  segments: { segments: number; messages: number };
  /** `pending` excludes leased messages. */
  messages: {
    total: number;
    pending: number;
    processing: number;
    completed: number;
    deadLetter: number;
    /** `pending` may be too low. That of each group is exact. */
    pendingIsLowerBound?: true;
  };
  route?: QueueRoute;
  retainedBytes: number;
  options: QueueOptions;
  createdAt: string;
  /** With `totals=true`: age of the oldest pending message. */
  lagSeconds: number;
  oldestPendingAt?: string | null;
  partitionsWithLag?: number;
  /** With `totals=true`: groups that read the queue. */
  groups: number;
};
