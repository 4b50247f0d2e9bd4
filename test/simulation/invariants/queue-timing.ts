// Nothing is delivered or removed before the options of its queue allow it, whichever node leads.

import { EFFECT } from '@queen-ts/protocol';
import type {
  CursorPutEffect,
  DeadLetterPutEffect,
  Effect,
  LogStartEffect,
} from '@queen-ts/protocol';
import { leaseText } from '../facts/ledger.ts';
import type { Facts, Invariant } from './invariant.ts';

const SECOND_US = 1_000_000;

/** Watches backoffs, windows and retention. */
export class QueueTiming implements Invariant {
  readonly name = 'backoffs, windows and retention keep their time';
  readonly #facts: Facts;
  readonly #letters = new Map<number, DeadLetterPutEffect>();
  /** Registered groups, by queue number. */
  readonly #subscribers = new Map<number, Set<string>>();
  /** End of the backoff that the options demand, by partition and group. */
  readonly #backoffs = new Map<string, number>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number; nowUs: number }): string | undefined {
    // The mixed workload ends backoffs and removes messages by command, and has its own check of retention.
    const partition = 'partition' in effect ? (effect.partition as number) : 0;
    if (this.#facts.ledger.partition(partition)?.isMixed === true) return undefined;
    const problem = this.#problemOf(effect, at.nowUs);
    return problem && `entry ${at.index} ${problem}`;
  }

  #problemOf(effect: Effect, nowUs: number): string | undefined {
    if (effect.kind === EFFECT.CURSOR_PUT) return this.#cursor(effect, nowUs);
    if (effect.kind === EFFECT.LOG_START) return this.#retention(effect);
    if (effect.kind === EFFECT.GROUP_PUT && effect.registered) {
      const groups = this.#subscribers.get(effect.queue) ?? new Set();
      this.#subscribers.set(effect.queue, groups.add(effect.name));
    }
    if (effect.kind === EFFECT.DEAD_LETTER_PUT) this.#letters.set(effect.deadLetter, effect);
    if (effect.kind !== EFFECT.DEAD_LETTER_DELETE) return undefined;
    // Only the mixed workload deletes dead letters by command.
    const letter = this.#letters.get(effect.deadLetter);
    if (letter === undefined) return undefined;
    const { partition, failedUs } = letter;
    const { dlqRetentionSeconds = Infinity } = this.#facts.ledger.optionsOf(partition);
    const isOld = nowUs - failedUs >= dlqRetentionSeconds * SECOND_US;
    return isOld
      ? undefined
      : `removes dead letter ${effect.deadLetter} after ${nowUs - failedUs} us`;
  }

  #cursor(effect: CursorPutEffect, nowUs: number): string | undefined {
    const { ledger } = this.#facts;
    const key = `${effect.partition} ${effect.group}`;
    const before = ledger
      .partition(effect.partition)
      ?.cursors.get(ledger.groupName(effect.group))?.latest;
    if (effect.leaseToExclusive === 0) {
      if (effect.next !== before?.next) this.#backoffs.delete(key);
      const isFailure = effect.retryCount > (before?.retryCount ?? 0);
      const { backoffMs = [] } = ledger.optionsOf(effect.partition);
      const waitMs = backoffMs[effect.retryCount - 1] ?? backoffMs.at(-1) ?? 0;
      if (isFailure) this.#backoffs.set(key, nowUs + waitMs * 1000);
      return undefined;
    }
    if (before !== undefined && leaseText(before.leaseId) === leaseText(effect.leaseId))
      return undefined;
    const earlyUs = Math.max(this.#backoffs.get(key) ?? 0, this.#windowEndUs(effect)) - nowUs;
    return earlyUs > 0
      ? `leases partition ${effect.partition} ${earlyUs} us before its backoff or window ends`
      : undefined;
  }

  #windowEndUs({ partition, leaseFrom }: CursorPutEffect): number {
    const { ledger } = this.#facts;
    const { windowBuffer, windowBufferMaxSeconds = Infinity } = ledger.optionsOf(partition);
    if (windowBuffer === 0) return 0;
    const { createdUs } = ledger.partition(partition)!;
    return Math.min(
      createdUs.at(-1)! + windowBuffer * SECOND_US,
      createdUs[leaseFrom]! + windowBufferMaxSeconds * SECOND_US,
    );
  }

  #retention(effect: LogStartEffect): string | undefined {
    const { ledger } = this.#facts;
    if (ledger.optionsOf(effect.partition).retentionSeconds > 0) return undefined;
    const { queueNumber, cursors } = ledger.partition(effect.partition)!;
    const groups = [...(this.#subscribers.get(queueNumber) ?? []), ...cursors.keys()];
    const behind = groups.find((group) => (cursors.get(group)?.latest.next ?? 0) < effect.offset);
    return (
      behind &&
      `removes messages of partition ${effect.partition} as completed that group ${behind} has not reached`
    );
  }
}
