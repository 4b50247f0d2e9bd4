// queue, apply, group, why and dlq.

import { expect, test } from 'vitest';
import { startCli, TERMINAL } from './fixture.ts';

const ORDERS =
  '\uFEFF# Orders\r\nname: orders\r\nnamespace: shop\r\noptions:\r\n  leaseTime: 60\r\n';

/** Three messages that the group g has failed and the group ok has completed. */
async function withDeadLetters() {
  const cli = await startCli();
  for (const [i, error] of ['timeout-1', 'timeout-2', 'stock'].entries()) {
    await cli.run(`push q -p p${i} -d ${i}`);
    await cli.run(`ack -s dlq -e ${error}`, { input: (await cli.run('pop q -g g -o ndjson')).out });
  }
  await cli.run('pop q -g ok -n 9 --ack');
  return cli;
}

test('queue configure merges, and describe and list show the result', async () => {
  const { run, json } = await startCli();
  expect((await run('queue configure q')).out).toMatch(
    /^Created queue q \(retryLimit: 3 -> 160, .*maxExpiries: 0 -> 20\)\.\n$/,
  );
  await run('queue configure q leaseTime=60 backoffMs=1,2 --namespace shop');
  expect((await run('queue configure q retryLimit=5 leaseTime=null')).out).toContain(
    '(leaseTime: 60 -> 300, retryLimit: 160 -> 5)',
  );
  await run('push q', { input: '1\n2\n' });
  await run('pop q -g g');
  expect(await json('queue describe q')).toMatchObject({
    namespace: 'shop',
    options: { backoffMs: [1, 2], retryLimit: 5 },
    groups: [{ group: 'g', pending: 2, inFlight: 1 }],
  });
  expect((await run('queue list --no-headers')).out).toMatch(/^q +1 +2 +2 +1 +0 +0s +\d+ B\n$/);
  expect((await run('queue configure q lease-time=1')).error).toContain('use one of leaseTime');
});

test('apply creates, reports no change, and resets what the file leaves out', async () => {
  const { run, json } = await startCli();
  const apply = (input, more = '') => json(`apply -f -${more}`, { input });
  expect(await apply(ORDERS, ' --dry-run')).toMatchObject([{ result: 'created' }]);
  expect(await json('queue list')).toEqual([]);
  await apply(`${ORDERS}---\nname: 007\n---\n`);
  expect(await apply(ORDERS)).toMatchObject([{ result: 'unchanged' }]);
  expect(await apply('[{"name":"orders"},{"name":"007"}]')).toMatchObject([
    { changes: ['leaseTime: 60 -> 300', 'namespace: "shop" -> ""'] },
    { result: 'unchanged' },
  ]);
  expect((await run('queue describe orders')).out).toMatch(/Namespace: +-[^]*leaseTime +300/);
});

test('a mistake in the file of apply is named by line, and nothing is applied', async () => {
  const { run, json } = await startCli();
  for (const [rest, message] of [
    ['  leasTime: 1', 'line 6: there is no queue option "leasTime"'],
    ['  retentionSeconds: 7d', 'line 6: retentionSeconds must be a whole number'],
    ['  leaseTime: 1', 'line 6: Map keys must be unique'],
    ['---\nname: orders', 'line 7: queue "orders" is already on line 2'],
    ['---\nnme: x', 'line 7: unexpected field "nme"'],
  ]) {
    const { code, error } = await run('apply -f -', { input: ORDERS + rest });
    expect([code, error]).toEqual([1, expect.stringContaining(message)]);
  }
  expect(await json('queue list')).toEqual([]);
});

test('a group is explained, moved, switched and deleted', async () => {
  const { run, json } = await startCli();
  await run('push q -p p', { input: '1\n2\n' });
  await run('pop q -g g');
  expect((await run('why q p --group g')).out).toMatch(/Reason: +leased[^]*Lease: +offsets 0 to 0/);
  expect(await json('group lag g q')).toMatchObject([{ partition: 'p', pending: 2 }]);
  await run('group seek g q --to end -y');
  expect(await json('group list q')).toMatchObject([{ pending: 0 }]);
  await run('group seek g q --to start -p p -y');
  expect(await json('group lag')).toMatchObject([{ group: 'g', pending: 2 }]);
  await run('group mode g q pop --dry-run');
  expect(await json('group mode g q')).toMatchObject({ mode: 'ordered' });
  expect(await json('group mode g q pop --set invisibleMs=5000 --set backoffMs=1,2')).toMatchObject(
    {
      mode: 'pop',
      options: { invisibleMs: 5000, backoffMs: [1, 2] },
    },
  );
  expect((await run('group seek typo q --to end -y')).error).toContain('no group "typo"');
  expect((await run('group seek g q --to 2026-02-30 -y')).error).toContain('Use a time');
  expect([(await run('group delete g -y')).code, (await run('group delete g -y')).code]).toEqual([
    0, 4,
  ]);
});

test('why explains every group, and refuses one that does not exist', async () => {
  const { run, json } = await startCli();
  await run('push q -p p', { input: '1\n2\n' });
  expect((await run('why q p')).out).toMatch(/Reason: +no_consumer/);
  await run('pop q -g billing');
  await run('pop q -g mail -n 9 --ack');
  const { out } = await run('why q p');
  expect(out).toMatch(/billing[^]*Reason: +leased[^]*\n\nGroup: +mail[^]*Reason: +empty/);
  expect(out).not.toContain('no_consumer');
  expect(await json('why q p')).toMatchObject({
    group: '__QUEUE_MODE__',
    groups: [{ group: 'billing' }, { group: 'mail' }],
  });
  expect(await run('why q p -g biling')).toMatchObject({
    code: 1,
    out: '',
    error: expect.stringContaining('has no group "biling"'),
  });
  expect((await run('why typo p')).error).toContain('no queue "typo"');
});

test('a group that has only been given a mode is listed and can be deleted', async () => {
  const { run, json } = await startCli();
  await run('push q -d 1');
  await run('group mode g q pop');
  expect(await json('group list')).toMatchObject([{ group: 'g', mode: 'pop' }]);
  expect((await run('group delete g q -y')).code).toBe(0);
  expect(await json('group list')).toEqual([]);
  expect(await json('group mode g q')).toMatchObject({ mode: 'ordered' });
});

test('a backup without a leader gives up within --timeout, and names the way out', async () => {
  const { run, home, forward } = await startCli();
  const fetch = async (url, init) => {
    const text = await (await forward(url, init)).text();
    const body = text.replace('"source":"leader"', '"source":"follower"');
    return new Response(body, { status: url.includes('/backup') ? 500 : 200 });
  };
  expect(await run(`backup create ${home}/backup --timeout 1s`, { fetch })).toMatchObject({
    code: 2,
    error: expect.stringMatching(/reaches no leader.*queen-ts recover/),
  });
});

test('a refused transfer says why', async () => {
  const { run } = await startCli();
  expect((await run('cluster transfer 9')).error).toContain('node 9 is not a voter');
  expect((await run('cluster transfer')).error).toContain('no other voter');
});

test('dlq filters, and a redrive reaches the failed group alone', async () => {
  const { run, json } = await withDeadLetters();
  expect(await json('dlq list q --signature timeout-<n> -p p1')).toMatchObject([{ data: 1 }]);
  expect(await json('dlq list q --until 2001-01-01')).toEqual([]);
  expect(await json('dlq redrive q -e timeout --dry-run')).toMatchObject({ matched: 2 });
  expect(await json('dlq redrive q -e timeout --only-failed-group --rate 5000 -y')).toMatchObject({
    moved: 2,
  });
  expect(await json('pop q -g ok')).toEqual([]);
  expect(await json('pop q -g g -n 9')).toHaveLength(2);
  expect(await json('dlq redrive q --to-queue other -y')).toMatchObject({ moved: 1 });
  expect(await json('tail other')).toMatchObject([{ data: 2 }]);
  expect((await run('dlq purge q -y')).code).toBe(4);
});

test('an interrupted purge reports what it has done', async () => {
  const { run, json, forward } = await withDeadLetters();
  const stop = new AbortController();
  const fetch = (url, init) => {
    if (url.endsWith('/purge')) stop.abort();
    return forward(url, init);
  };
  const result = await run('dlq purge q --rate 1 -y', { fetch, interrupts: () => stop.signal });
  expect(result).toMatchObject({ code: 130, out: 'Deleted 1 dead letter.\n' });
  expect(await json('dlq list')).toHaveLength(2);
});

test('destructive commands change nothing unless the user agrees @slow', async () => {
  const { run, json } = await withDeadLetters();
  const state = async () => [await json('queue list'), await json('group list')];
  const before = await state();
  for (const line of [
    'queue delete q',
    'group delete g',
    'group seek g q --to start',
    'group mode g q pop --in-flight force',
    'dlq purge q',
    'dlq redrive q',
    'cluster remove 1',
  ]) {
    expect(await run(line), line).toMatchObject({
      code: 1,
      error: expect.stringContaining('--yes'),
    });
    const declined = await run(line, { terminal: TERMINAL, ask: async () => '' });
    expect(declined.error).toContain('cancelled');
  }
  expect((await run(['dlq', 'purge', 'q', '-y', '--group', ''])).code).toBe(1);
  expect(await state()).toEqual(before);
  await run('queue delete q', { terminal: TERMINAL, ask: async () => 'y' });
  expect(await json('queue list')).toEqual([]);
});

test("users' control characters never reach the terminal", async () => {
  const { queen, run } = await startCli();
  const text = 'a\u001b[2J\u009b\u202e\r\u007fb';
  const name = 'n\u009b\u202eb';
  await queen.queue(name).push([1, 2].map(() => ({ data: text, partition: name })));
  await queen.ack(await queen.queue(name).group(name).batch(1).pop(), 'dlq', { error: text });
  for (const line of [
    'queue list',
    'queue describe @',
    'tail @',
    'pop @',
    'dlq list',
    'group list',
    'why @ @ -g @',
    'queue delete @',
    'tail @x',
    'tail @ -n @',
    '@',
  ]) {
    for (const format of ['table', 'json']) {
      const args = `${line} -o ${format}`.split(' ').map((word) => word.replace('@', name));
      const { out, error } = await run(args);
      expect(out + error, line).not.toMatch(/[^\P{Cc}\n]|\u202e/u);
      if (format === 'table') expect(out + error, line).toContain('\\u009b');
    }
  }
  expect(JSON.parse((await run(['tail', name, '-o', 'json'])).out)[0].data).toBe(text);
});

test('apply takes several files, and checks all before the first change', async () => {
  const { run, json, file } = await startCli();
  const [a, b] = [file('name: a'), file('name: b')];
  expect((await run(`apply -f ${a} -f ${file('name: a')}`)).error).toContain(`line 1 of ${a}`);
  expect(await json('queue list')).toEqual([]);
  expect(await json(`apply -f ${a} -f ${b}`)).toMatchObject([{ queue: 'a' }, { queue: 'b' }]);
});

test('apply knows that a topic stays one if the file leaves out kafkaPartitions', async () => {
  const { run } = await startCli();
  const input = 'name: q\noptions: { kafkaCleanup: true }';
  expect((await run('apply -f - --dry-run', { input })).error).toContain('has no effect');
  await run('queue configure q kafkaPartitions=2');
  expect(await run('apply -f -', { input })).toMatchObject({ code: 0, error: '' });
});

test('configure and apply name an option that has no effect', async () => {
  const { run } = await startCli();
  const remark = 'retentionSeconds has no effect without retentionEnabled=true.\n';
  expect(await run('queue configure q retentionSeconds=86400')).toMatchObject({
    code: 0,
    error: remark,
  });
  expect((await run('queue configure q leaseTime=5')).error).toBe('');
  expect((await run('queue configure q retentionEnabled=true')).error).toBe('');
  expect((await run('queue configure q retentionEnabled=false')).error).toBe(remark);
  const input = 'name: q\noptions: { deadLetterQueue: false }';
  expect((await run('apply -f - --dry-run', { input })).error).toMatch(
    /without dlqAfterMaxRetries=false/,
  );
  expect(await run('apply -f -', { input: 'name: q\noptions: { ttl: 5 }' })).toMatchObject({
    code: 1,
    error: expect.stringContaining('ttl has no effect: remove it'),
  });
});

test.each([
  'push q -f a -f b',
  'push q -d 1 --data=2',
  'push q -d 1 -H a=1 -H a=2',
  'dlq purge q -g a -g b -y',
  'queue configure q leaseTime=1 leaseTime=2',
  '--url a queue list --url b',
  'dev --port 1 --port 2',
])('no repeated value is dropped: %s', async (line) => {
  const { run } = await startCli();
  const error = expect.stringMatching(/two different values|has another value/);
  expect(await run(line)).toMatchObject({ code: 1, error });
});

test("a gateway's 404 is not taken for a missing queue @slow", async () => {
  const { run } = await startCli();
  const fetch = async () => Response.json({ message: 'no Route matched' }, { status: 404 });
  const { code, error } = await run('queue delete q -y', { fetch });
  expect([code === 4, error.includes('there is no queue')]).toEqual([false, false]);
});

test.each([
  'queue delete q p0',
  'queue delete q --partition p0',
  'queue purge q p0',
  'queue purge q --group g',
  'group delete g q p0',
  'group delete g --queue other',
  'group seek g q p0 --to start',
  'group mode g q pop --set dryRun=true',
  'dlq purge q g',
  'dlq purge q --group=',
  'dlq purge q -g other -g g',
])('%s is refused, because it would reach more than it names @slow', async (line) => {
  const { run, json } = await withDeadLetters();
  const snapshot = async () => [
    await json('dlq list'),
    await json('group list'),
    await json('group mode g q'),
  ];
  const before = await snapshot();
  expect((await run(`${line} -y`)).code).toBe(1);
  expect(await snapshot()).toEqual(before);
});
