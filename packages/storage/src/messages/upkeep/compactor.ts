// Removes dead data from segments, and merges small ones. Data is dropped only once both checkpoints contain the state
// that found it dead, so that a start from either of them finds all that it retains.

import type { IsLive, Judge } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import type { Selection } from '../segment-work/rewrite.ts';
import { newSalt, writeSegments } from '../write-segments.ts';
import type { Background } from './background.ts';
import { deadShareOf, select, selectAll } from './selection.ts';

/** The dead share from which a segment is rewritten, and the same while the disk is full. */
const DEAD_SHARE = { USUAL: 0.15, FULL_DISK: 0.02 } as const;

/** The most samples that one survey reads. */
const SAMPLES_MAX = 512;

/** The most partly dead segments that wait for checkpoints. Each holds one bit per row. */
const PENDING_MAX = 64;

/** A merged file takes at most this part of the disk, so that a nearly full disk still has room to rewrite it. */
const DISK_SHARE_MAX = 1 / 32;

/** A merge makes each input at least this many times larger, which bounds how often a byte is written. */
const GROWTH_MIN = 4;

/** The last estimate of a segment's dead share. */
interface Estimate {
  readonly deadShare: number;
  /** Whether the share had grown since the estimate before. Retention may then soon free the whole file. */
  readonly isDying: boolean;
  readonly releases: number;
  readonly atUs: number;
}

/** What is live in a segment, and the state that said so. */
interface Verdict {
  readonly selection: Selection;
  readonly index: number;
  readonly releases: number;
}

/** Compacts the segments of one node. Its methods must not overlap. */
export class Compactor {
  /** Segments that must lose every dead row, however few there are. */
  readonly toErase = new Set<Segment>();
  readonly #background: Background;
  readonly #estimates = new WeakMap<Segment, Estimate>();
  readonly #pending = new Map<Segment, Verdict>();
  /** Whether a rewrite has failed since the last survey. */
  #hasFailed = false;
  #surveyedUs: number;
  /** The segments as they were when no merge was found. */
  #unmergeable: readonly Segment[] | undefined;

  constructor(background: Background) {
    this.#background = background;
    this.#surveyedUs = background.nowUs;
  }

  /** Adds every segment to {@link toErase}. */
  eraseAll(): void {
    this.#pending.clear();
    for (const segment of this.#background.parts.catalog.manifest.segments)
      this.toErase.add(segment);
  }

  /** Does the most urgent work, and returns whether there was any. */
  async step(): Promise<boolean> {
    const { host, parts, nowUs } = this.#background;
    if (await this.#removeDead()) return true;
    const isErasing = this.toErase.size > 0;
    const intervalUs = parts.limits.surveyUs / (host.isDiskFull() ? 4 : 1);
    if (nowUs - this.#surveyedUs >= intervalUs || (isErasing && this.#pending.size === 0)) {
      const judge = host.judge();
      if (judge !== undefined) await this.#survey(judge);
      this.#surveyedUs = this.#background.nowUs;
      this.#unmergeable = undefined;
      this.#hasFailed = false;
    }
    return !isErasing && !host.isDiskFull() && this.#background.mayBegin('merge') && this.#merge();
  }

  /** Finds segments with enough dead data, and asks for the checkpoints that let it go. */
  async #survey(judge: Judge): Promise<void> {
    const { host, parts, check } = this.#background;
    const tests = new Map<number, IsLive | undefined>();
    const found: Selection[] = [];
    // A covered segment that still waits has found no room for its rewrite. It may need less by now, or none.
    for (const [segment, { index, releases }] of this.#pending)
      if (index <= host.coveredIndex() && releases !== judge.releasesOf(segment.family))
        this.#pending.delete(segment);
    let room = PENDING_MAX - this.#pending.size;
    for (const segment of this.#candidates(judge)) {
      const { family } = segment;
      if (!tests.has(family))
        tests.set(family, await this.#background.paced(judge.testFor(family)));
      const isLive = tests.get(family);
      const isDue =
        this.toErase.has(segment) ||
        (await this.#isWorthwhile(segment, isLive, judge.releasesOf(family)));
      if (!isDue || (room <= 0 && this.#estimates.get(segment)?.deadShare !== 1)) continue;
      const selection = await select(parts.files, segment, isLive, check);
      if (selection.keptRows === segment.rowCount) found.push(selectAll(segment));
      else if (selection.keptRows === 0) found.push({ ...selection, kept: undefined });
      else if (room-- > 0) found.push(selection);
    }
    const index =
      found.length === 0 ? undefined : await this.#background.unlessStopped(judge.settle());
    if (index === undefined) return;
    for (const selection of found) {
      const { segment, keptRows } = selection;
      if (keptRows === segment.rowCount) {
        this.toErase.delete(segment);
        continue;
      }
      this.#pending.set(segment, { selection, index, releases: judge.releasesOf(segment.family) });
      const isUrgent = this.toErase.has(segment) || host.isDiskFull();
      host.cover(index, isUrgent ? Infinity : segment.fileBytes - fileBytesOf(selection));
    }
  }

  /** The segments whose dead share may have changed or is large enough, least recently sampled first. */
  #candidates(judge: Judge): Segment[] {
    const sampledUs = (segment: Segment): number => {
      const estimate = this.#estimates.get(segment);
      return estimate === undefined || estimate.isDying || this.toErase.has(segment)
        ? 0
        : estimate.atUs;
    };
    return this.#background.parts.catalog.manifest.segments
      .filter((segment) => {
        if (this.#pending.has(segment) || this.#isDamaged(segment)) return false;
        const releases = judge.releasesOf(segment.family);
        const isAllLive = this.#background.liveAt.get(segment) === releases;
        if (isAllLive && !this.toErase.has(segment)) return false;
        const estimate = this.#estimates.get(segment);
        return (
          sampledUs(segment) === 0 ||
          estimate!.releases !== releases ||
          estimate!.deadShare >= this.#deadShareMin
        );
      })
      .sort((a, b) => sampledUs(a) - sampledUs(b))
      .slice(0, SAMPLES_MAX);
  }

  #isDamaged(segment: Segment): boolean {
    return this.#background.parts.damage.segments.has(segment);
  }

  get #deadShareMin(): number {
    return this.#background.host.isDiskFull() ? DEAD_SHARE.FULL_DISK : DEAD_SHARE.USUAL;
  }

  async #isWorthwhile(
    segment: Segment,
    isLive: IsLive | undefined,
    releases: number,
  ): Promise<boolean> {
    const { host, parts, nowUs, check } = this.#background;
    check();
    const deadShare = await deadShareOf(parts.files, segment, isLive);
    const isDying = deadShare > (this.#estimates.get(segment)?.deadShare ?? 0);
    this.#estimates.set(segment, { deadShare, isDying, releases, atUs: nowUs });
    return deadShare >= this.#deadShareMin && (deadShare === 1 || !isDying || host.isDiskFull());
  }

  /** Unlinks the dead segments that the checkpoints cover, or else rewrites one of the partly dead. */
  async #removeDead(): Promise<boolean> {
    const { host, parts } = this.#background;
    const covered = [...this.#pending.values()].flatMap(({ selection, index }) =>
      index <= host.coveredIndex() && !this.#isDamaged(selection.segment) ? selection : [],
    );
    if (covered.length === 0) return false;
    const dead = covered.filter(({ keptRows }) => keptRows === 0);
    const smallest = covered.reduce((a, b) => (fileBytesOf(a) <= fileBytesOf(b) ? a : b));
    if (dead.length > 0) await this.replace(dead, []);
    else if (this.#hasFailed || !this.#background.mayBegin('merge')) return false;
    else if (2 * fileBytesOf(smallest) > (await parts.files.room()).freeBytes) return false;
    else await this.#rewrite('rewrite', [smallest]);
    return true;
  }

  async #merge(): Promise<boolean> {
    const { catalog, files } = this.#background.parts;
    const { segments } = catalog.manifest;
    if (segments === this.#unmergeable || segments.length === 0) return false;
    const { freeBytes, totalBytes } = await files.room();
    for (const family of catalog.families.values()) {
      const run = this.#mergeableRun(family.segments, totalBytes * DISK_SHARE_MAX);
      if (run === undefined || 8 * sumOf(run, 'fileBytes') > freeBytes) continue;
      await this.#rewrite('merge', run.map(selectAll));
      return true;
    }
    this.#unmergeable = segments;
    return false;
  }

  /** Consecutive segments of similar size that are as many, or as large, as one merge takes. */
  #mergeableRun(segments: readonly Segment[], fileBytesMax: number): Segment[] | undefined {
    const { mergeCount, segmentBytesMax } = this.#background.parts.limits;
    const isLeaving = (it: Segment): boolean =>
      this.#pending.has(it) || this.#isDamaged(it) || this.#estimates.get(it)?.isDying === true;
    for (let from = 0; from + mergeCount <= segments.length; from += 1) {
      const run = segments.slice(from, from + mergeCount);
      if (run[0]!.payloadBytes * 2 > segmentBytesMax || run.some(isLeaving)) continue;
      while (sumOf(run, 'payloadBytes') > segmentBytesMax || sumOf(run, 'fileBytes') > fileBytesMax)
        run.pop();
      const largestMax = sumOf(run, 'payloadBytes') / Math.min(GROWTH_MIN, mergeCount / 2);
      if (run.length > 1 && run.every(({ payloadBytes }) => payloadBytes <= largestMax)) return run;
    }
    return undefined;
  }

  async #rewrite(reason: 'merge' | 'rewrite', selections: readonly Selection[]): Promise<void> {
    const { jobs, limits } = this.#background.parts;
    const options = { selections, salt: newSalt(this.#background.parts), limits };
    try {
      const added = await this.#background.run('merge', (pace) =>
        writeSegments(
          this.#background,
          reason,
          (file) => jobs.run('rewrite', options, pace, file),
          pace,
        ),
      );
      await this.replace(selections, added);
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
  }

  /** Replaces segments with others that hold all their live rows. */
  async replace(
    selections: readonly Pick<Selection, 'segment'>[],
    added: readonly Segment[],
  ): Promise<void> {
    const removed = selections.map(({ segment }) => segment);
    await this.#background.commit(() => this.#background.parts.catalog.replace(removed, added));
    for (const segment of removed) {
      this.#pending.delete(segment);
      this.toErase.delete(segment);
      this.#background.parts.damage.resolve(segment);
    }
  }
}

/** About how large a file with the selected rows would be. */
function fileBytesOf({ segment, keptBytes }: Selection): number {
  return (segment.fileBytes * keptBytes) / Math.max(1, segment.payloadBytes);
}

function sumOf(segments: readonly Segment[], size: 'fileBytes' | 'payloadBytes'): number {
  return segments.reduce((sum, segment) => sum + segment[size], 0);
}
