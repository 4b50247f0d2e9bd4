// The message store: retained messages in immutable segment files, outside the Raft log (ADR 0069).

import type { HeadMark, MessageStore, StoredRange, StoreHost, StoreStatus } from '@queen-ts/base';

import { Catalog, wrongSizes } from './catalog.ts';
import type { CatalogBounds } from './catalog.ts';
import type { Segment } from './format/manifest.ts';
import type { StoreParts } from './parts.ts';
import { Gatherer } from './reading/gatherer.ts';
import { SegmentReader } from './reading/segment-reader.ts';
import { serveCall } from './repair/copies.ts';
import type { StoreCall } from './repair/copies.ts';
import { Damage, isUnreadable } from './repair/damage.ts';
import type { Repairs } from './repair/damage.ts';
import { Repairer } from './repair/repairer.ts';
import { SegmentSalvage } from './salvage/salvage.ts';
import { CatchUp } from './transfer/catch-up.ts';
import type { Held } from './transfer/catch-up.ts';
import { OutgoingSegments } from './transfer/outgoing.ts';
import type { ExportOptions } from './transfer/outgoing.ts';
import { Background } from './upkeep/background.ts';
import { Compactor } from './upkeep/compactor.ts';
import { Eraser } from './upkeep/eraser.ts';
import { Mover } from './upkeep/mover.ts';
import { scrub } from './upkeep/scrub.ts';

/** For how many poll intervals a load waits for a repair, and a catch-up for this node's own moves. */
const WAIT_POLLS = 150;

/** What a store is opened with. */
export type StoreOptions = Omit<StoreParts, 'catalog' | 'damage' | 'writtenBytes'> &
  Omit<CatalogBounds, 'droppedIndex'> & { readonly repairs?: Repairs | undefined };

/** {@link MessageStore} on segment files. It can be read at once, and writes nothing before its start. */
export class SegmentStore implements MessageStore {
  readonly blocks: SegmentReader;
  readonly #parts: StoreParts;
  #running:
    | { readonly background: Background; readonly mover: Mover; readonly gatherer: Gatherer }
    | undefined;
  #requestedIndex = 0;
  #move: Promise<boolean> | undefined;
  #isCatchingUp = false;
  /** The highest entry whose move a catch-up has waited for. */
  #awaitedIndex = 0;

  private constructor(parts: StoreParts) {
    this.#parts = parts;
    const queueOf = (series: number): number | undefined =>
      this.#running?.background.host.queueOf(series);
    this.blocks = new SegmentReader({
      ...parts,
      cacheBytes: parts.limits.cacheBytes,
      queueOf,
      gather: (query) => this.#running?.gatherer.start(query),
    });
  }

  /** Opens a store. It reads only the manifest and the sizes of the files. Throws CORRUPTION. */
  static async open(options: StoreOptions): Promise<SegmentStore> {
    const catalog = await Catalog.open(
      options.files,
      {
        ...options,
        droppedIndex: options.log.droppedIndex,
      },
      options.repairs !== undefined,
    );
    return new SegmentStore({
      ...options,
      catalog,
      damage: new Damage({ ...options, catalog }),
      writtenBytes: { move: 0, merge: 0, rewrite: 0 },
    });
  }

  get marks(): readonly HeadMark[] {
    return this.#parts.catalog.manifest.marks;
  }

  loaded(): Promise<void> {
    return this.blocks.loaded();
  }

  get isDamaged(): boolean {
    return this.#parts.damage.segments.size > 0;
  }

  async findDamage(): Promise<string | undefined> {
    const [first] = (await this.#verifyAll()).values();
    return first;
  }

  /** Reads all segments of a store that is not started, and opens the salvage of the damaged ones. */
  async salvage(): Promise<SegmentSalvage> {
    return new SegmentSalvage(this.#parts, await this.#verifyAll());
  }

  async load(ranges: readonly StoredRange[]): Promise<void> {
    for (let repairs = -1; repairs < this.#parts.damage.repairsTotal;) {
      repairs = this.#parts.damage.repairsTotal;
      try {
        return await this.blocks.load(ranges);
      } catch (error) {
        if (!this.isDamaged) throw error;
        // If the repair takes longer, the caller's read fails.
        await this.#waitFor(() => !this.isDamaged);
      }
    }
  }

  async serve(call: object): Promise<unknown> {
    if (this.#running === undefined) return 'later';
    const known = call as StoreCall;
    if (known.kind === 'list') this.#wantMoved(known.lastIndex);
    return serveCall(this.#running.background, known);
  }

  /** Opens a catch-up. It first waits a bounded time for the committed entries up to `index` to be moved. */
  async catchUp(index: number): Promise<CatchUp> {
    // If the move is blocked, waiting again at each offer could outlast the sender's timeout every time.
    if (this.#parts.catalog.manifest.staged === undefined && index > this.#awaitedIndex) {
      this.#awaitedIndex = index;
      this.#wantMoved(index);
      await this.#waitFor(() => this.blocks.movedIndex >= index);
    }
    this.#isCatchingUp = true;
    // The mover's task reports a failure.
    await this.#move?.catch(() => undefined);
    return new CatchUp(this.#parts, () => (this.#isCatchingUp = false));
  }

  /**
   * Opens a catch-up, and describes the segments that the sender may leave out.
   * @param termAt the term of an entry in this node's log.
   */
  async offer(
    commitIndex: number,
    termAt: (index: number) => number | undefined,
  ): Promise<{ readonly catchUp: CatchUp; readonly held: readonly Held[] }> {
    const catchUp = await this.catchUp(commitIndex);
    // After a crash, the saved commit index may be behind the segments.
    const index = Math.max(commitIndex, this.blocks.movedIndex, this.blocks.judgedIndex);
    return { catchUp, held: await catchUp.held({ index, term: termAt(index) ?? 0 }) };
  }

  /** Records that the log of this new store is from a backup, so that its first moves are not reported as a conversion. */
  markRestored(): Promise<void> {
    return this.#parts.catalog.commit((it) => ({ isRestored: it.movedIndex >= it.convertIndex }));
  }

  start(host: StoreHost): void {
    const background = new Background(this.#parts, host);
    const [mover, compactor] = [new Mover(background), new Compactor(background)];
    const eraser = new Eraser(background, mover, compactor);
    const repairer = new Repairer(background, compactor);
    this.#running = { background, mover, gatherer: new Gatherer(background) };
    background.isUrgent = () =>
      mover.isUrgent ||
      eraser.isUrgent(this.#requestedIndex) ||
      host.isDiskFull() ||
      this.isDamaged ||
      this.#isCatchingUp;
    background.repeat(async () => !this.#isCatchingUp && (this.#move = mover.move()));
    background.repeat(() => this.#parts.catalog.discard().then(() => mover.drop()));
    background.repeat(async () => {
      await repairer.step();
      await eraser.step(this.#requestedIndex);
      return compactor.step();
    });
    background.repeat(() => scrub(background));
  }

  committed(sizeBytes: number): void {
    this.#running?.mover.committed(sizeBytes);
  }

  erase(index: number): void {
    this.#requestedIndex = Math.max(this.#requestedIndex, index);
  }

  async stop(): Promise<void> {
    await this.#running?.background.stop();
  }

  status(): StoreStatus {
    const { segments, movedIndex, convertIndex, erasedIndex, isRestored } =
      this.#parts.catalog.manifest;
    return {
      segments: segments.length,
      fileBytes: sizesOf(segments).fileBytes,
      movedIndex,
      convertedRatio:
        isRestored === true || movedIndex >= convertIndex ? 1 : movedIndex / convertIndex,
      erasedIndex,
      writtenBytesTotal: this.#parts.writtenBytes,
      readBytesTotal: this.blocks.reads.bytes,
      blockingReadsTotal: this.blocks.reads.blocking,
      damagedSegments: this.#parts.damage.segments.size,
      repairsTotal: this.#parts.damage.repairsTotal,
    };
  }

  diskBytesOf(queue: number, retainedBytes: number): number {
    const { families, manifest } = this.#parts.catalog;
    const own = sizesOf(families.get(queue)?.segments ?? []);
    // The rest is in the log or in shared files, and is taken to compress like the data that is known.
    const known = own.payloadBytes > 0 ? own : sizesOf(manifest.segments);
    const ratio = known.payloadBytes > 0 ? known.fileBytes / known.payloadBytes : 1;
    return Math.round(own.fileBytes + Math.max(0, retainedBytes - own.payloadBytes) * ratio);
  }

  /** Pins the segments for a snapshot. */
  export(options: ExportOptions): OutgoingSegments {
    return new OutgoingSegments(this.#parts, options);
  }

  /** Stops the store and releases its thread and files. The log's database must still be open. */
  async close(): Promise<void> {
    const { jobs, files, catalog } = this.#parts;
    await this.stop();
    catalog.close();
    await this.loaded();
    await jobs.close();
    files.close();
  }

  /** What is wrong with each damaged segment. */
  async #verifyAll(): Promise<Map<Segment, string>> {
    const { catalog, files, jobs } = this.#parts;
    const sizes = await files.list();
    const faults = new Map<Segment, string>();
    for (const segment of catalog.manifest.segments) {
      try {
        const [wrongSize] = wrongSizes(files, [segment], sizes);
        if (wrongSize !== undefined) throw wrongSize;
        for await (const _ of jobs.run('verify', segment));
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        faults.set(segment, error.summary);
      }
    }
    return faults;
  }

  #wantMoved(index: number): void {
    const mover = this.#running?.mover;
    if (mover !== undefined) mover.wantedIndex = Math.max(mover.wantedIndex, index);
  }

  /** Waits a bounded time for background work, and not at all if none runs. */
  async #waitFor(isDone: () => boolean): Promise<void> {
    for (let polls = 0; polls < WAIT_POLLS && !isDone(); polls += 1) {
      await this.#running?.background.sleep(this.#parts.limits.pollUs).catch(() => undefined);
    }
  }
}

function sizesOf(segments: readonly Segment[]): Pick<Segment, 'fileBytes' | 'payloadBytes'> {
  const sizes = { fileBytes: 0, payloadBytes: 0 };
  for (const { fileBytes, payloadBytes } of segments) {
    sizes.fileBytes += fileBytes;
    sizes.payloadBytes += payloadBytes;
  }
  return sizes;
}
