// The items of a push that involve delays: those that have one, and those that repeat the transaction id of a
// delayed message that is still pending. A delayed message is a timer with a deduplication key (ADR 0060).

import { decodeUtf8, formatUuid, hash128, parseUuid } from '@queen-ts/base';
import {
  DELAYED_KEY_PREFIX,
  delayedIds,
  delayedTimerKey,
  ID_WORDS,
  MINTED_TXN,
  pendingUntil,
  PUSH_GROUP,
  PUSH_ITEM,
  PUSH_STATUS,
  SEALING,
  splitContent,
} from '@queen-ts/protocol';
import type { Id128, PushCommand, Refused } from '@queen-ts/protocol';
import { ENVELOPE_FIXED_BYTES_MAX } from '../../messaging/envelope/envelope.ts';
import { dedupName } from '../../messaging/push/default-partitions.ts';
import { PushPlan } from '../../messaging/push/push-plan.ts';
import { missingKey, sealingOf } from '../../messaging/push/sealing.ts';
import { ensureQueue, refuseOverQueueLimit } from '../../messaging/queues/create.ts';
import { admitCost } from '../../state/cost.ts';
import type { Demand } from '../../state/feature-types.ts';
import type { DelayedItems, Delays, PlanContext, PlannedItems } from '../../state/plan-context.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import { slabKey } from '../../tables/table-keys.ts';
import { admitKvCall, refuseBeyondHorizon, refuseMoreTimers } from '../quotas/feature-limits.ts';
import { queueHolder } from '../quotas/holders.ts';
import { addressOf, delayedKey } from '../timers/key.ts';
import { refuseSwitchedOff, writeTimer } from '../timers/plan.ts';
import { noteDelayed } from '../timers/remove-delayed.ts';
import { DEDUP_KEY_SIZE, indexRowBytes, TIMER_VALUE_BYTES_MAX, Timers } from '../timers/state.ts';

/** The size of a delayed message's timer key, and of a generated transaction id, at most. */
const NAME_BYTES = 48;

/** A delayed item of the push, which will be stored as a timer. */
interface HeldItem {
  readonly position: number;
  /** The start of its group in `groupColumns`. */
  readonly group: number;
  readonly dedupKey: Uint8Array | undefined;
}

/** The hooks through which the push planner handles delayed items. */
export const DELAYS: Delays = {
  itemsOf(context, plan) {
    const { command } = plan;
    const pending = context.state.feature(Timers).usage.get(context.scope.tenant);
    const isInvolved =
      command.delays !== undefined ||
      (pending !== undefined && command.queues.some((it) => pending.queues.get(it)?.indexed));
    return isInvolved ? new HeldItems(context, plan) : undefined;
  },
  refuse(context, command) {
    const plan = new PushPlan(context, command);
    while (plan.nextGroup());
    return plan.delayed?.refusal();
  },
};

class HeldItems implements DelayedItems {
  readonly #context: PlanContext;
  readonly #plan: PlannedItems;
  readonly #command: PushCommand;
  readonly #timers: Timers;
  readonly #held: HeldItem[] = [];

  constructor(context: PlanContext, plan: PlannedItems) {
    this.#context = context;
    this.#plan = plan;
    this.#command = plan.command;
    this.#timers = context.state.feature(Timers);
  }

  takes(position: number, group: number): boolean {
    const dedupKey = this.#dedupKey(position, group);
    const { state, scope } = this.#context;
    const original = dedupKey && this.#timers.find(scope.tenant, this.#queueOf(group), dedupKey);
    if (original !== undefined) {
      const { timerKey } = addressOf(original.key);
      const messageId = parseUuid(timerKey.slice(DELAYED_KEY_PREFIX.length))!;
      this.#settle(position, PUSH_STATUS.DUPLICATE, messageId);
      this.#plan.offsets[position] = pendingUntil(state.calendar.dateUs(original.dueUs));
      return true;
    }
    if ((this.#command.delays?.[position] ?? 0) === 0) return false;
    this.#held.push({ position, group, dedupKey });
    return true;
  }

  demand(): Demand {
    const queues = new Set(this.#held.map(({ group }) => this.#queueOf(group)));
    return { queues, bytes: this.#recordBytes() + this.#rowBytes() };
  }

  refusal(): Refused | undefined {
    const context = this.#context;
    const count = this.#held.length;
    if (count === 0) return undefined;
    const bytes = this.#recordBytes() + this.#rowBytes();
    const { entryBytesMax } = context.limits;
    if (bytes > entryBytesMax) {
      const message = `the delayed items of one request may total at most ${entryBytesMax} bytes`;
      return { kind: 'refused', code: 'too_large', message };
    }
    const parts = () =>
      this.#held.map((item) => ({
        holder: queueHolder(context.scope, this.#queueOf(item.group)),
        bytes: this.#rowBytesOf(item),
      }));
    const latestUs = Math.max(...this.#held.map(({ position }) => this.#dueUs(position)));
    return (
      refuseSwitchedOff(context) ??
      refuseBeyondHorizon(context, latestUs - context.state.nowUs) ??
      refuseMoreTimers(context, count) ??
      context.quotas.refuseStateGrowth(context, { bytes: this.#rowBytes(), parts }) ??
      admitCost(context, { bytes, work: count * 4 * WORK.ROW }) ??
      admitKvCall(context, 'write')
    );
  }

  store(): number {
    const ids = delayedIds(this.#command);
    return this.#held.filter((item) => this.#store(item, ids.get(item.position)!)).length;
  }

  /** Writes an item's timer, and creates its queue as a push does. Returns false when it fails the item instead. */
  #store({ position, group, dedupKey }: HeldItem, messageId: Id128): boolean {
    const context = this.#context;
    const { state, scope } = context;
    const { body, groupColumns, itemColumns, producerSub, text } = this.#command;
    const queue = this.#queueOf(group);
    const known = scope.queueNamed(queue);
    const sealing = sealingOf(this.#command, groupColumns[group + PUSH_GROUP.QUEUE]!);
    const error = refuseOverQueueLimit(context, queue) ?? missingKey(known, sealing);
    if (error !== undefined) {
      this.#settle(position, PUSH_STATUS.ERROR, messageId);
      (this.#plan.errors ??= new Map()).set(position, error);
      return false;
    }
    if (known === undefined) ensureQueue(context, queue);
    const item = position * PUSH_ITEM.WIDTH;
    const content = spanOf(body, itemColumns, item + PUSH_ITEM.PAYLOAD_START);
    const txn = this.#hasId(position)
      ? textOf(spanOf(text, itemColumns, item + PUSH_ITEM.TXN_START))
      : formatUuid(messageId);
    const deliverUs = this.#dueUs(position);
    const key = delayedKey(scope.tenant, queue, delayedTimerKey(messageId));
    const put = writeTimer(context, key, {
      ...splitContent(content),
      deliverUs,
      scheduledUs: state.nowUs,
      messageId,
      partition: textOf(spanOf(text, groupColumns, group + PUSH_GROUP.NAME_START)),
      txn,
      producerSub,
      isSealed: sealing === SEALING.SEALED,
      priority: this.#command.priorities?.[position],
    });
    context.emit({ ...put, dedupKey });
    if (known !== undefined) noteDelayed(state, known, key);
    this.#settle(position, PUSH_STATUS.SCHEDULED, messageId);
    this.#plan.offsets[position] = pendingUntil(state.calendar.dateUs(deliverUs));
    return true;
  }

  /** A hash of the item's partition and transaction id; undefined when nothing can duplicate it. */
  #dedupKey(position: number, group: number): Uint8Array | undefined {
    const { state, scope, slab } = this.#context;
    if (!this.#hasId(position) || scope.queueNamed(this.#queueOf(group))?.dedupUs === 0) {
      return undefined;
    }
    chargeWork(state, WORK.ROW);
    const { groupColumns, text, txnHashes } = this.#command;
    const name = dedupName(spanOf(text, groupColumns, group + PUSH_GROUP.NAME_START));
    const words = slab.words(ID_WORDS);
    // Hash the partition's name, with the transaction id's keyed hash as the key.
    const txnHash = txnHashes.subarray(position * ID_WORDS, (position + 1) * ID_WORDS);
    hash128(txnHash, name, 0, name.length, words, 0);
    const key = slab.bytes(DEDUP_KEY_SIZE);
    for (let i = 0; i < key.length; i += 1) key[i] = words[i >> 2]! >>> (8 * (i & 3));
    return key;
  }

  /** The log time at which a delayed item is due. A date in the past is due now. */
  #dueUs(position: number): number {
    const { calendar, nowUs } = this.#context.state;
    const delay = this.#command.delays![position]!;
    return delay > 0 ? nowUs + delay : Math.max(nowUs, calendar.logUs(-delay));
  }

  /** An upper bound on the size of the held items in the log. */
  #recordBytes(): number {
    const { groupColumns, itemColumns, producerSub } = this.#command;
    let bytes = this.#held.length * (ENVELOPE_FIXED_BYTES_MAX + 3 * (producerSub?.length ?? 0));
    for (const { position, group } of this.#held) {
      const item = position * PUSH_ITEM.WIDTH;
      bytes += this.#hasId(position) ? itemColumns[item + PUSH_ITEM.TXN_LENGTH]! : NAME_BYTES;
      bytes += itemColumns[item + PUSH_ITEM.PAYLOAD_LENGTH]!;
      bytes += groupColumns[group + PUSH_GROUP.NAME_LENGTH]!;
    }
    return bytes;
  }

  /** An upper bound on the size of the held items in memory. */
  #rowBytes(): number {
    return this.#held.reduce((sum, item) => sum + this.#rowBytesOf(item), 0);
  }

  #rowBytesOf({ group, dedupKey }: HeldItem): number {
    const { scope, slab } = this.#context;
    const keySize = slabKey(slab, scope.tenant, [this.#queueOf(group), '']).length + NAME_BYTES;
    const indexBytes = dedupKey === undefined ? 0 : indexRowBytes(keySize);
    return ROW_OVERHEAD_BYTES + keySize + TIMER_VALUE_BYTES_MAX + indexBytes;
  }

  #settle(position: number, status: number, messageId: Id128): void {
    this.#plan.statuses[position] = status;
    this.#plan.messageIds.set(messageId, position * ID_WORDS);
  }

  #hasId(position: number): boolean {
    return (
      this.#command.itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_LENGTH] !== MINTED_TXN
    );
  }

  #queueOf(group: number): string {
    return this.#command.queues[this.#command.groupColumns[group + PUSH_GROUP.QUEUE]!]!;
  }
}

/** The bytes whose start and length are at `columns[at]`. */
function spanOf(bytes: Uint8Array, columns: Uint32Array, at: number): Uint8Array {
  return bytes.subarray(columns[at], columns[at]! + columns[at + 1]!);
}

function textOf(bytes: Uint8Array): string {
  return decodeUtf8(bytes, 0, bytes.length)!;
}
