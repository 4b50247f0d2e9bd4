// The named schemas of the document: bodies as clients may send them, answers as they come.

import { z } from 'zod';
import * as ack from '../api/ack/schemas.ts';
import * as configure from '../api/configure/schemas.ts';
import * as groups from '../api/consumer-groups/schemas.ts';
import * as deadLetters from '../api/dead-letters/schemas.ts';
import * as ephemeral from '../api/ephemeral/schemas.ts';
import * as errors from '../api/error-schemas.ts';
import * as health from '../api/node/schemas.ts';
import * as lease from '../api/lease/schemas.ts';
import * as maintenance from '../api/maintenance/schemas.ts';
import * as membership from '../api/cluster/schemas.ts';
import * as messages from '../api/messages/schemas.ts';
import * as offsetReads from '../api/offset-reads/schemas.ts';
import * as pop from '../api/pop/schemas.ts';
import * as popMode from '../api/pop-mode/schemas.ts';
import * as push from '../api/push/schemas.ts';
import * as queues from '../api/queues/schemas.ts';
import * as transaction from '../api/transaction/schemas.ts';
import type { JsonSchema } from './document-types.ts';

/** What clients send, and its parts. */
const BODIES: Readonly<Record<string, z.ZodType>> = {
  PushBody: push.PushBody,
  PushItem: push.PushItem,
  AckBody: ack.AckBody,
  BatchAckBody: ack.BatchAckBody,
  SingleAckBody: ack.SingleAckBody,
  AckItem: ack.AckItem,
  ExtendBody: lease.ExtendBody,
  TransactionBody: transaction.TransactionBody,
  PushOperation: transaction.PushOperation,
  AckOperation: transaction.AckOperation,
  ConfigureBody: configure.ConfigureBody,
  QueueOptionsPatch: configure.QueueOptionsPatch,
  ReplayBody: deadLetters.ReplayBody,
  SeekBody: groups.SeekBody,
  SubscriptionBody: groups.SubscriptionBody,
  PositionsBody: groups.PositionsBody,
  ModeBody: popMode.ModeBody,
  RenewBody: popMode.RenewBody,
  ReclaimBody: popMode.ReclaimBody,
  FetchBody: offsetReads.FetchBody,
  OffsetsBody: offsetReads.OffsetsBody,
  ChangedBody: offsetReads.ChangedBody,
  EphemeralPushBody: ephemeral.EphemeralPushBody,
  EphemeralAckBody: ephemeral.EphemeralAckBody,
  EphemeralConfigureBody: ephemeral.EphemeralConfigureBody,
  EphemeralResetBody: ephemeral.EphemeralResetBody,
  MaintenanceBody: maintenance.MaintenanceBody,
  LearnerBody: membership.LearnerBody,
  PromoteBody: membership.PromoteBody,
  VotersBody: membership.VotersBody,
  TransferBody: membership.TransferBody,
};

/** What clients get, and its parts. */
const ANSWERS: Readonly<Record<string, z.ZodType>> = {
  Error: errors.ErrorEnvelope,
  NoSuchRoute: errors.NoSuchRoute,
  PlainError: errors.PlainError,
  Unsuccessful: errors.Unsuccessful,
  Membership: membership.Membership,
  MembershipAnswer: membership.MembershipAnswer,
  ChangedMembership: membership.ChangedMembership,
  ChangeRefusal: membership.ChangeRefusal,
  TransferAnswer: membership.TransferAnswer,
  RaftStatusAnswer: membership.RaftStatusAnswer,
  RaftMembersAnswer: membership.RaftMembersAnswer,
  RaftLivenessAnswer: membership.RaftLivenessAnswer,
  PushAnswer: push.PushAnswer,
  PushVerdict: push.PushVerdict,
  PopAnswer: pop.PopAnswer,
  PoppedMessage: pop.PoppedMessage,
  PopRefusal: pop.PopRefusal,
  AckAnswer: ack.AckAnswer,
  AckVerdict: ack.AckVerdict,
  ExtendAnswer: lease.ExtendAnswer,
  TransactionAnswer: transaction.TransactionAnswer,
  TransactionResult: transaction.TransactionResult,
  Committed: transaction.Committed,
  RolledBack: transaction.RolledBack,
  ConfigureAnswer: configure.ConfigureAnswer,
  QueueOptions: configure.QueueOptions,
  QueueListing: queues.QueueListing,
  QueueRow: queues.QueueRow,
  QueueDetail: queues.QueueDetail,
  QueueDepth: queues.QueueDepth,
  QueueSizes: queues.QueueSizes,
  DeleteQueueAnswer: queues.DeleteQueueAnswer,
  NamespaceList: queues.NamespaceList,
  TaskList: queues.TaskList,
  Overview: queues.Overview,
  BusiestPartitions: queues.BusiestPartitions,
  RefreshAnswer: queues.RefreshAnswer,
  DeadLetterList: deadLetters.DeadLetterList,
  DeadLetter: deadLetters.DeadLetter,
  ReplayAnswer: deadLetters.ReplayAnswer,
  ReplayGone: deadLetters.ReplayGone,
  ReplayRefused: deadLetters.ReplayRefused,
  DeletedMessage: deadLetters.DeletedMessage,
  MessageNotDeleted: deadLetters.MessageNotDeleted,
  PurgeAnswer: deadLetters.PurgeAnswer,
  PurgeRefused: deadLetters.PurgeRefused,
  GroupList: groups.GroupList,
  GroupRow: groups.GroupRow,
  GroupDetail: groups.GroupDetail,
  LaggingList: groups.LaggingList,
  PositionsAnswer: groups.PositionsAnswer,
  DeletedGroup: groups.DeletedGroup,
  SubscriptionAnswer: groups.SubscriptionAnswer,
  SeekAnswer: groups.SeekAnswer,
  SeekNotFound: groups.SeekNotFound,
  ModeAnswer: popMode.ModeAnswer,
  ModeRefusal: popMode.ModeRefusal,
  InFlightAnswer: popMode.InFlightAnswer,
  RenewAnswer: popMode.RenewAnswer,
  ReclaimAnswer: popMode.ReclaimAnswer,
  ReceiptKeyAnswer: popMode.ReceiptKeyAnswer,
  MessageList: messages.MessageList,
  MessageRow: messages.MessageRow,
  MessageDetail: messages.MessageDetail,
  FetchAnswer: offsetReads.FetchAnswer,
  OffsetsAnswer: offsetReads.OffsetsAnswer,
  ChangedAnswer: offsetReads.ChangedAnswer,
  EphemeralPushAnswer: ephemeral.EphemeralPushAnswer,
  EphemeralPopAnswer: ephemeral.EphemeralPopAnswer,
  EphemeralAckAnswer: ephemeral.EphemeralAckAnswer,
  EphemeralConfigureAnswer: ephemeral.EphemeralConfigureAnswer,
  EphemeralOptions: ephemeral.EphemeralOptions,
  EphemeralResetAnswer: ephemeral.EphemeralResetAnswer,
  EphemeralDeleteAnswer: ephemeral.EphemeralDeleteAnswer,
  EphemeralQueueList: ephemeral.EphemeralQueueList,
  EphemeralDepth: ephemeral.EphemeralDepth,
  EphemeralSwitch: ephemeral.EphemeralSwitch,
  MaintenanceAnswer: maintenance.MaintenanceAnswer,
  PopMaintenanceAnswer: maintenance.PopMaintenanceAnswer,
  Health: health.Health,
  Liveness: health.Liveness,
  RaftView: health.RaftView,
  MetricsSummary: health.MetricsSummary,
  OpenApi: health.OpenApi,
};

const NAMES: ReadonlyMap<z.ZodType, string> = new Map(
  [...Object.entries(BODIES), ...Object.entries(ANSWERS)].map(([name, schema]) => [schema, name]),
);

/** `components.schemas` of the document. */
export function componentSchemas(): Readonly<Record<string, JsonSchema>> {
  return { ...convert(BODIES, 'input'), ...convert(ANSWERS, 'output') };
}

/** A reference to a named schema. Throws when it has no name: a mistake in the tables above. */
export function referTo(schema: z.ZodType): JsonSchema {
  const name = NAMES.get(schema);
  if (name === undefined) throw new Error('a schema of an operation has no name');
  return { $ref: uriOf(name) };
}

function convert(
  schemas: Readonly<Record<string, z.ZodType>>,
  io: 'input' | 'output',
): Record<string, JsonSchema> {
  const registry = z.registry<{ id: string }>();
  for (const [id, schema] of Object.entries(schemas)) registry.add(schema, { id });
  const { schemas: converted } = z.toJSONSchema(registry, { io, uri: uriOf });
  return Object.fromEntries(
    Object.entries(converted).map(([id, { $schema: _dialect, $id: _uri, ...schema }]) => [
      id,
      opened(schema) as JsonSchema,
    ]),
  );
}

/** Answers may grow members: clients ignore what they do not know. */
function opened(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(opened);
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.entries(value).filter(
    ([name, member]) => name !== 'additionalProperties' || member !== false,
  );
  return Object.fromEntries(members.map(([name, member]) => [name, opened(member)]));
}

function uriOf(name: string): string {
  return `#/components/schemas/${name}`;
}
