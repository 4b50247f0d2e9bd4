// The highest node id that may join by itself. The Helm chart sets it before it changes the number of pods (ADR 0107).

import type { ClusterAdmin, NodeId, NodeView } from '@queen-ts/cluster';
import { BrokerError } from '@queen-ts/protocol';

/** The KV row of the default tenant that holds it. */
export const SIZE_ROW = { ns: 'queen-cluster', key: 'size' } as const;

/**
 * Sees every write that was acknowledged before the call. Undefined if no size is set, or KV is unavailable for
 * longer than a retry could help. Rejects if the leader does not respond, or the row holds no node id.
 */
export async function plannedSize(
  admin: ClusterAdmin,
  leader: NodeView,
  deadlineUs: number,
): Promise<number | undefined> {
  const outcome = await admin
    .readKvAt(leader.nodeId as NodeId, [{ op: 'get', ...SIZE_ROW }], deadlineUs)
    .catch((error: unknown) => {
      if (error instanceof BrokerError && error.code === 'standby') return undefined;
      throw error;
    });
  const value = outcome?.kind === 'kvRead' ? outcome.results[0]?.rows[0]?.value : undefined;
  if (value === undefined) return undefined;
  if (/^[1-9]\d*$/.test(value)) return Number(value);
  throw new Error(
    `the planned size is no node id: run \`queen-ts kv delete ${SIZE_ROW.ns} ${SIZE_ROW.key}\``,
  );
}
