// The version of the data directory as the cluster uses it, with the refusal and the log lines that an operator needs
// during an upgrade: whether the version is held, and when rollback ends.

import type { DataVersionStore } from '@queen-ts/cluster';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import type { DataDirectory } from '@queen-ts/storage';
import { readIdentity } from '@queen-ts/storage';
import type { Logger } from 'pino';
import { StartRefusal } from '../system/refusal.ts';

const HELD =
  'QUEEN_RAFT_MAX_CLUSTER_VERSION holds the cluster version: features of later versions are refused';
const HOLD_TOO_LOW =
  'QUEEN_RAFT_MAX_CLUSTER_VERSION is below the version of this data directory, and the cluster version cannot be lowered';
const RAISED = 'cluster version raised: older releases can no longer open this data directory';

/**
 * Rejects with StartRefusal if opening the data would raise it beyond the hold, and so end the way back that the hold
 * keeps. Changes nothing.
 * @param path of the data directory; undefined for a node without one.
 */
export async function refuseOldHold(hold: number | undefined, path?: string): Promise<void> {
  if (hold === undefined || hold >= CLUSTER_VERSION_MIN) return;
  const version = path === undefined ? undefined : (await readIdentity(path))?.version;
  if (version !== undefined && version >= CLUSTER_VERSION_MIN) return;
  const problem = `QUEEN_RAFT_MAX_CLUSTER_VERSION is ${hold}, but this release runs only at cluster version ${CLUSTER_VERSION_MIN} or later`;
  if (version === undefined) throw new StartRefusal(`${problem}: unset the variable`);
  throw new StartRefusal(
    `${problem}, and the data is at version ${version}; nothing was changed. ` +
      `To stay live: unset the variable, and roll through each release up to 0.7.0 until \`queen-ts cluster status\` shows cluster version ${CLUSTER_VERSION_MIN}. Then upgrade one member at a time. ` +
      'Or take a backup, stop every member, unset the variable, and start them all on this release. Both end the way back (docs/operating/upgrading.md)',
  );
}

/**
 * Marks the directory with the oldest version that this release writes, and logs what the hold means for it. Returns a
 * store that logs when the version is raised.
 */
export async function openDataVersion(
  { version, isNew }: Pick<DataDirectory, 'version' | 'isNew'>,
  hold: number | undefined,
  log: Logger,
): Promise<DataVersionStore> {
  const store: DataVersionStore = {
    get current() {
      return version.current;
    },
    async raise(clusterVersion) {
      await version.raise(clusterVersion);
      // Routine for a new node.
      log[isNew ? 'debug' : 'info']({ clusterVersion }, RAISED);
    },
  };
  if (version.current < CLUSTER_VERSION_MIN) await store.raise(CLUSTER_VERSION_MIN);
  if (hold !== undefined) {
    const fields = { hold, clusterVersion: version.current };
    if (hold < version.current) log.warn(fields, HOLD_TOO_LOW);
    else log.info(fields, HELD);
  }
  return store;
}
