// The version of the data directory as the cluster uses it, with the log lines that an operator needs
// during an upgrade: whether the version is held, and when rollback ends.

import type { DataVersionStore } from '@queen-ts/cluster';
import type { DataDirectory } from '@queen-ts/storage';
import type { Logger } from 'pino';

const HELD =
  'QUEEN_RAFT_MAX_CLUSTER_VERSION holds the cluster version: features of later versions are refused';
const HOLD_TOO_LOW =
  'QUEEN_RAFT_MAX_CLUSTER_VERSION is below the version of this data directory, and the cluster version cannot be lowered';
const RAISED = 'cluster version raised: older releases can no longer open this data directory';

/** Logs what the hold means for this directory, and returns a store that logs when the version is raised. */
export function dataVersionOf(
  { version, isNew }: Pick<DataDirectory, 'version' | 'isNew'>,
  hold: number | undefined,
  log: Logger,
): DataVersionStore {
  if (hold !== undefined) {
    const fields = { hold, clusterVersion: version.current };
    if (hold < version.current) log.warn(fields, HOLD_TOO_LOW);
    else log.info(fields, HELD);
  }
  return {
    get current() {
      return version.current;
    },
    async raise(clusterVersion) {
      await version.raise(clusterVersion);
      // Routine for a new node.
      log[isNew ? 'debug' : 'info']({ clusterVersion }, RAISED);
    },
  };
}
