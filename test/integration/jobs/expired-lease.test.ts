// A running job whose lease has expired, in every read that shows it.

import { expect, test } from 'vitest';
import { start } from './over-http.ts';

test.each(['ordered', 'pop'])('an expired lease shows in %s mode', async (mode) => {
  const s = await start({ leaseTime: 10 }, mode);
  const queen = s.broker.connect();
  const expired = async () => [
    (await s.job('a')).leaseExpired,
    (await queen.listJobs({ state: 'running' })).rows.filter((it) => it.leaseExpired).length,
    (await s.get('/jobs/counts?queue=q')).leaseExpired,
    (await queen.countJobs({ withLeaseExpired: true })).leaseExpired,
    /^queen_jobs_lease_expired (\d+)/m.exec(
      await (await s.fetch('/metrics/prometheus', {})).text(),
    )?.[1],
  ];
  await s.submit('a', 'b');
  await s.pop('batch=1');
  await s.clock.advance(9000);
  expect(await expired()).toEqual([undefined, 0, 0, undefined, '0']);
  await s.clock.advance(2000);
  expect(await expired()).toEqual([true, 1, 1, 1, '1']);
  expect(await queen.countJobs()).toMatchObject({ running: 1, waiting: 1 });
  expect(await queen.countJobs()).not.toHaveProperty('leaseExpired');
  expect((await s.get('/jobs/counts?queue=other')).leaseExpired).toBe(0);
  expect(await s.pop('batch=1')).toMatchObject([{ jobId: 'a' }]);
  expect(await expired()).toEqual([undefined, 0, 0, undefined, '0']);
});
