// What one submitter of a job can do to, and learn from, the others.

import { expect, it } from 'vitest';
import { callsOf } from './over-http.ts';
import { scene } from './pipeline-scene.ts';

const granted = (s, ops) =>
  callsOf(s.fetch, {
    'x-queen-scope': JSON.stringify({
      v: 1,
      layers: [
        [
          {
            kind: 'queue',
            name: '=q',
            partition: '*',
            group: '*',
            key: '*',
            ops,
          },
        ],
      ],
    }),
  });

it("shows a step's state only to a caller that may consume the job", async () => {
  const s = await scene('ordered');
  await s.submit('p');
  await s.step(await s.next(), [], { state: 'secret' });
  await s.next();
  const resultsFor = async (ops) => (await granted(s, ops).get('/jobs/p/results')).text;
  expect(await resultsFor(['produce'])).toBe('{"results":[],"step":1}');
  expect(await resultsFor(['read'])).toBe('{"results":[],"step":1}');
  expect(await resultsFor(['consume'])).toBe('{"results":[],"stepState":"secret","step":1}');
});

it.each([
  ['two submitters', 'aaaa', true],
  ['two partitions', 'aaba', false],
])('runs the newest follow-up of %s last', async (_, partitions, alternates) => {
  const s = await scene('ordered');
  const client = granted(s, ['produce']);
  for (const [i, partition] of partitions.split('').entries()) {
    const caller = alternates && i % 2 === 1 ? client : s;
    await caller.submit({ key: 'k', followUp: true, partition, payload: i + 1 });
  }
  const { jobs } = await s.get('/jobs?queue=q');
  const runs = [];
  for (const _job of jobs) {
    const message = await s.next();
    runs.push(message.data);
    await s.ack(message, { result: 1 });
  }
  expect(runs).toEqual([1, 2, 3, 4]);
});
