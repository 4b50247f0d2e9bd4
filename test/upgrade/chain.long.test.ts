// The current build verifies the continuous backup that a release wrote, continues it, and restores its end and an earlier moment.

import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { gunzipSync } from 'node:zlib';
import { ByteWriter } from '@queen-ts/base';
import { BackupSimulation, folderTarget, mergeIncrements } from '@queen-ts/cli/testing';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { cli } from '../e2e/cluster/backup/operator.ts';
import { makeDataDir } from '../support/broker-process.ts';
import { expectUpgraded } from './frozen/corrections.ts';
import { clockAt, Deployment } from './frozen/deployment.ts';
import { expectTopics, readRecording } from './frozen/recording.ts';
import { unpack } from './frozen/tar.ts';
import { expectAborted } from './frozen/version-4.ts';
import { clusterVersionOf, RELEASES } from './releases.ts';

const WITH_CHAIN = RELEASES.filter((commit) => clusterVersionOf(commit) >= 4);

/** A copy of a chain that this build has continued and merged. Its cluster is gone, so a mock adds one no-op entry. */
async function continued(archive: string): Promise<string> {
  const folder = await makeDataDir();
  onTestFinished(() => rm(folder, { recursive: true }));
  await unpack(archive, folder);
  const target = folderTarget(folder);
  const names = async () => [...(await target.list()).keys()].sort();
  const last = JSON.parse(
    String(gunzipSync((await target.read((await names()).at(-1)!))!)).split('\n')[0]!,
  );
  const admin = {
    backup: () => expect.unreachable('the chain needs no full backup'),
    async *backupIncrement({ after }) {
      const header = {
        ...last,
        afterIndex: after,
        lastIndex: after + 1,
        untilMs: last.untilMs + 60_000,
      };
      const entry = new ByteWriter();
      for (const field of [1, last.lastTerm, 0, 0, 0]) entry.varint(field);
      const bytes = Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), entry.copy()]);
      yield* [bytes, createHash('sha256').update(bytes).digest()];
    },
  };
  await new BackupSimulation().follow(0, { target, admin });
  await mergeIncrements(target, new AbortController().signal);
  const files = [
    `end-0+${last.lastIndex + 1}-`,
    'full-',
    'full-',
    `merged-\\d+-0+${last.lastIndex + 1}-`,
  ];
  expect(await names()).toEqual(files.map((it) => expect.stringMatching(it)));
  return folder;
}

describe.each(WITH_CHAIN)('the continuous backup of %s', (commit) => {
  const { path, moments = [] } = readRecording(commit, 'single-node');
  const [earlier, last] = [moments[0]!, moments[1]!];
  let folder: string;

  beforeAll(async () => {
    folder = await makeDataDir();
    await unpack(`${path}.chain.tar.gz`, folder);
    return () => rm(folder, { recursive: true });
  });

  it('is verified up to its end', async () => {
    const { code, stdout, stderr } = await cli('backup', 'verify', folder, '-o', 'json');
    expect(code, stderr).toBe(0);
    expect(Date.parse(JSON.parse(stdout).at)).toBeGreaterThan(last.atMs);
  });

  const atEarlier = ['--at', new Date(earlier.atMs).toISOString()];
  const cases = [
    ['at its end', last, [], false],
    ['before a queue was deleted', earlier, atEarlier, false],
    ['at its end, after it was continued', last, [], true],
    ['before a queue was deleted, after it was continued', earlier, atEarlier, true],
  ] as const;
  it.each(cases)('is whole when it is restored %s', async (_, moment, flags, isContinued) => {
    const deployment = await Deployment.create(1);
    onTestFinished(() => deployment.dispose());
    await deployment.restore(
      isContinued ? await continued(`${path}.chain.tar.gz`) : folder,
      ...flags,
    );
    await deployment.start(clockAt(moment.atMs + 60_000), true);
    await expectUpgraded(deployment.nodes[0]!.client, commit, moment.reads);
    await expectTopics(deployment, moment.topics);
    for (const open of moment.transactions)
      await expectAborted(await deployment.connectKafka(), open);
  });
});
