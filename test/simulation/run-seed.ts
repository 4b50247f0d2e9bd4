// One run: found the cluster, let clients work under faults, heal, and demand that everything comes to
// a good end. Equal seeds give equal runs.

import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { StreamRunners } from './clients/stream-runners.ts';
import { TimerClient } from './clients/timer-client.ts';
import type { CheckCounts } from './invariants/suite.ts';
import { Client } from './clients/client.ts';
import { Drain } from './clients/drain.ts';
import { EntityClients } from './clients/entity-clients.ts';
import { KafkaClients } from './clients/kafka/kafka-clients.ts';
import { KvClients } from './clients/kv-clients.ts';
import { LaneClient } from './clients/lane-client.ts';
import { MixedClients } from './clients/mixed-clients.ts';
import { NeighbourClients } from './clients/neighbour-clients.ts';
import { Sharer } from './clients/sharer.ts';
import { Values } from './facts/message-value.ts';
import { playEphemeral } from './ephemeral/play.ts';
import { playLastingFault } from './faults/lasting-fault.ts';
import { Nemesis } from './faults/nemesis.ts';
import { scheduleUpgrade } from './faults/rolling-upgrade.ts';
import { Cluster } from './nodes/cluster.ts';
import type { Mutant } from './mutants/mutant.ts';
import { NO_DISK_BUGS } from './nodes/disk-bugs.ts';
import { containEscapes } from './world/escapes.ts';
import { PROFILES } from './world/profiles.ts';
import type { ProfileName } from './world/profiles.ts';
import type { Profile } from './world/profile.ts';
import type { EventCounts } from './world/virtual-time.ts';
import { World } from './world/world.ts';
import type { Violation } from './world/world.ts';
import { RouteClient } from './clients/route-client.ts';

/** How a run is made. */
export interface RunOptions {
  readonly seed: number;
  readonly isTraced?: boolean;
  /** A planted bug. */
  readonly mutant?: Mutant | undefined;
  /** Settings, or the name of a profile. The default is the mutant's profile, or else `current`. */
  readonly profile?: Profile | ProfileName | undefined;
}

/** What a run came to. */
export interface RunResult {
  readonly seed: number;
  readonly violation: Violation | undefined;
  /** Equal for equal histories. */
  readonly fingerprint: number;
  readonly events: EventCounts;
  readonly faults: ReadonlyMap<string, number>;
  readonly checks: CheckCounts;
  readonly acknowledgedCount: number;
  readonly committedCount: number;
  readonly trace: readonly string[];
}

/** A healed cluster must elect a leader and store a message in this many election timeouts. */
const RECOVERY_ELECTION_TIMEOUTS = 10;

/** What the recovery may take on top: retries of the client and the way to it. */
const RECOVERY_US_MIN = 3_000_000;

/** Time for everything else after the recovery: leases that must run out, and the draining. */
const DRAIN_US = 60_000_000;

/** One worker finishes all flows, at a commit for each step, which can take over a minute on a slow network. */
const FLOWS_US = 2 * DRAIN_US;

/** Founding needs every node, and nothing disturbs it. */
const FOUNDING_US = 60_000_000;

/** Runs one seed. Never rejects: whatever the run throws or leaves rejected is its violation. */
export async function runSeed(options: RunOptions): Promise<RunResult> {
  // `VirtualTime` can drain the microtask queue only from inside a microtask.
  await Promise.resolve();
  const { seed, mutant } = options;
  const chosen = options.profile ?? mutant?.profile ?? 'current';
  const profile = typeof chosen === 'string' ? PROFILES[chosen](seed) : chosen;
  const world = new World({ seed, profile, isTraced: options.isTraced ?? false });
  // Only these runs load the server and the command line.
  const playSites = profile.sites && (await import('./sites/play.ts')).playSites;
  const takeOut = mutant?.install?.();
  let cluster: Cluster | undefined;
  let counted: Partial<RunResult> = {};
  try {
    await containEscapes(world, async () => {
      if (profile.ephemeral !== undefined) {
        counted = await playEphemeral(world, profile.ephemeral);
        return;
      }
      cluster = new Cluster(world, { ...NO_DISK_BUGS, ...mutant?.disk });
      if (playSites === undefined) await new Run(world, cluster).play();
      else await playSites(cluster, (site, values) => new Run(site.world, site, values));
    });
  } finally {
    takeOut?.();
  }
  return { ...resultOf(world, cluster), ...counted };
}

/** What came of a world; its cluster is missing when not even that could be made. */
function resultOf(world: World, cluster: Cluster | undefined): RunResult {
  const { seed, violation, time, faults, trace } = world;
  const observer = cluster?.observer;
  return {
    seed,
    violation,
    fingerprint: time.fingerprint,
    events: time.counts,
    faults,
    checks: observer?.suite.counts ?? new Map<string, number>(),
    acknowledgedCount: observer?.history.acknowledged.size ?? 0,
    committedCount: observer?.committed.lastIndex ?? 0,
    trace: trace.lines,
  };
}

class Run {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #clients: Client[] = [];
  readonly #sharers: readonly Sharer[];
  readonly #timers: TimerClient | undefined;
  readonly #routes: RouteClient | undefined;
  readonly #entities: EntityClients | undefined;
  readonly #mixed: MixedClients | undefined;
  readonly #neighbours: NeighbourClients | undefined;
  readonly #kafka: KafkaClients | undefined;
  readonly #kv: KvClients | undefined;
  readonly #stream: StreamRunners | undefined;
  readonly #topics: LaneClient | undefined;
  readonly #values: Values;

  constructor(world: World, cluster: Cluster, values = new Values()) {
    this.#values = values;
    this.#world = world;
    this.#cluster = cluster;
    const { features, neighbours } = world.profile;
    const { clients, readers } = world.profile.workload;
    for (let number = 0; number < clients + readers; number += 1) {
      const role = number < clients ? 'any' : 'reader';
      const isEntityLoad = features.entityLoad === true;
      this.#clients.push(new Client(cluster, this, { number, role, isEntityLoad }));
    }
    this.#sharers = Array.from({ length: features.popMode ? 3 : 0 }, (_, number) => {
      return new Sharer(cluster, number);
    });
    this.#timers = features.timers ? new TimerClient(cluster, this) : undefined;
    this.#routes = features.routes ? new RouteClient(cluster) : undefined;
    this.#entities = features.entities ? new EntityClients(cluster, this) : undefined;
    this.#mixed = features.mixed ? new MixedClients(cluster) : undefined;
    this.#neighbours = neighbours && new NeighbourClients(cluster, neighbours);
    this.#topics = features.topics ? new LaneClient(cluster, this) : undefined;
    this.#kafka = features.kafka ? new KafkaClients(cluster, this) : undefined;
    this.#kv = features.kv ? new KvClients(cluster) : undefined;
    this.#stream = features.stream ? new StreamRunners(cluster, this) : undefined;
  }

  nextValue(): number {
    return this.#values.nextValue();
  }

  /** Starts all clients but the ordinary ones. */
  startFeatures(): void {
    for (const client of [...this.#sharers, ...this.#others]) client?.start();
  }

  stopFeatures(): void {
    for (const client of [...this.#sharers, ...this.#others]) client?.stop();
  }

  get #others() {
    return [
      this.#timers,
      this.#topics,
      this.#kv,
      this.#stream,
      this.#kafka,
      this.#routes,
      this.#entities,
      this.#mixed,
      this.#neighbours,
    ];
  }

  async play(): Promise<void> {
    const world = this.#world;
    const { foundsInPeace, safetyUs, lastingFault, upgrade } = world.profile;
    const cluster = this.#cluster;
    cluster.start();
    scheduleUpgrade(cluster);
    if (foundsInPeace) await this.#until('the cluster is founded', FOUNDING_US, this.#isFounded);
    const nemesis = new Nemesis(cluster);
    if (lastingFault === undefined) nemesis.start();
    for (const client of this.#clients) client.start();
    this.startFeatures();
    if (lastingFault !== undefined) {
      await playLastingFault(cluster);
      nemesis.start();
    }
    await cluster.run(world.time.nowUs + safetyUs);
    if (world.violation !== undefined) return;
    if (upgrade !== undefined && this.#isUpgraded()) world.count('upgradedUnderFaults');
    for (const client of this.#others) client?.stop();
    nemesis.heal();
    await this.#recover();
    for (const sharer of this.#sharers) sharer.stop();
    nemesis.restore();
    if (upgrade)
      await this.#until('the cluster has the newest version', DRAIN_US, this.#isUpgraded);
    await this.finish();
  }

  /** Drains a healed cluster, and runs the final checks. */
  async finish(): Promise<void> {
    await this.#settle();
    await this.#agree();
    if (this.#world.violation === undefined) this.#cluster.observer.suite.tell('finished');
  }

  /** Every client finishes its work. */
  async #settle(): Promise<void> {
    for (const scripts of [this.#mixed, this.#neighbours]) {
      if (scripts === undefined) continue;
      await this.#until(
        () => scripts.goal,
        this.#world.profile.features.flows ? FLOWS_US : DRAIN_US,
        () => scripts.isDone,
      );
    }
    if (this.#kafka !== undefined) {
      await this.#until('the Kafka clients settle', DRAIN_US, () => this.#kafka!.isDone);
      this.#kafka.judge();
    }
    await this.#drain();
    if (this.#timers !== undefined) {
      await this.#until('every timer fires', DRAIN_US, () => this.#timers!.isDone);
    }
    if (this.#routes !== undefined) {
      await this.#until('every match is copied', DRAIN_US, () => this.#routes!.isDone);
    }
    if (this.#entities !== undefined) {
      await this.#until('every watcher reaches the end', DRAIN_US, () => this.#entities!.isDone);
    }
    if (this.#kv !== undefined) {
      await this.#until('every KV request ends', DRAIN_US, () => this.#kv!.isDone);
      this.#kv.judge();
    }
    if (this.#stream !== undefined) {
      await this.#until('every stream request ends', DRAIN_US, () => this.#stream!.isDone);
      this.#stream.judge();
    }
  }

  readonly #isFounded = (): boolean => this.#cluster.isFounded;

  readonly #isUpgraded = (): boolean =>
    this.#cluster.observer.committed.engine.clusterVersion === CLUSTER_VERSION_MAX;

  /** A leader is elected and takes what the clients still have to say. */
  async #recover(): Promise<void> {
    const { electionMs } = this.#world.profile;
    const withinUs = RECOVERY_ELECTION_TIMEOUTS * electionMs * 1000 + RECOVERY_US_MIN;
    for (const client of this.#clients) client.retryOnly();
    const { committed } = this.#cluster.observer;
    const committedBefore = committed.lastIndex;
    const openCount = (): number =>
      this.#clients.reduce((sum, client) => sum + client.openPushes.length, 0);
    const openBefore = openCount();
    await this.#until('a push gets through', withinUs, () => {
      return openBefore === 0 || openCount() < openBefore || committed.lastIndex > committedBefore;
    });
    // What is still on its way may be stored after a group was found empty.
    await this.#until('every push gets through', DRAIN_US, () => {
      return this.#clients.every((client) => !client.isBusy);
    });
  }

  /** Every group gets what is left for it. */
  async #drain(): Promise<void> {
    const { queues, groups } = this.#world.profile.workload;
    const drains: Drain[] = [];
    for (let q = 1; q <= queues; q += 1) {
      const names = Array.from({ length: groups }, (_, i) => `g${i + 1}`);
      this.#cluster.observer.history.groups.set(`q${q}`, names);
      for (const group of names) {
        drains.push(new Drain(this.#cluster, { queue: `q${q}`, group, number: drains.length }));
      }
    }
    for (const drain of drains) drain.start();
    await this.#until('every group is drained', DRAIN_US, () =>
      drains.every(({ isDone }) => isDone),
    );
  }

  /** Every node that can run has applied everything, and has no damaged segment. */
  async #agree(): Promise<void> {
    const { observer } = this.#cluster;
    const { memberships } = observer;
    await this.#until('every member applies everything and repairs its segments', DRAIN_US, () => {
      return memberships.members().every((node) => {
        if (node.isLost || node.disk.segmentDamage.isPresent) return false;
        // The disk has a repaired manifest a moment before the process uses it.
        if (node.process?.log?.messages.isDamaged) return false;
        const replica = node.running?.broker?.replica;
        return replica?.isCurrent === true && replica.appliedIndex === observer.committed.lastIndex;
      });
    });
  }

  async #until(
    what: string | (() => string),
    withinUs: number,
    isTrue: () => boolean,
  ): Promise<void> {
    const { time } = this.#world;
    await this.#cluster.run(time.nowUs + withinUs, isTrue);
    if (this.#world.violation !== undefined || isTrue()) return;
    const states = this.#cluster.nodes.map((node) => {
      const status = node.running?.broker?.status();
      if (status === undefined) return `node ${node.id} is not running`;
      const { role, term, leaderId, commitIndex, appliedIndex, lastIndex } = status;
      return `node ${node.id} ${role} t${term} leader ${leaderId} applied ${appliedIndex} commit ${commitIndex} last ${lastIndex}`;
    });
    const goal = typeof what === 'string' ? what : what();
    this.#world.violate('liveness', `not within ${withinUs} us: ${goal}\n  ${states.join('\n  ')}`);
  }
}
