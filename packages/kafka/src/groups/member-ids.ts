// Makes member ids, and remembers those that a client was told to join with. Such an id is in no group yet, so it is
// not replicated: a client that brings it to another member, or too late, gets a new one.

import { formatUuid } from '@queen-ts/base';
import { tenantKey } from '@queen-ts/protocol';
import type { RequestContext } from '../port/route.ts';

/** Beyond this number the oldest is forgotten. A client uses its id at once. */
const PENDING_MAX = 10_000;

/** So many UTF-16 units fit into a name of a group, also with a UUID after them. */
const CLIENT_ID_LENGTH_MAX = 128;

/** The client id as a group stores it. */
export function shortClientId(clientId: string | null): string {
  return (clientId ?? '').slice(0, CLIENT_ID_LENGTH_MAX).replaceAll('\0', '').toWellFormed();
}

/** The member ids that one node has given out and that have not joined yet. */
export class MemberIds {
  readonly #pending = new Set<string>();

  /** As in Kafka, an id begins with the instance id or the client id, by which assignors sort members. */
  mint({ port, clientId }: RequestContext, instanceId: string | undefined): string {
    // The id lets its holder act for the member, so it must not be guessable as the ids of messages are.
    const word = (): number => port.rng.u32();
    return `${shortClientId(instanceId ?? clientId)}-${formatUuid([word(), word(), word(), word()])}`;
  }

  /** Makes an id that {@link take} accepts once. */
  issue(context: RequestContext): string {
    const memberId = this.mint(context, undefined);
    const [oldest] = this.#pending;
    if (this.#pending.size >= PENDING_MAX) this.#pending.delete(oldest!);
    this.#pending.add(tenantKey(context.access?.tenant, memberId));
    return memberId;
  }

  /** Whether the id was issued to this tenant, and not taken before. */
  take({ access }: RequestContext, memberId: string): boolean {
    return this.#pending.delete(tenantKey(access?.tenant, memberId));
  }
}
