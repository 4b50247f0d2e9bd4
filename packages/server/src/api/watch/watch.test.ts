import { TestMembers } from '@queen-ts/cluster/testing';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createApp } from '../../app.ts';
import { createRegistry } from '../../metrics/registry.ts';
import { memberEdge } from '../../testing/callers.ts';

const PATH = '/api/v1/watch/queue/q/partition/Default';

test('a leader that is cut off sends nothing uncommitted, and a member that lags reports no reset', async () => {
  const cluster = await TestMembers.start();
  const until = async (isDone: () => boolean) => {
    while (!isDone()) await setImmediate(await cluster.time.pass(20_000));
  };
  const watch = (member, headers = {}) => {
    const edge = memberEdge(cluster, member);
    const seen = { text: '', status: 0, isOver: false };
    void (async () => {
      const response = await createApp(edge, createRegistry(edge)).request(PATH, { headers });
      seen.status = response.status;
      for await (const chunk of response.body!) seen.text += Buffer.from(chunk).toString();
      seen.isOver = true;
    })();
    return seen;
  };
  const idsIn = ({ text }) => [...text.matchAll(/"transactionId":"(\w+)"/g)].map(([, id]) => id);
  const { leader } = cluster;
  const [lagging] = cluster.followers;
  const first = watch(leader);
  await until(() => first.text !== '');
  cluster.isolate(lagging);
  void cluster.push(leader, 'kept');
  await until(() => idsIn(first).length > 0);

  const resumed = watch(lagging, {
    'last-event-id': [...first.text.matchAll(/^id: (.*)$/gm)].at(-1)![1],
  });
  for (let i = 0; i < 10; i += 1) await setImmediate();
  expect(resumed.text).toBe('');
  cluster.heal(lagging);
  await until(() => resumed.text !== '');
  cluster.isolate(leader);
  cluster.push(leader, 'lost', 100_000).catch(() => {});
  await until(
    () =>
      first.isOver &&
      [...cluster.members.values()].some((it) => it !== leader && it.local.isLeader),
  );
  void cluster.push(cluster.leader, 'next');
  await until(() => idsIn(resumed).length > 0);

  expect([idsIn(first), idsIn(resumed)]).toEqual([['kept'], ['next']]);
  expect(resumed.text).not.toContain('reset');
  const refused = watch(leader);
  await until(() => refused.isOver);
  expect([refused.status, cluster.failures]).toEqual([503, []]);
  const source = watch(leader, { accept: 'text/event-stream' });
  await until(() => source.isOver);
  expect(source).toMatchObject({
    status: 200,
    text: expect.stringMatching(/^retry: 1000\n: \w+\n$/),
  });
});

test('a member that lags does not repeat removed messages to a watcher that has had its reset', async () => {
  const cluster = await TestMembers.start();
  const pass = async () => {
    for (let i = 0; i < 5; i += 1) await setImmediate(await cluster.time.pass(20_000));
  };
  const request = async (member, path, init) => {
    const edge = memberEdge(cluster, member);
    return (await createApp(edge, createRegistry(edge)).request(path, init)).text();
  };
  const { leader } = cluster;
  const [lagging] = cluster.followers;
  void cluster.push(leader, 'removed');
  await pass();
  await pass();
  cluster.isolate(lagging);
  void request(leader, '/api/v1/resources/queues/q', { method: 'DELETE' }).then(() =>
    cluster.push(leader, 'new'),
  );
  await pass();
  const texts: string[] = [];
  void request(lagging, `${PATH}?wait=false`, { headers: { 'last-event-id': ':0' } }).then((text) =>
    texts.push(text),
  );
  for (let i = 0; i < 10; i += 1) await setImmediate();
  cluster.heal(lagging);
  while (texts.length === 0) await pass();
  expect(texts[0]!.match(/(?<="transactionId":")\w+/g)).toEqual(['new']);
});
