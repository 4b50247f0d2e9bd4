import { NO_OPENER } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { DeletedQueues } from '../../state/routing/deleted-queues.ts';
import { DELETED_MAX, Removals } from '../../state/routing/removals.ts';
import { completed } from '../../state/view.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { pushCommand } from '../../testing/commands.ts';
import { readFeed } from './feed.ts';

const ALL = {
  sinceUs: 0,
  key: '',
  partitions: undefined,
  inShard: () => true,
  matches: () => true,
  maxRecords: 9,
  maxBytes: 1e6,
  opener: NO_OPENER,
};

it('reports the unread messages of a deleted queue to those who may see it', () => {
  const driver = new EngineDriver();
  const access = { tenant: 't' };
  const push = (queue: string): number => {
    driver.plan({
      ...pushCommand([{ queue }], { idBase: driver.mintId(), hashKey: driver.hashKey }),
      access,
    });
    return driver.entries.at(-1)!.index;
  };
  const lost = (
    from: number,
    as: Access = access,
    hasQueue: (name: string) => boolean = () => true,
  ) =>
    Object.fromEntries(
      completed(readFeed(driver.replica.view(driver.nowUs).as(as), { ...ALL, from, hasQueue }))
        .removedThrough,
    );
  const purge = (queue: string) =>
    driver.plan({ kind: 'purgeQueue', queue, withDeadLetters: true, isDryRun: false, access });
  const [a, b] = [push('a'), push('b')];
  purge('b');
  for (const queue of ['a', 'b']) driver.plan({ kind: 'deleteQueue', queue, access });
  const again = push('a');
  expect([lost(a), lost(b), lost(b + 1)]).toEqual([{ a, b }, { b }, {}]);
  expect(lost(1, { tenant: 'other' })).toEqual({});
  expect(lost(1, { ...access, grants: ['b*'] })).toEqual({ b });
  expect(lost(1, access, (name) => name === 'a')).toEqual({ a });
  purge('a');
  expect(lost(1)).toEqual({ a: again, b });
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  for (let step = 0; step < 5; step += 1) driver.plan({ kind: 'deleteTenant', ...access });
  expect(lost(1)).toEqual({});
});

it('forgets the names of the tenant with the most deleted queues first, but never a loss', () => {
  const removals = new Removals();
  const note = (tenant: string, name: string, through: number) =>
    removals.applyDeleted({ kind: 'queueLost', tenant, name, through });
  note('quiet', 'q', 1);
  for (let n = 2; n <= DELETED_MAX + 1; n += 1) note('busy', `q${n}`, n);
  expect(removals.deletedOf('quiet')).toEqual([['q', 1]]);
  expect(removals.deletedOf('busy')).toContainEqual([undefined, 3]);
  for (let n = 0; n < DELETED_MAX; n += 1) note(`t${n}`, 'q', 5000 + n);
  expect(removals.effects).toHaveLength(DELETED_MAX);
  expect(removals.deletedOf('quiet')).toEqual([[undefined, 5000]]);
});

function lostFrom({ engine, nowUs }: EngineDriver, from: number, prefix: string) {
  const query = { ...ALL, from, hasQueue: (name) => name.startsWith(prefix) };
  return Object.fromEntries(completed(readFeed(engine.view(nowUs), query)).removedThrough);
}

it('reports many deleted queues only to the readers that select them', () => {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const names = ['first', ...Array.from({ length: DELETED_MAX + 9 }, (_, n) => `tmp${n}`)];
  driver.push([...names, 'kept'].map((queue) => ({ queue })));
  const { index } = driver.entries.at(-1)!;
  driver.cycle(() => names.forEach((queue) => driver.plan({ kind: 'deleteQueue', queue })));
  expect([lostFrom(driver, 1, 'kept'), lostFrom(driver, 1, 'first')]).toEqual([
    {},
    { first: index },
  ]);
  const many = lostFrom(driver, 1, 'tmp');
  expect([Object.keys(many).length, many['*']]).toEqual([DELETED_MAX + 1, index]);
});

it('still reports the oldest deletion when their table is full', () => {
  const driver = new EngineDriver();
  // From here on only the leader changes.
  driver.compareRows();
  const { state } = driver.engine;
  for (let through = 1; through <= 16_000; through += 1)
    state.feature(DeletedQueues).apply({ tenant: 't', name: `${through}`.padEnd(500), through });
  expect(state.feature(DeletedQueues).table.usedBytes).toBeLessThanOrEqual(2 ** 23);
  const moved = Math.max(
    ...state
      .feature(Removals)
      .deletedOf('t')
      .map((it) => it[1]),
  );
  expect(state.feature(DeletedQueues).after('t', ['', 1], 1)[0]![1]).toBe(moved + 1);
});

it('reports a deleted queue of any size at its newest message', () => {
  const driver = new EngineDriver();
  driver.checksRows = false;
  for (const partition of ['a', 'b', 'a']) driver.push({ queue: 'large', partition });
  const { index } = driver.entries.at(-1)!;
  driver.push({ queue: 'other' });
  expect(restoredFrom(driver).view(0).queueNamed('large')!.newestEntry).toBe(index);
  Object.defineProperty(driver.engine.view(0).queueNamed('large')!.partitions, 'end', {
    value: 70_000,
  });
  driver.plan({ kind: 'deleteQueue', queue: 'large' });
  expect(lostFrom(driver, index, '')).toEqual({ large: index });
});
