// Has real processes of a release write data directories with a checkpoint, segments or a purged archive, and a
// log tail, and packs them.

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { JWT_ENV } from '@queen-ts/server/testing';
import { logStatus } from '../../e2e/cluster/harness/log-start.ts';
import type { MemberProcess } from '../../e2e/cluster/harness/member-process.ts';
import { eventually } from '../../support/eventually.ts';
import { untilStateIsServed } from '../../support/state-sample.ts';
import { metric } from '../metric.ts';
import { recordChain } from './chain.ts';
import { readContents, send } from './contents.ts';
import type { Read } from './contents.ts';
import { Deployment } from './deployment.ts';
import { populateFeatures, readFeatures } from './features.ts';
import { populateKafka } from './kafka.ts';
import type { KafkaState } from './kafka.ts';
import { growLog, populate } from './scenario.ts';
import type { ClientState } from './scenario.ts';
import { SOURCE_SETTINGS, standbySettings, untilCopied } from './standby.ts';
import { populateVersion3 } from './version-3.ts';
import { populateTransaction, populateVersion4 } from './version-4.ts';
import type { OpenTransaction } from './version-4.ts';
import { populateAuthenticated, populateVersion5 } from './version-5.ts';
import type { Version5State } from './version-5.ts';
import { cutOff, descend, promoteAlone } from './version-6/generations.ts';
import type { Cut } from './version-6/generations.ts';
import { populateTenantJobs } from './version-6/jobs.ts';
import { GROUP_SETTINGS } from './version-6/kafka-groups.ts';
import { populateVersion6 } from './version-6/populate.ts';
import type { Version6State } from './version-6/populate.ts';
import { populateScoped, populateVersion7 } from './version-7/populate.ts';
import type { Version7State } from './version-7/populate.ts';
import { populateVersion8 } from './version-8/populate.ts';
import type { Version8State } from './version-8/populate.ts';

const DEADLINE_MS = 120_000;

/** The settings of a node that soon cuts its log. */
export const FREQUENT_CHECKPOINTS = {
  QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536',
  QUEEN_RAFT_PURGE_HOLD_S: '0',
  RETENTION_INTERVAL: '100',
};

/** What a release reported about the data directories that it wrote. */
export interface Recording {
  readonly frozenAtMs: number;
  readonly clients: readonly ClientState[];
  readonly reads: readonly Read[];
  /** From cluster version 3 on. */
  readonly topics?: readonly KafkaState[];
  /** From cluster version 4 on. */
  readonly transactions?: readonly OpenTransaction[];
  /** From cluster version 5 on. */
  readonly version5?: readonly Version5State[];
  /** From cluster version 6 on. */
  readonly version6?: readonly Version6State[];
  /** From cluster version 7 on. */
  readonly version7?: readonly Version7State[];
  /** From cluster version 8 on. */
  readonly version8?: readonly Version8State[];
  /** Where the nodes left their former source, and where their standby left them. From cluster version 6 on. */
  readonly cuts?: readonly Cut[];
  /** The moments of the continuous backup, oldest first. For a single node, from cluster version 4 on. */
  readonly moments?: readonly (Stored & { readonly atMs: number })[];
}

/** What a node held at one moment. */
type Stored = Required<Pick<Recording, 'reads' | 'topics' | 'transactions'>> &
  Pick<Recording, 'version5' | 'version6' | 'version7' | 'version8'>;

/** What is recorded. */
interface Subject {
  readonly checkout: string;
  /** The number of nodes. */
  readonly size: number;
  readonly clusterVersion: number;
}

/**
 * Writes the data directories to `<path>.tar.gz`. A single node also writes a backup to `<path>.backup` and a
 * continuous backup to `<path>.chain.tar.gz`, if its release has them. From cluster version 5 on, the directories of a
 * standby of the same size go to `<path>.standby.tar.gz`. It lacks the source's last pushes. From version 6 on, the
 * release promotes a single node's standby too, which goes to `<path>.promoted.tar.gz`.
 */
export async function freeze(
  { checkout, size, clusterVersion }: Subject,
  path: string,
): Promise<Recording> {
  const deployment = await Deployment.create(size, checkout);
  const standby = clusterVersion >= 5 ? await Deployment.create(size, checkout) : undefined;
  try {
    const { nodes } = deployment;
    const { client } = nodes[0]!;
    const features: Omit<Read, 'response'>[] = [];
    const topics: KafkaState[] = [];
    const transactions: OpenTransaction[] = [];
    const version5: Version5State[] = [];
    const version6: Version6State[] = [];
    const version7: Version7State[] = [];
    const version8: Version8State[] = [];
    const cuts: Cut[] = [];
    const hasKafka = clusterVersion >= 3;
    let settings: Record<string, string> = { ...FREQUENT_CHECKPOINTS, ...SOURCE_SETTINGS };
    const restart = async (more = {}): Promise<void> => {
      await deployment.kill();
      await deployment.start(
        { ...settings, ...(clusterVersion >= 6 && GROUP_SETTINGS), ...more },
        hasKafka,
      );
    };
    const fill = async (namespace: string): Promise<ClientState> => {
      if (clusterVersion >= 5) {
        const place = { checkout, client, namespace };
        await restart(JWT_ENV);
        const secrets = await populateAuthenticated(place);
        const tenantJob = clusterVersion >= 6 && (await populateTenantJobs(place));
        const scoped = clusterVersion >= 7 && (await populateScoped(place, secrets));
        await restart();
        if (tenantJob) {
          const kafka = await deployment.connectKafka();
          const { reads, ...held } = await populateVersion6(place, kafka, clusterVersion);
          features.push(...reads);
          version6.push({ ...held, tenantJob });
        }
        if (scoped) {
          const { reads, ...held } = await populateVersion7(
            place,
            await deployment.connectKafka(),
            clusterVersion,
          );
          features.push(...reads);
          version7.push({ ...held, scoped });
        }
        if (clusterVersion >= 8) {
          const { reads, ...held } = await populateVersion8(place);
          features.push(...reads);
          version8.push(held);
        }
        const { jobs, reads } = await populateVersion5(place);
        features.push(...reads);
        version5.push({ namespace, jobs, secrets });
      }
      const state = await populate(client, namespace);
      if (clusterVersion >= 2) features.push(...(await populateFeatures(client, namespace)));
      if (clusterVersion >= 3) {
        features.push(...(await populateVersion3(client, namespace)));
        topics.push(await populateKafka(client, await deployment.connectKafka(), namespace));
      }
      if (clusterVersion >= 4) {
        features.push(...(await populateVersion4(client, namespace)));
        transactions.push(
          await populateTransaction(client, await deployment.connectKafka(), namespace),
        );
      }
      return state;
    };
    const read = async (): Promise<Stored> => {
      const contents = await agreedContents(nodes);
      const reads = [...contents, ...(await readFeatures(client, features))];
      return {
        reads,
        topics: [...topics],
        transactions: [...transactions],
        version5: [...version5],
        version6: [...version6],
        version7: [...version7],
        version8: [...version8],
      };
    };
    if (clusterVersion >= 6) cuts.push(await descend(deployment, checkout));
    await restart();
    if (clusterVersion >= 2) await untilStateIsServed(client);
    const checkpointed = await fill('checkpoint');
    await cutLog(nodes, clusterVersion >= 4);
    // With the default distance between checkpoints, what follows is in the log tail only.
    settings = { RETENTION_INTERVAL: '100', ...SOURCE_SETTINGS };
    await restart();
    await standby?.start(standbySettings(deployment));
    const clients = [checkpointed, await fill('tail')];
    if (standby !== undefined) {
      if (clusterVersion >= 6) cuts.push(await cutOff(standby, deployment, 'second-cut'));
      else await untilCopied(standby, deployment);
      await standby.kill();
      await standby.pack(`${path}.standby.tar.gz`);
      await client.push([{ queue: 'archived', partition: 'not-yet-on-the-standby', payload: 5 }]);
      for (const node of nodes)
        await send(node.client, { path: '/api/v1/resources/queues/archived/depth' });
    }
    const stored = await read();
    await deployment.kill();
    await deployment.pack(`${path}.tar.gz`);
    const recording = { frozenAtMs: Date.now(), clients, cuts, ...stored };
    if (clusterVersion < 2 || size > 1) return recording;

    if (clusterVersion >= 6) {
      await promoteAlone(standby!, deployment);
      await standby!.pack(`${path}.promoted.tar.gz`);
    }

    // After packing, because a backup takes a checkpoint.
    await restart();
    const { status, bytes } = await client.request('GET', '/api/v1/system/backup');
    assert.equal(status, 200);
    await writeFile(`${path}.backup`, bytes!);
    if (clusterVersion < 4) return recording;

    const place = { checkout, url: client.url, archive: `${path}.chain.tar.gz` };
    const moments = await recordChain(place, [
      () => fill('increment').then(read),
      async () => {
        await client.deleteQueue('checkpoint.secrets');
        await client.push([{ queue: 'increment.orders', partition: 'c', payload: 'last' }]);
        return read();
      },
    ]);
    return { ...recording, moments };
  } finally {
    await Promise.all([deployment.dispose(), standby?.dispose()]);
  }
}

/** What every node responds. An idle group turns `Dead` by time alone, so two reads may have to be repeated. */
function agreedContents(nodes: readonly MemberProcess[]): Promise<Read[]> {
  const attempt = async (): Promise<Read[]> => {
    const contents = await readContents(nodes[0]!.client);
    for (const node of nodes) assert.deepEqual(await readContents(node.client), contents);
    return contents;
  };
  return eventually('the same contents on every node', attempt, DEADLINE_MS);
}

/** Grows the log until every node has moved all that is in it now to segments, or archived it and purged some records. */
export async function cutLog(
  nodes: readonly MemberProcess[],
  hasSegments: boolean,
  queue = 'archived',
): Promise<void> {
  const { lastLogIndex } = await logStatus(nodes[0]!);
  const isPurged = async (node: MemberProcess): Promise<boolean> =>
    (await logStatus(node)).firstLogIndex > lastLogIndex &&
    (hasSegments
      ? (await metric(node, 'queen_store_moved_index')) >= lastLogIndex
      : (await metric(node, 'queen_raft_archive_purged_records_total')) > 0);
  let round = 0;
  const attempt = async (): Promise<boolean> => {
    await growLog(nodes[0]!.client, queue, round++);
    // The sweeper runs every 30 s and needs 8 MiB of dead records; more only enlarges the recording.
    await new Promise((resolve) => setTimeout(resolve, 500));
    return (await Promise.all(nodes.map(isPurged))).every(Boolean);
  };
  await eventually('a cut log on every node', attempt, DEADLINE_MS);
}
