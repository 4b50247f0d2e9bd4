// What the other workspaces use of @queen-ts/raft.

export { CHECKPOINT_PIECE_BYTES_MAX, isOutOfFiles } from './checkpoints.ts';
export type {
  CheckpointMeta,
  CheckpointStore,
  CheckpointVisitor,
  CheckpointWriter,
  LoadedCheckpoint,
  LogPosition,
} from './checkpoints.ts';
export { Core } from './core.ts';
export { HistoryConflictError } from './history-conflict.ts';
export { RaftLog } from './log.ts';
export { decodeMembership, encodeMembership } from './membership-codec.ts';
export {
  MEMBER_COUNT_MAX,
  memberOf,
  MembershipHistory,
  membershipOf,
  votersOf,
} from './membership.ts';
export type { Member, MemberRole, Membership, MembershipChange } from './membership.ts';
export { channelOf } from './messages.ts';
export type {
  AppendMessage,
  AppendReply,
  Heartbeat,
  Message,
  MessageHeader,
  SnapshotMessage,
  SnapshotMeta,
} from './messages.ts';
export type { RaftMirror } from './mirror.ts';
export { toNodeId } from './node-id.ts';
export type { NodeId } from './node-id.ts';
export { RaftNode } from './node.ts';
export type { RaftNodeOptions } from './options.ts';
export type {
  ColdReader,
  CompactedRecord,
  Entry,
  EntryType,
  HardState,
  HardStateStore,
  LogReader,
  LogStore,
  PayloadRange,
} from './ports.ts';
export { isOlder } from './position.ts';
export type { Position } from './position.ts';
export { Progress } from './progress.ts';
export { majorityOf } from './quorum.ts';
export type {
  PersistToken,
  RaftStatus,
  ReadState,
  Ready,
  RestoredPeer,
  SnapshotRequest,
  SoftState,
} from './ready.ts';
export type { MembershipResult, TransferResult } from './results.ts';
export type { ElectionCause } from './role-state.ts';
export { SNAPSHOT_PIECE_BYTES_MAX } from './snapshots.ts';
export type {
  IncomingSnapshot,
  OutgoingSnapshot,
  RecordFilter,
  SnapshotDescription,
  SnapshotStore,
} from './snapshots.ts';
