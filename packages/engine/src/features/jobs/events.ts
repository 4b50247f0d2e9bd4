// Changes the records of jobs with their messages. Deliveries, acks and removals name their cause. Whatever else
// moves a cursor is seen by its effect, so no command can pass a job and leave it open.

import { ACK_STATUS, EFFECT, EXIT, jobIdIn } from '@queen-ts/protocol';
import type {
  AckCommand,
  BlockSpan,
  CursorPutEffect,
  Effect,
  JobReport,
  Refused,
  SettleCommand,
} from '@queen-ts/protocol';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { isConflated } from '../../messaging/pop/leases.ts';
import type {
  AckReports,
  AckedBatch,
  GroupAt,
  GroupMessage,
  JobOfCopy,
  JobEvents,
  JobMarks,
  LateItems,
  NamedBatch,
  ReplayedLetter,
  TrimCause,
} from '../../state/job-events.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { hasCancelledIn } from './cancellation/skipped-places.ts';
import { isKeyTaken } from './catch-up.ts';
import { marksOf, startJobs } from './deliveries.ts';
import { retried } from './history/append.ts';
import { isAwaitedByCaller } from './history/child-ends.ts';
import { BatchLimits } from './suspension/batch-limits.ts';
import { moveWaiting } from './suspension/move-waiting.ts';
import { eachJobIn, fittingEnd, isAwaited, placeAt, rowNamed } from './places.ts';
import {
  clearProvisional,
  createCursorsLater,
  dropProvisionalCursor,
  isProvisional,
} from './cancellation/provisional-cursors.ts';
import {
  JOB_FLAG,
  concernsGroup,
  hasFlag,
  isDurable,
  isJobFor,
  isOpenState,
  isPending,
  isWithheld,
  leaseMark,
  priorityOfJob,
} from './records/record.ts';
import type { Job, JobPlace } from './records/record.ts';
import { completePlainJob } from './records/plain.ts';
import { isLetterOf, unarchiveSkipped, wasSecretJob } from './redelivered.ts';
import { delayedOffsetOf, noteRetryDelay } from './cancellation/retry-delays.ts';
import { fitError, fitProgress } from './records/room.ts';
import { hasCipher, isSecretJob } from './records/secrets.ts';
import { Jobs } from './records/state.ts';
import { JOB_ENDS, sweepJobs } from './sweep.ts';
import { leavePlaces, mayBeCancelled, noteStrayCopy } from './cancellation/tombstones.ts';
import {
  unblockGroup,
  unblockGroupsLater,
  unblockLater,
  unblockNextLater,
} from './cancellation/unblock.ts';
import {
  RESULT_GRACE_US,
  clearFlag,
  completeJob,
  endJob,
  lacksResult,
  storeJob,
  updateJob,
  withdrawCompletion,
} from './records/write.ts';
import type { Acked } from './records/write.ts';
import { refuseReports } from './refuse-reports.ts';

const HIDDEN_ERROR = "The error is encrypted: see the job's record";
const DROPPED_ERROR = 'The error is not stored: its job is encrypted, and has ended or moved';

type Report = JobReport | null | undefined;

export class JobTracker implements JobEvents {
  readonly #context: PlanContext;
  readonly #state: State;
  readonly #jobs: Jobs;
  /** While it is set, the cursor's effect is that of an ack. */
  #isSettling = false;

  constructor(context: PlanContext) {
    this.#context = context;
    this.#state = context.state;
    this.#jobs = context.state.feature(Jobs);
  }

  observe(effect: Effect): (() => void) | undefined {
    if (typeof effect.kind !== 'number' || !('group' in effect) || this.#isSettling)
      return undefined;
    if (effect.kind === EFFECT.GROUP_PUT) {
      const queue = this.#state.queues.get(effect.queue)!;
      return () => {
        // A job that names no group does not end because one group starts after it.
        if (effect.fromUs !== 0 && this.#jobs.places.namesGroup(queue.number, effect.name))
          this.abandoned(queue, 'subscription', effect.name);
        createCursorsLater(this.#context, queue.groupByName(effect.name)!);
      };
    }
    const group = this.#state.groups.get(effect.group);
    if (!group?.queue.jobCount || group.queue.isDeleted || !('partition' in effect))
      return undefined;
    const at = { group, row: this.#state.partitions.numbers.get(effect.partition) };
    const updateRecords = this.#observeGroup(at, effect);
    if (!this.#hasCancelled(at.row) && !isProvisional(this.#state, at)) return updateRecords;
    return () => {
      updateRecords?.();
      clearProvisional(this.#context, at);
      unblockNextLater(this.#context, at);
      // The lease of a cancelled job may now end sooner.
      if (effect.kind === EFFECT.HANDOUT_PUT)
        for (let i = 0; i < effect.count; i += 1)
          unblockLater(this.#context, at, effect.offset + i);
    };
  }

  #observeGroup(at: GroupAt, effect: Effect): (() => void) | undefined {
    if (effect.kind === EFFECT.CURSOR_PUT) return this.#observeCursor(at, effect);
    // An ack has told its job already.
    if (effect.kind === EFFECT.HANDOUT_SETTLE && effect.exit === EXIT.DROPPED)
      return () => this.#sweep(at, 'skipped', [effect.offset, effect.offset + effect.count]);
    if (effect.kind === EFFECT.HANDOUT_PUT && effect.claimId.every((word) => word === 0))
      return () => this.#giveBack(at, [effect.offset, effect.offset + effect.count], true);
    if (effect.kind !== EFFECT.CURSOR_DELETE && effect.kind !== EFFECT.HANDOUT_RESET)
      return undefined;
    const { cursors, handouts } = this.#state;
    const cursorRow = cursors.find(at.row, at.group.number);
    const next = cursors.next.get(cursorRow);
    const end = Math.max(
      handouts.fresh(cursorRow, next),
      cursors.deliveries.leaseToExclusive.get(cursorRow),
    );
    return () => this.#sweep(at, 'revoked', [next, end]);
  }

  #observeCursor(at: GroupAt, effect: CursorPutEffect): () => void {
    const state = this.#state;
    const { cursors } = state;
    const cursorRow = cursors.find(at.row, effect.group);
    const from =
      cursorRow === 0 ? seedOfGroup(state, at.group, at.row) : cursors.next.get(cursorRow);
    const endsLease =
      cursorRow !== 0 &&
      cursors.hasLease(cursorRow) &&
      cursors.leaseId(cursorRow).some((word, i) => word !== effect.leaseId[i]);
    const held = endsLease ? this.#heldRange(at, cursorRow) : undefined;
    const wasLive = endsLease && cursors.isLeased(cursorRow, state.nowUs);
    return () => {
      const retained = Math.max(from, state.partitions.logStart.get(at.row));
      this.#sweep(at, 'skipped', [retained, effect.next]);
      if (held !== undefined)
        this.#giveBack(at, [Math.max(held[0], effect.next), held[1]], wasLive);
    };
  }

  /** The messages that a cursor's lease has delivered, and that are not settled. */
  #heldRange({ group }: GroupAt, cursorRow: number): [number, number] {
    const { cursors } = this.#state;
    const end = cursors.deliveries.leaseToExclusive.get(cursorRow);
    return [
      end > 0 && isConflated(this.#state, group, cursorRow) ? end - 1 : cursors.heldFrom(cursorRow),
      end,
    ];
  }

  /** A delivery that neither failed nor expired does not count as an attempt. */
  #giveBack(at: GroupAt, range: readonly [number, number], isRefunded: boolean): void {
    eachJobIn(this.#state, at, range, (job) => {
      if (job.state !== 'running' || job.runner !== at.group.number) return;
      const attempts = Math.max(0, job.attempts - Number(isRefunded));
      updateJob(this.#context, job, {
        state: 'waiting',
        attempts,
        startedUs: attempts && job.startedUs,
      });
    });
  }

  #sweep(
    { group, row }: GroupAt,
    cause: 'acked' | 'skipped' | 'conflated' | 'revoked',
    [from, toExclusive]: readonly [number, number],
    acked?: Acked,
  ): void {
    sweepJobs(this.#context, group.queue.tenant, {
      cause,
      from: placeAt(this.#state, row, from),
      toExclusive,
      group: group.name,
      ...acked,
    });
  }

  #jobAt({ group, row }: GroupAt, offset: number): Job | undefined {
    const job = this.#jobs.at(placeAt(this.#state, row, offset));
    return job !== undefined && concernsGroup(job, group) ? job : undefined;
  }

  #hasCancelled(row: number): boolean {
    const state = this.#state;
    return state.skips.has(row) && hasCancelledIn(state, placeAt(state, row, 0));
  }

  #ownerOf(cursorRow: number): GroupAt {
    const { cursors, groups } = this.#state;
    return {
      group: groups.get(cursors.index.groupOf(cursorRow))!,
      row: cursors.index.partitionOf(cursorRow),
    };
  }

  fittingEnd(at: GroupAt, from: number, toExclusive: number, room: { bytes: number }): number {
    return fittingEnd(this.#state, at.row, [from, toExclusive], room);
  }

  batchEnd(at: GroupAt, from: number): number {
    return this.#state.feature(BatchLimits).endOf(at, from);
  }

  delivered(at: GroupAt, spans: readonly BlockSpan[], autoAck: boolean): JobMarks {
    return startJobs(this.#context, at, spans, autoAck);
  }

  marksOf(at: GroupAt, spans: readonly BlockSpan[]): JobMarks {
    return marksOf(this.#state, at, spans);
  }

  settling<T>({ cursorRow, command, marks }: AckedBatch, move: () => T): T {
    const { cursors, partitions } = this.#state;
    const at = this.#ownerOf(cursorRow);
    const from = Math.max(cursors.next.get(cursorRow), partitions.logStart.get(at.row));
    const [heldFrom, heldTo] = this.#heldRange(at, cursorRow);
    const isCompleted = (item: number): boolean => command.statuses[item] === ACK_STATUS.COMPLETED;
    const acker = heldTo > 0 ? leaseMark(cursors.leaseId(cursorRow)) : undefined;
    // No result follows an ack of whole leases. A job that the ack of a later message completes may still be running.
    const graceUs = 'kind' in command ? this.#state.nowUs + RESULT_GRACE_US : undefined;
    const leaseEndUs = heldTo && cursors.deliveries.leaseExpiresUs.get(cursorRow);
    const named = { acker, resultDueUs: graceUs };
    const overtaken = { acker, resultDueUs: graceUs && Math.max(graceUs, leaseEndUs) };
    // Failures come first, because a dead letter ends its job.
    marks.items.forEach((item, i) => {
      if (!isCompleted(item) && heldTo > 0)
        this.#noteSignal(this.#jobAt(at, marks.offsets[i]!), command, item);
    });
    let result: T;
    this.#isSettling = true;
    try {
      result = move();
    } finally {
      this.#isSettling = false;
    }
    const next = cursors.next.get(cursorRow);
    marks.items.forEach((item, i) => {
      const offset = marks.offsets[i]!;
      if (isCompleted(item) && offset >= from && offset < next)
        this.#complete(at, offset, command.reports?.[item], named);
    });
    this.#sweep(at, 'conflated', [from, Math.min(heldFrom, next)]);
    this.#sweep(at, 'acked', [Math.max(from, heldFrom), Math.min(next, heldTo || next)], overtaken);
    clearProvisional(this.#context, at);
    if (!cursors.hasLease(cursorRow)) {
      this.#giveBack(at, [Math.max(next, heldFrom), heldTo], true);
      if (next < heldTo) unblockGroup(this.#context, at, next);
    }
    if (this.#hasCancelled(at.row)) unblockNextLater(this.#context, at);
    return result;
  }

  allowsBatch(at: GroupAt): boolean {
    const state = this.#state;
    return (
      !isProvisional(state, at) &&
      !state.feature(BatchLimits).has(at) &&
      !state.skips.hasHeld(at.row) &&
      // The completion of such a job may cancel it.
      (this.#jobs.cancellingCount === 0 ||
        !this.#jobs.places.steppedFrom(placeAt(state, at.row, 0)))
    );
  }

  completingLease(cursorRow: number, named?: NamedBatch): void {
    const { cursors, partitions, nowUs } = this.#state;
    const at = this.#ownerOf(cursorRow);
    const [from, toExclusive] = this.#heldRange(at, cursorRow);
    const acked = {
      acker: leaseMark(cursors.leaseId(cursorRow)),
      resultDueUs: named && nowUs + RESULT_GRACE_US,
    };
    for (let offset = from; named?.reports && offset < toExclusive; offset += 1) {
      const report = named.reports[named.first + offset - from];
      if (report) this.#complete(at, offset, report, acked);
    }
    this.#sweep(at, 'acked', [Math.max(from, partitions.logStart.get(at.row)), toExclusive], acked);
  }

  settlingHandout(row: number, command: AckReports, item: number): number {
    const { handouts } = this.#state;
    const [at, offset] = [this.#ownerOf(handouts.cursorOf(row)), handouts.offset.get(row)];
    const [status, report] = [command.statuses[item]!, command.reports?.[item]];
    const acked = {
      acker: handouts.attempt.get(row) || undefined,
      resultDueUs: this.#state.nowUs + RESULT_GRACE_US,
    };
    if (status === ACK_STATUS.COMPLETED && this.#completePlain(at, offset, report, acked))
      return status;
    const job = this.#jobAt(at, offset);
    if (job?.state === 'completed') clearFlag(this.#context, job, JOB_FLAG.UNACKED);
    if (isWithheld(job)) return ACK_STATUS.COMPLETED;
    if (status !== ACK_STATUS.COMPLETED) this.#noteSignal(job, command, item);
    else if (isOpenState(job?.state)) completeJob(this.#context, job!, report, acked);
    return status;
  }

  /** Completes the job at an offset, if the group has an open one there. */
  #complete(at: GroupAt, offset: number, report: Report, acked: Acked): void {
    if (this.#completePlain(at, offset, report, acked)) return;
    const job = this.#jobAt(at, offset);
    if (isOpenState(job?.state)) completeJob(this.#context, job!, report, acked);
  }

  #completePlain({ group, row }: GroupAt, offset: number, report: Report, acked: Acked): boolean {
    const { queue, partition } = placeAt(this.#state, row, offset);
    const serial = this.#jobs.places.serialAt({ queue, partition, offset });
    return completePlainJob(
      this.#context,
      group,
      { queue, partition, offset, serial },
      report,
      acked,
    );
  }

  publicErrors({ cursorRow, command: { errors }, marks }: AckedBatch): AckReports['errors'] {
    if (errors === undefined || (this.#jobs.places.sealed.size === 0 && !hasCipher(this.#state)))
      return errors;
    const texts: (string | null)[] = [];
    const at = this.#ownerOf(cursorRow);
    marks.items.forEach((item, i) => {
      texts[item] = errors[item]! && this.#publicError(at, marks.offsets[i]!, errors[item]);
    });
    return texts;
  }

  #publicError(at: GroupAt, offset: number, text: string): string {
    const job = this.#jobAt(at, offset);
    if (job === undefined) return wasSecretJob(this.#state, at, offset) ? DROPPED_ERROR : text;
    return isSecretJob(this.#state, job) ? HIDDEN_ERROR : text;
  }

  /** Stores the error and progress of an item that does not complete its job. */
  #noteSignal(job: Job | undefined, { statuses, errors, reports }: AckReports, item: number): void {
    if (job === undefined || !isOpenState(job.state)) return;
    const text = errors?.[item];
    updateJob(this.#context, job, {
      state: statuses[item] === ACK_STATUS.RETRY ? job.state : 'waiting',
      error: text ? fitError(this.#context, job, text) : job.error,
      progress: fitProgress(this.#context, job, reports?.[item]?.progress),
    });
  }

  ackedLate({ reports, partitions, group }: AckCommand, { noops, noopOffsets }: LateItems): void {
    const { state, scope } = this.#context;
    for (let item = noops.indexOf(1); item >= 0; item = noops.indexOf(1, item + 1)) {
      const [report, offset, partition] = [
        reports?.[item],
        noopOffsets?.get(item),
        partitions[item]!,
      ];
      const row = scope.partitionRow(partition);
      const job =
        report?.id !== undefined
          ? this.#jobs.find(scope.tenant, report.id)
          : offset === undefined || row === 0
            ? undefined
            : this.#jobs.at(placeAt(state, row, offset));
      if (job === undefined || !lacksResult(job) || !isJobFor(job, group)) continue;
      const isNews = report?.result !== undefined || isPending(job);
      if (
        isNews &&
        job.places.some((it) => it.partition === partition && it.offset === (offset ?? it.offset))
      )
        completeJob(this.#context, job, report, { resultDueUs: state.nowUs + RESULT_GRACE_US });
    }
  }

  failedLate(batch: AckedBatch): string | undefined {
    const { cursorRow, command, marks } = batch;
    const at = this.#ownerOf(cursorRow);
    const [item, offset] = [marks.items[0]!, marks.offsets[0]!];
    const job = this.#jobs.at(placeAt(this.#state, at.row, offset));
    if (job?.state === 'completed' && job.runner === at.group.number)
      withdrawCompletion(this.#context, job);
    this.#noteSignal(this.#jobAt(at, offset), command, item);
    return this.publicErrors(batch)?.[item] ?? undefined;
  }

  refuseReports(commands: readonly (AckCommand | SettleCommand)[]): Refused | undefined {
    return refuseReports(this.#context, commands);
  }

  delayed(cursorRow: number, offset: number, untilUs: number): void {
    noteRetryDelay(this.#context, this.#ownerOf(cursorRow), offset, untilUs);
  }

  delayedOffset(at: GroupAt, cursorRow: number): number | undefined {
    return delayedOffsetOf(this.#state, at, cursorRow);
  }

  gaveUp({ partition, group, offset }: GroupMessage, error: string, letter: number): void {
    const { groups, partitions } = this.#state;
    const at = { group: groups.get(group)!, row: partitions.numbers.get(partition) };
    const job = at.group.queue.jobCount === 0 ? undefined : this.#jobAt(at, offset);
    if (job === undefined) return;
    if (isWithheld(job)) return void storeJob(this.#context, job, { ...job, letter });
    const stored = error.includes(HIDDEN_ERROR) ? job.error : fitError(this.#context, job, error);
    updateJob(this.#context, job, {
      state: 'failed',
      letter,
      error: stored,
    });
  }

  reportsFailure({ partition, group, offset }: GroupMessage): boolean {
    const { groups, partitions } = this.#state;
    const at = { group: groups.get(group)!, row: partitions.numbers.get(partition) };
    const job = at.group.queue.jobCount === 0 ? undefined : this.#jobAt(at, offset);
    return job !== undefined && isAwaitedByCaller(this.#jobs, job);
  }

  priorityOf(letter: ReplayedLetter, queue: QueueState, partition: string): number | undefined {
    const job = this.#jobOfLetter(letter, queue, partition);
    return job && priorityOfJob(job);
  }

  hasSteps(letter: ReplayedLetter, queue: QueueState, partition: string): boolean {
    const job = this.#jobOfLetter(letter, queue, partition);
    return job !== undefined && isDurable(job);
  }

  #jobOfLetter(letter: ReplayedLetter, queue: QueueState, partition: string): Job | undefined {
    const job = this.#jobs.find(queue.tenant, jobIdIn(letter.transactionId) ?? '');
    return job && isLetterOf(job, letter.number, queue.name, partition) ? job : undefined;
  }

  replayed(letter: ReplayedLetter, queue: QueueState, partition: string): void {
    const state = this.#state;
    const row = rowNamed(state, queue, partition);
    const place = placeAt(state, row, state.partitions.tail.get(row) - 1);
    const job = this.#jobOfLetter(letter, queue, partition);
    if (job === undefined)
      noteStrayCopy(this.#context, placeAt(state, letter.row, letter.offset), place);
    else this.#moveToCopy(job, queue, partition, place);
    unblockGroupsLater(this.#context, place);
  }

  #moveToCopy(job: Job, queue: QueueState, partition: string, place: JobPlace): void {
    leavePlaces(this.#context, job);
    // Erasure and grants go by these names, so they follow a message that leaves its partition.
    const name = queue.isReader || queue.isHidden ? undefined : queue.name;
    const listing =
      (name ?? job.queue) === job.queue ? 0 : this.#jobs.lists.listingFlag(job.tenant);
    // This frees the key if its holder is about to end.
    isKeyTaken(this.#context, job);
    updateJob(this.#context, job, {
      ...(job.state === 'failed' && retried(this.#context, job)),
      ...(name !== undefined && { queue: name, partition }),
      state: job.state === 'failed' ? 'waiting' : job.state,
      flags: job.flags | listing | JOB_FLAG.REPLAYED,
      places: [place],
      letter: 0,
      error: undefined,
      progress: undefined,
      extra: job.step > 0 ? job.extra : undefined,
    });
  }

  cannotRunAgain(id: string): boolean {
    const context = this.#context;
    const job = this.#jobs.find(context.scope.tenant, id);
    return job !== undefined && (hasFlag(job, JOB_FLAG.COMPENSATED) || isKeyTaken(context, job));
  }

  unsteppedEnd(at: GroupAt, from: number, toExclusive: number, countMax: number): number {
    let offset = from;
    for (let left = countMax; left > 0; left -= 1) {
      const found = this.#jobs.places.steppedFrom(placeAt(this.#state, at.row, offset));
      if (found === undefined || found.offset >= toExclusive) return toExclusive;
      if (this.#jobAt(at, found.offset) !== undefined) return found.offset;
      offset = found.offset + 1;
    }
    return offset;
  }

  isProvisional(at: GroupAt): boolean {
    return isProvisional(this.#state, at);
  }

  dropProvisionalCursor(group: GroupState): boolean {
    return dropProvisionalCursor(this.#context, group);
  }

  lostCursors(group: GroupState, delayUs = 0): void {
    createCursorsLater(this.#context, group, 0, delayUs);
  }

  moveWaiting(row: number): boolean {
    return moveWaiting(this.#context, row);
  }

  trimmed(row: number, from: number, cause: TrimCause): void {
    const state = this.#state;
    sweepJobs(this.#context, state.queueOf(row)!.tenant, {
      cause,
      from: placeAt(state, row, from),
      toExclusive: state.partitions.logStart.get(row),
    });
    if (!this.#hasCancelled(row)) return;
    for (const group of state.queueOf(row)!.groups) unblockNextLater(this.#context, { group, row });
  }

  abandoned(
    queue: QueueState,
    cause: Parameters<JobEvents['abandoned']>[1],
    group?: string,
    beforeUs = this.#state.nowUs + 1,
  ): void {
    if (queue.jobCount === 0) return;
    sweepJobs(this.#context, queue.tenant, {
      cause,
      from: { queue: queue.number, partition: 1, offset: 0 },
      group,
      beforeUs,
    });
  }

  routed(reader: QueueState, partition: number, offset: number, isCopied: boolean): JobOfCopy {
    const state = this.#state;
    const row = state.partitions.numbers.get(partition);
    const origin = placeAt(state, row, offset);
    const job =
      this.#jobs.at(origin) ?? (isCopied ? unarchiveSkipped(this.#context, origin) : undefined);
    const { group } = reader.routing!.route!;
    if (job === undefined) return isCopied && mayBeCancelled(state, origin) ? origin : 0;
    if (group !== undefined && !isJobFor(job, group)) return isCopied ? origin : 0;
    if (isCopied) return job.state === 'completed' ? 0 : job.serial;
    const name = job.group;
    if (name === undefined || !isOpenState(job.state) || reader.groupByName(name) === undefined)
      return 0;
    const mayGetIt = ({ queue }: { readonly queue: QueueState }): boolean =>
      queue !== reader &&
      (queue.groupByName(name) !== undefined || queue.routing!.readers.length > 0);
    const hasOtherWay = group === undefined && state.queueOf(row)!.routing!.readers.some(mayGetIt);
    if (!hasOtherWay && !isAwaited(state, job, Infinity))
      endJob(this.#context, job, ...JOB_ENDS.filtered);
    return 0;
  }

  copied(owner: JobOfCopy, reader: QueueState, partition: string, offset: number): void {
    const state = this.#state;
    const place = placeAt(state, rowNamed(state, reader, partition), offset);
    if (typeof owner === 'number') {
      const job = this.#jobs.get(owner)!;
      const { places } = job;
      // A reading queue may be deleted and created any number of times. A long list is checked for that less often.
      const kept =
        places.length > 8 && places.length % 64 !== 0
          ? places
          : places.filter(
              ({ queue }, i) => i === 0 || state.queues.get(queue)?.isDeleted === false,
            );
      storeJob(this.#context, job, { ...job, places: [...kept, place] });
    } else noteStrayCopy(this.#context, owner, place);
    unblockGroupsLater(this.#context, place);
  }
}
