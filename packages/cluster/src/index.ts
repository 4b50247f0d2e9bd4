// What the other workspaces use of @queen-ts/cluster.

export type {
  Broker,
  BrokerStatus,
  CancelSignal,
  PopOptions,
  PopPayloads,
  ReadOptions,
  RequestOptions,
  WaitMark,
  WaitOptions,
  WriteCommand,
} from './broker/broker.ts';
export { Cancellation } from './broker/cancellation.ts';
export type { NodeBroker } from './broker/node-interface.ts';
export { onStandby, RepairPending } from './broker/refusals.ts';
export { CheckpointJob } from './checkpoint/checkpoint-job.ts';
export type { CheckpointStatus } from './checkpoint/checkpoint-job.ts';
export type { BatchEncoder } from './checkpoint/encoding.ts';
export type { EphemeralLoss } from './ephemeral/ephemeral-member.ts';
export { EphemeralPeers } from './ephemeral/ephemeral-peers.ts';
export { EphemeralQueues } from './ephemeral/ephemeral-queues.ts';
export type { EphemeralDelivery, EphemeralLimits } from './ephemeral/ephemeral-queues.ts';
export { Handover } from './ephemeral/handover/handover.ts';
export { EPHEMERAL_LIMITS_DEFAULT } from './ephemeral/limits.ts';
export { ScopedEphemeralQueues } from './ephemeral/scoped-queues.ts';
export type { EphemeralAccess } from './ephemeral/scoped-queues.ts';
export { BROKER_LIMITS_DEFAULT, MERGED_BYTES_MAX } from './limits.ts';
export type { BrokerLimits } from './limits.ts';
export { LOG_LIMITS_DEFAULT } from './log-upkeep/limits.ts';
export type { LogLimits } from './log-upkeep/limits.ts';
export type { LogUpkeepCounters } from './log-upkeep/log-upkeep.ts';
export type { ClusterAdmin } from './member/cluster-admin.ts';
export { FORWARD_CALLS, ForwardCounters } from './member/forward-counters.ts';
export { Member } from './member/member.ts';
export type { MemberOptions } from './member/member.ts';
export { canCommit } from './member/membership-view.ts';
export type { MemberView, NodeView } from './member/membership-view.ts';
export { parsePlace, placeText } from './member/places.ts';
export type { Place } from './member/places.ts';
export type { QuorumHealth } from './member/quorum-health.ts';
export { mintRequestId, shareCall } from './member/shared-call.ts';
export { DiskGate } from './node/disk-gate.ts';
export { guardedScheduler, isStorageFault } from './node/internal-errors.ts';
export type { InternalError, ReportInternalError } from './node/internal-errors.ts';
export { LocalBroker } from './node/local-broker.ts';
export type { Scheduler } from './node/scheduler.ts';
export { openBroker, startBroker } from './node/start-broker.ts';
export type { BrokerOptions, ClusterOptions } from './node/start-broker.ts';
export type { DataVersionStore } from './node/version-gate.ts';
export { InFlight } from './planning/in-flight.ts';
export type { InFlightEntry } from './planning/in-flight.ts';
export { BackupSource } from './recovery/backup-source.ts';
export type { OpenBackup } from './recovery/backup-source.ts';
export { HoldWriter } from './recovery/hold-writer.ts';
export type { IncrementHeader, MirrorHeader } from './recovery/increment-header.ts';
export { IncrementSource } from './recovery/increment-source.ts';
export { contentsOf, loadOffline } from './recovery/offline-state.ts';
export { loadStoppedMember, refound } from './recovery/refound.ts';
export type { StoppedMember, StoppedMemberParts } from './recovery/refound.ts';
export { TERM_STEP } from './recovery/term-step.ts';
export type { ElectionNotice } from './replication/election-notice.ts';
export { LeaderClock, LogTime } from './replication/leader-clock.ts';
export { Replica } from './replication/replica.ts';
export { Mirror } from './standby/mirror.ts';
export type { Consumers } from './telemetry/consumers.ts';
export type { MemberReports } from './telemetry/member-reports.ts';
export type { Stall } from './telemetry/stalls.ts';
export { Telemetry } from './telemetry/telemetry.ts';
export { parseAddress, isLoopbackHost, peerSecurityProblem } from './transport/addresses.ts';
export type { HostPort, PeerAddress } from './transport/addresses.ts';
export {
  CALL,
  decodeCall,
  decodeResponse,
  encodeCall,
  encodeResponse,
} from './transport/calls/peer-calls.ts';
export type { VersionRange } from './transport/handshake/versions.ts';
export { TcpTransport } from './transport/tcp/tcp-transport.ts';
export type { TcpTransportOptions } from './transport/tcp/tcp-transport.ts';
export type { FromTransport, ToTransport } from './transport/thread/messages.ts';
export { TransportHost } from './transport/thread/transport-host.ts';
export { TransportProxy } from './transport/thread/transport-proxy.ts';
export type { PeerTls, PeerTlsMode } from './transport/tls/peer-tls.ts';
export { selfHandshakeProblem } from './transport/tls/tls-self-check.ts';
export { TlsTerminator } from './transport/tls/tls-terminator.ts';
export type { CredentialSource, TlsCredentials } from './transport/tls/tls-terminator.ts';
export { TRANSPORT_LIMITS_DEFAULT } from './transport/transport-limits.ts';
export { PeerRequestError } from './transport/transport.ts';
export type { Transport, TransportEvent } from './transport/transport.ts';
export { HistoryConflictError, MEMBER_COUNT_MAX } from '@queen-ts/raft';
export type { NodeId, RestoredPeer } from '@queen-ts/raft';
