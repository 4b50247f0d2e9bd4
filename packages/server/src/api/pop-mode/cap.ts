// A cap of pop mode as responses show it, with a sentence that says how to lift it.

import type { Explanation } from '@queen-ts/engine';

type Cap = NonNullable<Explanation['cap']>;

const RETRY = 'end the backoffs with `queen-ts group retry`';

const SENTENCES: Readonly<Record<Cap['name'], (cap: Cap) => string>> = {
  maxInFlight: ({ limit }) =>
    `The partition is at the group's maxInFlight of ${limit}; settle messages sooner, or raise that option of pop mode.`,
  maxUnsettled: ({ limit }) =>
    `The partition is at the group's maxUnsettled of ${limit}, so it delivers no new messages; set that option to null, so that waiting messages do not count, or ${RETRY}.`,
  POP_MAX_ENTRIES: ({ scope, limit }) =>
    `The ${scope} is at ${scope === 'cluster' ? '' : 'its share of '}POP_MAX_ENTRIES, ${limit} unsettled messages, so no new messages are delivered; raise that setting on every node, or fix what fails and ${RETRY}.`,
};

/** The `cap` of a response. */
export function capBody(cap: Cap): Cap & { readonly explanation: string } {
  return { ...cap, explanation: SENTENCES[cap.name](cap) };
}
