// The jobs of tasks in `job history`, `job event`, `job get` and `job cancel`.

import { event, task } from '@queen-ts/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startCli } from './fixture.ts';

const approval = event('approval');
const order = task('order', {
  async run(_, { step }) {
    await step.run('charge\u001B[2J', () => ({ receipt: 7 }));
    const approved = await step.waitForEvent('approved', approval, { timeout: '3d' });
    await step.sleep('cool-off', '1h').catch(() => step.waitForEvent('refunded', approval));
    return approved;
  },
});

test('a timeline shows steps and events, and a cancellation says that the job is still open', async () => {
  const { queen, run, json } = await startCli();
  const worker = queen.work([order]);
  onTestFinished(() => worker.close());
  const job = await queen.submit(order, 1, { id: 'o' });
  const grows = (length) =>
    vi.waitFor(async () => expect(await job.history()).toHaveLength(length));
  await grows(2);
  const { out } = await run('job history o');
  expect(out).not.toContain('\u001B');
  expect(out).toMatch(/run +completed +1 +\d+ms +#[.#]{15} +{"receipt":7}\n/);
  expect(out).toMatch(/approved +wait +waiting .* for the event approval, until 20/);
  for (const by of ['ada', 'bob']) await run(`job event o approval {"by":"${by}"} --id once`);
  await grows(4);
  expect(await json('job history o')).toMatchObject([{}, { result: { by: 'ada' } }, {}, {}]);
  expect((await run('job cancel o --yes')).out).toMatch(/still open.*--force/);
  expect((await run('job get o')).out).toMatch(/\(cancelling\)[^]*queen-ts job history o/);
  await run('job cancel o --yes --force');
  expect(await run('job event o approval')).toMatchObject({
    code: 1,
    error: expect.stringContaining('has ended as cancelled'),
  });
});
