// Carries a member's fencing token from the outcome of one heartbeat to its next one on the same connection (ADR 0102).

import type { KafkaConsumerHeartbeat, KafkaGroupOutcome } from '@queen-ts/protocol';
import type { ClientConnection, RequestContext } from '../port/route.ts';
import { coordinate } from './coordinator.ts';

/** Clients have one member on a connection. Beyond this number, members evict each other's tokens. */
const MEMBERS_MAX = 64;

/** The tokens of one node's connections. */
export class FencingTokens {
  readonly #byConnection = new WeakMap<ClientConnection, Map<string, string>>();

  /** Plans a heartbeat with its connection's token. Rejects with BrokerError when it is refused or times out. */
  async coordinate(
    context: RequestContext,
    group: string,
    beat: KafkaConsumerHeartbeat,
  ): Promise<KafkaGroupOutcome> {
    const tokens = this.#byConnection.get(context.connection) ?? new Map<string, string>();
    this.#byConnection.set(context.connection, tokens);
    const key = `${group}\0${beat.memberId}`;
    const fencingToken = tokens.get(key);
    // A command without an outcome may still reach the planner, so the next request must not have the same token.
    tokens.delete(key);
    const outcome = await coordinate(context, group, { ...beat, fencingToken });
    if (outcome.fencingToken !== undefined) tokens.set(key, outcome.fencingToken);
    if (tokens.size > MEMBERS_MAX) tokens.delete(tokens.keys().next().value!);
    return outcome;
  }
}
