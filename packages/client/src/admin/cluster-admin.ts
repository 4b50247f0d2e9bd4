// The members of a cluster, and its standby. Every change is idempotent, and resolves once it is committed.

import type { HttpClient } from '../http/http-client.ts';
import type { BodyOf } from '../http/routes.ts';
import { refuseExtra } from '../input/narrowing.ts';
import type { LinkStatus, Membership } from './responses.ts';

/** The broker works on a change for 30 s before it gives up. */
const CHANGE = { waitMs: 30_000, repeat: 'safe' } as const;

/** Membership changes. A refusal rejects with status 409 and its code. */
export class ClusterAdmin {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  async membership(): Promise<Membership> {
    return (await this.#http.call('GET /api/v1/system/raft/membership')).membership;
  }

  /** Adds a node that replicates but does not vote. It must be running with `QUEEN_RAFT_JOIN=true`. */
  async addLearner(
    node: BodyOf<'POST /api/v1/system/raft/membership/learners'>,
  ): Promise<Membership> {
    const call = { body: node, ...CHANGE };
    return (await this.#http.call('POST /api/v1/system/raft/membership/learners', call)).membership;
  }

  /** Makes a learner a voter. Rejects with `learner_behind` until it has caught up. */
  async promote(id: number): Promise<Membership> {
    const call = { body: { ids: [id] }, ...CHANGE };
    return (await this.#http.call('POST /api/v1/system/raft/membership/promote', call)).membership;
  }

  async remove(id: number, ...extra: never[]): Promise<Membership> {
    refuseExtra('cluster.remove()', extra, 'it takes only the id of a member');
    const call = { params: { nodeId: id }, ...CHANGE };
    return (await this.#http.call('DELETE /api/v1/system/raft/membership/members/:nodeId', call))
      .membership;
  }

  /** Whether the node that responds is a standby or has one. */
  link(): Promise<LinkStatus> {
    return this.#http.call('GET /api/v1/system/link');
  }

  /** Stops all writes and background work. With `successors`, the `id`s of mirrors, it hands over to them for good. */
  fence({ successors }: { successors?: readonly string[] } = {}): Promise<LinkStatus> {
    return this.#http.call('POST /api/v1/system/link/fence', {
      query: { successors: successors?.join() },
    });
  }

  /** Lifts the fence. After a handover it needs `force`. */
  unfence({ force }: { force?: boolean | undefined } = {}): Promise<LinkStatus> {
    return this.#http.call('DELETE /api/v1/system/link/fence', { query: { force } });
  }

  /** Makes a standby take writes. Without `force` it is refused while the source responds and has not handed over. */
  promoteStandby({ force }: { force?: boolean | undefined } = {}): Promise<LinkStatus> {
    return this.#http.call('POST /api/v1/system/link/promote', { query: { force }, ...CHANGE });
  }
}
