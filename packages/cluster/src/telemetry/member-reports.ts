// Carries monitoring queries between members. The server defines the queries and the reports.

import { BrokerError } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';
import { PeerRequestError } from '../transport/transport.ts';

/** Produces this node's report. Query and report are values that a peer call can carry. */
export type Reporter = (query: object) => Promise<unknown>;

/** Asks other members for reports, and serves this node's. */
export class MemberReports {
  readonly #transport: CallTransport | undefined;
  #reporter: Reporter | undefined;

  constructor(transport: CallTransport | undefined) {
    this.#transport = transport;
  }

  /** Sets the function that produces this node's reports. */
  serveWith(reporter: Reporter): void {
    this.#reporter = reporter;
  }

  /** Responds to a peer's query. Rejects with `retry` until there is a reporter. */
  async serve(query: object): Promise<unknown> {
    if (this.#reporter === undefined) throw new BrokerError('retry', 'the node is starting');
    return this.#reporter(query);
  }

  /**
   * Asks another member. Rejects with PeerRequestError when it does not respond by `deadlineUs`
   * (monotonic).
   */
  async ask(nodeId: number, query: object, deadlineUs: number): Promise<unknown> {
    const to = nodeId as NodeId;
    const transport = this.#transport;
    if (transport === undefined) throw new PeerRequestError(to, 'unreachable', 'notApplied');
    return (await callPeer(transport, to, { kind: CALL.REPORT, body: query, deadlineUs })).value;
  }
}
