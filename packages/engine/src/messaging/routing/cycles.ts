// Routes and dead-letter notices both lead from one queue to another. In a cycle of them, a worker that fails every
// message would cause new ones forever.

import type { Refused, Where } from '@queen-ts/protocol';
import { ROUTE_LIMITS } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { namedSources, Routes } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { NOTICE_FIELDS } from '../dead-letters/notices.ts';
import { refused } from './rules.ts';

/** What a queue reads, and where its notices go. */
export interface Connections {
  readonly sources: readonly { readonly name: string; readonly where: string }[];
  readonly noticeQueue: string | undefined;
}

/**
 * The connections of a tenant's queues, with some changes that are not stored. It goes by names, because a deleted source
 * and a missing notice queue are connected as soon as anything creates them.
 */
export class QueueGraph {
  /** How many queues and routes it has visited. */
  work = 0;
  readonly #state: State;
  readonly #tenant: string;
  readonly #changed = new Map<string, Connections>();
  readonly #addedReaders = new Map<string, Set<string>>();

  constructor(state: State, tenant: string) {
    this.#state = state;
    this.#tenant = tenant;
  }

  /**
   * Changes a queue in the graph, unless a new connection would close a cycle or make a chain too long. A queue that is in a
   * cycle since release 0.4.0 can still be configured. Refusals name no other queue, as the caller may have no grant for it.
   */
  connect(name: string, next: Connections): Refused | undefined {
    const refusal = this.#refuseChain(name, next) ?? this.#refuseNotices(name, next);
    if (refusal !== undefined) return refusal;
    this.#changed.set(name, next);
    for (const source of next.sources) {
      const readers = this.#addedReaders.get(source.name) ?? new Set<string>();
      this.#addedReaders.set(source.name, readers.add(name));
    }
    return undefined;
  }

  #refuseChain(name: string, { sources }: Connections): Refused | undefined {
    const known = this.#sourcesOf(name);
    const added = sources.map((it) => it.name).filter((it) => !known.includes(it));
    if (added.length === 0) return undefined;
    const above = levelsOf(added, (it) => this.#sourcesOf(it));
    if (above.some((level) => level.has(name)))
      return refused(
        'route_loop',
        `a source reads "${name}" itself, directly or through other queues`,
      );
    const below = levelsOf(this.#readersOf(name), (it) => this.#readersOf(it));
    if (above.length + below.length <= ROUTE_LIMITS.depthMax) return undefined;
    return refused(
      'route_loop',
      `a chain of reading queues may have ${ROUTE_LIMITS.depthMax} links, and the one through "${name}" would have more`,
    );
  }

  #refuseNotices(name: string, { sources, noticeQueue }: Connections): Refused | undefined {
    const hasNewTarget = noticeQueue !== undefined && noticeQueue !== this.#of(name).noticeQueue;
    const ends = sources
      .filter(
        (it) => passesNotices(it.where) && (hasNewTarget || !this.#readsNotices(name, it.name)),
      )
      .map((it) => it.name);
    if (!hasNewTarget && ends.length === 0) return undefined;
    const reached = new Set([name]);
    for (const from of reached) {
      const targets = namesBehind(from === name ? noticeQueue : this.#of(from).noticeQueue);
      if ((hasNewTarget && targets.includes(name)) || ends.includes(from)) {
        return refused(
          'route_loop',
          `routes and dead-letter notices would lead from "${name}" back to it: change from, where or deadLetterNoticeQueue`,
        );
      }
      const readers = this.#readersOf(from).filter((it) => this.#readsNotices(it, from));
      for (const it of [...targets, ...readers]) reached.add(it);
    }
    return undefined;
  }

  #readsNotices(reader: string, source: string): boolean {
    return this.#of(reader).sources.some((it) => it.name === source && passesNotices(it.where));
  }

  /** Includes former sources whose messages the route has yet to copy. */
  #sourcesOf(name: string): string[] {
    const rules = this.#queue(name)?.routing?.route?.rules ?? [];
    const former = rules.filter((it) => it.stored.until !== undefined).map((it) => it.source);
    return [...this.#of(name).sources, ...former].map((it) => it.name);
  }

  #readersOf(name: string): string[] {
    const waiting = this.#state.feature(Routes).waitingFor({ tenant: this.#tenant, name });
    const stored = [...(this.#queue(name)?.routing?.readers ?? []), ...waiting]
      .filter(({ group }) => group === undefined)
      .map(({ queue }) => queue.name);
    return [...stored, ...(this.#addedReaders.get(name) ?? [])].filter((it) =>
      this.#sourcesOf(it).includes(name),
    );
  }

  #of(name: string): Connections {
    const queue = this.#queue(name);
    this.work += 1;
    return (
      this.#changed.get(name) ?? {
        sources: namedSources(queue?.routing?.route),
        noticeQueue: queue?.options.deadLetterNoticeQueue,
      }
    );
  }

  #queue(name: string): QueueState | undefined {
    return this.#state.tenants.queuesOf(this.#tenant).get(name);
  }
}

/** The queues at each distance, starting with `first`, up to one level beyond the limit. */
function levelsOf(first: readonly string[], nextOf: (name: string) => string[]): Set<string>[] {
  const levels = [];
  let level = new Set(first);
  while (level.size > 0 && levels.length <= ROUTE_LIMITS.depthMax) {
    levels.push(level);
    level = new Set([...level].flatMap(nextOf));
  }
  return levels;
}

/** A notice queue may be, or become, the hidden queue of a filtered group, which sends notices where its source does. */
function namesBehind(target: string | undefined): string[] {
  const parts = target?.split('\u0001') ?? [];
  return parts.map((_, i) => parts.slice(0, i + 1).join('\u0001'));
}

/** False if a filter names a field that no notice has, since a missing field fails every operator. */
function passesNotices(where: string): boolean {
  return (JSON.parse(where) as Where).every(({ field }) => {
    const [root, member] = field.split('.');
    return (
      root !== 'headers' &&
      (member === undefined || (NOTICE_FIELDS as readonly string[]).includes(member))
    );
  });
}
