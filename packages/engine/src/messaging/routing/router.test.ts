import { decodeUtf8 } from '@queen-ts/base';
import { NO_OPENER, readWhere } from '@queen-ts/protocol';
import type { RouteChange } from '@queen-ts/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readFeed } from '../../inspect/routing/feed.ts';
import { readCopyHolders, readRoute } from '../../inspect/routing/route-view.ts';
import { readTotals } from '../../inspect/totals/queries.ts';
import { PlanContext } from '../../state/plan-context.ts';
import { History } from '../../state/routing/history.ts';
import { completed } from '../../state/view.ts';
import { popCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';

const filter = (text: string): string => JSON.stringify(readWhere(text));

function setUp(limits: ConstructorParameters<typeof EngineDriver>[0] = {}) {
  const driver = new EngineDriver(limits);
  for (const queue of ['a', 'b']) driver.configure(queue);
  const read = (queue: string, from: string[], route: Partial<RouteChange> = {}) =>
    driver.plan({
      kind: 'configure',
      queue,
      mode: 'merge',
      options: {},
      queueId: driver.mintId(),
      route: {
        from: from.map((source) => ({ queue: source, where: undefined })),
        where: undefined,
        partitionBy: undefined,
        start: undefined,
        ...route,
      },
    });
  const step = () => driver.cycle(() => driver.engine.planRoutes());
  const routeOf = (queue: string) => completed(readRoute(driver.engine.view(driver.nowUs), queue))!;
  return {
    driver,
    read,
    step,
    routeOf,
    push: (queue: string, ...values: number[]) =>
      driver.push(values.map((n) => ({ queue, partition: `p${n % 3}`, data: { n, to: 'all' } }))),
    drain: (queue: string): number[] => {
      for (let steps = 0; routeOf(queue).catchingUp; steps += 1) {
        expect(steps).toBeLessThan(200);
        step();
      }
      const { messages } = driver.pop({ queue, batch: 1e6, partitions: 0, autoAck: true });
      return messages.map(({ data }) => (data as { n: number }).n);
    },
  };
}

it('a change applies from its own place, and a new source brings its history without repeating the others', () => {
  const { driver, read, push, drain } = setUp();
  push('b', 1);
  push('a', 2);
  read('r', ['a'], { where: filter('data.n < 10'), partitionBy: 'data.to' });
  push('a', 3);
  expect(drain('r')).toEqual([3]);
  push('a', 4, 11);
  read('r', ['a'], { where: filter('data.n > 10') });
  push('a', 5, 12);
  push('b', 13);
  const from = [
    { queue: 'a', where: undefined },
    { queue: 'b', where: '[]' },
  ];
  read('r', [], { from, start: 'all' });
  push('a', 14);
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  expect(drain('r')).toEqual([1, 4, 12, 13, 14]);
});

it('history is copied in small steps, which grow with the pushes of their cycle', () => {
  const { driver, read, push, step } = setUp();
  const values = Array.from({ length: 3000 }, (_, n) => n);
  push('a', ...values);
  read('r', ['a'], { start: 'all' });
  const copied = () => driver.engine.view(driver.nowUs).queueNamed('r').retainedMessages;
  while (copied() === 0) step();
  expect(copied()).toBeLessThan(400);
  driver.cycle(() => {
    push('a', ...values.slice(0, 1000));
    driver.engine.planRoutes();
  });
  expect(copied()).toBeGreaterThan(1400);
});

it('an erasure still finds the copies behind a deleted reading queue', () => {
  const { driver, read } = setUp();
  read('middle', ['a']);
  read('same', ['middle']);
  read('other', ['middle'], { partitionBy: 'data.to' });
  driver.plan({ kind: 'deleteQueue', queue: 'middle', isForced: true });
  const holders = completed(readCopyHolders(driver.engine.view(driver.nowUs), 'a'));
  expect(holders).toEqual({ same: ['same'], others: ['other'] });
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});

it('a reader of the feed does not work on the unfinished history of an earlier one', () => {
  const { driver, push } = setUp();
  for (const n of [1, 2, 3]) push('a', n);
  const { state } = driver.engine;
  const all = { key: '', sinceUs: 0, hasQueue: Boolean, inShard: Boolean, matches: Boolean };
  const query = { ...all, maxRecords: 10, maxBytes: 1e6, opener: NO_OPENER };
  const readFrom = (from) => readFeed(driver.engine.view(driver.nowUs), { ...query, from });
  readFrom(1).next();
  const [earlier] = state.feeds.stretches;
  expect(completed(readFrom(state.closedIndex)).count).toBe(1);
  expect(earlier.history.isReady).toBe(false);
});

it('a route stalls at a full disk, holds completed retention, and goes on without a gap', () => {
  const { driver, read, push, step, drain, routeOf } = setUp();
  driver.configure('a', { retentionEnabled: true, completedRetentionSeconds: 1 });
  read('r', ['a']);
  const retained = () => {
    driver.wait(10);
    driver.cycle(() => driver.engine.planRetention(100));
    return driver.list({ search: 'a' })[0]!.messages.total;
  };
  push('a', 3, 6);
  driver.isDiskFull = true;
  step();
  expect(routeOf('r').stalled).toMatch(/disk is full/);
  expect(retained()).toBe(2);
  driver.isDiskFull = false;
  expect(drain('r')).toEqual([3, 6]);
  expect(routeOf('r')).toMatchObject({ stalled: null, expired: 0 });
  expect(retained()).toBe(0);
  expect(dump(driver.engine)).toContainEqual(expect.stringContaining('messagesRemoved'));
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});

it('a route without room for a partition stalls alone, and counts what expires meanwhile', () => {
  const { driver, read, push, step, routeOf } = setUp({ partitionsMax: 2 });
  driver.configure('a', { maxWaitTimeSeconds: 5 });
  read('first', ['a']);
  read('second', ['a']);
  push('a', 3, 6);
  step();
  expect([routeOf('first').stalled, routeOf('second').stalled]).toEqual([null, expect.any(String)]);
  driver.wait(10);
  driver.cycle(() => driver.engine.planRetention(100));
  expect([routeOf('first').expired, routeOf('second').expired]).toEqual([0, 2]);
});

it('the copies of a large message go into separate entries', () => {
  const { driver, read, step, routeOf } = setUp();
  driver.checksRows = false;
  const readers = Array.from({ length: 8 }, (_, i) => `r${i}`);
  for (const queue of readers) read(queue, ['a']);
  driver.push({ queue: 'a', data: 'x'.repeat(2 ** 21) });
  while (readers.some((queue) => routeOf(queue).catchingUp)) step();
  expect(Math.max(...driver.entries.map(({ payload }) => payload.length))).toBeLessThan(
    9 * 2 ** 20,
  );
  expect(driver.list({ search: 'r' }).map(({ messages }) => messages.total)).toEqual(
    readers.map(() => 1),
  );
});

it('history of several stretches keeps the commit order, in a route and in the feed @slow', () => {
  const { driver, read, drain } = setUp();
  driver.checksRows = false;
  const filling = 'x'.repeat(500_000);
  const all = Array.from({ length: 150 }, (_, n) => n);
  for (const n of all) {
    const headers = { n: String(n), kept: String(n % 10 === 0) };
    const data = n % 10 === 0 ? { n, to: 'all' } : filling;
    driver.push({ queue: n % 4 === 0 ? 'a' : 'b', partition: `p${n % 7}`, headers, data });
  }
  const kept = all.filter((n) => n % 10 === 0);
  const seen: number[] = [];
  for (let from = 1; from <= driver.engine.state.closedIndex;) {
    const selection = { key: '', hasQueue: () => true, partitions: undefined, inShard: () => true };
    const matches = ({ headers }: { headers: Readonly<Record<string, string>> | undefined }) =>
      headers?.['kept'] === 'true';
    const query = {
      ...selection,
      from,
      sinceUs: 0,
      matches,
      maxRecords: 4,
      maxBytes: 1e6,
      opener: NO_OPENER,
    };
    const { entries, next } = completed(readFeed(driver.replica.view(driver.nowUs), query));
    for (const { payload } of JSON.parse(
      `[${entries.map((it) => decodeUtf8(it, 0, it.length)).join('')}]`,
    ))
      seen.push(payload.n);
    from = next;
  }
  expect(seen).toEqual(kept);
  read('r', ['a', 'b'], {
    where: filter("headers.kept = 'true'"),
    partitionBy: 'data.to',
    start: 'all',
  });
  expect(drain('r')).toEqual(kept);
});

it('a number that parsing would round names its partition by its digits, so that two entities never share one', () => {
  const { driver, read, step } = setUp();
  read('r', ['a'], { partitionBy: 'data.to.0' });
  const ids = [
    '9007199254740991',
    '9007199254740992',
    '9007199254740993',
    '-9007199254740993',
    '1e999',
  ];
  driver.push(
    ids.map((id) => ({ queue: 'a', data: { n: 1e30, s: '1"2\\', to: [JSON.rawJSON(id)] } })),
  );
  step();
  const counts = ids.map((partition) => driver.pop({ queue: 'r', partition }).messages.length);
  expect(counts).toEqual([1, 1, 1, 1, 1]);
});

it.each(['purgeDeadLetters', 'deleteQueue'] as const)(
  'a deleted filtered group keeps only its dead letters, until %s',
  (kind) => {
    const { driver, push } = setUp();
    const at = { queue: 'a', group: 'g' };
    const create = () => driver.plan({ kind: 'setFilter', ...at, where: '[]', start: 'all' });
    push('a', 1, 2, 3);
    create();
    const {
      messages: [first],
      lease,
    } = driver.pop(at);
    driver.ack([{ partition: first!.partitionNumber, id: first!.id, lease, status: 'dlq' }], 'g');
    const hidden = [...driver.engine.state.queues.values()].at(-1)!;
    for (let from: number | undefined = 0; from !== undefined;) {
      from = driver.admin(
        { kind: 'deleteGroup', ...at, withRegistration: true, from, budget: 1 },
        'deleteGroup',
      ).next;
      expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
      if (from !== undefined) expect(create()).toMatchObject({ code: 'retry' });
    }
    push('a', 4);
    driver.cycle(() => driver.engine.planDue());
    expect([hidden.isDeleted, hidden.retainedMessages]).toEqual([false, 0]);
    expect(restoredFrom(driver).view(0).queueNamed('a')!.allDeadLetters).toBe(1);
    driver.pop(at);
    const [totals] = completed(readTotals(driver.engine.view(driver.nowUs)));
    expect(totals!.groups).toMatchObject([{ group: 'g', pending: 4, deadLetters: 1 }]);
    driver.plan({ kind, ...at });
    driver.cycle(() => driver.engine.planDue());
    expect(hidden.isDeleted).toBe(true);
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  },
);

it('keeps a backlog from before its start, and lets retention remove what it has read', () => {
  const { driver, read, push, drain } = setUp();
  const retained = (): number => {
    driver.wait(8 * 86_400);
    driver.cycle(() => driver.engine.planRetention(100));
    return driver.list().find(({ name }) => name === 'a')!.messages.total;
  };
  driver.configure('a', { preset: 'jobs' });
  push('a', 0);
  read('r', ['a']);
  expect(retained()).toBe(1);
  push('a', 1, 3);
  expect(drain('r')).toEqual([1, 3]);
  read('r', ['a'], { where: filter('data.n > 5') });
  expect(retained()).toBe(2);
  expect(drain('a')).toEqual([0, 3]);
  expect(retained()).toBe(0);
});

it('lets retention remove the history that it has read, also after its filter has changed', () => {
  const { driver, read, push, drain } = setUp();
  driver.configure('a', { preset: 'jobs' });
  push('a', 0);
  read('r', ['a'], { start: 'all' });
  expect(drain('r')).toEqual([0]);
  read('r', ['a'], { where: filter('data.n > 5') });
  read('r', ['a'], { where: filter('data.n > 6') });
  driver.wait(8 * 86_400);
  driver.cycle(() => driver.engine.planRetention(100));
  expect(drain('a')).toEqual([]);
});

it('two stalled routes go on, although each has to wait for its history', () => {
  const { driver, read, push, step, drain, routeOf } = setUp();
  const waited = new WeakSet<History>();
  // oxlint-disable-next-line typescript/unbound-method -- it is called with the receiver
  const { step: load } = History.prototype;
  const spy = vi.spyOn(History.prototype, 'step').mockImplementation(function (this: History) {
    return waited.has(this) ? load.call(this) : waited.add(this) === undefined;
  });
  onTestFinished(() => spy.mockRestore());
  push('a', 1);
  push('b', 2);
  read('r', ['a'], { start: 'all' });
  read('s', ['b'], { start: 'all' });
  driver.isDiskFull = true;
  for (let i = 0; i < 5; i += 1) step();
  expect([routeOf('r').stalled, routeOf('s').stalled]).not.toContain(null);
  driver.isDiskFull = false;
  driver.wait(2);
  expect([drain('r'), drain('s')]).toEqual([[1], [2]]);
});

it('adds no more to an entry than a command may', () => {
  const { driver, read, push, drain } = setUp({ commandBytesMax: 3000 });
  for (let n = 0; n < 90; n += 1) push('a', n);
  for (const queue of ['r', 's', 't']) read(queue, ['a'], { start: 'all' });
  expect(drain('t')).toHaveLength(90);
  const sizes = driver.entries.map(({ head, payload }) => head.length + payload.length);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(3000);
});

it('a filtered group that is created while its tenant is deleted goes with its queue', () => {
  const driver = new EngineDriver({ stepRowsMax: 1 });
  const access = { tenant: 't' };
  const configure = { kind: 'configure', mode: 'merge', options: {}, access } as const;
  for (const queue of ['first', 'a'])
    driver.plan({ ...configure, queue, queueId: driver.mintId() });
  let previous = driver.plan({ kind: 'deleteTenant', tenant: 't' });
  driver.plan({ kind: 'setFilter', queue: 'a', group: 'g', where: '[]', start: 'all', access });
  expect(driver.engine.queueCount()).toBe(2);
  while (previous.next !== undefined)
    previous = driver.plan({ kind: 'deleteTenant', tenant: 't', previous });
  expect(driver.engine.queueCount()).toBe(0);
});

it('refuses a cycle of routes and notices, whichever part comes last', () => {
  // a → r → n → s → a
  for (let last = 0; last < 4; last += 1) {
    const { driver, read } = setUp();
    for (const queue of ['n', 'r', 's']) driver.configure(queue);
    const parts = [
      () => read('r', ['a']),
      () => driver.configure('r', { deadLetterNoticeQueue: 'n' }),
      () => read('s', ['n']),
      () => driver.configure('s', { deadLetterNoticeQueue: 'a' }),
    ];
    for (const part of parts.toSpliced(last, 1)) expect(part().kind).toBe('configure');
    const before = dump(driver.engine);
    expect(parts[last]!()).toMatchObject({ kind: 'refused', code: 'route_loop' });
    expect(dump(driver.engine)).toEqual(before);
  }
});

it('accepts notices that only go the same way as a route', () => {
  const { driver, read } = setUp();
  read('r', ['a']);
  expect(driver.configure('a', { deadLetterNoticeQueue: 'r' }).kind).toBe('configure');
  expect(driver.configure('r', { deadLetterNoticeQueue: 'b' }).kind).toBe('configure');
});

it('accepts the filter of a group that release 0.4.0 has stored in another form', () => {
  const { driver } = setUp();
  const where = JSON.stringify([{ field: 'data.n', op: '=', value: { text: '9.99' } }]);
  driver.plan({ kind: 'setFilter', queue: 'a', group: 'g', where, start: 'all' });
  const pop = popCommand({ queue: 'a', group: 'g' }, driver.mintId());
  expect(driver.plan({ ...pop, where: filter('data.n = {"text":"9.99"}') }).kind).toBe('pop');
  expect(driver.plan({ ...pop, where: filter('data.n = 1') }).kind).toBe('refused');
});

it('accepts a cycle whose filter no notice can match, until the filter changes', () => {
  const { driver, read } = setUp();
  read('r', ['a'], { where: filter("data.type = 'order'") });
  expect(driver.configure('r', { deadLetterNoticeQueue: 'a' }).kind).toBe('configure');
  expect(read('r', ['a'], { where: filter('data.retryCount > 0') })).toMatchObject({
    code: 'route_loop',
  });
});

it('keeps the backlog of a source that release 0.4.0 has added to an older reading queue', () => {
  const { driver, read, push, drain } = setUp();
  driver.configure('a', { preset: 'jobs' });
  read('r', ['b']);
  push('a', 0);
  // That release stored no time with a rule.
  const { emit } = PlanContext.prototype as { emit: (this: PlanContext, effect: unknown) => void };
  const spy = vi.spyOn(PlanContext.prototype, 'emit').mockImplementation(function (
    this: PlanContext,
    it,
  ) {
    emit.call(
      this,
      it.kind === 'routePut'
        ? { ...it, rules: it.rules.map((rule) => ({ ...rule, sinceUs: 0 })) }
        : it,
    );
  });
  read('r', ['b', 'a']);
  spy.mockRestore();
  push('a', 1);
  expect(drain('r')).toEqual([1]);
  driver.wait(8 * 86_400);
  driver.cycle(() => driver.engine.planRetention(100));
  expect(drain('a')).toEqual([0]);
});

it('shows a number that release 0.4.0 has stored as an object, and takes a pop with it', () => {
  const { driver, routeOf } = setUp();
  const where = JSON.stringify([{ field: 'data.n', op: '=', value: { text: '9.99' } }]);
  driver.plan({ kind: 'setFilter', queue: 'a', group: 'g', where, start: 'all' });
  expect(routeOf('a').readers).toMatchObject([{ where: 'data.n = 9.99' }]);
  const pop = popCommand({ queue: 'a', group: 'g' }, driver.mintId());
  expect(driver.plan({ ...pop, where: filter('data.n = 9.99') }).kind).toBe('pop');
});
