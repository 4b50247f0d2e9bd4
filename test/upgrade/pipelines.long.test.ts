// A live cluster of release 0.7.0 rolls while pipelines are open, and a member of that release leads again meanwhile.

import { expect, onTestFinished, test } from 'vitest';
import { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';
import { buildRelease } from './build-release.ts';
import { write } from './frozen/contents.ts';
import { releaseWith } from './releases.ts';
import { sdkOf } from './frozen/version-5.ts';

const COUNT = 40;
const QUEUES = ['ordered', 'shared'];

test('open pipelines become dead letters on old and new members, and tasks go on', async () => {
  const checkout = await buildRelease(releaseWith(8));
  const environment = { QUEEN_HTTP_WORKERS: '1', QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  const cluster = await MemberCluster.found({ size: 3, checkout, environment });
  onTestFinished(() => cluster.dispose());
  const upgrade = async (id) => {
    expect(await cluster.terminate(id)).toBe(0);
    cluster.member(id).checkout = undefined;
    await cluster.start(id);
    await cluster.healthy();
  };
  const { Queen, task } = await import(sdkOf(checkout));
  const { url, client } = cluster.member(3);
  const queen = new Queen({ url, handleSignals: false });
  onTestFinished(() => queen.close());
  const countsOf = (queue) => expect.poll(() => queen.countJobs({ queue }));

  await client.configure('shared', { encryptionEnabled: true });
  await write(client, 'PUT', '/api/v1/consumer-groups/g/queues/shared/mode', { mode: 'pop' });
  const steps = [];
  for (const queue of QUEUES) {
    const parents = () => queen.queue(queue).group('g');
    for (let n = 0; n < COUNT; n += 1) await parents().submit(n, { partition: `p${n}` });
    parents()
      .each()
      .consume(({ data }, { step, waitFor }) => {
        steps.push(step);
        const child = { queue: 'children', partition: `${queue}-${data}`, payload: data };
        return waitFor([child], { state: { data } });
      });
  }
  const page = task('page', { run: (text) => text.toUpperCase() });
  const document = task('document', {
    run: async ({ pages }, { step }) =>
      (await Promise.all(pages.map((text, i) => step.call(`page ${i}`, page, text)))).join(''),
  });
  queen.work([document]);
  const flow = await queen.submit(document, { pages: ['a', 'b'] });
  await countsOf('children').toMatchObject({ waiting: 2 * COUNT });
  await countsOf('page').toMatchObject({ waiting: 2 });

  await upgrade(1);
  await cluster.lead(1);
  for (const queue of QUEUES) await countsOf(queue).toMatchObject({ failed: COUNT });
  // Member 3 forwards the step of this one.
  const late = await queen.queue('ordered').group('g').submit(COUNT);
  await expect(late.result()).rejects.toThrow(/children were not stored/);

  await cluster.lead(2);
  queen
    .queue('children')
    .each()
    .consume(({ data }) => data);
  await countsOf('children').toMatchObject({ completed: 2 * COUNT, waiting: 0, running: 0 });
  await expectLetters();
  for (const id of [2, 3]) await upgrade(id);
  await expectLetters();
  queen.work([page]);
  expect(await flow.result()).toBe('AB');
  expect(steps).toEqual(Array(2 * COUNT + 1).fill(0));

  async function expectLetters() {
    const { rows } = await queen.listJobs({ queue: 'children', limit: 100 });
    for (const queue of QUEUES) {
      const { messages } = await queen.queue(queue).dlq().limit(100).get();
      const letters = messages.filter(({ data }) => data < COUNT);
      expect(letters).toHaveLength(COUNT);
      for (const { data, errorMessage } of letters)
        expect(JSON.parse(errorMessage.split('\n--- data ---\n')[1])).toEqual({
          step: 1,
          stepState: { data },
          children: [rows.find(({ partition }) => partition === `${queue}-${data}`).id],
        });
    }
  }
});
