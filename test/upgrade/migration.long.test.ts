// Data directories that 0.6.0 left in the middle of an upgrade reach the newest cluster version with all their data.

import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { send, write } from './frozen/contents.ts';
import { expectUpgraded } from './frozen/corrections.ts';
import { clockAt, Deployment } from './frozen/deployment.ts';
import { ORIGINS, RUN_MS_MAX } from './frozen/migration/directories.ts';
import { reinstall } from './frozen/migration/reinstall.ts';
import { expectResponses, expectTopics, readRecording } from './frozen/recording.ts';
import { metric } from './metric.ts';
import { LAST_WITH_OLD_WRITERS, releaseWith } from './releases.ts';

const migration = readRecording(LAST_WITH_OLD_WRITERS, 'migration');

/** Those with an archive also pass through a snapshot: one before the raise, and one during the conversion. */
const CASES = Object.entries(ORIGINS).flatMap(([name, version]) =>
  (version === 3 ? [false, true] : [false]).map((isSent) => ({ name, version, isSent })),
);

it.each(CASES)(
  'the directory $name is whole, also after a crash (sent as a snapshot: $isSent)',
  async ({ name, version, isSent }) => {
    const release = releaseWith(version);
    const { frozenAtMs, reads, topics = [] } = readRecording(release, 'single-node');
    const deployment = await Deployment.create(1);
    onTestFinished(() => deployment.dispose());
    await deployment.unpack(`${migration.path}.${name}.tar.gz`);
    if (isSent) await reinstall(deployment.firstDirectory);
    const node = deployment.nodes[0]!;
    const { client } = node;
    const clock = clockAt(frozenAtMs + RUN_MS_MAX);
    await deployment.start(clock, topics.length > 0);

    // A healthy node has raised its data, also behind a fence.
    expect(await metric(node, 'queen_cluster_version')).toBe(CLUSTER_VERSION_MAX);
    if (name === 'fenced-at-5') {
      expect(await send(client, { path: '/api/v1/system/link' })).toMatchObject({ role: 'fenced' });
      const refused = await client.post('/api/v1/push', { items: [{ queue: 'new', payload: 1 }] });
      expect([refused.status, JSON.parse(refused.text).code]).toEqual([503, 'standby']);
      await write(client, 'DELETE', '/api/v1/system/link/fence');
    }
    // While it was held at 3, the node got one more queue.
    const expected =
      version === 3
        ? [...reads.filter(({ path }) => path !== '/api/v1/resources/queues'), ...migration.reads]
        : reads;
    await expectUpgraded(client, release, expected);
    await expect.poll(() => metric(node, 'queen_store_converted_ratio')).toBe(1);
    await expectTopics(deployment, topics);

    await client.push([{ queue: 'new', payload: 2 }]);
    await deployment.kill();
    await deployment.start(clock);
    await expectResponses(
      client,
      expected.filter(({ path }) => path === '/api/v1/fetch'),
    );
    expect((await client.pop('new'))?.messages).toMatchObject([{ data: 2 }]);
  },
);
