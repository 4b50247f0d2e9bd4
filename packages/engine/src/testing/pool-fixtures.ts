// Fixtures for tests of pools: the pool `p` over the group `g` of three queues, whose keys end at the first slash.

import { assert } from '@queen-ts/base';
import type { CommandOf, KeyOverride, Outcome, PoolDefinition } from '@queen-ts/protocol';
import { EngineDriver } from './driver.ts';
import type { PoppedMessage } from './driver.ts';
import { setMode, settle } from './pop-mode.ts';

export const QUEUES = ['q', 'r', 's'];

/** Rows for `describe.each`: a name, and whether the groups are in pop mode. */
export const GROUP_KINDS = [
  ['ordered groups', false],
  ['groups in pop mode', true],
] as const;

/** Without `fields`, the queues are in no pool yet. */
export function startPool(isPopMode: boolean, fields?: Partial<PoolDefinition>): EngineDriver {
  const driver = new EngineDriver();
  for (const queue of QUEUES) {
    driver.configure(queue, { namespace: 'shop', leaseTime: 60 });
    if (isPopMode) setMode(driver, { queue });
  }
  if (fields !== undefined) setPool(driver, fields);
  return driver;
}

export function rate(count: number, perMs: number, burst = count): KeyOverride['rate'] {
  return { count, perMs, burst };
}

export function keyOf({ partition }: PoppedMessage): string {
  return partition.split('/')[0]!;
}

export function setPool(
  driver: EngineDriver,
  fields: Partial<PoolDefinition> = {},
  pool = 'p',
): Outcome {
  const groups = QUEUES.map((queue) => ({ queue, group: 'g' }));
  const limits = { concurrency: undefined, rate: undefined };
  const definition = { key: '{key}/*', groups, perKey: limits, total: limits, ...fields };
  return driver.plan({ kind: 'setPool', pool, definition });
}

export function setKey(driver: EngineDriver, key: string, override?: KeyOverride): unknown {
  return resultOf(driver.plan({ kind: 'setPoolKey', pool: 'p', key, override }));
}

export function pauseKey(
  driver: EngineDriver,
  key: string,
  pause?: CommandOf<'pausePoolKey'>['pause'],
): unknown {
  return resultOf(driver.plan({ kind: 'pausePoolKey', target: { pool: 'p', key }, pause }));
}

function resultOf(outcome: Outcome): unknown {
  return 'result' in outcome ? outcome.result : undefined;
}

export function readKey(driver: EngineDriver, key?: string): Outcome {
  return driver.plan({ kind: 'readPoolKeys', pool: 'p', key, limit: 10 });
}

/** One message in each of `count` partitions of a key. */
export function fill(driver: EngineDriver, queue: string, key: string, count: number): void {
  driver.push(Array.from({ length: count }, (_, i) => ({ queue, partition: `${key}/${i}` })));
}

export function take(driver: EngineDriver, queue = 'q', fields = {}): readonly PoppedMessage[] {
  return driver.pop({ queue, group: 'g', batch: 1, ...fields }).messages;
}

export function takeAll(driver: EngineDriver, queue = 'q'): readonly PoppedMessage[] {
  return take(driver, queue, { batch: 1000, partitions: 0 });
}

export function complete(driver: EngineDriver, messages: readonly PoppedMessage[]): void {
  if (messages[0]?.receipt) return void settle(driver, messages);
  const items = messages.map(({ partitionNumber: partition, id, lease }) => ({
    partition,
    id,
    lease,
  }));
  if (items.length > 0) driver.ack(items, 'g');
}

export function countByKey(messages: readonly PoppedMessage[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const message of messages) counts[keyOf(message)] = (counts[keyOf(message)] ?? 0) + 1;
  return counts;
}

/** Lets time pass until the engine signals a group. Returns the seconds that it took. */
export function secondsUntilWoken(driver: EngineDriver): number {
  const startUs = driver.nowUs;
  driver.signals();
  while (driver.signals().length === 0) {
    driver.nowUs = driver.engine.nextTimerUs();
    assert(driver.nowUs < Infinity, 'no timer will wake a group');
    driver.engine.advanceTo(driver.nowUs);
  }
  return (driver.nowUs - startUs) / 1e6;
}
