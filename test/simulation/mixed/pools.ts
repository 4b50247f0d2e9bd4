// The mixed workload's pool: the operator who changes it, and the check of its limits and pauses.

import { splitTableKey } from '@queen-ts/engine/testing';
import { EFFECT } from '@queen-ts/protocol';
import type {
  Command,
  CursorPutEffect,
  Effect,
  KeyOverride,
  Pause,
  PoolDefinition,
} from '@queen-ts/protocol';
import { leaseText } from '../facts/ledger.ts';
import type { PartitionFacts } from '../facts/ledger.ts';
import { ENTITIES, GROUP, QUEUES, submit, TENANT } from './scene.ts';
import type { Scene, Script } from './scene.ts';

const POOL = 'shared';

/** The second pattern gives `eve` and `kim` the empty key. */
const KEY_OF: Record<string, (partition: string) => string> = {
  '{key}': (name) => name,
  'b{key}': (name) => (name.startsWith('b') ? name.slice(1) : ''),
};
const KEYS = [...ENTITIES, 'ob', ''];

export class MixedPool {
  readonly #scene: Scene;
  /** What is committed, by the kind of row and the key. */
  readonly #rows = new Map<string, unknown>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  *act(): Script {
    const { dice } = this.#scene;
    const at = { pool: POOL, key: dice.pick(KEYS) };
    const limits = () => ({
      concurrency: dice.pick([0, 1, 1, 2]) || undefined,
      rate: dice.chance(0.3) ? { count: 50, perMs: 1000, burst: 3 } : undefined,
    });
    const groups = QUEUES.flatMap((queue) =>
      Object.values(GROUP).map((group) => ({ queue, group })),
    ).filter(() => dice.chance(0.9));
    const total = { ...limits(), concurrency: dice.pick([0, 2, 4]) || undefined };
    const definition = { key: dice.pick(Object.keys(KEY_OF)), groups, perKey: limits(), total };
    const pause = { by: 'ops', reason: undefined, durationMs: dice.pick([300, 0]) || undefined };
    const items = [
      {
        ...this.#scene.item(this.#scene.source(), this.#scene.entity()),
        priority: dice.between(1, 9),
      },
    ];
    yield* submit(
      dice.weighted<Command>([
        [{ kind: 'setPool', pool: POOL, definition }, this.#rows.size === 0 ? 20 : 2],
        [{ kind: 'setPool', pool: POOL, definition: undefined }, 0.3],
        [{ kind: 'setPoolKey', ...at, override: { ...limits(), weight: dice.between(1, 3) } }, 1],
        [{ kind: 'pausePoolKey', target: at, pause: dice.chance(0.5) ? pause : undefined }, 1],
        [readOf(at.key, dice.chance(0.5)), 1],
        [this.#scene.push(items), 4],
      ]),
    );
  }

  /** The limits stay, so the run ends only if no key and no queue starves under them. */
  *resumeAll(): Script {
    for (const key of KEYS.filter((it) => this.#rows.has(`z ${it}`)))
      yield* submit({ kind: 'pausePoolKey', target: { pool: POOL, key }, pause: undefined });
  }

  /** Sees each effect before the ledger does. */
  effect(effect: Effect, nowUs: number): void {
    if (effect.kind === EFFECT.CURSOR_PUT) this.#checkLease(effect, nowUs);
    if (effect.kind !== 'poolRowSet') return;
    const [tenant, , kind, key] = splitTableKey(effect.key, 3);
    if (tenant !== TENANT) return;
    if (effect.value !== undefined)
      this.#rows.set(`${kind} ${key}`, JSON.parse(Buffer.from(effect.value).toString()));
    else if (kind === 'p') this.#rows.clear();
    else this.#rows.delete(`${kind} ${key}`);
  }

  #checkLease(cursor: CursorPutEffect, nowUs: number): void {
    const { host } = this.#scene;
    const pool = this.#rows.get('p ') as PoolDefinition | undefined;
    const partition = host.ledger.partition(cursor.partition);
    if (pool === undefined || partition === undefined || cursor.leaseExpiresUs <= nowUs) return;
    const group = host.ledger.groupName(cursor.group);
    const isInPool = ({ queue }: PartitionFacts, name: string): boolean =>
      pool.groups.some((it) => it.queue === queue.split('\u0001')[0] && it.group === name);
    const before = partition.cursors.get(group)?.latest;
    if (!isInPool(partition, group)) return;
    if (before && leaseText(before.leaseId) === leaseText(cursor.leaseId)) return;
    const keyOf = KEY_OF[pool.key]!;
    const key = keyOf(partition.name);
    const held = host.ledger.everyPartition
      .filter(({ isRemoved }) => !isRemoved)
      .flatMap((it) =>
        [...it.cursors]
          .filter(([name, { latest }]) => isInPool(it, name) && latest.leaseExpiresUs > nowUs)
          .filter(
            ([, { latest }]) =>
              latest !== before &&
              host.ledger.groupsOf(it.queueNumber).some((live) => live.group === latest.group),
          )
          .map(() => keyOf(it.name)),
      );
    const override = this.#rows.get(`o ${key}`) as KeyOverride | undefined;
    const limit = override?.concurrency ?? pool.perKey.concurrency ?? Infinity;
    const own = held.filter((it) => it === key).length;
    const pause = this.#rows.get(`z ${key}`) as Pause | undefined;
    const what = `${group} leases ${partition.queue}/${partition.name}`;
    if (own >= limit || held.length >= (pool.total.concurrency ?? Infinity))
      host.violate(
        "a pool's limits hold",
        `${what} beside ${own} slots of its key, and ${held.length} in all`,
      );
    if (pause !== undefined && (pause.untilUs ?? Infinity) > nowUs)
      host.violate('a paused key gets nothing', what);
    if (own + 1 === limit) host.count('poolKeyFilled');
  }
}

/** A read of one key, of the first keys, or of the memory of all. */
function readOf(key: string, isNarrow: boolean): Command {
  if (key === '') return { kind: 'readPoolMemory', only: undefined };
  return { kind: 'readPoolKeys', pool: POOL, key: isNarrow ? key : undefined, limit: 3 };
}
