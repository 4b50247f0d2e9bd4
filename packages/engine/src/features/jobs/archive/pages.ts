// Writes the pages of the archive, and takes jobs out of them. A page is never changed on disk: its row marks a slot
// as vacated, and the page is written again later or is dropped with its last job.

import { ByteWriter } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { isKeptForParent } from '../dependencies/kept-children.ts';
import { copiedHistory } from '../history/chunks.ts';
import { addressOf, appendData, loadData, loggedBytes } from '../records/data.ts';
import { SIDE, hashOfId, hashOfSerial, numbersKey, serialKey, sideKey } from '../records/keys.ts';
import { DATA_FIELDS, JOB_FLAG, hasFlag, isNamed, jobExpiryUs } from '../records/record.ts';
import type { Job, JobDraft } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { archivedIn, encodePage, filterOf, writeSlot } from './page.ts';
import type { ArchivedJob, JobPage, Slot } from './page.ts';
import { hashOfAlias } from './state.ts';

/** A record may outlast its expiry by this long, so that those of a busy queue go with their page. */
export const EXPIRY_SLACK_US = 1_000_000;

/** How long the data of a vacated slot stays on disk, unless its page goes before. */
const REWRITE_US = 3_600_000_000;

/** The shortest time for which a child beyond its expiry is written to a page. */
const KEPT_US_MIN = 3_600_000_000;

/** The work of moving a job to a page. */
const JOB_WORK = WORK.ROW;

const NO_BYTES = new Uint8Array(0);

type Times = Pick<Slot, 'finishedUs' | 'expiryUs'>;
type Changes = Partial<Pick<EffectOf<'jobPage'>, 'filter' | 'added' | 'removed' | 'taken'>>;

/** Whether a row may name a finished job by its serial. Most jobs are found by their id alone, and take half the memory. */
function needsSerial(job: Job): boolean {
  const isLinkable = job.state !== 'completed' || job.key !== undefined || job.places.length > 1;
  return isLinkable || isNamed(job) || hasFlag(job, JOB_FLAG.REPLAYED);
}

/** When a page looks at a job again. A child that its parent still needs stays on disk, for as long again as it has so far. */
export function archivedExpiryUs(state: State, job: Job): number {
  const { nowUs } = state;
  const [ownUs, keptUs] = [jobExpiryUs(job), nowUs + Math.max(KEPT_US_MIN, nowUs - job.finishedUs)];
  return job.parent !== 0 && ownUs < keptUs && isKeptForParent(state.feature(Jobs), job)
    ? keptUs
    : ownUs;
}

/** The hash under which a page's filter has the jobs of a partition name. */
export function hashOfPartition(state: State, tenant: string, partition: string): number {
  return hashOfId(state, tenant, partition);
}

/** Writes a page. Its jobs have one queue and state. They leave memory, unless the page replaces `old`. */
export function writePage(context: PlanContext, list: readonly ArchivedJob[], old?: JobPage): void {
  const { state, payload } = context;
  const jobs = state.feature(Jobs);
  const { archive, rows } = jobs;
  const { tenant, queue, state: end } = list[0]!.job;
  const serials = list.map(({ job }) => job.serial);
  const times = list.map(({ job }) => ({
    finishedUs: job.finishedUs,
    expiryUs: archivedExpiryUs(state, job),
  }));
  const baseUs = Math.min(...serials, oldestOf(times));
  const [blockStart, out] = [payload.length, new ByteWriter({ capacity: 160 * list.length })];
  const [added, partitions, shared] = [[] as number[], new Set<string>(), new Set<number>()];
  const keepers = new Set<number>();
  out.varint(baseUs);
  list.forEach((archived, i) => {
    const { job } = archived;
    const { serial, alias } = job;
    const idHash = old ? hashOfId(state, tenant, job.id) : rows.idHashOf(rows.rowOf(serial));
    const aliasHash = alias ? hashOfAlias(alias) : 0;
    const { finishedUs, expiryUs } = times[i]!;
    const slot = { serial, idHash, aliasHash, finishedUs, expiryUs };
    writeSlot(out, baseUs, slot, withCopiedData(context, archived));
    added.push(idHash);
    if (alias) added.push(aliasHash);
    if (needsSerial(job) || (old && archive.hashes.has(hashOfSerial(state, serial), old.number)))
      added.push(hashOfSerial(state, serial));
    if (end !== 'erased') partitions.add(job.partition);
    if (job.parent !== 0) shared.add(hashOfSerial(state, job.parent));
    if (expiryUs > jobExpiryUs(job)) keepers.add(job.parent);
  });
  for (const it of partitions) shared.add(hashOfPartition(state, tenant, it));
  const dataSize = payload.length - blockStart;
  payload.raw(out.written());
  const page = {
    number: old?.number ?? archive.lastNumber + 1,
    state: end,
    tenant,
    queue,
    count: list.length,
    hashCount: added.length,
    firstSerial: Math.min(...serials),
    lastSerial: Math.max(...serials),
    oldestUs: oldestOf(times),
    rewriteUs: 0,
    entryIndex: state.entryIndex,
    blockStart,
    blockSize: payload.length - blockStart,
    dataSize,
    vacated: NO_BYTES,
  };
  chargeWork(state, list.length * JOB_WORK);
  const [recordStart, recordSize] = [blockStart, page.blockSize];
  context.emit({ kind: 'jobData', serial: 0, recordStart, recordSize, page: page.number });
  if (old === undefined) jobs.taken = list.map(({ job }) => job);
  const from = old ? { removed: hashesOf(state, old) } : { taken: serials };
  putPage(context, page, deadlineOf(page, times), { filter: filterOf(shared), added, ...from });
  for (const parent of keepers) {
    const key = sideKey(tenant, SIDE.KEEPER, parent, page.number);
    if (jobs.side.get(key) === undefined)
      context.emit({ kind: 'jobSideSet', key, value: numbersKey(0), dueUs: undefined });
  }
}

/** Copies the data that lies elsewhere in the log, so that all of it lasts as long as the page. */
function withCopiedData(context: PlanContext, archived: ArchivedJob): ArchivedJob {
  const { dependencies, children } = archived;
  if (loggedBytes(archived.job) === 0 && (dependencies ?? children) === undefined) return archived;
  const copy = (stored: Uint8Array | undefined): Uint8Array | undefined => {
    if (addressOf(stored) === undefined) return stored;
    chargeWork(context.state, WORK.ROW);
    return appendData(context, loadData(context.state, stored!));
  };
  const job: JobDraft = { ...archived.job };
  for (const name of DATA_FIELDS) job[name] = copy(job[name]);
  job.history = copiedHistory(context, job.history);
  return { job, dependencies: copy(dependencies), children: copy(children) };
}

/** Takes jobs out of a page. With `rewrites`, or once its time has come, it writes the page again without their data. */
export function vacate(
  context: PlanContext,
  page: JobPage,
  gone: readonly Slot[],
  rewrites = false,
): void {
  const { state } = context;
  const { archive } = state.feature(Jobs);
  state.blocks.waits.jobPages += 1;
  const vacated = new Uint8Array(Math.ceil(archive.allSlots(page).length / 8));
  vacated.set(page.vacated);
  for (const { position } of gone) vacated[position >> 3]! |= 1 << (position & 7);
  const rest = archive.slots({ ...page, vacated });
  if (rest.length === 0) return dropPage(context, page);
  if (rest.length === archive.allSlots(page).length) return;
  const rewriteUs = page.rewriteUs || state.nowUs + REWRITE_US;
  if (rewrites || rewriteUs <= state.nowUs) return writePage(context, rest.map(archivedIn), page);
  const changed = { ...page, count: rest.length, oldestUs: oldestOf(rest), rewriteUs, vacated };
  putPage(context, changed, deadlineOf(changed, rest), {});
}

/** Removes a page with all its jobs. */
export function dropPage(context: PlanContext, page: JobPage): void {
  const removed = hashesOf(context.state, page);
  chargeWork(context.state, removed.length);
  context.emit(pageRemoval(page, removed));
}

export function pageRemoval({ number }: JobPage, removed: number[]): EffectOf<'jobPage'> {
  const none = { value: undefined, dueUs: undefined, filter: undefined };
  return { kind: 'jobPage', number, ...none, added: [], removed, taken: [] };
}

/** Lets the archive find one of its jobs by its serial. */
export function addSerial(context: PlanContext, page: JobPage, serial: number): void {
  const { archive } = context.state.feature(Jobs);
  const hash = hashOfSerial(context.state, serial);
  if (archive.hashes.has(hash, page.number)) return;
  const changed = { ...page, hashCount: page.hashCount + 1 };
  const { deadlineUs } = archive.pages.get(serialKey(page.number))!;
  putPage(context, changed, deadlineUs, { added: [hash] });
}

/** Whether any row may name a job of a page by its serial. */
export function mayBeLinked(state: State, page: JobPage): boolean {
  return page.hashCount > state.feature(Jobs).archive.allSlots(page).length;
}

/** The entries of a page in the hash index. */
function hashesOf(state: State, page: JobPage): number[] {
  const { archive } = state.feature(Jobs);
  const slots = archive.allSlots(page);
  const hashes = slots.map(({ idHash }) => idHash);
  if (!mayBeLinked(state, page)) return hashes;
  for (const { serial, aliasHash } of slots) {
    const hash = hashOfSerial(state, serial);
    if (aliasHash !== 0) hashes.push(aliasHash);
    if (archive.hashes.has(hash, page.number)) hashes.push(hash);
  }
  return hashes;
}

function putPage(context: PlanContext, page: JobPage, dueUs: number, changes: Changes): void {
  chargeWork(context.state, WORK.ROW);
  context.emit({ ...pageRemoval(page, []), value: encodePage(page), dueUs, ...changes });
}

function deadlineOf({ rewriteUs }: JobPage, jobs: readonly Times[]): number {
  const expiries = jobs.map(({ expiryUs }) => expiryUs);
  const dueUs = Math.min(Math.max(...expiries), Math.min(...expiries) + EXPIRY_SLACK_US);
  return Math.min(dueUs, rewriteUs || Infinity);
}

function oldestOf(jobs: readonly Times[]): number {
  return Math.min(...jobs.map(({ finishedUs }) => finishedUs));
}
