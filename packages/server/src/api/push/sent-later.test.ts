// Every way to send a message later, with every option of a push.

import { describe, expect, it, onTestFinished } from 'vitest';
import { createTestFollower } from '../../testing/test-follower.ts';
import { PushItem } from './schemas.ts';

const NOW = Date.parse('2027-03-01T00:00:00Z');
const DUE = '2027-03-01T00:00:10.000Z';
const SENT = { queue: 'q', partition: 'own', payload: { n: 1 }, headers: { h: 'v' }, priority: 5 };

/** The options that are not in `SENT`, and why. */
const NOT_WALKED = {
  transactionId: 'jobs, schedules and replays derive theirs; the other ways check it below',
  expectedOffset: 'it is refused with a delay',
  traceId: 'only a transaction stores it, which has no delay',
};

async function start(env, options = {}) {
  const broker = await createTestFollower({ now: NOW, env: { QUEEN_STRICT: true, ...env } });
  onTestFinished(() => broker.close());
  const send = async (method, path, body?) => {
    const response = await broker.fetch(`/api/v1${path}`, { method, body: JSON.stringify(body) });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return JSON.parse(text || '{}');
  };
  const post = (path, body = {}) => send('POST', path, body);
  const pop = async (queue = 'q') =>
    (await send('GET', `/pop/queue/${queue}?consumerGroup=g&batch=1&wait=false`)).messages[0];
  const settle = async (status, queue?) => {
    const message = await pop(queue);
    const { transactionId, partitionId, leaseId, consumerGroup } = message;
    await post('/ack', { transactionId, partitionId, leaseId, consumerGroup, status });
    return message;
  };
  const letter = async () => (await send('GET', '/dlq?queue=q')).messages[0].id;
  await post('/configure', { queue: 'q', options });
  return { send, post, settle, letter, pass: () => broker.clock.advance(10_000) };
}

const timer = (delayMs) => ({
  ...SENT,
  op: 'schedule',
  timerKey: 'k',
  txn: 'mine',
  delayMs,
  payload: btoa(JSON.stringify(SENT.payload)),
});
const submit = (s, more = {}) => s.post('/jobs', { jobs: [{ ...SENT, id: 'j', ...more }] });
const putSchedule = (s, job) => s.send('PUT', '/schedules/s', { ...SENT, everyMs: 10_000, job });
const failPush = (s) => s.post('/push', { items: [SENT] }).then(() => s.settle('dlq'));
const failJob = (s) => submit(s).then(() => s.settle('dlq'));
const replay = async (s) => s.post(`/dlq/${await s.letter()}/replay`);
const run = (due) => ({ headers: { ...SENT.headers, 'scheduled-for': due } });

/** `hold` gives the message to the broker, and `release` lets it enter its partition. */
const WAYS = [
  {
    name: 'a delayed push',
    hold: (s) => s.post('/push', { items: [{ ...SENT, transactionId: 'mine', delayMs: 10_000 }] }),
    shows: { transactionId: 'mine' },
  },
  {
    name: 'a timer',
    hold: (s) => s.post('/timers', [timer(10_000)]),
    shows: { transactionId: 'mine' },
  },
  {
    name: 'a timer that is fired early',
    hold: (s) => s.post('/timers', [timer(60_000)]),
    release: (s) => s.post('/timers/fire', { queue: 'q', timerKey: 'k' }),
    shows: { transactionId: 'mine' },
  },
  { name: 'a delayed job', hold: (s) => submit(s, { delayMs: 10_000 }), shows: { jobId: 'j' } },
  {
    name: 'a dependent job',
    async hold(s) {
      await s.post('/jobs', { jobs: [{ id: 'first', queue: 'other', payload: 0 }] });
      await submit(s, { dependsOn: ['first'] });
    },
    release: (s) => s.settle('completed', 'other').then(s.pass),
    shows: { jobId: 'j', headers: { ...SENT.headers, 'queen-job-dependencies': '1' } },
  },
  {
    name: 'a follow-up',
    async hold(s) {
      await submit(s, { key: 'k', delayMs: 10_000, payload: 0, headers: {}, priority: 1 });
      await submit(s, { key: 'k', id: 'later', followUp: true });
    },
    shows: { jobId: 'j' },
  },
  {
    name: 'a retried job',
    hold: failJob,
    release: (s) => s.post('/jobs/j/retry'),
    shows: { jobId: 'j' },
  },
  { name: "a job's replayed dead letter", hold: failJob, release: replay, shows: { jobId: 'j' } },
  { name: 'a replayed dead letter', hold: failPush, release: replay },
  {
    name: 'a redriven dead letter',
    hold: failPush,
    release: (s) => s.post('/dead-letters/redrive', { queue: 'q' }),
  },
  { name: 'a schedule', hold: (s) => putSchedule(s, false), shows: run(DUE) },
  {
    name: 'a schedule of jobs',
    hold: (s) => putSchedule(s, true),
    shows: { ...run(DUE), jobId: expect.any(String) },
  },
  {
    name: 'a schedule that is run by hand',
    hold: (s) => putSchedule(s, false),
    release: (s) => s.post('/schedules/s/run'),
    shows: run(new Date(NOW).toISOString()),
  },
];

it('walks every option of a push', () => {
  expect(Object.keys({ ...SENT, ...NOT_WALKED }).sort()).toEqual(
    Object.keys(PushItem.shape).sort(),
  );
});

describe.each([true, false])('encrypted: %s', (isEncrypted) => {
  const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  it.each(WAYS)('$name keeps them', async (way) => {
    const s = await start(env, { encryptionEnabled: isEncrypted });
    const push = (priority) =>
      s.post('/push', { items: [{ ...SENT, partition: `p${priority}`, priority }] });
    await way.hold(s);
    // Equal priorities go in the order of their arrival, so only 5 puts the message between these two.
    await push(4);
    await (way.release ?? s.pass)(s);
    await push(6);
    const messages = [
      await s.settle('completed'),
      await s.settle('completed'),
      await s.settle('completed'),
    ];
    expect(messages.map(({ partition }) => partition)).toEqual(['p6', 'own', 'p4']);
    const shown = { data: SENT.payload, headers: SENT.headers, ...way.shows };
    expect(messages[1]).toEqual({ ...messages[1], ...shown });
  });
});

describe("a schedule's priority", () => {
  const put = (s, more) => s.send('PUT', '/schedules/s', { ...SENT, everyMs: 10_000, ...more });

  it('is checked, shown and compared', async () => {
    const s = await start({});
    await expect(put(s, { priority: 10 })).rejects.toThrow('a whole number from 0 to 9');
    const statuses: string[] = [];
    for (const priority of [5, 5, 0, undefined, 9])
      statuses.push((await put(s, { priority })).status);
    expect(statuses).toEqual(['created', 'unchanged', 'updated', 'unchanged', 'updated']);
    expect(await s.send('GET', '/schedules/s')).toMatchObject({ priority: 9, headers: { h: 'v' } });
  });
});

it("keeps a schedule's own header scheduled-for", async () => {
  const s = await start({});
  const headers = { 'scheduled-for': 'sales' };
  await s.send('PUT', '/schedules/s', { ...SENT, headers, everyMs: 10_000 });
  await s.pass();
  expect((await s.settle('completed')).headers).toEqual(headers);
});
