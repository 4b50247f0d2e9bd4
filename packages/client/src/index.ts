// The package's entry for browsers, and the list of its exports. On Node, node.ts is loaded instead.

/// <reference lib="esnext.disposable" preserve="true" />

export { Admin } from './admin.ts';
export { NonRetryableError, PauseGroupError, RetryLaterError } from './consume/failure.ts';
export { CONSUME_DEFAULTS } from './consume/handler.ts';
export { POP_DEFAULTS } from './consume/pop.ts';
export { Ephemeral, EPHEMERAL_QUEUE_NOT_FOUND } from './ephemeral.ts';
export { QueenError } from './errors.ts';
export { JsonText } from './json-text.ts';
export { CLIENT_DEFAULTS } from './options.ts';
export { BUFFER_DEFAULTS } from './produce/buffers.ts';
export { Queen } from './queen.ts';
export { QUEUE_DEFAULTS } from './queue-options.ts';
export { CONFLATION_UNSUPPORTED, EPHEMERAL_UNSUPPORTED } from './errors.ts';

export type { AdminBody, BackupOptions, QueueDepth, SeekTarget } from './admin.ts';
export type { ClusterAdmin } from './cluster-admin.ts';
export type { WorkerEvents } from './consume/events.ts';
export type { ConsumeOptions, Consumer, Handler, HandlerContext } from './consume/handler.ts';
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
} from './dead-letter-admin.ts';
export type { DeadLetter, DeadLetterPage, DeadLetterQuery } from './dead-letters.ts';
export type {
  EphemeralMessage,
  EphemeralOptions,
  EphemeralPopOptions,
  EphemeralPushOptions,
} from './ephemeral.ts';
export type { Find, FindOptions, FindResult, FoundMessage } from './find.ts';
export type { GroupMode, ModeChange } from './group-mode.ts';
export type { Fetch } from './http/fetch-transport.ts';
export type { Kv } from './kv/kv.ts';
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
} from './kv/types.ts';
export type { AcquireOptions, Lock, LockOptions } from './locks/lock.ts';
export type { LockHolder, LockPermit, Locks } from './locks/locks.ts';
export type { LockLoss } from './locks/tenure.ts';
export type { Logger } from './log.ts';
export type { Completeness, QueueSelection, QueueStats, TimeRange } from './monitoring-types.ts';
export type { Operation } from './operation.ts';
export type { QueenOptions } from './options.ts';
export type { ChangedPartitions, FetchedPartition, FetchOptions } from './partition-reads.ts';
export type { PartitionPage, PartitionQuery } from './partition-status.ts';
export type {
  PrioritizedMessage,
  QueuePriorities,
  QueuesBuilder,
} from './priorities/queues-builder.ts';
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
export type { QueueBuilder } from './queue-builder.ts';
export type { QueueConfig } from './queue-options.ts';
export type { GroupLimits, PauseOptions, RateLimit, RepairOptions } from './queue-operations.ts';
export type { RequestOptions } from './request/requests.ts';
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
  MemberFacts,
  Membership,
  ModeState,
  PendingTimer,
  PopModeOptions,
  PurgeQueueResult,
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
} from './responses.ts';
export type { ScheduleListOptions, ScheduleOptions, Schedules } from './schedules.ts';
export type { StandardSchema } from './schema.ts';
export type { OpenTelemetryApi } from './telemetry.ts';
export type { PeekedTimer, TimerBuilder, TimerListOptions, TransactionTimer } from './timer.ts';
export type { Timers } from './timers.ts';
export type {
  Transaction,
  TransactionPosition,
  TransactionPrecondition,
  TransactionQueue,
  TransactionResult,
} from './transaction.ts';
export { slidingWindowGate, tokenBucketGate } from './stream/gates.ts';
export type { SlidingGateOptions, TokenBucketOptions } from './stream/gates.ts';
export type { StreamAdmin } from './stream/stream-admin.ts';
export { Stream } from './stream/stream.ts';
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
} from './stream/types.ts';
export type { WhereOperator } from './stream/where.ts';
export type { CronPeriod } from './stream/windows.ts';
