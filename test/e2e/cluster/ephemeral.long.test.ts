// Ephemeral messages of three real processes: what is lost, moved and delivered again when members come and
// go. Prints a table of it.

import { ownerOf } from '@queen-ts/ephemeral';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { afterAll, afterEach, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { expectJson } from '../../support/http-client.ts';
import { MemberCluster } from './harness/member-cluster.ts';
import type { MemberProcess } from './harness/member-process.ts';
import { JOIN, MembershipRoutes } from './harness/membership.ts';

const QUEUE = 'presence';
const PARTITION_COUNT = 60;
/** Messages of a partition. */
const DEPTH = 5;
const TOTAL = PARTITION_COUNT * DEPTH;

/** A member that is silent for so long owns nothing (`QUEEN_EPHEMERAL_MEMBER_TTL_MS`). */
const MEMBER_TTL_MS = 4000;
const TAKE_OVER_MS = 20_000;

interface Message {
  readonly id: string;
  readonly partition: string;
  readonly payload: { readonly n: number };
  readonly attempts: number;
}

/** What became of the messages that one member held. */
interface Movement {
  readonly event: string;
  readonly held: number;
  readonly lost: number;
  readonly moved: number;
  readonly redelivered: number;
}

const clusters: MemberCluster[] = [];
const movements: Movement[] = [];

afterEach(async () => {
  await Promise.all(clusters.splice(0).map((cluster) => cluster.dispose()));
});

afterAll(() => {
  const rows = movements.map(({ event, held, lost, moved, redelivered }) =>
    [event.padEnd(34), ...[held, lost, moved, redelivered].map((n) => String(n).padStart(13))].join(
      '',
    ),
  );
  const head = [
    'event'.padEnd(34),
    ...['held', 'lost', 'moved', 'redelivered'].map((it) => it.padStart(13)),
  ];
  process.stdout.write(`\n${[head.join(''), ...rows].join('\n')}\n\n`);
});

async function found(
  options: { readonly hasSpare?: boolean; readonly hasRelays?: boolean } = {},
): Promise<MemberCluster> {
  const cluster = await MemberCluster.found({ size: 3, ...options });
  clusters.push(cluster);
  await ownersKnown(cluster);
  return cluster;
}

/** A push is taken as soon as the leader has said who owns what. */
async function ownersKnown(cluster: MemberCluster): Promise<void> {
  await eventually('owners', async () => {
    for (const id of cluster.members) {
      const pushes = Array.from({ length: 12 }, (_, i) =>
        push(cluster.member(id), `probe${i}`, [0]),
      );
      if ((await Promise.all(pushes)).some((status) => status !== 201)) return false;
    }
    const held = await Promise.all(cluster.members.map((id) => heldBy(cluster.member(id))));
    return held.every((count) => count > 0);
  });
  const { client } = cluster.member(cluster.members[0]!);
  await client.request('DELETE', `/api/v1/ephemeral/queue/${QUEUE}`);
}

async function push(
  { client }: MemberProcess,
  partition: string,
  numbers: readonly number[],
): Promise<number> {
  const messages = numbers.map((n) => ({ payload: { n } }));
  const body = JSON.stringify({ queue: QUEUE, partition, messages });
  return (await client.request('POST', '/api/v1/ephemeral/push', { body })).status;
}

async function fill(member: MemberProcess, from = 0): Promise<void> {
  for (let p = 0; p < PARTITION_COUNT; p += 1) {
    const numbers = Array.from({ length: DEPTH }, (_, i) => from + p * DEPTH + i);
    expect(await push(member, `p${p}`, numbers)).toBe(201);
  }
}

async function pop({ client }: MemberProcess, query: string): Promise<readonly Message[]> {
  const path = `/api/v1/ephemeral/pop?queue=${QUEUE}&${query}`;
  const { messages } = expectJson<{ messages: Message[] }>(await client.request('GET', path), 200);
  return messages;
}

/** Pops until nothing comes; whoever is named last is asked until it answers. */
async function drain(member: MemberProcess, group: string): Promise<readonly Message[]> {
  const found: Message[] = [];
  for (;;) {
    const messages = await pop(member, `group=${group}&batch=50`);
    if (messages.length === 0) return found;
    found.push(...messages);
  }
}

async function heldBy({ client }: MemberProcess): Promise<number> {
  const { queues } = expectJson<{ queues: { queue: string; depth: number }[] }>(
    await client.request('GET', '/api/v1/ephemeral/queues'),
    200,
  );
  return queues.find(({ queue }) => queue === QUEUE)?.depth ?? 0;
}

async function metric({ client }: MemberProcess, name: string): Promise<number> {
  const { text } = await client.request('GET', '/metrics/prometheus');
  return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
}

/** How many of the members that run have counted a loss. */
async function wipes(cluster: MemberCluster): Promise<number> {
  const running = cluster.members.map((id) => cluster.member(id)).filter((it) => it.isRunning);
  const counts = await Promise.all(running.map((it) => metric(it, 'queen_ephemeral_wipes_total')));
  return counts.reduce((sum, count) => sum + count, 0);
}

/** The partitions that a member owns when all of `members` live. */
function partitionsOf(member: number, members: readonly number[]): readonly string[] {
  return Array.from({ length: PARTITION_COUNT }, (_, p) => `p${p}`).filter(
    (partition) => ownerOf(members, { tenant: DEFAULT_TENANT, queue: QUEUE, partition }) === member,
  );
}

/** Order within each partition, and nothing twice. */
function expectOrder(messages: readonly Message[]): void {
  const newest = new Map<string, number>();
  for (const { partition, payload } of messages) {
    expect(payload.n).toBeGreaterThan(newest.get(partition) ?? -1);
    newest.set(partition, payload.n);
  }
}

function linesWith(cluster: MemberCluster, text: string): number {
  const logs = cluster.members.map((id) => cluster.member(id).log);
  return logs.join('\n').split(text).length - 1;
}

test.each(['leader', 'follower'])('a %s that is stopped hands everything over', async (role) => {
  const cluster = await found();
  const leader = await cluster.electedLeader();
  const leaving = role === 'leader' ? leader : cluster.members.find((id) => id !== leader)!;
  const staying = cluster.member(cluster.members.find((id) => id !== leaving)!);
  // Both groups want everything from now on; one is done with a part when the member stops.
  for (const group of ['done', 'busy']) expect(await pop(staying, `group=${group}`)).toEqual([]);
  await fill(staying);
  const settled = await pop(staying, 'group=done&batch=50');
  const acks = settled.map(({ id }) => ({ id }));
  const body = JSON.stringify({ queue: QUEUE, group: 'done', acks });
  await staying.client.request('POST', '/api/v1/ephemeral/ack', { body });
  const leased = await drain(staying, 'busy');
  expect(leased).toHaveLength(TOTAL);
  const held = await heldBy(cluster.member(leaving));
  expect(held).toBeGreaterThan(0);
  expect(await cluster.terminate(leaving)).toBe(0);
  const again = await drain(staying, 'busy');
  const rest = await drain(staying, 'done');
  expectOrder(again);
  expectOrder(rest);
  expect(again.every(({ attempts }) => attempts === 1)).toBe(true);
  expect(settled.length + rest.length).toBe(TOTAL);
  expect(await wipes(cluster)).toBe(0);
  const redelivered = again.length;
  movements.push({ event: `${role} stopped (SIGTERM)`, held, lost: 0, moved: held, redelivered });
  expect(redelivered).toBe(held);
});

test.each(['leader', 'follower'])(
  'a %s that is killed loses what it held, and says so once',
  async (role) => {
    const cluster = await found();
    const leader = await cluster.electedLeader();
    const victim = role === 'leader' ? leader : cluster.members.find((id) => id !== leader)!;
    const staying = cluster.member(cluster.members.find((id) => id !== victim)!);
    await fill(staying);
    const held = await heldBy(cluster.member(victim));
    const others = cluster.members.filter((id) => id !== victim).map((id) => cluster.member(id));
    await eventually('the others to know who holds something', async () => {
      const heard = await Promise.all(others.map((it) => metric(it, 'queen_ephemeral_holders')));
      return heard.every((count) => count === 3);
    });
    await cluster.kill(victim);
    // All partitions are owned by somebody again, after the time that a silent member has.
    await eventually(
      'new owners',
      async () => {
        const pushes = Array.from({ length: PARTITION_COUNT }, (_, p) =>
          push(staying, `p${p}`, [TOTAL]),
        );
        return (await Promise.all(pushes)).every((status) => status === 201);
      },
      TAKE_OVER_MS,
    );
    const survived = (await drain(staying, 'all')).filter(({ payload }) => payload.n < TOTAL);
    const lost = TOTAL - survived.length;
    expect(lost).toBe(held);
    // It may only be silent.
    expect(await wipes(cluster)).toBe(0);
    movements.push({ event: `${role} killed (SIGKILL)`, held, lost, moved: 0, redelivered: 0 });
    // It comes back empty and gets its share.
    await cluster.start(victim);
    await eventually('its share', async () => (await heldBy(cluster.member(victim))) > 0);
    await eventually('the loss to be counted', async () => (await wipes(cluster)) === 1);
    expect(linesWith(cluster, 'ephemeral messages are lost')).toBe(1);
  },
);

test('a member that is cut off stops taking pushes before others take over', async () => {
  const cluster = await found({ hasRelays: true });
  const leader = await cluster.electedLeader();
  const partition = partitionsOf(leader, cluster.members)[0]!;
  const others = cluster.members.filter((id) => id !== leader);
  const taken = { here: 0, there: 0 };
  const last = { hereMs: 0, firstThereMs: Infinity };
  const pushHere = async (): Promise<boolean> => {
    const isTaken = (await push(cluster.member(leader), partition, [taken.here])) === 201;
    if (isTaken) {
      taken.here += 1;
      last.hereMs = performance.now();
    }
    return isTaken;
  };
  const pushThere = async (): Promise<boolean> => {
    const isTaken =
      (await push(cluster.member(others[0]!), partition, [1_000_000 + taken.there])) === 201;
    if (isTaken) {
      taken.there += 1;
      last.firstThereMs = Math.min(last.firstThereMs, performance.now());
    }
    return isTaken;
  };
  expect(await pushHere()).toBe(true);
  cluster.links.separate([leader], others);
  await Promise.all([
    eventually('the end of the old owner', async () => !(await pushHere()), TAKE_OVER_MS),
    eventually('the new owner', pushThere, TAKE_OVER_MS),
  ]);
  expect(last.hereMs - last.firstThereMs).toBeLessThan(MEMBER_TTL_MS);
  const held = await heldBy(cluster.member(leader));
  expect(held).toBe(taken.here);
  cluster.links.heal();
  // What the old owner took comes to the new one. A worker that gets it before that gets it once more.
  const seen = new Set<number>();
  await eventually('all messages', async () => {
    const messages = await drain(cluster.member(others[0]!), 'all');
    for (const { payload } of messages) seen.add(payload.n);
    return seen.size === taken.here + taken.there;
  });
  movements.push({
    event: 'leader cut off, then back',
    held,
    lost: 0,
    moved: held,
    redelivered: 0,
  });
});

test('a member that is added gets its share', async () => {
  const cluster = await found({ hasSpare: true });
  const { process: joining, place } = cluster.spare!;
  const [first] = cluster.members.map((id) => cluster.member(id)) as [MemberProcess];
  await fill(first);
  await joining.start(JOIN);
  const routes = new MembershipRoutes(first.client);
  await routes.join(joining, place);
  const members = [...cluster.members, place.id];
  const partitions = partitionsOf(place.id, members);
  const held = partitions.length * DEPTH;
  await eventually('its share', async () => (await heldBy(joining)) === held);
  const all = await drain(joining, 'all');
  expectOrder(all);
  expect(all).toHaveLength(TOTAL);
  expect(await wipes(cluster)).toBe(0);
  movements.push({ event: 'member added', held, lost: 0, moved: held, redelivered: 0 });
});

test.for([
  { what: 'to the owner', directions: [[0, 1]] },
  { what: 'from the owner', directions: [[1, 0]] },
  {
    what: 'in both directions',
    directions: [
      [0, 1],
      [1, 0],
    ],
  },
])('no request fails when the link between the followers goes silent $what', async (link) => {
  const cluster = await found({ hasRelays: true });
  const leader = await cluster.electedLeader();
  const followers = cluster.members.filter((id) => id !== leader);
  const [at, far] = followers.map((id) => cluster.member(id)) as [MemberProcess, MemberProcess];
  const numbers = Array.from({ length: PARTITION_COUNT }, (_, n) => n);
  const pushAll = async (member: MemberProcess, from: number): Promise<void> => {
    const statuses = await Promise.all(numbers.map((n) => push(member, `p${n}`, [from + n])));
    expect(new Set(statuses)).toEqual(new Set([201]));
  };
  for (const [from, to] of link.directions) cluster.links.block(followers[from!]!, followers[to!]!);
  await Promise.all([pushAll(at, 0), pushAll(far, PARTITION_COUNT)]);
  const { client } = at;
  const path = `/api/v1/ephemeral/queues/${QUEUE}/depth?allNodes=true`;
  expect((await client.request('GET', path)).status).toBe(200);

  // The handover crosses the same link.
  expect(await cluster.terminate(far.id)).toBe(0);
  const stored = (await drain(at, 'g')).map(({ payload }) => payload.n);
  expect(stored.toSorted((a, b) => a - b)).toEqual([
    ...numbers,
    ...numbers.map((n) => n + PARTITION_COUNT),
  ]);
  expect(await wipes(cluster)).toBe(0);
});
