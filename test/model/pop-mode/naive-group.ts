// Pop mode as its documentation tells it: one plain object a message, no regard for speed. What the engine
// does must look the same.

/** Options that the sequences vary. */
export interface GroupOptions {
  readonly maxInFlight: number;
  readonly maxUnsettled?: number;
  readonly maxDeliveries: number;
  readonly retryLimit: number;
  readonly backoffMs: readonly number[];
  readonly expiryBackoffMs: readonly number[];
  readonly lateAck: 'reject' | 'accept';
  readonly deadLetter: 'on' | 'off';
}

/** What a receipt names. */
export interface Receipt {
  readonly partition: string;
  readonly offset: number;
  readonly attempt: number;
  readonly generation: number;
  readonly epoch: string;
}

export type Status = 'completed' | 'failed' | 'retry' | 'dlq';

interface Message {
  readonly offset: number;
  settledAs: 'acked' | 'dead_lettered' | 'dropped' | undefined;
  isHandedOut: boolean;
  /** Name of the claim that has it; undefined while it waits. */
  claim: Claim | undefined;
  attempt: number;
  charged: number;
  generation: number;
  failures: number;
  visibleMs: number;
  deliveredMs: number;
}

/** A pop: its lease, and the client's name for it, 0 without one. */
export interface Claim {
  readonly id: string;
  readonly attempt: number;
}

/** One delivered message. */
export interface Delivery extends Receipt {
  readonly failures: number;
}

/** A group in pop mode over some partitions. Times are in milliseconds. */
export class NaiveGroup {
  nowMs = 0;
  epoch = 0;
  readonly #options: GroupOptions;
  readonly #entriesMax: number;
  readonly #partitions = new Map<string, Message[]>();
  readonly #turns = new Map<string, number>();
  deadLetters = 0;

  constructor(options: GroupOptions, entriesMax: number) {
    this.#entriesMax = entriesMax;
    this.#options = options;
  }

  push(partition: string, count: number): void {
    const messages = this.#messages(partition);
    for (let i = 0; i < count; i += 1) messages.push(newMessage(messages.length));
  }

  pop(partition: string, batch: number, claim: Claim, windowMs: number): Delivery[] {
    const messages = this.#messages(partition);
    const held = messages.filter(
      (it) =>
        it.settledAs === undefined &&
        this.#isLeased(it) &&
        claim.attempt > 0 &&
        it.claim?.attempt === claim.attempt,
    );
    if (held.length > 0) {
      for (const it of held) it.claim = claim;
      return held.map((it) => this.#deliveryOf(partition, it));
    }
    const { maxInFlight, maxUnsettled = Infinity } = this.#options;
    const open = messages.filter((it) => it.isHandedOut && it.settledAs === undefined);
    const leased = open.filter((it) => this.#isLeased(it)).length;
    if (leased >= maxInFlight) return [];
    const fresh = messages.filter((it) => !it.isHandedOut);
    const openMax = Math.min(maxUnsettled, this.#shareOf(partition));
    const freshRoom = Math.min(fresh.length, Math.max(0, openMax - open.length));
    const budget = Math.min(batch, maxInFlight - leased);
    const wanted = budget - Math.min(freshRoom, Math.floor(budget / 2));
    const taken: Message[] = [];
    for (const it of open) {
      if (taken.length === wanted) break;
      // It ends with the next sweep.
      if (this.#isSpent(it)) continue;
      if (this.#readyMs(it) <= this.nowMs) taken.push(it);
    }
    const suspect = taken.findIndex((it) => this.#mustBeAlone(it));
    if (suspect >= 0) taken.length = Math.max(1, suspect);
    if (suspect !== 0) taken.push(...fresh.slice(0, Math.min(freshRoom, budget - taken.length)));
    const limit = this.#options.maxDeliveries || Infinity;
    return taken.map((it) => {
      const isRepeat = it.isHandedOut;
      it.isHandedOut = true;
      it.claim = claim;
      it.attempt += 1;
      // Only a message that is alone reaches the limit.
      it.charged = Math.min(it.charged + 1, taken.length === 1 ? limit : limit - 1);
      it.generation = 0;
      it.visibleMs = this.nowMs + windowMs;
      it.deliveredMs = this.nowMs;
      if (!isRepeat) it.failures = 0;
      return this.#deliveryOf(partition, it);
    });
  }

  settle(receipt: Receipt, status: Status, delayMs: number | undefined): string {
    const it = this.#messages(receipt.partition)[receipt.offset]!;
    const code = this.#codeOf(receipt, it);
    const isLate = code === 'receipt_expired' && this.#options.lateAck === 'accept';
    if (code !== 'ok' && !isLate) return code;
    const { retryLimit, backoffMs, maxDeliveries } = this.#options;
    if (status === 'completed') it.settledAs = 'acked';
    else if (status === 'dlq') this.#end(it);
    else if (status === 'retry') {
      if (it.charged > 0) it.charged -= 1;
      this.#wait(it, delayMs ?? 0);
    } else {
      it.failures += 1;
      const own = it.attempt === it.charged ? it.charged : it.failures;
      if (it.failures > retryLimit || (maxDeliveries > 0 && own >= maxDeliveries)) {
        this.#end(it);
      } else this.#wait(it, delayMs ?? waitOf(backoffMs, it.failures));
    }
    return 'ok';
  }

  renew(receipt: Receipt, windowMs: number): string {
    const it = this.#messages(receipt.partition)[receipt.offset]!;
    const code = this.#codeOf(receipt, it);
    const isRepeat = code === 'receipt_superseded' && receipt.generation === it.generation - 1;
    if (isRepeat && this.#isLeased(it)) return 'ok';
    if (code !== 'ok') return code;
    it.generation += 1;
    it.visibleMs = this.nowMs + windowMs;
    return 'ok';
  }

  /** Nobody received the claim. */
  release(claim: string): void {
    for (const it of [...this.#partitions.values()].flat()) {
      if (it.settledAs !== undefined || it.claim?.id !== claim || !this.#isLeased(it)) continue;
      if (it.charged > 0) it.charged -= 1;
      this.#wait(it, 0);
    }
  }

  sweep(): void {
    for (const it of [...this.#partitions.values()].flat()) {
      if (it.isHandedOut && it.settledAs === undefined && this.#isSpent(it)) this.#end(it);
    }
  }

  /** To the beginning, or to the end. Each step revokes receipts; where nobody popped yet, there are none. */
  seek(partition: string, isToEnd: boolean, revocations: number): void {
    const { length } = this.#messages(partition);
    const messages = Array.from({ length }, (_, offset) => newMessage(offset));
    if (isToEnd)
      for (const it of messages) Object.assign(it, { isHandedOut: true, settledAs: 'acked' });
    this.#partitions.set(partition, messages);
    this.#turns.set(partition, (this.#turns.get(partition) ?? 0) + revocations);
  }

  /** The group was forced into order and back: nothing is with workers, and nothing was tried. */
  startAnew(): void {
    this.epoch += 2;
    for (const it of [...this.#partitions.values()].flat()) {
      if (!it.isHandedOut || it.settledAs !== undefined) continue;
      this.#wait(it, 0);
      it.charged = 0;
      it.failures = 0;
    }
  }

  /** Messages were acked in order. */
  complete(partition: string, offsets: readonly number[]): void {
    for (const offset of offsets) {
      Object.assign(this.#messages(partition)[offset]!, { isHandedOut: true, settledAs: 'acked' });
    }
  }

  /** First offset that is not settled, and how many hand-outs there are. */
  standing(partition: string): { readonly next: number; readonly open: number } {
    const messages = this.#messages(partition);
    const next = messages.findIndex((it) => it.settledAs === undefined);
    const open = messages.filter((it) => it.isHandedOut && it.settledAs === undefined).length;
    return { next: next < 0 ? messages.length : next, open };
  }

  /** What an ordered group must deliver after a forced change of mode. */
  unsettled(partition: string): number[] {
    const left = this.#messages(partition).filter((it) => it.settledAs === undefined);
    return left.map(({ offset }) => offset);
  }

  /** The part of `POP_MAX_ENTRIES` that a partition of the only queue and group may hold. */
  #shareOf(partition: string): number {
    const others = [...this.#partitions.keys()].filter((it) => it !== partition);
    const held = others.reduce((sum, it) => sum + this.standing(it).open, 0);
    const ofGroup = Math.ceil((Math.ceil((this.#entriesMax * 15) / 16) * 3) / 4);
    return Math.ceil(((ofGroup - held) * 3) / 4);
  }

  #messages(partition: string): Message[] {
    let messages = this.#partitions.get(partition);
    if (messages === undefined) this.#partitions.set(partition, (messages = []));
    return messages;
  }

  #deliveryOf(partition: string, { offset, attempt, generation, failures }: Message): Delivery {
    return { partition, offset, attempt, generation, epoch: this.#epochOf(partition), failures };
  }

  #epochOf(partition: string): string {
    return `${this.epoch}:${this.#turns.get(partition) ?? 0}`;
  }

  #codeOf(receipt: Receipt, it: Message): string {
    if (receipt.epoch !== this.#epochOf(receipt.partition)) return 'receipt_revoked';
    if (it.settledAs !== undefined) return 'already_settled';
    if (it.attempt !== receipt.attempt) return 'receipt_stale_attempt';
    if (it.generation !== receipt.generation) return 'receipt_superseded';
    if (it.claim === undefined) return 'already_released';
    return this.#isLeased(it) ? 'ok' : 'receipt_expired';
  }

  #isLeased(it: Message): boolean {
    return it.claim !== undefined && it.visibleMs > this.nowMs;
  }

  #isSpent(it: Message): boolean {
    const { maxDeliveries } = this.#options;
    const isOver = it.claim !== undefined && it.visibleMs <= this.nowMs;
    return isOver && maxDeliveries > 0 && it.charged >= maxDeliveries;
  }

  #mustBeAlone({ claim, charged, attempt }: Message): boolean {
    const limit = this.#options.maxDeliveries || Infinity;
    return claim !== undefined && charged >= limit - 1 && attempt > charged;
  }

  #readyMs({ claim, visibleMs, attempt }: Message): number {
    return claim === undefined
      ? visibleMs
      : visibleMs + waitOf(this.#options.expiryBackoffMs, attempt);
  }

  #wait(it: Message, delayMs: number): void {
    it.claim = undefined;
    it.visibleMs = this.nowMs + delayMs;
  }

  #end(it: Message): void {
    const isFiled = this.#options.deadLetter === 'on';
    it.settledAs = isFiled ? 'dead_lettered' : 'dropped';
    if (isFiled) this.deadLetters += 1;
  }
}

function newMessage(offset: number): Message {
  return {
    offset,
    settledAs: undefined,
    isHandedOut: false,
    claim: undefined,
    attempt: 0,
    charged: 0,
    generation: 0,
    failures: 0,
    visibleMs: 0,
    deliveredMs: 0,
  };
}

function waitOf(waitsMs: readonly number[], times: number): number {
  return waitsMs[Math.min(times, waitsMs.length) - 1] ?? 0;
}
