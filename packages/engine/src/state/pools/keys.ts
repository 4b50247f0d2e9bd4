// The keys of one pool: their slots, passes and limits, and the lists of their flows. All of it is derived.

import { encodeUtf8, hash128 } from '@queen-ts/base';
import type { PoolDefinition, Rate } from '@queen-ts/protocol';
import { homeOf, RowTable } from '../../tables/row-table.ts';
import { tableKey } from '../../tables/table-keys.ts';
import type { Bucket } from '../rate-buckets.ts';
import type { State } from '../state.ts';
import { PoolDefinitions } from './definitions.ts';
import type { KeySettings, PoolName } from './definitions.ts';
import { PoolMemory } from './memory.ts';
import { FLOW, KEY, Rows } from './rows.ts';

/** In place of a key's row, it stands for the pool as a whole. */
export const TOTAL = 0;

/** Buckets of pools have the group number 0, which no group has. */
const NO_GROUP = 0;

/** How many idle keys keep their passes. */
const IDLE_KEPT = 32;

export class PoolKeys {
  readonly rows = new Rows(KEY.WIDTH, (bytes) => this.#count(bytes));
  readonly flows = new Rows(FLOW.WIDTH, (bytes) => this.#count(bytes));
  /** What the two take of the state budget. */
  bytes = 0;
  /** The slots of all keys. */
  slots = 0;
  /** The highest pass at which a claim has begun. No key claims from a lower one, so an idle key saves no turns. */
  pass = 0;
  limits: Pick<PoolDefinition, 'perKey' | 'total'>;
  /** By the low 32 bits of `KEY.HASH`. */
  readonly #byHash = new RowTable();
  /** By row, only for the keys that have some. */
  readonly #settings = new Map<number, KeySettings>();
  /** The sum of the weights of all keys, less 1 for each. */
  #extraWeight = 0;
  /** By hash, the passes of the keys whose rows were freed last. */
  readonly #idle = new Float64Array(IDLE_KEPT);
  readonly #hashKey = new Uint32Array(4);
  readonly #lastName = new Uint8Array(64);
  #lastLength = -1;
  #lastHash = 0;
  readonly #state: State;
  readonly #definitions: PoolDefinitions;
  readonly #pool: PoolName | undefined;
  readonly #tenant: string;

  /** @param name undefined for a group that has priorities, but is in no pool. */
  constructor(state: State, tenant: string, name: string | undefined, limits: PoolKeys['limits']) {
    const pool = name === undefined ? undefined : { tenant, name };
    this.#tenant = tenant;
    this.#state = state;
    this.#definitions = state.feature(PoolDefinitions);
    this.#pool = pool;
    this.limits = limits;
    const id = tableKey(pool?.tenant ?? '', name ?? '');
    hash128(state.identity!.hashKey, id, 0, id.length, this.#hashKey, 0);
  }

  get hasRoomForFlow(): boolean {
    const { liveCount, highWater } = this.flows.allocator;
    return liveCount < highWater || this.#state.feature(PoolMemory).hasRoomForRows(this.#tenant);
  }

  /** Gives the memory of the rows back to the budget. */
  release(): void {
    this.#count(-this.bytes);
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    this.#state.feature(PoolMemory).addRows(this.#tenant, bytes);
  }

  /** The row of the key with this name. It is 0 if there is none and `creates` is false. */
  find(name: Uint8Array, from: number, toExclusive: number, creates: boolean): number {
    const { nowUs } = this.#state;
    const hash = this.#hashOf(name, from, toExclusive);
    const known = this.#keyOfHash(hash, hash >>> 0);
    if (known !== 0 || !creates) return known;
    const key = this.rows.add();
    this.#byHash.insert(hash >>> 0, key);
    this.rows.set(key, KEY.HASH, hash);
    this.rows.set(key, KEY.SERVED_US, nowUs);
    if (this.#definitions.hasSettings) this.readSettings(key, name.subarray(from, toExclusive));
    this.rows.set(key, KEY.PASS, this.#firstPass(hash, this.weightOf(key)));
    return key;
  }

  /**
   * A key that returns pays for one message of its last claim. Otherwise keys that keep returning would hold the pool's
   * pass still, and starve those with a backlog. It pays for no more, because it may have had no rival for that claim.
   */
  #firstPass(hash: number, weight: number): number {
    return Math.max(this.pass, Math.min(this.#idle[hash % IDLE_KEPT]!, this.pass + 1 / weight));
  }

  /** A key with a large backlog comes many times in a row, so the latest name keeps its hash. */
  #hashOf(name: Uint8Array, from: number, toExclusive: number): number {
    const [last, length] = [this.#lastName, toExclusive - from];
    let same = 0;
    while (same < length && length === this.#lastLength && last[same] === name[from + same])
      same += 1;
    if (same === this.#lastLength && same === length) return this.#lastHash;
    const { words } = this.#state;
    hash128(this.#hashKey, name, from, toExclusive, words, 0);
    this.#lastLength = length <= last.length ? length : -1;
    for (let i = same; i < this.#lastLength; i += 1) last[i] = name[from + i]!;
    return (this.#lastHash = (words[0]! >>> 12) * 2 ** 32 + words[1]!);
  }

  #keyOfHash(hash: number, low: number): number {
    const { slots, slotCount } = this.#byHash.segmentOf(low);
    for (let slot = homeOf(low, slotCount); ; slot = slot + 1 === slotCount ? 0 : slot + 1) {
      const key = slots[slot * 2 + 1]!;
      if (key === 0 || (slots[slot * 2] === low && this.rows.get(key, KEY.HASH) === hash))
        return key;
    }
  }

  findNamed(name: string, creates: boolean): number {
    const bytes = encodeUtf8(name);
    return this.find(bytes, 0, bytes.length, creates);
  }

  readSettings(key: number, name: string | Uint8Array): void {
    const settings = this.#pool && this.#definitions.settingsOf(this.#pool, name);
    const [before, weight] = [this.weightOf(key), settings?.override?.weight ?? 1];
    this.#extraWeight += weight - before;
    // Its last claim costs what it would under the new weight, or a key that was light would wait for many turns.
    const lead = this.rows.get(key, KEY.PASS) - this.pass;
    if (lead > 0 && weight !== before)
      this.rows.set(key, KEY.PASS, this.pass + (lead * before) / weight);
    if (settings === undefined) this.#settings.delete(key);
    else this.#settings.set(key, settings);
  }

  /** Frees the row of a key that nothing refers to. */
  removeIfIdle(key: number): void {
    const { rows } = this;
    if (rows.get(key, KEY.SLOTS) + rows.get(key, KEY.FIRST_FLOW) + rows.get(key, KEY.DUE_US) > 0)
      return;
    const hash = rows.get(key, KEY.HASH);
    this.#byHash.remove(hash >>> 0, key);
    this.#idle[hash % IDLE_KEPT] = rows.get(key, KEY.PASS);
    this.#extraWeight -= this.weightOf(key) - 1;
    if (this.#settings.size > 0) this.#settings.delete(key);
    rows.allocator.free(key);
  }

  /** The flows of a key in all members. */
  flowsOf(key: number): number[] {
    const found: number[] = [];
    let flow = this.rows.get(key, KEY.FIRST_FLOW);
    for (; flow !== 0; flow = this.flows.get(flow, FLOW.NEXT_OF_KEY)) found.push(flow);
    return found;
  }

  settingsOf(key: number): KeySettings | undefined {
    return this.#settings.size === 0 ? undefined : this.#settings.get(key);
  }

  weightOf(key: number): number {
    return this.settingsOf(key)?.override?.weight ?? 1;
  }

  /**
   * A key's slots over its weight, or 0 while they are fewer than both its weight and its share of the pool's slots.
   * Keys at level 0 take turns. Without that, a heavy key would never get a second slot while keys outnumber workers.
   * @param freed the slots that it has just given up. Their workers still count.
   */
  levelOf(key: number, freed: number): number {
    const slots = this.rows.get(key, KEY.SLOTS);
    const weight = this.weightOf(key);
    if (slots >= weight) return slots / weight;
    const [keyCount, workers] = [this.rows.allocator.liveCount, this.slots + freed];
    const share = (workers * weight) / (keyCount + this.#extraWeight);
    // While keys take turns, a heavy one needs a spare slot to make up for the times when it had fewer.
    return slots < share + Number(keyCount > workers) ? 0 : slots / weight;
  }

  /** These three also take {@link TOTAL}. */
  concurrencyOf(key: number): number | undefined {
    const { perKey, total } = this.limits;
    return key === TOTAL
      ? total.concurrency
      : (this.settingsOf(key)?.override?.concurrency ?? perKey.concurrency);
  }

  rateOf(key: number): Rate | undefined {
    const { perKey, total } = this.limits;
    return key === TOTAL ? total.rate : (this.settingsOf(key)?.override?.rate ?? perKey.rate);
  }

  freeSlots(key: number): number {
    return (
      (this.concurrencyOf(key) ?? Infinity) -
      (key === TOTAL ? this.slots : this.rows.get(key, KEY.SLOTS))
    );
  }

  /** When the pause of a key ends: Infinity without a duration, and 0 for none. */
  pauseEndUs(key: number): number {
    const pause = this.settingsOf(key)?.pause;
    return pause === undefined ? 0 : (pause.untilUs ?? Infinity);
  }

  /** Undefined without a rate. Buckets are replicated, and are found by hashes of names, so they outlast this object. */
  bucketOf(key: number, nowUs: number): Bucket | undefined {
    const rate = this.rateOf(key);
    return rate && this.#state.flow.buckets.get(NO_GROUP, this.#bucketNumber(key), rate, nowUs);
  }

  /** The effect that takes tokens, or with a negative count puts them back. Undefined without a rate. */
  takeTokens(key: number, count: number): ReturnType<Bucket['take']> | undefined {
    return this.bucketOf(key, this.#state.nowUs)?.take(NO_GROUP, this.#bucketNumber(key), count);
  }

  #bucketNumber(key: number): number {
    const hash =
      key === TOTAL
        ? this.#hashKey[0]! * 2 ** 16 + (this.#hashKey[1]! >>> 16)
        : this.rows.get(key, KEY.HASH);
    return hash % 2 ** 47;
  }
}
