// Changes the jobs whose data was lost with damaged storage, so that no row keeps its address.

import { encodeUtf8, FAMILY } from '@queen-ts/base';
import type { Effect } from '@queen-ts/protocol';
import { PAGE_PERIOD } from '../../features/jobs/archive/hash-index.ts';
import { decodePage } from '../../features/jobs/archive/page.ts';
import { pageRemoval } from '../../features/jobs/archive/pages.ts';
import { chunksOf } from '../../features/jobs/history/history.ts';
import { addressOf } from '../../features/jobs/records/data.ts';
import { encodeChange } from '../../features/jobs/records/delta.ts';
import { DATA_SIDES, SIDE, lastNumber, sideKey } from '../../features/jobs/records/keys.ts';
import {
  DATA_FIELDS,
  hasMessageRow,
  isOpenState,
  isSuspended,
  jobExpiryUs,
  mayRunAgain,
} from '../../features/jobs/records/record.ts';
import type { Job } from '../../features/jobs/records/record.ts';
import { plainError } from '../../features/jobs/records/secrets.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { flagsWithPhase } from '../../features/jobs/records/phase.ts';
import type { Survey } from './survey.ts';

/** It names no job, so reading the results of the dependencies fails. */
const LOST_LIST = encodeUtf8('[["lost",0]]');

const lossOf = (what: string): Uint8Array =>
  plainError(`its ${what} was lost with damaged storage`);

export function* lostJobData(survey: Survey): Generator<Effect> {
  const jobs = survey.state.feature(Jobs);
  const { rows, side, loggedCount } = jobs;
  const isLost = (stored: Uint8Array | undefined): boolean => {
    const address = addressOf(stored);
    return address !== undefined && survey.isLost(FAMILY.TIMERS, address);
  };
  yield* lostPages(survey);
  for (const old of loggedCount === 0 ? [] : rows.jobs()) {
    const { tenant, queue, id, serial } = old;
    const fields = DATA_FIELDS.filter((it) => isLost(old[it]));
    const sides = DATA_SIDES.filter((it) => isLost(side.get(sideKey(tenant, it, serial))?.value));
    const lostHistory = chunksOf(old.history).some((it) => survey.isLost(FAMILY.TIMERS, it));
    if (fields.length + sides.length === 0 && !lostHistory) continue;
    // The next step must not run without its state.
    if (old.step > 0 && fields.includes('extra')) sides.push(SIDE.CHILDREN);
    survey.note({ kind: 'jobData', tenant, queue, name: id, offset: null, count: 1 });
    let job: Job = { ...old, ...Object.fromEntries(fields.map((it) => [it, undefined])) };
    const deadlineUs = jobs.deadlineOf(old);
    let dueUs = deadlineUs === Infinity ? undefined : deadlineUs;
    if (fields.includes('error')) job = { ...job, error: lossOf('error') };
    if (fields.includes('result') && job.state === 'completed')
      job = {
        ...job,
        flags: flagsWithPhase(job),
        error: lossOf('result'),
      };
    if (lostHistory) job = { ...job, history: undefined };
    const lostMessage = sides.includes(SIDE.MESSAGE);
    // Without its history, a job would repeat its steps.
    if (lostMessage || (lostHistory && (isOpenState(old.state) || mayRunAgain(old)))) {
      const updatedUs = Math.max(job.updatedUs, survey.state.nowUs);
      if (hasMessageRow(old) && !lostMessage) sides.push(SIDE.MESSAGE);
      job = {
        ...job,
        phase: 'finished',
        state: lostMessage ? 'removed' : 'cancelled',
        places: hasMessageRow(old) ? [] : job.places,
        error: lossOf(lostMessage ? 'message' : 'history'),
        updatedUs,
        finishedUs: updatedUs,
      };
      job = { ...job, flags: flagsWithPhase(job) };
      for (const { queue: number, partition, offset } of isSuspended(old) ? old.places : []) {
        const key = sideKey(tenant, SIDE.RESUME, number, partition, offset);
        yield { kind: 'jobSideSet', key, value: new Uint8Array(0), dueUs: 1 };
      }
      dueUs = jobExpiryUs(job);
      // Its dependents fail.
      yield {
        kind: 'jobSideSet',
        key: sideKey(tenant, SIDE.ENDED, serial),
        value: encodeUtf8(id),
        dueUs: 1,
      };
    }
    yield { kind: 'jobChange', bytes: encodeChange({ old, job, dueUs }).slice() };
    for (const kind of sides) {
      const rest = kind === SIDE.MESSAGE ? undefined : LOST_LIST;
      yield {
        kind: 'jobSideSet',
        key: sideKey(tenant, kind, serial),
        value: rest,
        dueUs: undefined,
      };
    }
  }
}

/** The records of a lost page are gone with their ids, so only the hash index knows its entries. */
function* lostPages(survey: Survey): Generator<Effect> {
  const { pages, hashes } = survey.state.feature(Jobs).archive;
  const lost = Array.from(pages.rows(), (it) => decodePage(lastNumber(it.key), it.value)).filter(
    (it) => survey.isLost(FAMILY.TIMERS, it),
  );
  const entries = new Map(lost.map(({ number }) => [number % PAGE_PERIOD, [] as number[]]));
  for (const [hash, page] of lost.length > 0 ? hashes.entries() : []) entries.get(page)?.push(hash);
  for (const page of lost) {
    const { tenant, queue, state, count, number } = page;
    survey.note({ kind: 'finishedJobs', tenant, queue, name: state, offset: null, count });
    yield pageRemoval(page, entries.get(number % PAGE_PERIOD)!);
  }
}
