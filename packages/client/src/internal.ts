// What only the other workspace packages need from @queen-ts/client. Any release may change it.
// The published command line bundles its own copy of this entry, so export no class and no state here.

export { decodeFramedPop, isFramedPop } from './binary/framed-pop.ts';
export { binaryPushBody, binaryTransactionBody } from './binary/push-body.ts';
export { isOpen as isJobOpen, JOB_STATES } from './features/jobs/status.ts';
export { readDuration } from './input/duration.ts';
export { compact, depthOf, membersOf, nestingOf, parsePayloadsWith } from './input/json-source.ts';
export {
  budgetHoldersText,
  hasRetention,
  HEALTH_THRESHOLDS,
  isClockSkewed,
  isClusterClockOff,
  isDiskFilling,
  isDiskFull,
  isMemberUp,
  brokenLinkText,
  MEMBER_PROBLEMS,
  isReplicationLagging,
  isShortOfFiles,
  isStandby,
  linkProblem,
  linkSummary,
} from './admin/health-rules.ts';
export { findPoolOverride } from './admin/pool-overrides.ts';
export { timelineBars } from './admin/timeline-bars.ts';
export type { TimelineBar } from './admin/timeline-bars.ts';
export { durationMs } from './input/arguments.ts';
export { IGNORES_CONTEXT } from './platform/call-context.ts';
export { encodeItem } from './produce/items.ts';
export type { Item } from './produce/items.ts';
export { QUEUE_OPTION_ROWS } from './queue/option-table.ts';
export type { QueueOptionRow } from './queue/option-table.ts';
export { retriesFor } from './queue/queue-options.ts';
export { PRESET_DEFAULTS } from './queue/queue-defaults.ts';
export type { GroupRow, QueueDetail, QueueList, QueueRow } from './admin/monitoring-types.ts';
