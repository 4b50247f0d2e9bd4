// Encodes outcomes as a tag byte and their fields. Every node remembers them, so that a repeated request gets the
// response of the first attempt. Fields of the command are omitted, because an outcome is read together with the
// repeated command.

import { CodecError } from '@queen-ts/base';
import { ByteReader } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import { outcomeKindOf } from '../../commands/command-traits.ts';
import type { PushCommand, TransactionCommand } from '../../commands/commands.ts';
import type { AckOutcome } from '../../commands/outcomes.ts';
import type { Command, Outcome, OutcomeOf } from '../../commands/unions.ts';
import type { FeatureCommand, FeatureOutcome } from '../../features/feature-records.ts';
import { FEATURE_OUTCOMES, FEATURE_TAG } from '../../features/feature-records.ts';
import { readId, writeId } from '../fields.ts';
import { readQueueOptions, writeQueueOptions } from '../options-codec.ts';
import { readAckOutcome, writeAckOutcome } from './ack-outcome.ts';
import { readPopOutcome, writePopOutcome } from './pop-outcome.ts';
import { readPushOutcome, writePushOutcome } from './push-outcome.ts';
import {
  readReceiptOutcome,
  readSettle,
  writeReceiptOutcome,
  writeSettle,
} from './receipt-outcome.ts';

/** Tag byte of each outcome that can be remembered; on disk: add, never reuse. */
const TAG = {
  push: 1,
  ack: 2,
  pop: 3,
  transaction: 4,
  configure: 5,
  deleteQueue: 6,
  seek: 7,
  deleteGroup: 8,
  subscribe: 9,
  replayDeadLetter: 10,
  deletedDeadLetters: 11,
  maintenance: 12,
  declareEphemeral: 13,
} as const;

/** What a transaction has besides its acks. */
const PART = { PUSH: 1, SETTLES: 2, RIDERS: 4 } as const;

/**
 * Writes the outcome of a command. Returns false and writes nothing if a repeat is harmless (an extension), is
 * recognised by its lease (a leased pop), or the command is incomplete.
 * @param isSameCommand whether a repeat has the same minted ids. A node's retry does, and a client's does not.
 */
export function writeOutcome(
  writer: ByteWriter,
  outcome: Outcome,
  {
    command,
    isSameCommand,
  }: {
    readonly command: Command;
    readonly isSameCommand: boolean;
  },
): boolean {
  // If an intermediate outcome were remembered, the next step would be mistaken for a repeat.
  if ('next' in outcome && outcome.next !== undefined) return false;
  switch (outcome.kind) {
    case 'push':
      if (command.kind !== 'push') return false;
      writer.u8(TAG.push);
      writePushOutcome(writer, outcome, { command, isSameCommand });
      return true;
    case 'ack':
      writer.u8(TAG.ack);
      writeAckOutcome(writer, outcome);
      return true;
    case 'pop':
      if (!outcome.autoAck || outcome.claims.length === 0) return false;
      writer.u8(TAG.pop);
      writePopOutcome(writer, outcome);
      return true;
    case 'transaction':
      if (command.kind !== 'transaction') return false;
      writer.u8(TAG.transaction);
      writeTransaction(writer, outcome, { command, isSameCommand });
      return true;
    case 'configure':
      writer.u8(TAG.configure);
      writeId(writer, outcome.queueId);
      writeQueueOptions(writer, outcome.options);
      return true;
    case 'deleteQueue':
      writer.u8(TAG.deleteQueue);
      writer.u8(outcome.existed ? 1 : 0);
      return true;
    case 'refused':
    case 'rolledBack':
    case 'extend':
    case 'release':
      return false;
    case 'settle':
    case 'renew':
    case 'setMode':
    case 'rotateReceiptKey':
    case 'reclaim':
      return writeReceiptOutcome(writer, outcome);
    case 'seek':
    case 'deleteGroup':
    case 'subscribe':
    case 'replayDeadLetter':
    case 'deletedDeadLetters':
    case 'maintenance':
    case 'declareEphemeral':
      return writeControl(writer, outcome);
    default:
      writer.u8(FEATURE_TAG);
      FEATURE_OUTCOMES.write(writer, outcome);
      return true;
  }
}

/**
 * Reads the outcome of `command`. Returns undefined if it belongs to a command of another kind or with other items.
 * Throws CodecError if the bytes are not an outcome.
 */
export function readOutcome(bytes: Uint8Array, command: Command): Outcome | undefined {
  const reader = new ByteReader(bytes);
  const tag = reader.u8();
  try {
    const outcome =
      tag === FEATURE_TAG ? readFeatureOutcome(reader, command) : readFields(reader, tag, command);
    return outcome === undefined || reader.remaining > 0 ? undefined : outcome;
  } catch (error) {
    // Decoding fails when the outcome belongs to a command with different items.
    if (error instanceof CodecError) return undefined;
    throw error;
  }
}

function readFeatureOutcome(reader: ByteReader, command: Command): Outcome | undefined {
  const outcome = FEATURE_OUTCOMES.read(reader) as Outcome;
  return outcome.kind === outcomeKindOf(command.kind) ? outcome : undefined;
}

function readFields(reader: ByteReader, tag: number, command: Command): Outcome | undefined {
  switch (command.kind) {
    case 'push':
      return tag === TAG.push ? readPushOutcome(reader, command) : undefined;
    case 'ack':
      return tag === TAG.ack ? readAckOutcome(reader, command) : undefined;
    case 'pop':
      return tag === TAG.pop ? readPopOutcome(reader, command) : undefined;
    case 'transaction':
      return tag === TAG.transaction ? readTransaction(reader, command) : undefined;
    case 'configure': {
      if (tag !== TAG.configure) return undefined;
      const queueId = readId(reader);
      return {
        kind: 'configure',
        queue: command.queue,
        queueId,
        options: readQueueOptions(reader),
      };
    }
    case 'deleteQueue': {
      if (tag !== TAG.deleteQueue) return undefined;
      return { kind: 'deleteQueue', queue: command.queue, existed: reader.u8() === 1 };
    }
    case 'settle':
    case 'setMode':
    case 'rotateReceiptKey':
    case 'reclaim':
      return readReceiptOutcome(reader, tag, command);
    default:
      return readControl(reader, tag, command);
  }
}

type ControlOutcome = OutcomeOf<
  | 'seek'
  | 'deleteGroup'
  | 'subscribe'
  | 'replayDeadLetter'
  | 'deletedDeadLetters'
  | 'maintenance'
  | 'declareEphemeral'
>;

function writeControl(writer: ByteWriter, outcome: ControlOutcome): boolean {
  writer.u8(TAG[outcome.kind]);
  switch (outcome.kind) {
    case 'seek':
      writeSeek(writer, outcome);
      return true;
    case 'deleteGroup':
      writer.varint(outcome.cursorsDeleted);
      writer.u8(outcome.registrationDeleted ? 1 : 0);
      return true;
    case 'subscribe':
      writer.varint(outcome.queuesUpdated);
      return true;
    case 'deletedDeadLetters':
      writer.varint(outcome.deleted);
      return true;
    case 'maintenance':
      writer.u8(
        (outcome.pushPaused ? 1 : 0) |
          (outcome.popPaused ? 2 : 0) |
          (outcome.ephemeralPaused ? 4 : 0),
      );
      return true;
    case 'declareEphemeral':
      writer.u8(outcome.wasDeclared ? 1 : 0);
      return true;
    case 'replayDeadLetter':
      writeReplay(writer, outcome);
      return true;
    default:
      throw new CodecError('outcome of an unknown kind');
  }
}

/** What a seek found; the numbers are on disk. */
const SOUGHT = { NOTHING: 0, ORDERED: 1, SHARED: 2 } as const;

function writeSeek(writer: ByteWriter, outcome: OutcomeOf<'seek'>): void {
  const { found, partitionsUpdated, ended } = outcome;
  if (!found) writer.u8(SOUGHT.NOTHING);
  else writer.u8(ended === undefined ? SOUGHT.ORDERED : SOUGHT.SHARED);
  writer.varint(partitionsUpdated);
  if (!found || ended === undefined) return;
  writer.varint(ended.revoked);
  writer.varint(ended.clearedSettled);
}

function readSeek(reader: ByteReader): OutcomeOf<'seek'> {
  const sought = reader.u8();
  const found = sought !== SOUGHT.NOTHING;
  const seek = {
    kind: 'seek',
    found,
    partitionsUpdated: reader.varint(),
    next: undefined,
  } as const;
  if (sought !== SOUGHT.SHARED) return seek;
  const revoked = reader.varint();
  return { ...seek, ended: { revoked, clearedSettled: reader.varint() } };
}

function readControl(reader: ByteReader, tag: number, command: Command): Outcome | undefined {
  switch (command.kind) {
    case 'seek':
      return tag === TAG.seek ? readSeek(reader) : undefined;
    case 'deleteGroup': {
      if (tag !== TAG.deleteGroup) return undefined;
      const cursorsDeleted = reader.varint();
      const registrationDeleted = reader.u8() === 1;
      return { kind: 'deleteGroup', cursorsDeleted, registrationDeleted, next: undefined };
    }
    case 'subscribe':
      if (tag !== TAG.subscribe) return undefined;
      return { kind: 'subscribe', queuesUpdated: reader.varint() };
    case 'purgeDeadLetters':
    case 'deleteDeadLetters':
      if (tag !== TAG.deletedDeadLetters) return undefined;
      return { kind: 'deletedDeadLetters', deleted: reader.varint(), next: undefined };
    case 'maintenance': {
      if (tag !== TAG.maintenance) return undefined;
      const flags = reader.u8();
      const pushPaused = (flags & 1) !== 0;
      const popPaused = (flags & 2) !== 0;
      return { kind: 'maintenance', pushPaused, popPaused, ephemeralPaused: (flags & 4) !== 0 };
    }
    case 'declareEphemeral':
      if (tag !== TAG.declareEphemeral) return undefined;
      return { kind: 'declareEphemeral', wasDeclared: reader.u8() === 1 };
    case 'replayDeadLetter':
      return tag === TAG.replayDeadLetter ? readReplay(reader) : undefined;
    default:
      return undefined;
  }
}

function writeTransaction(
  writer: ByteWriter,
  outcome: OutcomeOf<'transaction'>,
  {
    command,
    isSameCommand,
  }: {
    readonly command: TransactionCommand;
    readonly isSameCommand: boolean;
  },
): void {
  writeId(writer, outcome.transactionId);
  writer.varint(outcome.acks.length);
  for (const ack of outcome.acks) writeAckOutcome(writer, ack);
  const { push, settles = [], riders = [] } = outcome;
  writer.u8(partsOf(outcome));
  for (const settle of settles) writeSettle(writer, settle);
  for (const rider of riders) FEATURE_OUTCOMES.write(writer, rider as FeatureOutcome);
  if (push === undefined) return;
  writePushOutcome(writer, push, { command: pushOf(command), isSameCommand });
}

function readTransaction(reader: ByteReader, command: TransactionCommand): Outcome | undefined {
  const transactionId = readId(reader);
  if (reader.varint() !== command.acks.length) return undefined;
  const acks: AckOutcome[] = command.acks.map((ack) => readAckOutcome(reader, ack));
  if (reader.u8() !== partsOf(command)) return undefined;
  const settles = (command.settles ?? []).map((settle) => readSettle(reader, settle));
  const riders: Outcome[] = [];
  for (const rider of command.riders ?? []) {
    const outcome = readFeatureOutcome(reader, rider as FeatureCommand);
    if (outcome === undefined) return undefined;
    riders.push(outcome);
  }
  const push = command.push && readPushOutcome(reader, command.push);
  if (push === undefined && command.push !== undefined) return undefined;
  return {
    kind: 'transaction',
    transactionId,
    acks,
    push,
    ...(settles.length > 0 && { settles }),
    ...(riders.length > 0 && { riders }),
  };
}

function partsOf({ push, settles, riders }: TransactionCommand | OutcomeOf<'transaction'>): number {
  return (
    (push === undefined ? 0 : PART.PUSH) |
    (settles?.length ? PART.SETTLES : 0) |
    (riders?.length ? PART.RIDERS : 0)
  );
}

function pushOf({ push }: TransactionCommand): PushCommand {
  if (push === undefined) throw new CodecError('the outcome of a push without a push');
  return push;
}

/** Only a moved letter has effects, so only that is ever written. */
function writeReplay(writer: ByteWriter, outcome: OutcomeOf<'replayDeadLetter'>): void {
  const { push } = outcome;
  if (push === undefined) throw new CodecError('a replay without a push');
  writeId(writer, outcome.id);
  writer.string(outcome.queue);
  writer.string(outcome.partition);
  writer.string(outcome.group);
  writer.string(outcome.originalTransactionId);
  writer.varint(push.offsets[0]!);
  for (let word = 0; word < 4; word += 1) writer.u32(push.messageIds[word]!);
}

function readReplay(reader: ByteReader): Outcome {
  return {
    kind: 'replayDeadLetter',
    id: readId(reader),
    result: 'moved',
    queue: reader.string(),
    partition: reader.string(),
    group: reader.string(),
    originalTransactionId: reader.string(),
    push: {
      kind: 'push',
      statuses: Uint8Array.of(0),
      offsets: Float64Array.of(reader.varint()),
      messageIds: Uint32Array.from(readId(reader)),
      errors: undefined,
    },
  };
}
