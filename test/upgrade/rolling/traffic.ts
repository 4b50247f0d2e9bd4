// Runs client loops against a cluster whose members come and go, and spreads each kind of request
// over all members.

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import type { MemberCluster } from '../../e2e/cluster/harness/member-cluster.ts';
import { eventually } from '../../support/eventually.ts';
import type { ReceivedResponse } from '../../support/http-client.ts';

/** The pause between a loop's steps. */
const PAUSE_MS = { FULL_RATE: 20, USUAL: 200 } as const;
const DEADLINE_MS = 60_000;

/** A request, which is a POST if it has a body. */
export interface Request {
  /** Requests of one kind take turns among the members. */
  readonly kind: string;
  readonly path: string;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Client loops, and which kinds of request have succeeded through which member. */
export class Traffic {
  readonly #cluster: MemberCluster;
  readonly #turns = new Map<string, number>();
  readonly #served = new Set<string>();
  readonly #loops: Promise<void>[] = [];
  #failure: { readonly error: unknown } | undefined;
  #isStopped = false;
  #pauseMs: number = PAUSE_MS.USUAL;

  constructor(cluster: MemberCluster) {
    this.#cluster = cluster;
  }

  /** Repeats `step` until {@link stop}. If it throws, {@link until} throws the same. */
  loop(step: () => Promise<void>): void {
    const repeat = async (): Promise<void> => {
      while (!this.#isStopped) {
        await step();
        await pause(this.#pauseMs);
      }
    };
    this.#loops.push(
      repeat().catch((error: unknown) => {
        this.#failure ??= { error };
      }),
    );
  }

  /** Runs `work`, such as a shutdown or a change of leader, while many requests are in flight. */
  async atFullRate<T>(work: () => Promise<T>): Promise<T> {
    this.#pauseMs = PAUSE_MS.FULL_RATE;
    await pause(PAUSE_MS.USUAL);
    return work().finally(() => (this.#pauseMs = PAUSE_MS.USUAL));
  }

  /**
   * Sends a request to the next member. Returns undefined for a 204, and for the two failures that
   * a restart may cause: no response, and 503. Any other failure throws.
   */
  async attempt<T>({ kind, path, body, headers = {} }: Request): Promise<T | undefined> {
    const turn = this.#turns.get(kind) ?? 0;
    this.#turns.set(kind, turn + 1);
    const { members } = this.#cluster;
    const member = this.#cluster.member(members[turn % members.length]!);
    const options = { headers, ...(body && { body: JSON.stringify(body) }) };
    const response: ReceivedResponse | undefined = await member.client
      .request(body ? 'POST' : 'GET', path, options)
      .catch(() => undefined);
    if (response === undefined || response.status === 503 || response.status === 204) {
      return undefined;
    }
    const { status, text } = response;
    assert.ok(status < 300, `${kind} through member ${member.id}: ${status} ${text}`);
    this.#served.add(`${kind} through member ${member.id}`);
    return JSON.parse(text) as T;
  }

  /** Repeats a request, each time through the next member, until it has a response. */
  async insist<T>(request: Request): Promise<T> {
    const giveUpAt = performance.now() + DEADLINE_MS;
    for (;;) {
      const response = await this.attempt<T>(request);
      if (response !== undefined) return response;
      assert.ok(!this.#isStopped && performance.now() < giveUpAt, `${request.kind} kept failing`);
      await pause(this.#pauseMs);
    }
  }

  /** Resolves once every kind of request has succeeded anew through every member. */
  async throughEveryMember(): Promise<void> {
    this.#served.clear();
    await this.until(() =>
      [...this.#turns.keys()]
        .flatMap((kind) => this.#cluster.members.map((id) => `${kind} through member ${id}`))
        .filter((it) => !this.#served.has(it)),
    );
  }

  /** Resolves once `outstanding` lists nothing; after the deadline, throws what it lists. */
  async until(outstanding: () => readonly string[]): Promise<void> {
    const isOver = (): boolean => this.#failure !== undefined || outstanding().length === 0;
    await eventually('the clients to make progress', isOver, DEADLINE_MS).catch(
      (cause: unknown) => {
        throw new Error(`outstanding: ${outstanding().join(', ')}`, { cause });
      },
    );
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Ends all loops. Idempotent. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }
}
