// What one submitter of a job can do to, and learn from, the others.

import { expect, it } from 'vitest';
import { scene } from '../tasks/http-scene.ts';
import { callsOf } from './over-http.ts';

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

it('shows the steps of a job to no caller that may only submit it', async () => {
  const s = await scene('ordered');
  await s.submit('p');
  await s.write(await s.next(), 0, [{ kind: 'run', name: 'x', result: 'secret' }]);
  const historyFor = (ops) => granted(s, ops).get('/jobs/p/history');
  expect((await historyFor(['produce'])).status).toBe(403);
  for (const op of ['read', 'consume'])
    expect((await historyFor([op])).entries).toMatchObject([{ result: 'secret' }]);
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
