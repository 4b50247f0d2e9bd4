// The mark that a delivered job has, and pops whose partition has cancelled jobs.

import { describe, expect, test } from 'vitest';
import { decodeFramedPop, isFramedPop } from '@queen-ts/client/internal';
import { ackOf, start } from './over-http.ts';

const POP = '/api/v1/pop/queue/q?consumerGroup=g&wait=false&batch=1000';

async function messagesOf(response: Response) {
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (isFramedPop(bytes)) return decodeFramedPop(bytes, JSON.parse).messages;
  return JSON.parse(Buffer.from(bytes).toString() || '{}').messages ?? [];
}

const marksOf = (messages) => messages.map(({ jobId = '-' }) => jobId).join('');

/** Submits `count` jobs, and cancels every second. Returns the ids of the others. */
async function halfCancelled(node, count: number): Promise<string[]> {
  const ids = Array.from({ length: count }, (_, i) => `j${i}`);
  for (let i = 0; i < count; i += 1000) await node.submit(...ids.slice(i, i + 1000));
  await Promise.all(ids.map((id, i) => i % 2 === 1 && node.post(`/jobs/${id}/cancel`)));
  return ids.filter((_, i) => i % 2 === 0);
}

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  test.each(['', '&frames=true', '&autoAck=true', '&autoAck=true&frames=true'])(
    'only the jobs of the group are marked, also in a repeat of the pop "%s"',
    async (query) => {
      const node = await start({}, mode);
      await node.submit('a', 'x', { id: 'b', group: undefined }, { id: 'c', group: 'other' });
      await node.post('/push', {
        items: [{ queue: 'q', payload: 1, transactionId: 'queen-job:a' }],
      });
      await node.submit('d');
      await node.post('/jobs/x/cancel');
      const init = { headers: { 'Idempotency-Key': 'once' } };
      // The model repeats pops that lease.
      for (let i = query.includes('autoAck') ? 2 : 1; i > 0; i -= 1)
        expect(marksOf(await messagesOf(await node.fetch(POP + query, init)))).toBe('ab--d');
    },
  );

  test('a replayed job is marked', async () => {
    const node = await start({}, mode);
    await node.submit('a');
    for (let i = 0; i < 3; i += 1) {
      const messages = await node.pop();
      expect(marksOf(messages)).toBe('a');
      await node.ack(messages[0], { status: 'dlq' });
      await node.post('/jobs/a/retry');
    }
  });

  test('with every second job cancelled, a pop of 1,000 is full', async () => {
    const node = await start({}, mode);
    const open = await halfCancelled(node, 2004);
    const messages = await messagesOf(await node.fetch(`${POP}&frames=true`));
    expect(messages.map(({ jobId, data }) => [jobId, data])).toEqual(
      open.slice(0, 1000).map((id) => [id, id]),
    );
    const acknowledgments = messages.map((it) =>
      ackOf(it, { result: 1, consumerGroup: undefined }),
    );
    expect(
      await node.post('/ack/batch', { consumerGroup: 'g', acknowledgments, answer: 'counts' }),
    ).toMatchObject({ success: 1000 });
    expect((await node.pop()).map(({ jobId }) => jobId)).toEqual(open.slice(1000));
    expect((await node.get('/jobs/counts')).counts).toMatchObject({
      completed: 1000,
      cancelled: 1002,
      running: 2,
    });
  });

  test('a batch with gaps becomes dead letters as a whole', async () => {
    const node = await start({}, mode);
    await halfCancelled(node, 6);
    const acknowledgments = (await node.pop()).map((it) =>
      ackOf(it, { status: 'dlq', consumerGroup: undefined }),
    );
    await node.post('/ack/batch', { consumerGroup: 'g', acknowledgments });
    expect(await node.states('j0 j1 j2 j3 j4')).toBe('failed cancelled failed cancelled failed');
    expect(await node.pop()).toEqual([]);
  });

  test("the SDK's worker runs the jobs between cancelled ones once, and retries a failure", async () => {
    const node = await start({}, mode);
    const open = await halfCancelled(node, 20);
    const queen = node.broker.connect({ logger: { info() {}, warn() {}, error() {} } });
    const seen: unknown[] = [];
    void queen
      .queue('q')
      .group('g')
      .batch(100)
      .each()
      .consume(({ jobId, attempt }) => {
        if (jobId === 'j4' && attempt === 1) throw new Error('once');
        seen.push(jobId);
      });
    await node.clock.advance(3000);
    expect([seen.length, new Set(seen)]).toEqual([10, new Set(open)]);
    expect(await queen.countJobs()).toMatchObject({ completed: 10, cancelled: 10 });
  });
});

test('after a gap, the failure of a job that was cancelled since does not bring the later ones back', async () => {
  const node = await start();
  await halfCancelled(node, 6);
  const messages = await node.pop();
  await node.post('/jobs/j2/cancel');
  const acknowledgments = messages.map((it, i) =>
    ackOf(it, { status: i === 1 ? 'failed' : 'completed', consumerGroup: undefined }),
  );
  await node.post('/ack/batch', { consumerGroup: 'g', acknowledgments });
  expect([await node.states('j0 j2 j4'), await node.pop()]).toEqual([
    'completed cancelled completed',
    [],
  ]);
});

test('an ack by lease settles a batch with gaps, and its next pop is marked', async () => {
  const node = await start();
  await halfCancelled(node, 10);
  const [{ leaseId, partitionId }] = await node.pop('batch=3');
  const except = [{ partitionId, offset: 4, status: 'failed' }];
  const response = await node.post('/ack/leases?queue=q&consumerGroup=g&batch=10', {
    leases: [{ leaseId, except }],
  });
  expect(await node.states('j0 j1 j2 j3')).toBe('completed cancelled completed cancelled');
  expect(marksOf(response.pop.messages)).toBe('j4j6j8');
});
