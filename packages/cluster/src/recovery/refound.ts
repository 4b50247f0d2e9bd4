// Turns the data of one stopped member into a new cluster of one (ADR 0033). The result looks like a
// member that has just installed a snapshot: one checkpoint, and a log that starts after it. The
// checkpoint has a new cluster id, and the entries with the old one are never replayed.

import { assert } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import {
  admitSequenceGaps,
  ancestorsAfter,
  fenceTransactions,
  LogHolds,
  revokeReceipts,
  SiteState,
} from '@queen-ts/engine';
import { decodeMembership, encodeMembership, membershipOf } from '@queen-ts/raft';
import type { CheckpointStore, LogStore, Membership } from '@queen-ts/raft';
import { clusterIdOf } from '../checkpoint/load-state.ts';
import type { BrokerOptions } from '../node/start-broker.ts';
import { loadOffline } from './offline-state.ts';
import type { OfflineParts } from './offline-state.ts';
import { clusterIdAfter, TERM_STEP } from './term-step.ts';

/** The stores of a member that is not running. */
export interface StoppedMemberParts
  extends OfflineParts, Pick<BrokerOptions, 'nodeId' | 'incarnation' | 'hardState' | 'openLog'> {
  readonly checkpoints: CheckpointStore;
}

/** A member's data with its whole log applied. The caller closes the engine and the log. */
export interface StoppedMember {
  readonly engine: Engine;
  readonly log: LogStore;
  /** The highest index that the member's disk records as committed. */
  readonly commitIndex: number;
  /** Undefined if the log is empty. */
  readonly membership: Membership | undefined;
}

/**
 * Applies every entry, committed or not: the saved commit index lags, so any of them may have been
 * acknowledged. Writes nothing.
 */
export async function loadStoppedMember(parts: StoppedMemberParts): Promise<StoppedMember> {
  const stored = await loadOffline(parts);
  const { engine, position } = stored;
  let { membership } = stored;
  const log = await parts.openLog((entry) => {
    if (entry.type === 'command') engine.apply(entry);
    if (entry.type === 'membership') membership = entry.head;
  }, position);
  const commitIndex = Math.max(parts.hardState.current.commitIndex, position.index);
  return { engine, log, commitIndex, membership: membership && decodeMembership(membership) };
}

/**
 * Makes the member the only voter of a new cluster, and returns its id. Not atomic: the caller keeps nodes
 * from starting on the data until this has resolved. After a crash, load the data and call it again.
 */
export async function refound(
  { engine, log }: StoppedMember,
  { nodeId: id, incarnation, hardState, checkpoints, clock, rng }: StoppedMemberParts,
): Promise<Id128> {
  assert(engine.identity !== undefined, 'a member without a cluster');
  const clusterId = clusterIdAfter(engine.identity.clusterId, clock, rng);
  assert(log.compact !== undefined, 'a log whose start cannot move');
  const term = hardState.current.term + TERM_STEP;
  const index = log.lastIndex + 1;
  const head = encodeMembership(membershipOf([{ id, role: 'voter', incarnation, address: '' }]));
  await hardState.save({ term, votedFor: id, commitIndex: index - 1 });
  await log.append([{ term, index, type: 'membership', head, payload: new Uint8Array(0) }]);
  const ancestors = ancestorsAfter(engine.state, index - 1, true);
  engine.replaceClusterId(clusterId);
  revokeReceipts(engine, rng);
  admitSequenceGaps(engine);
  fenceTransactions(engine);
  engine.state.feature(LogHolds).byName.clear();
  engine.state.feature(SiteState).site = {
    ...engine.site,
    fence: undefined,
    promotion: undefined,
    ancestors,
  };
  const writer = await checkpoints.begin();
  const frozen = engine.freeze();
  for (const piece of frozen.pieces()) {
    if (piece.length > 0) await writer.write(piece);
  }
  frozen.release();
  const { digest } = frozen;
  await writer.finish({ index, clusterId: clusterIdOf(engine), digest, membership: head });
  // A node that joins must get the checkpoint as a snapshot: replaying the log would give it the old id.
  await log.compact(index);
  return clusterId;
}
