// Finds out that this node was removed. A leader sends nothing to a former member, so that node must ask.

import type { Clock } from '@queen-ts/base';
import type { Member, NodeId, NodeView, Scheduler } from '@queen-ts/cluster';
import type { Logger } from 'pino';

const CHECK_US = 250_000;
const VIEW_US = 1_000_000;

/** Asks the other members while this node has no leader. */
export class RemovalWatch {
  readonly #member: Member;
  readonly #parts: { readonly clock: Clock; readonly log: Logger };
  #cancel: (() => void) | undefined;

  constructor(member: Member, parts: { readonly clock: Clock; readonly log: Logger }) {
    this.#member = member;
    this.#parts = parts;
  }

  start(scheduler: Scheduler): void {
    if (this.#member.transport === undefined) return;
    this.#cancel = scheduler.after(CHECK_US, () => {
      this.start(scheduler);
      this.#check();
    });
  }

  stop(): void {
    this.#cancel?.();
  }

  #check(): void {
    const { local, admin, isRemoved } = this.#member;
    if (local.leaderId !== 0 || local.isMirror === true || isRemoved) return;
    const deadlineUs = this.#parts.clock.monotonicUs() + VIEW_US;
    for (const { nodeId } of admin.view().members)
      admin.viewOf(nodeId as NodeId, deadlineUs).then(
        (view) => this.#compare(view),
        () => {},
      );
  }

  #compare({ members, membershipIndex, commitIndex }: NodeView): void {
    const { local, isRemoved } = this.#member;
    const own = local.raftStatus;
    // After a restart `membershipIndex` is 0, so it cannot tell whose membership is newer.
    const isFinal = commitIndex >= Math.max(membershipIndex, own.membershipIndex, own.commitIndex);
    if (!isFinal || isRemoved || local.leaderId !== 0 || members.some((it) => it.nodeId === own.id))
      return;
    this.#member.noteRemoval();
    this.#parts.log.warn('this node was removed from its cluster, and refuses requests: stop it');
  }
}
