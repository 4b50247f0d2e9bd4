// What the other workspaces use of @queen-ts/engine.

export type { FrozenState } from './checkpoint/frozen-state.ts';
export { EngineRestorer } from './engine-restorer.ts';
export type { EngineOptions, QueueLabels } from './engine-types.ts';
export { Engine } from './engine.ts';
export type { EphemeralDeclarations } from './features/ephemeral/state.ts';
export { findEntity } from './features/erasure/search.ts';
export type { EntityPart } from './features/erasure/search.ts';
export { readHistories } from './features/jobs/queries/history.ts';
export type { HistoryPage } from './features/jobs/queries/history.ts';
export { countJobsIn, readJobPage } from './features/jobs/queries/list.ts';
export {
  readJob,
  readRetryFacts,
  readJobCounts,
  readJobsById,
  readJobTotals,
} from './features/jobs/queries/read.ts';
export type { FoundJobs, JobMessage, JobView } from './features/jobs/queries/read.ts';
export { readDependencies } from './features/jobs/queries/results.ts';
export { readWatchedJob } from './features/jobs/queries/watched.ts';
export type { WatchedJob } from './features/jobs/queries/watched.ts';
export { mustSealCommand, peerCipher } from './features/jobs/records/secret-commands.ts';
export { openEntry, openJobError, openSecretBytes } from './features/jobs/records/secrets.ts';
export { Jobs } from './features/jobs/records/state.ts';
export type { TopicLanes } from './features/kafka-groups/partitions.ts';
export {
  checkKafkaReader,
  countKafkaGroups,
  readKafkaCommits,
  readKafkaGroup,
  readKafkaGroupPage,
  readKafkaGroups,
  readKafkaGroupTotals,
  readKafkaLag,
} from './features/kafka-groups/queries.ts';
export type {
  KafkaGroupDetail,
  KafkaGroupLag,
  KafkaGroupView,
} from './features/kafka-groups/queries.ts';
export {
  joinedGeneration,
  kafkaGroupChanges,
  syncedAssignment,
} from './features/kafka-groups/waits.ts';
export { fenceTransactions } from './features/kafka-transactions/ending.ts';
export {
  awaitsTransaction,
  hasTransactionalIds,
  readTransactionCounts,
  readTransactionNumber,
} from './features/kafka-transactions/queries.ts';
export { withoutNewKey } from './features/keys/plan.ts';
export { readKeyTable } from './features/keys/state.ts';
export { readKvNamespaces, readKvUsage, readStateSummary } from './features/kv/queries.ts';
export type { StateSummary } from './features/kv/queries.ts';
export { readKvRows } from './features/kv/read-rows.ts';
export { LINK_HOLD_PREFIX, LogHolds } from './features/log-holds/state.ts';
export type { LogHold } from './features/log-holds/state.ts';
export { readMaintenance } from './features/maintenance/queries.ts';
export { admitSequenceGaps } from './features/producers/lifetime.ts';
export { readBudgetHolders, readBudgetUsage } from './features/quotas/budget-queries.ts';
export { readDeletions } from './features/quotas/deletions.ts';
export { readQuotaRefusals, readTenant, readTenants } from './features/quotas/queries.ts';
export type { TenantView } from './features/quotas/queries.ts';
export { readSchedule, readSchedules, readScheduleTotals } from './features/schedules/queries.ts';
export type { ScheduleView } from './features/schedules/queries.ts';
export type { PromotionStart } from './features/site/feature.ts';
export {
  ancestorsAfter,
  cutEpochOf,
  EPOCH,
  epochOf,
  isHandedOver,
  isNewestGeneration,
  requireNewestGeneration,
} from './features/site/generations.ts';
export { SiteState } from './features/site/state.ts';
export type { Site } from './features/site/state.ts';
export {
  readStreamBytes,
  readStreamPartitions,
  readStreamQueries,
  readStreamState,
} from './features/streams/queries.ts';
export {
  readTimer,
  readTimerCount,
  readTimerQueues,
  readTimers,
  readTimerTotals,
  readTimerUsage,
} from './features/timers/queries.ts';
export type { TimerView } from './features/timers/queries.ts';
export {
  readMessageTraces,
  readTraceBytes,
  readTraceNames,
  readTracesByName,
} from './features/traces/queries.ts';
export type { TracePage, TracePaging } from './features/traces/queries.ts';
export type { StoredTrace } from './features/traces/state.ts';
export { readExplanation } from './inspect/explain/explain.ts';
export type { Explanation } from './inspect/explain/explain.ts';
export { NO_CONSUMER_SECONDS, WAIT_REASONS } from './inspect/explain/wait.ts';
export type { GroupPartition, WaitReason } from './inspect/explain/wait.ts';
export {
  readFailurePauses,
  readFlowControl,
  readFlowControls,
  readFlowCounts,
  readPausedPartitions,
} from './inspect/flow-control.ts';
export type { FailurePauses, FlowControlView } from './inspect/flow-control.ts';
export { readChangedPartitions, safeTimeUs } from './inspect/listings/changed-partitions.ts';
export type {
  ChangedFilter,
  ChangedPage,
  ChangedPartition,
} from './inspect/listings/changed-partitions.ts';
export type { MessageCounts } from './inspect/listings/counts.ts';
export { findPartitions } from './inspect/listings/find-partitions.ts';
export { readGroup, readGroupQueues, readGroups, readLagging } from './inspect/listings/groups.ts';
export type { CursorView, GroupView, LaggingCursor } from './inspect/listings/groups.ts';
export { readQueueLanes, readQueuePage, readQueues } from './inspect/listings/list-queues.ts';
export { readGroupPartitions, readPartitionPage } from './inspect/listings/partition-pages.ts';
export type { PartitionFilter } from './inspect/listings/partition-pages.ts';
export { readQueueDepth } from './inspect/listings/queue-depth.ts';
export type { QueueDepth } from './inspect/listings/queue-depth.ts';
export { readQueueDetail, readQueueSizes } from './inspect/listings/queue-detail.ts';
export type { PartitionView, QueueDetail } from './inspect/listings/queue-detail.ts';
export { QUEUE_SORTS } from './inspect/listings/queue-view.ts';
export type { QueueFilter, QueueLane, QueueView } from './inspect/listings/queue-view.ts';
export { readBusiestPartitions, readLabels, readOverview } from './inspect/listings/rollups.ts';
export type { BusyPartition, LabelRollup, LagRange } from './inspect/listings/rollups.ts';
export { epochEnd } from './inspect/messages/epochs.ts';
export { withOriginals } from './inspect/messages/link-originals.ts';
export { readLinkSources } from './inspect/messages/link-sources.ts';
export { MESSAGE_PAGE_BYTES, readMessages } from './inspect/messages/message-list.ts';
export type { MessageFilter } from './inspect/messages/message-list.ts';
export { MESSAGE_STATUSES } from './inspect/messages/message-status.ts';
export { lookUpMessage } from './inspect/messages/messages.ts';
export {
  highWatermark,
  partitionsCreated,
  readOffsetsAtTime,
  readRecords,
} from './inspect/messages/offset-reads.ts';
export type { FetchedEntry, FetchEntry, OffsetAtTime } from './inspect/messages/offset-reads.ts';
export { findMessages } from './inspect/messages/search.ts';
export type { MessageSearch, SearchPosition } from './inspect/messages/search.ts';
export { listenToPartitions, needsLeader, readWatched } from './inspect/messages/watch.ts';
export type { PartitionListener, WatchedPage, WatchedPlace } from './inspect/messages/watch.ts';
export { Activity, COUNT } from './inspect/monitoring/activity.ts';
export type { ActivityRow } from './inspect/monitoring/activity.ts';
export { readPopGroups } from './inspect/monitoring/pop-groups.ts';
export type { PopGroup } from './inspect/monitoring/pop-groups.ts';
export { readBudgetedPartitions, readNumbersUsed } from './inspect/numbers.ts';
export { readMissingNamespace, readOptionConflict } from './inspect/option-conflicts.ts';
export { checkConnections } from './inspect/routing/check-connections.ts';
export { readFeed } from './inspect/routing/feed.ts';
export type { FeedPage, FeedQuery } from './inspect/routing/feed.ts';
export { inErasureOrder, readSharedHolders } from './inspect/routing/origins.ts';
export { readCopyHolders, readRoute, readRouteHealth } from './inspect/routing/route-view.ts';
export { readTotals } from './inspect/totals/queries.ts';
export type { GroupTotals, QueueTotals } from './inspect/totals/queries.ts';
export {
  readDeadLetterById,
  readDeadLetterId,
  readDeadLetters,
} from './messaging/dead-letters/list.ts';
export type { DeadLetterView } from './messaging/dead-letters/list.ts';
export { readDeadLetterSample } from './messaging/dead-letters/sample.ts';
export type { SampledDeadLetter } from './messaging/dead-letters/sample.ts';
export {
  countDeadLetters,
  findDeadLetterIds,
  findDeadLetters,
} from './messaging/dead-letters/search.ts';
export type { DeadLetterSearch } from './messaging/dead-letters/search.ts';
export { errorSignature } from './messaging/dead-letters/signature.ts';
export { hasLane, isPastMark, laneBounds, readTopics, topicOf } from './messaging/lanes/queries.ts';
export type { LaneMark, TopicView } from './messaging/lanes/queries.ts';
export { cacheableBytes, readLane } from './messaging/lanes/read.ts';
export type { LaneRead, LaneRequest, LaneSlice } from './messaging/lanes/read.ts';
export { findByTimestamp, findHighestTimestamp } from './messaging/lanes/timestamps.ts';
export {
  readIdleKeys,
  readKeyPause,
  readOverrides,
  readPool,
  readPools,
} from './messaging/pools/queries.ts';
export type { PoolView } from './messaging/pools/queries.ts';
export {
  IN_FLIGHT_STATES,
  readGroupMode,
  readQueueSettings,
  readInFlight,
  readReceiptKeys,
} from './messaging/pop-mode/queries.ts';
export type { GroupMode, InFlightCounts, InFlightMessage } from './messaging/pop-mode/queries.ts';
export { popOptionsProblem } from './messaging/pop-mode/set-mode.ts';
export { readPositions } from './messaging/positions/queries.ts';
export type { PositionView } from './messaging/positions/queries.ts';
export { encryptionMustStay, turnsEncryptionOff } from './messaging/queues/configure.ts';
export { refuseLaneCount } from './messaging/queues/lane-count.ts';
export { countUnrecordedMessages } from './messaging/topic-cleanup/unrecorded.ts';
export { revokeReceipts, startVersionsAtFounding } from './refounded.ts';
export type { EntryParts } from './state/entry-payloads.ts';
export { ENGINE_LIMITS_DEFAULT, PASS_LIMITS_DEFAULT } from './state/limits.ts';
export type { EngineLimits, PassLimits, Protection } from './state/limits.ts';
export { describeWork, Quarantine } from './state/quarantine.ts';
export type { SetAside, WorkPath } from './state/quarantine.ts';
export type { ClusterIdentity, Maintenance } from './state/state.ts';
export { TopList } from './state/top-list.ts';
export { completed, EngineView, RESULT_ROW_BYTES } from './state/view.ts';
export type { PageFilter, Read } from './state/view.ts';
export { readBackupFilter } from './store/backup-filter.ts';
export { collectRows } from './store/entry-rows.ts';
export { queueOfSeries, releasesOf, rowTestFor } from './store/retained.ts';
export { salvageState } from './store/salvage/salvage.ts';
export type { Loss } from './store/salvage/survey.ts';
export type { DedupMemory } from './tables/dedup-index.ts';
export { Distribution } from './tables/distribution.ts';
export type { DistributionView } from './tables/distribution.ts';
export { RecentRequests } from './tables/recent-requests.ts';
export { writeRowBatch } from './tables/row-batch.ts';
export type { RowBatch } from './tables/row-batch.ts';
