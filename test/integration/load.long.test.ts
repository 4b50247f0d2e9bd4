// The load generator as users run it.

import { reservePort } from '@queen-ts/base/testing';
import { describe, expect, it } from 'vitest';
import { runTool } from '../support/run-tool.ts';
import type { ToolRun } from '../support/run-tool.ts';
import { useBroker } from '../support/use-broker.ts';

const LOAD = 'bench/load/main.ts';

const broker = useBroker();

function runLoad(queue: string, options: string): Promise<ToolRun> {
  const place = ['--url', broker.process.url, '--queue', queue];
  const short = '--seconds 1 --warmup-seconds 0 --rate 200 --batch 10 --partitions 20 --threads 1';
  return runTool(LOAD, [...place, ...`${short} ${options}`.trim().split(' ')]);
}

async function queuesLike(search: string): Promise<readonly string[]> {
  return (await broker.client.queues({ search })).map(({ name }) => name);
}

it.each(['', '--queues 2', '--ack transaction'])('deletes its queues: %j', async (options) => {
  const name = broker.queueName('deleted');
  const run = await runLoad(name, options);
  expect(run, run.stderr).toMatchObject({ code: 0 });
  expect(run.stdout).toMatch(/verified [1-9]\d* deliveries: lost 0, [^]* gaps 0\n$/);
  expect(await queuesLike(name)).toEqual([]);
});

it.each([
  '--partitions 2500 --prefill tiny --groups 2',
  '--partitions 2500 --prefill on',
  '--partitions 10000000 --pick random',
  '--partitions 2',
])('merges and verifies the load of several processes: %s', async (options) => {
  const run = await runLoad(
    broker.queueName('processes'),
    `--shape bulk --processes 2 --threads 2 ${options}`,
  );
  expect(run, run.stderr).toMatchObject({ code: 0 });
  expect(run.stdout).toMatch(/verified [1-9][\d,]* deliveries: lost 0, [^]* gaps 0\n$/);
});

it('keeps its queues when it is told to, and names them', async () => {
  const name = broker.queueName('kept');
  const run = await runLoad(name, '--keep on --ack transaction');
  expect(run, run.stderr).toMatchObject({ code: 0 });
  const kept = await queuesLike(name);
  expect(kept).toHaveLength(2);
  const shortest = kept.toSorted((a, b) => a.length - b.length)[0];
  expect(run.stdout).toContain(`\nkept: queue ${shortest} and 1 more\n`);
});

it.each(['durable', 'ephemeral'])('says so when no broker answers: %s', async (mode) => {
  const url = `http://127.0.0.1:${await reservePort()}`;
  expect(await runTool(LOAD, ['--url', url, '--mode', mode])).toEqual({
    code: 2,
    stdout: '',
    stderr: `no broker answers at ${url}: start one with "npm start", or name another with --url\n`,
  });
});

it('does not wait for pushes that are due after the end', async () => {
  const run = await runLoad(broker.queueName('rare'), '--rate 1 --producers 1 --batch 20');
  expect(run.stdout).toContain('verified 20 deliveries: lost 0');
});

describe('a broker that refuses every push', () => {
  const strict = useBroker({ env: { QUEEN_MAX_BODY_BYTES: '2000' } });

  it('is no success', async () => {
    const run = await runTool(LOAD, [
      '--url',
      strict.process.url,
      ...'--seconds 1 --warmup-seconds 1 --threads 1'.split(' '),
    ]);
    expect(run.code).toBe(2);
    expect(run.stderr).toMatch(/no push was accepted: .*413/);
  });

  it('ends the wait for a backlog', async () => {
    const args = ['scenarios', '--url', strict.process.url, '--only', 'backlog', '--quick'];
    const run = await runTool('bench/main.ts', args);
    expect(run.code).toBe(1);
    expect(run.stdout).toContain('all producers have given up');
  });
});

it.each(['json', 'html'])('says before the load that --%s cannot be written', async (name) => {
  const run = await runLoad(broker.queueName('unwritten'), `--${name} no-such-folder/result`);
  expect(run).toMatchObject({ code: 2, stdout: '' });
  expect(run.stderr).toMatch(/^no-such-folder\/result cannot be written: ENOENT .*\n$/);
});
