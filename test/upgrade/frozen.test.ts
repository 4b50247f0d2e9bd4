// The data directory of a single node of the last release opens with everything in it.
// `frozen.long.test.ts` does the same for every release, goes on to change that data, and opens the clusters and backups.

import { it, onTestFinished } from 'vitest';
import { expectUpgraded } from './frozen/corrections.ts';
import { clockAt, Deployment } from './frozen/deployment.ts';
import { readRecording } from './frozen/recording.ts';
import { RELEASES } from './releases.ts';

it.each(RELEASES.slice(-1))(
  'a single node of %s gives the responses that it gave',
  async (release) => {
    const { path, frozenAtMs, reads } = readRecording(release, 'single-node');
    const deployment = await Deployment.create(1);
    onTestFinished(() => deployment.dispose());
    await deployment.unpack(`${path}.tar.gz`);
    await deployment.start(clockAt(frozenAtMs));
    await expectUpgraded(deployment.nodes[0]!.client, release, reads);
  },
);
