// One consumer group of an entity queue. It compares every delivery with what was pushed.

import { setTimeout as pause } from 'node:timers/promises';
import { Findings } from '../history/verdict.ts';
import { connect } from '../workloads/sdk.ts';
import type { NamedVerdict } from '../workloads/workload.ts';
import type { EntityQueue } from './entity-queue.ts';

const POLL_MS = 500;
const STALLED_MS = 120_000;

/** Delivery is at least once, so a message may come again. None may be skipped or differ. */
export class GroupCheck {
  deliveries = 0;
  readonly #queue: EntityQueue;
  readonly #group: string;
  readonly #findings = new Findings();
  /** For each partition, the next offset that is due, and the erasures before its newest message. */
  readonly #next: Uint32Array;
  readonly #erasures: Uint32Array;
  /** The erasures before the group began, whose messages it must never get. */
  readonly #earlierErasures: Uint32Array;

  /** @param removable for each partition, how many of its first messages may be gone. */
  constructor(queue: EntityQueue, group: string, removable = queue.removable()) {
    this.#queue = queue;
    this.#group = group;
    this.#next = removable.slice();
    this.#erasures = queue.erasures.slice();
    this.#earlierErasures = queue.erasures.slice();
  }

  /** Consumes through some members until `end` resolves. */
  async consume(urls: readonly string[], end: Promise<unknown>): Promise<void> {
    const queen = connect(urls, { timeoutMillis: 30_000 });
    const group = queen.queue<string>(this.#queue.shape.name).group(this.#group);
    const worker = group
      .subscriptionMode('all')
      .concurrency(256)
      .batch(1000)
      .each()
      .consume(({ partition, offset, data }) => this.#check(partition, offset, data));
    try {
      await Promise.race([worker, end]);
    } finally {
      // The default is no longer than one request to a member that does not respond.
      await queen.close({ timeoutMillis: STALLED_MS });
    }
  }

  /** Consumes until the group has had every message, or has stalled. The producers must have stopped. */
  drain(urls: readonly string[]): Promise<void> {
    const untilComplete = async (): Promise<void> => {
      for (let [seen, sinceMs] = [-1, 0]; this.#firstIncomplete() >= 0; await pause(POLL_MS)) {
        if (seen < this.deliveries) [seen, sinceMs] = [this.deliveries, performance.now()];
        if (performance.now() > sinceMs + STALLED_MS) return;
      }
    };
    return this.consume(urls, untilComplete());
  }

  verdict(): NamedVerdict {
    const { tails, shape } = this.#queue;
    const at = this.#firstIncomplete();
    this.#findings.expect(at < 0, () => `p${at} ended at ${this.#next[at]} of ${tails[at]}`);
    const checker = `${shape.name}: ${this.#group}`;
    return { checker, ...this.#findings.verdict({ delivery: this.deliveries }) };
  }

  #firstIncomplete(): number {
    const { tails, erasures } = this.#queue;
    return tails.findIndex(
      (tail, i) => tail > 0 && (this.#erasures[i] !== erasures[i] || this.#next[i] !== tail),
    );
  }

  #check(name: string, offset: number, data: string): void {
    const [partition, erasures] = [Number(name.slice(1)), Number.parseInt(data, 10)];
    this.deliveries += 1;
    const isIntact = data === this.#queue.payloadOf(partition, erasures, offset);
    const isErased = erasures < this.#earlierErasures[partition]!;
    this.#findings.expect(
      isIntact && !isErased,
      () => `${name} at ${offset} is ${isErased ? 'erased' : 'altered'}: ${data.slice(0, 40)}`,
    );
    // A worker may have received a message before its erasure.
    if (erasures < this.#erasures[partition]!) return;
    const due = erasures === this.#erasures[partition] ? this.#next[partition]! : 0;
    this.#findings.expect(offset <= due, () => `${name} got ${offset} before ${due}`);
    this.#erasures[partition] = erasures;
    this.#next[partition] = Math.max(due, offset + 1);
  }
}
