// A backlog of parents that has filled the state budget or a quota is worked off.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, it } from 'vitest';
import { ackOf } from '../jobs/over-http.ts';
import { scene } from './http-scene.ts';

/** Submits parents until one is refused, and returns their number. */
async function fill(s): Promise<number> {
  let count = 0;
  const parents = (length: number) =>
    Array.from({ length }, (_, i) => ({ partition: `p${count + i}`, payload: { level: 0 } }));
  for (const length of [50, 1])
    while ((await s.submit(...parents(length))).status === 201) count += length;
  return count;
}

it.each([
  { name: 'one step', levels: 1, steps: 1 },
  { name: 'three steps', levels: 1, steps: 3 },
  { name: 'three levels', levels: 3, steps: 1 },
  {
    name: 'three levels at a quota of rows',
    levels: 3,
    steps: 1,
    quota: { kind: 'kv', maxRows: 150 },
  },
  {
    name: 'one step at a quota of KV bytes',
    levels: 1,
    steps: 1,
    quota: { kind: 'kv', maxBytes: 40_000 },
  },
])('works off parents of $name', async ({ levels, steps, quota }) => {
  const s = await scene(
    'ordered',
    quota ? { keepFinishedJobs: 1 } : {},
    quota ? {} : { QUEEN_STATE_MAX_BYTES: 120_000 },
    // A follower would make these thousands of requests several times slower.
    createTestBroker,
  );
  if (quota) await s.post('/resources/quota', { tenant: DEFAULT_TENANT, ...quota });
  let left = await fill(s);
  const full = quota ? (quota.maxRows ? 'quota_exceeded' : 'storage_quota_exceeded') : 'state_full';
  const calledBy = new Map<string, number>();
  let [count, idleMinutes] = [0, 0];
  /** Like a worker, it ends what it can. After a refusal it skips the other steps of that kind. */
  const work = async (queue: string): Promise<void> => {
    const [acknowledgments, refused] = [[], new Set()];
    for (const message of await s.pop('batch=1000&partitions=1000', queue)) {
      const { data, jobId } = message;
      const called = calledBy.get(jobId) ?? 0;
      const ack = (more) =>
        acknowledgments.push(ackOf({ ...message, consumerGroup: undefined }, more));
      const kind = `${data.level} ${called}`;
      if (data.level === levels || called === steps) {
        left -= Number(data.level === 0);
        idleMinutes = 0;
        ack({ result: 1 });
        continue;
      }
      const payload = { level: data.level + 1 };
      const children = [{ queue: 'c', partition: `c${count++}`, payload }];
      const { code } = refused.has(kind) ? { code: full } : await s.call(message, children);
      if (code === undefined) {
        calledBy.set(jobId, called + 1);
        continue;
      }
      expect(code).toBe(full);
      refused.add(kind);
      ack({ status: 'retry', delayMs: 10_000 });
    }
    await s.post('/ack/batch', { consumerGroup: 'g', acknowledgments });
  };
  for (; left > 0 && idleMinutes < 8; idleMinutes += 1) {
    for (const queue of ['q', 'c']) await work(queue);
    await s.clock.advance(61_000);
  }
  expect(left).toBe(0);
});

it("takes a step at the tenant's quota of bytes", async () => {
  const s = await scene('ordered');
  await s.post('/resources/quota', { tenant: DEFAULT_TENANT, maxBytes: 100_000 });
  await fill(s);
  const children = ['a', 'b'].map((partition) => ({ queue: 'q', partition, payload: 1 }));
  expect((await s.call(await s.next(), children)).status).toBe('suspended');
});

it.each([
  { status: 'retry', delayMs: 3_600_000 },
  { status: 'failed', error: 'e'.repeat(55) },
])(
  'takes a step while all other parents wait after the ack $status, and frees its child soon',
  async (wait) => {
    const s = await scene(
      'ordered',
      { backoffMs: [3_600_000] },
      { QUEEN_STATE_MAX_BYTES: 120_000 },
    );
    await fill(s);
    const ack = (messages, more) =>
      s.post('/ack/batch', {
        consumerGroup: 'g',
        acknowledgments: messages.map((it) => ackOf({ ...it, consumerGroup: undefined }, more)),
      });
    const [first, ...others] = await s.pop('batch=1000&partitions=1000', 'q');
    await ack(others, wait);
    const child = { id: 'child', queue: 'c', payload: 1 };
    expect((await s.call(first, [child])).status).toBe('suspended');
    await ack(await s.pop('batch=1', 'c'), { result: 1 });
    await s.clock.advance(3000);
    await ack(await s.pop('batch=1', 'q'), { result: 1 });
    await s.clock.advance(3000);
    expect((await s.job('child')).code).toBe('job_not_found');
  },
);
