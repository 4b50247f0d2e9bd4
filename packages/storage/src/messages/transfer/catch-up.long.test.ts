import { expect, it, onTestFinished, vi } from 'vitest';

import { StoreHistory } from '../../testing/store-history.ts';
import { StoreNode } from '../../testing/store-node.ts';
import { CatchUp } from './catch-up.ts';
import { IncomingSegments } from './incoming.ts';
import type { SegmentTarget } from './incoming.ts';
import { jsonPacket, KIND } from './packet.ts';

const [AWAY, ENTRIES] = [70, 120];

function historyOf(seed: number) {
  const history = new StoreHistory({ seed, entries: ENTRIES, partitions: 12, blockBytesMax: 900 });
  // Only a term that begins with its no-op gets a checksum.
  history.entries[0] = { ...history.entries[0]!, type: 'noop' };
  return history;
}

async function nodeAt(history: StoreHistory, index: number, limits = {}) {
  const node = await new StoreNode(history, limits).start();
  await node.applyTo(index);
  await node.erase();
  return node;
}

/** Sends up to `packetsMax` packets, and cuts the receiver's power. If that was all, it installs the snapshot. */
async function send(sender: StoreNode, receiver: StoreNode, packetsMax = Infinity) {
  const stateIndex = sender.host.index;
  const catchUp = await receiver.store.catchUp(AWAY);
  const outgoing = sender.store.export({ stateIndex });
  const neededIndex = outgoing.omit(await catchUp.held({ index: AWAY, term: 1 }), () => undefined);
  const { afterIndex, movedIndex } = outgoing;
  const sent = { afterIndex, neededIndex, bytes: 0, isWhole: false };
  const target =
    neededIndex <= stateIndex &&
    (await catchUp.targetAfter(afterIndex, { index: stateIndex, term: 1 }));
  if (!target) return sent;
  const incoming = new IncomingSegments(target);
  const packets = await Array.fromAsync(outgoing.packets(1e6));
  for (const packet of packets.slice(0, packetsMax)) {
    expect(await incoming.accept(packet)).toBeUndefined();
    sent.bytes += packet.length;
  }
  sent.isWhole = packets.length < packetsMax;
  if (packets.length <= packetsMax) await incoming.finish(movedIndex);
  if (sent.isWhole) receiver.log.droppedIndex = movedIndex;
  receiver.disk.cutPower(() => true);
  (await receiver.start(sent.isWhole ? stateIndex : AWAY)).check();
  return sent;
}

async function resumeAtEachPacket(seed: number) {
  const history = historyOf(seed);
  const first = await nodeAt(history, ENTRIES - 10, { mergeCount: 3 });
  const second = await nodeAt(history, ENTRIES, { moveBytes: 6000 });
  const resumed = new Set<number>();
  for (let packets = 1; ; packets += 1) {
    const receiver = await nodeAt(history, AWAY);
    const sent = await send(first, receiver, packets);
    expect(sent.afterIndex).toBe(AWAY);
    if (sent.isWhole) break;
    const rest = await send(second, receiver);
    expect(rest.isWhole).toBe(true);
    resumed.add(rest.afterIndex);
    await receiver.erase();
    receiver.checkErased();
  }
  expect(resumed.size).toBeGreaterThan(3);
}

it.each([1, 2, 3])(
  'goes on with another sender after a power cut at any packet (%i)',
  resumeAtEachPacket,
);

it.each<[string, (target: SegmentTarget) => Partial<SegmentTarget>, RegExp]>([
  [
    'received segments are not synced',
    ({ files }) => ({
      files: {
        ...files,
        create: async (id) => ({ ...(await files.create(id)), sync: async () => {} }),
      },
    }),
    /the file is missing/,
  ],
  [
    'progress includes an entry that has not arrived',
    (target) => ({
      record: (received, isComplete) =>
        target.record(
          { ...received, movedIndex: received.movedIndex + (isComplete ? 0 : 1) },
          isComplete,
        ),
    }),
    /^lost: /,
  ],
])('finds a planted bug: %s', async (_, changesOf, finding) => {
  // oxlint-disable-next-line typescript/unbound-method -- called with the receiver of the spy
  const { targetAfter } = CatchUp.prototype;
  const spy = vi.spyOn(CatchUp.prototype, 'targetAfter');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: CatchUp, ...args) {
    const target = await targetAfter.apply(this, args);
    return target && { ...target, ...changesOf(target) };
  });
  await expect(resumeAtEachPacket(1)).rejects.toThrow(finding);
});

it('asks for a checkpoint that is not older than the one whose segments are staged', async () => {
  const history = historyOf(1);
  const [receiver, sender] = [await nodeAt(history, AWAY), await nodeAt(history, ENTRIES)];
  await send(sender, receiver, 12);
  sender.host.index -= 1;
  expect(await send(sender, receiver)).toMatchObject({
    neededIndex: ENTRIES,
    afterIndex: AWAY,
    isWhole: false,
  });
});

it('keeps nothing of another history that has the same term', async () => {
  const sent = await send(await nodeAt(historyOf(1), ENTRIES), await nodeAt(historyOf(2), AWAY));
  expect(sent).toMatchObject({ afterIndex: 0, neededIndex: 0, isWhole: false });
});

it('refuses segments of entries that it holds already, as invalid input', async () => {
  const { store } = await nodeAt(historyOf(1), 10);
  const catchUp = await store.catchUp(10);
  const incoming = new IncomingSegments(await catchUp.targetAfter(10, { index: 20, term: 1 }));
  expect(await incoming.accept(jsonPacket(KIND.PROGRESS, 9))).toContain('goes back');
  for await (const packet of store.export({ stateIndex: 10 }).packets(1e6))
    if (packet[0] !== KIND.PROGRESS) await incoming.accept(packet);
  expect(await incoming.accept(jsonPacket(KIND.PROGRESS, 15))).toContain('are outside (10, ');
  expect(incoming.check(20)).toContain('are outside (10, 20]');
});

it('waits only once for a move that cannot run, so that a sender that gave up succeeds next time', async () => {
  const node = await nodeAt(historyOf(1), 10);
  const ticksToOpen = async () => {
    let [ticks, isOpen] = [0, false];
    void node.store
      .catchUp(11)
      .then((it) => it.close())
      .then(() => (isOpen = true));
    await node.until(() => isOpen || ++ticks > 200);
    return ticks;
  };
  expect(await ticksToOpen()).toBeGreaterThan(100);
  expect(await ticksToOpen()).toBe(1);
});

it('removes what is staged when the node follows the log again', async () => {
  const history = historyOf(1);
  const receiver = await nodeAt(history, AWAY);
  await send(await nodeAt(history, ENTRIES), receiver, 12);
  expect(receiver.disk.contents.size).toBeGreaterThan(receiver.store.status().segments);
  await receiver.applyTo(ENTRIES);
  await receiver.erase();
  receiver.check();
  receiver.checkErased();
});

it('fills the packets of a segment that it cuts, because each packet costs a round trip', async () => {
  const history = new StoreHistory({ seed: 1, entries: 60, partitions: 3, blockBytesMax: 200_000 });
  const sender = await nodeAt(history, 60, { moveBytes: 1e8, moveAgeUs: 1e12, pageBytes: 16_384 });
  let rows = 0;
  const outgoing = sender.store.export({ stateIndex: 60, isLive: () => rows++ % 4 > 0 });
  const packets = await Array.fromAsync(outgoing.packets(200_000));
  const inner = packets.filter(
    (packet, i) => packet[0] === KIND.BYTES && packets[i + 1][0] === KIND.BYTES,
  );
  expect(new Set(inner.map(({ length }) => length))).toEqual(new Set([200_000]));
  const incoming = new IncomingSegments();
  for (const packet of packets) expect(await incoming.accept(packet)).toBeUndefined();
});

it('does not make the receiver write its manifest for each of many small segments', async () => {
  const history = new StoreHistory({ seed: 1, entries: 300, partitions: 6, blockBytesMax: 900 });
  const node = await new StoreNode(history, { mergeCount: 1000, surveyUs: Infinity }).start();
  await node.applyTo(300);
  const packets = await Array.fromAsync(node.store.export({ stateIndex: 300 }).packets(1e6));
  const count = (kind) => packets.filter((packet) => packet[0] === kind).length;
  expect(count(KIND.SHAPE)).toBeGreaterThan(150);
  expect(count(KIND.PROGRESS)).toBeGreaterThan(32);
  expect(count(KIND.PROGRESS)).toBeLessThanOrEqual(64);
});
