// Disk usage reports: each member sends its own to the leader once a second. Members that do not
// vote, or have not reported for a while, cannot close the disk gate. Nor can one that needs a
// snapshot: it stores no new entries, and holds two copies of the data while it receives one.

import type { Clock } from '@queen-ts/base';
import { votersOf } from '@queen-ts/raft';
import type { NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import type { DiskGate } from '../node/disk-gate.ts';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';
import type { CallTransport, DiskCall } from '../transport/calls/peer-calls.ts';

/** How long a report stays valid, in microseconds: several reporting periods. */
const REPORT_US = 10_000_000;

/** The timeout of a report, in microseconds. It is short because the next one follows soon. */
const SEND_US = 1_000_000;

/** Dependencies of {@link DiskReports}. */
export interface DiskReportsParts {
  readonly local: Pick<NodeBroker, 'isLeader' | 'leaderId' | 'raftStatus'>;
  /** Undefined for a standalone node. */
  readonly transport: CallTransport | undefined;
  readonly gate: DiskGate;
  readonly clock: Clock;
}

/** Sends this node's disk usage to the leader and, on the leader, collects that of the voters. */
export class DiskReports {
  readonly #parts: DiskReportsParts;
  /** When each member last reported, in monotonic microseconds. */
  readonly #heardUs = new Map<number, number>();
  #isSending = false;

  constructor(parts: DiskReportsParts) {
    this.#parts = parts;
  }

  /** Reports the used fraction of this node's disk, in [0, 1]. Call it periodically. */
  report(used: number): void {
    const { local, gate } = this.#parts;
    const { id } = local.raftStatus;
    gate.report({ nodeId: id, used });
    gate.retain(local.isLeader ? [id, ...this.#heardVoters()] : [id]);
    if (!local.isLeader && local.leaderId !== 0) this.#send(local.leaderId, used);
  }

  /** Records another member's report. */
  heard(from: NodeId, { used }: DiskCall): void {
    const { local, gate, clock } = this.#parts;
    if (!local.isLeader || !this.#storingVoters().includes(from)) return;
    this.#heardUs.set(from, clock.monotonicUs());
    gate.report({ nodeId: from, used });
  }

  /** The voters that can follow the log. */
  #storingVoters(): readonly NodeId[] {
    const { membership, peers, firstIndex } = this.#parts.local.raftStatus;
    const behind = peers.filter(
      ({ state, matchIndex }) => state !== 'replicate' && matchIndex + 1 < firstIndex,
    );
    return votersOf(membership).filter((id) => !behind.some((peer) => peer.id === id));
  }

  #heardVoters(): readonly number[] {
    const { clock } = this.#parts;
    const sinceUs = clock.monotonicUs() - REPORT_US;
    const voters = this.#storingVoters();
    for (const [id, atUs] of this.#heardUs) {
      if (atUs < sinceUs || !voters.includes(id as NodeId)) this.#heardUs.delete(id);
    }
    return [...this.#heardUs.keys()];
  }

  #send(leader: NodeId, used: number): void {
    const { transport, clock } = this.#parts;
    if (transport === undefined || this.#isSending) return;
    this.#isSending = true;
    const body: DiskCall = { used };
    const deadlineUs = clock.monotonicUs() + SEND_US;
    callPeer(transport, leader, { kind: CALL.DISK, body, deadlineUs })
      // A lost report is replaced by the next one.
      .catch(() => {})
      .finally(() => {
        this.#isSending = false;
      });
  }
}
