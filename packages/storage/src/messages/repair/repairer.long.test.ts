import { describe, expect, it, vi } from 'vitest';

import { StoreHistory } from '../../testing/store-history.ts';
import { StoreNode } from '../../testing/store-node.ts';
import { decodeManifest, encodeManifest } from '../format/manifest.ts';
import type { Manifest } from '../format/manifest.ts';
import { openCopy } from './copies.ts';
import { CopyScan } from './copy-scan.ts';

const ENTRIES = 120;
const SEEDS = [1, 2, 3, 4, 5, 6];

/** Three members that cut, share and merge their files differently. The first may be behind. */
async function clusterOf(seed: number, firstIndex = ENTRIES) {
  const history = new StoreHistory({
    seed,
    entries: ENTRIES,
    partitions: seed % 2 ? 6 : 40,
    blockBytesMax: 900,
  });
  // Only a term that begins with its no-op gets a checksum.
  history.entries[0] = { ...history.entries[0]!, type: 'noop' };
  const scrub = { scrubUs: 1000, scrubBytesPerSecond: 1e12 };
  const nodes = [
    { mergeCount: 1000 },
    { moveBytes: 8192, directoryRows: 7 },
    { moveBytes: 5000, mergeCount: 3, pageBytes: 128 },
  ].map((limits) => new StoreNode(history, { ...limits, ...scrub }));
  for (const node of nodes) {
    node.peers = nodes.filter((it) => it !== node);
    await (await node.start()).applyTo(node === nodes[0] ? firstIndex : ENTRIES);
    await node.erase();
  }
  return nodes as [StoreNode, StoreNode, StoreNode];
}

const segmentsOf = (node: StoreNode) => (decodeManifest(node.disk.manifest!) as Manifest).segments;

async function run(nodes: StoreNode[], ticks: number) {
  for (let tick = 0; tick < ticks; tick += 1) {
    for (const { host } of nodes.filter((it) => !it.isDown)) {
      host.covered = Math.max(host.covered, Math.min(host.index, host.wantedIndex));
      await host.tick();
    }
  }
}

async function expectWhole(nodes: StoreNode[]) {
  await run(nodes, 200);
  for (const node of nodes) {
    expect([node.latch.failure, node.store.isDamaged]).toEqual([undefined, false]);
    node.disk.cutPower(() => true);
    (await node.start()).check();
    node.checkErased();
  }
}

async function loseFiles(node: StoreNode) {
  const files = node.disk.open();
  for (const { id } of segmentsOf(node)) await files.remove(id);
  return node.start();
}

it.each(SEEDS)('replaces every file of a member that has lost them all (%i)', async (seed) => {
  const nodes = await clusterOf(seed);
  const node = nodes[seed % 3]!;
  await loseFiles(node);
  expect(() => node.check()).toThrow('being repaired');
  await expectWhole(nodes);
});

it('lets a load wait for the repair of a missing file', async () => {
  const nodes = await clusterOf(1);
  const [node] = nodes;
  const { store, history } = await loseFiles(node);
  const piece = history.liveAt(ENTRIES).find((it) => it.block && !it.isPointer)!;
  const [bytes] = await Promise.all([
    store.load([piece]).then(() => store.blocks.read(piece)),
    run(nodes, 200),
  ]);
  expect(history.bytesOf(piece).equals(bytes!)).toBe(true);
});

it.each(SEEDS)('finds a changed byte in any part of any file without a read (%i)', async (seed) => {
  const nodes = await clusterOf(seed);
  const node = nodes[seed % 3]!;
  for (const bytes of node.disk.contents.values()) bytes[node.history.below(bytes.length)]! ^= 1;
  await expectWhole(nodes);
});

/** Changes a byte of each of some live pieces. */
function damage(node: StoreNode, isChosen: (piece: { stream: number; index: number }) => boolean) {
  const pieces = node.history.liveAt(ENTRIES).filter((it) => !it.isPointer && isChosen(it));
  expect(pieces).not.toEqual([]);
  for (const piece of pieces) {
    for (const bytes of node.disk.contents.values()) {
      const at = Buffer.from(bytes).indexOf(node.history.bytesOf(piece).subarray(0, 16));
      if (at >= 0) bytes[at]! ^= 1;
    }
  }
}

it.each(SEEDS)('loses nothing when each piece is good on only one member (%i)', async (seed) => {
  const nodes = await clusterOf(seed);
  // Large pieces have their pages to themselves.
  const large = nodes[0].history
    .liveAt(ENTRIES)
    .filter((it) => !it.isPointer && it.toExclusive - it.from > 128);
  for (const [i, node] of nodes.entries())
    damage(node, (piece) => large.includes(piece as never) && piece.index % 3 !== i);
  await expectWhole(nodes);
});

it('waits for absent members, and stops only when none has a good copy', async () => {
  const nodes = await clusterOf(1);
  const [first, , third] = nodes;
  for (const node of nodes) damage(node, ({ stream }) => stream === 3);
  third.isKilled = true;
  await run(nodes, 300);
  expect([first.isDown, first.store.isDamaged]).toEqual([false, true]);
  await third.start();
  await run([first], 300);
  expect(first.latch.failure?.message).toMatch(
    /\.segment: .*no member has a good copy.*restore a backup$/,
  );
});

it('does not take a missing directory for an empty one', async () => {
  const nodes = await clusterOf(1);
  for (const node of nodes)
    for (const bytes of node.disk.contents.values()) bytes[bytes.length - 1]! ^= 1;
  await run([nodes[0]], 300);
  expect(nodes[0].latch.failure?.message).toContain('no member has a good copy');
});

it('goes on after a power cut at any write', async () => {
  const nodes = await clusterOf(2);
  const [node] = nodes;
  for (let step = 1, isCut = true; isCut; step += 1) {
    node.disk.contents.get(segmentsOf(node)[0]!.id)![20]! ^= 1;
    let left = step;
    node.onOperation = (operation) =>
      void (node.isKilled = !/read|list|room/.test(operation) && --left === 0);
    await run(nodes, 150);
    isCut = node.isKilled;
    expect(isCut || step > 4).toBe(true);
    node.onOperation = () => undefined;
    node.disk.cutPower(() => true);
    await node.start();
    await expectWhole(nodes);
  }
});

/** Plants a bug in the listings that a member gets from the others. */
function changeListings({ host }: StoreNode, change: object) {
  const { ask } = host;
  host.ask = async (peer, call) => {
    const response = await ask(peer, call);
    return typeof response === 'object' && 'segments' in response!
      ? { ...response, ...change }
      : response;
  };
}

describe.each([
  {
    rule: 'takes no copy that a later state has judged',
    arrange: () => undefined,
    plant: (node: StoreNode) => changeListings(node, { judgedIndex: 0 }),
  },
  {
    rule: 'takes no such copy from a member that has only one checkpoint, as after a snapshot,',
    arrange: async (node: StoreNode) => {
      for (const peer of node.peers!) {
        const { disk } = peer;
        const manifest = decodeManifest(disk.manifest!) as Manifest;
        disk.manifest = encodeManifest({ ...manifest, uncovered: [] });
        (await peer.start()).host.coveredIndex = () => 0;
      }
    },
    plant: (node: StoreNode) => changeListings(node, { judgedIndex: 0 }),
  },
  {
    rule: 'lists no replacement before its checkpoints cover it',
    arrange: ({ host }: StoreNode) => {
      host.index = ENTRIES;
      host.cover = () => undefined;
    },
    plant: ({ host }: StoreNode) => (host.coveredIndex = host.committedIndex),
  },
  {
    rule: 'takes no copy from another history',
    arrange: async (node: StoreNode) => node.peers!.fill((await clusterOf(3, ENTRIES / 2))[0]),
    plant: (node: StoreNode) => changeListings(node, { term: undefined }),
  },
])('a member that is behind $rule', ({ arrange, plant }) => {
  it.each([
    ['and waits', () => undefined, 'being repaired'],
    ['or else loses data (planted bug)', plant, 'lost: '],
  ])('%s', async (_, change, error) => {
    const node = await loseFiles((await clusterOf(1, ENTRIES / 2))[0]);
    await arrange(node);
    change(node);
    await run([node], 200);
    await node.start();
    expect(() => node.check()).toThrow(error);
  });
});

it('reads the payloads of a damaged segment in large pieces', async () => {
  const history = new StoreHistory({ seed: 1, entries: 400, partitions: 6, blockBytesMax: 40_000 });
  const large = { moveBytes: 2 ** 30, moveAgeUs: 1e12, directoryRows: 1000 };
  const node = await new StoreNode(history, large).start();
  await node.applyTo(400);
  await node.erase();
  const [segment] = segmentsOf(node).toSorted((a, b) => b.fileBytes - a.fileBytes);
  const copy = await openCopy((call) => node.store.serve(call), segment);
  const read = vi.spyOn(copy, 'read');

  const scan = new CopyScan(copy, segment, true);
  await scan.open();
  read.mockClear();
  while (await scan.next())
    for (const row of scan.rows) expect(row.isPointer || (await row.bytes(row.from))).toBeTruthy();
  expect(segment.fileBytes / read.mock.calls.length).toBeGreaterThan(128 * 1024);
});
