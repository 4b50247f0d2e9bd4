// Complete members in one process on virtual time, including their transport, forwarding and
// administration.

import { SeededRng, UuidMinter } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import { ENGINE_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { EngineLimits, EngineOptions } from '@queen-ts/engine';
import { popCommand, pushCommand } from '@queen-ts/engine/testing';
import type { Outcome } from '@queen-ts/protocol';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import { MemorySnapshotStore } from '@queen-ts/raft/testing';
import type { EphemeralLoss } from '../ephemeral/ephemeral-member.ts';
import { EPHEMERAL_LIMITS_DEFAULT } from '../ephemeral/limits.ts';
import { BROKER_LIMITS_DEFAULT } from '../limits.ts';
import { Member } from '../member/member.ts';
import type { InternalError } from '../node/internal-errors.ts';
import type { ElectionNotice } from '../replication/election-notice.ts';
import { MemoryNetwork } from '../transport/testing/memory-network.ts';
import { TRANSPORT_LIMITS_DEFAULT } from '../transport/transport-limits.ts';
import { ManualTime } from './manual-scheduler.ts';
import { afterCrash, diskOptions, emptyDisk } from './test-disk.ts';
import type { TestDisk } from './test-disk.ts';

/** What a member keeps over a restart. */
interface MemberDisk extends TestDisk {
  readonly dataVersion: { current: number; raise: (version: number) => Promise<void> };
}

/** How a member differs from a founder with an empty disk. */
interface AddOptions {
  readonly isJoining?: boolean;
  readonly incarnation?: number;
  /** The cluster version that it is held at. To its peers it then looks like an older release. */
  readonly hold?: number | undefined;
  readonly disk?: MemberDisk;
}

/** Three founders, and the members that join later. */
export class TestMembers {
  readonly time = new ManualTime();
  readonly members = new Map<number, Member>();
  readonly failures: Error[] = [];
  /** Internal errors are rethrown, unless a test that causes them sets this list. */
  internalErrors: InternalError[] | undefined;
  readonly onInternalError = (report: InternalError): void => {
    if (this.internalErrors === undefined) throw report.error;
    this.internalErrors.push(report);
  };
  /** Losses of ephemeral messages, as members have noticed them. */
  readonly losses: EphemeralLoss[] = [];
  /** Nodes that were told that their disk is not the admitted one. */
  readonly refused: number[] = [];
  readonly elections: ElectionNotice[] = [];
  readonly network: MemoryNetwork;
  /** The disks, by node: they outlive a restart. */
  readonly disks = new Map<number, MemberDisk>();
  /** How far the wall clock of a node is ahead, by node; it may be changed at any time. */
  readonly wallErrorsUs = new Map<number, number>();
  readonly #ids: UuidMinter;

  readonly #engineLimits: EngineLimits;
  readonly #cipherOf: EngineOptions['routeCipherOf'];

  private constructor(
    engineLimits: Partial<EngineLimits>,
    cipherOf: EngineOptions['routeCipherOf'],
  ) {
    this.#cipherOf = cipherOf;
    this.#engineLimits = { ...ENGINE_LIMITS_DEFAULT, ...engineLimits };
    const { time } = this;
    const limits = TRANSPORT_LIMITS_DEFAULT;
    this.network = new MemoryNetwork({ clock: time, scheduler: time, limits, latencyUs: 200 });
    this.#ids = new UuidMinter(time, new SeededRng(3));
  }

  /** @param holds the cluster version that each founder is held at, by id. */
  static async start(
    holds: Readonly<Record<number, number>> = {},
    engineLimits: Partial<EngineLimits> = {},
    cipherOf?: EngineOptions['routeCipherOf'],
  ): Promise<TestMembers> {
    const cluster = new TestMembers(engineLimits, cipherOf);
    const founders = [1, 2, 3];
    const started = [];
    for (const id of founders) started.push(await cluster.add(id, founders, { hold: holds[id] }));
    await cluster.time.pass(5_000_000);
    await Promise.all(started.map(({ start }) => start));
    return cluster;
  }

  /** Opens one more; `configured` is whom it knows, and founds the cluster unless it joins. */
  async add(
    id: number,
    configured: readonly number[],
    {
      isJoining = false,
      incarnation = 100 + id,
      hold,
      disk = newDisk(incarnation),
    }: AddOptions = {},
  ): Promise<{ readonly start: Promise<void> }> {
    const { dataVersion } = disk;
    // A restarted member must not mint the request ids of its previous run.
    const restartSeed =
      this.disks.get(id)?.dataVersion === dataVersion ? this.time.monotonicUs() : 0;
    this.disks.set(id, disk);
    const peers = configured.map((other) => other as NodeId);
    const member = await Member.open({
      nodeId: id as NodeId,
      ...diskOptions(disk, (error) => this.failures.push(error)),
      snapshots: new MemorySnapshotStore(disk.log, disk.checkpoints),
      dataVersion,
      clusterVersionMax: hold,
      clock: this.clockOf(id),
      rng: new SeededRng(id + incarnation + restartSeed),
      scheduler: this.time,
      engineLimits: this.#engineLimits,
      routeCipherOf: this.#cipherOf,
      limits: BROKER_LIMITS_DEFAULT,
      electionMs: 1000,
      heartbeatMs: 100,
      genesis: { clusterId: [id, 2, 3, 4], hashKey: Uint32Array.of(5, 6, 7, 8) },
      onInternalError: this.onInternalError,
      configured: new Map(peers.map((other) => [other, placeOf(other)])),
      voters: peers.filter((other) => !isJoining || other !== id),
      facts: { hostname: `host-${id}`, version: '0.0.0' },
      ephemeral: EPHEMERAL_LIMITS_DEFAULT,
      onEphemeralLoss: (loss) => this.losses.push(loss),
      onElection: (notice) => this.elections.push(notice),
      onIdentityRefused: () => this.refused.push(id),
      openTransport: (local) =>
        this.network.create(
          id as NodeId,
          peers.map((other) => ({ id: other, address: placeOf(other).raft })),
          local.versions.range,
        ),
    });
    this.members.set(id, member);
    return { start: member.start() };
  }

  /** Stops a founder and starts it again on its disk. */
  restart(id: number, hold?: number): Promise<void> {
    return this.restartTogether([id], hold);
  }

  /** Restarts several members at once. If that is all of them, no running member knows the log's time. */
  async restartTogether(ids: readonly number[], hold?: number): Promise<void> {
    await this.finish(Promise.all(ids.map((id) => this.member(id).stop())));
    const opened = ids.map((id) => {
      const before = this.disks.get(id)!;
      const disk = { ...before, ...afterCrash(before) };
      return this.add(id, [1, 2, 3], { hold, disk });
    });
    const starts = await this.finish(Promise.all(opened));
    await this.finish(Promise.all(starts.map(({ start }) => start)), 5_000_000);
  }

  clockOf(id: number): Clock {
    return {
      wallUs: () => this.time.wallUs() + (this.wallErrorsUs.get(id) ?? 0),
      monotonicUs: () => this.time.monotonicUs(),
    };
  }

  member(id: number): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  /** The member that leads in the highest term. */
  get leader(): Member {
    const [newest] = [...this.members.values()]
      .filter(({ local }) => local.isLeader)
      .toSorted((a, b) => b.local.raftStatus.term - a.local.raftStatus.term);
    if (newest === undefined) throw new Error('no member leads');
    return newest;
  }

  /** Members that do not lead. */
  get followers(): readonly Member[] {
    return [...this.members.values()].filter((member) => member !== this.leader);
  }

  /** Drops all traffic from and to a member. */
  isolate(member: Member): void {
    for (const other of this.members.values()) {
      if (other === member) continue;
      this.network.cut(idOf(member), idOf(other));
      this.network.cut(idOf(other), idOf(member));
    }
  }

  /** Undoes {@link isolate}. */
  heal(member: Member): void {
    for (const other of this.members.values()) {
      this.network.heal(idOf(member), idOf(other));
      this.network.heal(idOf(other), idOf(member));
    }
  }

  push(member: Member, id: string, waitUs = 30_000_000): Promise<Outcome> {
    const { broker } = member;
    const { hashKey } = broker;
    const command = pushCommand([{ queue: 'q', id }], { idBase: this.#ids.mint(1), hashKey });
    return broker.submit(command, { deadlineUs: this.time.monotonicUs() + waitUs });
  }

  pop(
    member: Member,
    options: {
      readonly waitUs?: number;
      readonly signal?: AbortSignal;
      readonly autoAck?: boolean;
    } = {},
  ): Promise<Outcome> {
    const { waitUs, autoAck = false } = options;
    const command = popCommand({ queue: 'q', batch: 10, autoAck }, this.#ids.mint(1));
    return member.broker.pop(command, {
      deadlineUs: this.time.monotonicUs() + (waitUs ?? 30_000_000),
      wait: waitUs !== undefined,
      signal: options.signal ?? new AbortController().signal,
    });
  }

  /** Advances time, then awaits a pending response. */
  async finish<T>(response: Promise<T>, passUs = 1_000_000): Promise<T> {
    response.catch(() => {});
    await this.time.pass(passUs);
    return response;
  }
}

function newDisk(incarnation: number): MemberDisk {
  const dataVersion = {
    current: CLUSTER_VERSION_MIN,
    raise: (version: number): Promise<void> => {
      dataVersion.current = version;
      return Promise.resolve();
    },
  };
  return { ...emptyDisk(incarnation), dataVersion };
}

/** The advertised address of a test member. */
function placeOf(id: number): { readonly raft: string; readonly http: string } {
  return { raft: `node-${id}:7400`, http: `node-${id}:6632` };
}

function idOf(member: Member): NodeId {
  return member.local.raftStatus.id;
}
