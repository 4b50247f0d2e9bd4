// What the message store's background work gets from its node: the state's judgement of stored data, and checkpoints.

import type { Clock, Judge, Pacer, StoreHost } from '@queen-ts/base';
import { collectRows, queueOfSeries, releasesOf, rowTestFor } from '@queen-ts/engine';
import type { CheckpointStore, RaftNode } from '@queen-ts/raft';
import type { ReportInternalError } from '../node/internal-errors.ts';
import type { Lifecycle } from '../node/lifecycle.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { ReplicaView } from '../replication/replica.ts';

/** How long each member converts before it is the next one's turn. */
const TURN_US = 5_000_000;

/** Dependencies of {@link storeHostOf}. */
export interface StoreHostParts {
  readonly raft: RaftNode;
  readonly replica: ReplicaView;
  readonly checkpoints: CheckpointStore;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly pacer: Pacer;
  readonly lifecycle: Pick<Lifecycle, 'isActive' | 'onNextChange' | 'deferPump'>;
  readonly isDiskFull: () => boolean;
  readonly report: ReportInternalError;
}

/** Builds the host of one node's store. */
export function storeHostOf(
  parts: StoreHostParts,
  log: Pick<StoreHost, 'cover' | 'releaseLog' | 'ask'>,
): StoreHost {
  const { raft, replica, checkpoints, clock, scheduler, pacer, isDiskFull, report } = parts;
  const committedIndex = (): number =>
    Math.min(raft.status.durableCommitIndex, replica.appliedIndex);
  return {
    ...log,
    clock,
    scheduler,
    pacer,
    isDiskFull,
    committedIndex,
    judge: () => (replica.isCurrent ? judgeOf(parts, committedIndex) : undefined),
    queueOf: (series) => queueOfSeries(replica.engine.state, series),
    coveredIndex: () => checkpoints.coveredIndex,
    peers() {
      // Until its removal commits, a member may have the only other copy of committed entries.
      const { id, membership, committedMembership } = raft.status;
      const members = [...membership.members, ...committedMembership.members];
      return [...new Set(members.map((it) => it.id))].filter((it) => it !== id);
    },
    mayConvert() {
      const { id, membership } = raft.status;
      return (
        membership.members[Math.floor(clock.wallUs() / TURN_US) % membership.members.length]?.id ===
        id
      );
    },
    onError: (error) => report({ site: 'background', work: 'message store', error }),
  };
}

function judgeOf({ replica, lifecycle }: StoreHostParts, committedIndex: () => number): Judge {
  const { engine } = replica;
  const { state } = engine;
  return {
    releasesOf: releasesOf(state),
    collect: (entry, rows) => collectRows(state, entry, rows),
    testFor: (family) => rowTestFor(state, family),
    async settle() {
      // A leader's state is ahead of the commit index, and is discarded if those entries are lost.
      const index = state.closedIndex;
      while (replica.engine === engine && lifecycle.isActive) {
        if (committedIndex() >= index) return index;
        await new Promise<void>((resolve) => lifecycle.onNextChange(resolve));
      }
      return undefined;
    },
  };
}
