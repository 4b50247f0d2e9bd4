// What concerns single entities: links to their messages, grants that reach only one, and watching one.

import { EFFECT } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { LINKED_QUEUE, valuesOf } from '../facts/ledger.ts';
import { DEDUP_WINDOW_US } from './i2-offsets.ts';
import type { ConfirmedLink, Facts, Invariant, WatchedEvents } from './invariant.ts';

export const ENTITY_QUEUE = 'entities';
/** The only partition and group of that queue that the narrowed caller may use. No other caller consumes it. */
export const OWN = 'own';
/** The partition that every write goes to which the grants do not allow. */
export const DENIED = 'denied';

/** Compares links with their sources. */
export class Links implements Invariant {
  readonly name = 'a link copies a retained message once';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number; nowUs: number }, entry: Entry): string | undefined {
    if (effect.kind !== EFFECT.APPEND) return undefined;
    const { ledger } = this.#facts;
    const target = ledger.partition(effect.partition);
    if (target?.queue !== LINKED_QUEUE) return undefined;
    for (const value of valuesOf(effect, entry)) {
      const source = ledger.placeOf(value);
      if (source === undefined || source.offset < source.partition.logStart)
        return `entry ${at.index} links message ${value}, which is not retained`;
      const beforeUs = target.createdUs[target.values.lastIndexOf(value)] ?? -Infinity;
      if (at.nowUs - beforeUs < DEDUP_WINDOW_US)
        return `entry ${at.index} links message ${value} again`;
    }
    return undefined;
  }

  linked({ source: { partition, offset }, result }: ConfirmedLink): string | undefined {
    const value = partition.values[offset];
    const isRight =
      typeof result === 'number'
        ? this.#facts.ledger.partitionsOf(LINKED_QUEUE)[0]?.values[result] === value
        : result !== 'source_mismatch' && (result !== 'source_gone' || offset < partition.logStart);
    return isRight ? undefined : `the link of message ${value} has the wrong result ${result}`;
  }
}

/** Looks for what a narrowed caller must not have done, also if its response was lost. */
export class Grants implements Invariant {
  readonly name = 'grants reach their entity and no other';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number }): string | undefined {
    if (effect.kind !== EFFECT.APPEND && effect.kind !== EFFECT.CURSOR_PUT) return undefined;
    const { ledger } = this.#facts;
    const { queue, name } = ledger.partition(effect.partition) ?? {};
    const isOutside =
      effect.kind === EFFECT.APPEND
        ? name === DENIED
        : queue === ENTITY_QUEUE && (name !== OWN || ledger.groupName(effect.group) !== OWN);
    return isOutside ? `entry ${at.index} changes ${queue}/${name} without a grant` : undefined;
  }

  narrowed(isGranted: boolean, isDenied: boolean): string | undefined {
    if (isGranted !== isDenied) return undefined;
    return isDenied
      ? 'a command within its grants was denied'
      : 'a command outside its grants was not denied';
  }
}

/** Follows each watcher through its events. */
export class Watches implements Invariant {
  readonly name = 'a watcher gets each message once, or learns of its removal';
  readonly #facts: Pick<Facts, 'ledger'>;
  /** By name: the number of the partition that was last seen, and the next offset, which is 0 after a reset. */
  readonly #places = new Map<string, { number: number; next: number }>();

  constructor(facts: Pick<Facts, 'ledger'>) {
    this.#facts = facts;
  }

  watched({ partition: name, text }: WatchedEvents): string | undefined {
    for (const event of text.split('\n\n').slice(0, -1)) {
      const before = JSON.stringify(this.#places.get(name));
      if (!this.#take(name, event))
        return `the watcher of ${name} at ${before} gets ${JSON.stringify(event)}`;
    }
    return undefined;
  }

  /** Returns whether the event may come next. */
  #take(name: string, event: string): boolean {
    const [, kind, log, end, json] =
      /^(?:event: (\w+)\n)?id: (?:\w+-(\d+))?:(\d+)\ndata: (.*)$/.exec(event)!;
    const [number, next, data] = [Number(log), Number(end), JSON.parse(json!)];
    const before = this.#places.get(name) ?? { number: 0, next: 0 };
    this.#places.set(name, { number: kind === 'reset' ? before.number : number, next });
    if (kind === 'reset')
      return next === 0 && this.#facts.ledger.partition(before.number)?.isRemoved === true;
    const partition = this.#facts.ledger.partition(number);
    const isCurrent = before.next === 0 ? number > before.number : number === before.number;
    if (partition?.name !== name || !isCurrent) return false;
    if (kind === 'removed')
      return (
        data.from === before.next &&
        data.to === next - 1 &&
        before.next < next &&
        next <= partition.logStart
      );
    return (
      data.offset === before.next &&
      next === before.next + 1 &&
      Object.is(data.payload[0] ?? Number.NaN, partition.values[before.next])
    );
  }
}
