// find, dlq edit, stream, and the commands that change keys, locks and timers.

import { expect, test } from 'vitest';
import { startCli, TERMINAL } from './fixture.ts';

test('messages are found by id and by text, and a search is resumed at its cursor', async () => {
  const { queen, run, json } = await startCli();
  for (const n of [1, 2, 3]) {
    await queen.queue('q').send({ mail: `Ada${n}` }, { partition: 'p', transactionId: `t${n}` });
  }
  expect(await json('find id t2')).toMatchObject([{ queue: 'q', offset: 1, status: 'pending' }]);
  const cursor = /--cursor (\S+)/.exec((await run('find text ada -n 2')).error)![1];
  expect(await json(`find text ada --cursor ${cursor}`)).toMatchObject([{ offset: 2 }]);
  expect(await run('find text bob')).toMatchObject({ code: 4, error: 'No message matches.\n' });
  expect((await run('find text ada -q other')).error).toContain('no queue "other"');
  expect(await json('find partition p')).toMatchObject([{ queue: 'q', messages: 3 }]);
  expect((await queen.find.newest('q', { limit: 2 })).map((it) => it.offset)).toEqual([2, 1]);
});

test('a message that only a filtered group has is shown as its copy', async () => {
  const { queen, run, json } = await startCli();
  await queen.queue('q').send(10);
  await queen.ack(await queen.queue('q').group('g').where('data > 9').pop(), 'dlq');
  await run('dlq edit q --offset 0 --only-failed-group 11');
  expect(await json('find text 11')).toMatchObject([{ queue: 'q', filteredGroup: 'g' }]);
  expect((await run('find text 11')).out).toContain('q (copy for g)');
  expect((await run('find text 10')).out).not.toContain('copy for');
});

test('an aborted search resolves with a cursor that loses nothing', async () => {
  const { queen } = await startCli();
  await queen.queue('q').send(1, { transactionId: 't' });
  const stopped = await queen.find.byTransactionId('t', { signal: AbortSignal.abort() });
  expect(stopped).toMatchObject({ messages: [], next: expect.any(String) });
  expect(await queen.find.byTransactionId('t', { cursor: stopped.next })).toMatchObject({
    messages: [{ data: 1 }],
    next: null,
  });
});

test('a dead letter is replayed with a payload from a file, for the group that is named', async () => {
  const { queen, run, file } = await startCli();
  await queen.queue('q').send('wrong');
  for (const group of ['a', 'b']) await queen.ack(await queen.queue('q').group(group).pop(), 'dlq');
  const edit = `dlq edit q --offset 0 --only-failed-group -f ${file('\uFEFF{"id":\r\n9007199254740993}\r\n')}`;
  expect((await run(edit)).error).toContain('pass --group with one of a, b');
  expect((await run('dlq edit q --offset 0 -g a {')).error).toContain('not valid JSON');
  expect((await run(`${edit} -g a`)).code).toBe(0);
  expect((await run('tail q -n 1')).out).toContain('{"id":9007199254740993}');
  expect(await queen.queue('q').group('b').wait(false).pop()).toEqual([]);
  expect((await run(`${edit} -g a`)).code).toBe(4);
});

test('a key is written with its digits and deleted, under a condition', async () => {
  const { run, json } = await startCli();
  expect((await run('kv put ns k 1')).error).toContain('--ttl or --forever');
  const { version } = await json('kv put ns k [9007199254740993] --ttl 1h --expect 0');
  expect((await run('kv get ns k')).out).toMatch(/Expires: +20.*\nValue: +\[9007199254740993\]/);
  expect(await run('kv put ns k 2 --forever --expect 0')).toMatchObject({ code: 4 });
  expect((await run('kv delete ns k')).error).toContain('--yes');
  expect((await run(`kv delete ns k -y --expect ${version + 1}`)).error).toContain(
    'not have version',
  );
  expect((await run(`kv delete ns k -y --expect ${version}`)).code).toBe(0);
  expect((await run('kv delete ns k -y')).code).toBe(4);
});

test('a lock is released after a renewal, but not after it has changed hands', async () => {
  const { queen, run } = await startCli();
  const lease = { ttlSeconds: 60, owner: 'first' };
  const token = async () => ({ token: (await queen.locks.get('l')).holders[0]!.token });
  const releaseAfter = (meanwhile: () => Promise<unknown>) =>
    run('lock release l', { terminal: TERMINAL, ask: () => meanwhile().then(() => 'y') });
  await queen.locks.acquire('l', lease);
  const handOver = async () => {
    await queen.locks.release('l', await token());
    await queen.locks.acquire('l', { ...lease, owner: 'second' });
  };
  expect((await releaseAfter(handOver)).code).toBe(4);
  const renew = async () => queen.locks.renew('l', { ttlSeconds: 60, ...(await token()) });
  expect((await releaseAfter(renew)).code).toBe(0);
  for (const owner of ['a', 'b']) await queen.locks.acquire('l', { ...lease, owner, limit: 2 });
  expect((await run('lock release l -y')).error).toContain('pass --slot');
  await run('lock release l -y --slot 1');
  expect((await queen.locks.get('l')).holders).toMatchObject([{ owner: 'a' }]);
});

test('a timer that is fired early fires once, and a cancelled one never', async () => {
  const { broker, queen, run, json } = await startCli();
  for (const key of ['a', 'b'])
    await queen.timer('q').key(key).delay('5m').payload(key).txn(key).schedule();
  await queen.admin.setStateSwitches({ timersFire: false });
  const impatient = broker.connect({ retryAttempts: 1 });
  await expect(impatient.timer('q').key('a').fire()).rejects.toMatchObject({
    code: 'timers_disabled',
  });
  await queen.admin.setStateSwitches({ timersFire: true });
  expect(await json('timer fire q a -y')).toMatchObject({ status: 'fired', txn: 'a' });
  expect(await queen.find.newest('q')).toMatchObject([{ data: 'a' }]);
  expect(await json('timer cancel q b -y')).toMatchObject({ status: 'cancelled' });
  expect((await run('timer fire q a -y')).code).toBe(4);
  await broker.clock.advance(300_000);
  expect(await queen.find.newest('q')).toHaveLength(1);
});

test('a timer whose message deduplication drops is not reported as fired', async () => {
  const { run, queen } = await startCli();
  await queen.timer('q').key('a').delay('1h').payload(1).schedule();
  const [{ txn, partition }] = (await queen.timer('q').list()).rows;
  await queen.queue('q').send(1, { partition, transactionId: txn });
  expect((await run('timer fire q a -y')).out).toContain('pushed nothing');
});

test('a delayed message that is fired early is stored once, and still deduplicates', async () => {
  const { broker, queen } = await startCli();
  const sent = await queen.queue('q').send(1, { delay: '1m', transactionId: 't' });
  await queen.timer('q').key(sent['timerKey']).fire();
  expect(await queen.find.newest('q')).toMatchObject([{ transactionId: 't' }]);
  expect(await queen.queue('q').send(1, { transactionId: 't' })).toMatchObject({
    status: 'duplicate',
  });
  await broker.clock.advance(60_000);
  expect(await queen.find.newest('q')).toHaveLength(1);
});

test('pop takes from the first queue that has messages', async () => {
  const { queen, run, json } = await startCli();
  await queen.queue('a').create();
  for (const name of ['c', 'b']) await queen.queue(name).send(name);
  const pop = 'pop a --else b --else c -n 5 --ack';
  expect([await json(pop), await json(pop)]).toMatchObject([[{ queue: 'b' }], [{ queue: 'c' }]]);
  expect((await run(pop)).code).toBe(4);
  expect((await run(`${pop} --wait 1s`)).error).toContain('--wait takes one queue');
});

test('a stream query is listed with its state, and deleted', async () => {
  const { broker, run, json, queen } = await startCli();
  const post = async (route: string, body: object) =>
    (
      await broker.fetch(`/streams/v1/${route}`, { method: 'POST', body: JSON.stringify(body) })
    ).json();
  await queen.queue('q').send(1, { partition: 'p' });
  const { query_id } = await post('queries', { name: 'sum', source_queue: 'q', config_hash: 'h' });
  const partition_id = (await queen.find.partitions('p')).partitions[0]!.partitionId;
  await post('cycle', { query_id, partition_id, state_ops: [{ key: 'k', value: { n: 3 } }] });
  expect(await json('stream list')).toMatchObject([{ name: 'sum', source_queue: 'q' }]);
  expect(await json('stream state sum p')).toMatchObject([{ key: 'k', value: { n: 3 } }]);
  expect((await run('stream delete sum -y')).code).toBe(0);
  expect((await run('stream state sum p')).code).toBe(4);
});
