// Copies what committed entries still retain into segments, and later deletes those entries from the log. The order
// is: sync the segments, then the manifest, then delete. The archive of an older release is converted the same way.
//
// An entry is committed, moved, dropped from the log and freed on disk, in that order:
//
//   freedIndex <= log.droppedIndex <= manifest.movedIndex <= the cluster's commit index
//
// A drop advances `log.droppedIndex` no further than the least of these:
//
//   log.startIndex()      Raft may still read the entries after it.
//   host.coveredIndex()   A start from the older checkpoint replays the entries after it.
//   completeIndexOf(...)  The entries after it are not moved, or were moved without data that this checkpoint retains.
//
// An erasure raises `urgentIndex`, and `clearedIndex` follows when those entries are freed:
//
//   clearedIndex <= min(urgentIndex, freedIndex)
//
// `agedIndex` and `wantedIndex` only decide when a move is due.

import { crc32 } from '@node-rs/crc32';
import { assert, RowList } from '@queen-ts/base';
import type { EntryHead, Judge } from '@queen-ts/base';

import { completeIndexOf, withMarks } from '../format/manifest.ts';
import type { Manifest } from '../format/manifest.ts';
import { withTerms } from '../format/terms.ts';
import type { TermStart } from '../format/terms.ts';
import type { Pace } from '../segment-work/runner.ts';
import { newSalt, writeSegments } from '../write-segments.ts';
import type { Background } from './background.ts';

/** Data that is both in the log and in segments takes at most about this part of the free space. */
const DUPLICATE_SHARE = 1 / 8;

/** A move leaves this much free for the node's other writes. */
const FREE_BYTES_MIN = 4 * 1024 * 1024;

/** A row counts for at least this many bytes of a move, which bounds the memory of the rows. */
const ROW_BYTES = 256;

/** The live pieces of some consecutive entries. */
interface Batch {
  readonly rows: RowList;
  /** The first and last entry with a payload. */
  readonly ends: EntryHead[];
  terms: readonly TermStart[];
  lastIndex: number;
  sizeBytes: number;
  hasDead: boolean;
}

/** Moves the entries of one node. */
export class Mover {
  /** The entries up to this one must leave the log as soon as possible. */
  urgentIndex = 0;
  /** The last `urgentIndex` whose entries are in none of the log's files. */
  clearedIndex = 0;
  /** The entries up to this one are due, because a catch-up or another member's repair needs their segments. */
  wantedIndex = 0;
  readonly #background: Background;
  /** An estimate of the committed bytes that are not moved; undefined until the log was asked. */
  #waitingBytes: number | undefined;
  /** The entries up to this one are due because of their age. */
  #agedIndex = 0;
  /** The commit index at a time, which becomes `#agedIndex` when it is old enough. */
  #aging: { readonly index: number; readonly sinceUs: number };
  #isShortOfRoom = false;
  /** Every move uses the same memory for its rows, unless it has outgrown it. */
  #rows: RowList | undefined;
  #droppedUs = -Infinity;
  /** The entries up to this one are known to take no space. A deletion frees it last, and a crash may come first. */
  #freedIndex = 0;
  /** The `movedIndex` for which checkpoints were last requested. */
  #requestedIndex = 0;

  constructor(background: Background) {
    this.#background = background;
    this.#aging = { index: background.host.committedIndex(), sinceUs: background.nowUs };
  }

  committed(sizeBytes: number): void {
    if (this.#waitingBytes !== undefined) this.#waitingBytes += sizeBytes;
  }

  /** Whether moves fall behind the log, or another task waits for them. */
  get isUrgent(): boolean {
    const { catalog, limits } = this.#background.parts;
    const { movedIndex, convertIndex } = catalog.manifest;
    const isBehind = (this.#waitingBytes ?? 0) >= 2.5 * limits.moveBytes;
    return isBehind || this.#isShortOfRoom || movedIndex < Math.max(this.wantedIndex, convertIndex);
  }

  /** Makes one move if one is due, and returns whether it did. */
  async move(): Promise<boolean> {
    const { host, parts } = this.#background;
    this.#waitingBytes ??= await this.#begin();
    const { movedIndex, convertIndex } = parts.catalog.manifest;
    const dueIndex = Math.min(this.#dueIndex(this.#waitingBytes), host.committedIndex());
    if (dueIndex <= movedIndex) {
      // No move by age will follow, so nothing else would request checkpoints for the earlier moves.
      const isLast = !this.#isWorthMoving || movedIndex === host.committedIndex();
      if (isLast && this.#requestedIndex < movedIndex)
        this.#requestCheckpoints(await parts.log.storedBytes(this.#freedIndex, movedIndex));
      return false;
    }
    // A catch-up cannot wait for this member's turn: the cluster may need it for a quorum.
    const isWanted = movedIndex < this.wantedIndex;
    if (movedIndex < convertIndex && !isWanted && !host.mayConvert()) return false;
    if (!this.#background.mayBegin('move')) return false;
    return this.#background.run('move', (pace) => this.#moveTo(dueIndex, pace));
  }

  async #moveTo(dueIndex: number, pace: Pace): Promise<boolean> {
    const { host, parts } = this.#background;
    const { catalog, files, log, limits } = parts;
    const { movedIndex } = catalog.manifest;
    const roomBytes = ((await files.room()).freeBytes - FREE_BYTES_MIN) * DUPLICATE_SHARE;
    const duplicateBytes = await log.storedBytes(this.#freedIndex, movedIndex);
    this.#isShortOfRoom = duplicateBytes >= roomBytes;
    const judge = host.judge();
    if (this.#isShortOfRoom || judge === undefined) return false;
    const batch = await this.#collect(
      judge,
      Math.min(dueIndex, host.committedIndex()),
      Math.min(limits.moveBytes, roomBytes),
      pace,
    );
    const judgedIndex = await this.#background.unlessStopped(judge.settle());
    if (judgedIndex === undefined) return false;
    assert(
      movedIndex < batch.lastIndex && batch.lastIndex <= dueIndex,
      () => `a move after entry ${movedIndex} ends at ${batch.lastIndex}, due is ${dueIndex}`,
    );
    assert(
      batch.ends.every(({ index }) => index <= judgedIndex),
      () => `the state at ${judgedIndex} has judged entries that it does not contain`,
    );
    // After a restart, the state may be older than the one that judged the move before.
    const earlierIndex = catalog.manifest.uncovered.at(-1)?.judgedIndex ?? 0;
    await this.#store(batch, judge, Math.max(judgedIndex, earlierIndex), pace);
    this.#waitingBytes = Math.max(0, this.#waitingBytes! - batch.sizeBytes);
    if (batch.lastIndex <= Math.max(this.#agedIndex, log.startIndex()))
      this.#requestCheckpoints(duplicateBytes + batch.sizeBytes);
    return true;
  }

  /** Under load the log's growth brings checkpoints. A quiet node needs to ask for them. */
  #requestCheckpoints(duplicateBytes: number): void {
    const { host, parts } = this.#background;
    const index = neededIndexOf(parts.catalog.manifest);
    // After a restart, the node may not have applied that entry again yet.
    if (index > host.committedIndex()) return;
    this.#requestedIndex = parts.catalog.manifest.movedIndex;
    host.cover(index, duplicateBytes);
  }

  get #isWorthMoving(): boolean {
    return (this.#waitingBytes ?? 0) >= this.#background.parts.limits.moveBytes / 32;
  }

  /** Deletes moved entries from the log if that is due. */
  async drop(): Promise<boolean> {
    const { host, parts, nowUs } = this.#background;
    const { catalog, log, limits } = parts;
    const { urgentIndex } = this;
    const isErasing = this.clearedIndex < urgentIndex;
    const isUrgent =
      this.#isShortOfRoom || (isErasing && catalog.manifest.movedIndex >= urgentIndex);
    if (isUrgent) this.#cover(isErasing && !this.#isShortOfRoom ? urgentIndex : Infinity);
    if (!isUrgent && !host.isDiskFull() && nowUs - this.#droppedUs < limits.dropUs) return false;
    const completeIndex = completeIndexOf(catalog.manifest, host.coveredIndex());
    const index = Math.max(log.droppedIndex, Math.min(log.startIndex(), completeIndex));
    const mustFree =
      (isErasing && index >= urgentIndex) || (this.#isShortOfRoom && index > this.#freedIndex);
    if (index === log.droppedIndex && !mustFree) return false;
    if (!this.#background.mayBegin('log_deletion')) return false;
    if (index > log.droppedIndex) this.#assertDroppable(index);
    do {
      this.#background.check();
      if (!(await this.#background.run('log_deletion', (pace) => log.drop(index, pace))))
        return false;
      this.#freedIndex = log.droppedIndex;
    } while (log.droppedIndex < index);
    this.#droppedUs = this.#background.nowUs;
    if (index >= urgentIndex) this.clearedIndex = urgentIndex;
    this.#assertOrder();
    return false;
  }

  #assertDroppable(index: number): void {
    const { host, parts } = this.#background;
    const { movedIndex, uncovered } = parts.catalog.manifest;
    const [startIndex, coveredIndex] = [parts.log.startIndex(), host.coveredIndex()];
    assert(
      index <= Math.min(startIndex, coveredIndex, movedIndex),
      () => `a drop to ${index}: start ${startIndex}, covered ${coveredIndex}, moved ${movedIndex}`,
    );
    assert(
      uncovered.every((move) => index <= move.afterIndex || move.judgedIndex <= coveredIndex),
      () => `a drop to ${index} deletes data that the checkpoint at ${coveredIndex} retains`,
    );
  }

  #assertOrder(): void {
    const { catalog, log } = this.#background.parts;
    const { clearedIndex, urgentIndex } = this;
    const order = [clearedIndex, this.#freedIndex, log.droppedIndex, catalog.manifest.movedIndex];
    assert(
      order.every((index, i) => index >= (order[i - 1] ?? 0)),
      () => `the cleared, freed, dropped and moved indexes are out of order: ${order.join(', ')}`,
    );
    assert(clearedIndex <= urgentIndex, () => `cleared ${clearedIndex}, urgent ${urgentIndex}`);
  }

  /** Asks for the checkpoints that the moves up to an entry wait for. */
  #cover(index: number): void {
    const { host, parts } = this.#background;
    host.cover(neededIndexOf(parts.catalog.manifest, index), Infinity);
  }

  /** Records the first start of the store. Returns the bytes that wait in the log. */
  async #begin(): Promise<number> {
    const { host, parts } = this.#background;
    const { catalog, log } = parts;
    if (catalog.manifest.erasedAtUs === 0) {
      const change = { erasedAtUs: host.clock.wallUs(), convertIndex: log.startIndex() };
      await this.#background.commit(() => catalog.commit(() => change));
    }
    return log.storedBytes(catalog.manifest.movedIndex, host.committedIndex());
  }

  /** The last entry that should be moved now. */
  #dueIndex(waitingBytes: number): number {
    const { host, parts, nowUs } = this.#background;
    const { moveBytes, moveAgeUs } = parts.limits;
    if (nowUs - this.#aging.sinceUs >= moveAgeUs / 2) {
      if (this.#isWorthMoving) this.#agedIndex = this.#aging.index;
      this.#aging = { index: host.committedIndex(), sinceUs: nowUs };
    }
    // The newest entries stay, because consumers that keep up read them from memory.
    if (waitingBytes >= 1.5 * moveBytes) return Infinity;
    const startIndex = parts.log.startIndex();
    // The log's start advances every second. Following it closely would make many small files.
    const passedIndex =
      startIndex > parts.catalog.manifest.movedIndex ? Math.max(startIndex, this.#aging.index) : 0;
    return Math.max(this.#agedIndex, this.urgentIndex, this.wantedIndex, passedIndex);
  }

  async #collect(judge: Judge, lastIndex: number, max: number, pace: Pace): Promise<Batch> {
    const { catalog, jobs, limits } = this.#background.parts;
    const capacity = Math.ceil(limits.moveBytes / ROW_BYTES);
    const rows = this.#rows ?? RowList.shared(capacity);
    this.#rows = undefined;
    rows.shift(rows.count);
    const afterIndex = catalog.manifest.movedIndex;
    const batch: Batch = {
      rows,
      ends: [],
      terms: catalog.manifest.terms,
      lastIndex: afterIndex,
      sizeBytes: 0,
      hasDead: false,
    };
    for await (const heads of jobs.run('heads', { afterIndex, lastIndex, max }, pace)) {
      this.#background.check();
      for (const entry of heads.entries) {
        if (await this.#background.paced(judge.collect(entry, batch.rows))) batch.hasDead = true;
        batch.ends[Math.min(1, batch.ends.length)] = entry;
      }
      for (const start of heads.terms) {
        // A term whose no-op is not seen, or is in an older release's archive, may have lost its first command.
        const isFirst = start.headChecksum === undefined || start.term === batch.terms.at(-1)?.term;
        const isKnown = isFirst && start.index > catalog.manifest.convertIndex;
        batch.terms = withTerms(batch.terms, [isKnown ? start : { ...start, headChecksum: 0 }]);
      }
      batch.lastIndex = heads.lastIndex;
      batch.sizeBytes += heads.sizeBytes;
      if (batch.rows.count * ROW_BYTES >= 0.9 * max) break;
    }
    if (rows.count <= capacity) this.#rows = rows;
    return batch;
  }

  async #store(
    { rows, ends, terms, lastIndex, hasDead }: Batch,
    judge: Judge,
    judgedIndex: number,
    pace: Pace,
  ): Promise<void> {
    const background = this.#background;
    const { catalog, jobs, limits } = background.parts;
    const options = { rows: rows.written(), salt: newSalt(background.parts), limits };
    const added =
      rows.count === 0
        ? []
        : await writeSegments(
            background,
            'move',
            (file) => jobs.run('build', options, pace, file),
            pace,
          );
    for (const segment of added) background.liveAt.set(segment, judge.releasesOf(segment.family));
    // The archive of an older release may hold heads that a purge has rewritten, which differ between members.
    const marks = ends
      .filter(({ index }) => index > catalog.manifest.convertIndex)
      .map(({ index, head }) => ({ index, headChecksum: crc32(head) }));
    const change = (manifest: Manifest): Partial<Manifest> => ({
      movedIndex: lastIndex,
      terms,
      // The node follows the log again, so an unfinished catch-up is of no use.
      staged: undefined,
      segments: [...manifest.segments, ...added],
      marks: withMarks(manifest.marks, marks),
      uncovered: [
        ...manifest.uncovered,
        ...(hasDead ? [{ afterIndex: manifest.movedIndex, judgedIndex }] : []),
      ].filter((move) => move.judgedIndex > background.host.coveredIndex()),
    });
    await background.commit(() => catalog.commit(change));
  }
}

/** The index that checkpoints must cover before the moved entries up to `index` can be deleted. */
function neededIndexOf({ movedIndex, uncovered }: Manifest, index = Infinity): number {
  const last = uncovered.findLast(({ afterIndex }) => afterIndex < index);
  return Math.max(Math.min(movedIndex, index), last?.judgedIndex ?? 0);
}
