// What watchers, feed readers, backups and idle clients see of a switch and of a disaster, and how a standby copes with its link.

import { mkdtemp, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { reservePort } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { cli, ended, pushSome, startCli, stored } from '../backup/operator.ts';
import { repeated, Site, WAIT_MS } from './site.ts';

function clientOf(options) {
  const queen = new Queen({ ...options, logger: false });
  onTestFinished(() => queen.close());
  return queen;
}

/** Forwards new connections to `target()`, and cuts each after `bytesMax` of responses. */
async function forwarder(target, bytesMax = Infinity) {
  const port = await reservePort();
  const server = createServer((near) => {
    const far = connect(Number(new URL(target()).port), '127.0.0.1');
    near.pipe(far).pipe(near);
    far.on('data', () => far.bytesRead > bytesMax && far.destroy());
    far.on('error', () => {}).on('close', () => near.end());
    near.on('error', () => {}).on('close', () => far.destroy());
  }).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${port}`;
}

const push = (site, ...payloads) =>
  site.nodes[0].client.push(payloads.map((payload) => ({ queue: 'q', partition: 'p', payload })));
const get = (site, path) => site.nodes[0].client.request('GET', path);
const writable = (...sites) =>
  Promise.all(sites.map(async (it) => (await get(it, '/health/writable')).status));

test.each(['both sites', 'one address'])('readers with %s notice no switch', async (kind) => {
  const [source, standby] = await Site.pair(1, {
    QUEEN_HTTP_WORKERS: kind === 'both sites' ? '0' : '1',
  });
  let current = source;
  const queen = clientOf(
    kind === 'both sites'
      ? { urls: source.urls, standbyUrls: standby.urls }
      : { url: await forwarder(() => current.urls[0]) },
  );
  await push(source, 1, 2);
  const seen = [queen.queue('q').partition('p').watch(), queen.feed({ from: 'earliest' })].map(
    (reader) => {
      const events = [];
      void Array.fromAsync(reader, (it) => events.push(it.payload ?? it.type)).catch((it) =>
        events.push(it),
      );
      return events;
    },
  );
  const allHave = (events) =>
    expect.poll(() => seen, { timeout: 20_000 }).toEqual([events, events]);
  await allHave([1, 2]);
  expect(await writable(source, standby)).toEqual([200, 503]);

  await repeated(() => source.command('switch', '--to', standby.urls[0]!));
  await push(standby, 3, 4);
  current = standby;

  await allHave([1, 2, 3, 4]);
  expect(await writable(source, standby)).toEqual([503, 200]);
  expect(await Promise.race([queen.close(), pause(15_000, 'waits for the feed')])).toBeUndefined();
});

test('a wait for a job, and a waiting fetch, leave a source that has handed over', async () => {
  const [source, standby] = await Site.pair(1);
  let current = source;
  const queen = clientOf({ url: await forwarder(() => current.urls[0]) });
  const job = await queen.queue('q').submit(1);
  const result = job.result({ timeout: '25s' }).catch((error) => error.code);
  const entries = [{ queue: 'q', partition: 'Default', offset: 1 }];
  const fetched = source.nodes[0].client.post('/api/v1/fetch', {
    entries,
    minBytes: 1,
    maxWaitMs: 25_000,
  });

  await repeated(() => source.command('switch', '--to', standby.urls[0]!));
  current = standby;
  const worker = clientOf({ urls: standby.urls });
  await worker
    .queue('q')
    .each()
    .limit(1)
    .consume(() => 'done');
  const later = await worker.queue('q').submit(2);

  expect.soft(await result).toBe('done');
  expect.soft((await fetched).status).toBe(503);
  for (const rest of ['', '?wait=true', '/results'])
    expect.soft((await get(source, `/api/v1/jobs/${later.id}${rest}`)).status).toBe(503);
  for (const [path, body] of [
    ['jobs/read', { ids: [later.id] }],
    ['fetch', { entries: [{ ...entries[0], offset: 2 }], maxWaitMs: 1000 }],
    ['fetch', { entries: [{ ...entries[0], offset: 2 }], consistent: true }],
  ] as const)
    expect.soft((await source.nodes[0].client.post(`/api/v1/${path}`, body)).status).toBe(503);
  expect((await get(source, `/api/v1/jobs/${job.id}`)).status).toBe(200);
});

test('a disaster resets only positions beyond the cut, and the source is fenced when it returns', async () => {
  const [source, standby] = await Site.pair(1);
  const idle = clientOf({ urls: source.urls, standbyUrls: standby.urls });
  const watch = async (site, after = '') =>
    (await get(site, `/api/v1/watch/queue/q/partition/p?wait=false&after=${after}`)).text;
  const feed = async (site, body) =>
    JSON.parse((await site.nodes[0].client.post('/api/v1/feed', body)).text);
  const positions = async () => {
    const { next, clusterId } = await feed(source, {});
    return {
      feed: { from: next, clusterId },
      watch: (await watch(source)).match(/(?<=^id: ).*/gm).at(-1),
    };
  };
  await idle.queue('q').partition('p').send('kept');
  const before = await positions();
  await standby.caughtUp(source);
  await standby.kill();
  await push(source, 'lost');
  const beyond = await positions();
  await source.kill();
  await standby.start();
  await repeated(() => standby.command('promote'));
  await Promise.all([source.revive(), pause(1000)]);
  await idle.queue('q').partition('p').send('new');
  await source.nodes[0].until('the fence', (it) => it.role === 'fenced');
  await standby.kill();
  await standby.start();

  const words = async (site, after) => (await watch(site, after)).match(/reset|kept|lost|new/g);
  expect(await words(standby, before.watch)).toEqual(['new']);
  expect(await words(standby, beyond.watch)).toEqual(['reset', 'kept', 'new']);
  expect(await words(source, '')).toEqual(['kept', 'lost']);
  expect(await feed(standby, before.feed)).toMatchObject({ entries: [{ payload: 'new' }] });
  expect(await feed(standby, beyond.feed)).toMatchObject({ code: 'feed_reset' });
  expect(await feed(standby, { from: 1, clusterId: crypto.randomUUID() })).toMatchObject({
    code: 'feed_reset',
  });
});

test('a source that was fenced before a disaster hands over when it returns', async () => {
  const [source, standby] = await Site.pair(1);
  await source.command('fence');
  await source.kill();
  await repeated(() => standby.command('promote'));
  await source.revive();
  await source.nodes[0].until('the handover', (it) => it.fence?.successors.length > 0);
  expect((await source.command('unfence')).stderr).toContain('--force');
});

test('a mirror that is behind a reader refuses it, and the SDK goes on once it has caught up', async () => {
  const [source, standby] = [await Site.plan(1), await Site.plan(1, { QUEEN_HTTP_WORKERS: '1' })];
  await source.start();
  await standby.follow(source).start();
  await standby.kill();
  await push(source, 1, 2);
  const path = '/api/v1/watch/queue/q/partition/p?wait=false';
  const [after] = (await get(source, path)).text.match(/(?<=^id: ).*:1$/m);
  await source.kill();
  await standby.start();

  for (const { status, text } of [
    await get(standby, `${path}&after=${after}`),
    await get(standby, `${path}&after=newer-1:1`),
    await standby.nodes[0].client.post('/api/v1/feed', { from: 1, clusterId: crypto.randomUUID() }),
  ])
    expect([status, JSON.parse(text).code]).toEqual([503, 'standby']);
  const next = clientOf({ urls: standby.urls }).queue('q').partition('p').watch({ after }).next();
  await source.start();
  expect((await next).value).toMatchObject({ type: 'message', payload: 2 });
});

test('a continuous backup leaves a source that has handed over, and claims no later moment of it', async () => {
  const [source, standby] = await Site.pair(1);
  let current = source;
  const url = await forwarder(() => current.urls[0]);
  const folder = await mkdtemp(join(tmpdir(), 'queen-switch-'));
  const backup = startCli(['backup', 'follow', folder, '--interval', '100ms', '--url', url]);
  const end = ended(backup);
  onTestFinished(async () => {
    backup.kill();
    await end;
    await rm(folder, { recursive: true });
  });
  const spans = async () =>
    JSON.parse((await cli('backup', 'list', folder, '--output', 'json')).stdout);
  await expect.poll(spans, { timeout: WAIT_MS }).toHaveLength(1);

  await repeated(() => source.command('switch', '--to', standby.urls[0]!));
  const switchedMs = Date.now();
  const { admin } = clientOf({ urls: source.urls, retryAttempts: 1 });
  await expect(admin.backup({ hold: 'other' }).next()).rejects.toMatchObject({ code: 'standby' });
  expect((await get(source, '/api/v1/system/backup')).status).toBe(200);
  current = standby;

  await expect.poll(spans, { timeout: WAIT_MS }).toHaveLength(2);
  const [old, promoted] = await spans();
  expect(Date.parse(old.until)).toBeLessThanOrEqual(switchedMs);
  expect(promoted.clusterId).not.toBe(old.clusterId);

  await standby.nodes[0].kill();
  const empty = await Site.plan(1);
  await empty.start();
  current = empty;
  expect(await end).toMatchObject({ code: 1, stderr: expect.stringContaining('does not descend') });
  expect(await spans()).toHaveLength(2);
});

test('a node shows why it cannot seed, and resumes a seed and an entry that a proxy cuts', async () => {
  const [source, standby] = [await Site.plan(1), await Site.plan(1)];
  await source.start();
  const [[origin], [mirror]] = [source.nodes, standby.nodes];
  await pushSome(origin.client, { name: 'seeded', count: 4, sizeBytes: 1_000_000 });
  standby.follow(source, { QUEEN_LINK_SOURCE: await forwarder(() => origin.url, 300_000) });
  await mirror.spawn({
    QUEEN_LINK_SOURCE_TOKEN: 'another-token-of-a-test',
    QUEEN_HTTP_WORKERS: '1',
  });
  await mirror.until('the cause', (it) => it.follower?.error?.includes('the link token is wrong'));
  const { text } = await get(standby, '/metrics/prometheus');
  expect(text).toMatch(/^queen_link_role\{role="standby"\} 1$[^]*^queen_link_failing 1$/m);

  await mirror.restart();
  await mirror.healthy();
  await pushSome(origin.client, { name: 'copied', count: 1, sizeBytes: 3_000_000 });
  await standby.caughtUp(source);

  expect(origin.log).not.toContain('backup aborted');
  await mirror.kill();
  await push(source, 'unconfirmed');
  const cleared = await origin.client.post('/api/v1/system/clear-disks', {});
  expect(JSON.parse(cleared.text)).toMatchObject({
    done: false,
    standbysBehind: [expect.any(String)],
  });
  await mirror.start();
  await repeated(() => source.command('switch', '--to', mirror.url));
  expect(await eventually('the copy', () => stored(mirror.client), WAIT_MS)).toHaveLength(5);
});

test('a promotion that is forced beside a running source leaves that source writable', async () => {
  const [source, standby] = await Site.pair(1);
  await repeated(() => standby.command('promote', '--force'));
  await standby.nodes[0].until('a warning', (it) => it.sourceWritable);
  expect(await writable(source, standby)).toEqual([200, 200]);
});
