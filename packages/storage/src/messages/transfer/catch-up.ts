// Receives the segments that a returning member has missed into its own store (ADR 0070). The manifest lists them as
// staged. An interrupted transfer can therefore resume, even after a restart or with another sender.

import { assert, ROW } from '@queen-ts/base';

import { filesOf } from '../format/manifest.ts';
import type { Segment, Staged } from '../format/manifest.ts';
import { markOf } from '../format/terms.ts';
import type { TermMark } from '../format/terms.ts';
import type { StoreParts } from '../parts.ts';
import { BadWrite, isUnreadable } from '../repair/damage.ts';
import { isShortage } from '../segment-files.ts';
import { select } from '../upkeep/selection.ts';
import { newSalt, writeSegments } from '../write-segments.ts';
import type { SegmentTarget } from './incoming.ts';

type Position = Pick<Staged, 'index' | 'term'>;

/**
 * What a receiver already has, so that the sender can leave it out: segments for the entries up to `movedIndex`.
 * They may lack data that is dead at `index`, so they suit only a snapshot at that index or later.
 */
export interface Held extends TermMark {
  readonly index: number;
  readonly movedIndex: number;
}

/** One attempt to catch up. The store moves nothing while it is open. */
export class CatchUp {
  readonly #parts: StoreParts;
  readonly #onClose: () => void;
  readonly #ids: number[] = [];

  constructor(parts: StoreParts, onClose: () => void) {
    this.#parts = parts;
    this.#onClose = onClose;
  }

  /**
   * What this node offers to keep: first its own segments together with the staged ones, then its own alone.
   * @param own a committed entry. The node's own segments must hold all that the state at this entry retains.
   */
  async held(own: Position): Promise<Held[]> {
    await this.#trim().catch((error: unknown) => {
      if (!(isUnreadable(error) || isShortage(error) || error instanceof BadWrite)) throw error;
      return this.#stage(undefined);
    });
    const { manifest } = this.#parts.catalog;
    return [...(manifest.staged ? [manifest.staged] : []), { ...manifest, ...own }]
      .filter(({ movedIndex }) => movedIndex > 0)
      .map(({ index, term, terms, movedIndex }) => ({ ...markOf(terms, term), index, movedIndex }));
  }

  /** Returns where to store segments that begin after `afterIndex`; undefined if this node's segments do not end there. */
  async targetAfter(
    afterIndex: number,
    { index, term }: Position,
  ): Promise<SegmentTarget | undefined> {
    const { catalog, files } = this.#parts;
    const { staged, movedIndex } = catalog.manifest;
    const kept = staged?.movedIndex === afterIndex ? staged : undefined;
    if (kept !== staged) await this.#stage(undefined);
    if (kept === undefined && afterIndex !== movedIndex) return undefined;
    assert(
      kept?.segments.every(({ lastIndex }) => lastIndex <= afterIndex) ?? true,
      () => `a transfer resumes after entry ${afterIndex}, but later rows are still staged`,
    );
    return {
      files,
      afterIndex,
      nextId: () => {
        this.#ids.push(catalog.nextId());
        return this.#ids.at(-1)!;
      },
      record: (received) =>
        this.#stage({
          ...received,
          segments: [...(kept?.segments ?? []), ...received.segments],
          index,
          term,
        }),
    };
  }

  /** Removes the files that were not staged. */
  async close(): Promise<void> {
    const { catalog } = this.#parts;
    const listed = new Set(filesOf(catalog.manifest).map(({ id }) => id));
    this.#onClose();
    if (!catalog.isClosed) await catalog.discard(this.#ids.filter((id) => !listed.has(id)));
  }

  #stage(staged: Staged | undefined): Promise<void> {
    return this.#parts.catalog.commit(() => ({ staged }));
  }

  /** Removes the staged rows of entries that have not arrived whole, because the next sender sends them again. */
  async #trim(): Promise<void> {
    const { catalog } = this.#parts;
    for (const segment of catalog.manifest.staged?.segments ?? []) {
      const staged = catalog.manifest.staged!;
      if (segment.lastIndex <= staged.movedIndex) continue;
      const cut = await this.#cut(segment, staged.movedIndex);
      await this.#stage({
        ...staged,
        segments: staged.segments.flatMap((it) => (it === segment ? cut : it)),
      });
    }
  }

  async #cut(segment: Segment, lastIndex: number): Promise<Segment[]> {
    const parts = this.#parts;
    const { files, jobs, limits, latch } = parts;
    const check = (): void => latch.check();
    const selection = await select(
      files,
      segment,
      (rows, row) => rows.get(row, ROW.INDEX) <= lastIndex,
      check,
    );
    return writeSegments({ parts, check }, 'rewrite', (file) =>
      jobs.run(
        'rewrite',
        { selections: [selection], salt: newSalt(parts), limits },
        undefined,
        file,
      ),
    );
  }
}
