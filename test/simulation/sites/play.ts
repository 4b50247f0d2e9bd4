// A run with two sites, both under faults. The standby takes over by a switch, or after the loss of its source, which then
// returns. No reader may see a gap or a repeat, and one is sent back only if it has read beyond the fork of a disaster.

import { formatUuid, UuidMinter } from '@queen-ts/base';
import { pushCommand } from '@queen-ts/engine/testing';
import { Client } from '../clients/client.ts';
import { ScriptRunner } from '../clients/script-runner.ts';
import { payloadWith, Values } from '../facts/message-value.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { TENANT, insist } from '../mixed/scene.ts';
import { Cluster } from '../nodes/cluster.ts';
import { NO_DISK_BUGS } from '../nodes/disk-bugs.ts';
import { NOTHING_ESCAPES, textOf } from '../world/escapes.ts';
import { World } from '../world/world.ts';
import { Link } from './link.ts';
import { changeSite } from './operator.ts';
import { PLACE, READERS } from './readers.ts';
import { Site, submit, tolerate } from './site.ts';

const READERS_CONTINUE = 'readers continue at the other site';
const WRITES_SURVIVE = 'a change of site loses only what it reports';

const THINK_US = 100_000;
const WAIT_US = 300_000;
const GOAL_US = 60_000_000;

/** The clients of one site's features. */
interface SiteClients {
  startFeatures(): void;
  stopFeatures(): void;
  /** Drains the cluster, and checks it as any other. */
  finish(): Promise<void>;
}

export async function playSites(
  source: Cluster,
  clientsOf: (site: Cluster, values: Values) => SiteClients,
): Promise<void> {
  const { seed, profile } = source.world;
  // The other clients check a history that is all their own, which a standby does not have.
  const {
    popMode = false,
    timers = false,
    routes = false,
    awkwardNames = false,
  } = profile.features;
  const features = { popMode, timers, routes, awkwardNames };
  const world = new World({
    seed: (seed + 2 ** 30) >>> 0,
    profile: { ...profile, features, nodes: profile.sites!.nodes },
    isTraced: false,
    source: source.world,
  });
  const standby = new Cluster(world, NO_DISK_BUGS, source);
  const values = new Values();
  const clients = [clientsOf(source, values), clientsOf(standby, values)] as const;
  await new SitesRun(new Site(source), new Site(standby), values).play(clients);
  if (world.violation === undefined) await clients[1].finish();
}

class SitesRun {
  readonly #source: Site;
  readonly #standby: Site;
  readonly #world: World;
  readonly #link: Link;
  readonly #isSwitch: boolean;
  /** By value, the latest wall clock of its site when its push was acknowledged. */
  readonly #acknowledgedUs = new Map<number, number>();
  readonly #values: Values;
  #phase: 'before' | 'moving' | 'moved' | 'ending' = 'before';

  constructor(source: Site, standby: Site, values: Values) {
    this.#values = values;
    this.#source = source;
    this.#standby = standby;
    this.#world = source.cluster.world;
    this.#link = new Link(source, standby);
    this.#isSwitch = this.#world.profile.sites!.change === 'switch';
  }

  async play(features: readonly [source: SiteClients, standby: SiteClients]): Promise<void> {
    const [source, standby] = [this.#source.cluster, this.#standby.cluster];
    const { safetyUs } = this.#world.profile;
    const { dice } = this.#source;
    const nemeses = [new Nemesis(source), new Nemesis(standby)] as const;
    const clients = [source, standby].map(
      (it, number) => new Client(it, this.#values, { number, role: 'any', isEntityLoad: false }),
    );
    source.start();
    await this.#until('the topic exists', this.#spawn(this.#createTopic()));
    clients[0]!.start();
    features[0].startFeatures();
    const haveWritten = this.#spawn(this.#write(this.#source), this.#write(this.#standby));
    const haveRead = this.#spawn(
      ...Object.keys(READERS).flatMap((kind) =>
        [1, 10].map((slowness) => this.#read(kind, slowness, haveWritten)),
      ),
    );
    for (const node of standby.nodes)
      await this.#until('a mirror is seeded', this.#spawn(this.#link.seed(node)));
    for (const nemesis of nemeses) nemesis.start();
    await this.#pass(dice.below(safetyUs / 2));
    if (this.#world.violation !== undefined) return;
    if (!this.#isSwitch) await this.#loseSource(nemeses[0]);
    this.#phase = 'moving';
    const operators = Array.from({ length: dice.pick([1, 1, 2]) }, () =>
      changeSite(this.#source, this.#standby, this.#link),
    );
    const hasChanged = this.#spawn(...operators);
    clients[1]!.start();
    features[1].startFeatures();
    await this.#pass(safetyUs / 2);
    for (const nemesis of nemeses.slice(this.#isSwitch ? 0 : 1)) nemesis.heal();
    await this.#until('the standby is promoted', hasChanged);
    this.#phase = 'moved';
    features[0].stopFeatures();
    this.#link.cutIds.clear();
    nemeses[0].heal();
    await this.#until(
      'the source is fenced',
      () => source.observer.committed.engine.site.fence !== undefined,
    );
    await this.#replaceHalted(nemeses[1]);
    // A quota of the mixed workload may keep its timers from firing.
    const lift = insist({ kind: 'setQuota', tenant: TENANT, quota: undefined });
    const lifted = new Promise<void>((done) => new ScriptRunner(standby, 2400).run(lift, done));
    await this.#until('the quota is lifted', this.#spawn(lifted));
    await this.#pass(5 * THINK_US);
    features[1].stopFeatures();
    this.#phase = 'ending';
    for (const client of clients) client.retryOnly();
    await this.#until('every reader reaches the end', () => haveRead() && !clients[1]!.isBusy);
    if (this.#world.violation === undefined) this.#judgeWrites();
  }

  /** The mirrors lose the source one by one, so their logs differ. With only the link lost, the source goes on. */
  async #loseSource(nemesis: Nemesis): Promise<void> {
    const { dice, cluster } = this.#source;
    for (const { id } of this.#standby.cluster.nodes) {
      this.#link.cutIds.add(id);
      await this.#pass(dice.below(2 * THINK_US));
    }
    // The mirror with the longest log may miss the promotion.
    if (dice.chance(0.3)) this.#standby.cluster.nodes.at(-1)!.pause();
    if (this.#world.profile.sites!.change !== 'siteLost') return;
    nemesis.heal();
    for (const node of cluster.nodes) {
      node.isHeldDown = true;
      node.crash('with its site');
    }
  }

  /** Every mirror must join, or halt because it is beyond the fork. It then gets an empty disk, as its error advises. */
  async #replaceHalted(nemesis: Nemesis): Promise<void> {
    const { nodes } = this.#standby.cluster;
    await this.#until('every mirror joins or halts', () =>
      nodes.every(
        ({ disk, running }) =>
          disk.mirrorFile!.halted !== undefined || running?.standby?.isStandby === false,
      ),
    );
    if (this.#world.violation !== undefined) return;
    for (const node of nodes.filter(({ disk }) => disk.mirrorFile!.halted !== undefined)) {
      if (this.#isSwitch || node.disk.lastIndex <= this.#promotion!.forkIndex)
        this.#world.violate('mirrors halt for a reason', node.disk.mirrorFile!.halted!);
      this.#world.count('mirrorBeyondFork');
      node.wipe();
    }
    nemesis.restore();
    await this.#pass(5 * THINK_US);
  }

  get #promotion() {
    return this.#standby.cluster.observer.committed.engine.site.promotion;
  }

  async #createTopic(): Promise<void> {
    const site = this.#source;
    const command = {
      kind: 'configure',
      queue: PLACE.queue,
      mode: 'merge',
      options: { kafkaPartitions: 1 },
      queueId: [1, 2, 3, 4],
    } as const;
    while (site.cluster.observer.ledger.liveQueues.length === 0) {
      await site.pause(THINK_US);
      await site
        .ask(site.leaderId, WAIT_US, (broker, deadlineUs) => submit(broker, deadlineUs, command))
        .catch(tolerate);
    }
  }

  /** Both sites get pushes all the time, and must refuse those that are not theirs to take. */
  async #write(site: Site): Promise<void> {
    const { nodes, observer } = site.cluster;
    const ids = new UuidMinter(nodes[0]!.clock, site.dice);
    while (this.#phase !== 'ending') {
      await site.pause(site.dice.below(THINK_US));
      const value = this.#values.nextValue();
      const items = [{ ...PLACE, data: payloadWith(value, 8) }];
      await site
        .ask(site.leaderId, WAIT_US, async (broker, deadlineUs) => {
          await submit(
            broker,
            deadlineUs,
            pushCommand(items, { idBase: ids.mint(1), hashKey: broker.hashKey }),
          );
          observer.history.acknowledge(value, PLACE.queue);
          this.#acknowledgedUs.set(value, Math.max(...nodes.map(({ clock }) => clock.wallUs())));
        })
        .catch(tolerate);
    }
  }

  async #read(kind: string, slowness: number, haveWritten: () => boolean): Promise<void> {
    const { dice } = this.#source;
    const seen: number[] = [];
    let [site, position, wentBack] = [this.#source, undefined, false];
    while (!haveWritten() || site === this.#source || seen.join() !== valuesOf(site).join()) {
      await site.pause(dice.below(THINK_US * (this.#phase === 'ending' ? 1 : slowness)));
      if (this.#phase !== 'before' && dice.chance(0.1)) site = this.#standby;
      // While an address moves, a reader may reach the former site again.
      else if (this.#phase === 'moving' && this.#isSwitch && dice.chance(0.1)) site = this.#source;
      const nodeId = site.anyId;
      const page = await site.ask(nodeId, WAIT_US, READERS[kind](position)).catch(tolerate);
      if (page === undefined) continue;
      const what = `the ${kind} reader at ${JSON.stringify(position)}, on node ${nodeId} of the ${site === this.#source ? 'source' : 'standby'},`;
      if (page.kept !== undefined) {
        if (!this.#isBeyondFork(seen, position))
          this.#world.violate(READERS_CONTINUE, `${what} is sent back without a reason`);
        [seen.length, wentBack] = [page.kept, true];
      }
      seen.push(...page.values);
      ({ position } = page);
      if (!isPrefix(seen, this.#source) && !isPrefix(seen, this.#standby))
        this.#world.violate(
          READERS_CONTINUE,
          `${what} has read what no site holds: ${seen.join()}`,
        );
    }
    this.#world.count(`${kind}${wentBack ? 'WentBack' : 'Continued'}`);
  }

  /** A position in the feed also covers the entries of other queues. */
  #isBeyondFork(seen: readonly number[], { from, clusterId }): boolean {
    const promotion = this.#promotion;
    if (this.#isSwitch || promotion === undefined) return false;
    if (from === undefined) return !isPrefix(seen, this.#standby);
    return clusterId === formatUuid(promotion.sourceId) && from > promotion.forkIndex + 1;
  }

  /** Forgets the writes that a disaster may lose. The final checks demand all others. */
  #judgeWrites(): void {
    const { ledger, history } = this.#standby.cluster.observer;
    const { copiedUntilUs, wasFenced } = this.#promotion!;
    this.#world.count(this.#isSwitch ? 'siteSwitched' : 'sitePromoted');
    if (wasFenced !== this.#isSwitch)
      this.#world.violate(WRITES_SURVIVE, `it reports fenced: ${wasFenced}`);
    for (const value of history.acknowledged.keys()) {
      if (ledger.placeOf(value) || !this.#source.cluster.observer.ledger.placeOf(value)) continue;
      if (this.#isSwitch || this.#acknowledgedUs.get(value)! < copiedUntilUs)
        this.#world.violate(WRITES_SURVIVE, `message ${value} is only at the source`);
      this.#world.count('writeLostWithSite');
      history.acknowledged.delete(value);
    }
  }

  /** Returns whether all tasks have ended. */
  #spawn(...tasks: Promise<void>[]): () => boolean {
    let isDone = false;
    Promise.all(tasks).then(
      () => (isDone = true),
      (error) => this.#world.violate(NOTHING_ESCAPES, textOf(error)),
    );
    return () => isDone;
  }

  #pass(durationUs: number, isOver?: () => boolean): Promise<void> {
    return this.#standby.cluster.run(this.#world.time.nowUs + durationUs, isOver);
  }

  async #until(goal: string, isTrue: () => boolean): Promise<void> {
    await this.#pass(GOAL_US, isTrue);
    if (this.#world.violation !== undefined || isTrue()) return;
    const states = this.#standby.cluster.nodes.map(({ disk, running }) =>
      JSON.stringify([
        disk.mirrorFile,
        running?.standby?.status().follower,
        running?.broker?.raftStatus,
      ]),
    );
    this.#world.violate('liveness', `not within ${GOAL_US} us: ${goal}\n${states.join('\n')}`);
  }
}

function valuesOf({ cluster }: Site): readonly number[] {
  return cluster.observer.ledger.partitionsOf(PLACE.queue)[0]?.values ?? [];
}

function isPrefix(seen: readonly number[], site: Site): boolean {
  const values = valuesOf(site);
  return seen.every((value, offset) => value === values[offset]);
}
