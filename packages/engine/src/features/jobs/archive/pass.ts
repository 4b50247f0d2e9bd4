// Moves the finished jobs of a queue from memory to the archive. A pass goes from the newest job to the oldest, so the
// jobs that ended late wait for each other, and most pages cover a short range of serials.

import { JOB_STATES } from '@queen-ts/protocol';
import { byQueue, dueRows } from '../../../state/background/due-rows.ts';
import type { BackgroundWork } from '../../../state/background/work.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { chargeWork } from '../../../state/work.ts';
import { splitTableKey } from '../../../tables/table-keys.ts';
import { leavePlaces, mayReturn } from '../cancellation/tombstones.ts';
import { isKeptForParent } from '../dependencies/kept-children.ts';
import { mayStillRun, unlink } from '../dependencies/links.ts';
import { isYetToBePassed } from '../places.ts';
import { loggedBytes, sizeOfData } from '../records/data.ts';
import { BEYOND, SIDE, lastNumber, sideKey } from '../records/keys.ts';
import { ARCHIVE_GRACE_US } from '../records/lists.ts';
import type { QueueJobs } from '../records/lists.ts';
import {
  FIRST_END,
  JOB_FLAG,
  hasBriefEnd,
  hasFlag,
  hasMessageRow,
  isCancelledJob,
  isFinished,
  isNamed,
  isPipeline,
  mayRunAgain,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import type { ArchivedJob } from './page.ts';
import { archivedExpiryUs, writePage } from './pages.ts';

/** The jobs of a full page, and how long fewer wait for one. */
const PAGES = { jobsMax: 256, waitUs: 600_000_000 };

/** The most that a page takes with the data of its jobs. A larger job stays in memory, where its row is a small part of it. */
const PAGE_BYTES_MAX = 256 * 1024;

/** What a slot takes beside its record, and the effects for each place and link of its job. */
const SLOT_BYTES = 48;
const PLACE_BYTES = 96;

/** What each byte of a history's addresses counts as. It limits a page to about 500 reads of chunks. */
const READ_BYTES = 48;

/** How many jobs one item of background work looks at. */
const VISITS_MAX = 1024;

/** The pause after a pass for each job that must stay. It keeps the passes below 2% of the time. */
const PAUSE_PER_JOB_US = 100;

/** A job that must stay is looked at again after its age, within these bounds or an eighth of that age. */
const RECHECK_US_MIN = 1_000_000;

/** One pass over a queue. Only the leader has it. */
class Pass {
  position = FIRST_END;
  /** The highest serial that is yet to be visited. */
  serial = BEYOND;
  /** The jobs that were found for the next page. They may change before it is written. */
  found: number[] = [];
  /** The jobs that wait for a page, and those that must stay. */
  waitingCount = 0;
  stayingCount = 0;
  nextUs = Infinity;
}

class Passes {
  readonly byQueue = new WeakMap<QueueJobs, Pass>();
}

/** Queues take turns. */
export const ARCHIVE_PASSES: BackgroundWork = dueRows({
  job: 'job upkeep',
  table: (state) => state.feature(Jobs).lists.passes.table,
  turns: byQueue,
  itemsMax: VISITS_MAX,
  plan(context, { key }) {
    if (context.isDiskFull) return 'blocked';
    const { state, limits } = context;
    const [tenant, queue] = splitTableKey(key, 2);
    const { lists } = state.feature(Jobs);
    const own = lists.tallyOf({ tenant, queue: queue! })!;
    const passes = state.feature(Passes).byQueue;
    const pass = passes.get(own) ?? new Pass();
    // The jobs that end during the pass count towards the next.
    if (!passes.has(own)) own.endsToPass = -1;
    passes.set(own, pass);
    advance(context, own, pass);
    if (pass.position < JOB_STATES.length) return 'planned';
    passes.delete(own);
    const { jobsMax, waitUs } = limits.jobPages ?? PAGES;
    const endedCount = -1 - own.endsToPass;
    const waitingCount = pass.waitingCount + endedCount;
    own.endsToPass = waitingCount === 0 ? 1 : Math.max(0, jobsMax - waitingCount);
    own.passUs = state.nowUs + pass.stayingCount * PAUSE_PER_JOB_US;
    const soonUs = own.endsToPass === 0 ? ARCHIVE_GRACE_US : endedCount > 0 ? waitUs : Infinity;
    const nextUs = Math.min(pass.nextUs, state.nowUs + soonUs);
    lists.schedulePass(own, Math.max(own.passUs, nextUs, state.nowUs + ARCHIVE_GRACE_US));
    return 'planned';
  },
});

/** Writes at most one page. */
function advance(context: PlanContext, own: QueueJobs, pass: Pass): void {
  const { state, limits } = context;
  const { rows, lists } = state.feature(Jobs);
  const { jobsMax, waitUs } = limits.jobPages ?? PAGES;
  const page = new Filling(context, JOB_STATES[pass.position]!);
  for (const serial of pass.found.splice(0))
    if (page.offer(rows.rowOf(serial)) !== 'taken') pass.nextUs = state.nowUs;
  for (let left = VISITS_MAX; left > 0; left -= 1) {
    if (page.jobs.length === jobsMax) return page.write();
    const serial = lists.byState[pass.position]!.floor([own.list, pass.serial], 1)?.[1];
    if (serial === undefined) {
      pass.position += 1;
      pass.serial = BEYOND;
      const dueUs = Math.min(...page.jobs.map(({ job }) => job.updatedUs)) + waitUs;
      if (dueUs <= state.nowUs) return page.write();
      pass.waitingCount += page.jobs.length;
      pass.nextUs = Math.min(pass.nextUs, dueUs);
      return;
    }
    const row = rows.rowOf(serial);
    const ageUs = state.nowUs - rows.updatedUsOf(row);
    const result = ageUs < ARCHIVE_GRACE_US ? 'young' : page.offer(row);
    if (result === 'full') return page.write();
    pass.serial = serial - 1;
    if (result === 'taken') continue;
    pass[result === 'young' ? 'waitingCount' : 'stayingCount'] += 1;
    const recheckUs = Math.max(RECHECK_US_MIN, Math.min(ageUs, waitUs), Math.floor(ageUs / 8));
    pass.nextUs = Math.min(pass.nextUs, state.nowUs + (result === 'young' ? waitUs : recheckUs));
  }
  pass.found = page.jobs.map(({ job }) => job.serial);
}

/** The jobs for one page. */
class Filling {
  readonly jobs: ArchivedJob[] = [];
  readonly #context: PlanContext;
  readonly #state: Job['state'];
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(context: PlanContext, state: Job['state']) {
    this.#context = context;
    this.#state = state;
    this.#bytesMax = Math.min(PAGE_BYTES_MAX, context.limits.commandBytesMax / 8);
  }

  offer(row: number): 'taken' | 'stays' | 'full' {
    const { state, quarantine } = this.#context;
    const jobs = state.feature(Jobs);
    const job = row === 0 ? undefined : jobs.rows.get(row);
    chargeWork(state, 1);
    if (job?.state !== this.#state || mustStay(state, job)) return 'stays';
    if (!quarantine.admits({ tenant: job.tenant, name: job.queue }, () => job.id)) return 'stays';
    const dependencies = hasFlag(job, JOB_FLAG.DEPENDENT)
      ? jobs.listOf(job, SIDE.DEPENDENCIES).slice()
      : undefined;
    const children = isPipeline(job) ? jobs.listOf(job, SIDE.CHILDREN).slice() : undefined;
    const bytes =
      SLOT_BYTES +
      jobs.rows.sizeOf(row) +
      loggedBytes(job) +
      (job.history?.chunks.length ?? 0) * READ_BYTES +
      3 * (sizeOfData(dependencies) + sizeOfData(children)) +
      (job.state === 'completed' ? 0 : job.places.length * PLACE_BYTES);
    if (bytes > this.#bytesMax) return 'stays';
    if (this.#bytes + bytes > this.#bytesMax) return 'full';
    this.#bytes += bytes;
    this.jobs.push({ job, dependencies, children });
    return 'taken';
  }

  /** The side rows of the jobs go with them. Other rows stand for the places that a seek or a replay can still reach. */
  write(): void {
    const context = this.#context;
    const { side } = context.state.feature(Jobs);
    for (const { job, dependencies, children } of this.jobs) {
      if ((mayRunAgain(job) && !hasBriefEnd(job)) || isCancelledJob(job))
        leavePlaces(
          context,
          job,
          job.places.filter((it) => mayReturn(context.state, it)),
        );
      if ((dependencies ?? children) && !mayRunAgain(job)) unlink(context, job);
      const link =
        job.state === 'completed' &&
        job.parent !== 0 &&
        sideKey(job.tenant, SIDE.READER, job.serial, job.parent);
      if (link && side.get(link) !== undefined) setSide(context, link);
      const key = job.alias && sideKey(job.tenant, SIDE.ALIAS, ...job.alias);
      const row = key && side.get(key);
      if (row && lastNumber(row.value) === job.serial) setSide(context, key);
      if (dependencies) setSide(context, sideKey(job.tenant, SIDE.DEPENDENCIES, job.serial));
      if (children) setSide(context, sideKey(job.tenant, SIDE.CHILDREN, job.serial));
    }
    writePage(context, this.jobs);
  }
}

/** Whether the leader has yet to act on a job that has ended, or looks for it in memory. */
function mustStay(state: State, job: Job): boolean {
  if (!isFinished(job) || job.blockers > 0 || hasMessageRow(job)) return true;
  if (hasFlag(job, JOB_FLAG.UNACKED)) return true;
  if (archivedExpiryUs(state, job) <= state.nowUs + RECHECK_US_MIN) return true;
  if (isCancelledJob(job) && isYetToBePassed(state, job)) return true;
  if (!isNamed(job)) return false;
  const jobs = state.feature(Jobs);
  const { tenant, serial, parent, step } = job;
  // A cancellation finds open descendants through their ancestors in memory, and a retry may open a child again.
  if (step > 0 && jobs.lists.byParent.first([serial])) return true;
  const mayOpen = parent !== 0 && mayRunAgain(job) && !hasFlag(job, JOB_FLAG.CALLED);
  if (mayOpen && (step > 0 || jobs.get(parent)?.parent)) return true;
  const reader = jobs.firstEdge(tenant, SIDE.READER, serial);
  // `keepFinishedJobs` would bring a job that it cannot remove back into memory at once.
  const isCounted = state.tenants.queuesOf(tenant).get(job.queue)?.options.keepFinishedJobs;
  if (isCounted && ((reader && mayStillRun(jobs, reader)) || isKeptForParent(jobs, job)))
    return true;
  return (
    jobs.firstEdge(tenant, SIDE.WAITER, serial) !== undefined ||
    (reader !== undefined && jobs.isPending(lastNumber(reader)))
  );
}
