// A target with a full backup of a released version meets clusters that were restored below cluster version 6.

import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../../../support/broker-process.ts';
import { recordingsOf } from '../../../upgrade/releases.ts';
import { findPlaces, memberAt } from '../harness/places.ts';
import { cli, ended, startCli } from './operator.ts';

const backupOf = (release: string) => join(recordingsOf(release), 'single-node.backup');
const digestOf = (bytes: Buffer | string) => createHash('sha256').update(bytes).digest('hex');

async function temporaryFolder(): Promise<string> {
  const folder = await makeDataDir();
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

async function targetWith(file: string): Promise<string> {
  const [target, bytes] = [await temporaryFolder(), await readFile(file)];
  const { clusterId, index, term } = JSON.parse(
    bytes.toString('utf8', 18, 18 + bytes.readUInt32BE(10)),
  );
  const time = '20260101T000000000Z';
  const chain = join(target, `${time}-${clusterId}`);
  const list = { parts: [digestOf(bytes)] };
  await mkdir(chain);
  await writeFile(join(chain, `end-${index}-${time}-${term}`), '');
  await writeFile(join(chain, `full-${index}-${time}.0000000`), bytes);
  await writeFile(
    join(chain, `full-${index}-${time}.json`),
    JSON.stringify({ ...list, sha256: digestOf(JSON.stringify(list)) }),
  );
  return target;
}

/** Resolves with the URL of a new cluster. */
async function restore(file: string): Promise<string> {
  const [dir, places] = [await temporaryFolder(), await findPlaces(1)];
  expect(await cli('backup', 'restore', file, '--dir', dir)).toMatchObject({ code: 0 });
  const member = memberAt(places[0], places);
  onTestFinished(() => member.dispose());
  await member.start({ QUEEN_RAFT_DIR: dir });
  await member.healthy();
  return `http://${places[0].http}`;
}

it.each([
  ['2ec976d2', '5d8992bc'],
  ['5d8992bc', '2ec976d2'],
])(
  'a target of %s refuses a restore of %s, and takes a restore of its own restore',
  async (own, other) => {
    const target = await targetWith(backupOf(own));
    const follow = (url: string) => {
      const child = startCli(['backup', 'follow', target, '--url', url]);
      child.stderr!.on('data', (text) => String(text).includes('stored a full') && child.kill());
      return ended(child);
    };
    const files = await readdir(target, { recursive: true });
    expect(await follow(await restore(backupOf(other)))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('does not descend'),
    });
    expect(await readdir(target, { recursive: true })).toEqual(files);

    const file = join(await temporaryFolder(), 'backup');
    await cli('backup', 'create', file, '--url', await restore(backupOf(own)));
    expect((await follow(await restore(file))).stderr).toContain('stored a full');
  },
  300_000,
);
