// A postponed job keeps the finished jobs after it from retention.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

test('doctor, why and a metric name the job and its bytes until it is settled', async () => {
  const { broker, run, json } = await startCli();
  const send = async (method, path, body?) => {
    const response = await broker.fetch(`/api/v1/${path}`, { method, body: JSON.stringify(body) });
    return JSON.parse(await response.text());
  };
  const work = async (ack = {}) => {
    const { messages } = await send(
      'GET',
      'pop/queue/q?consumerGroup=g&batch=1&subscriptionMode=all',
    );
    await send('POST', 'ack', { receipt: messages[0].leaseId, ...ack });
  };
  const reports = async () => ({
    doctor: (await json('doctor')).find(({ check }) => check === 'unsettled'),
    why: /^Retention:? +(.*)/m.exec((await run('why q p -g g -o table')).out)?.[1],
    series: /^queen_pop_retention_hold_bytes.*/m.exec(
      await (await broker.fetch('/metrics/prometheus')).text(),
    )?.[0],
  });
  const nothing = { doctor: { status: 'ok' }, why: undefined, series: undefined };

  await run('queue configure q retentionEnabled=true completedRetentionSeconds=3600');
  await send('PUT', 'consumer-groups/g/queues/q/mode', { mode: 'pop' });
  for (let n = 0; n < 22; n += 1) {
    await send('POST', 'push', {
      items: [{ queue: 'q', partition: 'p', payload: 'x'.repeat(2 ** 20) }],
    });
    await work(n === 1 ? { status: 'retry', delayMs: 60_000 } : {});
  }
  await broker.clock.advance(2000);
  expect(await reports()).toMatchObject(nothing);

  await run('queue configure q completedRetentionSeconds=1');
  const why = 'the unsettled message at offset 1 holds 20 settled (about 20 MiB)';
  expect(await reports()).toMatchObject({
    doctor: { status: 'warn', detail: `group g of q, partition p: ${why}` },
    why,
    series: expect.stringMatching(/\{queue="q",group="g",partition="p",offset="1"\} 209\d{5}$/),
  });

  await broker.clock.advance(60_000);
  await work();
  expect(await reports()).toMatchObject(nothing);
});
