// The public entry of @queen-ts/engine.

export type { FrozenState } from './checkpoint/frozen-state.ts';
export { EngineRestorer } from './engine-restorer.ts';
export { Engine } from './engine.ts';
export type { CycleStart, EngineOptions, QueueLabels } from './engine-types.ts';
export type { EngineCounters } from './inspect/counters.ts';
export { RecentRequests } from './tables/recent-requests.ts';
export type { EphemeralDeclarations } from './features/ephemeral/state.ts';
export type { ClusterIdentity, Maintenance } from './state/state.ts';
export type { DedupMemory } from './tables/dedup-index.ts';
export type { SpillFile, SpillFiles } from './tables/dedup-spill.ts';
export { CONFLATED_WIDTH_MAX, ENGINE_LIMITS_DEFAULT } from './state/limits.ts';
export type { EngineLimits } from './state/limits.ts';
export { readChangedPartitions, safeTimeUs } from './inspect/listings/changed-partitions.ts';
export type {
  ChangedFilter,
  ChangedPage,
  ChangedPartition,
} from './inspect/listings/changed-partitions.ts';
export {
  readDeadLetterById,
  readDeadLetterId,
  readDeadLetters,
} from './messaging/dead-letters/list.ts';
export type {
  DeadLetterFilter,
  DeadLetterList,
  DeadLetterView,
} from './messaging/dead-letters/list.ts';
export { readGroup, readGroupQueues, readGroups, readLagging } from './inspect/listings/groups.ts';
export type {
  CursorView,
  GroupFilter,
  GroupQueueView,
  GroupSubscription,
  GroupView,
  LaggingCursor,
} from './inspect/listings/groups.ts';
export { readQueueLanes, readQueuePage, readQueues } from './inspect/listings/list-queues.ts';
export { readMaintenance } from './features/maintenance/queries.ts';
export { readQuotaRefusals, readTenant, readTenants } from './features/quotas/queries.ts';
export type { TenantView } from './features/quotas/queries.ts';
export { readMessages } from './inspect/messages/message-list.ts';
export type {
  ListedMessage,
  MessageFilter,
  MessageList,
  Readers,
} from './inspect/messages/message-list.ts';
export { MESSAGE_STATUSES } from './inspect/messages/message-status.ts';
export type { MessageGroup, MessageStatus } from './inspect/messages/message-status.ts';
export { readMessage } from './inspect/messages/messages.ts';
export type { MessageAddress, MessageView } from './inspect/messages/messages.ts';
export {
  highWatermark,
  partitionsCreated,
  readOffsetsAtTime,
  readRecords,
} from './inspect/messages/offset-reads.ts';
export type {
  FetchedEntry,
  FetchEntry,
  FetchError,
  LogBounds,
  OffsetAtTime,
} from './inspect/messages/offset-reads.ts';
export {
  IN_FLIGHT_STATES,
  readGroupMode,
  readInFlight,
  readReceiptKeys,
} from './messaging/pop-mode/queries.ts';
export type {
  GroupMode,
  InFlightCounts,
  InFlightFilter,
  InFlightList,
  InFlightMessage,
  InFlightState,
} from './messaging/pop-mode/queries.ts';
export { Activity, COUNT } from './inspect/monitoring/activity.ts';
export type { ActivityRow } from './inspect/monitoring/activity.ts';
export { readDeadLetterSample } from './messaging/dead-letters/sample.ts';
export type { SampledDeadLetter } from './messaging/dead-letters/sample.ts';
export { TopList } from './state/top-list.ts';
export { Distribution } from './tables/distribution.ts';
export type { DistributionView } from './tables/distribution.ts';
export { readPopGroups } from './inspect/monitoring/pop-groups.ts';
export type { PopGroup } from './inspect/monitoring/pop-groups.ts';
export { readPositions } from './messaging/positions/queries.ts';
export type { PartitionName, PositionView } from './messaging/positions/queries.ts';
export { readQueueDepth } from './inspect/listings/queue-depth.ts';
export type { Depth, QueueDepth } from './inspect/listings/queue-depth.ts';
export { readQueueDetail, readQueueSizes } from './inspect/listings/queue-detail.ts';
export type { PartitionSize, PartitionView, QueueDetail } from './inspect/listings/queue-detail.ts';
export type {
  QueueFilter,
  QueueLane,
  QueueList,
  QueueView,
} from './inspect/listings/queue-view.ts';
export { readExplanation } from './inspect/explain/explain.ts';
export type { Explanation } from './inspect/explain/explain.ts';
export { readGroupPartitions, readPartitionPage } from './inspect/listings/partition-pages.ts';
export type { PartitionFilter } from './inspect/listings/partition-pages.ts';
export { NO_CONSUMER_SECONDS, WAIT_REASONS } from './inspect/explain/wait.ts';
export type { GroupPartition, WaitReason } from './inspect/explain/wait.ts';
export { QUEUE_SORTS } from './inspect/listings/queue-view.ts';
export { readTotals } from './inspect/totals/queries.ts';
export type { GroupTotals, Lag, QueueTotals, TotalsFilter } from './inspect/totals/queries.ts';
export { readBusiestPartitions, readLabels, readOverview } from './inspect/listings/rollups.ts';
export type { BusyPartition, LabelRollup, LagRange, Overview } from './inspect/listings/rollups.ts';
export { completed, EngineView } from './state/view.ts';
export type { PageFilter, Read } from './state/view.ts';
export {
  countDeadLetters,
  findDeadLetterIds,
  findDeadLetters,
} from './messaging/dead-letters/search.ts';
export type { DeadLetterSearch } from './messaging/dead-letters/search.ts';
export { errorSignature } from './messaging/dead-letters/signature.ts';
export { readKvNamespaces, readKvUsage, readStateSummary } from './features/kv/queries.ts';
export {
  readTimer,
  readTimerCount,
  readTimerQueues,
  readTimers,
  readTimerTotals,
  readTimerUsage,
} from './features/timers/queries.ts';
export type { TimerTotals, TimerView } from './features/timers/queries.ts';
export {
  readMessageTraces,
  readTraceBytes,
  readTraceNames,
  readTracesByName,
} from './features/traces/queries.ts';
export type { TracePage, TracePaging } from './features/traces/queries.ts';
export type { StoredTrace } from './features/traces/state.ts';
export {
  readStreamBytes,
  readStreamPartitions,
  readStreamQueries,
  readStreamState,
} from './features/streams/queries.ts';
export type { StateSummary } from './features/kv/queries.ts';
export type { LiveRange } from './state/feature-types.ts';
export type { EntryParts } from './state/entry-payloads.ts';
export type { SignalVisitor } from './state/signals.ts';
export type { MessageCounts } from './inspect/listings/counts.ts';
