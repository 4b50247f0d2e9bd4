// What only the other workspace packages need from @queen-ts/engine. Any release may change it.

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
export type { TopicLanes } from './features/kafka-groups/partitions.ts';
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
export {
  awaitsTransaction,
  hasTransactionalIds,
  readTransactionCounts,
  readTransactionNumber,
} from './features/kafka-transactions/queries.ts';
export { readDeletions } from './features/quotas/deletions.ts';
export { readBackupFilter } from './store/backup-filter.ts';
export { collectRows } from './store/entry-rows.ts';
export { queueOfSeries, rowTestFor } from './store/retained.ts';
export {
  readFailurePauses,
  readFlowControl,
  readFlowControls,
  readFlowCounts,
  readPausedPartitions,
} from './inspect/flow-control.ts';
export type { FailurePauses } from './inspect/flow-control.ts';
export type { FlowControlView } from './inspect/flow-control.ts';
export { readKvRows } from './features/kv/read-rows.ts';
export { readSchedule, readSchedules, readScheduleTotals } from './features/schedules/queries.ts';
export type { ScheduleView } from './features/schedules/queries.ts';
export type { NextCronMs } from './features/schedules/state.ts';
export { fenceTransactions } from './features/kafka-transactions/ending.ts';
export { LINK_HOLD_PREFIX, LogHolds } from './features/log-holds/state.ts';
export type { LogHold } from './features/log-holds/state.ts';
export type { PromotionStart } from './features/site/feature.ts';
export {
  ancestorsAfter,
  EPOCH,
  epochOf,
  isHandedOver,
  requireNewestGeneration,
} from './features/site/generations.ts';
export { epochEnd } from './inspect/messages/epochs.ts';
export { SiteState } from './features/site/state.ts';
export type { Site } from './features/site/state.ts';
export { admitSequenceGaps } from './features/producers/lifetime.ts';
export { revokeReceipts, startVersionsAtFounding } from './refounded.ts';
export { findPartitions } from './inspect/listings/find-partitions.ts';
export { findMessages } from './inspect/messages/search.ts';
export type { MessageSearch, SearchPosition } from './inspect/messages/search.ts';
export { readBudgetedPartitions, readNumbersUsed } from './inspect/numbers.ts';
export { hasLane, isPastMark, laneBounds, readTopics, topicOf } from './messaging/lanes/queries.ts';
export type { LaneMark, TopicView } from './messaging/lanes/queries.ts';
export { cacheableBytes, readLane } from './messaging/lanes/read.ts';
export type { LaneRead, LaneRequest, LaneSlice } from './messaging/lanes/read.ts';
export { findByTimestamp, findHighestTimestamp } from './messaging/lanes/timestamps.ts';
export { describeWork, Quarantine } from './state/quarantine.ts';
export type { SetAside, WorkPath } from './state/quarantine.ts';
export { readMissingNamespace, readOptionConflict } from './inspect/option-conflicts.ts';
export { findEntity } from './features/erasure/search.ts';
export type { EntityPart } from './features/erasure/search.ts';
export { popOptionsProblem } from './messaging/pop-mode/set-mode.ts';
export { countUnrecordedMessages } from './messaging/topic-cleanup/unrecorded.ts';
export { encryptionMustStay, turnsEncryptionOff } from './messaging/queues/configure.ts';
export { refuseLaneCount } from './messaging/queues/lane-count.ts';
export { salvageState } from './store/salvage/salvage.ts';
export type { Loss } from './store/salvage/survey.ts';
export { readFeed } from './inspect/routing/feed.ts';
export type { FeedPage, FeedQuery } from './inspect/routing/feed.ts';
export { checkConnections } from './inspect/routing/check-connections.ts';
export { inErasureOrder, readSharedHolders } from './inspect/routing/origins.ts';
export { readCopyHolders, readRoute, readRouteHealth } from './inspect/routing/route-view.ts';
export { withoutNewKey } from './features/keys/plan.ts';
export { readKeyTable } from './features/keys/state.ts';
export { lookUpMessage } from './inspect/messages/messages.ts';
export { withOriginals } from './inspect/messages/link-originals.ts';
export { readLinkSources } from './inspect/messages/link-sources.ts';
export { listenToPartitions, needsLeader, readWatched } from './inspect/messages/watch.ts';
export type { PartitionListener, WatchedPage, WatchedPlace } from './inspect/messages/watch.ts';
export { writeRowBatch } from './tables/row-batch.ts';
export type { RowBatch } from './tables/row-batch.ts';
export { Jobs } from './features/jobs/records/state.ts';
export type { FoundJobs, JobMessage, JobView } from './features/jobs/queries/read.ts';
export { mustSealCommand, peerCipher } from './features/jobs/records/secret-commands.ts';
export { openSecretBytes, openJobError } from './features/jobs/records/secrets.ts';
export {
  readJob,
  readJobCounts,
  readJobsById,
  readJobSummary,
  readJobTotals,
} from './features/jobs/queries/read.ts';
export { readWatchedJob } from './features/jobs/queries/watched.ts';
export type { WatchedJob } from './features/jobs/queries/watched.ts';
export { readDependencies } from './features/jobs/queries/results.ts';
export type { AwaitedJob } from './features/jobs/queries/results.ts';
export { readJobPage } from './features/jobs/queries/list.ts';
export { readBudgetHolders, readBudgetUsage } from './features/quotas/budget-queries.ts';
export { RESULT_ROW_BYTES } from './state/view.ts';
export { MESSAGE_PAGE_BYTES } from './inspect/messages/message-list.ts';
export {
  readIdleKeys,
  readKeyPause,
  readOverrides,
  readPool,
  readPools,
} from './messaging/pools/queries.ts';
export type { PoolView } from './messaging/pools/queries.ts';
