// The routes and their bodies, as the OpenAPI document describes them. Times are ISO strings.
// `npm run openapi` generates this file: do not edit it.

export interface Routes {
  'POST /api/v1/lease/:leaseId/extend': { body?: ExtendBody | undefined; response: ExtendAnswer };
  'POST /api/v1/configure': { body: ConfigureBody; response: ConfiguredQueue };
  'POST /api/v1/configure/check': { body: CheckBody; response: CheckResult };
  'PUT /api/v1/resources/queues/:queue/kafka-configs': {
    body: KafkaConfigsBody;
    response: KafkaConfigsResult;
  };
  'GET /api/v1/resources/queues': {
    query:
      'namespace' | 'task' | 'search' | 'limit' | 'offset' | 'sort' | 'order' | 'totals' | 'stats';
    response: QueueListing;
  };
  'GET /api/v1/resources/queues/:queue': {
    query: 'limit' | 'offset' | 'includePartitions';
    response: QueueDetail;
  };
  'DELETE /api/v1/resources/queues/:queue': { query: 'force'; response: DeleteQueueAnswer };
  'GET /api/v1/resources/queues/:queue/depth': {
    query: 'group' | 'limit' | 'offset' | 'includePartitions';
    response: QueueDepth;
  };
  'GET /api/v1/resources/queues/:queue/sizes': { query: 'limit' | 'offset'; response: QueueSizes };
  'DELETE /api/v1/resources/queues/': { query: 'force'; response: DeleteQueueAnswer };
  'GET /api/v1/resources/namespaces': { response: NamespaceList };
  'GET /api/v1/resources/tasks': { response: TaskList };
  'GET /api/v1/resources/overview': { response: Overview };
  'GET /api/v1/resources/partitions': {
    query: 'queue' | 'limit' | 'offset';
    response: BusiestPartitions;
  };
  'POST /api/v1/stats/refresh': { response: RefreshAnswer };
  'GET /api/v1/dlq': {
    query: 'queue' | 'consumerGroup' | 'limit' | 'offset';
    response: DeadLetterList;
  };
  'DELETE /api/v1/dlq': { query: 'queue' | 'consumerGroup'; response: PurgeAnswer };
  'POST /api/v1/dlq/:id/replay': { body?: ReplayBody | undefined; response: ReplayAnswer };
  'POST /api/v1/dlq/:id/replay/edited': { body: EditedReplayBody; response: ReplayAnswer };
  'POST /api/v1/messages/:partitionId/:transactionId/retry': {
    body?: ReplayBody | undefined;
    response: ReplayAnswer;
  };
  'DELETE /api/v1/messages/:partitionId/:transactionId': { response: DeletedMessage };
  'GET /api/v1/messages/:partitionId/:transactionId': { response: MessageDetail };
  'GET /api/v1/dead-letters/search': {
    query:
      | 'queue'
      | 'consumerGroup'
      | 'partition'
      | 'error'
      | 'signature'
      | 'from'
      | 'to'
      | 'cursor'
      | 'limit'
      | 'order';
    response: DeadLetterSearchStep;
  };
  'GET /api/v1/dead-letters/count': {
    query:
      'queue' | 'consumerGroup' | 'partition' | 'error' | 'signature' | 'from' | 'to' | 'cursor';
    response: DeadLetterCountStep;
  };
  'POST /api/v1/dead-letters/redrive': {
    body: DeadLetterRedriveBody;
    response: DeadLetterRedriveStep;
  };
  'POST /api/v1/dead-letters/purge': { body: DeadLetterPurgeBody; response: DeadLetterPurgeStep };
  'GET /api/v1/consumer-groups': {
    query: 'queue' | 'group' | 'limit' | 'offset' | 'totals';
    response: GroupList;
  };
  'GET /api/v1/consumer-groups/:group': { response: GroupDetail };
  'DELETE /api/v1/consumer-groups/:group': { query: 'deleteMetadata'; response: DeletedGroup };
  'GET /api/v1/consumer-groups/lagging': {
    query: 'minLagSeconds' | 'limit' | 'offset';
    response: LaggingList;
  };
  'POST /api/v1/consumer-groups/positions': { body: PositionsBody; response: PositionsAnswer };
  'DELETE /api/v1/consumer-groups/:group/queues/:queue': {
    query: 'deleteMetadata';
    response: DeletedGroup;
  };
  'POST /api/v1/consumer-groups/:group/subscription': {
    body: SubscriptionBody;
    response: SubscriptionAnswer;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/seek': {
    query: 'timestamp' | 'toEnd';
    body?: SeekBody | undefined;
    response: SeekAnswer;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/seek': {
    query: 'partition' | 'timestamp' | 'toEnd';
    body?: SeekBody | undefined;
    response: SeekAnswer;
  };
  'GET /api/v1/kafka/groups': { query: 'queue' | 'after' | 'limit'; response: KafkaGroupList };
  'GET /api/v1/kafka/groups/:group': { response: KafkaGroupDetail };
  'GET /api/v1/resources/queues/:queue/partitions': {
    query: 'limit' | 'after' | 'name' | 'search';
    response: PartitionPage;
  };
  'GET /api/v1/consumer-groups/:group/queues/:queue/partitions': {
    query: 'limit' | 'after' | 'name' | 'search' | 'sort' | 'consistent';
    response: GroupPartitionPage;
  };
  'GET /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/explain': {
    query: 'partition';
    response: Explanation;
  };
  'PUT /api/v1/consumer-groups/:group/queues/:queue/mode': { body: ModeBody; response: ModeState };
  'GET /api/v1/consumer-groups/:group/queues/:queue/mode': { response: ModeState };
  'DELETE /api/v1/consumer-groups/:group/queues/:queue/mode': {
    query: 'inFlight' | 'expectedVersion' | 'dryRun';
    response: ModeState;
  };
  'PUT /api/v1/task-queues/:queue': { body: TaskQueueBody; response: TaskQueue };
  'GET /api/v1/consumer-groups/:group/queues/:queue/inflight': {
    query: 'partition' | 'state' | 'limit' | 'after' | 'offset';
    response: InFlightAnswer;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/inflight/release': {
    body?: ReclaimBody | undefined;
    response: ReclaimAnswer;
  };
  'POST /api/v1/receipt/renew': { body: RenewBody; response: RenewAnswer };
  'POST /api/v1/system/receipt-keys': { response: ReceiptKeyAnswer };
  'PUT /api/v1/consumer-groups/:group/queues/:queue/limits': {
    body: LimitsBody;
    response: FlowControlChange;
  };
  'GET /api/v1/consumer-groups/:group/queues/:queue/limits': { response: FlowControl };
  'GET /api/v1/flow-control': { query: 'queue' | 'limit' | 'offset'; response: FlowControlList };
  'POST /api/v1/consumer-groups/:group/queues/:queue/pause': {
    body?: PauseBody | undefined;
    response: FlowControlChange;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/resume': { response: FlowControlChange };
  'POST /api/v1/resources/queues/:queue/pause': {
    body?: PauseBody | undefined;
    response: FlowControlChange;
  };
  'POST /api/v1/resources/queues/:queue/resume': { response: FlowControlChange };
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause': {
    query: 'partition';
    body?: PauseBody | undefined;
    response: PartitionPauseChange;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/resume': {
    query: 'partition';
    response: PartitionPauseChange;
  };
  'GET /api/v1/pools': { query: 'after' | 'limit'; response: PoolList };
  'PUT /api/v1/pools/:pool': { body: PoolBody; response: PoolChange };
  'GET /api/v1/pools/:pool': { response: Pool };
  'DELETE /api/v1/pools/:pool': { response: PoolDeletion };
  'GET /api/v1/pools/:pool/keys': { query: 'after' | 'limit' | 'paused'; response: PoolKeyList };
  'GET /api/v1/pools/:pool/overrides': { query: 'after' | 'limit'; response: PoolOverrideList };
  'GET /api/v1/pools/:pool/keys/:key': { query: 'key'; response: PoolKeyDetail };
  'PUT /api/v1/pools/:pool/keys/:key': { query: 'key'; body: PoolKeyBody; response: PoolKeyChange };
  'DELETE /api/v1/pools/:pool/keys/:key': { query: 'key'; response: PoolKeyChange };
  'POST /api/v1/pools/:pool/keys/:key/pause': {
    query: 'key';
    body?: PauseBody | undefined;
    response: PoolKeyPause;
  };
  'POST /api/v1/pools/:pool/keys/:key/resume': { query: 'key'; response: PoolKeyPause };
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause-key': {
    query: 'partition';
    body?: PauseBody | undefined;
    response: PoolKeyPause;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/repair': {
    query: 'partition';
    body: RepairBody;
    response: RepairResult;
  };
  'POST /api/v1/consumer-groups/:group/queues/:queue/retry': { response: RetryGroupResult };
  'POST /api/v1/resources/queues/:queue/purge': {
    body?: PurgeQueueBody | undefined;
    response: PurgeQueueResult;
  };
  'GET /api/v1/find/entity': { query: 'name' | 'queue' | 'limit'; response: FoundEntity };
  'DELETE /api/v1/resources/queues/:queue/partitions/:partition': {
    query: 'partition' | 'keepCopies';
    response: EraseResult;
  };
  'POST /api/v1/system/clear-disks': {
    body?: ClearDisksBody | undefined;
    response: ClearDisksStatus;
  };
  'GET /api/v1/messages': {
    query:
      'queue' | 'partition' | 'namespace' | 'task' | 'status' | 'from' | 'to' | 'limit' | 'offset';
    response: MessageList;
  };
  'GET /api/v1/find/messages': {
    query: 'transactionId' | 'text' | 'queue' | 'partition' | 'from' | 'to' | 'cursor' | 'limit';
    response: FoundMessages;
  };
  'GET /api/v1/find/partitions': { query: 'name' | 'limit'; response: FoundPartitions };
  'POST /api/v1/traces': { body: TraceBody; response: TraceRecorded };
  'GET /api/v1/traces/names': { query: 'limit' | 'offset'; response: TraceNamePage };
  'GET /api/v1/traces/by-name/:traceName': { query: 'limit' | 'offset'; response: TracePage };
  'GET /api/v1/traces/:partitionId/:transactionId': {
    query: 'limit' | 'offset';
    response: TracePage;
  };
  'POST /api/v1/fetch': { body: FetchBody; response: FetchAnswer };
  'POST /api/v1/fetch/offsets': { body: OffsetsBody; response: OffsetsAnswer };
  'POST /api/v1/partitions/changed': { body: ChangedBody; response: ChangedAnswer };
  'POST /api/v1/feed': { body: FeedBody; response: FeedPage };
  'POST /api/v1/jobs': { body: JobsBody; response: SubmittedJobs };
  'GET /api/v1/jobs': {
    query:
      | 'queue'
      | 'partition'
      | 'partitionPrefix'
      | 'state'
      | 'parent'
      | 'retrying'
      | 'blocked'
      | 'after'
      | 'limit';
    response: JobList;
  };
  'DELETE /api/v1/jobs': {
    query: 'queue' | 'partition' | 'partitionPrefix' | 'state' | 'olderThanSeconds';
    response: RemovedJobs;
  };
  'GET /api/v1/jobs/counts': {
    query: 'queue' | 'partition' | 'partitionPrefix';
    response: JobTotals;
  };
  'POST /api/v1/jobs/read': { body: ReadJobsBody; response: JobsById };
  'GET /api/v1/jobs/:jobId': { query: 'wait' | 'timeout' | 'payload'; response: JobFields };
  'GET /api/v1/jobs/:jobId/results': { query: 'from'; response: JobResults };
  'POST /api/v1/jobs/:jobId/cancel': { query: 'force'; response: CancelledJob };
  'POST /api/v1/jobs/:jobId/retry': { query: 'dependents' | 'force'; response: RetriedJob };
  'POST /api/v1/jobs/unblock': { body: UnblockJobsBody; response: UnblockedJobs };
  'POST /api/v1/jobs/:jobId/progress': { body: JobProgressBody; response: ChangedJob };
  'POST /api/v1/jobs/:jobId/complete': { body: JobCompletionBody; response: ChangedJob };
  'POST /api/v1/jobs/steps': { body: JobWritesBody; response: JobWrites };
  'GET /api/v1/jobs/:jobId/history': { query: 'from'; response: JobHistory };
  'POST /api/v1/jobs/:jobId/events': { body: JobEventBody; response: ChangedJob };
  'POST /api/v1/timers': { body: TimersBody; response: TimersAnswer };
  'GET /api/v1/timers': { query: 'after' | 'limit'; response: TimerQueuePage };
  'GET /api/v1/timers/:queue': {
    query: 'mode' | 'prefix' | 'after' | 'limit';
    response: TimerListAnswer;
  };
  'GET /api/v1/timers/:queue/:timerKey': { query: 'key'; response: TimerAnswer };
  'DELETE /api/v1/timers/:queue/:timerKey': { query: 'key' | 'txn'; response: TimerResult };
  'POST /api/v1/timers/fire': { body: FireTimerBody; response: FiredTimer };
  'PUT /api/v1/schedules/:name': { body: ScheduleBody; response: ScheduleResult };
  'GET /api/v1/schedules/:name': { response: ScheduleDetail };
  'DELETE /api/v1/schedules/:name': { response: ScheduleResult };
  'GET /api/v1/schedules': {
    query: 'prefix' | 'queue' | 'after' | 'limit';
    response: ScheduleList;
  };
  'POST /api/v1/schedules/:name/pause': { response: ScheduleResult };
  'POST /api/v1/schedules/:name/resume': { response: ScheduleResult };
  'POST /api/v1/schedules/:name/run': { response: ScheduleResult };
  'POST /streams/v1/queries': { body: StreamQueryBody; response: StreamRegistered };
  'GET /streams/v1/queries': { response: StreamQueryList };
  'DELETE /streams/v1/queries/:query': { response: StreamDeleted };
  'POST /streams/v1/state/get': { body: StreamStateBody; response: StreamStateRows };
  'POST /streams/v1/state/partitions': {
    body: StreamPartitionsBody;
    response: StreamPartitionList;
  };
  'POST /streams/v1/claim': { body: StreamClaimBody; response: StreamClaimed };
  'POST /streams/v1/cycle': { body: StreamCycleBody; response: StreamCycleResult };
  'POST /api/v1/kv': { body: KvBody; response: KvResponse };
  'GET /api/v1/kv/:ns/:key': { response: KvPathResponse };
  'PUT /api/v1/kv/:ns/:key': { body: KvPutBody; response: KvPathResponse };
  'DELETE /api/v1/kv/:ns/:key': { body?: KvDeleteBody | undefined; response: KvPathResponse };
  'GET /api/v1/resources/kv/namespaces': { response: KvNamespaces };
  'POST /api/v1/resources/kv/list': { body: KvListBody; response: KvPage };
  'GET /api/v1/system/kv-timers': { response: StateSwitches };
  'POST /api/v1/system/kv-timers': { body: SwitchesBody; response: StateSwitches };
  'POST /api/v1/locks': { body: LocksBody; response: LocksResponse };
  'POST /api/v1/ephemeral/configure': {
    body: EphemeralConfigureBody;
    response: EphemeralConfigureAnswer;
  };
  'POST /api/v1/ephemeral/reset': {
    query: 'allNodes';
    body: EphemeralResetBody;
    response: EphemeralResetAnswer;
  };
  'DELETE /api/v1/ephemeral/queue/:queue': { response: EphemeralDeleteAnswer };
  'GET /api/v1/ephemeral/queues': {
    query: 'allNodes' | 'ownOptions';
    response: EphemeralQueueList;
  };
  'GET /api/v1/ephemeral/queues/:queue/depth': {
    query: 'allNodes' | 'group';
    response: EphemeralDepth;
  };
  'GET /api/v1/system/ephemeral': { response: EphemeralSwitch };
  'POST /api/v1/system/ephemeral': { body: MaintenanceBody; response: EphemeralSwitch };
  'GET /api/v1/system/maintenance': { response: MaintenanceAnswer };
  'POST /api/v1/system/maintenance': { body: MaintenanceBody; response: MaintenanceAnswer };
  'GET /api/v1/system/maintenance/pop': { response: PopMaintenanceAnswer };
  'POST /api/v1/system/maintenance/pop': { body: MaintenanceBody; response: PopMaintenanceAnswer };
  'POST /api/v1/resources/quota': { body: QuotaBody; response: QuotaAnswer };
  'GET /api/v1/resources/quota': { query: 'tenant'; response: TenantAnswer };
  'POST /api/v1/system/quota': { body: QuotaBody; response: QuotaAnswer };
  'POST /api/v1/system/quotas': { body: QuotaBody; response: QuotaAnswer };
  'GET /api/v1/system/tenants': { query: 'limit' | 'offset'; response: TenantListAnswer };
  'DELETE /api/v1/resources/tenant': { query: 'tenant'; response: TenantDeletedAnswer };
  'GET /api/v1/resources/state-budget': { response: StateBudget };
  'POST /api/v1/tokens': { body: TokenBody; response: ClientToken };
  'POST /api/cp/keys': { body: KeyBody; response: KeyCreated };
  'GET /api/cp/keys': { response: KeyList };
  'PUT /api/cp/keys/:keyId/policy': { body: KeyPolicyBody; response: KeyChanged };
  'POST /api/cp/keys/:keyId/rotate': { body: RotateKeyBody; response: KeyChanged };
  'DELETE /api/cp/keys/:keyId': { response: KeyRevoked };
  'POST /api/cp/keys/:keyId/blocks': { body: BlockBody; response: KeyChanged };
  'DELETE /api/cp/keys/:keyId/blocks/:sub': { response: Unblocked };
  'GET /api/cp/clusters/:tenant/blocks': { response: BlockList };
  'GET /api/v1/status/members': { response: ClusterMembers };
  'GET /status': { response: ProcessStatus };
  'GET /api/v1/status/buffers': { response: BufferStatus };
  'GET /api/v1/system/shared-state': { response: SharedState };
  'GET /api/v1/status': {
    query: 'from' | 'to' | 'queue' | 'namespace' | 'task';
    response: StatusSummary;
  };
  'GET /api/v1/status/queues': {
    query:
      'namespace' | 'task' | 'search' | 'limit' | 'offset' | 'sort' | 'order' | 'totals' | 'stats';
    response: QueueListing;
  };
  'GET /api/v1/status/queues/:queue': { query: 'limit' | 'offset'; response: QueueStatus };
  'GET /api/v1/status/analytics': {
    query: 'from' | 'to' | 'queue' | 'namespace' | 'task';
    response: StatusAnalytics;
  };
  'GET /api/v1/analytics/history': {
    query: 'queue' | 'namespace' | 'task' | 'rangeSeconds' | 'stepSeconds';
    response: History;
  };
  'GET /api/v1/analytics/queue-rates': {
    query: 'queue' | 'namespace' | 'task' | 'rangeSeconds';
    response: QueueRates;
  };
  'GET /api/v1/analytics/consumers': {
    query: 'queue' | 'group' | 'search' | 'limit' | 'offset';
    response: ConsumerList;
  };
  'GET /api/v1/analytics/queue-ops': {
    query: 'from' | 'to' | 'queue' | 'namespace' | 'task';
    response: QueueOps;
  };
  'GET /api/v1/analytics/queue-lag': {
    query: 'from' | 'to' | 'queue' | 'namespace' | 'task';
    response: QueueLag[];
  };
  'GET /api/v1/analytics/dlq-signatures': {
    query: 'queue' | 'consumerGroup' | 'limit';
    response: DlqSignatures;
  };
  'GET /api/v1/analytics/system-metrics': {
    query: 'from' | 'to' | 'hostname' | 'workerId';
    response: SystemMetrics;
  };
  'GET /api/v1/analytics/worker-metrics': {
    query: 'from' | 'to' | 'hostname' | 'workerId';
    response: WorkerMetrics;
  };
  'GET /api/v1/system/raft/membership': { response: MembershipAnswer };
  'POST /api/v1/system/raft/membership/learners': {
    query: 'timeoutMs';
    body: LearnerBody;
    response: ChangedMembership;
  };
  'POST /api/v1/system/raft/membership/promote': {
    query: 'timeoutMs' | 'force';
    body: PromoteBody;
    response: ChangedMembership;
  };
  'PUT /api/v1/system/raft/membership/voters': {
    query: 'timeoutMs' | 'force';
    body: VotersBody;
    response: ChangedMembership;
  };
  'DELETE /api/v1/system/raft/membership/members/:nodeId': {
    query: 'timeoutMs';
    response: ChangedMembership;
  };
  'POST /api/v1/system/raft/transfer': {
    query: 'timeoutMs';
    body?: TransferBody | undefined;
    response: TransferAnswer;
  };
  'POST /api/v1/system/clock/reset': { response: ClockReset };
  'GET /api/v1/raft/status': { response: RaftStatusAnswer };
  'GET /api/v1/raft/members': { response: RaftMembersAnswer };
  'GET /api/v1/raft/liveness': { response: RaftLivenessAnswer };
  'GET /api/v1/system/log-holds': { response: LogHoldList };
  'DELETE /api/v1/system/log-holds/:hold': { response: RemovedLogHold };
  'GET /api/v1/system/link': { response: LinkStatus };
  'POST /api/v1/system/link/promote': { query: 'force'; response: LinkStatus };
  'POST /api/v1/system/link/fence': { query: 'successors'; response: LinkStatus };
  'DELETE /api/v1/system/link/fence': { query: 'force'; response: LinkStatus };
  'GET /auth/me': { response: Caller };
  'GET /health': { response: Health };
  'GET /health/writable': { response: Health };
  'GET /health/live': { response: Liveness };
  'GET /api/v1/capabilities': { response: Capabilities };
  'GET /metrics': { response: MetricsSummary };
}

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
  /** Highest log index known to be on the member’s disk. */
  readonly matched?: number | null;
  /** Log entries by which the member lags behind. */
  readonly lag: number | null;
  /** Milliseconds since the leader last heard from the member. */
  readonly lastAckMs?: number | null;
  readonly live: boolean;
  /** The member’s data directory is not the one that joined the cluster. */
  readonly identityRefused: boolean;
  readonly receivesSnapshot: boolean;
  readonly catchUp?: CatchUp;
  /** The highest cluster version that the member reports; null while it is not connected. */
  readonly supportedVersion?: number | null;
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
  nodesMissing: NodesMissing;
  /** From the positions and connections that the members report. */
  quorum: {
    /** Whether a write would commit. False on a standby. */
    canCommit: boolean;
    /** How many members can stop now, whichever they are. */
    toleratedFailures: number;
    /** Pairs of responding voters that are not known to reach each other. */
    brokenLinks: number[][];
    /** Too few voters have their data to elect a leader, even if all are started. */
    needsRecovery: boolean;
  };
  members: MemberFacts[];
};

/** The queue after it was created or changed. */
export interface ConfiguredQueue {
  readonly configured: true;
  /** Says that encryption was turned off, or names a retry option that does not take effect. */
  readonly warning?: string;
  readonly queueId?: string;
  readonly partitionId?: null;
  readonly queue: string;
  readonly namespace: string;
  readonly task: string;
  readonly storage?: 'segments';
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
    share: Amount;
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
    heldBy:
      | 'paused'
      | 'concurrency'
      | 'rate'
      | 'totalConcurrency'
      | 'totalRate'
      | 'groupPause'
      | 'groupConcurrency'
      | 'groupRate'
      | null;
    /** The group, if `heldBy` is its pause or limit. */
    heldIn?: { queue: string; group: string | null };
    /** Slots: leased partitions, or in pop mode leased messages. */
    concurrency: number | null;
    rate: Rate | null;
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
    holders: SlotHolder[];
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
  retentionHold?: RetentionHold;
  cap?: Cap;
  /** Pop mode: delivered messages that are with a worker, in a backoff, or deliverable. */
  receipts: { leased: number; waiting: number; ready: number } | null;
}

/** The pause and the limits of a queue or of a group in it. */
export type FlowControl = {
  queue: string;
  /** Null for the queue itself. */
  group: string | null;
  pause: Pause | null;
  rate: Rate | null;
  partitionRate: Rate | null;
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
  rate: Rate | null;
  partitionRate: Rate | null;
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
  partitions?: PausedPartition[];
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
  lagSeconds: Amount;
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
  nodesMissing: NodesMissing;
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
  pushPerSecond: Amount | null;
  popPerSecond: Amount | null;
  ackPerSecond: Amount | null;
  failPerSecond: Amount | null;
  deadLettersPerSecond: Amount | null;
  /** Includes messages in flight. */
  pending: number | null;
  processing: number | null;
  deadLetters: number | null;
  lagSeconds: Amount | null;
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
  /** Whether the responding node or another member reaches it. */
  reachable: boolean;
  /**
   * Why it does not count for the quorum. `restored`: it lacks entries that it had acknowledged.
   * `cut_off`: its connections with the leader do not work.
   */
  problem:
    'unreachable' | 'identity_refused' | 'restored' | 'cut_off' | 'no_leader' | 'behind' | null;
  catchUp?: CatchUp;
  link?: LinkStatus;
  /** Whether it or the leader reports that its data directory is not the one that joined the cluster. */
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
  roundTripMs: Amount | null;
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
    usedRatio: Amount;
    /** The ratio from which pushes are refused. */
    highWatermark: Amount;
    /** The ratio below which they are accepted again. */
    lowWatermark: Amount;
    /** Whether it refuses pushes because a voter’s disk is full. */
    full: boolean;
  } | null;
  /** Only on Linux. */
  openFiles: { used: number; limit: number } | null;
  memory: { rssBytes: number; heapUsedBytes: number; limitBytes: number } | null;
  /** Only while it converts the messages of an older release to segments: the part that is done. */
  convertedRatio?: Amount;
  /** Only while segment files wait for their repair. */
  damagedSegments?: Amount;
  /** The release of its time zone data, such as `2026c`. */
  zoneData?: string;
  /** The used part of the numbers for queues, groups, partitions and dead letters, from 0 to 1. */
  numbersUsed?: Record<string, Amount>;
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
  readonly viewAgeMs?: number;
  /** 0 when there is no leader. */
  readonly leader: number;
  readonly term: number;
  /** Features up to this version are available. */
  readonly clusterVersion?: number;
  readonly voters: number[];
  readonly learners: number[];
  readonly joint?: null;
  readonly membershipIndex?: number;
  readonly membershipCommitted?: boolean;
  readonly changeInFlight?: boolean;
  readonly lastLogIndex?: number;
  readonly committedIndex?: number;
  readonly liveWithinMs?: number;
  readonly promoteMaxLag?: number;
  readonly members: ClusterMember[];
}

/** The mode of a group. */
export interface ModeState {
  readonly success?: true;
  readonly queue: string;
  readonly consumerGroup: string;
  readonly mode: 'ordered' | 'pop';
  /** Only in responses to changes. */
  readonly previousMode?: 'ordered' | 'pop';
  /** Names a retry option that does not take effect. */
  readonly warning?: string;
  readonly state: 'active' | 'draining';
  /** When the last drain timed out and left the mode unchanged; otherwise null. */
  readonly drainTimedOutAt?: string | null;
  readonly version: number;
  readonly inFlight: {
    readonly leased: number;
    readonly waiting: number;
    /** Acknowledged messages that follow an unacknowledged one. */
    readonly holes?: number;
    readonly partitions?: number;
    readonly latestDeadline?: string | null;
  };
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
  /** For the group `tasks`: the stored definition of its task. */
  readonly task?: {
    readonly ordered: boolean;
    readonly debounce?: { readonly waitMs: number; readonly atMostMs?: number };
    readonly checksResults: boolean;
    readonly retryLimit: number;
    readonly backoffMs?: number[];
    readonly backoffJitterPercent?: number;
    readonly jobDeadlineSeconds?: number;
    readonly jobKeepSeconds?: number;
    readonly durableSteps?: boolean;
    /** A submitter has stored it, and no worker yet. */
    readonly provisional: boolean;
  };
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
    rate: Rate | null;
  };
  total: {
    /** Slots: leased partitions, or in pop mode leased messages. */
    concurrency: number | null;
    rate: Rate | null;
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
  heldBy:
    | 'paused'
    | 'concurrency'
    | 'rate'
    | 'totalConcurrency'
    | 'totalRate'
    | 'groupPause'
    | 'groupConcurrency'
    | 'groupRate'
    | null;
  /** The group, if `heldBy` is its pause or limit. */
  heldIn?: { queue: string; group: string | null };
  /** Slots: leased partitions, or in pop mode leased messages. */
  concurrency: number | null;
  rate: Rate | null;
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
  heldBy:
    | 'paused'
    | 'concurrency'
    | 'rate'
    | 'totalConcurrency'
    | 'totalRate'
    | 'groupPause'
    | 'groupConcurrency'
    | 'groupRate'
    | null;
  /** The group, if `heldBy` is its pause or limit. */
  heldIn?: { queue: string; group: string | null };
  /** Slots: leased partitions, or in pop mode leased messages. */
  concurrency: number | null;
  rate: Rate | null;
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
  holders: SlotHolder[];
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
    rate: Rate | null;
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
export type FoundEntity = { name: string; queues: EntityPart[]; truncated: boolean };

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
    pushPerSecond: Amount | null;
    popPerSecond: Amount | null;
    ackPerSecond: Amount | null;
    emptyPerSecond: Amount | null;
    parkedCount: number | null;
  }[];
  queues: string[];
  /** False if a member is missing or a step left queues out. */
  complete: boolean;
  nodesMissing: NodesMissing;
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
  /** The `keepSeconds` and `ttlSeconds` of new jobs whose submit has neither. Only when set. */
  jobKeepSeconds?: number;
  /** Cancels each new job that is still open this long after it became due. Only when set. */
  jobDeadlineSeconds?: number;
  /**
   * Its workers replay steps, so a cancellation reaches the code of a running job before its first stored
   * step too. Only when set.
   */
  durableSteps?: boolean;
}

/** The averages of one queue. */
export type QueueRate = {
  queue: string;
  pushPerSecond: Amount | null;
  popPerSecond: Amount | null;
  ackPerSecond: Amount | null;
  failPerSecond: Amount | null;
  deadLettersPerSecond: Amount | null;
  /** Includes messages in flight. */
  pending: number | null;
  /** Positive while the backlog grows. */
  pendingChange: number | null;
  lagSeconds: Amount | null;
};

/** The queues that were not idle, busiest first. */
export type QueueRates = {
  rangeSeconds: number;
  /** False if a member is missing or a step left queues out. */
  complete: boolean;
  nodesMissing: NodesMissing;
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
    createdAt?: string;
    messages: {
      total: number;
      pending: number;
      processing: number;
      completed: number;
      deadLetter: number;
    };
    stats?: {
      total: number;
      pending: number;
      processing: number;
      completed: number;
      deadLetter: number;
    };
    cursor?: { totalConsumed: number; batchesConsumed: number };
    lastActivity?: string | null;
    oldestMessage?: string | null;
    newestMessage?: string | null;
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
  /** Only when above 0. */
  readonly priority?: number;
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
  /** The last run that was started by hand. */
  readonly lastManualRunAt?: string;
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
  /** Only when above 0. */
  readonly priority?: number;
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
  /** The last run that was started by hand. */
  readonly lastManualRunAt?: string;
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
  quotaTenants?: 0;
  quotaAgeMs?: null;
  quotaHot?: 0;
}

/** The messages pushed in a range, as one point. */
export type StatusAnalytics = {
  dataPoints: { timestamp: string; messages: number }[];
  interval: 'hour';
  from: string;
  to: string;
  nodesMissing: NodesMissing;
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
    ingestedPerSecond: Amount;
    processedPerSecond: Amount;
    popPerSecond: Amount;
    avgLagMs: number | null;
    maxLagMs: number | null;
    avgEventLoopLagMs: Amount | null;
    maxEventLoopLagMs: Amount | null;
    ackFailed: number;
    dlqCount: number;
    queenCpuUserPct: Amount | null;
    queenCpuSysPct: Amount | null;
    queenRssMb: Amount | null;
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
    batchEfficiency: { push: Amount; pop: Amount; ack: Amount };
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
  nodesMissing?: NodesMissing;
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
  nodesMissing: NodesMissing;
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
  readonly worker_id: string | null;
  readonly trace_names: readonly string[];
  readonly queue_name: string | null;
  readonly partition_name: string | null;
  readonly message_payload?: null;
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
    pushPerSecond: Amount;
    popPerSecond: Amount;
    ackPerSecond: Amount;
    jobsDone: number;
    avgEventLoopLagMs: Amount | null;
    maxEventLoopLagMs: Amount | null;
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
  nodesMissing: NodesMissing;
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
      readonly ops: readonly ('produce' | 'prioritize' | 'notify' | 'consume' | 'read' | 'write')[];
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
  /** Any JSON value, byte for byte as pushed. */
  data: unknown;
  /** Any JSON value, byte for byte as pushed. */
  payload?: unknown;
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
  /** Any JSON value, byte for byte as pushed. */
  payload: unknown;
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
  txnHash?: string;
  /** Any JSON value, byte for byte as pushed. */
  data: unknown;
  /** Any JSON value, byte for byte as pushed. */
  payload?: unknown;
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
  queueStatus?: 'pending' | 'processing' | 'completed' | 'dead_letter';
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
  queuePriority?: number;
  /** False when the payload was omitted to limit the page size. */
  payloadAvailable: boolean;
  leaseExpiresAt: string | null;
  segment?: { seq: number; frameIdx: number };
  isEncrypted: boolean;
  /** `recover --salvage` has given the message up. Its ids and its payload are placeholders. */
  lost?: true;
};

export type GaugeRange = { avg: Amount; min: Amount; max: Amount; last: Amount };

/** The record of a job. */
export type JobFields = {
  readonly id: string;
  readonly state:
    | 'waiting'
    | 'running'
    | 'completed'
    | 'failed'
    | 'cancelled'
    | 'purged'
    | 'expired'
    | 'erased'
    | 'removed';
  readonly queue: string;
  readonly partition?: string | undefined;
  readonly group?: string | undefined;
  readonly key?: string | undefined;
  /** Its deliveries, without those that were given back or were suspended. */
  readonly attempts?: number | undefined;
  readonly submittedAt?: string | undefined;
  readonly updatedAt: string;
  /** Its latest delivery, or for a job with steps its first. */
  readonly startedAt?: string | undefined;
  readonly finishedAt?: string | undefined;
  /** The end of its delay. */
  readonly dueAt?: string | undefined;
  readonly dependsOn?: readonly string[] | undefined;
  readonly waitingFor?: 'delay' | 'dependencies' | 'step' | 'blocked' | 'result' | undefined;
  /** When it is cancelled if it is still open. */
  readonly deadlineAt?: string | undefined;
  /** When its wait for a step, or its block, ends at the latest. */
  readonly wakeAt?: string | undefined;
  /** The number of entries in its history. */
  readonly historyLength?: number | undefined;
  /** It is open, and its code is told that it is cancelled. */
  readonly cancelRequested?: boolean | undefined;
  /** Its deadline has cancelled it. */
  readonly deadlinePassed?: boolean | undefined;
  /** It has failed, and has run undos or later steps, so it cannot be retried. */
  readonly compensated?: boolean | undefined;
  /** While it is open: the undos that run unless it completes. */
  readonly undosOwed?: number | undefined;
  /** The steps whose undos a forced retry or end has skipped. Only where a route returns one job. */
  readonly undosSkipped?: readonly string[] | undefined;
  /** It is `running`, but its lease has expired, so the next pop may deliver it again. */
  readonly leaseExpired?: boolean | undefined;
  /** The job that has submitted it as a child. */
  readonly parent?: string | undefined;
  /** It has failed only because such a job did not complete. */
  readonly failedWith?: 'dependency' | undefined;
  /** It has failed, and a job that has waited for it has failed with it or is still open. */
  readonly hasDependents?: boolean | undefined;
  /** Its worker acked it, and then sent no result in time. */
  readonly resultLost?: boolean | undefined;
  /** In a list: this node cannot decrypt its progress, result and error. */
  readonly unreadable?: boolean | undefined;
  /** Why its latest attempt failed or it is blocked, or the cause of its end. */
  readonly error?: string | undefined;
  readonly errorStack?: string | undefined;
  /** The result of a job: any JSON value, as large as a message. */
  readonly result?: unknown;
  /** The progress of a job: any JSON value of at most 1 KiB. */
  readonly progress?: unknown;
  /** With `payload=true`, while its message is kept. */
  readonly payload?: unknown;
  /** Absent when the message has none. */
  readonly headers?: Record<string, string> | undefined;
};

export type KvRowFields = {
  key: string;
  value?: unknown;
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

export type ListedGroup = {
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
  totals?: {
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

export type ListedQueue = {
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
  lagSeconds?: number;
  oldestPendingAt?: string | null;
  partitionsWithLag?: number;
  /** With `totals=true`: groups that read the queue. */
  groups?: number;
};

export type ListedQueues = {
  queues: ListedQueue[];
  kvRows: number;
  /** 0 for a token with grants. */
  kvBytes: number;
  timerRows: number;
  timerBytes: number;
  /** With `totals=true`: queues that match, on all pages. */
  total?: number;
};

export type WorkerRow = {
  hostname: string;
  /** The node id. */
  workerId: number;
  avgEventLoopLagMs: Amount | null;
  maxEventLoopLagMs: Amount | null;
  /** Items of the pushes and acks that it received. */
  messagesProcessed: number;
};

type ExtendAnswer = {
  /** As given in the path. */
  leaseId: string;
  success: boolean;
  /** Number of partitions whose lease was extended. */
  renewed: number;
  newExpiresAt: string | null;
  expiresAt: string | null;
  lease_expires_at: string | null;
  /** Only when the lease id is a receipt. */
  code?: string;
};

type CheckResult = {
  valid: true;
  /** The normal form of `where`. */
  where?: string;
  /** Only for `configure`. */
  queueExists?: boolean;
};

type KafkaConfigsResult = { configured: true };

type QueueListing = ListedQueues | { queues: ShortRow[]; stats: 'lanes' };

type QueueDetail = {
  route?: QueueRoute;
  id: string;
  name: string;
  namespace: string;
  task: string;
  createdAt: string;
  options: QueueOptions;
  partitions: PartitionRow[];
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

type DeleteQueueAnswer =
  | { deleted: true; existed: true; queue: string }
  | { deleted: false; existed: false; queue: string; message: string };

type QueueDepth = {
  queue: string;
  group: string | null;
  pending: number;
  processing: number;
  ready: number;
  partitionsPending: number;
  partitionsReady: number;
  conflation: boolean;
  filtered?: true;
  where?: string;
  /** Expected deliveries; with conflation, the number of partitions. */
  effectivePending: number;
  effectiveReady: number;
  partitions: { partition: string; pending: number; processing: number; ready: number }[];
  /** Total number of partitions, when the page does not show them all. */
  partitionCount?: number;
};

type QueueSizes = { queue: string; partitions: Record<string, number> };

type NamespaceList = {
  namespaces: {
    namespace: string;
    queues: number;
    partitions: number;
    messages: {
      total: number;
      pending: number;
      /** `pending` may be too low. That of each group is exact. */
      pendingIsLowerBound?: true;
    };
  }[];
};

type TaskList = {
  tasks: {
    task: string;
    queues: number;
    partitions: number;
    messages: {
      total: number;
      pending: number;
      /** `pending` may be too low. That of each group is exact. */
      pendingIsLowerBound?: true;
    };
  }[];
};

type Overview = {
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

type BusiestPartitions = {
  partitions: {
    queue: string;
    partition: string;
    /** Id of a partition. A re-created partition gets a new id. */
    id: string;
    /** Id of a partition. A re-created partition gets a new id. */
    partitionId: string;
    pending: number;
    processing: number;
    lagSeconds: number | null;
  }[];
};

type RefreshAnswer = { success: true; refreshed: false; engine: 'raft' };

type DeadLetterList = {
  messages: DeadLetterFields[];
  /** Total number of matches across all pages. */
  total: number;
  pagination: { limit: number; offset: number };
};

type PurgeAnswer = { success: true; queue: string; consumerGroup: string | null; deleted: number };

type ReplayAnswer = {
  success: true;
  result: 'moved' | 'duplicate';
  queue: string;
  partition: string;
  consumerGroup: string;
  dlqId: string;
  originalTransactionId: string;
  replayedAs: {
    index: 0;
    message_id: string;
    transaction_id: string;
    queueName: string;
    status: 'queued' | 'duplicate';
    /** Position in the partition, starting at 0. */
    offset: number;
  };
  dlqRowRemoved: boolean;
};

type DeletedMessage = {
  success: true;
  /** As given in the path. */
  partitionId: string;
  transactionId: string;
  deleted: number;
};

type MessageDetail = {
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

type DeadLetterSearchStep = {
  messages: DeadLetterFields[];
  /** The `cursor` of the next step; null after the last. A step may find nothing. */
  next: string | null;
};

type DeadLetterCountStep = {
  count: number;
  /** The `cursor` of the next step; null after the last. A step may find nothing. */
  next: string | null;
  /** A first `cursor` that leaves out what fails after the count began. */
  start: string;
};

type DeadLetterRedriveStep = {
  moved: number;
  /** Dead letters that were kept because their copy exists already. */
  duplicates: number;
  /** The `cursor` of the next step; null after the last. A step may find nothing. */
  next: string | null;
};

type DeadLetterPurgeStep = {
  deleted: number;
  /** The `cursor` of the next step; null after the last. A step may find nothing. */
  next: string | null;
};

type GroupList = ListedGroup[];

type GroupDetail = Record<
  string,
  {
    conflation: boolean;
    kind: 'queen';
    partitions: {
      partition: string;
      /** Id of the active lease; workers have no names. */
      workerId: string | null;
      lastConsumedAt: null;
      totalConsumed: number;
      offsetLag: number;
      timeLagSeconds: number;
      leaseActive: boolean;
    }[];
  }
>;

type DeletedGroup = {
  success: true;
  consumerGroup: string;
  queueName: string | null;
  deletedPartitions: number;
  metadataDeleted: boolean;
  queues: string[];
};

type LaggingList = {
  consumer_group: string;
  queue_name: string;
  partition_name: string;
  /** Id of a partition. A re-created partition gets a new id. */
  partition_id: string;
  worker_id: string | null;
  kind: 'queen';
  offset_lag: number;
  time_lag_seconds: number;
  lag_hours: number;
  oldest_unconsumed_at: string;
  last_consumed_at: null;
}[];

type PositionsAnswer = {
  consumerGroup: string;
  entries: {
    queue: string;
    partition: string;
    offset: number | null;
    /** Present only when `offset` is not null. */
    metadata?: string;
  }[];
};

type SubscriptionAnswer = {
  success: true;
  consumerGroup: string;
  newTimestamp?: string;
  rowsUpdated?: number;
  /** This field and `where` replace the two before for a filter. */
  queueName?: string;
  where?: 'set';
};

type SeekAnswer = {
  success: true;
  consumerGroup: string;
  queueName: string;
  partitionName: string | null;
  seekToEnd: boolean;
  targetTimestamp: string | null;
  partitionsUpdated: number;
  updated: true;
  /** Pop mode: deliveries whose receipts are no longer valid. */
  revoked?: number;
  /** Pop mode: messages that were acknowledged out of order. Those after the target are delivered again. */
  clearedSettled?: number;
};

type PartitionPage = {
  queue: string;
  partitionCount: number;
  partitions: PartitionRow[];
  /** `after` of the next page; null on the last page. */
  next: string | null;
};

type TaskQueue = {
  queueId: string;
  leaseTime: number;
  /** False while jobs in flight keep the group from its mode. */
  isSettled: boolean;
  /** As stored, if the queue was left as it is. */
  checksResults?: boolean;
  /** Why the group does not have its mode. */
  problem?: string;
};

type InFlightAnswer = {
  success: true;
  mode: 'ordered' | 'pop';
  totals: {
    leased: number;
    waiting: number;
    /** Acknowledged messages that follow an unacknowledged one. */
    holes: number;
    partitions: number;
    latestDeadline: string | null;
  };
  oldestUnsettledAgeMs: number;
  /** What unsettled messages keep from retention in all partitions, if anything. */
  retentionHolds?: { bytes: number; largest: RetentionHold };
  /** The number of partitions in which a cap holds messages back, and one of them. */
  capped?: { partitions: number; partition: string; cap: Cap };
  items: {
    partition: string;
    /** Id of a partition. A re-created partition gets a new id. */
    partitionId: string;
    transactionId: string;
    offset: number;
    state: 'leased' | 'waiting' | 'ready';
    deliveryAttempt: number;
    failureCount: number;
    /** Hash of the `workerId`. */
    worker: string | null;
    deliveredAt: string;
    visibleAt: string;
    lastError: string | null;
  }[];
  /** Pass as `after` to get the next page. */
  next: string | null;
};

type ReclaimAnswer = { success: true; released: number };

type RenewAnswer = {
  success: true;
  results: {
    index: number;
    success: boolean;
    code: string;
    error?: string;
    /** Replaces the receipt that was sent. */
    receipt?: string;
    previousReceipt: string;
    visibleAt?: string;
    remainingMs?: number;
    /** The receipt was already renewed; nothing changed. */
    replayed?: boolean;
    capped?: boolean;
  }[];
};

type ReceiptKeyAnswer = {
  success: true;
  keyId: number;
  /** Number of keys whose receipts are accepted. */
  keys: number;
};

type PoolChange = { changed: boolean; pool: Pool };

type PoolDeletion = {
  /** False if there was none. */
  deleted: boolean;
};

type PoolKeyChange = { changed: boolean };

type MessageList = {
  messages: FoundMessageFields[];
  /** Number of rows on this page. */
  total: number;
  pagination: { limit: number; offset: number };
  mode: {
    hasQueueMode: boolean;
    busGroupsCount: number;
    type: 'none' | 'queue' | 'bus' | 'hybrid';
  };
};

/** The matches of one step of a search for messages. */
type FoundMessages = {
  messages: FoundMessageFields[];
  /** Messages that this step read. */
  scanned: number;
  /** Those of them whose payload was not searched: it is larger than 1 MiB, or the node lacks its key. */
  skipped: number;
  /** The `cursor` of the next step; null at the end. */
  next: string | null;
};

type TraceRecorded = { success: true; traceId: string };

type FetchAnswer = {
  entries: {
    queue: string;
    partition: string;
    records: FetchedRecordFields[];
    /** The offset of the next message to be appended. */
    highWatermark: number;
    /** The oldest retained offset. */
    logStartOffset: number;
    error?: 'UNKNOWN_TOPIC_OR_PARTITION' | 'OFFSET_OUT_OF_RANGE';
  }[];
};

type OffsetsAnswer = {
  entries: {
    queue: string;
    partition: string;
    offset: number | null;
    ts: string | null;
    highWatermark: number;
    logStartOffset: number;
    error?: 'UNKNOWN_TOPIC_OR_PARTITION' | 'OFFSET_OUT_OF_RANGE';
  }[];
};

type ChangedAnswer = {
  /** The response covers everything appended up to this time. */
  safeTime: string;
  safeTimeDegraded: false;
  entries: (
    | {
        queue: string;
        partitions: ChangedPartition[];
        /** Pass as `after` to get the next page. Null on the last page. */
        next: string | null;
      }
    | { queue: string; error: 'UNKNOWN_TOPIC_OR_PARTITION' | 'BAD_CURSOR' }
  )[];
};

type SubmittedJobs = { jobs: (SubmittedJob | { error: string; code: string })[] };

type JobList = {
  jobs: JobFields[];
  /** The `after` of the next page; absent on the last. */
  next?: string;
};

type RemovedJobs = {
  removed: number;
  /** The records that match, but that a dependent job or a worker still needs. */
  kept: number;
};

type JobTotals = {
  counts: {
    waiting: number;
    running: number;
    completed: number;
    failed: number;
    cancelled: number;
    purged: number;
    expired: number;
    erased: number;
    removed: number;
  };
  /** The `running` jobs whose lease has expired. */
  leaseExpired: number;
};

type JobsById = {
  jobs: JobFields[];
  missing: string[];
  /** With `subscription`: completed jobs as `[id, result]`, or as `[id]` without one. */
  results?: unknown[][];
  /** This node does not have the subscription. Start another with all open jobs. */
  unknownSubscription?: boolean;
};

type JobResults = {
  results: unknown[];
  /** The `from` of the next page; absent on the last. */
  next?: number;
};

type CancelledJob = { cancelled: boolean; job: JobFields };

type RetriedJob = { retried: boolean; job: JobFields };

type UnblockedJobs = {
  /** How many jobs are blocked now. */
  blocked: number;
};

type ChangedJob = {
  state:
    | 'waiting'
    | 'running'
    | 'completed'
    | 'failed'
    | 'cancelled'
    | 'purged'
    | 'expired'
    | 'erased'
    | 'removed';
};

type JobWrites = {
  jobs: (
    | {
        /** About 4 MiB of them. */
        entries?: HistoryEntry[];
        /** Of the whole history. */
        length: number;
        /** It changes when a restore or a promotion may have lost entries. */
        epoch: number;
        clockMs: number;
        status: 'stored' | 'suspended' | 'behind' | 'read';
      }
    | {
        error: string;
        code: string;
        /** Whether the same item may succeed later. */
        retryable: boolean;
      }
  )[];
};

type JobHistory = {
  /** About 4 MiB of them. */
  entries: HistoryEntry[];
  /** Of the whole history. */
  length: number;
  /** It changes when a restore or a promotion may have lost entries. */
  epoch: number;
  clockMs: number;
};

type TimersAnswer = { results: TimerResult[] };

type TimerListAnswer = TimerPage | { count: number };

type TimerAnswer =
  | {
      queue: string;
      timerKey: string;
      partition: string;
      deliverAt: string;
      txn: string;
      messageId: string;
      /** Absent when the message has none. */
      headers?: Record<string, string>;
      /** Payloads are decompressed when they are scheduled. */
      payloadZstd: false;
      /** Whether the payload is encrypted at rest. */
      encrypted: boolean;
      producerSub: string | null;
      /** Failed attempts to fire. */
      attempts: number;
      /** The cause of the last failed attempt. */
      lastError: string | null;
      claimed: false;
      createdAt: string;
      /** When it was last scheduled. */
      updatedAt: string;
      found: true;
      /** The JSON of the message, decrypted, in base64. */
      payload: string;
    }
  | { found: false };

type StreamRegistered = {
  success: true;
  query_id: string;
  name: string;
  config_hash: string;
  fresh: boolean;
  reset: boolean;
};

type StreamQueryList = { queries: StreamQuery[] };

type StreamDeleted = { success: true; deleted: boolean };

type StreamClaimed = {
  success: true;
  lease_id: string;
  lease_seconds: number;
  /** The broker's clock, in milliseconds since the epoch. */
  now_ms: number;
  partitions: {
    partition_id: string;
    partition: string | null;
    status: 'claimed' | 'busy' | 'backlog' | 'missing';
    lease_expires_at?: string;
  }[];
};

type StreamCycleResult =
  | {
      success: true;
      query_id: string;
      /** Id of a partition. A re-created partition gets a new id. */
      partition_id: string;
      queueName: string;
      state_ops_applied: number;
      push_results: {
        queueName: string;
        messageId: string;
        transactionId: string;
        status: 'created' | 'duplicate';
      }[];
      ack_result: { success: true; count: number; lease_released: boolean; dlq: boolean } | null;
    }
  | StreamCycleFailed;

type KvResponse = { results: KvResult[] } | KvPrecondition;

type KvPathResponse = KvResult | KvPrecondition;

type KvNamespaces = {
  namespaces: { namespace: string; keys: number }[];
  /** There are more than 10,000. */
  truncated: boolean;
};

type KvPage = { rows: KvRowFields[]; truncated: boolean; nextAfter: string | null };

type LocksResponse = { results: LockResult[] };

type EphemeralConfigureAnswer = { queue: string; options: EphemeralOptions; declared: true };

type EphemeralResetAnswer = { queue: string; dropped: number };

type EphemeralDeleteAnswer = {
  queue: string;
  /** Whether the queue existed. */
  deleted: boolean;
  /** Whether the queue was declared. */
  declared: boolean;
};

type EphemeralQueueList = {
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
    ownOptions?: EphemeralOptions;
  }[];
  count: number;
  /**
   * Memory used by the ephemeral queues of this node. With tenants or grants, the sum of `bytes` of the
   * listed queues.
   */
  cellBytes: number;
};

type EphemeralDepth = {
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

type EphemeralSwitch = {
  ephemeralEnabled: boolean;
  /** Every node applies the change. Only in responses to changes. */
  mirrored?: true;
};

type MaintenanceAnswer = {
  /** Pushes are rejected with 503. */
  maintenanceMode: boolean;
  /** Pops deliver nothing. */
  popMaintenanceMode: boolean;
  bufferedMessages: number;
  bufferHealthy: boolean;
  /** Every node applies the change. Only in responses to changes. */
  mirrored?: true;
};

type PopMaintenanceAnswer = {
  popMaintenanceMode: boolean;
  message: string;
  /** Every node applies the change. Only in responses to changes. */
  mirrored?: true;
};

type QuotaAnswer =
  | {
      kind: 'durable';
      enabled: boolean;
      maxQueues: number | null;
      maxBytes: number | null;
      maxMessagesPerSecond: number | null;
      success: true;
      tenant: string;
    }
  | {
      kind: 'kv';
      enabled: boolean;
      maxRows: number | null;
      maxBytes: number | null;
      maxTimers: number | null;
      maxTimerHorizonSeconds: number | null;
      maxReadsPerSecond: number | null;
      maxWritesPerSecond: number | null;
      success: true;
      tenant: string;
    }
  | { kind: 'streams'; enabled: boolean; maxQueries: number | null; success: true; tenant: string };

type TenantAnswer = {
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
};

type TenantListAnswer = { tenants: TenantAnswer[]; total: number; limit: number; offset: number };

type TenantDeletedAnswer = {
  success: true;
  tenant: string;
  /** Durable queues. */
  queuesDeleted: number;
  /** Partitions of those queues. */
  partitionsDeleted: number;
  done: true;
};

type KeyCreated = {
  id: string;
  existed: boolean;
  /** About a grant that is probably too wide. */
  warning?: string;
};

type KeyChanged = {
  ok: true;
  /** About a grant that is probably too wide. */
  warning?: string;
};

type KeyRevoked = { ok: true; already_revoked: boolean };

type Unblocked = { ok: true; existed: boolean };

type ProcessStatus = {
  status: 'ok';
  engine: 'raft';
  nodeId: number;
  hostname: string;
  version: string;
  uptimeSeconds: number;
};

type BufferStatus = {
  /** Log entries that are not applied yet. */
  pending: number;
  failed: 0;
  worker: 0;
  engine: 'raft';
  spool: false;
};

type SharedState = {
  enabled: true;
  reason: 'raft_state_machine';
  appliedIndex: number;
  durableIndex: number;
  queues: number;
};

type MembershipAnswer = { engine: 'raft'; membership: Membership };

type ChangedMembership = { ok: true; membership: Membership };

type TransferAnswer = { ok: true; leader: number };

type ClockReset = {
  before: string;
  after: string;
  /** Negative when it was set back; 0 when it was right within a second. */
  movedMs: number;
};

type RaftStatusAnswer = {
  nodeId: number;
  hostname: string | null;
  /** `host:port`; empty when it is not known. */
  raftAddr: string;
  /** `host:port`; empty when it is not known. */
  httpAddr: string;
  role: 'voter' | 'learner' | 'none';
  state: 'leader' | 'follower' | 'candidate' | 'learner' | 'unreachable';
  local: boolean;
  reachable: boolean;
  leaderId?: number;
  term?: number;
  firstLogIndex?: number;
  lastLogIndex?: number;
  committedIndex?: number;
  appliedIndex?: number;
  durableIndex?: number;
  quorumAgeMs?: number | null;
  identityRefused?: boolean;
  version?: string;
  /** The highest cluster version that the member reports; null while it is not connected. */
  supportedVersion: number | null;
  uptimeSeconds?: number;
  error: string | null;
  /** Replication progress of the other members. Only on the leader. */
  replication: { nodeId: number; matchIndex: number; heartbeatAgeMs: number }[] | null;
  engine: 'raft';
  clusterId: string;
  /** Features up to this version are available. */
  clusterVersion: number;
  self: number;
  voters: number;
  singleNode: boolean;
};

type RaftMembersAnswer = {
  engine: 'raft';
  clusterId: string;
  /** Features up to this version are available. */
  clusterVersion: number;
  leaderId: number;
  term: number;
  self: number;
  voters: number;
  members: {
    nodeId: number;
    hostname: string | null;
    /** `host:port`; empty when it is not known. */
    raftAddr: string;
    /** `host:port`; empty when it is not known. */
    httpAddr: string;
    role: 'voter' | 'learner' | 'none';
    state: 'leader' | 'follower' | 'candidate' | 'learner' | 'unreachable';
    local: boolean;
    reachable: boolean;
    leaderId?: number;
    term?: number;
    firstLogIndex?: number;
    lastLogIndex?: number;
    committedIndex?: number;
    appliedIndex?: number;
    durableIndex?: number;
    quorumAgeMs?: number | null;
    identityRefused?: boolean;
    version?: string;
    /** The highest cluster version that the member reports; null while it is not connected. */
    supportedVersion: number | null;
    uptimeSeconds?: number;
    error: string | null;
    matchIndex: number | null;
    heartbeatAgeMs: number | null;
    lagEntries: number | null;
  }[];
};

type RaftLivenessAnswer = {
  engine: 'raft';
  nodeId: number;
  leaderId: number;
  term: number;
  viewAgeMs: number | null;
  viewLeaderId: number;
  members: {
    nodeId: number;
    role: 'voter' | 'learner';
    state: 'leader' | 'follower' | 'learner';
    /** `host:port`; empty when it is not known. */
    http: string;
    /** `host:port`; empty when it is not known. */
    raft: string;
    lastAckMs: number | null;
    matchIndex: number | null;
    local: boolean;
  }[];
};

/** The holds on the log, as one member sees them. */
type LogHoldList = {
  nodeId: number;
  commitIndex: number;
  holds: {
    name: string;
    /** The entries after this one are kept. */
    afterIndex: number;
    /** When it last moved or was renewed. On an idle cluster it does neither. */
    renewedAt: string;
    /** Whether this member had to give up entries of the hold. */
    lost: boolean;
  }[];
};

/** Whether the log had a hold of this name. */
type RemovedLogHold = { name: string; removed: boolean };

type Health = {
  status: 'healthy' | 'settling';
  /** Why the node is not ready. */
  reason?:
    | 'starting'
    | 'stopped'
    | 'identity_refused'
    | 'no_leader'
    | 'leader_unreachable'
    | 'quorum_lost'
    | 'cannot_commit'
    | 'apply_lag'
    | 'catching_up';
  engine: 'raft';
  version: string;
  raft: RaftView;
};

type Liveness = { status: 'alive' | 'stopped' };

/** What every member of the cluster can do. */
type Capabilities = {
  /** As far as this node has applied the log. */
  clusterVersion: number;
  /** The features that this cluster version allows. A later one only adds names. */
  capabilities: string[];
};

type MetricsSummary = {
  /** Seconds. */
  uptime: number;
  requests: {
    total: number;
    /** Per second, over the last five. */
    rate: number;
  };
  messages: {
    total: number;
    /** Per second, over the last five. */
    rate: number;
  };
  memory: {
    rss: number;
    heapTotal: number;
    heapUsed: number;
    external: number;
    arrayBuffers: number;
  };
  /** Microseconds. */
  cpu: { user: number; system: number };
  engine: 'raft';
  raft: RaftView;
};

type ShortRow = { id: string; name: string; queue: string; partitions: number; createdAt: string };

type PartitionRow = {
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
};

/** `count` deliveries in `perMs`, and at most `burst` at once. */
type Rate = { count: number; perMs: number; burst: number };

/** A partition whose lease or receipts take slots. */
type SlotHolder = { queue: string; group: string | null; partition: string; slots: number };

/** An unsettled message that was first delivered more than `completedRetentionSeconds` ago. */
type RetentionHold = {
  partition: string;
  offset: number;
  /** The settled messages after it, which stay until it is settled. */
  messages: number;
  /** Their size, estimated from the mean of the partition. */
  bytes: number;
};

/** Pop mode: the cap that keeps messages of the partition from being delivered. */
type Cap = {
  /** The setting: `maxInFlight`, `maxUnsettled` or `POP_MAX_ENTRIES`. */
  name: string;
  /** Whose messages count: `partition`, `group`, `queue`, `tenant` or `cluster`. */
  scope: string;
  /** How many messages that scope may hold now. */
  limit: number;
  /** The cap and its cure as a sentence. Its wording may change. */
  explanation: string;
};

/** A partition that is paused for one group. */
type PausedPartition = { queue: string; group: string; partition: string; pause: Pause };

/** What one queue holds under a partition name. */
type EntityPart = {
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

type SubmittedJob = { id: string; created: boolean };

type HistoryEntry = {
  kind:
    | 'run'
    | 'sleep'
    | 'wait'
    | 'call'
    | 'start'
    | 'undo'
    | 'failure'
    | 'abort'
    | 'cancelCalls'
    | 'blocked'
    | 'interrupt'
    | 'input'
    | 'event'
    | 'child'
    | 'timer'
    | 'cancel'
    | 'retry';
  /** Of the step. */
  name?: string;
  /** The name of an event, or of those that a `wait` takes. */
  event?: string;
  /** Of a `wait`, in place of `event`: 1 to 32 names. */
  events?: string[];
  /** Of a `start` or a `call`: the step has an undo. */
  undo?: boolean;
  cancellable?: boolean;
  /** Of an `undo`: it has not run. */
  skipped?: boolean;
  /** Of a `call`: a hash of up to 64 characters. */
  input?: string;
  result?: unknown;
  error?: unknown;
  durationMs?: number;
  /** Until a sleep, a wait, a failed attempt or a block ends. */
  delayMs?: number;
  /** Of a `failure`: the steps that a retry repeats. Of a `blocked`: those that a forced one drops. */
  steps?: string[];
  /** Of a `failure` or a `child`: it forbids a retry. */
  final?: boolean;
  /** The id of a child. */
  job?: string;
  /** Of a `call`: the job does not own its child. */
  shared?: boolean;
  /** How a `child` has ended. */
  state?:
    | 'waiting'
    | 'running'
    | 'completed'
    | 'failed'
    | 'cancelled'
    | 'purged'
    | 'expired'
    | 'erased'
    | 'removed'
    | 'detached';
  /** Of a failed `child`: only its result is missing, so its undo is owed. */
  completed?: boolean;
  /** Of a `retry`. */
  force?: boolean;
  /** Of an `event`. */
  data?: unknown;
  /** Of an `event`: the subject that has sent it. */
  sender?: string;
  /** Of a `cancel`: `job_cancelled` or `job_deadline`. */
  code?: string;
  at: string;
  /** The same time on the broker's clock, which never goes back. */
  clockMs: number;
  /** `clockMs` plus `delayMs`. */
  dueMs?: number;
};

type StreamCycleFailed = { success: false; error: string; reason: string };

type KvResult = {
  index: number;
  op: 'get' | 'getMany' | 'getPrefix' | 'put' | 'putIfAbsent' | 'delete' | 'incr' | 'check';
  /** Of `get`. */
  found?: boolean;
  /** Of writes and `check`. */
  applied?: boolean;
  /** Why it was not applied. `value` and `version` are current. */
  reason?: 'exists' | 'absent' | 'version' | 'limit' | 'type';
  key?: string;
  value?: unknown;
  /** In the response to a repeated write: the value was too large to be remembered. */
  valueOmitted?: true;
  /** Grows with every write of the key, also across deletion and expiry. */
  version?: number;
  expiresAt?: string | null;
  updatedAt?: string;
  rows?: KvRowFields[];
  truncated?: boolean;
  nextAfter?: string | null;
  /** Of `getMany`. */
  missing?: string[];
};

type KvPrecondition = {
  reason: 'kv_precondition';
  ok: false;
  /** The `index` that its result would have had. */
  failedIndex: number;
  kvReason: 'exists' | 'absent' | 'version' | 'limit' | 'type';
  /** The current version; 0 when the key is absent. */
  version: number;
  value?: unknown;
  /** In the response to a repeated write: the value was too large to be remembered. */
  valueOmitted?: true;
};

type LockResult = {
  index: number;
  op: 'acquire' | 'renew' | 'release' | 'get';
  name: string;
  acquired?: boolean;
  renewed?: boolean;
  released?: boolean;
  held?: boolean;
  /** The owner held the permit before. */
  already?: true;
  slot?: number;
  /** The fencing token. Each renewal gives a higher one. */
  token?: number;
  owner?: string | null;
  /** Put it into the `kv` of a transaction, which then commits only under this permit. */
  guard?: {
    op: 'check';
    ns: 'queen-locks';
    key: string;
    /** The fencing token. Each renewal gives a higher one. */
    expect: number;
    required: true;
  };
  reason?: 'held' | 'lost';
  holders?: LockHolder[];
};

type EphemeralOptions = {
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

/** Members that did not respond in time. */
type NodesMissing = number[];

type Amount = number;

type RaftView = {
  role: 'leader' | 'follower' | 'candidate' | 'learner' | 'stopped';
  leader: boolean;
  term: number;
  applied: number;
  commit: number;
  lagEntries: number;
  /** Milliseconds since a quorum last confirmed the leader. */
  quorumAgeMs: number | null;
  storageReady: boolean;
  /** Only in `/health`, and only if the cluster is a standby, has one, or was one. */
  link?: {
    /** Only `primary` and `promoted` take writes. */
    role: 'primary' | 'fenced' | 'standby' | 'promoted';
    /** The number of promotions in the history of the data. */
    generation: number;
    /** `waiting` heals by itself, `halted` needs an operator, and `idle` has no source. */
    state?: 'following' | 'waiting' | 'halted' | 'idle';
    lagMs?: number;
  };
};

/** A refusal shows only `slot` and `owner`. */
type LockHolder = {
  slot: number;
  owner: string | null;
  /** The fencing token. Each renewal gives a higher one. */
  token?: number;
  since?: string;
  renewedAt?: string;
  expiresAt?: string | null;
};

/** The progress of the snapshot that the leader is sending to the member. */
type CatchUp = { sentBytes: number; expectedBytes: number };

type ExtendBody = {
  /** Seconds from now. Values below 1 count as 1. Never shortens the lease. */
  readonly seconds?: number | undefined;
};

type ConfigureBody = {
  readonly queue: string;
  /** If omitted or null, options are read from the top level. */
  readonly options?: QueueOptionsPatch | null | undefined;
  /**
   * Seconds for which a pop leases its batch, at least 1. It is 60 in a queue created by a push or a pop.
   * Default 300.
   */
  readonly leaseTime?: number | null | undefined;
  /** Failures of one message that are redelivered. The next one creates a dead letter. Default 3. */
  readonly retryLimit?: number | null | undefined;
  /** Keeps messages that exceed `retryLimit` or `maxDeliveries` as dead letters. Default true. */
  readonly deadLetterQueue?: boolean | null | undefined;
  /** The same as `deadLetterQueue`. Messages are dropped only when both options are false. Default true. */
  readonly dlqAfterMaxRetries?: boolean | null | undefined;
  /** Seconds for which a `transactionId` is remembered. 0 turns deduplication off. Default 3600. */
  readonly dedupWindowSeconds?: number | null | undefined;
  /** Seconds between a push and the first delivery. Default 0. */
  readonly delayedProcessing?: number | null | undefined;
  /** Seconds without a push before a partition delivers. It debounces bursts. Default 0. */
  readonly windowBuffer?: number | null | undefined;
  /** Turns on `retentionSeconds` and `completedRetentionSeconds`. Default false. */
  readonly retentionEnabled?: boolean | null | undefined;
  /** Removes messages of this age, consumed or not. 0: never. Default 0. */
  readonly retentionSeconds?: number | null | undefined;
  /** Removes messages of this age that every group has completed. 0: never. Default 0. */
  readonly completedRetentionSeconds?: number | null | undefined;
  /** Like `retentionSeconds`, but independent of `retentionEnabled` and of a sink hold. Default 0. */
  readonly maxWaitTimeSeconds?: number | null | undefined;
  /** Encrypts the payloads of new messages at rest. Default false. */
  readonly encryptionEnabled?: boolean | null | undefined;
  /**
   * Name of an export sink. No sink reports progress to Queen TS, so any name holds messages for
   * `retentionSinkHoldMaxSeconds`. Default "".
   */
  readonly retentionSinkHold?: string | null | undefined;
  /**
   * With a sink hold, the minimum age at which `retentionSeconds` and `completedRetentionSeconds` remove
   * a message. From 60 to 31,536,000. Default 604800.
   */
  readonly retentionSinkHoldMaxSeconds?: number | null | undefined;
  /** Milliseconds that a long poll waits for its batch to fill. From 0 to 60,000. Default 0. */
  readonly minPopWaitTime?: number | null | undefined;
  /** Stored, but has no effect. Default 0. */
  readonly priority?: number | null | undefined;
  /** Stored, but has no effect. Default 1000. */
  readonly retryDelay?: number | null | undefined;
  /** Stored, but has no effect. Default 3600. */
  readonly ttl?: number | null | undefined;
  /** Stored, but has no effect. Default 0. */
  readonly maxSize?: number | null | undefined;
  /** Ordered groups: deliveries after which an unsettled message is given up. Default off. */
  readonly maxDeliveries?: number | null | undefined;
  /**
   * Ordered groups: milliseconds that a partition waits after the 1st, 2nd, … failure of a message. The
   * last value repeats. One number or up to 32, each from 0 to 604,800,000. Default off.
   */
  readonly backoffMs?: readonly number[] | number | null | undefined;
  /**
   * Seconds after which `windowBuffer` delivers a partition although pushes go on, counted from its
   * oldest waiting message. Default off.
   */
  readonly windowBufferMaxSeconds?: number | null | undefined;
  /**
   * Removes dead letters this long after they were created. It is independent of `retentionEnabled`.
   * Default off.
   */
  readonly dlqRetentionSeconds?: number | null | undefined;
  /**
   * Makes the queue a Kafka topic with this many partitions. Kafka consumers see the messages that are
   * stored from then on. The number can only grow, `"mode":"replace"` keeps it, and 0 removes the topic.
   * From 0 to 1,024. Default off.
   */
  readonly kafkaPartitions?: number | null | undefined;
  /**
   * With `partition`, the key of a Kafka record names the message's partition. With `ignore`, each Kafka
   * partition gets one. Default "partition".
   */
  readonly kafkaKeys?: 'partition' | 'ignore' | null | undefined;
  /** The queue that gets a notice for each dead letter. Default off. */
  readonly deadLetterNoticeQueue?: string | null | undefined;
  /**
   * Shortens each wait of `backoffMs` by a random part of up to this share. It also applies to the
   * `backoffMs` of groups in pop mode. From 0 to 100. Default off.
   */
  readonly backoffJitterPercent?: number | null | undefined;
  /**
   * Applies compaction and `retention.bytes`. Without worker groups, removed records also leave the
   * queue. It is on in a queue that the Kafka port creates, and `"mode":"replace"` keeps it. Default off.
   */
  readonly kafkaCleanup?: boolean | null | undefined;
  /**
   * Other defaults: retries with growing waits for about a day. Then `jobs` makes a dead letter, and
   * `events` pauses the partition. `live` keeps messages for a day and expects no consumer. Options that
   * you set win. Default off.
   */
  readonly preset?: 'jobs' | 'events' | 'live' | null | undefined;
  /** Pauses the partition for the group instead of giving a message up. Default off. */
  readonly pauseOnFailure?: boolean | null | undefined;
  /**
   * Expired leases after which a message is given up, in both group modes. Failures do not count. Default
   * off.
   */
  readonly maxExpiries?: number | null | undefined;
  /**
   * Seconds for which transaction ids are kept, in place of `completedRetentionSeconds`, which applies if
   * this is 0. They stay for at least `dedupWindowSeconds` and 15 minutes. Older ids are found only by
   * searching the messages. Default off.
   */
  readonly idRetentionSeconds?: number | null | undefined;
  /** Keeps only the records of this many jobs, those that have ended last. 0: no limit. Default off. */
  readonly keepFinishedJobs?: number | null | undefined;
  /** The `keepSeconds` and `ttlSeconds` of new jobs whose submit has neither. Default off. */
  readonly jobKeepSeconds?: number | null | undefined;
  /** Cancels each new job that is still open this long after it became due. Default off. */
  readonly jobDeadlineSeconds?: number | null | undefined;
  /**
   * Its workers replay steps, so a cancellation reaches the code of a running job before its first stored
   * step too. Default off.
   */
  readonly durableSteps?: boolean | null | undefined;
  /** The queues to read: a name, or a list of names and `{queue, where}`. Null ends the reading. */
  readonly from?: unknown;
  /** A filter: text, or a list of conditions. */
  readonly where?: unknown;
  /** The partition of a copy: `same` (default), `data.<path>` or `headers.<name>`. */
  readonly partitionBy?: string | null | undefined;
  /** Whether the retained messages of a new source are read. Default `now`. */
  readonly start?: 'now' | 'all' | null | undefined;
  /** Ignored; accepted because responses include it. */
  readonly maxQueueSize?: unknown;
  /** Used if it is a string and `options` does not set it. */
  readonly namespace?: unknown;
  /** Used if it is a string and `options` does not set it. */
  readonly task?: unknown;
  /** `merge` (default) keeps omitted options; `replace` resets them to their defaults. */
  readonly mode?: 'merge' | 'replace' | null | undefined;
  /** Confirms that `kafkaCleanup` may delete the messages from before the oldest Kafka record. */
  readonly force?: boolean | null | undefined;
};

type CheckBody = {
  /** A body of `POST /configure`. */
  readonly configure?: unknown;
  /** A body of `PUT …/kafka-configs`. */
  readonly kafkaConfigs?: unknown;
  /** A body of `PUT …/mode`. */
  readonly mode?: unknown;
  /** A body of `PUT …/limits`. */
  readonly limits?: unknown;
  /** A body of `PUT /schedules/{name}`. */
  readonly schedule?: unknown;
  /** A body of `POST /ephemeral/configure`. */
  readonly ephemeral?: unknown;
  /** A body of `POST /resources/quota`. */
  readonly quota?: unknown;
  /** A body of `POST /api/cp/keys`. */
  readonly key?: unknown;
  /** A body of `PUT /pools/{name}`. */
  readonly pool?: unknown;
  /** A body of `PUT /pools/{name}/keys/{key}`. */
  readonly poolKey?: unknown;
  /** A filter: text, or a list of conditions. */
  readonly where?: unknown;
  /** All sources and the notice queue of several queues, in the order in which they would be configured. */
  readonly connections?:
    | readonly {
        readonly queue: string;
        readonly from?:
          | readonly {
              readonly queue: string;
              /** A filter: text, or a list of conditions. */
              readonly where?: unknown;
            }[]
          | undefined;
        readonly deadLetterNoticeQueue?: string | undefined;
        readonly partitionBy?: string | undefined;
        /** The options that change. */
        readonly options?: Record<string, unknown> | undefined;
        /** A filtered group of the queue. `from` has its filter. */
        readonly group?: string | undefined;
      }[]
    | undefined;
  /** The name of the group, schedule or pool. */
  readonly name?: string | undefined;
  /** The queue of the group. */
  readonly queue?: string | undefined;
};

type KafkaConfigsBody = {
  /**
   * All configs of the topic. No queue option changes, so `retention.ms` needs a `retentionSeconds` that
   * agrees.
   */
  readonly configs: Record<string, string>;
};

type ReplayBody = {
  /** Default: the message’s original location. */
  readonly queue?: string | null | undefined;
  /** Default: the message’s original location. */
  readonly partition?: string | null | undefined;
  readonly onlyFailedGroup?: OnlyFailedGroup | undefined;
};

type EditedReplayBody = {
  /** Default: the message’s original location. */
  readonly queue?: string | null | undefined;
  /** Default: the message’s original location. */
  readonly partition?: string | null | undefined;
  readonly onlyFailedGroup?: OnlyFailedGroup | undefined;
  /** The corrected payload: any JSON value, stored as it is sent. */
  readonly payload: unknown;
};

type DeadLetterRedriveBody = {
  /** The queue. */
  readonly queue: string;
  /** The group that failed. */
  readonly consumerGroup?: string | null | undefined;
  /** The partition. */
  readonly partition?: string | null | undefined;
  /** A part of the error text, in any case. */
  readonly error?: string | null | undefined;
  /** The error text with its ids, dates and numbers folded. */
  readonly signature?: string | null | undefined;
  /** Failed at or after this time. */
  readonly from?: string | null | undefined;
  /** Failed at or before this time. */
  readonly to?: string | null | undefined;
  /** The `next` of the previous step, or the `start` of a count. */
  readonly cursor?: string | null | undefined;
  /** Most dead letters in this step. Default: 100. */
  readonly limit?: number | null | undefined;
  readonly onlyFailedGroup?: OnlyFailedGroup | undefined;
  readonly destination?:
    | {
        /** Default: the message’s original location. */
        readonly queue?: string | null | undefined;
        /** Default: the message’s original location. */
        readonly partition?: string | null | undefined;
      }
    | null
    | undefined;
};

type DeadLetterPurgeBody = {
  /** The queue. */
  readonly queue: string;
  /** The group that failed. */
  readonly consumerGroup?: string | null | undefined;
  /** The partition. */
  readonly partition?: string | null | undefined;
  /** A part of the error text, in any case. */
  readonly error?: string | null | undefined;
  /** The error text with its ids, dates and numbers folded. */
  readonly signature?: string | null | undefined;
  /** Failed at or after this time. */
  readonly from?: string | null | undefined;
  /** Failed at or before this time. */
  readonly to?: string | null | undefined;
  /** The `next` of the previous step, or the `start` of a count. */
  readonly cursor?: string | null | undefined;
  /** Most dead letters in this step. Default: 100. */
  readonly limit?: number | null | undefined;
};

type PositionsBody = {
  readonly consumerGroup: string;
  /** Absent: all partitions that the group reads. */
  readonly entries?:
    | readonly {
        readonly queue: string;
        /** Omitted or null: `Default`. A number is used as written. */
        readonly partition?: string | number | null | undefined;
      }[]
    | null
    | undefined;
};

type SubscriptionBody = {
  /** ISO 8601. Send either this, or `queue` and `where`. */
  readonly subscriptionTimestamp?: string | undefined;
  /** The queue of the filtered group. */
  readonly queue?: string | null | undefined;
  /** A filter: text, or a list of conditions. */
  readonly where?: unknown;
  /** Creates the filtered group if it is missing, and says where it starts. */
  readonly start?: 'now' | 'all' | null | undefined;
};

type SeekBody = {
  /** Overrides `timestamp`. */
  readonly toEnd?: boolean | null | undefined;
  /** ISO 8601. */
  readonly timestamp?: string | null | undefined;
};

type ModeBody = {
  readonly mode: 'ordered' | 'pop';
  /** Only the options to change. Null resets an option to its default. */
  readonly options?:
    | {
        readonly invisibleMs?: number | null | undefined;
        readonly maxInvisibleMs?: number | null | undefined;
        readonly maxInFlight?: number | null | undefined;
        readonly maxUnsettled?: number | null | undefined;
        readonly shareWorkers?: number | null | undefined;
        readonly maxDeliveries?: number | null | undefined;
        readonly retryLimit?: number | null | undefined;
        readonly backoffMs?: readonly number[] | null | undefined;
        readonly expiryBackoffMs?: readonly number[] | null | undefined;
        readonly lateAck?: 'reject' | 'accept' | null | undefined;
        readonly deadLetter?: 'inherit' | 'on' | 'off' | null | undefined;
      }
    | null
    | undefined;
  readonly optionsMode?: 'merge' | 'replace' | null | undefined;
  readonly inFlight?: 'refuse' | 'drain' | 'force' | null | undefined;
  readonly drainTimeoutMs?: number | null | undefined;
  /** Reject the change unless this is the current version. */
  readonly expectedVersion?: number | null | undefined;
  readonly dryRun?: boolean | null | undefined;
};

type TaskQueueBody = {
  readonly ordered: boolean;
  /** Each job then needs a `key`, and waits this long for a newer one with that key. */
  readonly debounce?:
    { readonly waitMs: number; readonly atMostMs?: number | null | undefined } | null | undefined;
  /** The worker stores what a schema has made of the result. Default: `durableSteps`. */
  readonly checksResults?: boolean | null | undefined;
  readonly options?:
    | {
        /** Failures of one message that are redelivered. The next one creates a dead letter. Default 3. */
        readonly retryLimit?: number | null | undefined;
        /**
         * Ordered groups: milliseconds that a partition waits after the 1st, 2nd, … failure of a message. The
         * last value repeats. One number or up to 32, each from 0 to 604,800,000. Default off.
         */
        readonly backoffMs?: readonly number[] | number | null | undefined;
        /**
         * Shortens each wait of `backoffMs` by a random part of up to this share. It also applies to the
         * `backoffMs` of groups in pop mode. From 0 to 100. Default off.
         */
        readonly backoffJitterPercent?: number | null | undefined;
        /** Cancels each new job that is still open this long after it became due. Default off. */
        readonly jobDeadlineSeconds?: number | null | undefined;
        /** The `keepSeconds` and `ttlSeconds` of new jobs whose submit has neither. Default off. */
        readonly jobKeepSeconds?: number | null | undefined;
        /**
         * Its workers replay steps, so a cancellation reaches the code of a running job before its first stored
         * step too. Default off.
         */
        readonly durableSteps?: boolean | null | undefined;
      }
    | null
    | undefined;
  /** Leaves a queue that exists as it is. */
  readonly ifMissing?: boolean | null | undefined;
  /** From a worker that runs: leaves a stored definition as it is. */
  readonly queueId?: string | null | undefined;
  /** Sets the mode of a queue that is left as it is. */
  readonly retryMode?: boolean | null | undefined;
};

type ReclaimBody = {
  readonly partition?: string | null | undefined;
  readonly workerId?: string | null | undefined;
  /** Release only these messages, if they are in flight. */
  readonly transactionIds?: readonly string[] | null | undefined;
  /** Becomes the `lastError` of the messages. Truncated to 256 bytes. */
  readonly reason?: string | null | undefined;
};

type RenewBody = {
  readonly items: readonly { readonly receipt: string; readonly invisibleMs: number }[];
};

/** Replaces all limits of the group. One that is absent or null is removed. */
type LimitsBody = {
  /** Deliveries to the whole group, redeliveries included. */
  readonly rate?: SentRate | null | undefined;
  /** Deliveries from each partition. */
  readonly partitionRate?: SentRate | null | undefined;
  /** Messages that all workers together may hold. */
  readonly maxInFlight?: number | null | undefined;
};

/** How long a pause lasts, and what is recorded about it. */
type PauseBody = {
  /** Without it, the pause lasts until it is resumed. */
  readonly durationMs?: number | null | undefined;
  /** Who pauses. With a token, it is recorded after the token’s `sub`. */
  readonly by?: string | null | undefined;
  readonly reason?: string | null | undefined;
};

/** Replaces the pool. Its overrides and pauses stay. */
type PoolBody = {
  /** If it is sent, it must be the name in the path. */
  readonly name?: string | null | undefined;
  /** Where a partition's name has its key, such as `{key}/*`. */
  readonly key: string;
  readonly groups: readonly {
    readonly queue: string;
    /** Absent or null: the workers that name no group. */
    readonly group?: string | null | undefined;
    /** In place of the pool's `key`. */
    readonly key?: string | null | undefined;
  }[];
  /** The limits of each key, over all groups. */
  readonly perKey?:
    | {
        /** Slots: leased partitions, or in pop mode leased messages. */
        readonly concurrency?: number | null | undefined;
        readonly rate?: SentRate | null | undefined;
      }
    | null
    | undefined;
  /** The limits of all keys together. */
  readonly total?:
    | {
        /** Slots: leased partitions, or in pop mode leased messages. */
        readonly concurrency?: number | null | undefined;
        readonly rate?: SentRate | null | undefined;
      }
    | null
    | undefined;
};

/** Replaces what one key has in place of the pool's `perKey`. */
type PoolKeyBody = {
  /** Slots: leased partitions, or in pop mode leased messages. */
  readonly concurrency?: number | null | undefined;
  readonly rate?: SentRate | null | undefined;
  /** Its share of the workers, beside keys with the weight 1. */
  readonly weight?: number | null | undefined;
};

/** `retry` delivers the message now, `skip` drops it, `dlq` makes it a dead letter. */
type RepairBody = {
  readonly action: 'retry' | 'skip' | 'dlq';
  /** Fail unless the head is here: `headOffset` of `explain`. */
  readonly offset?: number | null | undefined;
  /** With `dlq`: goes into the error of the dead letter. */
  readonly reason?: string | null | undefined;
};

/** What a purge removes beside the messages. */
type PurgeQueueBody = {
  /** Remove dead letters too. Default false. */
  readonly deadLetters?: boolean | null | undefined;
  /** Count what would be removed, and change nothing. */
  readonly dryRun?: boolean | null | undefined;
};

/** The log index up to which removals count. */
type ClearDisksBody = {
  /** The `index` of the first response. Default: all that is committed now. */
  readonly index?: number | null | undefined;
};

/** The fields from `transaction_id` on are other spellings. */
type TraceBody = {
  /** Of the message. Required, in one of its spellings. */
  readonly transactionId?: string | null | undefined;
  /** Of the message. Without it the event is found by name only. */
  readonly partitionId?: string | null | undefined;
  /** Up to 32 names that group events across messages and queues. */
  readonly traceNames?: readonly string[] | string | null | undefined;
  /** Default: `event`. */
  readonly eventType?: string | null | undefined;
  /** Any JSON value of up to 64 KiB. Encrypted if its queue is. */
  readonly data?: unknown;
  readonly messageId?: string | null | undefined;
  readonly consumerGroup?: string | null | undefined;
  readonly worker?: string | null | undefined;
  /** Default: a new UUID. */
  readonly traceId?: string | null | undefined;
  readonly names?: readonly string[] | string | null | undefined;
  readonly type?: string | null | undefined;
  readonly workerId?: string | null | undefined;
};

type FetchBody = {
  readonly entries: readonly {
    readonly queue: string;
    /** Omitted or null: `Default`. A number is used as written. */
    readonly partition?: string | number | null | undefined;
    /** If this group is filtered, reads the messages that it gets, which have their own offsets. */
    readonly asGroup?: string | undefined;
    /** The first offset to read. */
    readonly offset: number;
    /** Default 1 MiB, at most 8 MiB. The first record is always returned. */
    readonly maxBytes?: number | null | undefined;
  }[];
  /** How long to wait for `minBytes`. Default 0, at most 30000. */
  readonly maxWaitMs?: number | null | undefined;
  /** Total across all entries. Default 1. */
  readonly minBytes?: number | null | undefined;
  /** The response reflects every write that was acknowledged before this request. */
  readonly consistent?: boolean | null | undefined;
};

type OffsetsBody = {
  readonly entries: readonly {
    readonly queue: string;
    /** Omitted or null: `Default`. A number is used as written. */
    readonly partition?: string | number | null | undefined;
    /** ISO 8601, or milliseconds since the epoch. */
    readonly timestamp: number | string;
  }[];
};

type ChangedBody = {
  readonly entries: readonly {
    readonly queue: string;
    /** ISO 8601; absent: all partitions. */
    readonly since?: string | null | undefined;
    /** The `next` value of the previous page. */
    readonly after?: string | null | undefined;
    /** Default and maximum: 1000. */
    readonly limit?: number | null | undefined;
  }[];
};

type FeedBody = {
  /** The first position, `now` (default) or `earliest`. */
  readonly from?: number | string | null | undefined;
  /** That of the page that gave `from`. A position that this cluster’s history lacks is refused. */
  readonly clusterId?: string | null | undefined;
  /** ISO 8601. Older messages are left out. */
  readonly since?: string | null | undefined;
  /** Names, or patterns with `*` and `?`. Default: all. */
  readonly queues?: readonly string[] | null | undefined;
  /** Default: all. */
  readonly partitions?: readonly string[] | null | undefined;
  /** A filter: text, or a list of conditions. */
  readonly where?: unknown;
  readonly kinds?: readonly 'push'[] | null | undefined;
  /** Default 1000, at most 10000. A position is never split. */
  readonly maxRecords?: number | null | undefined;
  /** Default 1 MiB, at most 16 MiB. */
  readonly maxBytes?: number | null | undefined;
  /** How long to wait for a message. Default 0, at most 30000. */
  readonly maxWaitMs?: number | null | undefined;
  /**
   * Keeps the partitions whose FNV-1a hash modulo `count` is `index`. With `queues`, others are not
   * split.
   */
  readonly shard?:
    | {
        readonly count: number;
        readonly index: number;
        readonly queues?: readonly string[] | null | undefined;
      }
    | null
    | undefined;
};

type JobsBody = { readonly jobs: readonly JobSubmission[] };

type ReadJobsBody = {
  readonly ids: readonly string[];
  /** Waits until one has ended or is missing, and leaves out the open ones. */
  readonly wait?: boolean | null | undefined;
  /** Of the wait, in milliseconds. */
  readonly timeout?: number | null | undefined;
  /** A random name. This node keeps the open jobs under it, and returns each end once. */
  readonly subscription?: string | null | undefined;
  /** In every request of a subscription after its first. `ids` then adds jobs. */
  readonly resume?: boolean | null | undefined;
};

type UnblockJobsBody = { readonly queue: string };

type JobProgressBody = {
  /** Any JSON value of at most 1 KiB. Without it, the stored one stays. */
  readonly progress?: unknown;
  /** The lease or receipt under which the caller holds the job. */
  readonly leaseId?: string | null | undefined;
  readonly receipt?: string | null | undefined;
};

type JobCompletionBody = {
  /** The progress of a job: any JSON value of at most 1 KiB. */
  readonly progress?: unknown;
  /** The lease or receipt under which the caller holds the job. */
  readonly leaseId?: string | null | undefined;
  readonly receipt?: string | null | undefined;
  /** The result of a job: any JSON value, as large as a message. */
  readonly result?: unknown;
};

type JobWritesBody = {
  readonly jobs: readonly {
    /** The lease or receipt under which the caller holds the job. */
    readonly leaseId?: string | null | undefined;
    readonly receipt?: string | null | undefined;
    readonly id: string;
    /** How many entries of the history the caller knows. */
    readonly from?: number | null | undefined;
    /** That of the first result for this job. */
    readonly epoch?: number | null | undefined;
    readonly entries?:
      | readonly {
          readonly kind:
            | 'run'
            | 'sleep'
            | 'wait'
            | 'call'
            | 'start'
            | 'undo'
            | 'failure'
            | 'abort'
            | 'cancelCalls'
            | 'blocked'
            | 'interrupt'
            | 'input';
          /** Of the step. */
          readonly name?: string | undefined;
          /** The name of an event, or of those that a `wait` takes. */
          readonly event?: string | undefined;
          /** Of a `wait`, in place of `event`: 1 to 32 names. */
          readonly events?: readonly string[] | undefined;
          /** Of a `start` or a `call`: the step has an undo. */
          readonly undo?: boolean | undefined;
          readonly cancellable?: boolean | undefined;
          /** Of an `undo`: it has not run. */
          readonly skipped?: boolean | undefined;
          /** Of a `call`: a hash of up to 64 characters. */
          readonly input?: string | undefined;
          readonly result?: unknown;
          readonly error?: unknown;
          readonly durationMs?: number | undefined;
          /** Until a sleep, a wait, a failed attempt or a block ends. */
          readonly delayMs?: number | undefined;
          /** Of a `failure`: the steps that a retry repeats. Of a `blocked`: those that a forced one drops. */
          readonly steps?: readonly string[] | undefined;
          /** Of a `failure` or a `child`: it forbids a retry. */
          readonly final?: boolean | undefined;
          /** The child of a `call`. */
          readonly job?: JobSubmission | undefined;
          /** Of a `call`: its child gets a hash of it in the header `queen-job-key`. */
          readonly idempotencyKey?: string | undefined;
        }[]
      | null
      | undefined;
    /** The earliest `dueMs` of its pending waits. */
    readonly dueMs?: number | null | undefined;
    /** Gives the job back until its history grows. */
    readonly suspend?: boolean | null | undefined;
    /** The worker runs undos. Otherwise it cannot read a job that has an `abort`. */
    readonly undos?: boolean | null | undefined;
  }[];
};

type JobEventBody = {
  /** Names that start with `queen:` are reserved. */
  readonly name: string;
  /** Any JSON value, as large as a message. */
  readonly data?: unknown;
  /** An event with the id of an earlier one changes nothing. */
  readonly id?: string | null | undefined;
};

type TimersBody =
  | {
      /** At most one for each queue and timerKey. */
      readonly operations: readonly TimerOperation[];
    }
  | readonly TimerOperation[];

type FireTimerBody = {
  /** Created with defaults when the timer fires. */
  readonly queue: string;
  /** Names the timer in its queue. At most 512 bytes. */
  readonly timerKey: string;
};

type ScheduleBody = {
  /** Created with defaults when the schedule fires. */
  readonly queue: string;
  /** Any JSON value of at most 64 KiB. */
  readonly payload: unknown;
  /** Default: the stored partition, or for a new schedule its own name. */
  readonly partition?: string | null | undefined;
  /** Delivered with the message and never encrypted. By default at most 64 and 8 KiB. */
  readonly headers?: Record<string, string> | null | undefined;
  /**
   * Until a group has passed the message, its partition goes before those of its key with a lower
   * priority.
   */
  readonly priority?: number | null | undefined;
  /** Five fields, or six with seconds in front. Send either this or `everyMs`. */
  readonly cron?: string | null | undefined;
  /** The IANA zone of `cron`. Default: `UTC`. */
  readonly timezone?: string | null | undefined;
  /** The interval. The first run is one interval from now. */
  readonly everyMs?: number | null | undefined;
  /** Default: `latest`. */
  readonly missed?: 'latest' | 'all' | 'none' | null | undefined;
  /** Skip a run while the message of the last one is not settled. Default false. */
  readonly skipIfUnfinished?: boolean | null | undefined;
  /** Each run submits a job, not a plain message. Default false. */
  readonly job?: boolean | null | undefined;
};

type StreamQueryBody = {
  readonly name: string;
  readonly source_queue: string;
  readonly sink_queue?: string | null | undefined;
  /** Stands for the layout of the state. Opaque to the broker. */
  readonly config_hash: string;
  /** Discard the state if the query has another hash. */
  readonly reset?: boolean | null | undefined;
};

type StreamStateBody = {
  readonly query_id: string;
  /** UUID or decimal number. */
  readonly partition_id: string | number;
  /** An empty list is no filter. */
  readonly keys?: readonly string[] | null | undefined;
  readonly key_prefix?: string | null | undefined;
  /** Only values whose `windowEnd` is at most this. */
  readonly ripe_at_or_before?: number | null | undefined;
};

type StreamPartitionsBody = {
  readonly query_id: string;
  /** Adds `caught_up` to each partition. */
  readonly consumer_group?: string | null | undefined;
  /** Only partitions whose state is at least this old. */
  readonly untouched_for_ms?: number | null | undefined;
  /** `next` of the previous page. */
  readonly after?: string | null | undefined;
  /** At most 1,000, the default. */
  readonly limit?: number | null | undefined;
};

type StreamClaimBody = {
  readonly query_id: string;
  readonly partition_ids: readonly (string | number)[];
  readonly consumer_group?: string | null | undefined;
  /** 30 by default, and held to at most 600. */
  readonly lease_seconds?: number | null | undefined;
};

type StreamCycleBody = {
  readonly query_id: string;
  /** UUID or decimal number. */
  readonly partition_id: string | number;
  readonly consumer_group?: string | null | undefined;
  /** Commit only if the query still has this hash. */
  readonly config_hash?: string | null | undefined;
  /** Commit only if the state still has this version. */
  readonly state_version?: number | null | undefined;
  readonly state_ops?:
    | readonly {
        /** `upsert` or `delete`. */
        readonly type?: string | null | undefined;
        readonly key: string;
        readonly value?: unknown;
      }[]
    | null
    | undefined;
  readonly push_items?:
    | readonly {
        /** An item with an empty name is skipped. */
        readonly queue: string;
        readonly partition?: string | null | undefined;
        readonly payload?: unknown;
        /** Another name for `payload`. */
        readonly data?: unknown;
        readonly transactionId?: string | null | undefined;
        /** Serves as the transaction id of an item that has none. */
        readonly messageId?: string | null | undefined;
        /** Delivered with the message and never encrypted. By default at most 64 and 8 KiB. */
        readonly headers?: Record<string, string> | null | undefined;
        /**
         * Stores that message under its own ids, in place of the payload. The default partition is the cycle's.
         */
        readonly link?: LinkedMessage | null | undefined;
      }[]
    | null
    | undefined;
  /** Stands for the partition's leased batch. */
  readonly ack?:
    | {
        readonly transactionId: string;
        readonly leaseId: string;
        readonly status?: string | null | undefined;
        /** Without `release_lease`: the messages to complete. */
        readonly count?: number | null | undefined;
        readonly error?: string | null | undefined;
      }
    | null
    | undefined;
  /** Default: true. */
  readonly release_lease?: boolean | null | undefined;
};

type KvBody = readonly KvOperation[] | { readonly operations: readonly KvOperation[] };

type KvPutBody = {
  /** Any JSON, at most 65536 bytes. */
  readonly value: unknown;
  /** Send this or `forever`. */
  readonly ttlSeconds?: number | undefined;
  readonly forever?: boolean | undefined;
  /** A key that exists keeps its expiry. The given one is for a new key. */
  readonly keepTtl?: boolean | undefined;
  /** The version that the row must have; 0 means absent. */
  readonly expect?: number | undefined;
  /** A lost condition rolls back the whole request. */
  readonly required?: boolean | undefined;
};

type KvDeleteBody = {
  /** The version that the row must have; 0 means absent. */
  readonly expect?: number | undefined;
  /** A lost condition rolls back the whole request. */
  readonly required?: boolean | undefined;
} | null;

type KvListBody = {
  /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
  readonly namespace: string;
  readonly prefix?: string | null | undefined;
  /** The `nextAfter` of the previous page. */
  readonly after?: string | null | undefined;
  /** Default 100, clamped to 1 to 1000. */
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Also rows that wait for their removal. */
  readonly includeExpired?: boolean | undefined;
};

type SwitchesBody = {
  /** KV, locks and the `kv` rider. */
  readonly kv?: boolean | undefined;
  readonly timersSchedule?: boolean | undefined;
  readonly timersFire?: boolean | undefined;
};

type LocksBody = readonly LockOperation[] | { readonly operations: readonly LockOperation[] };

type EphemeralConfigureBody = {
  /** At most 512 bytes, no control characters. */
  readonly queue: string;
  readonly options?:
    | {
        /** Payload bytes; default 16 MiB. */
        readonly maxBytes?: number | undefined;
        /** Messages; default 10000. */
        readonly maxLength?: number | undefined;
        /** When full; default `reject`. */
        readonly policy?: 'reject' | 'dropOldest' | undefined;
        /** Older messages are dropped; default 0: never. */
        readonly ttlSeconds?: number | undefined;
        /** Seconds until an unacknowledged message is redelivered; default 30. */
        readonly leaseSeconds?: number | undefined;
        /** Maximum number of redeliveries; default 5. */
        readonly retryLimit?: number | undefined;
        /** Holds a long poll until `count` messages are ready, for at most `ms` milliseconds; default: off. */
        readonly windowBuffer?: { readonly ms: number; readonly count: number } | undefined;
      }
    | null
    | undefined;
};

type EphemeralResetBody = {
  /** At most 512 bytes, no control characters. */
  readonly queue: string;
};

type MaintenanceBody = { readonly enabled: boolean };

type QuotaBody = {
  /** Required, under this name or as `tenantId`. */
  readonly tenant?: string | undefined;
  readonly tenantId?: string | undefined;
  /** `durable`, the default, `kv` or `streams`. */
  readonly kind?: string | null | undefined;
  /** False suspends the tenant, or its use of the kind. Default true. */
  readonly enabled?: boolean | null | undefined;
  /** Durable queues. Absent or null means unlimited. */
  readonly maxQueues?: number | null | undefined;
  /** Size of everything that the tenant stores; with `kv`, of KV rows alone. */
  readonly maxBytes?: number | null | undefined;
  /** Messages stored per second in the whole cluster. */
  readonly maxMessagesPerSecond?: number | null | undefined;
  /** `kv`: KV rows and permits of locks. */
  readonly maxRows?: number | null | undefined;
  /** `kv`: pending timers. */
  readonly maxTimers?: number | null | undefined;
  /** `kv`: the longest delay of a timer. */
  readonly maxTimerHorizonSeconds?: number | null | undefined;
  /** `kv`: requests that read rows or locks. */
  readonly maxReadsPerSecond?: number | null | undefined;
  /** `kv`: requests that store a row, a permit or a timer. */
  readonly maxWritesPerSecond?: number | null | undefined;
  /** `streams`: registered queries. */
  readonly maxQueries?: number | null | undefined;
};

type TokenBody = {
  /** 1 to 255 visible ASCII characters other than `*`, `$`, `{` and `}`. */
  readonly sub: string;
  /** Default: an hour, or the key's limit if that is less. */
  readonly ttlSeconds?: number | undefined;
  /** Id or name of the key. An admin must send it. */
  readonly key?: string | undefined;
  /** Grants that must hold as well as the key's. */
  readonly allow?:
    | readonly {
        readonly queue?: string | undefined;
        readonly kv?: string | undefined;
        readonly timers?: string | undefined;
        readonly partition?: string | undefined;
        readonly group?: string | undefined;
        readonly key?: string | undefined;
        readonly ops: readonly (
          'produce' | 'prioritize' | 'notify' | 'consume' | 'read' | 'write'
        )[];
      }[]
    | undefined;
};

type KeyBody = {
  readonly grants: readonly {
    readonly queue?: string | undefined;
    readonly kv?: string | undefined;
    readonly timers?: string | undefined;
    readonly partition?: string | undefined;
    readonly group?: string | undefined;
    readonly key?: string | undefined;
    readonly ops: readonly ('produce' | 'prioritize' | 'notify' | 'consume' | 'read' | 'write')[];
  }[];
  /** Requests a second on each node, for the key and for each subject. A burst defaults to its rate. */
  readonly limits?:
    | {
        readonly key_rps?: number | undefined;
        readonly key_burst?: number | undefined;
        readonly sub_rps?: number | undefined;
        readonly sub_burst?: number | undefined;
      }
    | undefined;
  readonly token_ttl_max_s?: number | undefined;
  /** The tenant of the key. Without it, the default tenant. */
  readonly cluster_id?: string | undefined;
  readonly name: string;
  /** SHA-256 of the secret, in hex. The secret must start with `qk_`. */
  readonly key_hash: string;
};

type KeyPolicyBody = {
  readonly grants: readonly {
    readonly queue?: string | undefined;
    readonly kv?: string | undefined;
    readonly timers?: string | undefined;
    readonly partition?: string | undefined;
    readonly group?: string | undefined;
    readonly key?: string | undefined;
    readonly ops: readonly ('produce' | 'prioritize' | 'notify' | 'consume' | 'read' | 'write')[];
  }[];
  /** Requests a second on each node, for the key and for each subject. A burst defaults to its rate. */
  readonly limits?:
    | {
        readonly key_rps?: number | undefined;
        readonly key_burst?: number | undefined;
        readonly sub_rps?: number | undefined;
        readonly sub_burst?: number | undefined;
      }
    | undefined;
  readonly token_ttl_max_s?: number | undefined;
};

type RotateKeyBody = {
  /** SHA-256 of the secret, in hex. The secret must start with `qk_`. */
  readonly key_hash: string;
  /** How long the old secret still works. */
  readonly grace_seconds?: number | undefined;
};

type BlockBody = {
  /** 1 to 255 visible ASCII characters other than `*`, `$`, `{` and `}`. */
  readonly sub: string;
  readonly reason?: string | undefined;
};

type LearnerBody = {
  readonly id?: number | undefined;
  readonly nodeId?: number | undefined;
  /** `host:port` for the other members. */
  readonly raft: string;
  /** `host:port` for clients. */
  readonly http: string;
};

type PromoteBody = {
  readonly ids?: readonly number[] | undefined;
  readonly id?: number | undefined;
  /** Skip the check that learners have caught up. */
  readonly force?: boolean | undefined;
};

type VotersBody = { readonly voters: readonly number[]; readonly force?: boolean | undefined };

type TransferBody = {
  /** Default: the voter whose log is most up to date. */
  readonly to?: number | undefined;
};

type QueueOptionsPatch = {
  /**
   * Seconds for which a pop leases its batch, at least 1. It is 60 in a queue created by a push or a pop.
   * Default 300.
   */
  readonly leaseTime?: number | null | undefined;
  /** Failures of one message that are redelivered. The next one creates a dead letter. Default 3. */
  readonly retryLimit?: number | null | undefined;
  /** Keeps messages that exceed `retryLimit` or `maxDeliveries` as dead letters. Default true. */
  readonly deadLetterQueue?: boolean | null | undefined;
  /** The same as `deadLetterQueue`. Messages are dropped only when both options are false. Default true. */
  readonly dlqAfterMaxRetries?: boolean | null | undefined;
  /** Seconds for which a `transactionId` is remembered. 0 turns deduplication off. Default 3600. */
  readonly dedupWindowSeconds?: number | null | undefined;
  /** Seconds between a push and the first delivery. Default 0. */
  readonly delayedProcessing?: number | null | undefined;
  /** Seconds without a push before a partition delivers. It debounces bursts. Default 0. */
  readonly windowBuffer?: number | null | undefined;
  /** Turns on `retentionSeconds` and `completedRetentionSeconds`. Default false. */
  readonly retentionEnabled?: boolean | null | undefined;
  /** Removes messages of this age, consumed or not. 0: never. Default 0. */
  readonly retentionSeconds?: number | null | undefined;
  /** Removes messages of this age that every group has completed. 0: never. Default 0. */
  readonly completedRetentionSeconds?: number | null | undefined;
  /** Like `retentionSeconds`, but independent of `retentionEnabled` and of a sink hold. Default 0. */
  readonly maxWaitTimeSeconds?: number | null | undefined;
  /** Encrypts the payloads of new messages at rest. Default false. */
  readonly encryptionEnabled?: boolean | null | undefined;
  /**
   * Name of an export sink. No sink reports progress to Queen TS, so any name holds messages for
   * `retentionSinkHoldMaxSeconds`. Default "".
   */
  readonly retentionSinkHold?: string | null | undefined;
  /**
   * With a sink hold, the minimum age at which `retentionSeconds` and `completedRetentionSeconds` remove
   * a message. From 60 to 31,536,000. Default 604800.
   */
  readonly retentionSinkHoldMaxSeconds?: number | null | undefined;
  /** Milliseconds that a long poll waits for its batch to fill. From 0 to 60,000. Default 0. */
  readonly minPopWaitTime?: number | null | undefined;
  /** Stored, but has no effect. Default 0. */
  readonly priority?: number | null | undefined;
  /** Stored, but has no effect. Default 1000. */
  readonly retryDelay?: number | null | undefined;
  /** Stored, but has no effect. Default 3600. */
  readonly ttl?: number | null | undefined;
  /** Stored, but has no effect. Default 0. */
  readonly maxSize?: number | null | undefined;
  /** Ordered groups: deliveries after which an unsettled message is given up. Default off. */
  readonly maxDeliveries?: number | null | undefined;
  /**
   * Ordered groups: milliseconds that a partition waits after the 1st, 2nd, … failure of a message. The
   * last value repeats. One number or up to 32, each from 0 to 604,800,000. Default off.
   */
  readonly backoffMs?: readonly number[] | number | null | undefined;
  /**
   * Seconds after which `windowBuffer` delivers a partition although pushes go on, counted from its
   * oldest waiting message. Default off.
   */
  readonly windowBufferMaxSeconds?: number | null | undefined;
  /**
   * Removes dead letters this long after they were created. It is independent of `retentionEnabled`.
   * Default off.
   */
  readonly dlqRetentionSeconds?: number | null | undefined;
  /**
   * Makes the queue a Kafka topic with this many partitions. Kafka consumers see the messages that are
   * stored from then on. The number can only grow, `"mode":"replace"` keeps it, and 0 removes the topic.
   * From 0 to 1,024. Default off.
   */
  readonly kafkaPartitions?: number | null | undefined;
  /**
   * With `partition`, the key of a Kafka record names the message's partition. With `ignore`, each Kafka
   * partition gets one. Default "partition".
   */
  readonly kafkaKeys?: 'partition' | 'ignore' | null | undefined;
  /** The queue that gets a notice for each dead letter. Default off. */
  readonly deadLetterNoticeQueue?: string | null | undefined;
  /**
   * Shortens each wait of `backoffMs` by a random part of up to this share. It also applies to the
   * `backoffMs` of groups in pop mode. From 0 to 100. Default off.
   */
  readonly backoffJitterPercent?: number | null | undefined;
  /**
   * Applies compaction and `retention.bytes`. Without worker groups, removed records also leave the
   * queue. It is on in a queue that the Kafka port creates, and `"mode":"replace"` keeps it. Default off.
   */
  readonly kafkaCleanup?: boolean | null | undefined;
  /**
   * Other defaults: retries with growing waits for about a day. Then `jobs` makes a dead letter, and
   * `events` pauses the partition. `live` keeps messages for a day and expects no consumer. Options that
   * you set win. Default off.
   */
  readonly preset?: 'jobs' | 'events' | 'live' | null | undefined;
  /** Pauses the partition for the group instead of giving a message up. Default off. */
  readonly pauseOnFailure?: boolean | null | undefined;
  /**
   * Expired leases after which a message is given up, in both group modes. Failures do not count. Default
   * off.
   */
  readonly maxExpiries?: number | null | undefined;
  /**
   * Seconds for which transaction ids are kept, in place of `completedRetentionSeconds`, which applies if
   * this is 0. They stay for at least `dedupWindowSeconds` and 15 minutes. Older ids are found only by
   * searching the messages. Default off.
   */
  readonly idRetentionSeconds?: number | null | undefined;
  /** Keeps only the records of this many jobs, those that have ended last. 0: no limit. Default off. */
  readonly keepFinishedJobs?: number | null | undefined;
  /** The `keepSeconds` and `ttlSeconds` of new jobs whose submit has neither. Default off. */
  readonly jobKeepSeconds?: number | null | undefined;
  /** Cancels each new job that is still open this long after it became due. Default off. */
  readonly jobDeadlineSeconds?: number | null | undefined;
  /**
   * Its workers replay steps, so a cancellation reaches the code of a running job before its first stored
   * step too. Default off.
   */
  readonly durableSteps?: boolean | null | undefined;
  /** The queues to read: a name, or a list of names and `{queue, where}`. Null ends the reading. */
  readonly from?: unknown;
  /** A filter: text, or a list of conditions. */
  readonly where?: unknown;
  /** The partition of a copy: `same` (default), `data.<path>` or `headers.<name>`. */
  readonly partitionBy?: string | null | undefined;
  /** Whether the retained messages of a new source are read. Default `now`. */
  readonly start?: 'now' | 'all' | null | undefined;
  /** Ignored; accepted because responses include it. */
  readonly maxQueueSize?: unknown;
  /** A string. Null and other types count as "". */
  readonly namespace?: unknown;
  /** A string. Null and other types count as "". */
  readonly task?: unknown;
};

/**
 * Deliver the copy to the group that failed, and to no other. Needs the original queue, and is the
 * default there.
 */
type OnlyFailedGroup = boolean | null;

type SentRate = {
  /** Deliveries in each period. */
  readonly count: number;
  /** The period. */
  readonly perMs: number;
  /** Most deliveries at once; at most and by default `count`. */
  readonly burst?: number | null | undefined;
};

type JobSubmission = {
  readonly queue: string;
  /** Any JSON value, byte for byte as pushed. */
  readonly payload: unknown;
  /** Absent, null and "" mean `Default`, or with a priority `Default.priority-N`. */
  readonly partition?: string | null | undefined;
  /** The group that runs it. Default: the first that finishes it. */
  readonly group?: string | null | undefined;
  /** Delivered with the message and never encrypted. By default at most 64 and 8 KiB. */
  readonly headers?: Record<string, string> | null | undefined;
  /** 1 to 64 letters, digits, `_` and `-`. A repeat returns the same job. */
  readonly id?: string | null | undefined;
  /** A repeat to the same partition returns the same job, while its record lasts. */
  readonly transactionId?: string | null | undefined;
  /** While the queue has an open job with this key, that job is returned. */
  readonly key?: string | null | undefined;
  /** While a job with its `key` is open, one more run follows, with the newest payload. */
  readonly followUp?: boolean | null | undefined;
  readonly delayMs?: number | null | undefined;
  /** With `followUp`: later submits put the job off until at most this long after the first. */
  readonly maxDelayMs?: number | null | undefined;
  /**
   * Until a group has passed the message, its partition goes before those of its key with a lower
   * priority.
   */
  readonly priority?: number | null | undefined;
  /** Jobs that must complete first. */
  readonly dependsOn?: readonly string[] | null | undefined;
  /** Refuses the job unless its `group` is in pop mode. */
  readonly ifIndependent?: boolean | null | undefined;
  /** With false, the job of a debounced task needs no `key`, and runs by itself. */
  readonly debounce?: boolean | null | undefined;
  /** Cancels the job this long after it became due. Default: that of its task or queue. */
  readonly deadlineSeconds?: number | null | undefined;
  /** With `fail`, an unknown dependency creates the job as failed. Default: `refuse`. */
  readonly missingDependency?: 'refuse' | 'fail' | null | undefined;
  /** How long the record lasts after its end. Default: 7 days. */
  readonly ttlSeconds?: number | null | undefined;
  /** The same once it is completed. Default: 1 day. */
  readonly keepSeconds?: number | null | undefined;
};

type TimerOperation =
  | {
      /** Both create the timer or replace it. */
      readonly op: 'schedule' | 'reschedule';
      /** Created with defaults when the timer fires. */
      readonly queue: string;
      /** Names the timer in its queue. At most 512 bytes. */
      readonly timerKey: string;
      /** From now. 0 or less fires at once. */
      readonly delayMs: number;
      /** The JSON of the message, in base64. */
      readonly payload: string;
      /** Absent, null and "" mean `Default`, or with a priority `Default.priority-N`. */
      readonly partition?: string | null | undefined;
      /** The transaction id of the message. Default: its id. */
      readonly txn?: string | null | undefined;
      /** Delivered with the message and never encrypted. By default at most 64 and 8 KiB. */
      readonly headers?: Record<string, string> | null | undefined;
      /**
       * Until a group has passed the message, its partition goes before those of its key with a lower
       * priority.
       */
      readonly priority?: number | null | undefined;
      /** The JSON is compressed with Zstandard. */
      readonly payloadZstd?: boolean | null | undefined;
      readonly encrypted?: false | null | undefined;
    }
  | {
      readonly op: 'cancel';
      /** Created with defaults when the timer fires. */
      readonly queue: string;
      /** Names the timer in its queue. At most 512 bytes. */
      readonly timerKey: string;
      /** Echoed when there is no such timer. */
      readonly txn?: string | null | undefined;
    };

type LinkedMessage = {
  /** Or `queue` and `partition`. */
  readonly partitionId?: string | null | undefined;
  readonly queue?: string | null | undefined;
  readonly partition?: string | null | undefined;
  readonly offset: number;
  readonly transactionId: string;
  /** As which a key or client token must be allowed to consume it. */
  readonly consumerGroup?: string | null | undefined;
};

type KvOperation =
  | {
      readonly op: 'get';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly key: string;
    }
  | {
      readonly op: 'getMany';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      readonly keys: readonly string[];
    }
  | {
      readonly op: 'getPrefix';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly prefix: string;
      /** The `nextAfter` of the previous page. */
      readonly after?: string | null | undefined;
      /** Default 100, clamped to 1 to 1000. */
      readonly limit?: number | undefined;
      readonly keysOnly?: boolean | undefined;
    }
  | {
      readonly op: 'put';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly key: string;
      /** Any JSON, at most 65536 bytes. */
      readonly value: unknown;
      /** Send this or `forever`. */
      readonly ttlSeconds?: number | undefined;
      readonly forever?: boolean | undefined;
      /** A key that exists keeps its expiry. The given one is for a new key. */
      readonly keepTtl?: boolean | undefined;
      /** The version that the row must have; 0 means absent. */
      readonly expect?: number | undefined;
      /** A lost condition rolls back the whole request. */
      readonly required?: boolean | undefined;
    }
  | {
      readonly op: 'putIfAbsent';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly key: string;
      /** Any JSON, at most 65536 bytes. */
      readonly value: unknown;
      /** Send this or `forever`. */
      readonly ttlSeconds?: number | undefined;
      readonly forever?: boolean | undefined;
      /** A lost condition rolls back the whole request. */
      readonly required?: boolean | undefined;
    }
  | {
      readonly op: 'delete';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly key: string;
      /** The version that the row must have; 0 means absent. */
      readonly expect?: number | undefined;
      /** A lost condition rolls back the whole request. */
      readonly required?: boolean | undefined;
    }
  | {
      readonly op: 'incr';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly key: string;
      /** Default 1. */
      readonly delta?: number | undefined;
      readonly min?: number | undefined;
      readonly max?: number | undefined;
      /** Send this or `forever`. */
      readonly ttlSeconds?: number | undefined;
      readonly forever?: boolean | undefined;
      /** A lost condition rolls back the whole request. */
      readonly required?: boolean | undefined;
    }
  | {
      readonly op: 'check';
      /** 1 to 64 of `a-z`, `0-9`, `.`, `_` and `-`, starting with a letter or digit. */
      readonly ns: string;
      /** 1 to 512 bytes, without NUL. */
      readonly key: string;
      /** The version that the row must have; 0 means absent. */
      readonly expect: number;
      /** A lost condition rolls back the whole request. */
      readonly required?: boolean | undefined;
    };

type LockOperation =
  | {
      readonly op: 'acquire';
      /** 1 to 256 bytes, without control characters and `#`. */
      readonly name: string;
      readonly ttlSeconds: number;
      /** Unique per holder. It makes a repeated call safe. */
      readonly owner?: string | null | undefined;
      /** Number of permits; default 1. */
      readonly limit?: number | undefined;
    }
  | {
      readonly op: 'renew';
      /** 1 to 256 bytes, without control characters and `#`. */
      readonly name: string;
      /** The fencing token. Each renewal gives a higher one. */
      readonly token: number;
      readonly ttlSeconds: number;
      readonly slot?: number | undefined;
      /** Unique per holder. It makes a repeated call safe. */
      readonly owner?: string | null | undefined;
    }
  | {
      readonly op: 'release';
      /** 1 to 256 bytes, without control characters and `#`. */
      readonly name: string;
      /** The fencing token. Each renewal gives a higher one. */
      readonly token: number;
      readonly slot?: number | undefined;
    }
  | {
      readonly op: 'get';
      /** 1 to 256 bytes, without control characters and `#`. */
      readonly name: string;
    };
