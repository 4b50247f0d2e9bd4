// Connects jobs to the engine (ADR 0099).

import { decodeUtf8 } from '@queen-ts/base';
import type { FrozenEffects } from '../../state/feature-types.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { JobLimits } from '../../state/job-limits.ts';
import type { State } from '../../state/state.ts';
import { planJobs, prepareJobs } from './submit/admit.ts';
import { planChangeJob } from './change.ts';
import { planRetryJob } from './dependencies/repair.ts';
import { planStep } from './pipelines/step.ts';
import { JOB_UPKEEP } from './due.ts';
import { KEEP_FINISHED, planRemoveJobs } from './finished.ts';
import { lastNumber } from './records/keys.ts';
import { decodeJob } from './records/record.ts';
import { HELD_JOBS, removeTenantJobs } from './removal.ts';
import { Jobs } from './records/state.ts';

/** Messages with a record of their state, progress and result. */
export const JOBS: EngineFeature = {
  commands: {
    jobs: (context, command) =>
      command.step ? planStep(context, command, command.step) : planJobs(context, command),
    changeJob: planChangeJob,
    removeJobs: planRemoveJobs,
    retryJob: planRetryJob,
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
    jobData: {
      apply: () => undefined,
      livePayload(state, { serial, recordStart: from, recordSize }, entryIndex) {
        const jobs = state.feature(Jobs);
        const job = jobs.get(serial);
        const isLive =
          job &&
          jobs
            .addressesOf(job)
            .some((it) => it.entryIndex === entryIndex && it.blockStart === from);
        return isLive ? [{ from, toExclusive: from + recordSize }] : [];
      },
    },
    jobSideSet: {
      apply: (state, effect) => state.feature(Jobs).setSide(effect),
      livePayload: null,
    },
    jobSerial: {
      apply: (state, { serial }) => void (state.feature(Jobs).lastSerial = serial),
      livePayload: null,
    },
    jobRows: { apply: (state, { rows }) => state.feature(Jobs).load(rows), livePayload: null },
    jobSideRows: {
      apply: (state, { rows }) => state.feature(Jobs).loadSide(rows),
      livePayload: null,
    },
  },
  checkpoint,
  dump,
  digest(state) {
    const { table, side } = state.feature(Jobs);
    return table.usedBytes + side.usedBytes;
  },
  background: [...JOB_UPKEEP, KEEP_FINISHED],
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
  const { table, side, lastSerial: serial } = state.feature(Jobs);
  const records = frozenRows(
    table,
    (rows) => ({ kind: 'jobRows', rows }),
    serial === 0 ? [] : [{ kind: 'jobSerial', serial }],
  );
  const others = frozenRows(side, (rows) => ({ kind: 'jobSideRows', rows }));
  return {
    length: records.length + others.length,
    *[Symbol.iterator]() {
      yield* records;
      yield* others;
    },
    release() {
      records.release?.();
      others.release?.();
    },
  };
}

function* dump(state: State): Generator<string> {
  const { table, side, lastSerial, bytesByTenant, lists } = state.feature(Jobs);
  if (lastSerial === 0) return;
  yield `next job after ${lastSerial}, counts ${lists.counts.join()}`;
  yield* Array.from(
    bytesByTenant,
    ([tenant, bytes]) => `job bytes of ${tenant}: ${bytes}`,
  ).toSorted();
  for (const { number, jobCount } of state.queues.values())
    if (jobCount > 0) yield `job places in queue ${number}: ${jobCount}`;
  const readable = (name: string, it: unknown): unknown => {
    if (/^(submitter|step|parent|parentStep)$/.test(name) && it === 0) return undefined;
    return it instanceof Uint8Array ? (decodeUtf8(it, 0, it.length) ?? it.join()) : it;
  };
  for (const { key, value, deadlineUs } of table.rows())
    yield `job ${JSON.stringify(decodeJob(lastNumber(key), value), readable)} ${deadlineUs}`;
  for (const row of side.rows()) yield `job side row ${JSON.stringify(row, readable)}`;
}
