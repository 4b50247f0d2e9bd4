// A leader and a replica in one process, driven by plain objects, which keeps tests short. Every
// call is a cycle of its own unless it runs inside `cycle`. After every entry the replica applies
// what the leader planned, and both must have the same digest and the same rows.

import { assert, decodeUtf8, formatUuid, readIdWords } from '@queen-ts/base';
import {
  ACK_ERROR,
  BLOCK_FRAME,
  BlockReader,
  CLUSTER_VERSION_MAX,
  EntryWriter,
  isMarked,
  MINTED_TXN,
  PUSH_STATUS,
  headersOf,
  splitContent,
  stepAt,
} from '@queen-ts/protocol';
import type {
  AdminCommand,
  BlockSpan,
  Command,
  ConfigureOutcome,
  Effect,
  EmptyReason,
  Id128,
  Outcome,
  OutcomeOf,
  PayloadReader,
  QueueOptionsPatch,
  RequestId,
} from '@queen-ts/protocol';
import { Engine } from '../engine.ts';
import type { NextCronMs } from '../features/schedules/state.ts';
import type { QueueFilter, QueueList } from '../inspect/listings/queue-view.ts';
import type { EntryParts } from '../state/entry-payloads.ts';
import { Routes } from '../state/routing/routes.ts';
import { keyedPayloads } from './keyed-payloads.ts';
import { withManualPasses } from './manual-passes.ts';
import type { ManualEngine } from './manual-passes.ts';
import { ENGINE_LIMITS_DEFAULT } from '../state/limits.ts';
import type { EngineLimits } from '../state/limits.ts';
import { ackCommand, popCommand, pushCommand } from './commands.ts';
import type { AckItem, PopFields, PushItem } from './commands.ts';
import { dump } from './dump.ts';

/** When tests start, in microseconds. */
export const TEST_START_US = 1_800_000_000_000_000;

/** The result of one pushed item. */
export interface PushedItem {
  readonly status: 'queued' | 'duplicate' | 'error';
  readonly offset: number;
  readonly messageId: string;
  readonly error: string | undefined;
}

/** One message as it is stored. */
export interface StoredMessage {
  readonly offset: number;
  /** Transaction id: the client's or the message id. */
  readonly id: string;
  readonly messageId: string;
  readonly data: unknown;
  readonly headers?: object | undefined;
  readonly createdUs: number;
}

/** One delivered message. */
export interface PoppedMessage extends StoredMessage {
  readonly queue: string;
  readonly partition: string;
  readonly partitionNumber: number;
  readonly attempt: number;
  readonly lease: Id128;
  readonly isJob?: true;
  readonly step?: number;
  /** In pop mode, the receipt as `RECEIPT.WIDTH` numbers. */
  readonly receipt: readonly number[] | undefined;
  readonly failures: number;
  /** End of the window, in microseconds; 0 for an ordered group. */
  readonly visibleUs: number;
}

/** The result of a pop. */
export interface Popped {
  readonly lease: Id128;
  readonly messages: readonly PoppedMessage[];
  readonly partitions: readonly string[];
  readonly reason: EmptyReason | undefined;
  readonly isCut: boolean;
  readonly conflation: boolean;
  readonly conflict: boolean;
}

/** The result of one acked item. */
export interface AckedItem {
  readonly ok: boolean;
  readonly error:
    | 'unknown partition'
    | 'invalid lease'
    | 'unresolvable'
    | 'unknown status'
    | 'too much'
    | 'receipt required'
    | 'no receipt'
    | undefined;
  readonly released: boolean;
  readonly dlq: boolean;
  readonly noop: boolean;
}

/** One dead letter. */
export interface DeadLetterRow {
  readonly partition: string;
  readonly group: string;
  readonly offset: number;
  readonly id: string;
  readonly messageId: string;
  readonly data: unknown;
  readonly error: string;
  readonly retryCount: number;
  readonly deadLetterId: Id128;
}

/** What became claimable. */
export interface Signal {
  readonly queue: string | undefined;
  readonly group: string | undefined;
  readonly partition: string | undefined;
}

/** Bytes of all entries, in memory. */
export class MemoryPayloads implements PayloadReader {
  readonly #entries = new Map<number, Uint8Array>();

  /** Adds the payload of an entry. */
  add(index: number, payload: Uint8Array): void {
    this.#entries.set(index, payload);
  }

  /** Forgets all entries. */
  clear(): void {
    this.#entries.clear();
  }

  payload(range: { index: number; from: number; toExclusive: number }): Uint8Array {
    const payload = this.#entries.get(range.index);
    assert(payload !== undefined, () => `no entry ${range.index}`);
    assert(range.toExclusive <= payload.length, () => `entry ${range.index} is too short`);
    return payload.subarray(range.from, range.toExclusive);
  }
}

const ERROR_NAMES = {
  [ACK_ERROR.NONE]: undefined,
  [ACK_ERROR.UNKNOWN_PARTITION]: 'unknown partition',
  [ACK_ERROR.INVALID_LEASE]: 'invalid lease',
  [ACK_ERROR.UNRESOLVABLE]: 'unresolvable',
  [ACK_ERROR.UNKNOWN_STATUS]: 'unknown status',
  [ACK_ERROR.TOO_MUCH]: 'too much',
  [ACK_ERROR.RECEIPT_REQUIRED]: 'receipt required',
  [ACK_ERROR.NO_RECEIPT]: 'no receipt',
} as const;

const STATUS_NAMES = {
  [PUSH_STATUS.QUEUED]: 'queued',
  [PUSH_STATUS.DUPLICATE]: 'duplicate',
  [PUSH_STATUS.ERROR]: 'error',
} as const;

/** Set by the tests' setup, which calls `compareRows` when the test has ended. */
interface ComparisonHook {
  readonly compareLater?: (driver: EngineDriver) => void;
}

/** Drives one engine as the leader, with a replica beside it. */
export class EngineDriver {
  readonly payloads = new MemoryPayloads();
  readonly limits: EngineLimits;
  readonly engine: ManualEngine;
  readonly replica: Engine;
  readonly hashKey = Uint32Array.of(11, 22, 33, 44);
  /** Every entry so far. */
  readonly entries: ({ readonly index: number } & EntryParts)[] = [];
  /** Whether all rows are compared in the end. Digests are compared after every entry. */
  checksRows = true;
  /** Passed to every later cycle. */
  isDiskFull = false;
  nowUs = TEST_START_US;
  /** How far the clock that ids are minted with is ahead. */
  mintSkewUs = 0;
  #index = 0;
  #isOpen = false;
  #isCompared = true;
  #minted = 0;

  constructor(
    limits: Partial<EngineLimits> = {},
    clusterVersion = CLUSTER_VERSION_MAX,
    nextCronMs?: NextCronMs,
  ) {
    this.limits = { ...ENGINE_LIMITS_DEFAULT, passes: undefined, ...limits };
    // An old cluster also has high log indexes.
    this.#index = (limits.numberMin ?? 1) - 1;
    const { entries } = this;
    const payloads = keyedPayloads(
      this.payloads,
      (index) => entries[index - (entries[0]?.index ?? 0)]?.head,
    );
    this.engine = withManualPasses(new Engine({ payloads, limits: this.limits, nextCronMs }));
    // The replica has another hash seed, no block cache, and spills nearly every id. This checks
    // that nothing depends on table order, caches or spilling.
    const replica = {
      tableSeed: 0x5eed,
      blockCache: { recentBytes: 0, lookedUpBytes: 0 },
      dedupMemory: { memoryBytesMax: 0, sweepInserts: 1 },
    };
    this.replica = new Engine({ payloads, limits: this.limits, ...replica });
    const clusterId = this.mintId();
    this.cycle(() => {
      this.engine.planGenesis({ clusterId, hashKey: this.hashKey });
      if (clusterVersion > this.engine.clusterVersion)
        this.engine.planClusterVersion(clusterVersion);
    });
  }

  /** Gives the leader the keys of a node. */
  useCiphers(cipherOf: Routes['cipherOf']): void {
    this.engine.state.feature(Routes).cipherOf = cipherOf;
  }

  /** Lets time pass. */
  wait(seconds: number): void {
    this.nowUs += Math.round(seconds * 1_000_000);
  }

  /** A fresh id with the time of the minting clock; its low word has room for `reserve` more. */
  mintId(reserve = 1): Id128 {
    const low = this.#minted;
    this.#minted += reserve;
    const ms = Math.floor((this.nowUs + this.mintSkewUs) / 1000);
    return [Math.floor(ms / 2 ** 16), (ms % 2 ** 16) * 2 ** 16 + 0x7000, 0x8000_0000, low + 1];
  }

  /** Runs several calls in one cycle, so that they share an entry. */
  cycle<T>(run: () => T): T {
    if (this.#isOpen) return run();
    this.#isOpen = true;
    this.nowUs += 1000;
    const index = this.#index + 1;
    const { isDiskFull, nowUs } = this;
    // Like shared memory, it has old content and does not begin its buffer.
    const payloadBuffer = new Uint8Array(520).fill(0xa5).subarray(8);
    const dateUs = this.engine.calendar.dateUs(nowUs);
    this.engine.openCycle({ index, nowUs, dateUs, payloadSizeHint: 64, payloadBuffer, isDiskFull });
    const result = run();
    const parts = this.engine.closeCycle();
    this.#isOpen = false;
    if (parts !== undefined) this.#commit({ index, ...parts });
    return result;
  }

  /** Applies an entry with these effects to both engines, as if a leader of another release had planned them. */
  applyEffects(effects: readonly Effect[]): void {
    const writer = new EntryWriter();
    writer.open({ nowUs: (this.nowUs += 1000), firstPartition: this.engine.state.nextPartition });
    for (const effect of effects) writer.effect(effect);
    const entry = { index: this.#index + 1, head: writer.finish(), payload: new Uint8Array(0) };
    this.engine.apply(entry);
    this.#commit(entry);
  }

  /** Plans a prepared command. */
  plan<K extends Outcome['kind']>(command: Command & { readonly kind: K }): OutcomeOf<K>;
  plan(command: Command): Outcome {
    return this.cycle(() => this.engine.plan(command));
  }

  /** Pushes items. */
  push(items: readonly PushItem[] | PushItem): PushedItem[] {
    const list = Array.isArray(items) ? (items as readonly PushItem[]) : [items as PushItem];
    const idBase = this.mintId(list.length);
    const outcome = this.plan(pushCommand(list, { idBase, hashKey: this.hashKey }));
    return list.map((_, i) => ({
      status: STATUS_NAMES[outcome.statuses[i] as 0 | 1 | 2],
      offset: outcome.offsets[i]!,
      messageId: formatUuid(readIdWords(outcome.messageIds, i * 4)),
      error: outcome.errors?.get(i)?.code,
    }));
  }

  /** Pushes one item; the code of the refusal, or undefined when it was not refused. */
  pushRefusal(item: PushItem): string | undefined {
    const ids = { idBase: this.mintId(), hashKey: this.hashKey };
    const outcome = this.cycle(() => this.engine.plan(pushCommand([item], ids)));
    return outcome.kind === 'refused' ? outcome.code : undefined;
  }

  /** Pops; throws when the pop is refused. */
  pop(fields: PopFields, request?: RequestId): Popped {
    const command = popCommand(fields, request?.words ?? this.mintId());
    const outcome = this.cycle(() => this.engine.plan(command, request));
    assert(outcome.kind === 'pop', () => `refused: ${JSON.stringify(outcome)}`);
    return {
      lease: outcome.leaseId,
      messages: outcome.claims.flatMap((claim) => this.#messagesOf(claim, outcome.leaseId)),
      partitions: outcome.claims.map((claim) => claim.partition),
      reason: outcome.emptyReason,
      isCut: outcome.isCut,
      conflation: outcome.conflation,
      conflict: outcome.conflationConflict,
    };
  }

  /** Runs acks, by group, and pushes as one transaction. */
  transact(parts: {
    readonly acks?: Readonly<Record<string, readonly AckItem[]>>;
    readonly push?: readonly PushItem[];
  }): OutcomeOf<'transaction' | 'rolledBack' | 'refused'> {
    const { hashKey } = this;
    const push = parts.push ?? [];
    const idBase = this.mintId(push.length + 1);
    const outcome = this.cycle(() =>
      this.engine.plan({
        kind: 'transaction',
        transactionId: this.mintId(),
        acks: Object.entries(parts.acks ?? {}).map(([group, items]) =>
          ackCommand(items, { group, hashKey }),
        ),
        push: push.length === 0 ? undefined : pushCommand(push, { idBase, hashKey }),
      }),
    );
    const isExpected = ['transaction', 'rolledBack', 'refused'].includes(outcome.kind);
    assert(isExpected, () => `a transaction gave ${outcome.kind}`);
    return outcome as OutcomeOf<'transaction' | 'rolledBack' | 'refused'>;
  }

  /** Acks items of a group. */
  ack(items: readonly AckItem[], group?: string): AckedItem[] {
    const options = { hashKey: this.hashKey, ...(group === undefined ? {} : { group }) };
    const command = ackCommand(items, options);
    let outcome = this.plan(command);
    while (outcome.next !== undefined) outcome = this.plan({ ...command, from: outcome.next });
    return items.map((_, i) => ({
      ok: outcome.errors[i] === ACK_ERROR.NONE,
      error: ERROR_NAMES[outcome.errors[i] as keyof typeof ERROR_NAMES],
      released: outcome.leaseReleased[i] === 1,
      dlq: outcome.deadLettered[i] === 1,
      noop: outcome.noops[i] === 1,
    }));
  }

  /** Configures a queue. */
  configure(
    queue: string,
    options: QueueOptionsPatch = {},
    mode: 'merge' | 'replace' = 'merge',
  ): ConfigureOutcome {
    return this.plan({ kind: 'configure', queue, mode, options, queueId: this.mintId() });
  }

  /** Deletes a queue; true if it existed. */
  deleteQueue(queue: string): boolean {
    return this.plan({ kind: 'deleteQueue', queue }).existed;
  }

  /** Extends a lease. */
  extend(leaseId: Id128 | undefined, seconds: number): OutcomeOf<'extend'> {
    return this.plan({ kind: 'extend', leaseId, seconds });
  }

  /** Gives a claim back; returns how many leases ended. */
  release(leaseId: Id128): number {
    return this.plan({ kind: 'release', leaseId }).released;
  }

  /** Lists queues. */
  list(filter: QueueFilter = {}): QueueList {
    return this.engine.listQueues({ ...filter, nowUs: this.nowUs });
  }

  /** Plans an administrative command. */
  admin<K extends Outcome['kind']>(command: AdminCommand, kind: K): OutcomeOf<K> {
    const outcome = this.cycle(() => this.engine.plan(command));
    assert(outcome.kind === kind, () => `${command.kind} gave ${outcome.kind}`);
    return outcome as OutcomeOf<K>;
  }

  /** What became claimable since the last call, by names. */
  signals(): Signal[] {
    const signals: Signal[] = [];
    this.engine.drainSignals({
      appended: (queue, partition) =>
        signals.push({
          queue: this.engine.queueName(queue),
          group: undefined,
          partition: this.engine.partitionName(partition),
        }),
      armed: (queue, group, partition) =>
        signals.push({
          queue: this.engine.queueName(queue),
          group,
          partition: this.engine.partitionName(partition),
        }),
    });
    return signals;
  }

  /** All dead letters, oldest first. */
  deadLetters(): DeadLetterRow[] {
    const { deadLetters } = this.engine.listDeadLetters({ limit: Infinity });
    return [...deadLetters].reverse().map((letter) => ({
      partition: letter.partition,
      group: letter.group,
      offset: letter.offset,
      id: letter.transactionId,
      messageId: formatUuid(letter.messageId),
      data: JSON.parse(decodeUtf8(letter.payload, 0, letter.payload.length) ?? '') as unknown,
      error: letter.error,
      retryCount: letter.retryCount,
      deadLetterId: letter.id,
    }));
  }

  #commit(entry: { readonly index: number } & EntryParts): void {
    this.#index = entry.index;
    this.payloads.add(entry.index, entry.payload);
    this.entries.push(entry);
    this.replica.apply(entry);
    assert(
      this.engine.digest() === this.replica.digest(),
      () => `digests differ at entry ${entry.index}`,
    );
    if (!this.checksRows || !this.#isCompared) return;
    this.#isCompared = false;
    (globalThis as ComparisonHook).compareLater?.(this);
  }

  /** Asserts that the two engines have the same rows. */
  compareRows(): void {
    if (this.#isCompared || this.#isOpen || !this.checksRows) return;
    this.#isCompared = true;
    const leader = dump(this.engine).join('\n');
    const replica = dump(this.replica).join('\n');
    assert(
      leader === replica,
      () => `entry ${this.#index}: leader\n${leader}\nreplica\n${replica}`,
    );
  }

  #messagesOf(claim: OutcomeOf<'pop'>['claims'][number], lease: Id128): PoppedMessage[] {
    const { handouts, partitionNumber } = claim;
    const messages = claim.spans.flatMap((span) => this.#readSpan(span, partitionNumber));
    return messages.map((message, i) => {
      const attempt = handouts?.attempts[i] ?? claim.deliveryAttempt;
      return {
        ...message,
        queue: claim.queue,
        partition: claim.partition,
        partitionNumber,
        attempt,
        ...(isMarked(claim.jobs ?? [], message.offset) && { isJob: true as const }),
        ...(claim.steps && { step: stepAt(claim.steps, message.offset) }),
        lease,
        receipt: handouts && [
          partitionNumber,
          handouts.group,
          handouts.epoch,
          handouts.turn,
          message.offset,
          attempt,
          handouts.generations[i]!,
        ],
        failures: handouts?.failures[i] ?? 0,
        visibleUs: handouts?.visibleUs[i] ?? 0,
      };
    });
  }

  #readSpan(span: Omit<BlockSpan, 'baseOffset'>, stream?: number): StoredMessage[] {
    const block = new BlockReader(this.engine.state.payload, span, stream);
    const { bytes, spans } = block.frames(span.first, span.count);
    return Array.from({ length: span.count }, (_, i) => {
      const at = i * BLOCK_FRAME.WIDTH;
      const text = (column: number, length: number): string =>
        decodeUtf8(bytes, spans[at + column]!, spans[at + column]! + length) ?? '';
      const messageId = formatUuid(block.messageId(span.first + i));
      const idLength = spans[at + BLOCK_FRAME.TXN_LENGTH]!;
      const start = spans[at + BLOCK_FRAME.PAYLOAD_START]!;
      const { headers, payload } = splitContent(
        bytes.subarray(start, start + spans[at + BLOCK_FRAME.PAYLOAD_LENGTH]!),
      );
      return {
        offset: block.baseOffset + span.first + i,
        id: idLength === MINTED_TXN ? messageId : text(BLOCK_FRAME.TXN_START, idLength),
        messageId,
        data: JSON.parse(decodeUtf8(payload, 0, payload.length) ?? '') as unknown,
        ...(headers.length > 0 && { headers: headersOf(headers) }),
        createdUs: block.createdUs,
      };
    });
  }
}
