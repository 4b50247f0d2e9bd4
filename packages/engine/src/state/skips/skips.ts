// The offsets that a group does not get, in both delivery modes (ADR 0099). A *skipped* one it never gets, and a *held*
// one not yet. Every node derives this table from the rows of jobs and of reservations, so it is never stored.

import { SortedRows } from '../../tables/sorted-rows.ts';
import type { GroupAt } from '../job-hooks.ts';
import type { Partitions } from '../partitions.ts';
import type { GroupState } from '../queue-state.ts';
import { RESERVED, Runs } from './runs.ts';
import type { Term } from './runs.ts';

/** Every group, each group that has or will have a name, or the one with a number. */
export type Audience = undefined | string | number;

/** Consecutive offsets of a partition, which is given by its number. */
export type Span = Readonly<Record<'partition' | 'from' | 'toExclusive', number>>;

const ANY_RESERVED: readonly Term[] = [[RESERVED, 0, 1]];

export class Skips {
  readonly #partitions: Partitions;
  readonly #beforeChange: (row: number, isReservation: boolean) => void;
  readonly #runs: Runs;
  /** (partition, audience, offset). */
  readonly #held: SortedRows;
  /** What selects a group's skipped offsets. The first two select those that are reserved for others. */
  readonly #terms = new WeakMap<GroupState, readonly Term[]>();

  constructor(
    partitions: Partitions,
    budget: { usedBytes: number },
    beforeChange: (row: number, isReservation: boolean) => void,
  ) {
    this.#partitions = partitions;
    this.#beforeChange = beforeChange;
    this.#runs = new Runs(budget);
    this.#held = new SortedRows(3, budget);
  }

  get hasAnyHeld(): boolean {
    return this.#held.count > 0;
  }

  /** Adds a reason to skip offsets, or with `sign` -1 takes it back. All reasons of one offset have the same audience. */
  skip(span: Span, audience: Audience, sign: number): void {
    const code = codeOf(audience);
    this.#announce(span, false);
    this.#runs.relabel(span.partition, span.from, span.toExclusive, ([, reasons, owner]) => [
      code,
      reasons + sign,
      owner,
    ]);
  }

  /** Makes all groups but the one with this number skip offsets, or without a number takes that back. */
  reserve(span: Span, group: number | undefined): void {
    this.#announce(span, true);
    this.#runs.relabel(span.partition, span.from, span.toExclusive, ([audience, reasons]) => [
      audience,
      reasons,
      group === undefined ? 0 : group + 1,
    ]);
  }

  /** Holds an offset for the groups of a name, or with `sign` -1 lets it go. */
  hold(partition: number, offset: number, group: string, sign: number): void {
    this.#held.toggle([partition, codeOf(group), offset], sign);
  }

  /** Whether any group skips an offset of the partition at `row`. */
  has(row: number): boolean {
    return !this.#runs.isEmpty && this.#runs.has(this.#numberOf(row));
  }

  hasHeld(row: number): boolean {
    return this.hasAnyHeld && this.#held.first([this.#numberOf(row)]) !== undefined;
  }

  isHeld(at: GroupAt, offset: number): boolean {
    return this.nextHeld(at, offset) === offset;
  }

  /** The first held offset from `from` on, or Infinity. */
  nextHeld({ group, row }: GroupAt, from: number): number {
    if (!this.hasHeld(row)) return Infinity;
    return this.#held.ceiling([this.#numberOf(row), codeOf(group.name), from], 2)?.[2] ?? Infinity;
  }

  isSkipped(at: GroupAt, offset: number): boolean {
    return this.count(at, offset, offset + 1) > 0;
  }

  /** Whether an offset is skipped because it is reserved for another group. */
  isForeign(at: GroupAt, offset: number): boolean {
    return this.countForeign(at, offset, offset + 1) > 0;
  }

  /** The skipped offsets of a range, which ends at the tail by default. */
  count({ group, row }: GroupAt, from: number, toExclusive?: number): number {
    return this.has(row) ? this.#count(row, this.#termsOf(group), from, toExclusive) : 0;
  }

  /** Those that are reserved for other groups. */
  countForeign({ group, row }: GroupAt, from: number, toExclusive?: number): number {
    return this.has(row)
      ? this.#count(row, this.#termsOf(group).slice(0, 2), from, toExclusive)
      : 0;
  }

  /** The offsets that are reserved for a group, or for any. */
  countReserved(
    row: number,
    group: GroupState | undefined,
    from: number,
    toExclusive?: number,
  ): number {
    if (!this.has(row)) return 0;
    return this.#count(
      row,
      group ? [[RESERVED, group.number + 1, 1]] : ANY_RESERVED,
      from,
      toExclusive,
    );
  }

  /** The first skipped offset of a range, or else its end. */
  nextSkipped(at: GroupAt, from: number, toExclusive: number): number {
    if (this.count(at, from, toExclusive) === 0) return toExclusive;
    return from + longest(toExclusive - from, (n) => this.count(at, from, from + n) === 0);
  }

  /** The first offset from `from` on that is not skipped. It may be the tail. */
  nextKept(at: GroupAt, from: number): number {
    if (!this.has(at.row)) return from;
    const length = this.#partitions.tail.get(at.row) - from;
    return from + longest(length, (n) => this.count(at, from, from + n) === n);
  }

  /** The end of a range without the skipped offsets with which it ends. */
  keptEnd(at: GroupAt, from: number, end: number): number {
    if (!this.has(at.row)) return end;
    return end - longest(end - from, (n) => this.count(at, end - n, end) === n);
  }

  #count(row: number, terms: readonly Term[], from: number, toExclusive = Infinity): number {
    const end = Math.min(toExclusive, this.#partitions.tail.get(row));
    return this.#runs.count(this.#numberOf(row), terms, from, end);
  }

  #termsOf(group: GroupState): readonly Term[] {
    const owner = group.number + 1;
    return this.#terms.getOrInsertComputed(group, () => [
      [RESERVED, 0, 1],
      [RESERVED, owner, -1],
      ...[undefined, group.name, group.number].map(codeOf).flatMap((it): Term[] => [
        [it, 0, 1],
        [it, owner, 1],
      ]),
    ]);
  }

  #numberOf(row: number): number {
    return this.#partitions.number.get(row);
  }

  #announce({ partition }: Span, isReservation: boolean): void {
    const row = this.#partitions.numbers.get(partition);
    if (row !== 0) this.#beforeChange(row, isReservation);
  }
}

/** A name becomes a hash of 52 bits. Whoever can choose it could also name the group that it collides with. */
export function codeOf(audience: Audience): number {
  if (typeof audience !== 'string') return audience === undefined ? 0 : RESERVED - audience;
  let [low, high] = [0x81_1c_9d_c5, audience.length];
  for (let i = 0; i < audience.length; i += 1) {
    low = Math.imul(low ^ (low >>> 15) ^ audience.charCodeAt(i), 0x85_eb_ca_6b);
    high = Math.imul(high ^ (high >>> 13) ^ low, 0x9e_37_79_b1);
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0) + 1;
}

/** The largest length up to `max` for which `holds` is true, as it is for all shorter ones. It is quickest for short ones. */
function longest(max: number, holds: (length: number) => boolean): number {
  let [low, high] = [0, 1];
  for (; high <= max && holds(high); high *= 2) low = high;
  for (high = Math.min(high, max + 1); high - low > 1;) {
    const middle = low + Math.floor((high - low) / 2);
    if (holds(middle)) low = middle;
    else high = middle;
  }
  return low;
}
