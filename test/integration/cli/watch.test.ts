// `watch`: where it begins and ends, and what it reports.

import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

test('it begins at an offset or after a position, ends at the limit, and consumes nothing', async () => {
  const { run, json } = await startCli();
  await run('push q -d 9');
  await run('push q -p a -H h=v', { input: '0\n1\n2' });
  const rows = await json('watch q -p a -n 2');
  expect(rows).toMatchObject([
    { partition: 'a', offset: 0, data: 0, headers: { h: 'v' } },
    { data: 1 },
  ]);
  for (const start of ['--offset 2', `--after ${rows[1].position}`])
    expect(await json(`watch q -p a -n 1 ${start}`)).toMatchObject([{ data: 2 }]);
  expect(await json('watch q -n 1')).toMatchObject([{ partition: 'Default', data: 9 }]);
  expect(await json('group list')).toEqual([]);
});

test.each([
  ['', 0],
  [' -n 5', 130],
])('it reports removals and follows until Ctrl-C%s', async (limit, expected) => {
  const { run } = await startCli();
  await run('push q', { input: '0\n1' });
  await run('queue purge q --yes');
  await run('push q -d 2');
  const stop = new AbortController();
  let out = '';
  const { code, error } = await run(`watch q --offset 0 -o json${limit}`, {
    interrupts: () => stop.signal,
    writeOut: (text) => {
      if (out === '') void run('queue delete q --yes').then(() => run('push q -d 3'));
      else stop.abort();
      out += text;
    },
  });
  expect(JSON.parse(out)).toMatchObject([{ data: 2 }, { offset: 0, data: 3 }]);
  expect(error).toMatch(/^Offsets 0 to 1 were removed.*\n.*offsets start again\.\n$/);
  expect(code).toBe(expected);
});

test('it escapes control characters, keeps digits, and feeds push --envelope', async () => {
  const { run } = await startCli();
  await run('push q -H h=\u202e', { input: '["\u009b",12345678901234567891]' });
  const { out: input } = await run('watch q -n 1 -o ndjson');
  expect(await run('push copy --envelope', { input })).toMatchObject({ code: 0 });
  for (const format of ['table', 'json', 'ndjson']) {
    const { out } = await run(`watch copy -n 1 -o ${format}`);
    expect(out).toContain('12345678901234567891');
    expect(out).not.toMatch(/[\u009b\u202e]/);
  }
});

test('a client token watches only its own partition', async () => {
  const { run } = await startCli(JWT_ENV);
  const admin = { env: { QUEEN_TOKEN: await sign({ role: 'admin' }) } };
  await run('push q -p a -d 1', admin);
  await run('key create k --grant {"queue":"q","partition":"{sub}","ops":["read"]}', admin);
  const client = { env: { QUEEN_TOKEN: (await run('key mint k a', admin)).out } };
  expect(await run('watch q -p a -n 1', client)).toMatchObject({ code: 0 });
  expect(await run('watch q -p b -n 1', client)).toMatchObject({ code: 3 });
});

test('bad options and an unreachable broker end it', async () => {
  const { run } = await startCli();
  for (const options of [
    '--offset last',
    '--offset 1 --after x',
    '--after x',
    '--after é\n',
    '-n 0',
  ])
    expect(await run(`watch q ${options}`), options).toMatchObject({ code: 1 });
  const fetch = () => Promise.reject(new TypeError('fetch failed'));
  expect(await run('watch q', { fetch })).toMatchObject({ code: 2 });
});
