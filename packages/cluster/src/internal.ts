// What only the other workspace packages need from @queen-ts/cluster. Any release may change it.

export type { PopPayloads } from './broker/broker.ts';
export { Cancellation } from './broker/cancellation.ts';
export type { BatchEncoder } from './checkpoint/encoding.ts';
export type { FromTransport, ToTransport } from './transport/thread/messages.ts';
export { TransportHost } from './transport/thread/transport-host.ts';
export { TransportProxy } from './transport/thread/transport-proxy.ts';
export { selfHandshakeProblem } from './transport/tls/tls-self-check.ts';

// For the simulator, which replaces methods to plant bugs, and for benchmarks.
export { CheckpointJob } from './checkpoint/checkpoint-job.ts';
export { EphemeralPeers } from './ephemeral/ephemeral-peers.ts';
export { Handover } from './ephemeral/handover/handover.ts';
export { InFlight } from './planning/in-flight.ts';
export type { InFlightEntry } from './planning/in-flight.ts';
export { LeaderClock, LogTime } from './replication/leader-clock.ts';
export { LocalBroker } from './node/local-broker.ts';
export { Replica } from './replication/replica.ts';
export {
  CALL,
  decodeResponse,
  decodeCall,
  encodeResponse,
  encodeCall,
} from './transport/calls/peer-calls.ts';
export type { WaitMark } from './broker/broker.ts';
export { guardedScheduler, isStorageFault } from './node/internal-errors.ts';
export type { InternalError, ReportInternalError } from './node/internal-errors.ts';
export { RepairPending } from './broker/refusals.ts';
export { BackupSource } from './recovery/backup-source.ts';
export { HoldWriter } from './recovery/hold-writer.ts';
export { IncrementSource } from './recovery/increment-source.ts';
export { mintRequestId, shareCall } from './member/shared-call.ts';
export { MERGED_BYTES_MAX } from './limits.ts';
export type { ElectionNotice } from './replication/election-notice.ts';
export type { Stall } from './telemetry/stalls.ts';
export type { IncrementHeader, MirrorHeader } from './recovery/increment-header.ts';
export { Mirror } from './standby/mirror.ts';
export { onStandby } from './broker/refusals.ts';
export { TERM_STEP } from './recovery/term-step.ts';
