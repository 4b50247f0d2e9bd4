// Nodes are killed at each step of seeding, of a switch and of a promotion, while clients use both sites.

import { setTimeout as pause } from 'node:timers/promises';
import { SeededRng } from '@queen-ts/base';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { testSeed } from '../../../support/seeds.ts';
import { pushSome } from '../backup/operator.ts';
import { checkLog } from '../checkers/log.ts';
import { readContents } from '../workloads/contents.ts';
import { LogWorkload } from '../workloads/log-workload.ts';
import { MemberClient } from '../workloads/member-client.ts';
import { repeated, Site, WAIT_MS } from './site.ts';

const SEED = testSeed();
const TIMEOUT = { timeout: 900_000 };

/** Before and after the stop is durable, the vote, the first entries, and the promotion's entry. */
const PROMOTION_STEPS = [1, 2, 3, 4, 5, 6, 7, 8];
const SEED_STEPS = 24;

/** The source is fenced by then, and the command only waits for nodes that were killed. */
const FULL_LOAD_MS_MAX = 3000;

/** Pauses after every request, which leaves the CPU to nodes that start. */
class PatientClient extends MemberClient {
  /** Until then it pauses only after a failure, since half of the nodes refuse at once. */
  static hurriesUntilMs = 0;

  override async ask(...request: Parameters<MemberClient['ask']>) {
    const asked = await super.ask(...request);
    if (performance.now() > PatientClient.hurriesUntilMs) await pause(400);
    else if (asked.outcome.kind !== 'ok') await pause(50);
    return asked;
  }
}

async function underFullLoad(work: () => Promise<unknown>) {
  PatientClient.hurriesUntilMs = performance.now() + FULL_LOAD_MS_MAX;
  await work().finally(() => (PatientClient.hurriesUntilMs = 0));
}

async function startLoad(urls: string[]) {
  let streams = 0;
  const rng = () => new SeededRng(SEED + streams++);
  const workload = new LogWorkload({ client: () => new PatientClient(urls, rng()), rng });
  await workload.prepare();
  const stopper = new AbortController();
  const running = workload.run(stopper.signal);
  const stop = () => (stopper.abort(), running);
  onTestFinished(stop);
  const confirmed = () => workload.pushes.filter(({ outcome }) => outcome.kind === 'ok').length;
  const progress = async () => {
    const before = confirmed();
    await underFullLoad(() => expect.poll(confirmed).toBeGreaterThan(before + 20));
  };
  const contentsOf = async (site: Site) => {
    const client = new MemberClient(site.urls, rng());
    onTestFinished(() => client.close());
    return readContents(client, workload.reads);
  };
  return { workload, stop, progress, contentsOf };
}

/** Every node has the same promotion, and takes writes. */
async function expectOneCluster(site: Site, generation: number) {
  const promotions = new Set<string>();
  for (const node of site.nodes) {
    const link = await node.until('promoted', (it) => it.role === 'promoted');
    expect(link.generation).toBe(generation);
    promotions.add(JSON.stringify([link.sinceUs, link.position]));
    const write = () => pushSome(node.client, { name: `${generation}-${node.id}`, count: 1 });
    await eventually('a write', write, WAIT_MS);
  }
  expect(promotions.size).toBe(1);
  return site.nodes[0].link();
}

test('a node that is killed at a step of its seeding ends with a whole copy', TIMEOUT, async () => {
  const [source, standby] = [await Site.plan(1), await Site.plan(1)];
  await source.start();
  const load = await startLoad(source.urls);
  const [node] = standby.follow(source).nodes;
  for (let step = 1; step <= SEED_STEPS; step += 1) {
    await standby.wipe();
    await node.spawn({ DIE_AT_STEP: String(step) });
    expect((await node.exited(WAIT_MS)).signal, node.log).toBe('SIGKILL');
    await standby.start();
    await standby.caughtUp(source);
  }
  await load.stop();
  await standby.caughtUp(source);

  const contents = await load.contentsOf(standby);
  expect(checkLog(load.workload.pushes, contents)).toMatchObject({ status: 'PASS' });
});

/** Resolves once the victims are dead. `ended` tells when the command has ended. */
type Fault = (source: Site, standby: Site, run: () => Promise<unknown>) => Promise<void>;

/** Kills a node of either site as soon as the source's status is as described. */
const when =
  (side: 'source' | 'standby', isTime): Fault =>
  async (source, standby, run) => {
    const leader = await source.leader();
    let hasEnded = false;
    const running = run().then(() => (hasEnded = true));
    await leader.until('the step', (link) => hasEnded || isTime(link));
    await (side === 'source' ? leader : standby.nodes[SEED % 3]!).kill();
    await running;
  };

const atStep =
  (step: number, count: number): Fault =>
  async (_, standby, run) => {
    const victims = standby.nodes.slice(0, count);
    for (const node of victims) await node.ask(step as never);
    await run();
    for (const node of victims) await node.kill();
  };

const isFenced = ({ fence }) => fence !== undefined;
const isHandedOver = ({ fence }) => fence?.successors.length > 0;
const SWITCH_FAULTS: Fault[] = [
  when('source', () => true),
  when('source', isFenced),
  when('source', isHandedOver),
  when('standby', isFenced),
  when('standby', isHandedOver),
  ...PROMOTION_STEPS.map((step) => atStep(step, 1)),
  ...[2, 5].map((step) => atStep(step, 3)),
];

test('switches there and back lose nothing, whichever step is interrupted', TIMEOUT, async () => {
  let [source, standby] = await Site.pair(3);
  const urls = [...source.urls, ...standby.urls];
  const load = await startLoad(urls);
  for (const [round, fault] of SWITCH_FAULTS.entries()) {
    if (round > 0) {
      await standby.wipe();
      await standby.follow(source).start();
    }
    await load.progress();
    const run = () => source.command('switch', '--to', standby.urls.join(','));
    await underFullLoad(() => fault(source, standby, run));
    await Promise.all([source.start(), standby.revive()]);

    expect(await repeated(run)).toContain('nothing was lost');
    await expectOneCluster(standby, round + 1);
    for (const node of source.nodes) await node.until('fenced', (it) => it.role === 'fenced');
    await load.progress();
    [source, standby] = [standby, source];
  }
  await load.stop();
  urls.splice(0, urls.length, ...source.urls);
  PatientClient.hurriesUntilMs = Infinity;
  await load.workload.settle();

  for (const verdict of load.workload.judge(await load.contentsOf(source)))
    expect(verdict).toMatchObject({ status: 'PASS' });
});

const DISASTERS = PROMOTION_STEPS.map((step) => ({ step, count: step % 2 === 0 ? 3 : 1 }));

test.for(DISASTERS)(
  'promotions at once give one cluster with a prefix, if $count of its nodes die at step $step',
  TIMEOUT,
  async ({ step, count }) => {
    const [source, standby] = [await Site.plan(1), await Site.plan(3)];
    await source.start();
    await standby.follow(source).start();
    const load = await startLoad(source.urls);
    await load.progress();
    await underFullLoad(() => standby.caughtUp(source).then(() => source.kill()));
    await load.stop();
    const promoteEverywhere = () =>
      Promise.allSettled(
        standby.nodes.map((it) => it.client.post('/api/v1/system/link/promote', {})),
      );
    await atStep(step, count)(source, standby, promoteEverywhere);
    await standby.revive();
    await repeated(() => standby.command('promote'));

    // A node that copied more than the majority keeps that, and stays out.
    const links = await Promise.all(
      standby.nodes.map((node) =>
        node.until(
          'promoted or left out',
          (it) => it.role === 'promoted' || it.follower?.error?.includes('has copied up to'),
        ),
      ),
    );
    const nodes = standby.nodes.filter((_, i) => links[i]!.role === 'promoted');
    expect(nodes.length).toBeGreaterThan(1);
    const promoted = { nodes, urls: nodes.map(({ url }) => url) } as unknown as Site;
    const { copiedUntil, fenced } = await expectOneCluster(promoted, 1);
    expect(fenced).toBe(false);
    const untilUs = (Date.parse(copiedUntil!) - performance.timeOrigin) * 1000;
    const promised = load.workload.pushes.map((push) =>
      push.outcome.kind === 'ok' && push.endUs >= untilUs
        ? { ...push, outcome: { kind: 'unknown' as const, reason: 'after the time' } }
        : push,
    );
    const contents = await load.contentsOf(promoted);
    expect(checkLog(promised, contents)).toMatchObject({ status: 'PASS' });

    await source.start();
    const [whole] = await load.contentsOf(source);
    for (const [partition, held] of contents[0]!.partitions)
      expect(held).toEqual(whole!.partitions.get(partition)!.slice(0, held.length));
    await source.nodes[0].until('fenced', (it) => it.role === 'fenced');
  },
);
