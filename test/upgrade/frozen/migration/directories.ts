// Data directories in the middle of an upgrade. A release opens the single node that an older one recorded, and is killed
// before all of it has the newest format.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeManifest } from '@queen-ts/storage/testing';
import type { MemberProcess } from '../../../e2e/cluster/harness/member-process.ts';
import { eventually } from '../../../support/eventually.ts';
import { metric } from '../../metric.ts';
import { releaseWith } from '../../releases.ts';
import { readContents, write } from '../contents.ts';
import { clockAt, Deployment } from '../deployment.ts';
import { cutLog, FREQUENT_CHECKPOINTS } from '../freeze.ts';
import type { Recording } from '../freeze.ts';
import { readRecording } from '../recording.ts';
import { SOURCE_SETTINGS } from '../standby.ts';
import { freezeArchives } from './archives.ts';

/** The cluster version of the recording from which each directory descends. */
export const ORIGINS = {
  'raised-from-1': 1,
  'held-at-3': 3,
  'half-converted': 3,
  'fenced-at-5': 5,
};

/** The queue that the release fills while it is held at version 3. */
const HELD_QUEUE = 'held';

/** The release has run for less than this after the older recording. */
export const RUN_MS_MAX = 240_000;

const holdAt = (version: number) => ({ QUEEN_RAFT_MAX_CLUSTER_VERSION: String(version) });

/** Packs each directory to `<path>.<name>.tar.gz`. Returns the reads of {@link HELD_QUEUE}. */
export async function freezeMigration(
  checkout: string,
  path: string,
): Promise<Pick<Recording, 'reads'>> {
  type Start = (settings?: object) => Promise<MemberProcess>;
  const archiveOf = (name: string): string => `${path}.${name}.tar.gz`;
  const record = async <T>(
    name: keyof typeof ORIGINS,
    run: (start: Start, directory: string) => Promise<T>,
    from?: string,
  ): Promise<T> => {
    const origin = readRecording(releaseWith(ORIGINS[name]), 'single-node');
    const deployment = await Deployment.create(1, checkout);
    try {
      await deployment.unpack(from ? archiveOf(from) : `${origin.path}.tar.gz`);
      const clock = clockAt(origin.frozenAtMs + (from ? RUN_MS_MAX / 2 : 0));
      const result = await run(async (settings) => {
        await deployment.kill();
        await deployment.start({ ...clock, ...settings });
        return deployment.nodes[0]!;
      }, deployment.firstDirectory);
      await deployment.kill();
      await deployment.pack(archiveOf(name));
      return result;
    } finally {
      await deployment.dispose();
    }
  };

  await freezeArchives(checkout, archiveOf('archives'));

  // The raise follows the old log tail, and the checkpoint is still that of the first release.
  await record('raised-from-1', async (start) => {
    const node = await start();
    await eventually('the raise', async () => (await versionOf(node)) > 1);
  });

  const reads = await record('held-at-3', async (start) => {
    await cutLog([await start({ ...holdAt(3), ...FREQUENT_CHECKPOINTS })], false, HELD_QUEUE);
    const node = await start(holdAt(3));
    await node.client.push([{ queue: HELD_QUEUE, partition: 'tail', payload: 'last' }]);
    assert.equal(await versionOf(node), 3);
    const all = await readContents(node.client);
    return all.filter(({ body }) => JSON.stringify(body ?? '').includes(`"${HELD_QUEUE}"`));
  });

  // Small moves make the conversion take many steps.
  await record(
    'half-converted',
    async (start, directory) => {
      const node = await start(FREQUENT_CHECKPOINTS);
      await eventually('a part of the conversion', () => isHalfConverted(directory, 0.4));
      await node.kill();
      assert.ok(await isHalfConverted(directory), 'the conversion ended before the kill');
    },
    'held-at-3',
  );

  // The fence prevents the raise, also without the hold.
  await record('fenced-at-5', async (start) => {
    const { client } = await start({ ...holdAt(5), ...SOURCE_SETTINGS });
    await write(client, 'POST', '/api/v1/system/link/fence');
    assert.equal(await versionOf(await start(SOURCE_SETTINGS)), 5);
  });
  return { reads };
}

function versionOf(node: MemberProcess): Promise<number> {
  return metric(node, 'queen_cluster_version');
}

/** Whether more than `ratio` of the archive is in segments, but not all of it. */
async function isHalfConverted(directory: string, ratio = 0): Promise<boolean> {
  const file = join(directory, 'messages/manifest');
  const manifest = decodeManifest(await readFile(file, 'utf8').catch(() => ''));
  if (typeof manifest === 'string') return false;
  const { movedIndex, convertIndex } = manifest;
  return ratio * convertIndex < movedIndex && movedIndex < convertIndex;
}
