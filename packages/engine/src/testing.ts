// The testing entry point of @queen-ts/engine: a driver for tests of this and other packages.

export { PlanContext } from './state/plan-context.ts';
export { Totals } from './state/totals/totals.ts';
export { ackCommand, popCommand, pushCommand } from './testing/commands.ts';
export type { AckItem, PopFields, PushItem } from './testing/commands.ts';
export { EngineDriver, MemoryPayloads, TEST_START_US } from './testing/driver.ts';
export type { AckedItem, Popped, PoppedMessage, PushedItem, Signal } from './testing/driver.ts';
export { findLinked } from './messaging/push/link-keys.ts';
export { restoredFrom } from './testing/deliveries.ts';
export { dump } from './testing/dump.ts';
export { checkTotals } from './testing/full-count.ts';
export { laneRecords, recordsOf } from './testing/lanes.ts';
export type { LaneRecord } from './testing/lanes.ts';
export { renew, setMode, setModeCommand, settle, settleCommand } from './testing/pop-mode.ts';
export { FEATURES } from './features.ts';
export { Copies } from './messaging/routing/copies.ts';
export { ErasureMarks } from './state/erasure-marks.ts';
export { History } from './state/routing/history.ts';
export { Submitter } from './features/jobs/submit/names.ts';
export { JobTracker } from './features/jobs/events.ts';
export { lastNumber, SIDE, splitSideKey } from './features/jobs/records/keys.ts';
export { decodeChange } from './features/jobs/records/delta.ts';
export { decodeJob, isHeldJob, isOpenState, isSuspended } from './features/jobs/records/record.ts';
export type { Job } from './features/jobs/records/record.ts';
export { jobsCommand } from './testing/jobs.ts';
export { splitTableKey } from './tables/table-keys.ts';
export { CancelledCounts } from './state/totals/cancelled-counts.ts';
export { Reserve } from './features/quotas/reserve.ts';
