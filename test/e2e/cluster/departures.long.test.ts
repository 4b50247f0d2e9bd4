// What happens right after a member has left.

import { expect, test } from 'vitest';
import { cli } from './backup/operator.ts';
import { Site } from './standby/site.ts';

test('a member can be replaced as soon as it has stopped, and a removed one refuses requests', async () => {
  const site = await Site.plan(3);
  await site.start();
  const leader = await site.leader();
  const [lost, removed] = site.nodes.filter((it) => it !== leader);
  const change = (verb, { id }) => cli('cluster', verb, String(id), '--yes', '--url', leader.url);
  expect((await change('replace', lost)).stderr).toContain('is alive and has its data');

  await lost.dispose();
  const [replaced] = await Promise.all([change('replace', lost), lost.start()]);
  expect(replaced).toMatchObject({ code: 0 });

  expect(await change('remove', removed)).toMatchObject({ code: 0 });
  const push = async () =>
    (await removed.client.post('/api/v1/push', { items: [{ queue: 'q', payload: 1 }] })).text;
  await expect.poll(push, { timeout: 20_000 }).toContain('was removed from its cluster');
  await expect.poll(() => removed.log).toContain('was removed from its cluster');
});
