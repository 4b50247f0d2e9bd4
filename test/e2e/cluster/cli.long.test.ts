// The real executable against real members: membership changes, TLS, pipes, signals and bash completion.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestAuthority } from '@queen-ts/base/testing';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { CURRENT } from '../../upgrade/releases.ts';
import { executable, ended, startCli } from './backup/operator.ts';
import { JOIN, MembershipRoutes } from './harness/membership.ts';
import { findPlaces, memberAt } from './harness/places.ts';
import { storedAt } from './harness/push-checks.ts';

function member(place, known, environment?) {
  const process = memberAt(place, known, environment);
  onTestFinished(() => process.dispose());
  return process;
}

test('one command replaces a lost member, and others move the leadership and shrink and grow', async () => {
  const places = await findPlaces(3);
  const members = places.map((place) => member(place, places));
  await Promise.all(members.map((it) => it.start()));
  await Promise.all(members.map((it) => it.healthy()));
  const [first, , lost] = members;
  const url = `--url=${first.url}`;
  const run = async (...args) => {
    const { code, stdout, stderr } = await executable(...args, url, '-o', 'json');
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout);
  };
  await first.client.push([{ queue: 'q', payload: 'kept', transactionId: 't' }]);
  expect(await run('cluster', 'transfer', '2')).toEqual({ leader: 2 });

  await lost.kill();
  await lost.wipe();
  const routes = new MembershipRoutes(first.client);
  await eventually('the loss to be noticed', async () => !(await routes.view()).members[2].live);
  expect(await run('doctor')).toContainEqual(
    expect.objectContaining({ check: 'quorum', status: 'warn' }),
  );

  // The command waits for a successor that is not running yet.
  const replacing = startCli(['cluster', 'replace', '3', '--yes', url]);
  const replaced = ended(replacing);
  await once(replacing.stderr, 'data');
  await lost.spawn(JOIN);
  expect(await replaced).toMatchObject({ code: 0, stdout: 'Replaced node 3. Voters: 1, 2, 3.\n' });
  await lost.healthy();
  expect(await storedAt(lost, 'q')).toEqual(['t']);
  expect((await executable('cluster', 'replace', '3', '--yes', url)).code).toBe(4);

  expect(await run('cluster', 'remove', '3', '--yes')).toMatchObject({ voters: [1, 2] });
  await lost.kill();
  await lost.wipe();
  await lost.spawn(JOIN);
  await run('cluster', 'add', '3', '--raft', places[2].raft, '--http', places[2].http);
  const { members: shown } = await run('cluster', 'status');
  expect(shown.map(({ role }) => role)).toEqual(['voter', 'voter', 'voter']);
});

test('over TLS: a pipe feeds push, Ctrl-C ends tail, and bash completes a queue', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'queen-ts-cli-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = new TestAuthority();
  const file = (name, text) => {
    writeFileSync(join(folder, name), text, { mode: 0o700 });
    return join(folder, name);
  };
  const { cert, key } = authority.issue();
  const places = await findPlaces(1);
  const tls = { QUEEN_TLS_CERT: file('cert', cert), QUEEN_TLS_KEY: file('key', key) };
  const node = member(places[0], places, tls);
  await node.spawn();
  const target = [`--url=https://${places[0].http}`, `--ca=${file('ca', authority.cert)}`];
  const isUp = async () =>
    (await executable('queue', 'configure', 'my:orders', ...target)).code === 0;
  await eventually('the node to serve', isUp, 120_000);
  expect(await executable('queue', 'list', target[0])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--ca'),
  });

  const pushing = startCli(['push', 'my:orders', ...target]);
  const tailing = startCli(['tail', 'my:orders', '--follow', '-o', 'ndjson', ...target]);
  const [pushed, tailed] = [ended(pushing), ended(tailing)];
  // The line is sent while the pipe is still open.
  pushing.stdin.write('{"n":1}\n');
  await once(tailing.stdout, 'data');
  pushing.stdin.end();
  tailing.kill('SIGINT');
  expect(await pushed).toMatchObject({ code: 0, stdout: 'Pushed 1 message to my:orders.\n' });
  expect(await tailed).toMatchObject({ code: 0, stdout: expect.stringContaining('{"n":1}') });

  const script = join(CURRENT, 'scripts/queen-ts.mjs');
  const wrapper = file('queen-ts', `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`);
  const complete = `source <("$0" completion bash); COMP_POINT=\${#COMP_LINE}; _queen_ts "$0" or; echo "\${COMPREPLY[@]}"`;
  const env = { PATH: process.env.PATH, COMP_LINE: `queen-ts tail ${target.join(' ')} my:or` };
  expect(execFileSync('bash', ['-c', complete, wrapper], { env, encoding: 'utf8' })).toBe(
    'orders\n',
  );
});
