import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing.ts';
import { DISCOVERY_STEP_QUEUES } from './pop-labels.ts';

describe('a pop by labels', () => {
  test('shares one budget and one lease over all matching queues', () => {
    const driver = new EngineDriver();
    driver.push([
      { queue: 'orders.email' },
      { queue: 'orders.email' },
      { queue: 'orders.invoice' },
      { queue: 'billing.email' },
    ]);
    const popped = driver.pop({ namespace: 'orders', group: 'g', partitions: 0, batch: 10 });
    expect(popped.messages.map((message) => message.queue).sort()).toEqual([
      'orders.email',
      'orders.email',
      'orders.invoice',
    ]);
    expect(driver.extend(popped.lease, 10).renewed).toBe(2);
    expect(driver.pop({ task: 'email', group: 'h', partitions: 0 }).messages.length).toBe(3);
    const both = driver.pop({ namespace: 'orders', task: 'email', group: 'i', partitions: 0 });
    expect(both.messages.length).toBe(2);
  });

  test('matches nothing without labels and creates no queue', () => {
    const driver = new EngineDriver();
    driver.configure('unlabelled');
    driver.push({ queue: 'unlabelled' });
    expect(driver.pop({ namespace: '', task: '', group: 'g' }).messages).toEqual([]);
    expect(driver.pop({ namespace: 'nothing', group: 'g' }).messages).toEqual([]);
    expect(driver.list().length).toBe(1);
  });

  test('registers the group on every matching queue, even past the budget', () => {
    const driver = new EngineDriver();
    driver.push([{ queue: 'n.a' }, { queue: 'n.b' }]);
    const pop = { namespace: 'n', group: 'g', batch: 1, subscription: { mode: 'all' } } as const;
    driver.pop(pop);
    expect(driver.engine.counters().groups).toBe(2);
  });

  test('leases with each queue’s own lease time', () => {
    const driver = new EngineDriver();
    driver.configure('a', { namespace: 'n', leaseTime: 10 });
    driver.configure('b', { namespace: 'n', leaseTime: 100 });
    driver.push([{ queue: 'a' }, { queue: 'b' }]);
    driver.pop({ namespace: 'n', group: 'g', partitions: 0 });
    driver.wait(11);
    const again = driver.pop({ namespace: 'n', group: 'g', partitions: 0 });
    expect(again.messages.map((message) => message.queue)).toEqual(['a']);
  });

  test('starts with another queue each time', () => {
    const driver = new EngineDriver();
    for (let i = 0; i < 4; i += 1) driver.push([{ queue: 'n.a' }, { queue: 'n.b' }]);
    const visited: (string | undefined)[] = [];
    for (let i = 0; i < 4; i += 1) {
      const popped = driver.pop({ namespace: 'n', group: 'g', batch: 1, autoAck: true });
      visited.push(popped.messages[0]?.queue);
    }
    expect(visited).toEqual(['n.a', 'n.b', 'n.a', 'n.b']);
  });

  test('follows labels as they change', () => {
    const driver = new EngineDriver();
    driver.push({ queue: 'a.x' });
    driver.pop({ namespace: 'moved', group: 'g' });
    driver.configure('a.x', { namespace: 'moved' });
    expect(driver.pop({ namespace: 'moved', group: 'g' }).messages.length).toBe(1);
    driver.deleteQueue('a.x');
    expect(driver.pop({ namespace: 'moved', group: 'h' }).messages).toEqual([]);
  });
});

describe('a discovery pop over many queues', () => {
  const QUEUES = DISCOVERY_STEP_QUEUES * 3;
  const POP = { namespace: 'n', group: 'g', batch: QUEUES, partitions: 0, autoAck: true };

  function drainedQueues() {
    const driver = new EngineDriver();
    driver.checksRows = false;
    driver.push(Array.from({ length: QUEUES }, (_, i) => ({ queue: `n.q${i}` })));
    for (let popped = driver.pop(POP); popped.isCut; popped = driver.pop(POP));
    return driver;
  }

  /** Counts the queues that are looked at from now on. */
  function countVisits(driver) {
    const visited = new Set();
    for (const queue of driver.engine.state.queues.values()) {
      const { partitions, options } = queue;
      const spy = (value) => ({ get: () => (visited.add(queue.name), value) });
      Object.defineProperties(queue, { partitions: spy(partitions), options: spy(options) });
    }
    return visited;
  }

  test('claims nothing until its group is registered on all of them', () => {
    const driver = new EngineDriver();
    driver.checksRows = false;
    driver.push(Array.from({ length: QUEUES }, (_, i) => ({ queue: `n.q${i}` })));
    const steps = [1, 2, 3].map(() => {
      const { isCut, messages } = driver.pop(POP);
      return [isCut, messages.length, driver.engine.counters().groups];
    });
    expect(steps).toEqual([
      [true, 0, DISCOVERY_STEP_QUEUES],
      [true, 0, DISCOVERY_STEP_QUEUES * 2],
      [false, QUEUES, QUEUES],
    ]);
  });

  test('looks only at those that have work, also while queues come and go', () => {
    const driver = drainedQueues();
    driver.pop(POP);
    const visited = countVisits(driver);
    driver.push([{ queue: 'n.q7' }, { queue: 'n.new', id: 'remembered' }]);
    driver.deleteQueue('n.q8');
    driver.wait(2);
    const queues = driver.pop(POP).messages.map((message) => message.queue);
    expect(queues).toEqual(['n.q7', 'n.new']);
    expect(driver.pop(POP).reason).toBe('empty');
    expect([...visited].sort((a, b) => a.localeCompare(b))).toEqual(['n.q7', 'n.q8']);
  });

  test('names a lease or a delay in any of them as the reason of an empty pop @slow', () => {
    const driver = drainedQueues();
    driver.push({ queue: 'n.q7' });
    driver.pop({ queue: 'n.q7', group: 'g', leaseSeconds: 5 });
    expect([driver.pop(POP).reason, driver.pop(POP).reason]).toEqual(['leased', 'leased']);
    driver.wait(6);
    expect(driver.pop(POP).messages.length).toBe(1);
    driver.configure('n.q9', { delayedProcessing: 5 });
    driver.pop(POP);
    driver.push({ queue: 'n.q9' });
    expect(driver.pop(POP).reason).toBe('delayed');
    driver.wait(6);
    expect(driver.pop(POP).messages.length).toBe(1);
  });

  test('starts again when it was not used for long', () => {
    const driver = drainedQueues();
    driver.wait(3600);
    driver.pop({ ...POP, group: 'other' });
    const group = driver.engine.state.tenants.queuesOf(DEFAULT_TENANT).get('n.q7').groupByName('g');
    expect(group.watches).toEqual([]);
    driver.push({ queue: 'n.q7' });
    let popped = driver.pop(POP);
    while (popped.isCut) popped = driver.pop(POP);
    expect(popped.messages.map((message) => message.queue)).toEqual(['n.q7']);
  });
});
