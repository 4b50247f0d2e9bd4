// A naive model of routes: each has a list of the matches that it has yet to copy.

import { EFFECT } from '@queen-ts/protocol';
import type { Effect, EffectOf } from '@queen-ts/protocol';
import type { MessageFacts, PartitionFacts } from '../facts/ledger.ts';
import type { Host } from './scene.ts';

type Rule = EffectOf<'routePut'>['rules'][number];

interface Match {
  readonly source: PartitionFacts;
  readonly offset: number;
  readonly message: MessageFacts;
  /** The name of the copy's partition. */
  readonly target: string;
  readonly isHistory: boolean;
}

interface Route {
  /** Whether it belongs to a filtered group. */
  readonly isFiltered: boolean;
  /** The rules for new messages. */
  rules: readonly Rule[];
  /** The deleted sources. */
  awaited: readonly { readonly name: string }[];
  due: Match[];
}

export class RouteModel {
  readonly #host: Host;
  /** By the number of the reading queue. */
  readonly #routes = new Map<number, Route>();
  /** The messages that some route was to read, whether or not they match. */
  readonly #read = new Set<MessageFacts>();
  /** By partition and offset, the replays for one group. */
  readonly #reserved = new Set<string>();

  constructor(host: Host) {
    this.#host = host;
  }

  /** A retained match that has not been copied, if there is one. */
  get missing(): string | undefined {
    const returned = this.#host.ledger.liveQueues.find(({ name }) =>
      [...this.#routes.values()].some(({ awaited }) => awaited.some((it) => it.name === name)),
    );
    if (returned !== undefined) return `the recreated source ${returned.name}`;
    const match = [...this.#routes.values()].flatMap(({ due }) => due).find(isRetained);
    return match && `offset ${match.offset} of ${match.source.queue}/${match.source.name}`;
  }

  isReader({ queueNumber }: PartitionFacts): boolean {
    return (
      (this.#routes.get(queueNumber)?.rules.length ?? 0) > 0 || this.#dueOf(queueNumber).length > 0
    );
  }

  /** The numbers of the queues that get a queue's notices, which no filter of the workload matches. */
  readersOf(queue: number): number[] {
    const routes = [...this.#routes].filter(([, { rules }]) =>
      rules.some(({ source, where }) => source === queue && where === '[]'),
    );
    return routes.map(([reader]) => reader);
  }

  hasRead(message: MessageFacts): boolean {
    return this.#read.has(message);
  }

  awaits(source: PartitionFacts, offset: number): boolean {
    const isIt = (match: Match): boolean => match.source === source && match.offset === offset;
    return [...this.#routes.values()].some(({ due }) => due.some(isIt));
  }

  take(effect: Effect): void {
    if (effect.kind === 'routePut' && this.#host.ledger.isMixed(effect.queue)) this.#put(effect);
    if (effect.kind === 'routeHealth' && effect.stall !== undefined)
      this.#host.count('routeStalled');
    if (effect.kind === 'reserved') {
      this.#reserved.add(`${effect.partition} ${effect.offset}`);
      for (const route of this.#routes.values())
        route.due = route.due.filter((it) => !this.#isReserved(it));
    }
    if (effect.kind !== EFFECT.QUEUE_DELETE) return;
    this.#routes.delete(effect.queue);
    const name = this.#host.ledger.liveQueues.find((it) => it.queue === effect.queue)?.name;
    for (const route of this.#routes.values()) {
      const rule = route.rules.find(({ source }) => source === effect.queue);
      if (rule !== undefined) route.awaited = [...route.awaited, { name: name! }];
      route.rules = route.rules.filter((it) => it !== rule);
    }
  }

  appended(source: PartitionFacts, baseOffset: number, messages: readonly MessageFacts[]): void {
    for (const route of this.#routes.values()) {
      const rule = route.rules.find((it) => it.source === source.queueNumber);
      if (rule === undefined) continue;
      for (const [i, message] of messages.entries())
        this.#offer(route, rule, message, { source, offset: baseOffset + i, isHistory: false });
    }
  }

  /** Each copy must be the oldest match that is due in its partition. Returns what is wrong. */
  copied(target: PartitionFacts, messages: readonly MessageFacts[]): string | undefined {
    const route = this.#routes.get(target.queueNumber)!;
    for (const { id, data, originalOffset } of messages) {
      const match = this.#dueOf(target.queueNumber).find((it) => it.target === target.name);
      if (match?.message.id !== id)
        return `copies message ${data[0]} to ${target.queue}/${target.name}, where it is not due next`;
      if (originalOffset !== (route.isFiltered ? match.offset : undefined))
        return `copies offset ${match.offset} to ${target.queue}/${target.name}, and names offset ${originalOffset} as its original`;
      route.due = route.due.filter((it) => it !== match);
      this.#host.count(match.isHistory ? 'historyCopied' : 'matchCopied');
    }
    return undefined;
  }

  #isReserved({ source, offset }: Pick<Match, 'source' | 'offset'>): boolean {
    return this.#reserved.has(`${source.number} ${offset}`);
  }

  #dueOf(queue: number): Match[] {
    return this.#routes.get(queue)?.due.filter(isRetained) ?? [];
  }

  #put({ queue, group, rules: all, awaited = [] }: EffectOf<'routePut'>): void {
    const isFiltered = group !== undefined;
    const route = this.#routes.get(queue) ?? { isFiltered, rules: [], awaited: [], due: [] };
    this.#routes.set(queue, route);
    const rules = all.filter(({ until }) => until === undefined);
    route.awaited = awaited;
    if (rules.length + awaited.length === 0) route.due = [];
    for (const rule of rules) {
      const isNew = !route.rules.some(({ source }) => source === rule.source);
      if (!isNew || rule.from.entry > 0) continue;
      for (const source of this.#host.ledger.everyPartition) {
        if (source.queueNumber !== rule.source) continue;
        for (const [offset, message] of source.messages.entries())
          this.#offer(route, rule, message, { source, offset, isHistory: true });
      }
    }
    route.rules = rules;
    route.due.sort((a, b) => a.message.position - b.message.position);
  }

  #offer(
    route: Route,
    rule: Rule,
    message: MessageFacts,
    place: Omit<Match, 'message' | 'target'>,
  ): void {
    this.#read.add(message);
    if (this.#isReserved(place)) return;
    const [condition] = JSON.parse(rule.where) as { op: string; value: number }[];
    const [, , kind = Number.NaN, owner] = message.data;
    const matches =
      condition === undefined ||
      (condition.op === '=' ? kind === condition.value : kind >= condition.value);
    const target = rule.partitionBy === 'same' ? place.source.name : (owner ?? 'Default');
    if (matches) route.due.push({ ...place, message, target });
  }
}

function isRetained({ source, offset }: Match): boolean {
  return !source.isRemoved && offset >= source.logStart;
}
