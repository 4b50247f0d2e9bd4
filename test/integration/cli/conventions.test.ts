// Connection settings, contexts, exit codes, help and completion.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startCli, TERMINAL } from './fixture.ts';

test('options win over variables, and those over the context, whose token goes nowhere else', async () => {
  const { run, forward, home } = await startCli();
  const seen = async (line, env = {}) => {
    let request;
    const fetch = (url, init) => {
      request = `${new URL(url).host} ${init.headers.authorization ?? '-'}`;
      return forward(url, init);
    };
    const { error } = await run(line, { env, fetch });
    return request ?? error;
  };
  await run('config set-context a --url a.test:1 --token -', { input: 'secret-a\r\n' });
  await run('config set-context b --url http://b.test:2');
  const env = { QUEEN_URL: 'v.test:3', QUEEN_TOKEN: 'v' };
  expect(await seen('queue list')).toBe('a.test:1 Bearer secret-a');
  expect(await seen('queue list', env)).toBe('v.test:3 Bearer v');
  expect(await seen('queue list', { QUEEN_SERVER: 's.test:4' })).toBe('s.test:4 -');
  expect(await seen('queue list', { QUEEN_CONTEXT: 'b' })).toBe('b.test:2 -');
  expect(await seen('queue list --url o.test:5')).toBe('o.test:5 -');
  expect(await seen('--url=o.test:5 --token t queue list', env)).toBe('o.test:5 Bearer t');
  expect(await seen('--context b queue list', env)).toBe('b.test:2 -');
  expect(await seen('queue list --context c')).toContain('use one of a, b');
  expect(JSON.stringify(await run('config get-contexts -o json'))).not.toContain('secret');
  expect(statSync(join(home, '.config/queen-ts/config.json')).mode & 0o077).toBe(0);
  await run('config use-context b');
  expect((await run('config current-context')).out).toBe('b\n');
  await run('config delete-context b');
  expect((await run('config current-context')).code).toBe(4);
});

test.each([
  [400, 'bad_request', 1],
  [401, 'unauthorized', 3],
  [403, 'forbidden', 3],
  [503, 'encryption_key_mismatch', 2],
])('the status %i (%s) exits with %i', async (status, code, exitCode) => {
  const { run } = await startCli();
  const fetch = () => Response.json({ code, error: 'no\u001b' }, { status });
  expect(await run('queue list', { fetch })).toMatchObject({
    code: exitCode,
    out: '',
    error: expect.stringContaining('error: no\\u001b'),
  });
});

test('a server that is no broker is reported', async () => {
  const { run } = await startCli();
  const { code, error } = await run('queue list', { fetch: () => new Response('<html>') });
  expect([code, error]).toEqual([2, expect.stringContaining('that of a broker')]);
});

test('a table fits the terminal and aligns wide characters; a pipe gets all', async () => {
  const { run } = await startCli();
  await run(['push', 'q', '-p', '日本語日本語', '-d', JSON.stringify('x'.repeat(300))]);
  const [header, row] = (await run('tail q', { terminal: TERMINAL })).out.split('\n');
  expect([header.indexOf('HEADERS') - row.indexOf('- '), row.length]).toEqual([6, 94]);
  expect((await run('tail q')).out).toContain('x'.repeat(300));
});

test('every command that talks to a broker has examples @slow', async () => {
  const { run } = await startCli();
  const below = async (words) => {
    const { out } = await run([...words, '--help']);
    if (out.includes('--url <')) expect(out, words.join(' ')).toContain(`Examples:\n`);
    if (!out.includes('[command]')) return 1;
    const names = (await run(['completion', 'bash', '--line', ['x', ...words, ''].join(' ')])).out;
    let count = 0;
    for (const name of names.split('\n'))
      if (name && name !== 'help') count += await below([...words, name]);
    return count;
  };
  expect(await below([])).toBeGreaterThan(30);
});

test('completion offers commands, options, choices and names', async () => {
  const { run } = await startCli();
  await run(['push', 'my orders', '-d', '1']);
  await run(['pop', 'my orders', '-g', 'billing']);
  await run('config set-context prod --url prod.test:1');
  for (const [line, expected] of [
    ['dl', 'dlq'],
    ['--context prod dlq re', 'redrive'],
    ['--context p', 'prod'],
    ['dlq redrive q --only', '--only-failed-group'],
    ['tail q -o n', 'ndjson'],
    ['tail q --output=j', '--output=json'],
    ['tail -n 5 my\\ o', 'my orders'],
    ['pop q --group ', 'billing'],
    ['group mode g q p', 'pop'],
    ['apply -f ', ''],
  ]) {
    const { out } = await run(['completion', 'bash', `--line=queen-ts ${line}`]);
    expect(out.trim(), line).toBe(expected);
  }
});
