// Valid requests that are small to send and large to plan or to keep, on three real processes.

import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { cli } from './backup/operator.ts';
import { logStatus, untilPurged } from './harness/log-start.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const list = (length, make) => Array.from({ length }, (_, i) => make(i));

async function found(environment) {
  const cluster = await MemberCluster.found({
    size: 3,
    environment: { QUEEN_RAFT_ELECTION_MS: '3000', ...environment },
  });
  onTestFinished(() => cluster.dispose());
  const leaderId = await cluster.electedLeader();
  return {
    cluster,
    leader: cluster.member(leaderId),
    follower: cluster.member((leaderId % 3) + 1),
  };
}

async function post(member, path, value, headers = {}) {
  const body = JSON.stringify(value);
  const { status, text } = await member.client.request('POST', path, { body, headers });
  return { status, json: JSON.parse(text) };
}

test('records of more than a MiB travel in checkpoints, snapshots and backups, and are recovered', async () => {
  const { cluster, leader, follower } = await found({
    QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536',
    QUEEN_RAFT_PURGE_HOLD_S: '0',
  });
  const { lastLogIndex } = await logStatus(follower);
  await follower.crash();
  const items = list(60_000, (i) => ({ queue: 'q', transactionId: `${i}`, payload: 1 }));
  await post(leader, '/api/v1/push', { items: items.slice(1) });
  const pushAgain = (member) => post(member, '/api/v1/push', { items }, { 'idempotency-key': 'k' });
  const { json: verdicts } = await pushAgain(leader);
  const query = { name: 'n', source_queue: 'q', config_hash: 'a' };
  const { query_id } = (await post(leader, '/streams/v1/queries', query)).json;
  const place = { query_id, partition_id: '1' };
  const value = 'x'.repeat(1_048_570);
  const state_ops = [{ type: 'upsert', key: 'k', value }];
  expect((await post(leader, '/streams/v1/cycle', { ...place, state_ops })).status).toBe(200);
  const expectKept = async (member) => {
    const { json } = await post(member, '/streams/v1/state/get', place);
    expect(json.rows[0].value === value).toBe(true);
    expect((await pushAgain(member)).json[0]).toEqual({ ...verdicts[0], status: 'queued' });
  };

  const backup = join(leader.dataDirectory, 'test.backup');
  expect(await cli('backup', 'create', backup, '--url', leader.client.url)).toMatchObject({
    code: 0,
  });
  expect(await cli('backup', 'verify', backup)).toMatchObject({ code: 0 });
  const filling = [{ queue: 'filling', payload: 'f'.repeat(2_000_000) }];
  await untilPurged(leader, lastLogIndex, async () => {
    await leader.client.push(filling);
  });
  const { committedIndex } = await logStatus(leader);
  await follower.start();
  await eventually(
    'the snapshot',
    async () => (await logStatus(follower)).appliedIndex >= committedIndex,
    60_000,
  );

  await Promise.all(cluster.members.map((id) => cluster.member(id).crash()));
  expect(await cli('recover', '--dir', follower.dataDirectory, '--yes')).toMatchObject({ code: 0 });
  await follower.start();
  await follower.healthy();
  await expectKept(follower);
  expect(leader.log).not.toContain('a checkpoint failed');
}, 300_000);

test('a transaction that is too large to plan gets 413 through a follower, and a smaller one passes', async () => {
  const jwt = { JWT_ENABLED: 'true', JWT_SECRET: 'a-secret-for-tests-0123456789abcdef' };
  const { cluster, follower } = await found(jwt);
  const claims = { sub: 's'.repeat(1000), role: 'read-write', exp: 4_000_000_000 };
  const signed = [{ alg: 'HS256' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const token = `${signed}.${createHmac('sha256', jwt.JWT_SECRET).update(signed).digest('base64url')}`;
  const transact = (count) => {
    const items = list(count, (i) => ({ queue: 'q', partition: `${i}`, payload: 1 }));
    const headers = { authorization: `Bearer ${token}` };
    return post(
      follower,
      '/api/v1/transaction',
      { operations: [{ type: 'push', items }] },
      headers,
    );
  };
  expect(await transact(130_000)).toMatchObject({ status: 413, json: { code: 'too_large' } });
  expect(await transact(5000)).toMatchObject({ status: 200, json: { success: true } });
  await cluster.healthy();
}, 300_000);
