// Three members of a cluster on this machine, in processes and data directories of their own.

import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { reservePort } from '@queen-ts/base/testing';
import { BROKER_ENTRY, BrokerProcess } from './broker-process.ts';
import type { BrokerStart } from './broker-process.ts';
import { temporaryFolder } from './temporary-folder.ts';
import type { TemporaryFolder } from './temporary-folder.ts';

const IDS = [1, 2, 3];
const POLL_MS = 20;
const WAIT_MS_MAX = 60_000;

/** What a member says of itself; of `/api/v1/raft/status`. */
interface MemberStatus {
  readonly state: string;
  readonly term: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
}

/** A running cluster. Whoever founds it ends it. */
export class BrokerCluster {
  readonly #folder: TemporaryFolder;
  readonly #starts: ReadonlyMap<number, BrokerStart & { readonly port: number }>;
  readonly #running = new Map<number, BrokerProcess>();

  private constructor(
    folder: TemporaryFolder,
    starts: ReadonlyMap<number, BrokerStart & { readonly port: number }>,
  ) {
    this.#folder = folder;
    this.#starts = starts;
  }

  /** Founds a cluster, with these variables on top; resolves once every member is healthy. */
  static async found(
    ownEnvironment: Readonly<Record<string, string>> = {},
    entry: string = BROKER_ENTRY,
  ): Promise<BrokerCluster> {
    const places: { id: number; raft: number; port: number }[] = [];
    for (const id of IDS) places.push({ id, raft: await reservePort(), port: await reservePort() });
    const peers = places.map(({ id, raft, port }) => `${id}=127.0.0.1:${raft}/127.0.0.1:${port}`);
    const folder = temporaryFolder('queen-bench-');
    const starts = places.map(({ id, raft, port }) => {
      const environment = {
        QUEEN_RAFT_NODE_ID: String(id),
        QUEEN_RAFT_REPLICATOR: 'raft',
        QUEEN_RAFT_PEERS: peers.join(','),
        QUEEN_RAFT_LISTEN: `127.0.0.1:${raft}`,
        ...ownEnvironment,
      };
      const place = { entry, directory: join(folder.path, `member-${id}`), port };
      return [id, { ...place, environment }] as const;
    });
    const cluster = new BrokerCluster(folder, new Map(starts));
    try {
      for (const id of IDS) cluster.spawn(id);
      await Promise.all([...cluster.#running.values()].map((member) => member.healthy()));
      return cluster;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  get urls(): readonly string[] {
    return [...this.#starts.values()].map(({ port }) => `http://127.0.0.1:${port}`);
  }

  /** Processes of the running members. */
  get pids(): readonly number[] {
    return [...this.#running.values()].map(({ pid }) => pid);
  }

  /** Resolves with the member that leads, as soon as one does. */
  async leader(): Promise<number> {
    const giveUpMs = performance.now() + WAIT_MS_MAX;
    for (;;) {
      const found = await Promise.all(
        [...this.#running].map(async ([id, member]) => ({ id, status: await statusOf(member) })),
      );
      const leaders = found.filter(({ status }) => status?.state === 'leader');
      // One that was deposed may not know it yet.
      leaders.sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0));
      if (leaders[0] !== undefined) return leaders[0].id;
      if (performance.now() > giveUpMs) throw new Error('the members elect no leader');
      await delay(POLL_MS);
    }
  }

  /** SIGKILL; resolves once the process is gone. */
  async kill(id: number): Promise<void> {
    const member = this.#running.get(id);
    if (member === undefined) throw new Error(`member ${id} does not run`);
    this.#running.delete(id);
    await member.end('SIGKILL');
  }

  /** Starts a member without waiting for anything. */
  spawn(id: number): void {
    const start = this.#starts.get(id);
    if (start === undefined || this.#running.has(id)) throw new Error(`member ${id} is running`);
    this.#running.set(id, BrokerProcess.spawn(start, start.port));
  }

  /** Resolves once a member is healthy and has applied what the leader had committed by then. */
  async caughtUp(id: number): Promise<void> {
    const member = this.#running.get(id);
    if (member === undefined) throw new Error(`member ${id} does not run`);
    await member.healthy();
    const leader = this.#running.get(await this.leader());
    const target = leader === undefined ? undefined : await statusOf(leader);
    if (target === undefined) throw new Error('the leader says nothing of itself');
    const giveUpMs = performance.now() + WAIT_MS_MAX;
    for (;;) {
      const status = await statusOf(member);
      if (status !== undefined && status.appliedIndex >= target.committedIndex) return;
      if (performance.now() > giveUpMs) throw new Error(`member ${id} does not catch up`);
      await delay(POLL_MS);
    }
  }

  /** Kills every member and removes their data. Idempotent. */
  async end(): Promise<void> {
    const members = [...this.#running.values()];
    this.#running.clear();
    await Promise.all(members.map((member) => member.end('SIGKILL')));
    this.#folder.remove();
  }
}

async function statusOf(member: BrokerProcess): Promise<MemberStatus | undefined> {
  const answer = await fetch(`${member.url}/api/v1/raft/status`).catch(() => undefined);
  return answer?.ok === true ? ((await answer.json()) as MemberStatus) : undefined;
}
