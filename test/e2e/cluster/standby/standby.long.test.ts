// What a standby copies and refuses, how its nodes join a promotion late, and what it does with a wrong source.

import { randomBytes } from 'node:crypto';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reservePort, TestAuthority } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import {
  createData,
  READS,
  tenantSender,
  withoutAges,
  WRITES,
} from '../../../checklist/every-route.ts';
import { eventually } from '../../../support/eventually.ts';
import { cli, pushSome, refusalOf, stored } from '../backup/operator.ts';
import { logStatus, untilPurged } from '../harness/log-start.ts';
import { repeated, Site, WAIT_MS } from './site.ts';

const SHORT_LOG = { QUEEN_RAFT_PURGE_HOLD_S: '0', QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536' };

function scratch() {
  const path = mkdtempSync(join(tmpdir(), 'queen-ts-test-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function segmentBytes({ dataDirectory }) {
  const folder = join(dataDirectory, 'messages');
  return readdirSync(folder).reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

const filler = (node) => async () => {
  await pushSome(node.client, {
    name: randomBytes(4).toString('hex'),
    count: 4,
    sizeBytes: 65_536,
  });
};

const failsWith = (node, text) => node.until(text, (it) => it.follower?.error?.includes(text));
const write = (node, name) =>
  eventually('a write', () => pushSome(node.client, { name, count: 1 }), WAIT_MS);

test('a standby reads as its source does, and no request changes it or a fenced source', async () => {
  const [source, standby] = await Site.pair(1, {
    QUEEN_TENANCY_HEADER: 'true',
    QUEEN_KV_TRUSTED_PROXY: 'true',
    QUEEN_ENCRYPTION_KEY: '07'.repeat(32),
    QUEEN_HTTP_WORKERS: '1',
  });
  const [original, copy] = [source, standby].map(({ urls }) =>
    tenantSender((path, init) => fetch(urls[0] + path, init), 1),
  );
  const ids = await createData(original!);
  // A leader plans these reads, and a standby or a fenced source must give the same result without a plan.
  const planned = READS.filter(({ name }) => /^kv(Get|List) /.test(name));
  const readPlanned = (send) =>
    Promise.all(planned.map(async (it) => withoutAges(await send(it.callOf(ids)))));
  const rows = await readPlanned(original);
  expect((await source.command('fence')).code).toBe(0);
  await standby.caughtUp(source);
  expect(await readPlanned(original)).toEqual(rows);
  expect(await readPlanned(copy)).toEqual(rows);
  const indexes = () =>
    Promise.all([source, standby].map(async (it) => (await logStatus(it.nodes[0])).lastLogIndex));
  const read = async (send) => {
    const reads = READS.filter((it) => !it.name.startsWith('ephemeral'));
    const texts = {};
    for (const { name, callOf } of reads) texts[name] = withoutAges(await send(callOf(ids)));
    return texts;
  };
  const [before, [, index]] = [await read(original), await indexes()];

  for (const { name, callOf } of WRITES) {
    for (const send of [original!, copy!]) {
      const { status, text } = await send(callOf(ids));
      // Some of these routes only read.
      if (status >= 300) expect.soft(`${status} ${text}`, name).toMatch(/^503 .*"standby"/);
    }
  }

  expect.soft(await read(original)).toEqual(before);
  expect.soft(await read(copy)).toEqual(before);
  expect((await indexes())[1]).toBe(index);
  await repeated(() => source.command('switch', '--to', standby.urls[0]!));
  expect(await readPlanned(copy)).toEqual(rows);
});

test('the SDK follows a switch with its lease, and does not go back', async () => {
  const [source, standby] = await Site.pair(1);
  const queen = new Queen({ urls: source.urls, standbyUrls: standby.urls });
  onTestFinished(() => queen.close());
  const push = (id) => queen.queue('orders').push([{ transactionId: id, data: id }]);
  await push('before');
  const [message] = await queen.queue('orders').pop();

  await repeated(() => source.command('switch', '--to', standby.urls[0]!));
  await push('after');
  expect(await queen.ack(message!, true)).toMatchObject({ success: true });
  expect((await source.command('unfence')).stderr).toContain('force');
  expect((await source.command('unfence', '--force')).code).toBe(0);
  await push('later');

  expect(await stored(standby.nodes[0].client)).toEqual([
    'before before',
    'after after',
    'later later',
  ]);
  expect(await stored(source.nodes[0].client)).toEqual(['before before']);
  await standby.nodes[0].until('a warning', (it) => it.sourceWritable);
  expect((await cli('doctor', '--url', standby.urls[0]!)).stdout).toMatch(
    /former source still takes writes/,
  );
});

test('routes, filtered groups, keys and Kafka offsets go on after a promotion', async () => {
  const [source, standby] = [await Site.plan(1), await Site.plan(1)];
  const [[origin], [mirror]] = [source.nodes, standby.nodes];
  const bearerToken = await sign({ role: 'admin' });
  const connect = ({ url }, token = bearerToken) => {
    const queen = new Queen({ url, bearerToken: token });
    onTestFinished(() => queen.close());
    return queen;
  };
  const address = `127.0.0.1:${await reservePort()}`;
  const withKafka = async (use) => {
    const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin();
    await admin.connect();
    return use(admin).finally(() => admin.disconnect());
  };
  const kafka = {
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: address,
    QUEEN_KAFKA_GROUP_JOIN_DELAY_MS: '0',
  };
  const [topic, groupId] = ['events', 'readers'];
  // Keys need authentication, which the helpers of sites and this Kafka client do not send.
  origin.settings = JWT_ENV;
  await origin.spawn();
  const grants = [{ queue: 'orders', group: 'large', ops: ['produce', 'consume'] }];
  await eventually('the queue', () => connect(origin).queue('orders').create(), WAIT_MS);
  const { secret } = await connect(origin).keys.create({ name: 'app', grants });
  origin.settings = { ...kafka, JWT_ENABLED: 'false' };
  await origin.restart();
  await standby.follow(source, { JWT_ENABLED: 'false' }).start();
  const before = connect(origin);
  await before.queue('copy').config({ from: 'orders' }).create();
  await before.admin.setFilter('orders', 'large', 'data > 1', { start: 'all' });
  await before.queue('orders').push([{ data: 1 }, { data: 2 }]);
  await withKafka(async (admin) => {
    await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] });
    await before.queue(topic).push([{ data: 1 }, { data: 2 }]);
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '1' }] });
  });

  await repeated(() => source.command('switch', '--to', mirror.url));
  await origin.kill();
  await eventually(
    'a push',
    () => connect(mirror).queue('orders').send(3, { transactionId: '3' }),
    WAIT_MS,
  );
  await mirror.restart(kafka);
  expect(
    await withKafka((admin) => admin.fetchOffsets({ groupId, topics: [topic] })),
  ).toMatchObject([{ partitions: [{ offset: '1' }] }]);
  await mirror.kill();
  await mirror.spawn(JWT_ENV);
  const app = connect(mirror, secret).queue('orders');
  await eventually('a push', () => app.send(4, { transactionId: '4' }), WAIT_MS);
  const take = async (queue) => (await queue.batch(9).pop()).map(({ data }) => data);
  expect(await take(app.group('large').where('data > 1'))).toEqual([2, 3, 4]);
  expect(await take(connect(mirror).queue('copy'))).toEqual([1, 2, 3, 4]);
});

test('a mirror that missed the promotion joins without copying its segments again, and votes', async () => {
  const [source, standby] = [await Site.plan(1), await Site.plan(3, SHORT_LOG)];
  await source.start();
  await standby.follow(source).start();
  const oldBytes = 32 * 1024 * 1024;
  await pushSome(source.nodes[0].client, { name: 'old', count: 64, sizeBytes: oldBytes / 32 });
  await standby.caughtUp(source);
  const late = standby.nodes[2]!;
  await eventually('segments', () => segmentBytes(late) > oldBytes / 2, WAIT_MS);
  await late.terminate();
  const keptBytes = segmentBytes(late);
  await repeated(() => source.command('switch', '--to', standby.urls.join(',')));
  const leader = await standby.leader();
  await untilPurged(leader, (await logStatus(leader)).lastLogIndex, filler(leader));

  await late.start();
  await late.until('promoted', (it) => it.role === 'promoted');
  await late.healthy();

  const { text } = await leader.client.request('GET', '/metrics/prometheus');
  const sentBytes = Number(/^queen_raft_snapshot_sent_bytes_total\S* (\S+)/m.exec(text)?.[1]);
  expect(sentBytes).toBeGreaterThan(0);
  expect(sentBytes).toBeLessThan(segmentBytes(leader) - keptBytes / 2);
  await write(late, 'joined');
  const all = await stored(leader.client);
  await leader.kill();
  const last = await write(late, 'last');
  expect(await stored(late.client)).toEqual([...all, ...last]);
});

test('a mirror that has more than the promoted majority stays out and keeps its data', async () => {
  const [source, standby] = [await Site.plan(1), await Site.plan(3)];
  await source.start();
  await standby.follow(source).start();
  const [first, second, ahead] = standby.nodes;
  const shared = await write(source.nodes[0], 'shared');
  await standby.caughtUp(source);
  expect((await standby.command('promote')).stderr).toContain('has not handed over');
  await Promise.all([first.kill(), second!.kill()]);
  await write(source.nodes[0], 'more');
  await standby.caughtUp(source);
  await source.kill();
  expect((await standby.command('promote')).stderr).toContain('needs 2 seeded nodes');
  await ahead!.kill();
  await Promise.all([first.start(), second!.start()]);
  await repeated(() => standby.command('promote'));

  await ahead!.start();

  await failsWith(ahead, 'has copied up to');
  expect(await stored(first.client)).toEqual(shared);
  const entries = [{ queue: 'orders', partition: 'Default', offset: 0 }];
  expect((await ahead!.client.post('/api/v1/fetch', { entries })).text).toContain('more-0');
});

test('a wrong token, source, key or history is named, and the copy stays', async () => {
  const key = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  const [source, standby] = await Site.pair(1, key);
  const other = await Site.plan(1);
  await other.start();
  const [[origin], [mirror]] = [source.nodes, standby.nodes];
  const older = scratch();
  await origin.terminate();
  cpSync(origin.dataDirectory, older, {
    recursive: true,
    filter: (it) => !/\.sock$|lock/i.test(it),
  });
  await source.start();
  const pushed = await pushSome(origin.client, { name: 'kept', count: 20 });
  await standby.caughtUp(source);

  await mirror.restart({ QUEEN_LINK_SOURCE_TOKEN: 'another-token-of-a-test' });
  await failsWith(mirror, 'the link token is wrong');
  expect((await source.command('switch', '--to', mirror.url)).stderr).toContain(
    'nothing was changed',
  );
  await mirror.restart({ QUEEN_LINK_SOURCE: other.urls[0]! });
  await failsWith(mirror, 'correct QUEEN_LINK_SOURCE');
  expect((await other.command('switch', '--to', mirror.url)).stderr).toContain('not a standby of');
  await mirror.restart({ QUEEN_ENCRYPTION_KEY: 'cd'.repeat(32) });
  await failsWith(mirror, 'encryption key');
  await other.kill();
  expect(await refusalOf(other.follow(source).nodes[0])).toContain('is left as it is');
  await origin.restart({ QUEEN_RAFT_DIR: older });
  await mirror.restart();
  await failsWith(mirror, 'another history');

  await origin.kill();
  await repeated(() => standby.command('promote', '--force'));
  expect(await stored(mirror.client)).toEqual(pushed);
});

test('a source drops its log for an absent standby, which then says how to seed anew', async () => {
  const [source, standby] = await Site.pair(1, SHORT_LOG);
  const [[origin], [mirror]] = [source.nodes, standby.nodes];
  await standby.caughtUp(source);
  await mirror.kill();
  await untilPurged(origin, (await logStatus(origin)).lastLogIndex, filler(origin));
  await mirror.start();
  await failsWith(mirror, 'To seed anew');
});

test('an erasure reaches the disk of a standby', async () => {
  const [source, standby] = await Site.pair(1);
  const [[origin], [mirror]] = [source.nodes, standby.nodes];
  const secret = randomBytes(12).toString('hex');
  const isOnDisk = () =>
    readdirSync(mirror.dataDirectory, { recursive: true, withFileTypes: true }).some(
      (it) => it.isFile() && readFileSync(join(it.parentPath, it.name)).includes(secret),
    );
  await origin.client.push([{ queue: 'people', partition: 'ada', payload: secret }]);
  await eventually('the copy', isOnDisk, WAIT_MS);

  await origin.client.request('DELETE', '/api/v1/resources/queues/people/partitions/ada');
  await standby.caughtUp(source);
  expect((await mirror.client.post('/api/v1/system/clear-disks', {})).status).toBe(200);

  await eventually('a clear disk', () => !isOnDisk(), WAIT_MS);
});

test('a standby follows over TLS, and only a source that it trusts', async () => {
  const [directory, authority] = [scratch(), new TestAuthority()];
  const file = (name, text) => (writeFileSync(join(directory, name), text), join(directory, name));
  const { cert, key } = authority.issue();
  const source = await Site.plan(1, {
    QUEEN_TLS_CERT: file('cert', cert),
    QUEEN_TLS_KEY: file('key', key),
  });
  await source.nodes[0].spawn();
  const standby = (await Site.plan(1)).follow(source, {
    QUEEN_LINK_SOURCE: source.urls[0]!.replace('http:', 'https:'),
    QUEEN_LINK_SOURCE_CA: file('ca', authority.cert),
  });
  const [mirror] = standby.nodes;
  await standby.start();
  await mirror.until('following', (it) => it.follower?.state === 'following');
  await mirror.restart({ QUEEN_LINK_SOURCE_CA: file('other', new TestAuthority().cert) });
  await failsWith(mirror, 'is not trusted');
});
