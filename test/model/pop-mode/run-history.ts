// Runs one history on the engine and on the naive group, and expects the same of both after every step.
// At the end the group goes on in order, and must get exactly what is not settled.

import { deepStrictEqual } from 'node:assert/strict';
import { formatUuid } from '@queen-ts/base';
import {
  ACK_STATUS,
  BlockReader,
  CONSUMPTION,
  ID_WORDS,
  RECEIPT,
  receiptCodeName,
} from '@queen-ts/protocol';
import type { Command, Id128, Outcome, OutcomeOf, SetModeCommand } from '@queen-ts/protocol';
import { ackCommand, popCommand, pushCommand } from '@queen-ts/engine/testing';
import { HASH_KEY, Replicas, START_US } from '../replicas.ts';
import { NaiveGroup } from './naive-group.ts';
import type { Receipt } from './naive-group.ts';
import { PARTITIONS } from './sequences.ts';
import type { History, Step } from './sequences.ts';

const QUEUE = 'q';
const GROUP = 'g';
const STATUSES = {
  completed: ACK_STATUS.COMPLETED,
  failed: ACK_STATUS.FAILED,
  retry: ACK_STATUS.RETRY,
  dlq: ACK_STATUS.DLQ,
} as const;

/** A receipt as the engine gave it, and what it says. */
interface Held {
  readonly fields: readonly number[];
  readonly receipt: Receipt;
}

/** One history. */
export class HistoryRun {
  readonly #history: History;
  readonly #replicas: Replicas;
  readonly #group: NaiveGroup;
  readonly #receipts: Held[] = [];
  readonly #claims: Id128[] = [];
  /** Offsets by partition and turn that were acked: none may be delivered again. */
  readonly #acked = new Set<string>();
  #nowMs = START_US / 1000;
  #minted = 1;
  /** Plans in the entry that is open; 0 when none is. */
  #planned = 0;

  constructor(history: History) {
    this.#history = history;
    const handoutsMax = history.entriesMax;
    this.#replicas = new Replicas({ timersFiredMax: 3, stepRowsMax: 3, handoutsMax });
    this.#group = new NaiveGroup(history.options, handoutsMax);
    this.#plan({
      kind: 'configure',
      queue: QUEUE,
      mode: 'merge',
      options: {},
      queueId: this.#mint(),
    });
    this.#setMode(CONSUMPTION.POP);
  }

  /** Throws at the first difference. */
  run(): void {
    for (const step of this.#history.steps) {
      this.#take(step);
      this.#compare();
    }
    this.#closeEntry();
    this.#finishInOrder();
    this.#closeEntry();
    this.#replicas.finish();
  }

  #take(step: Step): void {
    switch (step.kind) {
      case 'push':
        return this.#push(step.partition, step.count);
      case 'pop':
        return this.#pop(step);
      case 'settle':
        return this.#settle(step.items);
      case 'renew':
        return this.#renew(step);
      case 'release':
        return this.#release(step.claim);
      case 'wait':
        this.#closeEntry();
        this.#nowMs += step.ms;
        return;
      case 'seek':
        return this.#seek(step);
      case 'order':
        return this.#order(step);
      case 'sweep':
        this.#cycle(() => this.#replicas.leader.planSweep());
        this.#group.sweep();
        return;
      case 'failOver':
        this.#closeEntry();
        return this.#replicas.failOver();
      default:
        this.#closeEntry();
        this.#replicas.checkpoint();
    }
  }

  #push(partition: string, count: number): void {
    const items = Array.from({ length: count }, () => ({ queue: QUEUE, partition }));
    this.#plan(pushCommand(items, { idBase: this.#mint(count), hashKey: HASH_KEY }));
    this.#group.push(partition, count);
  }

  #pop({ partition, batch, windowMs, attempt }: Step & { readonly kind: 'pop' }): void {
    const leaseId = this.#mint();
    // The same name means another pop in another partition.
    const attemptId = [attempt, partition === PARTITIONS[0] ? 1 : 2, 0, 0] as const;
    const shared = { invisibleMs: windowMs, ...(attempt > 0 && { attemptId }) };
    const fields = { queue: QUEUE, partition, group: GROUP, batch, shared };
    const outcome = this.#plan(popCommand(fields, leaseId)) as OutcomeOf<'pop'>;
    this.#claims.push(leaseId);
    const claim = { id: leaseId.join(), attempt };
    const expected = this.#group.pop(partition, batch, claim, windowMs);
    const found = outcome.claims.flatMap(({ partitionNumber, handouts, spans }) => {
      const offsets = spans.flatMap(({ baseOffset, first, count }) =>
        Array.from({ length: count }, (_, i) => baseOffset + first + i),
      );
      return offsets.map((offset, i) => {
        const { group, epoch, turn, attempts, generations, failures } = handouts!;
        const [attempt, generation] = [attempts[i]!, generations[i]!];
        const receipt = { partition, offset, attempt, generation, epoch: `${epoch - 1}:${turn}` };
        const all = [partitionNumber, group, epoch, turn, offset, attempt, generation];
        this.#receipts.push({ fields: all, receipt });
        deepStrictEqual(this.#acked.has(keyOf(receipt)), false, 'an acked message came again');
        return { ...receipt, failures: failures[i]! };
      });
    });
    deepStrictEqual(found, expected, 'deliveries');
  }

  #settle(items: (Step & { readonly kind: 'settle' })['items']): void {
    const named = items.flatMap((item) => {
      const held = this.#receipts.at(-1 - item.receipt);
      return held === undefined ? [] : [{ ...item, held }];
    });
    const itemCount = named.length;
    if (itemCount === 0) return;
    const outcome = this.#plan({
      kind: 'settle',
      group: GROUP,
      itemCount,
      receipts: Float64Array.from(named.flatMap(({ held }) => held.fields)),
      partitions: new Uint32Array(itemCount),
      txnHashes: new Uint32Array(itemCount * ID_WORDS),
      txnUuids: new Uint32Array(itemCount * ID_WORDS),
      statuses: Uint8Array.from(named, ({ status }) => STATUSES[status]),
      delaysMs: Float64Array.from(named, ({ delayMs }) => delayMs ?? -1),
      errors: undefined,
    }) as OutcomeOf<'settle'>;
    for (const [i, { held, status, delayMs }] of named.entries()) {
      const code = this.#group.settle(held.receipt, status, delayMs);
      deepStrictEqual(receiptCodeName(outcome.codes[i]!), code, `${status} of item ${i}`);
      if (code === 'ok' && status === 'completed') this.#acked.add(keyOf(held.receipt));
    }
  }

  #renew({ receipt, windowMs }: Step & { readonly kind: 'renew' }): void {
    const held = this.#receipts.at(-1 - receipt);
    if (held === undefined) return;
    const outcome = this.#plan({
      kind: 'renew',
      itemCount: 1,
      receipts: Float64Array.from(held.fields),
      windowsMs: Float64Array.of(windowMs),
      isExtension: false,
    }) as OutcomeOf<'renew'>;
    const code = receiptCodeName(outcome.codes[0]!);
    deepStrictEqual(code, this.#group.renew(held.receipt, windowMs), 'renewal');
    if (code !== 'ok') return;
    const generation = outcome.generations[0]!;
    const fields = held.fields.with(RECEIPT.GENERATION, generation);
    this.#receipts.push({ fields, receipt: { ...held.receipt, generation } });
  }

  #release(claim: number): void {
    const leaseId = this.#claims.at(-1 - claim);
    if (leaseId === undefined) return;
    this.#plan({ kind: 'release', leaseId });
    this.#group.release(leaseId.join());
  }

  #seek({ partition, isToEnd }: Step & { readonly kind: 'seek' }): void {
    const target = isToEnd ? ({ kind: 'end' } as const) : ({ kind: 'instant', atUs: 0 } as const);
    const place = { queue: QUEUE, partition, group: GROUP };
    const hadCursor = this.#hasCursor(partition);
    const command = { kind: 'seek', ...place, target } as const;
    let outcome = this.#plan(command) as OutcomeOf<'seek'>;
    let steps = 1;
    for (; outcome.next !== undefined; steps += 1) {
      outcome = this.#plan({ ...command, from: outcome.next }) as OutcomeOf<'seek'>;
    }
    if (outcome.found) this.#group.seek(partition, isToEnd, hadCursor ? steps : 0);
  }

  #hasCursor(partition: string): boolean {
    const { state } = this.#replicas.leader;
    let has = false;
    state.partitions.numbers.forEach((_, row) => {
      const isIt = state.partitions.names.nameText(row) === partition;
      has ||= isIt && state.cursors.find(row, 1) !== 0;
    });
    return has;
  }

  /** Cursor and hand-outs of both, dead letters, and the bounds that the options set. */
  #compare(): void {
    const { state } = this.#replicas.leader;
    const { maxInFlight, maxUnsettled = Infinity } = this.#history.options;
    state.partitions.numbers.forEach((_, row) => {
      const partition = state.partitions.names.nameText(row);
      const cursorRow = state.cursors.find(row, 1);
      const open = state.handouts.open(cursorRow);
      const next = cursorRow === 0 ? 0 : state.cursors.next.get(cursorRow);
      deepStrictEqual({ next, open }, this.#group.standing(partition), `cursor in ${partition}`);
      deepStrictEqual(open <= maxUnsettled, true, 'more unsettled than allowed');
      deepStrictEqual(state.handouts.leased(cursorRow) <= maxInFlight, true, 'more leased');
    });
    deepStrictEqual(state.deadLetters.count, this.#group.deadLetters, 'dead letters');
  }

  #order({ partition, batch, isAcked }: Step & { readonly kind: 'order' }): void {
    this.#setMode(CONSUMPTION.ORDERED);
    const unsettled = this.#group.unsettled(partition);
    const found = this.#popInOrder(partition, batch, isAcked);
    deepStrictEqual(found, unsettled.slice(0, found.length), `${partition} in order`);
    deepStrictEqual(found.length > 0, unsettled.length > 0, `something of ${partition}`);
    if (isAcked) this.#group.complete(partition, found);
    this.#setMode(CONSUMPTION.POP);
    this.#group.startAnew();
  }

  #finishInOrder(): void {
    this.#setMode(CONSUMPTION.ORDERED);
    for (const partition of PARTITIONS) {
      const found: number[] = [];
      let more = this.#popInOrder(partition, 3, true);
      for (; more.length > 0; more = this.#popInOrder(partition, 3, true)) found.push(...more);
      deepStrictEqual(found, this.#group.unsettled(partition), `the rest of ${partition} in order`);
    }
  }

  /** Takes a batch of a group that is in order, and may ack it; returns the offsets. */
  #popInOrder(partition: string, batch: number, isAcked: boolean): number[] {
    const leaseId = this.#mint();
    const fields = { queue: QUEUE, partition, group: GROUP, batch };
    const { claims } = this.#plan(popCommand(fields, leaseId)) as OutcomeOf<'pop'>;
    if (claims.length === 0) return [];
    const { spans, partitionNumber } = claims[0]!;
    // The last message of a batch stands for all of it.
    const span = spans.at(-1)!;
    // Its payload may be in the entry that is open.
    this.#closeEntry();
    const block = new BlockReader(this.#replicas.payloads, span);
    const id = formatUuid(block.messageId(span.first + span.count - 1));
    const item = { partition: partitionNumber, id, lease: leaseId };
    if (isAcked) this.#plan(ackCommand([item], { group: GROUP, hashKey: HASH_KEY }));
    return spans.flatMap(({ baseOffset, first, count }) =>
      Array.from({ length: count }, (_, i) => baseOffset + first + i),
    );
  }

  #setMode(mode: 0 | 1): void {
    const { options } = this.#history;
    const command: SetModeCommand = {
      kind: 'setMode',
      queue: QUEUE,
      group: GROUP,
      mode,
      options: mode === CONSUMPTION.POP ? options : {},
      replacesOptions: false,
      inFlight: 'force',
      drainTimeoutMs: 0,
      expectedVersion: undefined,
      isDryRun: false,
      secret: new Uint8Array(32),
    };
    let outcome = this.#plan(command) as OutcomeOf<'setMode'>;
    while (outcome.next !== undefined) {
      outcome = this.#plan({ ...command, from: outcome.next }) as OutcomeOf<'setMode'>;
    }
  }

  #plan(command: Command): Outcome {
    return this.#cycle(() => this.#replicas.leader.plan(command));
  }

  /** Plans something: in an entry of its own, or together with what comes next, as under load. */
  #cycle<T>(run: () => T): T {
    if (this.#planned === 0) this.#openEntry();
    const result = run();
    this.#planned += 1;
    if (this.#planned >= this.#history.plansPerEntry) this.#closeEntry();
    return result;
  }

  #openEntry(): void {
    this.#nowMs += 1;
    this.#group.nowMs = this.#nowMs;
    this.#replicas.open(this.#nowMs * 1000);
    // As a broker does, which comes back until no timer is due.
    while (this.#replicas.leader.advanceTo(this.#nowMs * 1000));
  }

  #closeEntry(): void {
    if (this.#planned === 0) return;
    this.#planned = 0;
    this.#replicas.close();
  }

  #mint(count = 1): Id128 {
    const low = this.#minted;
    this.#minted += count;
    return [0x01a0_0000, 0x0000_7000, 0x8000_0000, low];
  }
}

function keyOf({ partition, offset, epoch }: Receipt): string {
  return `${partition} ${offset} ${epoch}`;
}
