// The manifest, which lists a node's segments. It is replaced atomically, and a file that it does not name is
// garbage. Its first line is the CRC-32 of the second, in decimal; the second is JSON.

import { crc32 } from '@node-rs/crc32';
import type { HeadMark } from '@queen-ts/base';

import type { SegmentShape } from './segment-writer.ts';
import { withTerms } from './terms.ts';
import type { TermStart } from './terms.ts';

const VERSION = 1;
const MARKS_MAX = 512;

/** A segment of this node. */
export interface Segment extends SegmentShape {
  /** The number in its file name. */
  readonly id: number;
}

/** A move that left out data which the state at an older checkpoint may still retain. */
export interface UncoveredMove {
  /** The move began after this entry. */
  readonly afterIndex: number;
  /** What it left out is dead in the state at this index. */
  readonly judgedIndex: number;
}

/** What a manifest says about the entries that were moved, besides their segments. */
export type History = Pick<Manifest, 'marks' | 'terms' | 'convertIndex'>;

/**
 * Segments from another member. They are complete up to `movedIndex`. In an unfinished transfer, they may also hold
 * some rows of later entries.
 */
export type Received = History & Pick<Manifest, 'segments' | 'movedIndex'>;

/** Received segments that continue those of this node. They are read only once their snapshot is installed. */
export interface Staged extends Received {
  /** The position of that snapshot. */
  readonly index: number;
  readonly term: number;
}

/** The durable state of a store. */
export interface Manifest {
  /** That of the data directory, so that the manifest of another node is noticed. */
  readonly incarnation: number;
  readonly segments: readonly Segment[];
  readonly movedIndex: number;
  /** Oldest first. Neither index decreases. */
  readonly uncovered: readonly UncoveredMove[];
  /** Where the archive of an older release ended; 0 if there was none. */
  readonly convertIndex: number;
  /** Set if `convertIndex` is the end of a backup instead, whose heads may be rewritten too. */
  readonly isRestored?: boolean;
  /** The index that the last complete erasure reached, and the wall time at which it began. */
  readonly erasedIndex: number;
  readonly erasedAtUs: number;
  readonly marks: readonly HeadMark[];
  readonly terms: readonly TermStart[];
  readonly staged?: Staged | undefined;
}

/** The manifest of a store that has not started yet. */
export function emptyManifest(incarnation: number): Manifest {
  const indexes = { movedIndex: 0, convertIndex: 0, erasedIndex: 0 };
  return {
    incarnation,
    segments: [],
    uncovered: [],
    marks: [],
    terms: [],
    erasedAtUs: 0,
    ...indexes,
  };
}

/** The last entry up to which the segments hold all that the state at `stateIndex` retains. */
export function completeIndexOf({ movedIndex, uncovered }: Manifest, stateIndex: number): number {
  const first = uncovered.find(({ judgedIndex }) => judgedIndex > stateIndex);
  return Math.min(first?.afterIndex ?? movedIndex, stateIndex);
}

/** Every segment that has a file. */
export function filesOf({ segments, staged }: Manifest): readonly Segment[] {
  return staged === undefined ? segments : [...segments, ...staged.segments];
}

/** Appends received segments. */
export function withReceived(manifest: Manifest, received: Received): Manifest {
  const isNew = ({ index }: { readonly index: number }): boolean => index > manifest.movedIndex;
  return {
    ...manifest,
    segments: [...manifest.segments, ...received.segments],
    movedIndex: received.movedIndex,
    convertIndex: Math.max(manifest.convertIndex, received.convertIndex),
    marks: withMarks(manifest.marks, received.marks.filter(isNew)),
    terms: withTerms(manifest.terms, received.terms),
    staged: undefined,
  };
}

/** Appends marks. Beyond the limit, every other one of the older half is dropped. */
export function withMarks(older: readonly HeadMark[], added: readonly HeadMark[]): HeadMark[] {
  const marks = [...older, ...added];
  if (marks.length <= MARKS_MAX) return marks;
  return marks.filter((_, i) => i % 2 === 0 || i > MARKS_MAX / 2);
}

/** Encodes a manifest. */
export function encodeManifest(manifest: Manifest): string {
  const json = JSON.stringify({ ...manifest, version: VERSION });
  return `${crc32(json)}\n${json}`;
}

/** Decodes a manifest. Returns a string if it is invalid. */
export function decodeManifest(text: string): Manifest | string {
  const json = text.slice(text.indexOf('\n') + 1);
  if (text !== `${crc32(json)}\n${json}`) return 'checksum mismatch';
  const manifest = JSON.parse(json) as Manifest & { readonly version: number };
  return manifest.version === VERSION ? manifest : `unknown version ${manifest.version}`;
}
