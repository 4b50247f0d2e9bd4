// One tenant or queue has a burst of background work or of large records, and the others are not held up.

import { encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT, readWhere, SEALING } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { Jobs } from './features/jobs/records/state.ts';
import { delayedKey } from './features/timers/key.ts';
import { Timers } from './features/timers/state.ts';
import { PASS_LIMITS_DEFAULT } from './state/limits.ts';
import { dump, EngineDriver, jobsCommand, pushCommand, restoredFrom, setMode } from './testing.ts';
import { ackCommand } from './testing/commands.ts';
import { putJobRow } from './testing/jobs.ts';
import { settleCommand } from './testing/pop-mode.ts';

const OTHER = 'aaaaaaaa-0000-4000-8000-000000000001';
const NOISY = { tenant: DEFAULT_TENANT, queue: 'noisy' };
const range = (length) => Array.from({ length }, (_, i) => i);

function start(limits = {}, version?) {
  const driver = new EngineDriver(limits, version);
  driver.checksRows = false;
  const { engine } = driver;
  const plan = ({ tenant }, command) =>
    driver.plan({ ...command, access: tenant === DEFAULT_TENANT ? undefined : { tenant } });
  const step = () => driver.cycle(() => engine.planDue());
  const queueOf = ({ tenant, queue }) => engine.state.tenants.queuesOf(tenant).get(queue);
  return {
    driver,
    engine,
    plan,
    step,
    queueOf,
    stored: (who) => queueOf(who)?.retainedMessages ?? 0,
    submit: (who, items) => {
      for (let i = 0; i < items.length; i += 1000) {
        const part = items.slice(i, i + 1000).map((it) => ({ queue: who.queue, ...it }));
        expect(plan(who, jobsCommand(part, driver.mintId(1000))).refused).toEqual([]);
      }
    },
    push: (who, items) => {
      const ids = { idBase: driver.mintId(items.length), hashKey: driver.hashKey };
      plan(
        who,
        pushCommand(
          items.map((it) => ({ queue: who.queue, ...it })),
          ids,
        ),
      );
    },
    configure: (who, fields) =>
      plan(who, {
        kind: 'configure',
        queue: who.queue,
        mode: 'merge',
        options: {},
        queueId: driver.mintId(),
        ...fields,
      }),
    setTimers: (who, count, partitionOf = () => 'p', seconds = 1) => {
      const message = {
        headers: new Uint8Array(0),
        payload: encodeUtf8('1'),
        sealing: SEALING.NONE,
      };
      for (let from = 0; from < count; from += 1000) {
        const operations = range(Math.min(1000, count - from)).map((i) => ({
          op: 'schedule',
          queue: who.queue,
          timerKey: `k${seconds}-${from + i}`,
          partition: partitionOf(from + i),
          delayUs: seconds * 1e6,
          ...message,
        }));
        plan(who, { kind: 'timers', operations, idBase: driver.mintId(1000), producerSub: null });
      }
    },
    /** Does all work at its time. Returns the entries that this took. */
    pass: (seconds) => {
      const [endUs, before] = [driver.nowUs + seconds * 1e6, driver.entries.length];
      while (engine.nextDeadlineUs() <= endUs) {
        driver.nowUs = Math.max(driver.nowUs, engine.nextDeadlineUs());
        step();
      }
      driver.nowUs = Math.max(driver.nowUs, endUs);
      return driver.entries.slice(before);
    },
  };
}

/** Each makes `count` messages of a queue due within a second. */
const BURSTS = {
  timers: ({ setTimers }, who, count) => setTimers(who, count),
  'delayed jobs': ({ submit }, who, count) =>
    submit(
      who,
      range(count).map(() => ({ delayMs: 1000 })),
    ),
  'dependent jobs'({ submit, plan }, who, count) {
    const first = { ...who, queue: `${who.queue}-first` };
    const ids = range(count).map((i) => `${who.queue}-${i}`);
    submit(
      first,
      ids.map((id) => ({ id })),
    );
    submit(
      who,
      ids.map((id) => ({ dependsOn: [id] })),
    );
    plan(who, {
      ...POP,
      scope: { kind: 'queue', queue: first.queue },
      batch: count,
      autoAck: true,
    });
  },
};

const POP = {
  kind: 'pop',
  group: 'g',
  partitions: 0,
  leaseId: [1, 2, 3, 4],
  subscription: { mode: 'all' },
};

describe.each([
  ['tenant', { tenant: OTHER, queue: 'quiet' }],
  ['queue', { tenant: DEFAULT_TENANT, queue: 'quiet' }],
])('another %s', (_, quiet) => {
  const kinds = Object.keys(BURSTS);
  test.each(kinds.flatMap((a) => kinds.map((b) => [a, b])))(
    'gets its %s within three entries beside a burst of %s',
    (own, burst) => {
      // An entry takes 256 timers, or `stepRowsMax` jobs.
      const scene = start({ stepRowsMax: 16 });
      const count = burst === 'timers' ? 1000 : 100;
      BURSTS[burst](scene, NOISY, count);
      BURSTS[own](scene, quiet, 1);
      scene.driver.wait(1);
      for (let i = 0; i < 3; i += 1) scene.step();
      expect([scene.stored(quiet), scene.stored(NOISY) < count]).toEqual([1, true]);
      scene.pass(1);
      expect(scene.stored(NOISY)).toBe(count);
    },
  );

  test('gets its dependent job beside a sweep', () => {
    const scene = start({ stepRowsMax: 16 });
    scene.submit(
      NOISY,
      range(200).map(() => ({})),
    );
    scene.plan(NOISY, { kind: 'deleteQueue', queue: NOISY.queue });
    BURSTS['dependent jobs'](scene, quiet, 1);
    scene.step();
    scene.step();
    expect([scene.stored(quiet), scene.engine.state.feature(Jobs).sweeps.count]).toEqual([1, 1]);
  });

  test('has its deleted queue removed beside a large one', () => {
    const { driver, engine, plan, push } = start();
    push(
      NOISY,
      range(1000).map((i) => ({ partition: `p${i}` })),
    );
    push(quiet, [{}]);
    for (const who of [NOISY, quiet]) plan(who, { kind: 'deleteQueue', queue: who.queue });
    driver.cycle(() => engine.planHousekeeping(100));
    expect(engine.state.deletedQueues.map(({ name }) => name)).toEqual(['noisy']);
  });

  test('has its retention applied again and again during the pass of a large queue', () => {
    const { driver, engine, configure, push, stored } = start();
    for (const who of [NOISY, quiet]) configure(who, { options: { maxWaitTimeSeconds: 1 } });
    push(
      NOISY,
      range(1000).map((i) => ({ partition: `p${i}` })),
    );
    const step = () => driver.cycle(() => engine.planRetention(10));
    for (let round = 0; round < 3; round += 1) {
      push(quiet, [{}]);
      driver.wait(6);
      expect([range(4).map(step), stored(quiet)]).toEqual([[false, false, false, false], 0]);
    }
    while (!step());
    expect(stored(NOISY)).toBe(0);
  });
});

test('retention and the removal of a queue take turns with a burst of timers', () => {
  const scene = start({ passes: PASS_LIMITS_DEFAULT });
  const [old, gone] = ['old', 'gone'].map((queue) => ({ tenant: OTHER, queue }));
  scene.configure(old, { options: { maxWaitTimeSeconds: 1 } });
  for (const who of [old, gone]) scene.push(who, [{}]);
  scene.plan(gone, { kind: 'deleteQueue', queue: gone.queue });
  scene.setTimers(NOISY, 3000);
  scene.driver.wait(60);
  scene.step();
  expect([scene.stored(old), scene.engine.state.deletedQueues]).toEqual([0, []]);
  expect(scene.stored(NOISY)).toBeGreaterThan(0);
  expect(scene.stored(NOISY)).toBeLessThan(3000);
});

test("another tenant's route does not wait for each of many routes", () => {
  const { driver, engine, configure, push, stored } = start({ commandBytesMax: 64 * 1024 });
  const route = (who) => {
    const from = [{ queue: who.queue, where: JSON.stringify(readWhere(null)) }];
    configure(who, {});
    configure({ ...who, queue: `${who.queue}-copy` }, { route: { from, start: 'all' } });
  };
  const sources = [
    ...range(50).map((i) => ({ ...NOISY, queue: `n${i}` })),
    { tenant: OTHER, queue: 'quiet' },
  ];
  for (const who of sources) route(who);
  for (const who of sources)
    push(
      who,
      range(20).map(() => ({ data: 'x'.repeat(who.tenant === OTHER ? 1 : 1000) })),
    );
  for (let i = 0; i < 4; i += 1) driver.cycle(() => engine.planRoutes());
  expect(stored({ tenant: OTHER, queue: 'quiet-copy' })).toBe(20);
});

test('a new group starts no sweep unless a job names it', () => {
  const { driver, engine, submit } = start({ stepRowsMax: 10 });
  submit(
    NOISY,
    range(100).map((i) => ({ group: i < 50 ? null : 'named' })),
  );
  driver.wait(5);
  const sweepsAfter = (group) => {
    driver.pop({ queue: NOISY.queue, group, subscription: { mode: 'new' } });
    return engine.state.feature(Jobs).sweeps.count;
  };
  expect([sweepsAfter('other'), sweepsAfter('named')]).toEqual([0, 1]);
});

describe('at the limit of partitions', () => {
  test('due jobs are written once, others pass them, and they start in order when there is room', () => {
    const { driver, engine, plan, push, submit, pass, stored } = start({ partitionsMax: 4 });
    submit(
      NOISY,
      range(300).map((i) => ({ partition: `p${i % 2}`, payload: i, delayMs: 1000 })),
    );
    push(
      { ...NOISY, queue: 'filler' },
      range(3).map((i) => ({ partition: `p${i}` })),
    );
    push(NOISY, [{ partition: 'known' }]);
    pass(2);
    expect(pass(60)).toEqual([]);
    submit(NOISY, [{ partition: 'known', delayMs: 1000 }]);
    pass(1.1);
    expect(stored(NOISY)).toBe(2);
    expect(dump(restoredFrom(driver))).toEqual(dump(engine));
    plan(NOISY, { kind: 'deleteQueue', queue: 'filler' });
    driver.cycle(() => engine.planHousekeeping(10));
    submit(NOISY, [{ partition: 'p0', payload: 300, delayMs: 1 }]);
    pass(1);
    const { messages } = driver.pop({ queue: NOISY.queue, partition: 'p0', batch: 999 });
    expect(messages.map(({ data }) => data)).toEqual(range(151).map((i) => 2 * i));
    expect(stored(NOISY)).toBe(303);
  });

  test('very many timers are retried seldom, and fire soon after there is room @slow', () => {
    const { driver, engine, push, setTimers, pass, stored } = start({ partitionsMax: 1 });
    const { fires } = engine.state.feature(Timers);
    setTimers(NOISY, 30_000);
    push({ ...NOISY, queue: 'filler' }, [{}]);
    pass(10);
    const before = fires.failed;
    expect(pass(70)).toEqual([]);
    expect(fires.failed - before).toBeLessThan(5000);
    driver.deleteQueue('filler');
    driver.cycle(() => engine.planHousekeeping(10));
    pass(2);
    expect(stored(NOISY)).toBe(30_000);
  });

  /** Timers for `count` partitions have found no room for some seconds. */
  function startWaiting(count) {
    const scene = start({ partitionsMax: 1 });
    scene.setTimers(NOISY, count, (i) => `p${i}`);
    scene.push({ ...NOISY, queue: 'filler' }, [{}]);
    scene.pass(5);
    const allow = (partitionsMax) => Object.assign(scene.driver.limits, { partitionsMax });
    return { ...scene, allow, timers: scene.engine.state.feature(Timers) };
  }

  test('a queue with many later timers retries its one waiting timer as usual @slow', () => {
    const { driver, setTimers, pass, timers } = startWaiting(17_000);
    const quiet = { tenant: OTHER, queue: 'quiet' };
    setTimers(quiet, 20_000, undefined, 3600);
    setTimers(quiet, 1);
    pass(1.5);
    const { attempts, dueUs } = timers.get(delayedKey(OTHER, 'quiet', 'k1-0'))!;
    expect([attempts, dueUs - driver.nowUs < 1e6]).toEqual([1, true]);
  });

  test('many waiting timers write nothing, and fire when a push has created their partition', () => {
    const { driver, allow, push, pass, setTimers, stored } = startWaiting(300);
    const quiet = { ...NOISY, queue: 'quiet' };
    setTimers(quiet, 40, (i) => `p${i % 2}`);
    pass(5);
    expect(pass(70)).toEqual([]);
    allow(2);
    push(quiet, [{ partition: 'p1' }]);
    pass(2);
    expect([stored(quiet), stored(NOISY)]).toEqual([21, 0]);
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  });

  test('a timer that still has no room is not retried for each one that fires @slow', () => {
    const { allow, pass, stored, timers } = startWaiting(20_000);
    allow(20_000);
    pass(3);
    expect(stored(NOISY)).toBe(19_999);
    const [left] = timers.table.rows();
    expect(timers.get(left.key)!.attempts).toBeLessThan(10);
  });

  test('a new leader knows the rest of very many timers, which fire without a pause @slow', () => {
    const { driver, engine, allow, pass, step, stored, timers } = startWaiting(20_000);
    allow(30_000);
    while (timers.waiting.count > 16_000) {
      driver.nowUs = Math.max(driver.nowUs, engine.nextDeadlineUs());
      step();
    }
    expect(restoredFrom(driver).state.feature(Timers).waiting.tried.count).toBe(
      timers.waiting.count,
    );
    pass(5);
    expect(stored(NOISY)).toBe(20_000);
  });

  test.each(['the limit is raised', 'its partition is created'])(
    "a blocked job does not wait for another queue's blocked jobs when %s",
    (cause) => {
      const { driver, engine, push, submit, pass, step, stored } = start({ stepRowsMax: 64 });
      const quiet = { ...NOISY, queue: 'quiet' };
      const allow = (partitionsMax) => Object.assign(driver.limits, { partitionsMax });
      submit(
        NOISY,
        range(600).map((i) => ({ partition: `p${i}`, delayMs: 1000 })),
      );
      submit(quiet, [{ partition: 'p', delayMs: 1000 }]);
      allow(0);
      pass(2);
      if (cause === 'the limit is raised') allow(10_000);
      else {
        allow(1);
        push(quiet, [{ partition: 'p' }]);
      }
      const before = stored(quiet);
      driver.nowUs = Math.max(driver.nowUs + 1e6, engine.nextDeadlineUs());
      step();
      expect(stored(quiet) - before).toBe(1);
      allow(10_000);
      pass(2);
      expect([stored(NOISY), engine.nextDeadlineUs() > driver.nowUs + 60e6]).toEqual([600, true]);
    },
  );
});

describe('large job records', () => {
  const COMMAND_BYTES = 1024 * 1024;

  function grow(driver, { messages }) {
    const progress = JSON.stringify('x'.repeat(50_000));
    for (const [i, { lease, receipt }] of messages.entries()) {
      const holder = receipt ? { receipt: Float64Array.from(receipt) } : { leaseId: lease };
      driver.plan({ kind: 'changeJob', id: `j${i}`, action: 'progress', progress, ...holder });
    }
  }

  /** Only the rows of release 0.4.0 can make a waiting job large. */
  function startLarge(length = 50_000) {
    const scene = start({ commandBytesMax: COMMAND_BYTES }, 5);
    const { driver, engine, pass } = scene;
    driver.push(range(100).map((i) => ({ queue: 'q', partition: 'p', id: `queen-job:j${i}` })));
    for (const i of range(100))
      putJobRow(driver, `j${i}`, { partition: 'p', more: 'x'.repeat(length) });
    driver.cycle(() => engine.planClusterVersion(7));
    pass(1);
    return { ...scene, counts: scene.engine.state.feature(Jobs).lists.counts };
  }

  test.each(['ordered', 'pop mode'])('do not shorten a pop: %s', (mode) => {
    const { driver, engine, counts } = startLarge();
    if (mode === 'pop mode') setMode(driver, { group: 'g' });
    const { messages } = driver.pop({ queue: 'q', group: 'g', batch: 100, autoAck: true });
    expect([messages.length, counts[2]]).toEqual([100, 100]);
    expect(dump(driver.replica)).toEqual(dump(engine));
  });

  test.each([
    [
      'an ack',
      (driver, { messages }) =>
        driver.ack(
          messages.map((it) => ({ ...it, partition: it.partitionNumber })),
          'g',
        ),
      [0, 0, 100],
    ],
    ['a release', (driver, { lease }) => driver.release(lease), [100, 0, 0]],
  ])('that have grown since their pop do not stop %s', (_, end, expected) => {
    const { driver, engine, pass, counts } = startLarge(1);
    const popped = driver.pop({ queue: 'q', group: 'g', batch: 100 });
    grow(driver, popped);
    end(driver, popped);
    pass(1);
    expect(counts.slice(0, 3)).toEqual(expected);
    expect(dump(driver.replica)).toEqual(dump(engine));
  });

  test.each(['ordered', 'pop mode'])('that have grown take an ack with errors: %s', (mode) => {
    const { driver, counts } = startLarge(1);
    if (mode === 'pop mode') setMode(driver, { group: 'g' });
    const { messages } = driver.pop({ queue: 'q', group: 'g', batch: 100 });
    grow(driver, { messages });
    const items = messages.map((it) => ({
      ...it,
      partition: it.partitionNumber,
      status: 'dlq',
      error: 'no',
    }));
    driver.plan(
      mode === 'ordered'
        ? ackCommand(items, { group: 'g', hashKey: driver.hashKey })
        : settleCommand(items, 'g'),
    );
    expect(counts[3]).toBe(100);
  });

  test('are swept in a few entries', () => {
    const { driver, engine, pass, counts } = startLarge();
    driver.deleteQueue('q');
    // Later entries move the records to the archive.
    expect([pass(0.2).length > 10, counts[0]]).toEqual([false, 0]);
    expect(dump(driver.replica)).toEqual(dump(engine));
  });
});

test('a step that passes the limit in bytes throws before its entry is finished', () => {
  const { driver, engine, submit } = start({ commandBytesMax: 64 * 1024 });
  submit(NOISY, [{ delayMs: 1000, payload: 'x'.repeat(30_000) }]);
  Object.assign(driver.limits, { commandBytesMax: 16 * 1024 });
  driver.wait(1);
  expect(() => driver.cycle(() => engine.planDue())).toThrow(
    /adds \d+ bytes to an entry, and the limit is 16384/,
  );
});
