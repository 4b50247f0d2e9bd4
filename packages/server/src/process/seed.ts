// Fills the empty data directory of a standby's node with a backup of its source. The copy is built aside and published
// last, so a node that is killed meanwhile begins again. No other data is ever replaced.

import type { Rng } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/cluster';
import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import {
  BackupReader,
  installBackup,
  openDataDirectory,
  RestoreTarget,
  StorageError,
  writeMirrorFile,
} from '@queen-ts/storage';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { Config } from '../config/config.ts';
import type { SourceSettings } from '../config/link-settings.ts';
import type { LinkStatus } from '../monitoring/link-status.ts';
import { SourceClient, SourceError } from '../node/standby/source-client.ts';
import { runAfter } from '../system/system.ts';

const RETRY_MS = 1000;

/** What seeding needs of a starting node. */
export interface SeedParts {
  readonly onSeeding: (status: () => LinkStatus) => void;
  readonly log: Logger;
  readonly rng: Rng;
  readonly signal: AbortSignal;
}

/** Tries the source's nodes in turn until one has sent a whole backup. Rejects with the signal's reason, or a StorageError. */
export async function seed(
  config: Config,
  source: SourceSettings,
  parts: SeedParts,
): Promise<void> {
  const { log, signal } = parts;
  const client = new SourceClient(source, signal);
  const told = new Map<string, string>();
  let error: string | null = null;
  parts.onSeeding(() => statusOf(source, error));
  log.info({ source: source.urls }, 'standby: seeding');
  try {
    for (let turn = config.nodeId - 1; ; turn += 1) {
      const url = source.urls[turn % source.urls.length]!;
      const problem = await seedFrom(client, url, config, {
        ...parts,
        onBegun: () => (error = null),
      }).then(() => undefined, problemOf);
      signal.throwIfAborted();
      if (problem === undefined) return;
      error = problem;
      if (problem !== told.get(url)) log.warn(`standby: cannot seed yet: ${problem}`);
      told.set(url, problem);
      await pause(RETRY_MS / source.urls.length);
    }
  } finally {
    client.close();
  }
}

function statusOf({ name, urls }: SourceSettings, error: string | null): LinkStatus {
  const unknown = { source: null, sourceApplied: null, lagEntries: null, lastAnswerMs: null };
  return {
    role: 'standby',
    leader: false,
    generation: 0,
    readers: [],
    holding: false,
    name,
    configuredSource: urls,
    follower: { state: 'waiting', ...unknown, scanned: 0, lagMs: 0, entries: 0, error },
  };
}

/** Describes a failure that another attempt may not have, and throws any other. */
function problemOf(error: unknown): string {
  const isBadCopy = error instanceof StorageError && error.code === 'BACKUP_INVALID';
  if (isBadCopy || error instanceof SourceError) return error.message;
  throw error;
}

async function seedFrom(
  client: SourceClient,
  url: string,
  config: Config,
  { log, rng, onBegun }: SeedParts & { readonly onBegun: () => void },
): Promise<void> {
  const target = await RestoreTarget.acquire(config.dataDirectory);
  let stream: AsyncGenerator<Uint8Array> | undefined;
  try {
    const { clusterId: sourceId, dataVersion } = await client.facts(url);
    if (dataVersion > Math.min(config.clusterVersionMax ?? Infinity, CLUSTER_VERSION_MAX))
      throw new SourceError(
        `${url} is at cluster version ${dataVersion}: upgrade this node, and unset QUEEN_RAFT_MAX_CLUSTER_VERSION`,
      );
    stream = client.seed(url);
    const reader = new BackupReader(url, stream);
    const manifest = await reader.manifest();
    if (reader.clusterId !== sourceId)
      throw new SourceError(`${url} leads to more than one cluster: correct QUEEN_LINK_SOURCE`);
    onBegun();
    const path = target.stagingPath;
    const directory = await openDataDirectory({
      path,
      nodeId: config.nodeId as NodeId,
      rng,
      schedule: runAfter,
    });
    try {
      await installBackup(directory, reader, manifest);
    } finally {
      await directory.close();
    }
    await writeMirrorFile(path, { sourceId, seededAtUs: Date.now() * 1000 });
    log.info({ source: url, sourceId, sizeBytes: reader.sizeBytes }, 'standby: seeded');
  } catch (error) {
    await stream?.return(undefined);
    await target.discard();
    throw error;
  }
  await target.publish();
}
