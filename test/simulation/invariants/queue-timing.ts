// Nothing is delivered or removed before the options of its queue allow it, whichever node leads, unless a
// command asks for it.

import { EFFECT } from '@queen-ts/protocol';
import type {
  CursorPutEffect,
  DeadLetterPutEffect,
  Effect,
  LogStartEffect,
} from '@queen-ts/protocol';
import type { CommandKind } from '../facts/commands.ts';
import { leaseText } from '../facts/ledger.ts';
import type { Facts, Invariant } from './invariant.ts';

const SECOND_US = 1_000_000;

/** The commands that end a backoff, remove messages, and remove dead letters. */
const RETRIES = ['retryGroup', 'repair', 'seek', 'subscribe', 'setMode', 'deleteGroup'] as const;
const REMOVALS = ['purgeQueue', 'erase', 'deleteGroup', 'deleteTenant'] as const;
const LETTER_REMOVALS = [
  ...REMOVALS,
  'replayDeadLetter',
  'redrive',
  'discard',
  'deleteDeadLetters',
  'purgeDeadLetters',
] as const;

interface At {
  readonly index: number;
  readonly nowUs: number;
}

/** Watches backoffs, windows and retention. */
export class QueueTiming implements Invariant {
  readonly name = 'backoffs, windows and retention keep their time';
  readonly #facts: Facts;
  readonly #letters = new Map<number, DeadLetterPutEffect>();
  /** The end of the backoff that the options demand and the entry that began it, by partition and group. */
  readonly #backoffs = new Map<string, { readonly endUs: number; readonly index: number }>();
  #appended: { readonly partition: number; readonly index: number } | undefined;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: At): string | undefined {
    const problem = this.#problemOf(effect, at);
    return problem && `entry ${at.index} ${problem}`;
  }

  #problemOf(effect: Effect, at: At): string | undefined {
    if (effect.kind === EFFECT.CURSOR_PUT) return this.#cursor(effect, at);
    if (effect.kind === EFFECT.LOG_START) return this.#retention(effect, at);
    if (effect.kind === EFFECT.DEAD_LETTER_PUT) this.#letters.set(effect.deadLetter, effect);
    if (effect.kind === EFFECT.APPEND)
      this.#appended = { partition: effect.partition, index: at.index };
    if (effect.kind !== EFFECT.DEAD_LETTER_DELETE) return undefined;
    const { partition, offset, failedUs } = this.#letters.get(effect.deadLetter)!;
    // The retry of a parent or a dependency replays a job's dead letter without a request that names its queue.
    const { transactionId = '' } = this.#facts.ledger.partition(partition)!.messages[offset] ?? {};
    const isCopied = this.#appended?.partition === partition && this.#appended.index === at.index;
    if (isCopied && /^(queen-job|dlq):/.test(transactionId)) return undefined;
    const { dlqRetentionSeconds = Infinity } = this.#facts.ledger.optionsOf(partition);
    const ageUs = at.nowUs - failedUs;
    return ageUs >= dlqRetentionSeconds * SECOND_US ||
      this.#isRequested(LETTER_REMOVALS, partition, at)
      ? undefined
      : `removes dead letter ${effect.deadLetter} after ${ageUs} us`;
  }

  #isRequested(kinds: readonly CommandKind[], partition: number, { index }: At): boolean {
    const { queue, isDeleted } = this.#facts.ledger.partition(partition)!;
    return isDeleted || this.#facts.commands.has(kinds, queue, index);
  }

  #cursor(effect: CursorPutEffect, { index, nowUs }: At): string | undefined {
    const { ledger, commands } = this.#facts;
    const key = `${effect.partition} ${effect.group}`;
    const { queue, cursors } = ledger.partition(effect.partition)!;
    const before = cursors.get(ledger.groupName(effect.group))?.latest;
    if (effect.leaseToExclusive === 0) {
      if (effect.next !== before?.next) this.#backoffs.delete(key);
      const isFailure = effect.retryCount > (before?.retryCount ?? 0);
      const { backoffMs = [], backoffJitterPercent = 0 } = ledger.optionsOf(effect.partition);
      const waitMs = backoffMs[effect.retryCount - 1] ?? backoffMs.at(-1) ?? 0;
      const endUs = nowUs + waitMs * (100 - backoffJitterPercent) * 10;
      if (isFailure) this.#backoffs.set(key, { endUs, index });
      return undefined;
    }
    if (before !== undefined && leaseText(before.leaseId) === leaseText(effect.leaseId))
      return undefined;
    const backoff = this.#backoffs.get(key);
    const isWaiting = backoff && !commands.has(RETRIES, queue, index, backoff.index);
    const earlyUs = Math.max(isWaiting ? backoff.endUs : 0, this.#windowEndUs(effect)) - nowUs;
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

  #retention(effect: LogStartEffect, at: At): string | undefined {
    const { ledger, handouts } = this.#facts;
    const { retentionSeconds, maxWaitTimeSeconds, kafkaCleanup } = ledger.optionsOf(
      effect.partition,
    );
    if (retentionSeconds > 0 || maxWaitTimeSeconds > 0 || kafkaCleanup === true) return undefined;
    if (this.#isRequested(REMOVALS, effect.partition, at)) return undefined;
    const { queueNumber, cursors, createdUs } = ledger.partition(effect.partition)!;
    const last = effect.offset - 1;
    const behind = ledger.groupsOf(queueNumber).find(({ group, name, registered, fromUs }) => {
      // In pop mode, no cursor effect says how far a group is.
      if (handouts.of(group, effect.partition).settled.has(last)) return false;
      const next = cursors.get(name)?.latest.next;
      return next === undefined ? registered && fromUs <= createdUs[last]! : next <= last;
    });
    return (
      behind &&
      `removes messages of partition ${effect.partition} as completed that group ${behind.name} has not reached`
    );
  }
}
