// Snapshots of one process. The pieces name what they stand for instead of holding it, as nodes hand each other the
// same immutable buffers anyway. The first pieces stand for the checkpoint and the records, which a crash before the
// install forgets. Each later piece stands for a packet of segments, which the product's code reads, stages and resumes.

import { assert } from '@queen-ts/base';
import type {
  IncomingSnapshot,
  OutgoingSnapshot,
  SnapshotDescription,
  SnapshotStore,
} from '@queen-ts/raft';
import { IncomingSegments, MemorySegments, newDirectory } from '@queen-ts/storage/testing';
import type { SegmentStore } from '@queen-ts/storage/testing';
import type { World } from '../world/world.ts';
import { DiskError } from './disk-error.ts';
import type { StagedSnapshot } from './disk-image.ts';
import type { SimDisk } from './disk.ts';
import type { SimLogStore } from './log-store.ts';
import type { FailureLatch, StoreUser } from './stores.ts';

/** Records that one piece stands for. */
const RECORDS_PER_PIECE = 8;

const PACKET_BYTES = 4096;

type Offer = Awaited<ReturnType<SegmentStore['offer']>>;

/** A snapshot, as far as its sender has read it. */
interface SentSnapshot extends Omit<StagedSnapshot, 'segments'> {
  /** The receiver has its own segments up to this entry. */
  readonly afterIndex: number;
  readonly packets: Uint8Array[];
}

/** What the pieces of a run stand for. */
export class SnapshotLibrary {
  readonly #contents: SentSnapshot[] = [];

  /** Keeps a snapshot; returns the number that its pieces name it by. */
  add(content: SentSnapshot): number {
    return this.#contents.push(content) - 1;
  }

  get(number: number): SentSnapshot | undefined {
    return this.#contents[number];
  }
}

/** Parts of a {@link SimSnapshotStore}. */
interface SnapshotStoreParts {
  readonly disk: SimDisk;
  readonly user: StoreUser;
  readonly latch: FailureLatch;
  readonly world: World;
  /** The log, once it is open. */
  readonly log: () => SimLogStore | undefined;
}

/** SnapshotStore of one process. */
export class SimSnapshotStore implements SnapshotStore {
  readonly #parts: SnapshotStoreParts;
  #isReceiving = false;

  constructor(parts: SnapshotStoreParts) {
    this.#parts = parts;
  }

  async open(): Promise<OutgoingSnapshot | undefined> {
    await Promise.resolve();
    const { disk, latch, user, world, log } = this.#parts;
    const checkpoint = disk.checkpoints.at(-1);
    if (checkpoint === undefined) return undefined;
    const { index, membership } = checkpoint.meta;
    const records = latch.read(() => disk.recordsUpTo(index));
    const segments = log()!.messages.export({ stateIndex: index });
    const packets = segments.packets(PACKET_BYTES);
    const begin = (): number => {
      const { movedIndex, afterIndex } = segments;
      const unmoved = records.filter(({ entry }) => entry.index > movedIndex);
      return world.snapshots.add({
        checkpoint,
        records: unmoved,
        movedIndex,
        afterIndex,
        packets: [],
      });
    };
    let number: number | undefined;
    let at = 0;
    return {
      position: { index, term: checkpoint.term, checksum: 0 },
      membership,
      omit: (held) =>
        segments.omit(JSON.parse(Buffer.from(held).toString()) as Offer['held'], (it) =>
          log()!.term(it),
        ),
      next: async () => {
        await Promise.resolve();
        const content = world.snapshots.get((number ??= begin()))!;
        if (at >= logPiecesOf(content)) {
          const packet = await packets.next();
          if (packet.done === true) return undefined;
          content.packets.push(packet.value);
          disk.afterPacket(user);
        }
        return new Uint8Array(Uint32Array.of(number, at++).buffer);
      },
      close: () => segments.close(),
    };
  }

  async receive(commitIndex?: number): Promise<IncomingSnapshot> {
    assert(!this.#isReceiving, 'one snapshot is received at a time');
    this.#isReceiving = true;
    const log = this.#parts.log();
    const offering =
      commitIndex === undefined
        ? undefined
        : log?.messages.offer(commitIndex, (it) => log.term(it));
    const offer = offering && (await this.#parts.latch.writeFiles(offering));
    return new SimIncoming(this.#parts, offer, () => (this.#isReceiving = false));
  }
}

class SimIncoming implements IncomingSnapshot {
  readonly held: Uint8Array | undefined;
  readonly #parts: SnapshotStoreParts;
  readonly #offer: Offer | undefined;
  #content: SentSnapshot | undefined;
  #segments: IncomingSegments | undefined;
  /** Holds the segments if they do not continue those of this node. */
  #directory: MemorySegments | undefined;
  #next = 0;
  #isStaged = false;
  #isEnded = false;
  readonly #onEnded: () => void;

  /** @param onEnded called when it was abandoned or installed. */
  constructor(parts: SnapshotStoreParts, offer: Offer | undefined, onEnded: () => void) {
    this.held = offer && Buffer.from(JSON.stringify(offer.held));
    this.#parts = parts;
    this.#offer = offer;
    this.#onEnded = onEnded;
  }

  async accept(piece: Uint8Array): Promise<void> {
    const { latch, disk, user, world } = this.#parts;
    const [number = -1, at] = new Uint32Array(piece.slice().buffer);
    const content = world.snapshots.get(number);
    const isOther = this.#content !== undefined && this.#content !== content;
    if (content === undefined || isOther || at !== this.#next) {
      throw new DiskError('SNAPSHOT_INVALID', `piece ${at}, ${this.#next} must come next`);
    }
    this.#content = content;
    this.#next += 1;
    if (at === 0) await latch.writeFiles(this.#begin(content));
    const packet = content.packets[at - logPiecesOf(content)];
    if (packet === undefined) await latch.write(() => disk.stage(user));
    else {
      assertValid(await latch.writeFiles(this.#segments!.accept(packet)));
      disk.afterPacket(user);
    }
  }

  async finish(): Promise<SnapshotDescription> {
    const { latch, disk, user, log, world } = this.#parts;
    const content = this.#content;
    if (content === undefined || this.#next !== logPiecesOf(content) + content.packets.length) {
      throw new DiskError('SNAPSHOT_INVALID', `${this.#next} pieces are not all`);
    }
    await latch.write(() => disk.stage(user));
    const { movedIndex, afterIndex, checkpoint } = content;
    if (this.#segments !== undefined) {
      assertValid(this.#segments.check(movedIndex));
      await latch.writeFiles(this.#segments.finish(movedIndex));
    }
    const { meta, term } = checkpoint;
    assert(log() !== undefined, 'a snapshot before the log is open');
    const ownIndex = log()!.messages.blocks.movedIndex;
    this.#isStaged = true;
    log()!.stage({ ...content, segments: this.#directory }, () => {
      if (afterIndex > 0) world.count(afterIndex > ownIndex ? 'catchUpResumed' : 'catchUpKeptOwn');
      this.#end();
    });
    return { position: { index: meta.index, term, checksum: 0 }, membership: meta.membership };
  }

  async abandon(): Promise<void> {
    if (this.#isEnded) return;
    if (this.#isStaged) this.#parts.log()?.unstage();
    if (this.#segments !== undefined) await this.#segments.close();
    if (this.#offer !== undefined) await this.#offer.catchUp.close();
    this.#end();
  }

  async #begin({ afterIndex, checkpoint: { meta, term } }: SentSnapshot): Promise<void> {
    const { disk, user, world } = this.#parts;
    world.trace.add(() => `node ${disk.nodeId}: receives the segments after entry ${afterIndex}`);
    let target = await this.#offer?.catchUp.targetAfter(afterIndex, { index: meta.index, term });
    if (target === undefined) {
      assert(afterIndex === 0, () => `a snapshot lacks the segments up to entry ${afterIndex}`);
      this.#directory = new MemorySegments();
      target = newDirectory(
        this.#directory.open(() => disk.turn(user)),
        disk.incarnation,
      );
    }
    this.#segments = new IncomingSegments(target);
  }

  #end(): void {
    this.#isEnded = true;
    this.#onEnded();
  }
}

/** The simulated network changes no bytes, so invalid segments are a bug of their sender. */
function assertValid(problem: string | undefined): void {
  assert(problem === undefined, () => `a received snapshot is invalid: ${problem}`);
}

function logPiecesOf({ records }: SentSnapshot): number {
  return 1 + Math.ceil(records.length / RECORDS_PER_PIECE);
}
