// Which groups the owners have heard of. A group wants what comes from its first pop on, and that pop may have
// found enough at the first owner that it asked.

import type { EphemeralPop } from '@queen-ts/protocol';

type GroupName = Pick<EphemeralPop, 'queue' | 'group'>;

/** After this time owners are told again at the latest, in milliseconds: a queue may be removed meanwhile. */
const TELL_AGAIN_MS = 60_000;

/** Groups that are kept in mind; beyond it all are told again. */
const GROUPS_MAX = 100_000;

/** Tracks which consumer groups have been announced to the owners. */
export class KnownGroups {
  readonly #tellAgainMs: number;
  /** When each group was told, in milliseconds, by queue. */
  readonly #toldMs = new Map<string, Map<string, number>>();
  #count = 0;

  /** @param idleMs owners forget a queue that nobody used for so long, in milliseconds; 0: never. */
  constructor(idleMs: number) {
    this.#tellAgainMs = idleMs === 0 ? TELL_AGAIN_MS : Math.min(TELL_AGAIN_MS, idleMs / 2);
  }

  /** Whether the owners have to be told of a group now; the caller does. */
  mustTell({ queue, group }: GroupName, nowMs: number): boolean {
    const toldMs = this.#toldMs.get(queue)?.get(group);
    if (toldMs !== undefined && nowMs - toldMs < this.#tellAgainMs) return false;
    if (this.#count >= GROUPS_MAX) this.forgetAll();
    const groups = this.#toldMs.get(queue) ?? new Map<string, number>();
    this.#toldMs.set(queue, groups);
    if (!groups.has(group)) this.#count += 1;
    groups.set(group, nowMs);
    return true;
  }

  /** Some owner was not reached. */
  forget({ queue, group }: GroupName): void {
    if (this.#toldMs.get(queue)?.delete(group) === true) this.#count -= 1;
  }

  /** The queue was removed, with its groups. */
  forgetQueue(queue: string): void {
    this.#count -= this.#toldMs.get(queue)?.size ?? 0;
    this.#toldMs.delete(queue);
  }

  /** There are other owners. */
  forgetAll(): void {
    this.#toldMs.clear();
    this.#count = 0;
  }
}
