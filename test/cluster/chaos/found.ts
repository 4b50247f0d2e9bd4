// The cluster that chaos runs use.

import { MemberCluster } from '../harness/member-cluster.ts';

const SIZE = 3;

/** Logs are cut early, so that members that were away need snapshots. */
const ENVIRONMENT = {
  QUEEN_RAFT_DURABLE_EVERY_BYTES: '2097152',
  QUEEN_RAFT_PURGE_HOLD_S: '0',
  RETENTION_INTERVAL: '1000',
};

/**
 * Three members and a spare one; resolves once the three are healthy.
 * @param workers HTTP worker threads of each member, and `firstWorkers` those of member 1.
 */
export async function foundChaosCluster(
  workers = 0,
  firstWorkers = workers,
): Promise<MemberCluster> {
  const environment = { ...ENVIRONMENT, QUEEN_HTTP_WORKERS: String(workers) };
  const environmentOf = { 1: { QUEEN_HTTP_WORKERS: String(firstWorkers) } };
  return MemberCluster.found({ size: SIZE, environment, environmentOf, hasSpare: true });
}
