// The package's entry for browsers, and the list of its exports. On Node, node.ts is loaded instead.

/// <reference lib="esnext.disposable" preserve="true" />

export { Admin } from './admin/admin.ts';
export {
  NonRetryableError,
  PauseGroupError,
  PauseKeyError,
  RetryLaterError,
} from './consume/failure.ts';
export { CONSUME_DEFAULTS } from './consume/handler.ts';
export { POP_DEFAULTS } from './consume/pop.ts';
export { Ephemeral, EPHEMERAL_QUEUE_NOT_FOUND } from './features/ephemeral.ts';
export { ConflictError, QueenError } from './errors.ts';
export { StepError } from './features/tasks/step-error.ts';
export { event, task } from './features/tasks/task.ts';
export { JsonText } from './input/json-text.ts';
export { CLIENT_DEFAULTS } from './core/options.ts';
export { BUFFER_DEFAULTS } from './produce/buffers.ts';
export { Queen } from './queen.ts';
export { QUEUE_DEFAULTS } from './queue/queue-defaults.ts';
export { CONFLATION_UNSUPPORTED, EPHEMERAL_UNSUPPORTED } from './errors.ts';

export type { BackupOptions, QueueDepth, SeekTarget } from './admin/admin.ts';
export type { ClusterAdmin } from './admin/cluster-admin.ts';
export type { WorkerEvents } from './consume/events.ts';
export type {
  ConsumeOptions,
  Consumer,
  Handler,
  HandlerContext,
  JobContext,
} from './consume/handler.ts';
export type { IteratedMessage, MessageIterator } from './consume/iterator.ts';
export type {
  AckOptions,
  AckResult,
  AckStatus,
  AckTarget,
  BatchAckResult,
  ConsumedMessage,
  Message,
  RenewResult,
  TraceEvent,
} from './consume/message.ts';
export type { PopResult } from './consume/pop.ts';
export type {
  BulkOptions,
  DeadLetterFilter,
  DeadLetterMatches,
  DeadLetters,
  RedriveOptions,
  RedriveTotals,
} from './admin/dead-letter-admin.ts';
export type { DeadLetter, DeadLetterPage, DeadLetterQuery } from './admin/dead-letters.ts';
export type {
  EphemeralMessage,
  EphemeralOptions,
  EphemeralPopOptions,
  EphemeralPushOptions,
} from './features/ephemeral.ts';
export type { Find, FindOptions, FindResult, FoundMessage } from './admin/find.ts';
export type { GroupMode, ModeChange } from './queue/group-mode.ts';
export type { Fetch } from './http/fetch-transport.ts';
export type { BodyOf, QueryOf, ResponseOf, Route } from './http/routes.ts';
export type { JobState, JobStatus } from './features/jobs/status.ts';
export type { JobHandle } from './features/jobs/handle.ts';
export type { ResultOptions } from './features/jobs/result-wait.ts';
export type {
  JobFilter,
  JobListOptions,
  JobPage,
  JobRemovalOptions,
} from './features/jobs/list.ts';
export type { SubmitOptions } from './features/jobs/encode.ts';
export type { StepFailure } from './features/tasks/entries.ts';
export type { HistoryItem } from './features/tasks/timeline.ts';
export type {
  Contract,
  RetryOptions,
  StepOptions,
  StepContext,
  Steps,
  Stored,
  Task,
  TaskContext,
  TaskEvent,
  TaskOptions,
  TaskRef,
  TaskSubmitOptions,
  CallOptions,
  GivenEvent,
  UndoContext,
  TaskWorker,
  ThreadOptions,
  WorkOptions,
} from './features/tasks/types.ts';
export type { Kv } from './features/kv/kv.ts';
export type {
  KvCondition,
  KvExpiry,
  KvGetResult,
  KvListOptions,
  KvOperation,
  KvPage,
  KvPutOptions,
  KvRow,
  KvWriteResult,
} from './features/kv/types.ts';
export type { AcquireOptions, Lock, LockOptions } from './features/locks/lock.ts';
export type { LockHolder, LockPermit, Locks } from './features/locks/locks.ts';
export type { LockLoss } from './features/locks/tenure.ts';
export type { Logger } from './core/log.ts';
export type {
  Completeness,
  PartitionPage,
  PartitionQuery,
  QueueSelection,
  QueueStats,
  TimeRange,
} from './admin/monitoring-types.ts';
export type { Operation } from './queue/operation.ts';
export type { QueenOptions } from './core/options.ts';
export type { EntityHistory, HistoryOptions } from './admin/history.ts';
export type { Grant, KeyPolicy } from './features/keys.ts';
export { watch } from './features/watch.ts';
export type { WatchEvent, WatchOptions, WatchTarget } from './features/watch.ts';
export type { ChangedPartitions, FetchedPartition, FetchOptions } from './admin/partition-reads.ts';
export type {
  PrioritizedMessage,
  QueuePriorities,
  QueuesBuilder,
} from './features/priorities/queues-builder.ts';
export type { BufferOptions, BufferStats } from './produce/buffers.ts';
export type {
  BufferedResult,
  PushedItem,
  PushItem,
  PushPromise,
  PushResult,
  SendOptions,
} from './produce/push-types.ts';
export type { SendResult } from './produce/send.ts';
export type { QueueBuilder } from './queue/queue-builder.ts';
export type { QueueConfig } from './queue/queue-options.ts';
export type {
  GroupLimits,
  PauseOptions,
  RateLimit,
  RepairOptions,
} from './admin/queue-operations.ts';
export type { PoolDefinition, PoolOverride } from './admin/pool-operations.ts';
export type { RequestOptions } from './features/request/requests.ts';
export type {
  Caller,
  ClusterMember,
  ClusterMembers,
  ConfiguredQueue,
  ConsumerList,
  DlqSignatures,
  Explanation,
  FlowControl,
  FlowControlChange,
  FlowControlList,
  FiredTimer,
  FoundPartitions,
  GroupConsumers,
  GroupPartition,
  GroupPartitionPage,
  History,
  KafkaGroupDetail,
  KafkaGroupList,
  KafkaGroupRow,
  HistoryPoint,
  LinkStatus,
  MemberFacts,
  Membership,
  ModeState,
  PendingTimer,
  Pool,
  PoolKey,
  PoolKeyDetail,
  PoolKeyList,
  PoolKeyPause,
  PoolList,
  PoolOverrideList,
  PopModeOptions,
  PurgeQueueResult,
  EraseResult,
  FoundEntity,
  PartitionPauseChange,
  RetryGroupResult,
  ClearDisksStatus,
  QueueLag,
  QueueOps,
  QueueOptions,
  QueueRate,
  QueueRates,
  QueueStatus,
  RepairResult,
  ScheduleDetail,
  ScheduleList,
  ScheduleResult,
  ScheduleRow,
  StateBudget,
  StateSwitches,
  StatusAnalytics,
  StatusSummary,
  StreamPartitionList,
  StreamQuery,
  StreamStateRows,
  SystemMetrics,
  TimerPage,
  TimerQueuePage,
  TimerResult,
  TraceNamePage,
  TracePage,
  TraceRecord,
  WaitReason,
  WorkerMetrics,
} from './admin/responses.ts';
export type { ScheduleListOptions, ScheduleOptions, Schedules } from './features/schedules.ts';
export type { StandardSchema } from './input/schema.ts';
export type { OpenTelemetryApi } from './core/telemetry.ts';
export type {
  PeekedTimer,
  TimerBuilder,
  TimerListOptions,
  TransactionTimer,
} from './features/timers.ts';
export type { Timers } from './platform/time.ts';
export type {
  Transaction,
  TransactionPosition,
  TransactionPrecondition,
  TransactionQueue,
  TransactionResult,
} from './features/transaction.ts';
export { slidingWindowGate, tokenBucketGate } from './features/stream/gates.ts';
export type { SlidingGateOptions, TokenBucketOptions } from './features/stream/gates.ts';
export type { StreamAdmin } from './features/stream/stream-admin.ts';
export { Stream } from './features/stream/stream.ts';
export type {
  Gate,
  GateContext,
  GateVerdict,
  SinkOptions,
  StreamContext,
  StreamErrorContext,
  StreamHandle,
  StreamMetrics,
  StreamRunOptions,
  WindowOptions,
} from './features/stream/types.ts';
export type { WhereOperator } from './features/stream/where.ts';
export type { CronPeriod } from './features/stream/windows.ts';
export type { Feed, FeedMessage, FeedOptions } from './features/feed.ts';
export type { FeedEntry, FeedPage, QueueRoute } from './admin/responses.ts';
export type { Where } from './queue/where.ts';
