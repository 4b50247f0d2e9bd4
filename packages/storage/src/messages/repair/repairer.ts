// Replaces damaged segments with the help of the other members (ADR 0070).

import { StorageError } from '../../errors.ts';
import { wrongSizes } from '../catalog.ts';
import type { Segment } from '../format/manifest.ts';
import { isSameTerm } from '../format/terms.ts';
import type { Background } from '../upkeep/background.ts';
import type { Compactor } from '../upkeep/compactor.ts';
import { writeSegments } from '../write-segments.ts';
import { CopyLost, openCopy, serveCall } from './copies.ts';
import type { Copy } from './copies.ts';
import { NoGoodCopy, rebuildSegment } from './rebuild.ts';

/** The pause after a failed attempt: in poll intervals, and as a multiple of the attempt's duration. */
const RETRY = { POLLS: 5, REST_FACTOR: 2 } as const;

/**
 * The node stops after this many failed attempts in which every member responded. One is not enough, because another
 * member may be about to repair its own copy.
 */
const ATTEMPTS_MAX = 8;

/** The survey intervals between two checks that all files exist. */
const LISTING_SURVEYS = 3;

/** A rebuilt segment. It lacks the data that is dead at `index`, so it may be listed only when both checkpoints reach that index. */
interface Replacement {
  readonly added: readonly Segment[];
  readonly index: number;
}

/** Repairs the segments of one node. Its steps must not overlap with those of the compactor. */
export class Repairer {
  readonly #background: Background;
  readonly #compactor: Compactor;
  readonly #replacements = new Map<Segment, Replacement>();
  readonly #failures = new WeakMap<Segment, number>();
  #attemptUs = -Infinity;
  #listingUs = -Infinity;

  constructor(background: Background, compactor: Compactor) {
    this.#background = background;
    this.#compactor = compactor;
  }

  async step(): Promise<void> {
    const { parts, nowUs } = this.#background;
    const { damage, limits } = parts;
    if (!damage.isRepairable) return;
    if (nowUs >= this.#listingUs) await this.#checkFiles();
    await this.#replaceCovered();
    if (nowUs < this.#attemptUs) return;
    for (const segment of damage.segments.keys()) {
      const startUs = this.#background.nowUs;
      if (this.#replacements.has(segment) || (await this.#attempt(segment))) continue;
      const endUs = this.#background.nowUs;
      this.#attemptUs = endUs + RETRY.POLLS * limits.pollUs + RETRY.REST_FACTOR * (endUs - startUs);
    }
  }

  /** Looks for missing and truncated files. Reads do not notice a deletion while the file is open. */
  async #checkFiles(): Promise<void> {
    const { files, catalog, damage, limits } = this.#background.parts;
    this.#listingUs = this.#background.nowUs + LISTING_SURVEYS * limits.surveyUs;
    const { segments } = catalog.manifest;
    for (const error of wrongSizes(files, segments, await files.list())) damage.report(error);
  }

  async #replaceCovered(): Promise<void> {
    const { host } = this.#background;
    for (const [segment, { added, index }] of this.#replacements) {
      if (index > host.coveredIndex()) {
        host.cover(index, Infinity);
        continue;
      }
      const { toErase } = this.#compactor;
      // An erasure that began after the rebuild must also clean the new file.
      if (toErase.has(segment)) for (const it of added) toErase.add(it);
      await this.#compactor.replace([{ segment }], added);
      this.#replacements.delete(segment);
    }
  }

  /** Returns whether it has built a replacement. */
  async #attempt(segment: Segment): Promise<boolean> {
    const background = this.#background;
    const { host, parts } = background;
    const copies = await this.#copiesOf(segment);
    if (copies === undefined) return false;
    // A member that is ahead may have removed data that this node's state still retains, so this node must catch up first.
    const isAhead = (): boolean => copies.some((it) => it.judgedIndex > host.committedIndex());
    for (let i = 0; i < RETRY.POLLS && isAhead(); i += 1)
      await background.sleep(parts.limits.pollUs);
    const judge = host.judge();
    if (judge === undefined || isAhead()) return false;
    const isLive = await background.paced(judge.testFor(segment.family));
    try {
      const added =
        isLive === undefined
          ? []
          : await writeSegments(background, 'rewrite', () =>
              rebuildSegment(background, { segment, copies, isLive }),
            );
      const index = await background.unlessStopped(judge.settle());
      if (index === undefined) await parts.catalog.discard(added.map(({ id }) => id));
      else this.#replacements.set(segment, { added, index });
      return index !== undefined;
    } catch (error) {
      if (!(error instanceof NoGoodCopy || error instanceof CopyLost)) throw error;
      if (error instanceof NoGoodCopy && copies.length > host.peers().length) this.#failed(segment);
      return false;
    }
  }

  /** This node's copy, and those of the members that respond and have the same history. Undefined while its state loads. */
  async #copiesOf(segment: Segment): Promise<Copy[] | undefined> {
    const background = this.#background;
    const { host } = background;
    const own = await openCopy((call) => serveCall(background, call), segment);
    if (own === undefined) return undefined;
    const others = await Promise.all(
      host
        .peers()
        .map((peer) =>
          openCopy(
            (call) => background.unlessStopped(host.ask(peer, call).catch(() => 'later')),
            segment,
          ),
        ),
    );
    const isSame = ({ term }: Copy): boolean => !term || !own.term || isSameTerm(term, own.term);
    return [own, ...others.filter((it) => it !== undefined).filter(isSame)];
  }

  #failed(segment: Segment): void {
    const { damage, latch } = this.#background.parts;
    const count = (this.#failures.get(segment) ?? 0) + 1;
    this.#failures.set(segment, count);
    if (count < ATTEMPTS_MAX) return;
    throw latch.trip(
      'repairing a segment',
      new StorageError({
        code: 'CORRUPTION',
        message: `${damage.segments.get(segment)!.summary}: no member has a good copy`,
      }),
    );
  }
}
