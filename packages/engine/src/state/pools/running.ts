// Builds a pool from its definition when it is first needed, and keeps it in step with that definition and its groups.

import type { EffectOf, PoolDefinition, PoolGroup } from '@queen-ts/protocol';
import { KeyPattern } from '@queen-ts/protocol';
import { splitTableKey } from '../../tables/table-keys.ts';
import type { GroupState } from '../queue-state.ts';
import type { State } from '../state.ts';
import { POOL_ROW, PoolDefinitions } from './definitions.ts';
import type { PoolName } from './definitions.ts';
import { PoolKeys } from './keys.ts';
import { PoolMember } from './member.ts';
import { PoolMemory, PRIVATE_POOL_BYTES } from './memory.ts';
import { Pool } from './pool.ts';
import type { Member } from './pool.ts';
import { eachSlotHolder } from './slots.ts';

const NO_LIMITS = { perKey: {}, total: {} };

/** A pool with a definition. */
export class NamedPool extends Pool {
  readonly name: PoolName;
  definition: PoolDefinition;
  /** `State.groupPuts` when its groups were looked up last. */
  groupsBefore = -1;
  /** After a change of its limits, the next key whose waiting flows must be reviewed; otherwise 0. */
  reviewFrom = 0;

  constructor(state: State, name: PoolName, definition: PoolDefinition) {
    super(state, new PoolKeys(state, name.tenant, name.name, definition));
    this.name = name;
    this.definition = definition;
    this.members.length = definition.groups.length;
  }
}

/** The pool of one group, for its priorities. */
class PrivatePool extends Pool {
  readonly #memory: PoolMemory;
  readonly #tenant: string;

  constructor(state: State, tenant: string) {
    super(state, new PoolKeys(state, tenant, undefined, NO_LIMITS));
    this.#memory = state.feature(PoolMemory);
    this.#tenant = tenant;
    this.#memory.add(tenant, PRIVATE_POOL_BYTES);
  }

  override dissolve(): void {
    if (!this.isDissolved) this.#memory.add(this.#tenant, -PRIVATE_POOL_BYTES);
    super.dissolve();
  }
}

/** Runs code that changes pools without an effect. If it throws, nothing would restore them, so all are built anew. */
export function changingPools<T>(state: State, change: () => T): T {
  try {
    return change();
  } catch (error) {
    for (const pool of state.flow.pools.values() as Iterable<Pool>) pool.dissolve();
    throw error;
  }
}

export class RunningPools {
  /** The pools that may have partitions left to walk, or keys left to review. */
  readonly busy = new Set<Pool>();
  readonly #byName = new Map<string, NamedPool>();
  readonly #definitions: PoolDefinitions;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.#definitions = state.feature(PoolDefinitions);
  }

  /** Undefined if there is no such pool. */
  get(name: PoolName): NamedPool | undefined {
    let pool = this.#byName.get(keyOf(name));
    if (pool !== undefined && this.#isCurrent(pool)) return pool;
    const definition = this.#definitions.get(name);
    if (definition === undefined) return undefined;
    pool = new NamedPool(this.#state, name, definition);
    this.#byName.set(keyOf(name), pool);
    this.#isCurrent(pool);
    return pool;
  }

  /** The pools that this node has built. */
  named(): Iterable<NamedPool> {
    return this.#byName.values();
  }

  /** What the keys and flows of a pool take on this node. */
  keyBytesOf(name: PoolName): number {
    return this.#byName.get(keyOf(name))?.keys.bytes ?? 0;
  }

  /** A group's member of its pool, which may be a private one. */
  memberOf(group: GroupState): Member | undefined {
    const seat = group.seat as Member | undefined;
    if (seat?.pool instanceof NamedPool && this.#isCurrent(seat.pool)) return seat;
    const { tenant, base } = group.queue;
    const name = this.#definitions.poolOf(tenant, base.name, group.name);
    if (name !== undefined) this.get({ tenant, name });
    return group.seat as Member | undefined;
  }

  /** Gives a group that is in no pool one of its own, until its queue has no priorities left. */
  addPrivate(group: GroupState): Member {
    const pool: Pool = new PrivatePool(this.#state, group.queue.tenant);
    const member = new PoolMember(this.#state, pool, { group, position: 0, pattern: undefined });
    group.seat = pool.members[0] = member;
    this.#countSlots([group]);
    return member;
  }

  /** Replaces a group's ready ring by flows, which a walk over its partitions fills. */
  activate(member: Member): void {
    const { group } = member;
    if (!member.isActive) {
      member.isActive = true;
      group.clearReady();
      group.walkFrom = 0;
    }
    if (group.isRegistered && group.walkFrom < group.queue.partitions.end)
      this.busy.add(member.pool);
  }

  /** Applies the change of a row. */
  set(effect: EffectOf<'poolRowSet'>): void {
    const [tenant, poolName, kind, keyName] = splitTableKey(effect.key, 3);
    const name = { tenant, name: poolName! };
    this.#definitions.set(effect);
    const pool = this.#byName.get(keyOf(name));
    if (kind === POOL_ROW.DEFINITION) return this.#redefine(name, pool);
    const key = pool === undefined || pool.isDissolved ? 0 : pool.keys.findNamed(keyName!, false);
    if (key === 0) return;
    pool!.keys.readSettings(key, keyName!);
    pool!.reviewKey(key);
  }

  #redefine(name: PoolName, pool: NamedPool | undefined): void {
    const definition = this.#definitions.get(name);
    if (pool?.isDissolved === false && definition && hasSameKeys(pool.definition, definition)) {
      pool.definition = pool.keys.limits = definition;
      pool.reviewFrom = 1;
      pool.reviewTotal();
      this.busy.add(pool);
      return;
    }
    if (pool?.isDissolved === false) pool.dissolve();
    this.#byName.delete(keyOf(name));
    // A group may have had a pool of its own for its priorities.
    for (const it of definition?.groups ?? []) this.#groupOf(name, it)?.seat?.dissolve();
  }

  /** Adds the groups that were created since the last call. Returns false if the pool must be built anew. */
  #isCurrent(pool: NamedPool): boolean {
    const state = this.#state;
    if (pool.isDissolved || pool.groupsBefore === state.groupPuts) return !pool.isDissolved;
    pool.groupsBefore = state.groupPuts;
    const { groups, key } = pool.definition;
    const added: GroupState[] = [];
    for (const [position, it] of groups.entries()) {
      const [group, member] = [this.#groupOf(pool.name, it), pool.members[position]];
      if (group === member?.group) continue;
      if (member !== undefined) {
        pool.dissolve();
        return false;
      }
      group!.seat?.dissolve();
      const pattern = new KeyPattern(it.key ?? key);
      group!.seat = pool.members[position] = new PoolMember<Pool>(state, pool, {
        group: group!,
        position,
        pattern,
      });
      added.push(group!);
    }
    this.#countSlots(added);
    return true;
  }

  /** Counts the leases that groups had before they joined their pool. */
  #countSlots(groups: readonly GroupState[]): void {
    eachSlotHolder(this.#state, groups, (group, row, slots) => group.seat!.countSlots(row, slots));
  }

  #groupOf({ tenant }: PoolName, { queue, group }: PoolGroup): GroupState | undefined {
    return this.#state.tenants.queuesOf(tenant).get(queue)?.queueOfGroup(group).groupByName(group);
  }
}

function keyOf({ tenant, name }: PoolName): string {
  return `${tenant}\n${name}`;
}

function hasSameKeys(left: PoolDefinition, right: PoolDefinition): boolean {
  return JSON.stringify([left.key, left.groups]) === JSON.stringify([right.key, right.groups]);
}
