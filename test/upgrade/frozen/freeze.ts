// Has real processes of a release write data directories with a checkpoint, a purged archive and a
// log tail, and packs them.

import assert from 'node:assert/strict';
import { logStatus } from '../../cluster/harness/log-start.ts';
import type { MemberProcess } from '../../cluster/harness/member-process.ts';
import { eventually } from '../../support/eventually.ts';
import { metric } from '../metric.ts';
import { readContents } from './contents.ts';
import type { Read } from './contents.ts';
import { Deployment } from './deployment.ts';
import { growLog, populate } from './scenario.ts';
import type { ClientState } from './scenario.ts';

const DEADLINE_MS = 120_000;
const FREQUENT_CHECKPOINTS = {
  QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536',
  QUEEN_RAFT_PURGE_HOLD_S: '0',
  RETENTION_INTERVAL: '100',
};

/** What a release reported about the data directories that it wrote. */
export interface Recording {
  readonly frozenAtMs: number;
  readonly clients: readonly ClientState[];
  readonly reads: readonly Read[];
}

/** Writes the data directories of `size` nodes of the build in `checkout` to `archive`. */
export async function freeze(checkout: string, size: number, archive: string): Promise<Recording> {
  const deployment = await Deployment.create(size, checkout);
  try {
    const { nodes } = deployment;
    const { client } = nodes[0]!;
    await deployment.start(FREQUENT_CHECKPOINTS);
    const checkpointed = await populate(client, 'checkpoint');
    await purgeArchive(nodes);
    await deployment.kill();
    // With the default distance between checkpoints, what follows is in the log tail only.
    await deployment.start({ RETENTION_INTERVAL: '100' });
    const tail = await populate(client, 'tail');
    const reads = await readContents(client);
    for (const node of nodes) assert.deepEqual(await readContents(node.client), reads);
    await deployment.kill();
    await deployment.pack(archive);
    return { frozenAtMs: Date.now(), clients: [checkpointed, tail], reads };
  } finally {
    await deployment.dispose();
  }
}

/** Grows the log until every node has archived all that is in it now and purged some records. */
async function purgeArchive(nodes: readonly MemberProcess[]): Promise<void> {
  const { lastLogIndex } = await logStatus(nodes[0]!);
  const isPurged = async (node: MemberProcess): Promise<boolean> =>
    (await logStatus(node)).firstLogIndex > lastLogIndex &&
    (await metric(node, 'queen_raft_archive_purged_records_total')) > 0 &&
    (await metric(node, 'queen_raft_archive_purged_bytes_total')) > 600_000;
  let round = 0;
  const attempt = async (): Promise<boolean> => {
    await growLog(nodes[0]!.client, round++);
    // The sweeper runs every 30 s and needs 8 MiB of dead records; more only enlarges the recording.
    await new Promise((resolve) => setTimeout(resolve, 500));
    return (await Promise.all(nodes.map(isPurged))).every(Boolean);
  };
  await eventually('a purged archive on every node', attempt, DEADLINE_MS);
}
