// The TypeScript types that are generated from the OpenAPI document, and how each differs from its schema.

/** Fields are named by their path, such as `members.lag`. Arrays add no step to a path. */
export interface ResponseType {
  /** A JSON pointer below `components.schemas`. Default: the name of the type. */
  readonly schema?: string;
  /** Fields that the type lacks, because they only repeat another or hold a constant for Queen MQ's clients. */
  readonly omit?: readonly string[];
  /** A released type cannot gain a required field: programs construct its values in tests. */
  readonly optional?: readonly string[];
  /** Fields that were released as `Record<string, unknown>`. */
  readonly untyped?: readonly string[];
  /** `fields` makes every field read-only, and `arrays` every array. */
  readonly readonly?: readonly ('fields' | 'arrays')[];
  /** Programs can augment an interface, whereas an alias is assignable to a `Record`. Each stays as released. */
  readonly isInterface?: true;
  /** Programs build it, as they do a request: it is read-only, and an optional field may be undefined. */
  readonly isSent?: boolean;
  /** Only the types of routes refer to it. */
  readonly isLocal?: true;
}

const INTERFACE = { isInterface: true } as const;
const READONLY_INTERFACE = { isInterface: true, readonly: ['fields'] } as const;
const IMMUTABLE = { readonly: ['fields', 'arrays'] } as const;

/** Types that the SDK exports. */
const PUBLIC: Readonly<Record<string, ResponseType>> = {
  Caller: { ...INTERFACE, ...IMMUTABLE, optional: ['pushLimits'] },
  ClusterMember: {
    ...READONLY_INTERFACE,
    schema: 'Membership/properties/members/items',
    optional: ['lastAckMs', 'matched', 'supportedVersion'],
  },
  ClusterMembers: { schema: 'MemberFactsList' },
  ConfiguredQueue: {
    ...READONLY_INTERFACE,
    schema: 'ConfigureAnswer',
    optional: ['queueId', 'partitionId', 'storage'],
  },
  ConsumerList: {},
  DlqSignatures: {},
  Explanation: { ...INTERFACE, optional: ['holder'] },
  FlowControl: {},
  FlowControlChange: {},
  FlowControlList: {},
  FeedEntry: {},
  FeedPage: {},
  FiredTimer: IMMUTABLE,
  QueueRoute: {},
  FoundPartitions: IMMUTABLE,
  GroupConsumers: { schema: 'ConsumerList/properties/groups/items' },
  GroupPartition: INTERFACE,
  GroupPartitionPage: INTERFACE,
  History: {},
  KafkaGroupDetail: READONLY_INTERFACE,
  KafkaGroupList: READONLY_INTERFACE,
  KafkaGroupRow: READONLY_INTERFACE,
  HistoryPoint: { schema: 'History/properties/points/items' },
  LinkStatus: {},
  MemberFacts: { optional: ['identityRefused', 'clusterClockOffsetMs', 'internalErrors'] },
  Membership: {
    ...READONLY_INTERFACE,
    optional: [
      'nodeId',
      'viewAgeMs',
      'clusterVersion',
      'joint',
      'membershipIndex',
      'membershipCommitted',
      'changeInFlight',
      'lastLogIndex',
      'committedIndex',
      'liveWithinMs',
      'promoteMaxLag',
    ],
  },
  ModeState: {
    ...READONLY_INTERFACE,
    schema: 'ModeAnswer',
    optional: [
      'success',
      'drainTimedOutAt',
      'inFlight.holes',
      'inFlight.partitions',
      'inFlight.latestDeadline',
    ],
  },
  PendingTimer: { ...READONLY_INTERFACE, schema: 'TimerRow', omit: ['payloadZstd', 'claimed'] },
  PopModeOptions: { ...INTERFACE, schema: 'ModeAnswer/properties/options', readonly: ['arrays'] },
  Pool: {},
  PoolKey: {},
  PoolKeyDetail: {},
  PoolKeyList: {},
  PoolKeyPause: {},
  PoolList: {},
  PoolOverrideList: {},
  PurgeQueueResult: {},
  EraseResult: {},
  FoundEntity: {},
  PartitionPauseChange: {},
  RetryGroupResult: {},
  ClearDisksStatus: {},
  QueueLag: { schema: 'QueueLag/items' },
  QueueOps: { omit: ['series.partitionCount'] },
  QueueOptions: { ...INTERFACE, readonly: ['arrays'], omit: ['maxQueueSize'] },
  QueueRate: { schema: 'QueueRates/properties/queues/items' },
  QueueRates: {},
  QueueStatus: {
    untyped: ['queue.config'],
    optional: [
      'partitions.createdAt',
      'partitions.stats',
      'partitions.cursor',
      'partitions.lastActivity',
      'partitions.oldestMessage',
      'partitions.newestMessage',
    ],
  },
  RepairResult: {},
  ScheduleDetail: READONLY_INTERFACE,
  ScheduleList: READONLY_INTERFACE,
  ScheduleResult: READONLY_INTERFACE,
  ScheduleRow: READONLY_INTERFACE,
  StateBudget: { ...READONLY_INTERFACE, schema: 'StateBudgetAnswer' },
  StateSwitches: {
    ...INTERFACE,
    schema: 'Switches',
    optional: ['quotaTenants', 'quotaAgeMs', 'quotaHot'],
  },
  StatusAnalytics: {},
  StatusSummary: {
    omit: [
      'throughput.minFreeSlots',
      'throughput.dbErrors',
      'throughput.dbPoolActive',
      'throughput.dbPoolIdle',
      'throughput.dbPoolSize',
      'leases.totalAcked',
      'errors.dbErrors',
      'statsAge',
      'engine',
    ],
  },
  StreamPartitionList: IMMUTABLE,
  StreamQuery: { ...IMMUTABLE, schema: 'StreamQueryList/properties/queries/items' },
  StreamStateRows: IMMUTABLE,
  SystemMetrics: {},
  TimerPage: { ...READONLY_INTERFACE, schema: 'TimerListAnswer/anyOf/0' },
  TimerQueuePage: { ...READONLY_INTERFACE, schema: 'TimerQueuesAnswer' },
  TimerResult: READONLY_INTERFACE,
  TraceNamePage: { ...IMMUTABLE, schema: 'TraceNameList' },
  TracePage: { ...IMMUTABLE, schema: 'TraceList' },
  TraceRecord: {
    ...IMMUTABLE,
    schema: 'TraceEvent',
    optional: ['message_payload'],
  },
  WaitReason: { schema: 'GroupPartition/properties/reason' },
  WorkerMetrics: { omit: ['timeSeries.dbErrors', 'summary.totalDbErrors'] },
};

/** Parts of the SDK's types, such as those whose payload has a type parameter. */
const PARTS: Readonly<Record<string, ResponseType>> = {
  BlockList: IMMUTABLE,
  ClientToken: IMMUTABLE,
  KeyList: IMMUTABLE,
  ChangedPartition: {
    schema: 'ChangedAnswer/properties/entries/items/anyOf/0/properties/partitions/items',
  },
  DeadLetterFields: { schema: 'DeadLetter', optional: ['payload'] },
  FetchedRecordFields: {
    schema: 'FetchAnswer/properties/entries/items/properties/records/items',
  },
  FoundMessageFields: {
    schema: 'MessageRow',
    optional: ['payload', 'txnHash', 'segment', 'queueStatus', 'queuePriority'],
  },
  GaugeRange: {},
  JobFields: {
    schema: 'JobDetail',
    isSent: true,
    optional: ['partition', 'attempts', 'submittedAt'],
  },
  KvRowFields: { schema: 'KvRow' },
  Pause: {},
  ListedGroup: { schema: 'GroupRow' },
  ListedQueue: { schema: 'QueueRow' },
  ListedQueues: { schema: 'QueueListing/anyOf/0' },
  WorkerRow: { omit: ['freeSlots', 'dbConnections', 'jobQueueSize'] },
};

/** By the name of the type. */
export const RESPONSE_TYPES = { ...PUBLIC, ...PARTS };
