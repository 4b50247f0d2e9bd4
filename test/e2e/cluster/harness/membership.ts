// Members that are added, promoted and dropped through the routes that operators use, in the documented order.

import { eventually } from '../../../support/eventually.ts';
import type { HttpClient } from '../../../support/http-client.ts';
import type { MemberProcess } from './member-process.ts';
import type { Place } from './places.ts';

const MEMBERSHIP = '/api/v1/system/raft/membership';
const NOTICED_DEADLINE_MS = 60_000;

/** An empty node that is started with these waits to be added. */
export const JOIN = { QUEEN_RAFT_JOIN: 'true' };

/** Who the members are, as the leader sees them. */
export interface MembershipView {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  readonly members: readonly {
    readonly nodeId: number;
    readonly identityRefused: boolean;
    readonly receivesSnapshot: boolean;
  }[];
}

/** Changes the members through one of them. */
export class MembershipRoutes {
  readonly #client: HttpClient;
  readonly #patienceMs: number;

  /** @param patienceMs how long a change is repeated that is not answered 200; 0: once. */
  constructor(client: HttpClient, patienceMs = 0) {
    this.#client = client;
    this.#patienceMs = patienceMs;
  }

  async view(): Promise<MembershipView> {
    const { membership } = (await this.#ask('GET', '')) as { membership: MembershipView };
    return membership;
  }

  /** Adds a node that was started with {@link JOIN}. */
  async addLearner({ id, raft, http }: Place): Promise<void> {
    await this.#ask('POST', '/learners', { id, raft, http });
  }

  async promote(id: number): Promise<void> {
    await this.#ask('POST', '/promote', { ids: [id] });
  }

  /** Makes exactly these the voters; others are dropped. */
  async setVoters(voters: readonly number[]): Promise<void> {
    await this.#ask('PUT', '/voters', { voters });
  }

  async drop(id: number): Promise<void> {
    await this.#ask('DELETE', `/members/${id}`);
  }

  /** Makes a node that was started with {@link JOIN} a voter. */
  async join(member: MemberProcess, place: Place): Promise<void> {
    await this.addLearner(place);
    await member.healthy().catch(async (cause) => {
      throw new Error(`the leader sees ${JSON.stringify(await this.view())}`, { cause });
    });
    await this.promote(place.id);
  }

  /**
   * Replaces a member whose disk is lost, which it is from here on; it must not run. It is started empty,
   * and the others see that it is not the one that they admitted before anything is changed.
   */
  async replace(member: MemberProcess, place: Place): Promise<void> {
    await member.wipe();
    await member.spawn(JOIN);
    const isNoticed = async (): Promise<boolean> => {
      const { members } = await this.view();
      return members.some((it) => it.nodeId === place.id && it.identityRefused);
    };
    await eventually('the empty disk to be noticed', isNoticed, NOTICED_DEADLINE_MS);
    await this.drop(place.id);
    await this.join(member, place);
  }

  async #ask(method: string, path: string, body?: object): Promise<unknown> {
    const options = body === undefined ? {} : { body: JSON.stringify(body) };
    const ask = async (): Promise<object> => {
      const { status, text } = await this.#client.request(method, MEMBERSHIP + path, options);
      if (status !== 200) throw new Error(`${status} ${text}`);
      return JSON.parse(text) as object;
    };
    return eventually(`${method} ${path} of the membership`, ask, this.#patienceMs);
  }
}
