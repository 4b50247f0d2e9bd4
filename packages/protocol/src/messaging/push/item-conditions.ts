// Reads `expectedOffset` of the items of a push (wire contract §1.5). Only a request that has one creates this reader.

import type { Slab } from '@queen-ts/base';
import { ANY_OFFSET } from '../../commands/commands.ts';
import { readInteger } from '../../input/values.ts';
import { isDigit } from '../../json/characters.ts';
import type { MemberSpans } from '../../json/member-spans.ts';

const DIGIT_ZERO = 0x30;

/** A number of this many digits is always a safe integer. */
const SAFE_DIGITS = 15;

/** The value of a member as an offset; undefined if it is not a whole number of at least 0. */
export function readOffset(
  spans: MemberSpans,
  bytes: Uint8Array,
  member: number,
): number | undefined {
  const start = spans.starts[member]!;
  const end = spans.ends[member]!;
  let at = start;
  let offset = 0;
  for (; at < end && isDigit(bytes[at]); at += 1) offset = offset * 10 + (bytes[at]! - DIGIT_ZERO);
  if (at === end && end - start <= SAFE_DIGITS) return offset;
  const spelled = readInteger(spans.name(bytes, member));
  return spelled !== undefined && spelled >= 0 ? spelled : undefined;
}

/** The expected offsets of one request. */
export class ItemConditions {
  /** By position, up to the last item that has one. */
  readonly #offsets: number[] = [];

  /** Positions must ascend. */
  add(position: number, offset: number): void {
    while (this.#offsets.length < position) this.#offsets.push(ANY_OFFSET);
    this.#offsets.push(offset);
  }

  /** The expected offset of an item, or `ANY_OFFSET`. */
  at(position: number): number {
    return this.#offsets[position] ?? ANY_OFFSET;
  }

  /** The groups that have a condition. */
  groupsOf(groupOf: Uint32Array): Set<number> {
    const groups = new Set<number>();
    for (const [position, offset] of this.#offsets.entries()) {
      if (offset !== ANY_OFFSET) groups.add(groupOf[position]!);
    }
    return groups;
  }

  /** `PushCommand.expectedOffsets`. */
  column(itemCount: number, slab: Slab): Float64Array {
    const column = slab.floats(itemCount);
    for (let position = 0; position < itemCount; position += 1)
      column[position] = this.at(position);
    return column;
  }
}
