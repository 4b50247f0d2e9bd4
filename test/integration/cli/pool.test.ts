// The commands of pools, pools in a configuration file, and `push --priority`.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

/** The key `acme` holds its only slot, and two more of its partitions wait. */
async function start() {
  const cli = await startCli();
  await cli.run('pool set llm --key {key}/* --group q=g --group other --concurrency 1');
  const queue = cli.queen.queue('q').group('g');
  await queue.push([1, 2, 3].map((data) => ({ data, partition: `acme/${data}` })));
  await queue.subscriptionMode('all').pop();
  return cli;
}

test('pool set changes only what it names, and pool delete asks first', async () => {
  const { run, json } = await start();
  expect((await run('pool set llm --rate 5/s --total-concurrency 9')).error).toContain('burst');
  expect(await json('pool set llm --concurrency off')).toMatchObject({
    groups: [
      { queue: 'q', group: 'g' },
      { queue: 'other', group: null },
    ],
    perKey: { concurrency: null, rate: { count: 5 } },
    total: { concurrency: 9 },
  });
  expect((await run('pool list')).out).toMatch(/\nllm +\{key\}\/\* +2 .* 5\/s +9/);
  expect((await run('pool show llm')).out).toMatch(/\nother +__QUEUE_MODE__/);
  expect((await run('pool set typo --rate 1/s')).error).toContain('pass --key and --group');
  expect((await run('pool set b --key {key} --group q=g')).error).toContain('llm');
  expect((await run('pool set llm --key *')).error).toContain('{key}');
  expect((await run('pool delete llm')).error).toContain('--yes');
  expect((await run('pool delete llm --yes')).out).toBe('Deleted pool llm.\n');
  expect((await run('pool delete llm --yes')).error).toContain('there is no pool');
});

test('pool keys and pool key show what holds a key back, and change it', async () => {
  const { run, json, queen } = await start();
  expect((await run('pool keys llm')).out).toMatch(/\nacme +1 +2 .* concurrency +1/);
  expect((await run('pool key llm acme')).out).toMatch(/Slots: +1 of 1\n.*\nq +g +acme\/1 +1\n/s);
  await run('pool key llm acme --weight 3');
  await run('pool key llm acme --rate 1/s');
  expect((await queen.admin.listPoolOverrides('llm')).overrides).toMatchObject([
    { concurrency: null, rate: { count: 1 }, weight: 3 },
  ]);
  expect(await json('pool key llm acme --reset')).toMatchObject({ hasOverride: false });
  const paused = await run('pool pause llm acme --reason unpaid', { env: { USER: 'ada' } });
  expect(paused.out).toMatch(/^Key acme of llm is paused by ada at .*, until resumed: unpaid\./);
  expect((await run('pool resume llm acme')).out).toBe('Key acme of llm is resumed.\n');
  expect((await run('pool resume llm acme')).out).toContain('was not paused');
});

test('why names the key, its limit and the holders of its slots', async () => {
  const { run } = await start();
  expect((await run('why q acme/2 --group g')).out).toMatch(
    /Pool: +llm\nKey: +acme\nKey slots: +1 of 1\nHeld by: +concurrency\nSlot holder: +acme\/1 in q, group g/,
  );
});

test('doctor reports partitions that do not match the pattern', async () => {
  const { run, queen } = await start();
  expect((await run('doctor')).out).toMatch(/\npools +ok/);
  await queen.queue('q').send(1, { partition: 'no-slash' });
  expect((await run('doctor')).out).toMatch(/\npools +warn +pool llm has partitions/);
});

test('export and apply carry pools with their overrides', async () => {
  const [from, to] = [await start(), await startCli()];
  await from.run('pool key llm 007 --concurrency 50 --rate 9/s,burst=2');
  await from.queen.admin.setPoolKey('llm', '', { weight: 2 });
  const input = (await from.run('export')).out;
  expect((await to.run('apply -f -', { input })).out).toMatch(/llm +created/);
  expect((await to.run('export')).out).toBe(input);
  await to.run('pool key llm extra --weight 2');
  const bare = input.replace(/overrides:.*/s, '');
  expect((await to.run('apply -f - --check', { input: bare })).code).toBe(0);
  expect((await to.run('apply -f -', { input })).out).toContain(
    'overrides.extra.weight: 2 -> none',
  );
  expect((await to.run('apply -f - --check', { input })).code).toBe(0);
});

test('apply moves a group between pools, and changes nothing for a bad pool', async () => {
  const { run } = await start();
  const pool = (name: string, rest: string) =>
    `---\n{ kind: Pool, name: ${name}, key: '{key}', ${rest} }\n`;
  const [loses, gains] = [
    pool('llm', 'groups: [{ queue: other }]'),
    pool('b', 'groups: [{ queue: q, group: g }]'),
  ];
  const before = (await run('export')).out;
  for (const [input, problem] of [
    [gains + loses, 'is in pool "llm"'],
    [loses + gains.replace('{key}', '*'), 'exactly once'],
    [loses + pool('b', 'groups: []'), 'at least one group'],
    [
      loses + pool('b', 'groups: [{ queue: x }], total: { rate: { count: 999999, perMs: 1 } }'),
      'count',
    ],
    [loses + pool('b', 'groups: [{ queue: x }], overrides: [{ key: a, weight: 1001 }]'), 'weight'],
  ] as const)
    expect((await run('apply -f -', { input })).error).toContain(problem);
  expect((await run('export')).out).toBe(before);
  expect((await run('apply -f -', { input: loses + gains })).code).toBe(0);
});

test('push --priority puts a partition first', async () => {
  const { run, queen } = await startCli();
  await run('push q -p plain -d 1');
  await run('push q -p urgent -d 1 --priority 9');
  expect((await run('push q -d 1 --priority 10')).error).toContain('from 0 to 9');
  expect(await queen.queue('q').partitions(1).batch(1).pop()).toMatchObject([
    { partition: 'urgent' },
  ]);
});
