// The status of a job as server-sent events.

import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { expect, it, vi } from 'vitest';
import { start } from './over-http.ts';

/** Opens a stream, and collects what it sends. */
async function watch({ fetch }, path: string, headers = {}) {
  const response = await fetch(`/api/v1/jobs/${path}`, { headers });
  const seen = { status: response.status, text: '', isOver: false };
  void (async () => {
    for await (const chunk of response.body ?? []) seen.text += Buffer.from(chunk).toString();
    seen.isOver = true;
  })();
  const statuses = () =>
    [...seen.text.matchAll(/^id: .*\ndata: (.*)\n\n/gm)].map((it) => JSON.parse(it[1]!));
  const shows = (status) => vi.waitFor(() => expect(statuses().at(-1)).toMatchObject(status));
  const ends = () => vi.waitUntil(() => seen.isOver);
  const lastId = () => [...seen.text.matchAll(/^id: (.*)/gm)].at(-1)![1];
  return { seen, statuses, shows, ends, lastId };
}

it('follows state, progress and steps, and joins a burst into one event', async () => {
  const s = await start();
  await s.submit('p');
  const page = await watch(s, 'p/watch');
  const passes = (status) => s.clock.advance(250).then(() => page.shows(status));
  await page.shows({ id: 'p', state: 'waiting' });
  const [{ leaseId }] = await s.pop();
  await passes({ state: 'running' });
  await s.post('/jobs/p/progress', `{"leaseId":"${leaseId}","progress":{"a":\r\n1}}`);
  await passes({ progress: { a: 1 } });
  const write = (from, entry, suspend = false) =>
    s.post('/jobs/steps', { jobs: [{ id: 'p', leaseId, from, entries: [entry], suspend }] });
  for (let i = 0; i < 20; i += 1) await write(i, { kind: 'run', name: `${i}` });
  await passes({ historyLength: 20 });
  await write(20, { kind: 'call', name: 'c', job: { queue: 'c', payload: 1 } }, true);
  await passes({ waitingFor: 'step' });
  expect(page.statuses()).toHaveLength(5);

  await s.ack((await s.pop('batch=1', 'c'))[0], { result: 1 });
  await s.ack(await vi.waitUntil(async () => (await s.pop())[0]), { result: 'done' });
  await page.ends();
  expect(page.statuses().at(-1)).toMatchObject({ state: 'completed', result: 'done' });
  expect(page.seen.text).toMatch(/\n\nevent: end\ndata: {}\nid: .+\n\n$/);
});

it('stops a client that has seen the end, unless the job was retried', async () => {
  const s = await start();
  await s.submit('a');
  await s.ack((await s.pop())[0], { status: 'dlq', error: 'no' });
  const failed = await watch(s, 'a/watch');
  await failed.shows({ state: 'failed', error: 'no' });
  const headers = { 'last-event-id': failed.lastId() };
  expect((await watch(s, 'a/watch', headers)).seen.status).toBe(204);
  const cut = await watch(s, 'a/watch', {
    'last-event-id': /^id: (.*)/m.exec(failed.seen.text)![1],
  });
  await cut.ends();
  expect(cut.seen.text).toContain('event: end');
  await s.post('/jobs/a/retry');
  const again = await watch(s, 'a/watch', headers);
  await again.shows({ state: 'waiting' });
  await s.ack((await s.pop())[0], { result: 'x'.repeat(20_000) });
  await again.ends();
  expect(again.statuses().at(-1)).toMatchObject({ state: 'completed', resultOmitted: true });
  expect(again.seen.text.length).toBeLessThan(2000);
  expect((await watch(s, 'none/watch')).seen.status).toBe(404);
});

it('sends only heartbeats while nothing changes', async () => {
  const s = await start();
  await s.submit('a');
  const page = await watch(s, 'a/watch');
  await page.shows({ state: 'waiting' });
  await s.clock.advance(30_000);
  await vi.waitFor(() => expect(page.seen.text).toMatch(/}\n\n:\n\n$/));
  expect(page.statuses()).toHaveLength(1);
  await (await watch(s, 'a/watch?wait=false')).ends();
});

it('takes a client token from the URL, for the jobs of its grants, while its key lasts', async () => {
  const bearerToken = await sign({ role: 'admin' });
  const s = await start({}, 'ordered', JWT_ENV, { authorization: `Bearer ${bearerToken}` });
  const admin = s.broker.connect({ bearerToken });
  const grants = [{ queue: 'q', partition: '{sub}', ops: ['read'] as const }];
  const key = await admin.keys.create({ name: 'pages', grants });
  const { token } = await admin.tokens.mint({ key: key.id, sub: 'ana' });
  await s.submit({ id: 'a', partition: 'ana' }, { id: 'b', partition: 'bob' });
  expect((await watch(s, `b/watch?access_token=${token}`)).seen.status).toBe(404);
  expect((await watch(s, `a/watch?access_token=${bearerToken}`)).seen.status).toBe(401);
  expect((await watch(s, `a?access_token=${token}`)).seen.status).toBe(401);
  const page = await watch(s, `a/watch?access_token=${token}`);
  await page.shows({ id: 'a' });
  await admin.keys.revoke(key.id);
  await page.ends();
  expect((await watch(s, `a/watch?access_token=${token}`)).seen.status).toBe(401);
});

it('ends when its JWT expires', async () => {
  const headers = { authorization: `Bearer ${await sign({ role: 'admin' })}` };
  const s = await start({}, 'ordered', JWT_ENV, headers);
  await s.submit('a');
  const exp = Math.floor(Date.now() / 1000) + 100;
  const page = await watch(s, 'a/watch', {
    authorization: `Bearer ${await sign({ role: 'read-only', exp })}`,
  });
  await page.shows({ id: 'a' });
  await s.clock.advance(60_000);
  expect(page.seen.isOver).toBe(false);
  await s.clock.advance(120_000);
  await page.ends();
});
