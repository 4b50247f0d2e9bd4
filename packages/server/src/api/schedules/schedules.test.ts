// Schedules through the HTTP API. The clock starts at 2030-01-01T00:00:00Z.

import { TestMembers } from '@queen-ts/cluster/testing';
import { EngineDriver } from '@queen-ts/engine/testing';
import { describe, expect, test } from 'vitest';
import { createRegistry } from '../../metrics/registry.ts';
import { memberSender } from '../../testing/callers.ts';
import { dueWorkNode } from '../../testing/due-work.ts';
import { nextCronMs } from './cron/cron.ts';

const [HOUR, DAY] = [3600, 86_400];
const HOURLY = { queue: 'q', cron: '0 * * * *', payload: 1 };
const ACME = { tenant: 'acme' };

function start(options) {
  const node = dueWorkNode(options);
  return {
    ...node,
    put: (fields, name = 's') => node.ask('PUT', `/schedules/${name}`, { ...HOURLY, ...fields }),
    /** Month, day, hour and minute of the occurrences that have fired since the last call. */
    fired: async (caller) =>
      (await node.take('q', caller)).map((it) => it.transactionId.split('@')[1].slice(5, 16)),
    isPlainInLog: (text) =>
      node.driver.entries.some(({ head, payload }) =>
        Buffer.concat([head, payload]).includes(text),
      ),
  };
}

test('a schedule fires each occurrence with its message, and shows its next runs', async () => {
  const { put, ask, pass, take, send, expectRestorable } = start();
  const message = { partition: 'p', headers: { h: 'v' }, payload: { n: 1 } };
  const timing = { cron: '0 9 * * MON-FRI', timezone: 'Europe/Rome' };
  expect(await put({ ...timing, ...message })).toEqual({
    name: 's',
    status: 'created',
    nextRuns: [1, 2, 3, 4, 7].map((day) => `2030-01-0${day}T08:00:00.000Z`),
  });
  pass(2 * DAY);
  const messages = await take('q');
  expect(messages).toMatchObject(
    [1, 2].map((day) => ({
      transactionId: `schedule:s@2030-01-0${day}T08:00:00.000Z`,
      createdAt: expect.stringContaining(`2030-01-0${day}T08:00:00.`),
      partition: 'p',
      headers: { h: 'v' },
      data: { n: 1 },
    })),
  );
  expect(messages[0].id).not.toBe(messages[1].id);
  expect(await ask('GET', '/schedules/s')).toMatchObject({
    ...timing,
    ...message,
    runs: 2,
    lastRunAt: '2030-01-02T08:00:00.000Z',
    nextRunAt: '2030-01-03T08:00:00.000Z',
  });
  expectRestorable();
  const exact = '{"queue":"q","everyMs":"1000","payload":[ 12345678901234567890, null ]}';
  await send('PUT', '/api/v1/schedules/s', exact);
  expect((await send('GET', '/api/v1/schedules/s')).text).toContain('[12345678901234567890,null]');
});

test('a new schedule has a partition of its own name, and a stored one keeps its partition', async () => {
  const { put, pass, take } = start();
  await put({}, 'a');
  await put({ partition: 'Default' }, 'b');
  expect((await put({}, 'b')).status).toBe('unchanged');
  pass(HOUR + 1);
  expect(new Set((await take('q')).map((it) => it.partition))).toEqual(new Set(['Default', 'a']));
});

test('a repeated PUT writes nothing, and only a new timing moves the next run', async () => {
  const { put, ask, pass, driver } = start();
  const every = { cron: null, everyMs: 600_000 };
  const { nextRuns } = await put(every);
  pass(300);
  const entryCount = driver.entries.length;
  expect(await put(every)).toEqual({ name: 's', status: 'unchanged', nextRuns });
  expect(driver.entries).toHaveLength(entryCount);
  expect(await put({ ...every, payload: 2 })).toEqual({ name: 's', status: 'updated', nextRuns });
  expect((await put({ ...every, everyMs: 60_000 })).nextRuns[0]).toContain('T00:06:00');
  await ask('POST', '/schedules/s/pause');
  expect(await put({})).toEqual({ name: 's', status: 'updated', nextRuns: [] });
});

test('pause drops occurrences, run fires at once, and delete ends it', async () => {
  const { put, ask, pass, fired, take } = start();
  await put({ missed: 'all' });
  expect(await ask('POST', '/schedules/s/pause')).toMatchObject({ status: 'updated' });
  expect(await ask('POST', '/schedules/s/pause')).toMatchObject({ status: 'unchanged' });
  pass(3.5 * HOUR);
  const runs = [await ask('POST', '/schedules/s/run'), await ask('POST', '/schedules/s/run')];
  expect(await take('q')).toMatchObject(runs.map(({ transactionId }) => ({ transactionId })));
  await ask('POST', '/schedules/s/resume');
  pass(HOUR);
  expect(await fired()).toEqual(['01-01T04:00']);
  expect(await ask('DELETE', '/schedules/s')).toMatchObject({ status: 'deleted' });
  expect(await ask('DELETE', '/schedules/s')).toMatchObject({ status: 'absent' });
  pass(HOUR);
  expect(await fired()).toEqual([]);
  for (const call of [
    ['GET', '/schedules/s'],
    ...['pause', 'resume', 'run'].map((it) => ['POST', `/schedules/s/${it}`]),
  ]) {
    expect(await ask(...call)).toMatchObject({ http: 404, code: 'schedule_not_found' });
  }
});

test('the list is paged and filtered', async () => {
  const { put, ask } = start();
  for (const name of ['a1', 'a2', 'a3', 'b']) await put({ queue: name === 'a2' ? 'r' : 'q' }, name);
  const list = async (query) => {
    const { schedules, nextAfter } = await ask('GET', `/schedules?${query}`);
    return [schedules.map(({ name }) => name).join(), nextAfter];
  };
  expect(await list('limit=2')).toEqual(['a1,a2', 'a2']);
  expect(await list('limit=2&after=a2')).toEqual(['a3,b', null]);
  expect(await list('prefix=a&queue=q')).toEqual(['a1,a3', null]);
});

test.each([
  [{ cron: '61 * * * *' }, 400, 'minute'],
  [{ cron: '0 0 31 2 *' }, 400, 'never matches'],
  [{ cron: ' ' }, 400, 'blank'],
  [{ timezone: 'Mars/Olympus' }, 400, 'IANA'],
  [{ timeZone: 'Europe/Rome' }, 400, 'did you mean "timezone"'],
  [{ time_zone: 'Europe/Rome' }, 400, 'did you mean "timezone"'],
  [{ tz: 'Europe/Rome' }, 400, 'did you mean "timezone"'],
  [{ everyMs: 1000 }, 400, 'not both'],
  [{ cron: null }, 400, 'either'],
  [{ cron: null, everyMs: 60 }, 400, 'from 1000'],
  [{ cron: null, everyMs: 1000, timezone: 'UTC' }, 400, 'no effect'],
  [{ missed: 'some' }, 400, 'latest'],
  [{ queue: '' }, 400, 'queue is required'],
  [{ payload: undefined }, 400, 'payload is required'],
  [{ headers: { 'A B': '' } }, 400, 'headers has the name'],
  [{ payload: 'x'.repeat(65_535) }, 413, '65536 bytes'],
  [{ partition: 'p'.repeat(600) }, 413, 'too long'],
])(
  'bad definition %# is refused with its cause, and changes nothing',
  async (fields, http, cause) => {
    const { put, driver } = start();
    await put({});
    const entryCount = driver.entries.length;
    expect(await put(fields)).toMatchObject({ http, error: expect.stringContaining(cause) });
    expect(driver.entries).toHaveLength(entryCount);
  },
);

describe('after an outage', () => {
  test.each([
    [undefined, ['01-01T03:00']],
    ['all', ['01-01T01:00', '01-01T02:00', '01-01T03:00']],
    ['none', []],
  ])('missed: %s', async (missed, expected) => {
    for (const timing of [{}, { cron: null, everyMs: HOUR * 1000 }]) {
      const { put, outage, pass, fired } = start();
      await put({ ...timing, missed });
      outage(3.5 * HOUR);
      expect(await fired()).toEqual(expected);
      pass(HOUR);
      expect(await fired()).toEqual(['01-01T04:00']);
    }
  });

  test('of less than a minute, every occurrence fires', async () => {
    const { put, outage, fired } = start();
    await put({ cron: '*/10 * * * * *', missed: 'none' });
    outage(55);
    expect(await fired()).toHaveLength(5);
  });

  test('of years, the latest occurrence is found in a few searches', async () => {
    let searches = 0;
    const driver = new EngineDriver({}, undefined, (...it) => ((searches += 1), nextCronMs(...it)));
    const { put, outage, fired } = start({ driver });
    await put({ cron: '* * 3 * * *' });
    outage(3 * 365 * DAY);
    expect(await fired()).toEqual(['12-30T03:59']);
    expect(searches).toBeLessThan(70);
  });

  test('catching up takes bounded cycles, and other schedules get their turn in the first @slow', async () => {
    const { put, driver, outage, take } = start();
    driver.checksRows = false;
    await put({ cron: null, everyMs: 1000, missed: 'all' });
    await put({ queue: 'other', cron: '15 * * * *' }, 'z');
    driver.wait(1000);
    driver.cycle(() => driver.engine.planDue());
    expect(await take('other')).toHaveLength(1);
    const first = await take('q');
    expect(first.length).toBeLessThan(256);
    outage(0);
    const times = [...first, ...(await take('q'))].map((it) =>
      Date.parse(it.transactionId.slice(11)),
    );
    expect(times).toEqual(Array.from({ length: 1000 }, (_, i) => times[0] + i * 1000));
  });
});

test('schedules follow corrections of the clock @slow', async () => {
  const { put, driver, pass, fired, ask, expectRestorable } = start();
  driver.checksRows = false;
  const setClock = (date) =>
    driver.plan({ kind: 'setClock', dateUs: Date.parse(date) * 1000, mayGoBack: true });
  for (let i = 0; i < 70; i += 1) await put({ queue: 'many' }, `many-${i}`);
  await put({});
  setClock('2029-06-01T10:30:00Z');
  driver.cycle(() => driver.engine.planDue());
  expectRestorable();
  pass(HOUR);
  expect(await fired()).toEqual(['06-01T11:00']);
  const { schedules } = await ask('GET', '/schedules');
  expect(new Set(schedules.map((it) => it.nextRunAt))).toEqual(
    new Set(['2029-06-01T12:00:00.000Z']),
  );
  setClock('2029-06-02T10:30:00Z');
  pass(HOUR);
  expect(await fired()).toEqual(['06-02T10:00', '06-02T11:00']);
});

test('maintenance and the timer switches hold schedules back', async () => {
  const { put, ask, outage, fired } = start();
  await put({});
  await ask('POST', '/system/maintenance', { enabled: true });
  outage(2.5 * HOUR);
  expect(await ask('POST', '/schedules/s/run')).toMatchObject({ code: 'maintenance' });
  await ask('POST', '/system/kv-timers', { timersSchedule: false, timersFire: false });
  await ask('POST', '/system/maintenance', { enabled: false });
  outage(0);
  expect(await fired()).toEqual([]);
  expect([(await put({})).status, (await put({}, 'new')).code]).toEqual([
    'unchanged',
    'timers_disabled',
  ]);
  await ask('POST', '/system/kv-timers', { timersFire: true });
  outage(0);
  expect(await fired()).toEqual(['01-01T02:00']);
});

describe('tenants', () => {
  test('a run that a quota refuses is shown, counted and tried again', async () => {
    const { as, ask, pass, fired, edge } = start();
    await as(ACME)('PUT', '/schedules/s', HOURLY);
    await ask('POST', '/resources/quota', { ...ACME, enabled: false });
    pass(HOUR + 10);
    expect(await as(ACME)('GET', '/schedules/s')).toMatchObject({
      attempts: 4,
      lastError: 'feature_gated',
      runs: 0,
    });
    const metrics = await createRegistry(edge).metrics();
    expect(metrics).toMatch(/^queen_schedules\{state="failing".*\} 1$/m);
    expect(metrics).toMatch(/^queen_schedule_runs_total\{result="failed".*\} 4$/m);
    await ask('POST', '/resources/quota', { ...ACME, enabled: true });
    pass(60);
    expect(await fired(ACME)).toEqual(['01-01T01:00']);
    expect(await as(ACME)('GET', '/schedules/s')).toMatchObject({ attempts: 0, lastError: null });
  });

  test('schedules count as timers and as bytes, and go with their tenant', async () => {
    const { as, ask, put, pass, driver } = start();
    const putAs = (name, payload = 1) =>
      as(ACME)('PUT', `/schedules/${name}`, { ...HOURLY, payload });
    await ask('POST', '/resources/quota', { ...ACME, kind: 'kv', maxTimers: 1 });
    await ask('POST', '/resources/quota', { ...ACME, maxBytes: 10_000 });
    expect(await putAs('a')).toMatchObject({ status: 'created' });
    expect(await putAs('b')).toMatchObject({ code: 'quota_exceeded' });
    expect(await putAs('a', 'x'.repeat(10_000))).toMatchObject({ code: 'storage_quota_exceeded' });
    await put({}, 'a');
    driver.plan({ kind: 'deleteTenant', ...ACME });
    pass(HOUR);
    expect((await as(ACME)('GET', '/schedules')).schedules).toEqual([]);
    expect((await as(ACME)('GET', '/resources/queues')).queues).toEqual([]);
    expect(await ask('GET', '/schedules/a')).toMatchObject({ runs: 1 });
  });

  test('a token cannot take over the schedule of a queue outside its grants', async () => {
    const { as, put } = start();
    await put({});
    const taken = await as({ queues: ['mine'] })('PUT', '/schedules/s', {
      ...HOURLY,
      queue: 'mine',
    });
    expect(taken).toMatchObject({ http: 403, error: expect.stringContaining('another name') });
  });
});

describe('encryption', () => {
  const ENCRYPT = ['POST', '/configure', { queue: 'q', options: { encryptionEnabled: true } }];

  test.each([{}, ACME])('a payload of %o is sealed once for all runs', async (caller) => {
    const { as, pass, take, isPlainInLog } = start();
    const ask = as(caller);
    const putAs = async (payload) =>
      (await ask('PUT', '/schedules/a@b', { ...HOURLY, payload })).status;
    await ask(...ENCRYPT);
    expect([await putAs('other'), await putAs('secret'), await putAs('secret')]).toEqual([
      'created',
      'updated',
      'unchanged',
    ]);
    pass(2 * HOUR);
    await ask('POST', '/schedules/a@b/run');
    const [message] = (await ask('GET', '/pop/queue/q?consumerGroup=g&batch=1')).messages;
    await ask('POST', '/ack', { ...message, consumerGroup: 'g', status: 'dlq' });
    await ask('POST', `/dlq/${(await ask('GET', '/dlq')).messages[0].id}/replay`, {
      onlyFailedGroup: false,
    });
    expect((await take('q', caller)).map(({ data }) => data)).toEqual(Array(4).fill('secret'));
    expect(await ask('GET', '/schedules/a@b')).toMatchObject({
      encrypted: true,
      payload: 'secret',
    });
    expect(isPlainInLog('secret')).toBe(false);
  });

  test('the next PUT seals a plain payload, or one of an older key', async () => {
    const { put, ask, driver, pass } = start();
    await put({});
    await ask(...ENCRYPT);
    expect(await put({})).toMatchObject({ status: 'updated' });
    const rotated = start({ driver, config: { encryptionKey: new Uint8Array(32).fill(8) } });
    expect(await rotated.put({})).toMatchObject({ status: 'updated' });
    pass(HOUR);
    expect(await rotated.take('q')).toMatchObject([{ data: 1 }]);
    expect(await start({ driver, config: {} }).put({})).toMatchObject({
      code: 'encryption_key_missing',
    });
  });
});

describe('in a cluster', () => {
  const EVERY_SECOND = ['PUT', '/schedules/s', { queue: 'q', everyMs: 1000, payload: 1 }];

  test('each occurrence fires once while leaders are cut off and restarted @slow', async () => {
    const cluster = await TestMembers.start();
    const ask = async (...call) =>
      JSON.parse((await memberSender(cluster, cluster.followers[0])({}, call)).text);
    // Deduplication must not hide a second firing.
    await ask('POST', '/configure', { queue: 'q', options: { dedupWindowSeconds: 0 } });
    const firstMs = Date.parse((await ask(...EVERY_SECOND)).nextRuns[0]);
    for (let round = 0; round < 3; round += 1) {
      const { leader } = cluster;
      cluster.isolate(leader);
      await cluster.time.pass(5_000_000);
      cluster.heal(leader);
      await cluster.time.pass(2_300_000);
      await cluster.restart(cluster.leader.broker.status().nodeId);
      await cluster.time.pass(5_000_000);
    }
    const { messages } = await ask('GET', '/pop/queue/q?batch=100&wait=false');
    expect(messages.length).toBeGreaterThanOrEqual(36);
    const times = messages.map((it) => Date.parse(it.transactionId.slice(11)));
    expect(times).toEqual(times.map((_, i) => firstMs + i * 1000));
  });
});

test.each(['ordered', 'pop'])(
  'skipIfUnfinished waits for the last run of a group in %s mode',
  async (mode) => {
    const { put, ask, pass, expectRestorable } = start();
    const nextHour = async () => {
      pass(HOUR);
      const { runs, skipped } = await ask('GET', '/schedules/s');
      return [runs, skipped];
    };
    await put({});
    expect((await put({ skipIfUnfinished: 'maybe' })).error).toContain('true or false');
    expect((await put({ skipIfUnfinished: true })).status).toBe('updated');
    expect([await nextHour(), await nextHour()]).toEqual([
      [1, 0],
      [1, 1],
    ]);
    expect((await put({ skipIfUnfinished: true })).status).toBe('unchanged');
    await ask('PUT', '/consumer-groups/g/queues/q/mode', { mode });
    await ask('POST', '/configure', { queue: 'q', leaseTime: 2 * HOUR });
    const {
      messages: [message],
    } = await ask('GET', '/pop/queue/q?consumerGroup=g');
    expect(await nextHour()).toEqual([1, 2]);
    expectRestorable();
    const { transactionId, partitionId, receipt } = message;
    await ask('POST', '/ack', { transactionId, partitionId, receipt, consumerGroup: 'g' });
    expect(await nextHour()).toEqual([2, 2]);
    await ask('POST', '/resources/queues/q/purge', {});
    expect(await nextHour()).toEqual([3, 2]);
    await put({});
    expect(await nextHour()).toEqual([4, undefined]);
  },
);

test('manual runs are counted and dated, also across a change of the definition', async () => {
  const { put, ask, expectRestorable } = start();
  await put({});
  await ask('POST', '/schedules/s/run', {});
  const { lastManualRunAt, createdAt } = await ask('GET', '/schedules/s');
  expect(Date.parse(lastManualRunAt)).toBeGreaterThanOrEqual(Date.parse(createdAt));
  await put({ skipIfUnfinished: true });
  expect(await ask('GET', '/schedules/s')).toMatchObject({ lastManualRunAt, lastRunAt: null });
  await ask('POST', '/schedules/s/run', {});
  expect(await ask('GET', '/schedules/s')).toMatchObject({ runs: 0, manualRuns: 2, skipped: 0 });
  expectRestorable();
});
