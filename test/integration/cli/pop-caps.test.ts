// `why` and `doctor` name the cap of pop mode that holds messages back.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

test('doctor and why name each option and its cure, until the cure is applied', async () => {
  const { broker, run, json } = await startCli();
  const send = async (method, path, body?) => {
    const response = await broker.fetch(`/api/v1/${path}`, { method, body: JSON.stringify(body) });
    return JSON.parse(await response.text());
  };
  const pop = async () =>
    (await send('GET', 'pop/queue/q?consumerGroup=g&batch=2&subscriptionMode=all')).messages;
  const reports = async () => ({
    doctor: (await json('doctor')).find(({ check }) => check === 'caps'),
    why: await json('why q p -g g'),
  });
  await run('queue configure q leaseTime=60');
  await run('group mode g q pop --set maxInFlight=2 --set maxUnsettled=2');
  const items = [1, 2, 3].map((payload) => ({ queue: 'q', partition: 'p', payload }));
  await send('POST', 'push', { items });
  const messages = await pop();
  const inFlight = expect.stringMatching(/maxInFlight of 2; .* raise/);
  expect(await reports()).toMatchObject({
    doctor: { status: 'info', detail: inFlight },
    why: { reason: 'receipts', explanation: inFlight, cap: { name: 'maxInFlight', limit: 2 } },
  });

  for (const { receipt } of messages) {
    await send('POST', 'ack', { receipt, status: 'failed', delayMs: 600_000 });
  }
  const unsettled = expect.stringMatching(/maxUnsettled of 2, .* set that option to null/);
  expect(await reports()).toMatchObject({
    doctor: { status: 'warn', detail: unsettled },
    why: { reason: 'backoff', explanation: unsettled, cap: { name: 'maxUnsettled', limit: 2 } },
  });

  expect((await run('group mode g q pop --set maxUnsettled=null')).code).toBe(0);
  const { doctor, why } = await reports();
  expect([doctor.status, why.cap]).toEqual(['ok', undefined]);
  expect(await pop()).toMatchObject([{ data: 3 }]);
});

test('doctor and why name the share of POP_MAX_ENTRIES', async () => {
  const { queen, run, json } = await startCli({ POP_MAX_ENTRIES: '16' });
  await run('queue configure q leaseTime=60');
  await run('group mode g q pop');
  const queue = () => queen.queue('q').partition('p');
  await queue().push(Array.from({ length: 20 }, (_, data) => ({ data })));
  expect(await queue().group('g').subscriptionMode('all').batch(20).pop()).toHaveLength(9);
  const text = expect.stringMatching(/partition is at its share of POP_MAX_ENTRIES, 9 .* raise/);
  expect(await json('why q p -g g')).toMatchObject({ explanation: text });
  const finding = (await json('doctor')).find(({ check }) => check === 'caps');
  expect(finding).toMatchObject({ status: 'warn', detail: text });
});
