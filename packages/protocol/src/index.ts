// What the other workspaces use of @queen-ts/protocol.

export { asksForCounts, BINARY_PUSH_TYPE, FRAMED_POP_TYPE } from './binary/format.ts';
export { renderFramedPop } from './binary/framed-pop.ts';
export type { BinarySettings } from './binary/groups.ts';
export { inflationBytes } from './binary/outline.ts';
export { copyMessage, copySizeMax } from './block/block-copy.ts';
export { BlockLayout } from './block/block-layout.ts';
export {
  BLOCK_LINKS_MAX,
  BLOCK_LINKS_SIZE_MAX,
  readBlockLinks,
  readPageLinks,
  writeBlockLinks,
} from './block/block-links.ts';
export type { BlockRecord, LinkedBlock, PageLinks } from './block/block-links.ts';
export { BLOCK_FRAME, BlockReader, payloadOf, type BlockAddress } from './block/block-reader.ts';
export { blockSize, writeBlock } from './block/block-writer.ts';
export type { BlockSource, EncodedLinks } from './block/block-writer.ts';
export {
  BLOCK_FLAG,
  BLOCK_FORMAT_VERSION,
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  BLOCK_KEY_SIZE,
  BLOCK_MESSAGE_ID_SIZE,
  BLOCK_TRACE_ID_SIZE,
  type PayloadReader,
} from './block/block.ts';
export {
  firstLinkOf,
  HEADER_LIMITS_DEFAULT,
  HEADERS_PREFIX_SIZE,
  headersJson,
  headersOf,
  headersSizeAt,
  isHeaderName,
  LINK_HEADER,
  withHeader,
  originalIdOf,
  putHeadersPrefix,
  splitContent,
  storedHeaders,
  withOriginalId,
  type HeaderLimits,
} from './block/message-headers.ts';
export { encodePlaceholder, isPlaceholder, placeholderSize } from './block/placeholder.ts';
export {
  isSealed,
  isSealedWith,
  NO_OPENER,
  SEAL_SIZE,
  openFrames,
  SealBindings,
  SEALED_KEY_ID,
  SEALING,
} from './block/sealing.ts';
export type { PayloadOpener, Sealing } from './block/sealing.ts';
export { isSameBlock } from './block/span-reader.ts';
export { openPayload, storedMessageAt, StoredMessages } from './block/stored-message.ts';
export type { SealedPayload } from './block/stored-message.ts';
export {
  accessKey,
  callerOfAccess,
  isGranted,
  notGranted,
  splitTenantKey,
  tenantField,
  tenantKey,
} from './commands/access.ts';
export type { Access, Grant, Layers, Narrowing } from './commands/access.ts';
export type {
  AdminCommand,
  DeclareEphemeralCommand,
  DeleteDeadLettersCommand,
  DeleteGroupCommand,
  EndedDeliveries,
  MaintenanceCommand,
  PurgeDeadLettersCommand,
  ReplayDeadLetterCommand,
  SeekCommand,
  SeekTarget,
  Step,
  SubscribeCommand,
} from './commands/admin-commands.ts';
export type {
  AdminOutcome,
  DeclareEphemeralOutcome,
  DeletedDeadLettersOutcome,
  DeleteGroupOutcome,
  MaintenanceOutcome,
  ReplayDeadLetterOutcome,
  SeekOutcome,
  SubscribeOutcome,
} from './commands/admin-outcomes.ts';
export {
  checksOwnGrants,
  clusterVersionOf,
  commandKinds,
  growsDisk,
  mayBeLong,
  namedQueuesOf,
  nextStep,
  payloadBytesOf,
  priorityOf,
  type OutcomeFor,
} from './commands/command-traits.ts';
export {
  ACK_LEASE,
  ACK_STATUS,
  ANY_OFFSET,
  ID_WORDS,
  MINTED_TXN,
  NO_PARTITION,
  PUSH_GROUP,
  PUSH_ITEM,
  type AckCommand,
  type AckStatus,
  type ConfigureCommand,
  type DeleteQueueCommand,
  type ExtendCommand,
  type PopCommand,
  type PopScope,
  type PrebuiltBody,
  type PushCommand,
  type PushLink,
  type ReleaseCommand,
  type SharedPop,
  type Subscription,
  type TransactionCommand,
} from './commands/commands.ts';
export type { Id128, PartitionColumn, RequestId } from './commands/ids.ts';
export { allows, deniedNeed, mayRegister, needsOfPush, type Need } from './commands/layers.ts';
export { ACK_ERROR, PUSH_STATUS, repeatStatus } from './commands/outcomes.ts';
export type {
  AckOutcome,
  BlockSpan,
  Claim,
  ClaimedHandouts,
  ConfigureOutcome,
  DeleteQueueOutcome,
  EmptyReason,
  ExtendOutcome,
  PopOutcome,
  PushOutcome,
  Refused,
  ReleaseOutcome,
  RollbackReason,
  RolledBack,
  TransactionOutcome,
} from './commands/outcomes.ts';
export { parsePartitionId, partitionColumn, partitionIdText } from './commands/partition-id.ts';
export { clientRequestId } from './commands/request-id.ts';
export type { SentMessage } from './commands/sent-message.ts';
export { isUuidText, parseTenant, TENANT_BYTES_MAX } from './commands/tenant.ts';
export type { Command, CommandOf, Outcome, OutcomeOf } from './commands/unions.ts';
export type { Effect, EffectOf } from './commands/unions.ts';
export { appendBlocksOf } from './entry/append-blocks.ts';
export { asAppends } from './entry/appends.ts';
export { readEffect, writeEffect } from './entry/codec.ts';
export {
  CURSOR_RETRIES_FIELDS,
  cursorRetriesOf,
  EFFECT,
  EXIT,
  HANDOUT_ERROR_BYTES_MAX,
  SUBSCRIPTION_START,
  HELD_US,
  ZERO_ID,
  type AppendEffect,
  type AppendsEffect,
  type Consumption,
  type CursorDeleteEffect,
  type CursorPutEffect,
  type CursorRetries,
  type CursorsCompleteEffect,
  type CursorsLeaseEffect,
  type DeadLetterDeleteEffect,
  type DeadLetterPutEffect,
  type EphemeralQueueEffect,
  type Exit,
  type GenesisEffect,
  type GroupDeleteEffect,
  type GroupModeEffect,
  type GroupPutEffect,
  type HandoutPutEffect,
  type HandoutResetEffect,
  type HandoutSettleEffect,
  type LaneAppendsEffect,
  type LogStartEffect,
  type MaintenanceEffect,
  type PartitionDeleteEffect,
  type PartitionPutEffect,
  type QueueDeleteEffect,
  type QueuePutEffect,
  type ReceiptKeysEffect,
  type SubscriptionStart,
} from './entry/effects.ts';
export { ENTRY_HEAD_SIZE, EntryHeadReader, EntryWriter } from './entry/entry-head.ts';
export { readTime } from './entry/fields.ts';
export { readOutcome, writeOutcome } from './entry/outcomes/outcome-codec.ts';
export { newSettleOutcome } from './entry/outcomes/receipt-outcome.ts';
export { singleEffects, type SingleEffect } from './entry/single-effects.ts';
export { BrokerError, ERRORS, type ErrorCode } from './errors.ts';
export { Calendar, type ClockStep } from './features/clock/calendar.ts';
export { capabilitiesAt, versionOfCapability } from './features/cluster-version/capabilities.ts';
export { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from './features/cluster-version/feature.ts';
export { raisedVersionOf } from './features/cluster-version/raised-version.ts';
export {
  ephemeralOptionsOf,
  parseEphemeralConfigure,
  parseEphemeralReset,
  type EphemeralCeilings,
  type EphemeralOptions,
  type SentEphemeralOptions,
} from './features/ephemeral/options.ts';
export {
  EPHEMERAL_ACK,
  parseEphemeralAck,
  parseEphemeralPop,
  parseEphemeralPush,
  type EphemeralAck,
  type EphemeralPop,
  type EphemeralPopRequest,
  type EphemeralPush,
} from './features/ephemeral/requests.ts';
export {
  EPHEMERAL_OUTCOMES,
  renderEphemeralAck,
  renderEphemeralPop,
} from './features/ephemeral/responses.ts';
export type { EntityCounts } from './features/erasure/feature.ts';
export { FEATURE_KINDS } from './features/feature-records.ts';
export type { Priority } from './features/feature.ts';
export {
  isJobId,
  JOB_LIFETIMES,
  JOB_LIMITS,
  JOB_STATES,
  jobIdIn,
  JOBS_NAMESPACE,
  jobTransactionId,
  mintedJobId,
  resultSize,
  STACK_MARK,
  TASK_GROUP,
} from './features/jobs/convention.ts';
export type { JobHolder, JobReport, JobState } from './features/jobs/convention.ts';
export type { JobItem, JobsCommand, JobsOutcome } from './features/jobs/feature.ts';
export { bytesOfWrite, versionOfWrite } from './features/jobs/history.ts';
export type { HistoryWrite, HistoryWritten, SentEntry } from './features/jobs/history.ts';
export { parseEvent, parseWrites, type SentWrite } from './features/jobs/history-request.ts';
export { SkippedUndos } from './features/jobs/skipped-undos.ts';
export { parseJobValue, type JobValue } from './features/jobs/kv-value.ts';
export { isMarked, stepAt } from './features/jobs/marks.ts';
export { parseReport } from './features/jobs/report.ts';
export { parseJobs } from './features/jobs/request.ts';
export { JOBS_RIDER } from './features/jobs/rider.ts';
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
export type { KeyChange, KeyTable, StoredKey } from './features/keys/feature.ts';
export { isKvWrite, KV_LIMITS, storesValue } from './features/kv/feature.ts';
export type {
  KvConditionalOp,
  KvOp,
  KvOutcome,
  KvPrecondition,
  KvResult,
  KvRow,
  KvScan,
} from './features/kv/feature.ts';
export { parseKvCall, parseKvList, parseKvPath } from './features/kv/requests.ts';
export { renderKvResult, renderPrecondition } from './features/kv/responses.ts';
export { LOCK_LIMITS, LOCKS_NAMESPACE } from './features/locks/feature.ts';
export type { LockHolder, LockOp, LockResult } from './features/locks/feature.ts';
export { parseLocks } from './features/locks/requests.ts';
export { lockResultOf } from './features/locks/responses.ts';
export {
  defaultPartition,
  isDefaultPartition,
  isDefaultPartitionAt,
} from './features/pools/default-partition.ts';
export { POOL_LIMITS } from './features/pools/feature.ts';
export type { KeyOverride, KeyUse, SlotHolder } from './features/pools/feature.ts';
export type { PoolDefinition, PoolGroup, PoolLimits } from './features/pools/feature.ts';
export { KeyPattern, partitionsOfKey, patternProblem } from './features/pools/pattern.ts';
export type {
  BatchResult,
  ProduceBatch,
  ProduceCommand,
  ProducerSequence,
} from './features/producers/feature.ts';
export type { FeatureQuota, Quota, QuotaFeature } from './features/quotas/feature.ts';
export { REPAIR_ACTIONS } from './features/repair/feature.ts';
export { Candidate, fieldReader, filterOf, type Filter } from './features/routing/candidate.ts';
export { ROUTE_LIMITS, type LogPosition, type RouteRule } from './features/routing/feature.ts';
export { FeedWriter } from './features/routing/feed-response.ts';
export { PayloadFields } from './features/routing/payload-fields.ts';
export { withMeantNumbers } from './features/routing/stored-numbers.ts';
export { FEED_WHERE, readWhere, whereText, type Where } from './features/routing/where.ts';
export { MISSED_POLICIES, scheduleTxn, withDueTime } from './features/schedules/feature.ts';
export type {
  PutScheduleCommand,
  ScheduleCommand,
  ScheduleDefinition,
  ScheduleProgress,
  ScheduleRow,
  ScheduleTiming,
} from './features/schedules/feature.ts';
export { parseSchedule, SCHEDULE_LIMITS } from './features/schedules/request.ts';
export { handedOver } from './features/site/feature.ts';
export { parseStreamCycle } from './features/streams/cycle-request.ts';
export { streamCycleBody } from './features/streams/cycle-response.ts';
export { STREAM_LIMITS } from './features/streams/feature.ts';
export type {
  StreamAck,
  StreamCycleCommand,
  StreamCycleOutcome,
  StreamStateOp,
} from './features/streams/feature.ts';
export {
  parseStreamClaim,
  parseStreamPartitionFilter,
  parseStreamQuery,
  parseStreamStateFilter,
} from './features/streams/requests.ts';
export type { StreamPartitionFilter, StreamStateFilter } from './features/streams/requests.ts';
export { TASK_OPTION_NAMES, taskOptionsOf, type TaskDefinition } from './features/tasks/feature.ts';
export { decodeBase64 } from './features/timers/base64.ts';
export { TIMER_STATUS, timerTxn } from './features/timers/feature.ts';
export type {
  ScheduleOperation,
  TimerAddress,
  TimerOperation,
  TimersCommand,
} from './features/timers/feature.ts';
export {
  badTimers,
  parseTimers,
  TIMER_LIMITS_DEFAULT,
  TIMER_REQUEST_BYTES_MAX,
  timerNameProblem,
} from './features/timers/request.ts';
export type { TimerLimits, TimersContext, TimerSettings } from './features/timers/request.ts';
export { renderTimerResult, renderTimerResults } from './features/timers/response.ts';
export type { TimerResult } from './features/timers/response.ts';
export { TRACE_RETENTION_SECONDS_DEFAULT, type TraceEvent } from './features/traces/feature.ts';
export { parseTrace } from './features/traces/request.ts';
export { InputError } from './input/input-error.ts';
export { messageWords } from './input/message-words.ts';
export { NAME_ROW, NameTable } from './input/name-table.ts';
export { nameBudgetError } from './input/names.ts';
export { isMisspelling, nearestName } from './input/nearest-name.ts';
export { NAME_FIELDS, nameWarning } from './input/odd-names.ts';
export { QueryError, QueryReader } from './input/query.ts';
export { KnownFields, reviewBody } from './input/review-body.ts';
export type { BodyReviewer, BodyShape, SentField } from './input/review-body.ts';
export { FieldNames } from './input/sent-object.ts';
export { bodyObject, requiredText } from './input/text-field.ts';
export { readInstant, TIME_WORDS } from './input/time.ts';
export { readBoolean, readInteger, readName } from './input/values.ts';
export { Findings, ignoredValue, quoted, type Warning, type WarningKind } from './input/warning.ts';
export { BACKSLASH, CLOSE_OBJECT, COMMA, OPEN_OBJECT, QUOTE } from './json/characters.ts';
export { isJsonObject, RawNumber, readDocument, refuseTooManyValues } from './json/document.ts';
export { DONE, FAILED, JsonScanner } from './json/scanner.ts';
export { shown } from './json/shown.ts';
export { unescape } from './json/strings.ts';
export {
  ACK_ITEMS_MAX,
  BACKOFF_VALUES_MAX,
  BODY_BYTES_MAX_DEFAULT,
  DEFAULT_PARTITION,
  DEFAULT_TENANT,
  ENTRY_BYTES_MAX_DEFAULT,
  IDEMPOTENCY_KEY_BYTES_MAX,
  NAME_BUDGET_BYTES,
  POP_BATCH_DEFAULT,
  POP_BYTES_MAX_DEFAULT,
  POP_TIMEOUT_MS_MAX,
  PUSH_ITEMS_MAX,
  PUSH_PART,
  QUEUE_MODE_GROUP,
  TRANSACTION_ID_BYTES_MAX,
  WAIT_MS_MAX,
} from './limits.ts';
export { ackErrorText } from './messaging/ack/ack-error-text.ts';
export { AckItems } from './messaging/ack/ack-items.ts';
export { parseExtend } from './messaging/ack/lease-request.ts';
export { renderExtend } from './messaging/ack/lease-response.ts';
export { parseAck } from './messaging/ack/request.ts';
export type { AckContext, AckEcho, AckRequest } from './messaging/ack/request.ts';
export { EMPTY_ACK_ANSWER, EMPTY_ACK_COUNTS, renderAck } from './messaging/ack/response.ts';
export { splitEditedPayload } from './messaging/dead-letters/edit-request.ts';
export type { DeadLetterRange } from './messaging/dead-letters/feature.ts';
export {
  openDeadLetter,
  renderDeadLetterRows,
  renderDeadLetters,
  type DeadLetterRow,
} from './messaging/dead-letters/list-response.ts';
export { renderReplay, REPLAY_GONE } from './messaging/dead-letters/replay-response.ts';
export { FLOW_LIMITS } from './messaging/flow-control/feature.ts';
export type { GroupLimits, Pause, Rate, ScopedPause } from './messaging/flow-control/feature.ts';
export { TRIM_ERROR, type ConfigureTopicCommand } from './messaging/lanes/feature.ts';
export {
  LANE_RUN,
  LANE_SIZE_MAX,
  readLaneHeader,
  readLaneRuns,
  writeLaneHeader,
  writeLanePointer,
  writeLaneRun,
  type LaneHeader,
} from './messaging/lanes/lane-block.ts';
export { encodeLanePlaceholder, withLostPointers } from './messaging/lanes/lane-placeholder.ts';
export {
  isTombstone,
  NO_TIMESTAMP,
  recordKey,
  recordTimestamp,
} from './messaging/lanes/record-headers.ts';
export {
  hasDeletePolicy,
  isTopicName,
  laneNumber,
  laneOf,
  NO_LANE,
  retentionOptionsOf,
  TOPIC_LIMITS,
} from './messaging/lanes/topic.ts';
export { EXCEPTION_STATUS, LEASE_ACK_LIMITS } from './messaging/lease-acks/feature.ts';
export type {
  AckLeasesCommand,
  AckLeasesOutcome,
  LeaseAck,
  LeaseException,
} from './messaging/lease-acks/feature.ts';
export { parseLeaseAcks } from './messaging/lease-acks/request.ts';
export { leaseAckResults } from './messaging/lease-acks/response.ts';
export {
  CONSUMPTION,
  consumptionName,
  INVISIBLE_MS_MIN,
  POP_DURATION_MS_MAX,
  POP_OPTION_NAMES,
  POP_OPTION_RULES,
  RECEIPTS_MAX,
  resolvePopOptions,
  type ConsumptionMode,
  type PopOptions,
  type ResolvedPopOptions,
} from './messaging/pop-mode/pop-mode.ts';
export {
  RECEIPT_CODE,
  receiptCodeName,
  receiptCodeText,
  type ReceiptCode,
} from './messaging/pop-mode/receipt-codes.ts';
export type {
  InFlightRule,
  ReclaimCommand,
  RenewCommand,
  RotateReceiptKeyCommand,
  SetModeCommand,
  SettleCommand,
} from './messaging/pop-mode/receipt-commands.ts';
export {
  END_REASON,
  endReasonName,
  SETTLED_AS,
  workerText,
  type ReclaimOutcome,
  type ReclaimProgress,
  type RenewOutcome,
  type RotateReceiptKeyOutcome,
  type SetModeOutcome,
  type SettleOutcome,
} from './messaging/pop-mode/receipt-outcomes.ts';
export {
  decodeReceipt,
  encodeReceipt,
  RECEIPT,
  RECEIPT_LENGTH_MAX,
  RECEIPT_PREFIX,
} from './messaging/pop-mode/receipt.ts';
export type { ReceiptKey, ReceiptSigner } from './messaging/pop-mode/receipt.ts';
export { renderExtendedReceipt, renderRenew } from './messaging/pop-mode/renew-response.ts';
export { ackOfItems, settleOfItems, type OpenedItem } from './messaging/pop-mode/settle-request.ts';
export {
  ackSummary,
  codeWithoutReceipt,
  lacksReceipt,
  renderMixedAck,
} from './messaging/pop-mode/settle-response.ts';
export type { MixedVerdicts, VerdictPlace } from './messaging/pop-mode/settle-response.ts';
export { workerHash } from './messaging/pop-mode/shared-pop.ts';
export { dropClaims, packPop, unpackPop } from './messaging/pop/packed-pop.ts';
export { parsePop } from './messaging/pop/request.ts';
export type { PopContext, PopPath, PopRequest } from './messaging/pop/request.ts';
export { renderPop, renderPopRefusal } from './messaging/pop/response.ts';
export type { Position } from './messaging/positions/feature.ts';
export { applyClientIds } from './messaging/push/client-ids.ts';
export {
  DELAYED_KEY_PREFIX,
  delayedIds,
  delayedTimerKey,
  PENDING_OFFSET,
  pendingUntil,
} from './messaging/push/delays.ts';
export { withLinkedMessages, type LinkedMessage } from './messaging/push/links.ts';
export { prebuildPush, withItemResults } from './messaging/push/prebuilt.ts';
export { PushColumns } from './messaging/push/push-columns.ts';
export { PushItems } from './messaging/push/push-items.ts';
export { isCutPush, joinPushOutcomesInSteps, partsOfPush } from './messaging/push/push-parts.ts';
export { parsePush, parsePushInSteps, pushCommandOf, refuseSub } from './messaging/push/request.ts';
export type { PushContext } from './messaging/push/request.ts';
export {
  EMPTY_PUSH_ANSWER,
  queueOfItems,
  renderPush,
  renderPushCounts,
  renderPushInSteps,
} from './messaging/push/response.ts';
export { parseConfigure, type ConfigureContext } from './messaging/queues/configure-request.ts';
export { renderConfigure, showQueueOptions } from './messaging/queues/configure-response.ts';
export type { ShownQueueOptions } from './messaging/queues/configure-response.ts';
export { renderDeleteQueue } from './messaging/queues/delete-response.ts';
export { INT32, offValueOf, WORD_FORM } from './messaging/queues/option-table.ts';
export type { QueueOptionDescriptor } from './messaging/queues/option-table.ts';
export {
  describeDefault,
  describeOption,
  describeOptionPlainly,
} from './messaging/queues/option-text.ts';
export { PRESET_NAMES, PRESETS, type PresetName } from './messaging/queues/presets.ts';
export {
  CONFIGURED_QUEUE_DEFAULTS,
  defaultsOf,
  implicitQueueOptions,
  patchQueueOptions,
  QUEUE_OPTION_LIST,
  QUEUE_OPTION_NAMES,
} from './messaging/queues/queue-options.ts';
export type { QueueOptions, QueueOptionsPatch } from './messaging/queues/queue-options.ts';
export { renderFetch } from './messaging/reads/fetch.ts';
export { renderMessage, renderMessageRows, renderMessages } from './messaging/reads/messages.ts';
export { containsText } from './messaging/reads/payload-search.ts';
export { renderEvents } from './messaging/reads/watch.ts';
export { parseTransaction, parseTransactionInSteps } from './messaging/transaction/request.ts';
export type { TransactionRequest } from './messaging/transaction/request.ts';
export {
  renderRolledBack,
  renderTransaction,
  renderTransactionCounts,
  renderTransactionInSteps,
} from './messaging/transaction/response.ts';
export type { TransactionContext } from './messaging/transaction/rider.ts';
export { splitTransaction, tokensOf } from './messaging/transaction/transaction-receipts.ts';
export type { SplitTransaction } from './messaging/transaction/transaction-receipts.ts';
export { renderError } from './responses/error.ts';
export { fragment, JsonWriter } from './responses/json-writer.ts';
export { commaSeparated, type Piece } from './responses/piece.ts';
