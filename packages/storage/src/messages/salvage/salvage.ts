// Replaces the damaged segments of a stopped node by what can still be read of them (docs/internals/salvage.md).

import type { Placeholder, Remains } from '@queen-ts/base';

import { LEVEL } from '../../log/packing/zstd.ts';
import type { Segment } from '../format/manifest.ts';
import { SegmentWriter } from '../format/segment-writer.ts';
import type { StoreParts } from '../parts.ts';
import { SegmentReader } from '../reading/segment-reader.ts';
import type { ReaderParts } from '../reading/segment-reader.ts';
import { newSalt, writeSegments } from '../write-segments.ts';
import { patchSegment } from './patch.ts';
import { readableRows } from './readable-rows.ts';

/** The new files are drafts, which the manifest does not list before {@link commit}. */
export class SegmentSalvage {
  /** What is wrong with each damaged segment. */
  readonly faults: ReadonlyMap<Segment, string>;
  readonly #parts: StoreParts;
  /** By damaged segment. A draft without rows has no file. */
  readonly #drafts = new Map<Segment, readonly Segment[]>();

  constructor(parts: StoreParts, faults: ReadonlyMap<Segment, string>) {
    this.#parts = parts;
    this.faults = faults;
  }

  /** Writes the drafts, with these placeholders and those of earlier calls. Returns the store as a commit would leave it. */
  async draft(
    placeholders: readonly Placeholder[],
    queueOf: ReaderParts['queueOf'],
  ): Promise<Remains> {
    const { catalog, limits } = this.#parts;
    const damaged = [...this.faults.keys()].sort((a, b) => a.firstIndex - b.firstIndex);
    for (const segment of damaged)
      await this.#patch(
        segment,
        placeholders.filter((it) => it.segment === segment),
      );
    const segments = catalog.manifest.segments.flatMap((it) => this.#drafts.get(it) ?? it);
    const reader = new SegmentReader({
      ...this.#parts,
      catalog: catalog.preview(segments),
      cacheBytes: limits.cacheBytes,
      queueOf,
    });
    return {
      damaged,
      movedIndex: reader.movedIndex,
      find: (query) => reader.find(query),
      read: (range) => reader.read(range),
    };
  }

  /** Lists the drafts, and removes the damaged files. */
  async commit(): Promise<void> {
    if (this.#drafts.size > 0)
      await this.#parts.catalog.replace(
        [...this.#drafts.keys()],
        [...this.#drafts.values()].flat(),
      );
  }

  /** Removes the drafts. The next opening of the store does so too. */
  discard(): Promise<void> {
    return this.#parts.catalog.discard([...this.#drafts.values()].flat().map(({ id }) => id));
  }

  async #patch(segment: Segment, placeholders: readonly Placeholder[]): Promise<void> {
    const parts = this.#parts;
    const earlier = this.#drafts.get(segment);
    const [source] = earlier ?? [segment];
    const { family, payloadBytes: expectedBytes } = segment;
    const writer = new SegmentWriter({
      ...parts.limits,
      salt: newSalt(parts),
      family,
      level: LEVEL.FAST,
      expectedBytes,
    });
    const outputs = patchSegment(
      writer,
      source ? readableRows(parts.files, source) : [],
      placeholders,
    );
    this.#drafts.set(
      segment,
      await writeSegments({ parts, check: () => {} }, 'rewrite', () => outputs),
    );
    await parts.catalog.discard(earlier?.map(({ id }) => id));
  }
}
