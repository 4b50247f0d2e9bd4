// Connects jobs to the engine (ADR 0099).

import { decodeUtf8 } from '@queen-ts/base';
import { decodeRun } from '../../migrations/job-runs/index.ts';
import type { FrozenEffects } from '../../state/feature-types.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { JobLimits } from '../../state/job-limits.ts';
import type { State } from '../../state/state.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import { decodePage } from './archive/page.ts';
import { ARCHIVE_PASSES } from './archive/pass.ts';
import { applyRanges, applyRun } from './ranges/plain-jobs.ts';
import { planJobs, prepareJobs } from './submit/admit.ts';
import { planChangeJob } from './change.ts';
import { planRetryJob } from './dependencies/repair.ts';
import { planCalls } from './history/calls.ts';
import { planEvent } from './history/events.ts';
import { planWrites } from './history/write.ts';
import { JOB_UPKEEP } from './due.ts';
import { KEEP_FINISHED, PAGE_EXPIRY, planRemoveJobs } from './finished.ts';
import { pageCountOf, pagesOf } from './records/checkpoint.ts';
import { WIDE, lastNumber } from './records/keys.ts';
import { HELD_JOBS, removeTenantJobs } from './removal.ts';
import { planUnblock } from './suspension/blocked.ts';
import { Jobs } from './records/state.ts';
import { FAIL_PIPELINES, PIPELINE_REFUSAL } from '../../migrations/pipelines/index.ts';

/** Messages with a record of their state, progress and result. */
export const JOBS: EngineFeature = {
  commands: {
    jobs(context, command) {
      if (command.calls) return planCalls(context, command, command.calls);
      return 'step' in command ? PIPELINE_REFUSAL : planJobs(context, command);
    },
    jobHistories: planWrites,
    jobEvent: planEvent,
    changeJob: planChangeJob,
    removeJobs: planRemoveJobs,
    retryJob: planRetryJob,
    unblockJobs: planUnblock,
  },
  riders: { jobs: prepareJobs },
  effects: {
    jobSet: {
      apply: (state, effect) => state.feature(Jobs).applyRecord(effect),
      livePayload: null,
    },
    jobChange: {
      apply: (state, effect) => state.feature(Jobs).applyChange(effect),
      livePayload: null,
    },
    jobRun: { apply: (state, { bytes }) => applyRun(state, decodeRun(bytes)), livePayload: null },
    jobRanges: { apply: (state, { bytes }) => applyRanges(state, bytes), livePayload: null },
    jobPage: { apply: (state, effect) => state.feature(Jobs).applyPage(effect), livePayload: null },
    jobData: {
      apply: () => undefined,
      livePayload(state, { serial, recordStart: from, recordSize, page }, entryIndex) {
        const jobs = state.feature(Jobs);
        const job = jobs.inMemory(serial);
        const addresses = job ? jobs.addressesOf(job) : [jobs.archive.page(page ?? 0)];
        const isLive = addresses.some(
          (it) => it?.entryIndex === entryIndex && it.blockStart === from,
        );
        return isLive ? [{ from, toExclusive: from + recordSize }] : [];
      },
    },
    jobSideSet: {
      apply: (state, effect) => state.feature(Jobs).setSide(effect),
      livePayload: null,
    },
    jobSerial: {
      apply(state, { serial, page = 0 }) {
        state.feature(Jobs).lastSerial = serial;
        state.feature(Jobs).archive.lastNumber = page;
      },
      livePayload: null,
    },
    jobRows: { apply: (state, { rows }) => state.feature(Jobs).load(rows), livePayload: null },
    jobSideRows: {
      apply: (state, { rows }) => state.feature(Jobs).loadSide(rows),
      livePayload: null,
    },
    jobArchiveRows: {
      apply: (state, effect) => state.feature(Jobs).archive.load(effect),
      livePayload: null,
    },
  },
  checkpoint,
  dump,
  digest(state) {
    const { rows, side, archive, versionedBytes } = state.feature(Jobs);
    const rowBytes = versionedBytes + rows.count * (ROW_OVERHEAD_BYTES + WIDE);
    return rowBytes + side.usedBytes + archive.pages.usedBytes;
  },
  entryEnded: (state) => state.feature(Jobs).compact(),
  background: [FAIL_PIPELINES, ...JOB_UPKEEP, KEEP_FINISHED, ARCHIVE_PASSES, PAGE_EXPIRY],
  data: {
    stateBytes: (state, tenant) => state.feature(Jobs).bytesByTenant.get(tenant),
    otherBytes: (state, tenant) => state.feature(Jobs).loggedBytes.get(tenant),
    removeTenant: removeTenantJobs,
    messages: HELD_JOBS,
    queueDeleted(state, { tenant, name: queue, options }) {
      if (options.keepFinishedJobs) state.feature(JobLimits).checkAt({ tenant, queue }, Infinity);
    },
    partitionRemoved: null,
  },
};

function checkpoint(state: State): FrozenEffects {
  const { rows, side, archive, lastSerial: serial } = state.feature(Jobs);
  const frozen = rows.freeze();
  const size = { count: rows.count, pageCount: pageCountOf(rows) };
  const records: FrozenEffects = {
    length: size.pageCount,
    *[Symbol.iterator]() {
      for (const page of pagesOf(frozen, size)) yield { kind: 'jobRows', rows: page };
    },
    release: () => frozen.release(),
  };
  const tables = { hashes: archive.hashes.table, filters: archive.filters, pages: archive.pages };
  const parts: FrozenEffects[] = [
    serial === 0 ? [] : [{ kind: 'jobSerial', serial, page: archive.lastNumber || undefined }],
    records,
    frozenRows(side, (page) => ({ kind: 'jobSideRows', rows: page })),
    ...(['hashes', 'filters', 'pages'] as const).map((table) =>
      frozenRows(tables[table], (page) => ({ kind: 'jobArchiveRows', table, rows: page })),
    ),
  ];
  return {
    length: parts.reduce((sum, { length }) => sum + length, 0),
    *[Symbol.iterator]() {
      for (const part of parts) yield* part;
    },
    release: () => parts.forEach((it) => it.release?.()),
  };
}

function* dump(state: State): Generator<string> {
  const jobs = state.feature(Jobs);
  const { rows, side, archive, lastSerial, bytesByTenant, lists } = jobs;
  if (lastSerial === 0) return;
  yield `next job after ${lastSerial}, counts ${lists.counts.join()}`;
  yield* Array.from(
    bytesByTenant,
    ([tenant, bytes]) => `job bytes of ${tenant}: ${bytes}`,
  ).toSorted();
  for (const { number, jobCount } of state.queues.values())
    if (jobCount > 0) yield `job places in queue ${number}: ${jobCount}`;
  const readable = (name: string, it: unknown): unknown => {
    if (name === 'phase') return undefined;
    if (/^(submitter|step|parent|parentStep|endByUs)$/.test(name) && it === 0) return undefined;
    return it instanceof Uint8Array ? (decodeUtf8(it, 0, it.length) ?? it.join()) : it;
  };
  for (const job of [...rows.jobs()].toSorted((a, b) => a.serial - b.serial))
    yield `job ${JSON.stringify(job, readable)} ${jobs.deadlineOf(job)}`;
  for (const { key, value, deadlineUs } of archive.pages.rows())
    yield `job page ${JSON.stringify(decodePage(lastNumber(key), value), readable)} ${deadlineUs}`;
  for (const [hash, page] of archive.hashes.entries()) yield `job hash ${hash} in page ${page}`;
  for (const row of side.rows()) yield `job side row ${JSON.stringify(row, readable)}`;
}
