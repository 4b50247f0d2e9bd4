// What a partition waits for, as one sentence for a person.

import { NO_CONSUMER_SECONDS } from '@queen-ts/engine';
import type { Explanation, WaitReason } from '@queen-ts/engine';
import { shown } from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import { capBody } from '../pop-mode/cap.ts';

const SENTENCES: Readonly<
  Record<WaitReason, (it: Explanation, until: string, calendar: Calendar) => string>
> = {
  empty: ({ logStart, tail }) =>
    logStart === tail
      ? 'There is nothing to deliver: the partition has no retained messages.'
      : 'There is nothing to deliver: the group is past every retained message.',
  subscription_start: ({ untilUs }, until) =>
    untilUs > 0
      ? `The group's subscription starts at ${until}, and earlier messages are skipped.`
      : "Every retained message is older than the start of the group's subscription; seek the group back to read them.",
  paused: ({ pause, untilUs }, until, calendar) =>
    pause === undefined
      ? 'Pop maintenance is enabled, so nothing is delivered until it is disabled.'
      : `The ${pause.scope} was paused${pause.by ? ` by ${pause.by}` : ''} at ${calendar.formatMs(pause.sinceUs)}, so nothing is delivered until ${untilUs > 0 ? until : 'it is resumed'}.`,
  mode_change: () =>
    'The group is changing its mode, and delivers no new messages until those in flight are settled.',
  leased: ({ inFlight }, until) =>
    `A consumer holds a lease on ${messages(inFlight)}; nothing else is delivered until it acks or the lease expires at ${until}.`,
  backoff: (_, until) =>
    `A delivery failed or was given back, and the message waits until ${until} before it is delivered again.`,
  children: () =>
    'A job waits for its children, an event or a timer, or is blocked. Its status says which.',
  window: (_, until) =>
    `The queue's windowBuffer holds the messages until ${until}, or longer if more arrive.`,
  delayed: (_, until) => `The queue's delayedProcessing holds the next message until ${until}.`,
  receipts: ({ inFlight, untilUs }, until) =>
    untilUs > 0
      ? `Workers hold receipts for ${messages(inFlight)}; nothing else is delivered until one is settled or expires, the first at ${until}.`
      : 'The remaining messages have had their last delivery and are about to be given up.',
  rate_limit: (_, until) => `The group's rate limit holds the next message until ${until}.`,
  inflight_limit: () =>
    "Workers hold as many messages as the group's maxInFlight allows; the next one is delivered when they settle some.",
  no_consumer: ({ ready, isKnownGroup }) =>
    isKnownGroup
      ? `${messages(ready)} can be delivered, but no consumer of the group has taken or acked any in this queue for at least ${NO_CONSUMER_SECONDS} seconds.`
      : `${messages(ready)} can be delivered, but no consumer of this group has popped from the queue.`,
  ready: ({ ready }) => `${messages(ready)} can be delivered to the next pop of the group.`,
};

const SUSPECT =
  'The oldest message is a suspect: it may have crashed a worker, so it takes turns with other suspects.';

/** The sentence for an explanation. Its only text from users is who paused, and the names of a pool and a key. */
export function sentenceOf(explanation: Explanation, calendar: Calendar): string {
  const { reason, untilUs, cap, isSuspect } = explanation;
  // Without a receipt to wait for, the cap is the whole reason.
  const isOnlyCap = cap !== undefined && reason === 'receipts' && untilUs === 0;
  return [
    explanation.isHeldByPool
      ? poolSentence(explanation.pool!, untilUs > 0 ? calendar.formatMs(untilUs) : 'it is resumed')
      : !isOnlyCap && SENTENCES[reason](explanation, calendar.formatMs(untilUs), calendar),
    cap && capBody(cap).explanation,
    isSuspect && SUSPECT,
  ]
    .filter(Boolean)
    .join(' ');
}

function poolSentence(
  { name, key, heldBy, slots, concurrency, rate }: NonNullable<Explanation['pool']>,
  until: string,
): string {
  const pool = `pool ${shown(name)}`;
  const subject = `The key ${shown(key)} of ${pool}`;
  return {
    paused: `${subject} is paused, so nothing is delivered until ${until}.`,
    concurrency: `${subject} holds ${slots} of its ${concurrency} slots; the next message is delivered when a worker frees one.`,
    rate: `${subject} has reached its rate of ${rate?.count} in ${rate?.perMs} ms.`,
    totalConcurrency: `All slots of ${pool} are taken; the key ${shown(key)} holds ${slots} of them.`,
    totalRate: `The ${pool} has reached its total rate.`,
  }[heldBy!];
}

function messages(count: number): string {
  return count === 1 ? '1 message' : `${count} messages`;
}
