// What routes and the grants for filtered groups mean after a deletion.

import { nextStep, DEFAULT_TENANT, readWhere } from '@queen-ts/protocol';
import type { RouteChange } from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';
import { readRoute } from '../../inspect/routing/route-view.ts';
import { DELETED_FILTERS_MAX, DeletedFilters } from '../../state/routing/deleted-filters.ts';
import { completed } from '../../state/view.ts';
import { popCommand, pushCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';

const above = (n: number): string => JSON.stringify(readWhere(`data > ${n}`));

describe('a reading queue whose source is deleted', () => {
  function setUp(version?: number) {
    const driver = new EngineDriver({}, version);
    const read = (queue: string, route: Partial<RouteChange>) =>
      driver.plan({
        kind: 'configure',
        queue,
        mode: 'merge',
        options: {},
        queueId: driver.mintId(),
        route,
      });
    for (const queue of ['a', 'b']) driver.configure(queue);
    read('hub', { from: [{ queue: 'a' }, { queue: 'b' }], where: above(0) });
    driver.plan({ kind: 'deleteQueue', queue: 'a', isForced: true });
    const copies = (): unknown[] => {
      expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
      for (let i = 0; i < 5; i += 1) driver.cycle(() => driver.engine.planRoutes());
      return driver.pop({ queue: 'hub', batch: 99, autoAck: true }).messages.map((it) => it.data);
    };
    return { driver, read, copies };
  }

  it.each(['push', 'pop', 'configure'])(
    'reads it again in commit order after a %s creates it',
    (how) => {
      const { driver, copies } = setUp();
      const sources = () => completed(readRoute(driver.engine.view(driver.nowUs), 'hub'))!.from;
      driver.push({ queue: 'b', data: 1 });
      expect(copies()).toEqual([1]);
      expect(sources()).toMatchObject([{ queue: 'b' }, { queue: 'a', missing: true }]);
      if (how === 'pop') driver.pop({ queue: 'a' });
      if (how === 'configure') driver.configure('a');
      driver.push([
        { queue: 'b', data: 2 },
        { queue: 'a', data: 0 },
        { queue: 'a', data: 3 },
      ]);
      driver.push({ queue: 'b', data: 4 });
      expect(copies()).toEqual([2, 3, 4]);
      expect(sources().filter((it) => it.missing)).toEqual([]);
    },
  );

  it.each([
    [{ where: above(2) }, [1, 3]],
    [{ from: [{ queue: 'a' }] }, [1, 2, 3]],
    [{ from: [{ queue: 'b' }] }, [1]],
    [{ from: null }, []],
  ])('takes the change %j meanwhile', (change, expected) => {
    const { driver, read, copies } = setUp();
    driver.push({ queue: 'b', data: 1 });
    expect(read('hub', change).kind).toBe('configure');
    driver.push([2, 3].map((data) => ({ queue: 'a', data })));
    expect(copies()).toEqual(expected);
  });

  it('inherits the options of the new queue', () => {
    const { driver, copies } = setUp();
    driver.configure('a', { encryptionEnabled: true });
    copies();
    expect(driver.engine.view(0).queueNamed('hub')!.options.encryptionEnabled).toBe(true);
  });

  it('stays encrypted when a push creates the source again', () => {
    const { driver, copies } = setUp();
    driver.configure('a', { encryptionEnabled: true });
    copies();
    driver.plan({ kind: 'deleteQueue', queue: 'a', isForced: true });
    driver.push({ queue: 'a', data: 0 });
    copies();
    expect(driver.engine.view(0).queueNamed('hub')!.options.encryptionEnabled).toBe(true);
  });

  it('keeps its retention until it no longer names that source', () => {
    const { driver, read } = setUp();
    const seconds = () => driver.engine.view(0).queueNamed('hub')!.options.maxWaitTimeSeconds;
    driver.configure('b', { maxWaitTimeSeconds: 1 });
    driver.configure('hub', { retryLimit: 5 });
    expect(seconds()).toBe(0);
    read('hub', { from: [{ queue: 'b' }] });
    expect(seconds()).toBe(1);
  });

  it('counts the messages that it had not read as missed', () => {
    const { driver, copies } = setUp();
    driver.push({ queue: 'b', data: 1 });
    expect(copies()).toEqual([1]);
    const items = [2, 3].map((data) => ({ queue: 'b', data }));
    const { hashKey } = driver.engine.identity!;
    driver.cycle(() => {
      driver.engine.plan(pushCommand(items, { idBase: driver.mintId(), hashKey }));
      driver.engine.plan({ kind: 'deleteQueue', queue: 'b', isForced: true });
    });
    expect(copies()).toEqual([]);
    expect(completed(readRoute(driver.engine.view(driver.nowUs), 'hub'))!.expired).toBe(2);
  });

  it.each([
    [2, '[]', { expired: 2 }],
    [2, above(0), { expired: 2, expiredIsUpperBound: true }],
    [300, '[]', { expired: 302, expiredIsUpperBound: true }],
  ])(
    'counts beyond the journal in %i partitions with the filter %s, or gives an upper bound',
    (length, where, expected) => {
      const { driver, read, copies } = setUp();
      read('hub', { where });
      const items = Array.from({ length }, (_, i) => ({ queue: 'b', partition: `${i}`, data: 0 }));
      driver.push(items);
      copies();
      const { engine, hashKey } = driver;
      const { journal } = engine.view(0).queueNamed('b')!.routing!;
      driver.cycle(() => {
        engine.plan(pushCommand(items.slice(0, 2), { idBase: driver.mintId(), hashKey }));
        journal!.forgetBefore(journal!.end);
        engine.plan({ kind: 'deleteQueue', queue: 'b', isForced: true });
      });
      copies();
      const { expired, expiredIsUpperBound } = completed(readRoute(engine.view(0), 'hub'))!;
      expect({ expired, expiredIsUpperBound }).toEqual(expected);
    },
  );

  it('forgets it at cluster version 5', () => {
    const { driver, copies } = setUp(5);
    driver.push({ queue: 'a', data: 1 });
    expect(copies()).toEqual([]);
  });
});

describe('a grant for a filtered group', () => {
  const at = { queue: 'a', group: 'g' };
  const deleteGroup = { kind: 'deleteGroup', ...at, withRegistration: true } as const;
  const grant = {
    kind: 'queue',
    name: '*',
    partition: '*',
    group: 'g*',
    key: '*',
    ops: ['consume'],
  };

  function setUp(tenant = DEFAULT_TENANT) {
    const driver = new EngineDriver();
    const access = { tenant, grants: ['*'], narrowing: { id: 'key', layers: [[grant]] } };
    const plan = (command) => driver.plan({ ...command, access: { tenant } });
    const setFilter = (where: string, group = 'g') =>
      plan({ kind: 'setFilter', ...at, group, where, start: 'all' });
    const pop = (fields = {}): string => {
      const outcome = driver.plan({ ...popCommand({ ...at, ...fields }, driver.mintId()), access });
      return outcome.kind === 'refused' ? outcome.code : 'allowed';
    };
    plan(popCommand({ queue: 'a' }, driver.mintId()));
    setFilter(above(0));
    return { driver, plan, setFilter, pop };
  }

  it.each(['the group', 'the group with dead letters', 'the queue'])(
    'opens no plain group once %s is deleted',
    (what) => {
      const { driver, setFilter, pop } = setUp();
      driver.push({ queue: 'a', data: 1 });
      driver.cycle(() => driver.engine.planRoutes());
      const { messages, lease } = driver.pop(at);
      const [{ partitionNumber: partition, id }] = messages;
      if (what.endsWith('letters')) driver.ack([{ partition, id, lease, status: 'dlq' }], 'g');
      driver.plan(what === 'the queue' ? { kind: 'deleteQueue', queue: 'a' } : deleteGroup);
      expect([pop(), pop({ partition: 'Default' })]).toEqual(['scope_denied', 'scope_denied']);
      // A worker with a role is still polling.
      driver.pop(at);
      expect([pop(), pop({ group: 'g2' })]).toEqual(['scope_denied', 'allowed']);
      expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
      driver.plan(deleteGroup);
      setFilter('[]');
      expect(pop()).toBe('allowed');
      driver.plan(deleteGroup);
      expect(pop()).toBe('allowed');
    },
  );

  it('gets no plain group beside it while it is being deleted', () => {
    const driver = new EngineDriver({ stepRowsMax: 1 });
    driver.push(['x', 'y', 'z'].map((partition) => ({ queue: 'a', partition, data: 1 })));
    driver.plan({ kind: 'setFilter', ...at, where: '[]', start: 'all' });
    driver.cycle(() => driver.engine.planRoutes());
    const [{ partitionNumber: partition, id, lease }] = driver.pop(at).messages;
    driver.ack([{ partition, id, lease, status: 'dlq' }], 'g');
    let step = nextStep(deleteGroup, driver.plan(deleteGroup));
    const commands = () => [
      popCommand(at, driver.mintId()),
      popCommand({ ...at, partition: 'x' }, driver.mintId()),
      {
        kind: 'positions',
        positions: [{ ...at, partition: 'x', offset: 0, subscriptionMode: 'all' }],
      },
    ];
    const [pop, pinned, position] = commands();
    const transaction = {
      kind: 'transaction',
      transactionId: driver.mintId(),
      acks: [],
      riders: [position],
    };
    expect([pop, pinned, transaction].map((it) => driver.plan(it).code)).toEqual([
      'retry',
      'retry',
      'retry',
    ]);
    while (step !== undefined) step = nextStep(step, driver.plan(step));
    expect(driver.plan(commands()[0]).kind).toBe('pop');
  });

  it("does not open the copies of another group by their queue's name", () => {
    const { setFilter, pop } = setUp();
    setFilter('[]', 'other');
    expect(pop({ queue: 'a\u0001other' })).toBe('scope_denied');
  });

  it.each([1, 3])(
    'stays closed at %i times the limit of names, until its tenant is deleted',
    (times) => {
      const { driver, plan, pop } = setUp('t');
      pop({ group: 'g2' });
      for (const { state } of [driver.engine, driver.replica])
        for (let i = 0; i < times * DELETED_FILTERS_MAX; i += 1)
          state.feature(DeletedFilters).add({ tenant: 't', name: `q${i}` }, 'g');
      plan(deleteGroup);
      expect([pop(), pop({ group: 'g2' })]).toEqual(['scope_denied', 'allowed']);
      const { byTenant } = driver.engine.state.feature(DeletedFilters);
      expect(byTenant.get('t')!.size).toBeLessThanOrEqual(2 * DELETED_FILTERS_MAX + 1);
      driver.plan({ kind: 'deleteTenant', tenant: 't' });
      expect(byTenant.size).toBe(0);
    },
  );
});
