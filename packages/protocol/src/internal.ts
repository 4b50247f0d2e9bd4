// What only the other workspace packages need from @queen-ts/protocol. Any release may change it.

export { handedOver } from './features/site/feature.ts';
export { commandKinds, priorityOf } from './commands/command-traits.ts';
export type { Priority } from './features/feature.ts';
export { capabilitiesAt } from './features/cluster-version/capabilities.ts';
export { copyMessage, copySizeMax } from './block/block-copy.ts';
export { BlockLayout } from './block/block-layout.ts';
export { unescape } from './json/strings.ts';
export { openFrames } from './block/sealing.ts';
export { decodeBase64 } from './features/timers/base64.ts';
export { asAppends } from './entry/appends.ts';
export type { AppendsEffect } from './entry/effects.ts';
export { singleEffects } from './entry/single-effects.ts';
export type { SingleEffect } from './entry/single-effects.ts';
export { renderMessageRows } from './messaging/reads/messages.ts';
export { containsText } from './messaging/reads/payload-search.ts';
export { splitEditedPayload } from './messaging/dead-letters/edit-request.ts';
export { Calendar } from './features/clock/calendar.ts';
export type { ClockStep } from './features/clock/calendar.ts';
export { FLOW_LIMITS } from './messaging/flow-control/feature.ts';
export type { GroupLimits, Pause, Rate, ScopedPause } from './messaging/flow-control/feature.ts';
export { KAFKA_GROUP_LIMITS, MEMBER_EPOCH } from './features/kafka-groups/feature.ts';
export type {
  KafkaCommit,
  KafkaConsumerHeartbeat,
  KafkaGroupCommand,
  KafkaGroupError,
  KafkaGroupOperation,
  KafkaGroupOutcome,
  KafkaJoin,
  KafkaMatches,
  KafkaMemberClaim,
  KafkaMemberName,
  KafkaPartition,
  KafkaSync,
} from './features/kafka-groups/feature.ts';
export { KAFKA_ASSIGNORS, KAFKA_ROWS } from './features/kafka-groups/rows.ts';
export type {
  KafkaAssignor,
  KafkaCommitRow,
  KafkaGroupRow,
  KafkaMemberRow,
  KafkaOwnershipRow,
  KafkaPattern,
  KafkaRow,
  KafkaSubscriptionRow,
} from './features/kafka-groups/rows.ts';
export { KAFKA_TRANSACTION_LIMITS } from './features/kafka-transactions/feature.ts';
export type {
  KafkaTransactionClaim,
  KafkaTransactionCommand,
  KafkaTransactionError,
  KafkaTransactionOffsets,
  KafkaTransactionOperation,
  KafkaTransactionOutcome,
} from './features/kafka-transactions/feature.ts';
export { KAFKA_TRANSACTION_ROWS } from './features/kafka-transactions/rows.ts';
export type { KafkaTransactionRow } from './features/kafka-transactions/rows.ts';
export { readStagedBatch, writeStagedBatch } from './features/kafka-transactions/staged-batch.ts';
export { REPAIR_ACTIONS } from './features/repair/feature.ts';
export {
  originalIdOf,
  storedHeaders,
  withOriginalId,
  LINK_HEADER,
  headersOf,
} from './block/message-headers.ts';
export type { CursorsCompleteEffect, CursorsLeaseEffect } from './entry/effects.ts';
export { HEADERS_PREFIX_SIZE, isHeaderName, putHeadersPrefix } from './block/message-headers.ts';
export { NAME_ROW, NameTable } from './input/name-table.ts';
export { PushColumns } from './messaging/push/push-columns.ts';
export type {
  BatchResult,
  ProduceBatch,
  ProduceCommand,
  ProducerSequence,
} from './features/producers/feature.ts';
export { pushCommandOf, refuseSub } from './messaging/push/request.ts';
export { dropClaims, packPop, unpackPop } from './messaging/pop/packed-pop.ts';
export {
  DELAYED_KEY_PREFIX,
  delayedIds,
  delayedTimerKey,
  pendingUntil,
  PENDING_OFFSET,
} from './messaging/push/delays.ts';
export { JOB_LIFETIMES } from './features/jobs/convention.ts';
export { MISSED_POLICIES, scheduleTxn } from './features/schedules/feature.ts';
export type {
  PutScheduleCommand,
  ScheduleCommand,
  ScheduleDefinition,
  ScheduleProgress,
  ScheduleRow,
  ScheduleTiming,
} from './features/schedules/feature.ts';
export { parseSchedule, SCHEDULE_LIMITS } from './features/schedules/request.ts';
export { callerOfAccess } from './commands/access.ts';
export { SUBSCRIPTION_START } from './entry/effects.ts';
export type { SubscriptionStart } from './entry/effects.ts';
export { EXCEPTION_STATUS, LEASE_ACK_LIMITS } from './messaging/lease-acks/feature.ts';
export type {
  AckLeasesCommand,
  AckLeasesOutcome,
  LeaseAck,
  LeaseException,
} from './messaging/lease-acks/feature.ts';
export { parseLeaseAcks } from './messaging/lease-acks/request.ts';
export { leaseAckResults } from './messaging/lease-acks/response.ts';
export type { LaneAppendsEffect } from './entry/effects.ts';
export { TRIM_ERROR } from './messaging/lanes/feature.ts';
export type { ConfigureTopicCommand } from './messaging/lanes/feature.ts';
export {
  LANE_RUN,
  LANE_SIZE_MAX,
  readLaneHeader,
  readLaneRuns,
  writeLaneHeader,
  writeLanePointer,
  writeLaneRun,
} from './messaging/lanes/lane-block.ts';
export type { LaneHeader } from './messaging/lanes/lane-block.ts';
export {
  isTombstone,
  NO_TIMESTAMP,
  recordKey,
  recordTimestamp,
} from './messaging/lanes/record-headers.ts';
export { isTopicName, laneNumber, laneOf, NO_LANE, TOPIC_LIMITS } from './messaging/lanes/topic.ts';
export { BACKSLASH, CLOSE_OBJECT, COMMA, OPEN_OBJECT, QUOTE } from './json/characters.ts';
export { parseStreamClaim } from './features/streams/requests.ts';
export type { EntityCounts } from './features/erasure/feature.ts';
export { FieldNames } from './input/sent-object.ts';
export { bodyObject, requiredText } from './input/text-field.ts';
export { appendBlocksOf } from './entry/append-blocks.ts';
export type { PrebuiltBody } from './commands/commands.ts';
export { prebuildPush, withItemResults } from './messaging/push/prebuilt.ts';
export { WAIT_MS_MAX, ACK_ITEMS_MAX } from './limits.ts';
export { partitionColumn } from './commands/partition-id.ts';
export type { PartitionColumn } from './commands/ids.ts';
export { encodePlaceholder, isPlaceholder, placeholderSize } from './block/placeholder.ts';
export { encodeLanePlaceholder, withLostPointers } from './messaging/lanes/lane-placeholder.ts';
export { INT32, offValueOf, QUEUE_OPTIONS, WORD_FORM } from './messaging/queues/option-table.ts';
export type { QueueOptionDescriptor } from './messaging/queues/option-table.ts';
export {
  describeDefault,
  describeOption,
  describeOptionPlainly,
} from './messaging/queues/option-text.ts';
export { QUEUE_OPTION_LIST } from './messaging/queues/queue-options.ts';
export { PRESET_NAMES, PRESETS } from './messaging/queues/presets.ts';
export type { PresetName } from './messaging/queues/presets.ts';
export { defaultsOf } from './messaging/queues/queue-options.ts';
export { ANY_OFFSET } from './commands/commands.ts';
export { repeatStatus } from './commands/outcomes.ts';
export { Candidate, fieldReader, filterOf } from './features/routing/candidate.ts';
export type { Filter } from './features/routing/candidate.ts';
export { ROUTE_LIMITS } from './features/routing/feature.ts';
export type { LogPosition, RouteRule } from './features/routing/feature.ts';
export { FeedWriter } from './features/routing/feed-response.ts';
export { PayloadFields } from './features/routing/payload-fields.ts';
export { withMeantNumbers } from './features/routing/stored-numbers.ts';
export { FEED_WHERE, readWhere, whereText } from './features/routing/where.ts';
export type { Where } from './features/routing/where.ts';
export type { Grant, Layers, Narrowing } from './commands/access.ts';
export { allows, deniedNeed, mayRegister, needsOfPush } from './commands/layers.ts';
export type { Need } from './commands/layers.ts';
export type { KeyChange, KeyTable, StoredKey } from './features/keys/feature.ts';
export type { PushLink } from './commands/commands.ts';
export { firstLinkOf } from './block/message-headers.ts';
export { withLinkedMessages } from './messaging/push/links.ts';
export type { LinkedMessage } from './messaging/push/links.ts';
export { renderEvents } from './messaging/reads/watch.ts';
export { parseTransactionInSteps } from './messaging/transaction/request.ts';
export { renderTransactionInSteps } from './messaging/transaction/response.ts';
export { joinPushOutcomesInSteps } from './messaging/push/push-parts.ts';
export { queueOfItems } from './messaging/push/response.ts';
export { openPayload, StoredMessages, storedMessageAt } from './block/stored-message.ts';
export { refuseTooManyValues } from './json/document.ts';
export type {
  JobHolder,
  JobItem,
  JobStep,
  JobsCommand,
  JobsOutcome,
} from './features/jobs/feature.ts';
export {
  mintedJobId,
  JOBS_NAMESPACE,
  isJobId,
  jobIdIn,
  resultSize,
  jobTransactionId,
  JOB_STATES,
  JOB_LIMITS,
} from './features/jobs/convention.ts';
export type { JobValue } from './features/jobs/kv-value.ts';
export { parseJobValue } from './features/jobs/kv-value.ts';
export type { JobState, JobReport } from './features/jobs/convention.ts';
export type { SealedPayload } from './block/stored-message.ts';
export { JOBS_RIDER } from './features/jobs/rider.ts';
export { parseJobs, parseStep } from './features/jobs/request.ts';
export { parseReport } from './features/jobs/report.ts';
export { isSameBlock } from './block/span-reader.ts';
export { isMarked, stepAt } from './features/jobs/marks.ts';
export { POOL_LIMITS } from './features/pools/feature.ts';
export type {
  KeyOverride,
  KeyUse,
  PoolDefinition,
  PoolGroup,
  PoolLimits,
  SlotHolder,
} from './features/pools/feature.ts';
export { KeyPattern, partitionsOfKey, patternProblem } from './features/pools/pattern.ts';
export { SUSPENDED_US } from './entry/effects.ts';
