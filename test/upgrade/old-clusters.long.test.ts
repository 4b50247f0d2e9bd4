// Data below the oldest cluster version that this build serves: its members need no absent one to raise it, a recovery
// takes it, and a hold keeps it untouched.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cli, cliWith, refusalOf } from '../e2e/cluster/backup/operator.ts';
import { eventually } from '../support/eventually.ts';
import { expectUpgraded } from './frozen/corrections.ts';
import { clockAt, Deployment } from './frozen/deployment.ts';
import { expectResponses, readRecording } from './frozen/recording.ts';
import { metric } from './metric.ts';
import { releaseWith } from './releases.ts';

const HOLD = 'QUEEN_RAFT_MAX_CLUSTER_VERSION';

async function unpacked(version: number, name: 'cluster' | 'single-node') {
  const { path, frozenAtMs, reads } = readRecording(releaseWith(version), name);
  const deployment = await Deployment.create(name === 'cluster' ? 3 : 1);
  onTestFinished(() => deployment.dispose());
  await deployment.unpack(`${path}.tar.gz`);
  return { deployment, node: deployment.nodes[0]!, clock: clockAt(frozenAtMs), reads };
}

/** The name and a hash of everything in a directory. */
async function contentsOf(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const lines = entries.map(async (entry) => {
    const path = join(entry.parentPath, entry.name);
    const bytes = entry.isFile() ? await readFile(path) : '';
    return `${path} ${createHash('sha256').update(bytes).digest('hex')}`;
  });
  return (await Promise.all(lines)).toSorted();
}

async function markOf(directory: string): Promise<number> {
  return JSON.parse(await readFile(join(directory, 'identity.json'), 'utf8')).version;
}

it.each([1, 7])(
  'two members raise a cluster of version %i, and the third follows later',
  async (version) => {
    const { deployment, node: first, clock, reads } = await unpacked(version, 'cluster');
    const [second, third] = [deployment.nodes[1]!, deployment.nodes[2]!];
    await first.start(clock);
    await expect
      .poll(() => markOf(deployment.firstDirectory), { timeout: 30_000 })
      .toBe(CLUSTER_VERSION_MIN);
    expect((await first.client.request('GET', '/api/v1/resources/queues')).status).toBe(503);

    await second.start(clock);
    for (const node of [first, second]) {
      await node.healthy();
      expect(await metric(node, 'queen_cluster_version')).toBe(CLUSTER_VERSION_MIN);
    }
    await third.start(clock);
    await third.healthy();
    await expectUpgraded(third.client, releaseWith(version), reads);

    await first.kill();
    await eventually('a push', () =>
      third.client.push([{ queue: 'new', transactionId: 't', payload: 1 }]),
    );
    expect((await second.client.pop('new'))?.messages).toMatchObject([{ data: 1 }]);
  },
);

it.each([1, 3])(
  'a recovery of version %i keeps the messages, and repeats no KV version',
  async (version) => {
    const { deployment, node, clock, reads } = await unpacked(version, 'single-node');
    const put = async ({ client }: typeof node): Promise<number> => {
      const body = JSON.stringify({ value: 1, forever: true });
      return JSON.parse((await client.request('PUT', '/api/v1/kv/n/k', { body })).text).version;
    };
    const lost = await unpacked(version, 'single-node');
    await lost.deployment.start(lost.clock);
    const before = await put(lost.node);

    const { code, stderr } = await cli('recover', '--dir', deployment.firstDirectory, '--yes');
    expect(code, stderr).toBe(0);
    expect(await markOf(deployment.firstDirectory)).toBe(CLUSTER_VERSION_MIN);
    await deployment.start(clock);
    await expectResponses(
      node.client,
      reads.filter(({ path }) => path === '/api/v1/fetch'),
    );
    expect(await put(node)).toBeGreaterThan(before);
  },
);

describe('a hold below the oldest version', () => {
  it.each([1, 7])(
    'refuses a start and a recovery of version %i, and changes nothing',
    async (version) => {
      const { deployment, node } = await unpacked(version, 'single-node');
      const dir = deployment.firstDirectory;
      const before = await contentsOf(dir);
      const steps = new RegExp(
        `at version ${version}; nothing was changed.*roll through each release up to 0.7.0.*stop every member`,
      );
      node.settings = { [HOLD]: '7' };
      expect(await refusalOf(node)).toMatch(steps);
      expect(await cliWith({ [HOLD]: '7' }, 'recover', '--dir', dir, '--yes')).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(steps),
      });
      expect(await contentsOf(dir)).toEqual(before);
    },
  );

  it('refuses a new node, and creates no directory', async () => {
    const deployment = await Deployment.create(1);
    onTestFinished(() => deployment.dispose());
    deployment.nodes[0]!.settings = { [HOLD]: '7' };
    expect(await refusalOf(deployment.nodes[0]!)).toContain('unset the variable');
    expect(existsSync(deployment.firstDirectory)).toBe(false);
  });

  it('is only reported where the data has been raised already', async () => {
    const { deployment, node, clock } = await unpacked(CLUSTER_VERSION_MIN, 'single-node');
    await deployment.start({ ...clock, [HOLD]: '7' });
    expect(node.log).toContain('the cluster version cannot be lowered');
  });
});
