// The common case of a pop: idle cursors whose next messages nothing holds back. Their claims are collected in
// columns and become one effect (ADR 0058). Every other partition goes to `claimPartition`.

import { EFFECT } from '@queen-ts/protocol';
import { PartitionPauses } from '../../state/partition-pauses.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { prefetchReady } from '../../state/prefetch.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { allowsBatches, Completions } from '../groups/completions.ts';
import { seedOfGroup } from '../groups/create.ts';
import { limitForJobs, recordClaim, takeWithinBudget } from './budget.ts';
import { leaseEndUs } from './claiming.ts';
import type { Claiming } from './claiming.ts';
import { holdsForeignKey } from './foreign-key.ts';
import { noteLimited } from './solo.ts';

/** The first deliveries of one pop to one group. */
export class FirstDeliveries {
  readonly #context: PlanContext;
  readonly #claiming: Claiming;
  readonly #group: GroupState;
  readonly #isEnabled: boolean;
  /** Undefined if the group has no paused partition. */
  readonly #pauses: PartitionPauses | undefined;
  /** Collects the claims of a pop that commits on delivery. */
  readonly #completions: Completions;
  /** The columns of the lease effect. */
  readonly #partitions: number[] = [];
  readonly #froms: number[] = [];
  readonly #sizes: number[] = [];
  /**
   * The partitions left until the next prefetch. The first waits for one claim, which shows a claim's typical
   * size.
   */
  #untilPrefetch = 2;

  constructor(context: PlanContext, claiming: Claiming, group: GroupState) {
    const { queue } = group;
    this.#context = context;
    this.#claiming = claiming;
    this.#group = group;
    this.#completions = new Completions(context);
    const pauses = context.state.feature(PartitionPauses);
    this.#pauses = pauses.covers(group) ? pauses : undefined;
    // The partition at `soloOrdinal` may come up twice in one pop.
    this.#isEnabled =
      allowsBatches(group) &&
      group.soloOrdinal < 0 &&
      claiming.partitionRate === undefined &&
      queue.delayUs === 0 &&
      queue.windowUs === 0;
  }

  /**
   * Claims from a partition if this is the common case. Returns false, having changed nothing, if it is not.
   * @param seed where a new cursor starts. Undefined means where the group's subscription does.
   */
  claim(row: number, seed: number | undefined): boolean {
    if (!this.#isEnabled) return false;
    if (--this.#untilPrefetch === 0) this.#prefetch();
    const { state, jobs } = this.#context;
    const { cursors, partitions } = state;
    const claiming = this.#claiming;
    const group = this.#group;
    if (this.#pauses?.get(group, row, state.nowUs) !== undefined) return false;
    const cursorRow = cursors.find(row, group.number);
    if (cursorRow !== 0 && !cursors.isIdle(cursorRow)) return false;
    const from =
      cursorRow === 0 ? (seed ?? seedOfGroup(state, group, row)) : cursors.next.get(cursorRow);
    const tail = partitions.tail.get(row);
    if (from >= tail || from < partitions.logStart.get(row)) return false;
    if (state.skips.count({ group, row }, from) > 0) return false;
    const hasJobs = group.queue.jobCount > 0;
    // A cursor that starts after the subscription does skips jobs, which only its own effect shows.
    if (hasJobs && cursorRow === 0 && from !== seedOfGroup(state, group, row)) return false;
    if (hasJobs && !jobs.allowsBatch({ group, row })) return false;
    const end = hasJobs ? this.#fittingEnd(row, from, tail) : tail;
    const taken = takeWithinBudget(this.#context, claiming, row, from, end);
    if (holdsForeignKey(state, claiming.command, row, taken.spans)) return false;
    const marks = hasJobs
      ? jobs.delivered({ group, row }, taken.spans, claiming.command.autoAck ? 'autoAck' : 'lease')
      : undefined;
    const partition = partitions.number.get(row);
    if (claiming.command.autoAck) this.#completions.move(group, partition, taken.toExclusive);
    else {
      this.#partitions.push(partition);
      this.#froms.push(from);
      this.#sizes.push(taken.toExclusive - from);
    }
    recordClaim(
      state,
      claiming,
      { queue: group.queue, row, from, end: tail, attempt: 1, jobs: marks },
      taken,
    );
    if (hasJobs && !this.#context.hasRoom()) claiming.bytesLeft = 0;
    return true;
  }

  #fittingEnd(row: number, from: number, tail: number): number {
    const { jobs, roomBytes: bytes } = this.#context;
    limitForJobs(this.#claiming);
    const wanted = Math.min(tail, from + this.#claiming.messagesLeft);
    return jobs.fittingEnd({ group: this.#group, row }, from, wanted, { bytes });
  }

  /** The partitions whose lease {@link finish} will write. */
  get pendingLeases(): number {
    return this.#partitions.length;
  }

  /** Emits and applies the claims. Call it once, at the end. */
  finish(): void {
    this.#completions.flush();
    const partitions = this.#partitions;
    if (partitions.length === 0) return;
    const { state } = this.#context;
    const claiming = this.#claiming;
    const { queue, number: group } = this.#group;
    this.#context.emit({
      kind: EFFECT.CURSORS_LEASE,
      group,
      leaseId: claiming.command.leaseId,
      leaseExpiresUs: leaseEndUs(state, claiming, queue),
      worker: claiming.command.shared?.worker ?? 0,
      partitions,
      froms: this.#froms,
      sizes: this.#sizes,
    });
    noteLimited(state, claiming, this.#group, state.partitions.numbers.get(partitions[0]!));
  }

  /** Prefetches as many ready partitions as the rest of the budget will probably take. */
  #prefetch(): void {
    const { claims, messageCount, messagesLeft, partitionsLeft } = this.#claiming;
    const expected = Math.ceil((messagesLeft * (claims.length + 1)) / (messageCount + 1));
    const wanted = Math.min(expected, partitionsLeft);
    this.#untilPrefetch = 1 + prefetchReady(this.#context.state, this.#group, wanted);
  }
}
