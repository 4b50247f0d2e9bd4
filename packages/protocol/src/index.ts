// The public entry point of @queen-ts/protocol.

export type {
  AdminCommand,
  DeclareEphemeralCommand,
  DeleteDeadLettersCommand,
  DeleteGroupCommand,
  MaintenanceCommand,
  PurgeDeadLettersCommand,
  ReplayDeadLetterCommand,
  SeekCommand,
  SeekTarget,
  EndedDeliveries,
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
export { EMPTY_ACK_ANSWER, EMPTY_ACK_COUNTS, renderAck } from './messaging/ack/response.ts';
export { renderConfigure, showQueueOptions } from './messaging/queues/configure-response.ts';
export type { ShownQueueOptions } from './messaging/queues/configure-response.ts';
export {
  openDeadLetter,
  renderDeadLetterRows,
  renderDeadLetters,
} from './messaging/dead-letters/list-response.ts';
export type { DeadLetterRange } from './messaging/dead-letters/feature.ts';
export type { DeadLetterRow } from './messaging/dead-letters/list-response.ts';
export { renderDeleteQueue } from './messaging/queues/delete-response.ts';
export { renderError } from './responses/error.ts';
export type { ErrorAnswer } from './responses/error.ts';
export { renderFetch } from './messaging/reads/fetch.ts';
export type { FetchedRow, PayloadSource } from './messaging/reads/fetch.ts';
export { renderExtend } from './messaging/ack/lease-response.ts';
export { renderMessage, renderMessages } from './messaging/reads/messages.ts';
export type { MessageDetail, MessageRow, MessageSource } from './messaging/reads/messages.ts';
export { commaSeparated } from './responses/piece.ts';
export type { Piece } from './responses/piece.ts';
export { fragment, JsonWriter } from './responses/json-writer.ts';
export { renderExtendedReceipt, renderRenew } from './messaging/pop-mode/renew-response.ts';
export type { RenewedReceipt } from './messaging/pop-mode/renew-response.ts';
export {
  ackSummary,
  codeWithoutReceipt,
  lacksReceipt,
  renderMixedAck,
} from './messaging/pop-mode/settle-response.ts';
export type { MixedVerdicts, VerdictPlace } from './messaging/pop-mode/settle-response.ts';
export { renderPop, renderPopRefusal } from './messaging/pop/response.ts';
export type { PopSource } from './messaging/pop/response.ts';
export {
  EMPTY_PUSH_ANSWER,
  renderPush,
  renderPushCounts,
  renderPushInSteps,
} from './messaging/push/response.ts';
export {
  renderRolledBack,
  renderTransaction,
  renderTransactionCounts,
} from './messaging/transaction/response.ts';
export { renderReplay, REPLAY_GONE } from './messaging/dead-letters/replay-response.ts';
export type { ReplayAnswer } from './messaging/dead-letters/replay-response.ts';
export { asksForCounts, BINARY_PUSH_TYPE, FRAMED_POP_TYPE } from './binary/format.ts';
export { renderFramedPop } from './binary/framed-pop.ts';
export type { BinarySettings } from './binary/groups.ts';
export { inflationBytes } from './binary/outline.ts';
export { applyClientIds } from './messaging/push/client-ids.ts';
export {
  BLOCK_FLAG,
  BLOCK_FORMAT_VERSION,
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  BLOCK_KEY_SIZE,
  BLOCK_MESSAGE_ID_SIZE,
  BLOCK_TRACE_ID_SIZE,
} from './block/block.ts';
export type { PayloadReader } from './block/block.ts';
export { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from './features/cluster-version/feature.ts';
export { raisedVersionOf } from './features/cluster-version/raised-version.ts';
export {
  BLOCK_LINKS_MAX,
  BLOCK_LINKS_SIZE_MAX,
  readBlockLinks,
  readPageLinks,
  writeBlockLinks,
} from './block/block-links.ts';
export type { BlockLinks, BlockRecord, LinkedBlock, PageLinks } from './block/block-links.ts';
export { BLOCK_FRAME, BlockReader, payloadOf } from './block/block-reader.ts';
export type { BlockAddress, BlockFrames } from './block/block-reader.ts';
export { blockSize, writeBlock } from './block/block-writer.ts';
export {
  HEADER_LIMITS_DEFAULT,
  headersJson,
  headersSizeAt,
  joinContent,
  splitContent,
} from './block/message-headers.ts';
export type { HeaderLimits } from './block/message-headers.ts';
export type { BlockSource, EncodedLinks } from './block/block-writer.ts';
export {
  ACK_LEASE,
  ACK_STATUS,
  ID_WORDS,
  MINTED_TXN,
  NO_PARTITION,
  PUSH_GROUP,
  PUSH_ITEM,
} from './commands/commands.ts';
export type {
  AckCommand,
  AckStatus,
  ConfigureCommand,
  DeleteQueueCommand,
  ExtendCommand,
  PopCommand,
  PopScope,
  PushCommand,
  ReleaseCommand,
  SharedPop,
  Subscription,
  TransactionCommand,
} from './commands/commands.ts';
export type { Id128, RequestId } from './commands/ids.ts';
export {
  clusterVersionOf,
  growsDisk,
  priorityOf as laneOf,
  mayBeLong,
  namedQueuesOf,
  nextStep,
  outcomeKindOf,
  payloadBytesOf,
} from './commands/command-traits.ts';
export type { OutcomeFor } from './commands/command-traits.ts';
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
export { InputError } from './input/input-error.ts';
export { LOCK_LIMITS, LOCKS_NAMESPACE } from './features/locks/feature.ts';
export type { LockHolder, LockOp, LockResult } from './features/locks/feature.ts';
export { parseLocks } from './features/locks/requests.ts';
export { lockResultOf } from './features/locks/responses.ts';
export type { Position } from './messaging/positions/feature.ts';
export type { FeatureQuota, Quota, QuotaFeature } from './features/quotas/feature.ts';
export type { Priority as Lane } from './features/feature.ts';
export { FEATURE_KINDS } from './features/feature-records.ts';
export type { FeatureCommand, FeatureEffect } from './features/feature-records.ts';
export { readEffect, writeEffect } from './entry/codec.ts';
export {
  CURSOR_RETRIES_FIELDS,
  cursorRetriesOf,
  EFFECT,
  EXIT,
  HANDOUT_ERROR_BYTES_MAX,
  ZERO_ID,
} from './entry/effects.ts';
export type {
  AppendEffect,
  Consumption,
  CursorDeleteEffect,
  CursorPutEffect,
  CursorRetries,
  DeadLetterDeleteEffect,
  DeadLetterPutEffect,
  EphemeralQueueEffect,
  Exit,
  GenesisEffect,
  GroupDeleteEffect,
  GroupModeEffect,
  GroupPutEffect,
  HandoutPutEffect,
  HandoutResetEffect,
  HandoutSettleEffect,
  LogStartEffect,
  MaintenanceEffect,
  PartitionDeleteEffect,
  PartitionPutEffect,
  QueueDeleteEffect,
  QueuePutEffect,
  ReceiptKeysEffect,
} from './entry/effects.ts';
export {
  ENTRY_FORMAT_VERSION,
  ENTRY_HEAD_SIZE,
  EntryHeadReader,
  EntryWriter,
} from './entry/entry-head.ts';
export type { RecordedOutcome } from './entry/entry-head.ts';
export { readTime, writeTime } from './entry/fields.ts';
export { readOutcome, writeOutcome } from './entry/outcomes/outcome-codec.ts';
export {
  EPHEMERAL_OUTCOMES,
  renderEphemeralAck,
  renderEphemeralPop,
} from './features/ephemeral/responses.ts';
export {
  ephemeralOptionsOf,
  parseEphemeralConfigure,
  parseEphemeralReset,
} from './features/ephemeral/options.ts';
export type {
  EphemeralCeilings,
  EphemeralDeclaration,
  EphemeralOptions,
  SentEphemeralOptions,
} from './features/ephemeral/options.ts';
export {
  EPHEMERAL_ACK,
  parseEphemeralAck,
  parseEphemeralPop,
  parseEphemeralPush,
} from './features/ephemeral/requests.ts';
export type {
  EphemeralAck,
  EphemeralPop,
  EphemeralPopRequest,
  EphemeralPush,
} from './features/ephemeral/requests.ts';
export { newSettleOutcome } from './entry/outcomes/receipt-outcome.ts';
export { BrokerError, ERRORS } from './errors.ts';
export type { ErrorCode, ErrorOutcome } from './errors.ts';
export { nearestName } from './input/nearest-name.ts';
export { NAME_FIELDS, nameWarning } from './input/odd-names.ts';
export { KnownFields, reviewBody } from './input/review-body.ts';
export type { BodyReviewer, BodyShape, SentField } from './input/review-body.ts';
export { readInstant, TIME_WORDS } from './input/time.ts';
export { readBoolean, readInteger, readName } from './input/values.ts';
export { Findings, ignoredValue, quoted } from './input/warning.ts';
export type { Warning, WarningKind } from './input/warning.ts';
export { isJsonObject, RawNumber, readDocument } from './json/document.ts';
export { DONE, FAILED, JsonScanner } from './json/scanner.ts';
export { shown } from './json/shown.ts';
export {
  BACKOFF_VALUES_MAX,
  ACK_ERROR_TEXT_LENGTH_MAX,
  BODY_BYTES_MAX_DEFAULT,
  CONFLATED_PARTITIONS_MAX,
  DEFAULT_PARTITION,
  DEFAULT_TENANT,
  ENTRY_BYTES_MAX_DEFAULT,
  EXTEND_SECONDS_DEFAULT,
  EXTEND_SECONDS_MAX,
  IDEMPOTENCY_KEY_BYTES_MAX,
  JSON_DEPTH_MAX,
  NAME_BUDGET_BYTES,
  POP_BATCH_DEFAULT,
  POP_BYTES_MAX_DEFAULT,
  POP_TIMEOUT_MS_MAX,
  PRODUCER_SUB_BYTES_MAX,
  PUSH_ITEMS_MAX,
  PUSH_PART,
  QUEUE_MODE_GROUP,
  TRANSACTION_ID_BYTES_MAX,
} from './limits.ts';
export { nameBudgetError } from './input/names.ts';
export type { NameSizes } from './input/names.ts';
export { ACK_ERROR, PUSH_STATUS } from './commands/outcomes.ts';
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
export type {
  Command,
  CommandOf,
  Effect,
  EffectOf,
  Outcome,
  OutcomeOf,
} from './commands/unions.ts';
export { parsePartitionId, partitionIdText, readPartitionId } from './commands/partition-id.ts';
export {
  CONSUMPTION,
  consumptionName,
  INVISIBLE_MS_MIN,
  POP_DURATION_MS_MAX,
  POP_OPTION_NAMES,
  POP_OPTION_RULES,
  RECEIPTS_MAX,
  resolvePopOptions,
  WORKER_ID_BYTES_MAX,
} from './messaging/pop-mode/pop-mode.ts';
export type {
  ConsumptionMode,
  PopOptionName,
  PopOptions,
  ResolvedPopOptions,
} from './messaging/pop-mode/pop-mode.ts';
export {
  decodeReceipt,
  encodeReceipt,
  RECEIPT,
  RECEIPT_LENGTH_MAX,
  RECEIPT_PREFIX,
} from './messaging/pop-mode/receipt.ts';
export type { ReceiptKey, ReceiptSigner } from './messaging/pop-mode/receipt.ts';
export {
  RECEIPT_CODE,
  receiptCodeName,
  receiptCodeText,
} from './messaging/pop-mode/receipt-codes.ts';
export type { ReceiptCode } from './messaging/pop-mode/receipt-codes.ts';
export type {
  InFlightRule,
  ReceiptCommand,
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
} from './messaging/pop-mode/receipt-outcomes.ts';
export type {
  ReceiptOutcome,
  ReclaimOutcome,
  ReclaimProgress,
  RenewOutcome,
  RotateReceiptKeyOutcome,
  SetModeOutcome,
  SettleOutcome,
} from './messaging/pop-mode/receipt-outcomes.ts';
export {
  CONFIGURED_QUEUE_DEFAULTS,
  implicitQueueOptions,
  IMPLICIT_LEASE_TIME_SECONDS,
  patchQueueOptions,
  QUEUE_OPTION_NAMES,
} from './messaging/queues/queue-options.ts';
export type {
  QueueOptionName,
  QueueOptions,
  QueueOptionsPatch,
} from './messaging/queues/queue-options.ts';
export { clientRequestId } from './commands/request-id.ts';
export { AckItems } from './messaging/ack/ack-items.ts';
export { parseAck } from './messaging/ack/request.ts';
export type { AckContext, AckEcho, AckRequest, NothingToAck } from './messaging/ack/request.ts';
export { parseConfigure } from './messaging/queues/configure-request.ts';
export type { ConfigureContext } from './messaging/queues/configure-request.ts';
export { parseExtend } from './messaging/ack/lease-request.ts';
export { parsePop } from './messaging/pop/request.ts';
export type {
  BadQuery,
  PopContext,
  PopPath,
  PopRefused,
  PopRequest,
} from './messaging/pop/request.ts';
export { QueryError, QueryReader } from './input/query.ts';
export { PushItems } from './messaging/push/push-items.ts';
export { ackOfItems, settleOfItems } from './messaging/pop-mode/settle-request.ts';
export type { OpenedItem } from './messaging/pop-mode/settle-request.ts';
export { splitTransaction, tokensOf } from './messaging/transaction/transaction-receipts.ts';
export type { SplitTransaction } from './messaging/transaction/transaction-receipts.ts';
export { messageWords } from './input/message-words.ts';
export { workerHash } from './messaging/pop-mode/shared-pop.ts';
export { isCutPush, partsOfPush } from './messaging/push/push-parts.ts';
export { parsePush, parsePushInSteps } from './messaging/push/request.ts';
export type { NothingToPush, PushContext } from './messaging/push/request.ts';
export { parseTransaction } from './messaging/transaction/request.ts';
export type {
  BadTransaction,
  TransactionEcho,
  TransactionRequest,
} from './messaging/transaction/request.ts';
export { ackErrorText } from './messaging/ack/ack-error-text.ts';
export {
  isSealed,
  isSealedWith,
  NO_OPENER,
  SealBindings,
  SEALED_KEY_ID,
  SEALING,
} from './block/sealing.ts';
export type { PayloadOpener, SealPlace, Sealing } from './block/sealing.ts';
export {
  accessKey,
  isGranted,
  notGranted,
  splitTenantKey,
  tenantField,
  tenantKey,
} from './commands/access.ts';
export type { Access } from './commands/access.ts';
export { isUuidText, parseTenant, TENANT_BYTES_MAX } from './commands/tenant.ts';
export type { TransactionContext } from './messaging/transaction/rider.ts';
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
  parseStreamPartitionFilter,
  parseStreamQuery,
  parseStreamStateFilter,
} from './features/streams/requests.ts';
export type { StreamPartitionFilter, StreamStateFilter } from './features/streams/requests.ts';
export { TRACE_RETENTION_SECONDS_DEFAULT } from './features/traces/feature.ts';
export type { TraceEvent } from './features/traces/feature.ts';
export { parseTrace } from './features/traces/request.ts';
