import { isLaneSeries, ROW } from '@queen-ts/base';
import { describe, expect, it } from 'vitest';

import { StorageError } from '../errors.ts';
import { systemError } from '../testing/memory-segments.ts';
import { StoreHistory } from '../testing/store-history.ts';
import { INCARNATION, queryOf, StoreNode } from '../testing/store-node.ts';
import { decodeManifest } from './format/manifest.ts';
import type { Manifest } from './format/manifest.ts';
import type { StoreLimits } from './limits.ts';
import { IncomingSegments, newDirectory } from './transfer/incoming.ts';
import type { OutgoingSegments } from './transfer/outgoing.ts';

const ENTRIES = 120;

function nodeOf(seed: number, limits?: Partial<StoreLimits>): Promise<StoreNode> {
  const shape = { seed, entries: ENTRIES, partitions: seed % 2 ? 6 : 40, blockBytesMax: 900 };
  return new StoreNode(new StoreHistory(shape), limits).start();
}

describe.each<[number, Partial<StoreLimits>]>([
  [1, { mergeCount: 1000 }],
  [2, { mergeCount: 1000, directoryRows: 1 }],
  [3, { mergeCount: 4, pageBytes: 16, directoryRows: 2 }],
  [4, { mergeCount: 3, pageBytes: 1024, directoryRows: 64 }],
])('reads of history %i with %o', (seed, limits) => {
  it('agree with the model while segments come and go, with a tiny cache', async () => {
    const node = await nodeOf(seed, { ...limits, cacheBytes: 8192 });
    const { history, store } = node;
    for (let index = 20; index <= ENTRIES; index += 20) {
      await node.applyTo(index);
      node.check();
      node.check(node.host.covered);
      const live = history.liveAt(index);
      const moved = live.filter((it) => it.block && it.index <= store.blocks.movedIndex);
      for (let i = 0; i < 50; i += 1) {
        const piece = moved[history.below(moved.length)]!;
        const offset = piece.block!.baseOffset + history.below(6);
        const us = history.below(2) * (piece.block!.createdUs + 500 * history.below(20));
        const wanted = moved.find(
          ({ stream, block }) =>
            stream === piece.stream &&
            block!.baseOffset + block!.count > offset &&
            block!.createdUs >= us,
        );
        expect(store.blocks.find({ ...queryOf(piece, live), offset, us })).toEqual(wanted?.block);
        const from = piece.from + history.below(piece.toExclusive - piece.from);
        const packet = {
          ...piece,
          from,
          toExclusive: from + 1 + history.below(piece.toExclusive - from),
        };
        expect(history.bytesOf(packet).equals(store.blocks.read(packet)!)).toBe(true);
      }
    }
    const { segments } = decodeManifest(node.disk.manifest!) as Manifest;
    expect(new Set(segments.map(({ family }) => family))).toEqual(new Set([-2, -1, 0, 1, 2, 3]));
  });

  it.each([1, 20, 10_000])('give all blocks in commit order, %i at a time', async (rowsMax) => {
    const node = await nodeOf(seed, { ...limits, gatherBytesMin: 0 });
    await node.applyTo(ENTRIES);
    const { history, store } = node;
    const toExclusive = store.blocks.movedIndex + 1;
    const query = { toExclusive, rowsMax, bytesMax: 200 * rowsMax, sinceUs: 0, hasQueue: Boolean };
    let checkedCount = 0;
    for (let from = 1, end = 0; from < toExclusive; from = Math.max(from + 1, end)) {
      const gathering = store.blocks.gather({ ...query, from });
      if (gathering === undefined) continue;
      while (gathering.result === undefined) await node.host.tick();
      const { blocks, bytes } = gathering.result;
      end = gathering.result.toExclusive;
      const found = blocks.flatMap((rows) =>
        Array.from({ length: rows.count }, (_, row) => {
          const [place, size] = [rows.get(row, ROW.PLACE), rows.get(row, ROW.BLOCK_SIZE)];
          const text = Buffer.from(bytes.subarray(place, place + size)).toString('hex');
          return `${rows.get(row, ROW.INDEX)} ${rows.get(row, ROW.FROM)} ${text}`;
        }),
      );
      const wanted = history
        .liveAt(ENTRIES)
        .filter((it) => it.block && !isLaneSeries(it.stream) && it.index >= from && it.index < end)
        .sort((a, b) => a.index - b.index || a.from - b.from)
        .map((it) => `${it.index} ${it.from} ${history.bytesOf(it).toString('hex')}`);
      expect(found.filter((it) => wanted.includes(it))).toEqual(wanted);
      expect(end === from + 1 || found.length <= 1.25 * rowsMax).toBe(true);
      checkedCount += wanted.length;
    }
    expect(checkedCount).toBeGreaterThan(20);
  });

  it('do not wait for the disk after a prefetch or a load', async () => {
    const node = await nodeOf(seed, limits);
    await node.applyTo(ENTRIES);
    await node.erase();
    const live = node.history.liveAt(ENTRIES);
    const end = { offset: Infinity, us: Infinity, payloadBytes: 1e9 };
    for (const stream of new Set(live.map((it) => it.stream))) {
      const own = live.filter((it) => it.stream === stream);
      const { blocks } = (await node.start()).store;
      if (own[0]!.block === undefined) await blocks.load(own);
      for (let round = 0; own[0]!.block && round < 8; round += 1) {
        blocks.startPrefetch();
        if (blocks.prefetch(queryOf(own[0]!, live), end)) break;
        await blocks.loaded();
      }
      for (const it of own) expect(node.history.bytesOf(it).equals(blocks.read(it)!)).toBe(true);
      expect(blocks.reads.blocking).toBe(0);
    }
  });
});

describe('background work', () => {
  it.each([true, false])(
    'reports a conversion unless the log is restored: %s',
    async (isRestored) => {
      const node = await nodeOf(1);
      node.host.index = 100;
      node.host.mayConvert = () => false;
      node.log.startIndex = () => 60;
      if (isRestored) await node.store.markRestored();
      await node.host.tick();
      expect(node.store.status()).toMatchObject({
        movedIndex: 0,
        convertedRatio: isRestored ? 1 : 0,
      });
    },
  );

  it('converts out of turn for a catch-up', async () => {
    const node = await nodeOf(1);
    node.host.index = 100;
    node.host.mayConvert = () => false;
    node.log.startIndex = () => 60;
    void node.store.catchUp(100);
    for (let i = 0; i < 3; i += 1) await node.host.tick();
    expect(node.store.blocks.movedIndex).toBe(100);
  });

  it('hides the directories from a restarted state until it has passed every judgement', async () => {
    const node = await nodeOf(1);
    node.host.index = 100;
    node.host.mayConvert = () => node.store.blocks.movedIndex < 30;
    node.log.startIndex = () => 60;
    for (let i = 0; i < 3; i += 1) await node.host.tick();
    await node.start(0);
    node.host.index = 60;
    for (let i = 0; i < 3; i += 1) await node.host.tick();
    expect(node.store.blocks.movedIndex).toBe(60);
    expect(node.store.blocks.judgedIndex).toBe(100);
    node.check();
  });

  it.each(['disk', 'quota'])(
    'frees a segment that dies while a full %s prevents its rewrite',
    async (limit) => {
      const node = await nodeOf(1);
      const { history, disk, host } = node;
      history.pieces.forEach((piece, i) => (piece.diesAt = 41 + (i % 2)));
      await node.applyTo(40);
      await node.erase();
      host.isFull = true;
      node.onOperation = (operation) => {
        if (limit === 'disk') disk.capacityBytes = 0;
        else if (operation === 'append') throw systemError('EDQUOT');
      };
      host.index = 41;
      let ticks = 0;
      await node.until(() => ++ticks > 20);
      expect(disk.usedBytes).toBeGreaterThan(0);
      host.index = 42;
      await node.until(() => disk.usedBytes === 0);
      expect(node.isDown).toBe(false);
    },
  );

  it('stops while it waits for a commit that never comes', async () => {
    const node = await nodeOf(1);
    const judge = node.host.judge();
    let isWaiting = false;
    node.host.judge = () => ({ ...judge, settle: () => new Promise(() => (isWaiting = true)) });
    await node.applyTo(20);
    expect(isWaiting).toBe(true);
    let isStopped = false;
    void node.store.stop().then(() => (isStopped = true));
    await node.until(() => isStopped);
  });

  it('tries a read again that found no free descriptor', async () => {
    const node = await nodeOf(1);
    let failures = 3;
    node.onOperation = (operation) => {
      if (operation !== 'read' || failures-- <= 0) return;
      throw new StorageError({ code: 'STORAGE_FAILED', message: 'EMFILE: too many open files' });
    };
    await node.applyTo(40);
    await node.erase();
    expect(node.latch.failure).toBeUndefined();
    node.checkErased();
  });

  it('finds damage that nobody reads', async () => {
    const node = await nodeOf(1, { scrubUs: 1000, mergeCount: 1000 });
    await node.applyTo(20);
    await node.erase();
    const [id, bytes] = [...node.disk.contents][0]!;
    bytes[20]! ^= 1;
    await node.until(() => node.isDown);
    expect(node.latch.failure?.message).toContain(`messages/${id}.segment`);
  });
});

describe('a transfer', () => {
  async function receive(
    from: StoreNode,
    outgoing: OutgoingSegments,
    index: number,
  ): Promise<StoreNode> {
    const node = new StoreNode(from.history);
    const incoming = new IncomingSegments(newDirectory(node.disk.open(), INCARNATION));
    for await (const packet of outgoing.packets(500))
      expect(await incoming.accept(packet)).toBeUndefined();
    await incoming.finish(outgoing.movedIndex);
    node.disk.cutPower(() => true);
    node.log.droppedIndex = outgoing.movedIndex;
    expect(outgoing.movedIndex).toBeGreaterThan(0);
    return node.start(index);
  }

  it.each([1, 2])(
    'brings all that an older state retains, while the sender goes on (%i)',
    async (seed) => {
      const sender = await nodeOf(seed);
      await sender.applyTo(60, 30);
      const stateIndex = sender.host.covered;
      const outgoing = sender.store.export({ stateIndex });
      await sender.applyTo(90);
      const receiver = await receive(sender, outgoing, stateIndex);
      receiver.check();
      for (const node of [sender, receiver]) {
        await node.applyTo(90);
        await node.erase();
        node.check();
        node.checkErased();
      }
    },
  );

  it('leaves out what a filter finds dead', async () => {
    const sender = await nodeOf(2);
    await sender.applyTo(60, 30);
    const steps = sender.host.judge().testFor(0);
    steps.next();
    const outgoing = sender.store.export({ stateIndex: 60, isLive: steps.next().value });
    const receiver = await receive(sender, outgoing, 60);
    receiver.check();
    receiver.checkErased();
  });

  it('is refused by the receiver or the sender, whichever has damaged bytes', async () => {
    const sender = await nodeOf(1);
    await sender.applyTo(20);
    const packets: Uint8Array[] = [];
    for await (const packet of sender.store.export({ stateIndex: 20 }).packets(1e6))
      packets.push(packet);
    packets[1]![20]! ^= 1;
    expect(await new IncomingSegments().accept(packets[1]!)).toContain('checksum mismatch');
    for (const bytes of sender.disk.contents.values()) bytes[20]! ^= 1;
    await expect(receive(sender, sender.store.export({ stateIndex: 20 }), 20)).rejects.toThrow(
      '.segment',
    );
    expect(sender.isDown).toBe(true);
  });
});

describe('on a small disk, moves wait until a deletion from the log has freed its space', () => {
  it.each(['ends', 'is killed'])('and go on after it %s', async (outcome) => {
    const node = await nodeOf(1, { moveBytes: 512, mergeCount: 1000 });
    const { log, disk } = node;
    const { drop } = log;
    const freed = Promise.withResolvers<boolean>();
    log.drop = (index) => drop(index).then(() => freed.promise);
    // An eighth of the room above the reserve is eight of the log's entries.
    node.onOperation = () => void (disk.capacityBytes = disk.usedBytes + 4 * 2 ** 20 + 64 * 200);
    await node.applyTo(ENTRIES);
    expect(log.droppedIndex).toBeGreaterThan(0);
    expect(node.store.blocks.movedIndex).toBeLessThanOrEqual(9);
    log.drop = drop;
    if (outcome === 'ends') freed.resolve(true);
    else await node.start();
    await node.until(() => node.store.blocks.movedIndex > 40);
  });
});
