// Appends entries to the history of a job (ADR 0113). Each function returns a change, which the caller must store at once.

import { ByteWriter, encodeUtf8 } from '@queen-ts/base';
import { JOB_LIMITS } from '@queen-ts/protocol';
import type { Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import type { State } from '../../../state/state.ts';
import { JOB_FLAG, isDurable, isSuspended } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { refuseMore } from '../records/room.ts';
import { lacksKeyFor, sealEntry } from '../records/secrets.ts';
import { storeJob, updateJob } from '../records/write.ts';
import { endByUsOf } from '../submit/deadline.ts';
import { withoutTail } from './chunks.ts';
import { NO_HISTORY, copyOf, writeEntry } from './history.ts';
import type { History } from './history.ts';

/** A running job keeps this much of its newest entries in its record, so most short flows write no chunk. */
const TAIL_BYTES_MAX = 512;

/** Planning is synchronous, so all engines of a thread can share this. */
const WRITER = new ByteWriter({ capacity: 2 * TAIL_BYTES_MAX });

/** The most that an entry takes beside its JSON, sealed. */
export const ENTRY_BYTES = 64;

/** An entry to append. */
export interface NewEntry {
  readonly json: Uint8Array;
  readonly delayMs?: number | undefined;
}

interface Appending {
  /** How many of the entries are steps or events. */
  readonly steps?: number;
  /** Whether more entries will soon follow. */
  readonly isRunning?: boolean;
  /** Whether they hold data of an encrypted job. */
  readonly isSecret?: boolean;
}

export function clockMsOf({ nowUs }: State): number {
  return Math.floor(nowUs / 1000);
}

/** The history with more entries. */
export function appended(
  context: PlanContext,
  job: Job,
  entries: readonly NewEntry[],
  { steps = 0, isRunning = false, isSecret = false }: Appending = {},
): History {
  const { state } = context;
  const old = job.history ?? NO_HISTORY;
  const clockMs = clockMsOf(state);
  const bytes = entries.reduce((sum, it) => sum + ENTRY_BYTES + it.json.length, old.tail.length);
  const out = bytes <= 2 * TAIL_BYTES_MAX ? WRITER : new ByteWriter({ capacity: bytes });
  out.clear();
  out.raw(old.tail);
  entries.forEach(({ json, delayMs }, i) =>
    writeEntry(out, {
      clockMs,
      dueMs: delayMs === undefined ? 0 : clockMs + delayMs,
      json: sealEntry(state, job, old.length + i, json, isSecret),
    }),
  );
  const isKept = out.length <= (isRunning ? TAIL_BYTES_MAX : 0);
  const history: History = {
    length: old.length + entries.length,
    steps: old.steps + steps,
    written: old.written,
    openChildren: old.openChildren,
    wakeMs: isSuspended(job) ? clockMs : old.wakeMs,
    bytes: old.bytes + out.length - old.tail.length,
    chunks: old.chunks,
    tail: isKept ? copyOf(out.written()) : out.written(),
  };
  return isKept ? history : withoutTail(context, history, job.serial, context.roomBytes - bytes);
}

/** The change that appends an entry of the broker, which wakes a suspended job. */
export function withEntry(
  context: PlanContext,
  job: Job,
  entry: Uint8Array | object,
  options?: Appending,
): { readonly flags: number; readonly history: History } {
  const json = entry instanceof Uint8Array ? entry : encodeUtf8(JSON.stringify(entry));
  const history = appended(context, job, [{ json }], options);
  return { flags: job.flags & ~JOB_FLAG.SUSPENDED, history };
}

/** A job from its first stored step on. It belongs to the group that runs it, because no other could go on with it. */
export function asDurable(job: Job, group: GroupState): Job {
  if (isDurable(job)) return job;
  const flags = (job.flags & ~JOB_FLAG.KV_WORKER) | JOB_FLAG.DURABLE;
  return { ...job, flags, step: 1, group: group.name };
}

/** Handles a suspended job that is due. */
export function wakeJob(context: PlanContext, job: Job): void {
  const { wakeMs } = job.history!;
  if (wakeMs === 0 || wakeMs > clockMsOf(context.state)) storeJob(context, job, job);
  else updateJob(context, job, withEntry(context, job, { kind: 'timer' }));
}

/** What changes when a failed job opens again. */
export function retried(context: PlanContext, job: Job): Partial<Job> {
  const { state } = context;
  const queue = state.tenants.queuesOf(job.tenant).get(job.queue);
  const endByUs = endByUsOf(queue, Math.max(state.nowUs, job.dueUs));
  if (!isDurable(job)) return { endByUs };
  return { endByUs, history: withEntry(context, job, { kind: 'retry' }).history };
}

/** Refuses entries of a caller that a history has no room for. A full memory budget refuses none: their work is done. */
export function refuseEntries(
  context: PlanContext,
  job: Job,
  entries: readonly NewEntry[],
  /** `spare` lets them pass the limits of a history by that share. */
  { steps, spare = 0 }: { readonly steps: number; readonly spare?: number },
): Refused | undefined {
  const { entryBytesMax } = context.limits;
  const history = job.history ?? NO_HISTORY;
  let [bytes, largest] = [0, 0];
  for (const { json } of entries)
    [bytes, largest] = [bytes + json.length, Math.max(largest, json.length)];
  if (lacksKeyFor(context.state, job)) return LEADER_LACKS_KEY;
  if (largest > entryBytesMax)
    return refused(
      'payload_too_large',
      `a step or an event may have at most ${entryBytesMax} bytes as JSON, as a message may: send a reference to the data`,
    );
  const { historySteps, historyEntries, historyBytes } = JOB_LIMITS;
  const limit =
    (history.steps + steps > historySteps && steps > 0 && `${historySteps} steps and events`) ||
    (history.length + entries.length > historyEntries * (1 + spare) &&
      `${historyEntries} entries, with failed attempts and wake-ups`) ||
    (history.bytes + bytes > historyBytes * (1 + spare) && `${historyBytes} bytes`);
  if (limit)
    return refused(
      'history_full',
      `the history of a job may have at most ${limit}: move a part of the work to child jobs`,
    );
  if (context.isDiskFull && largest > JOB_LIMITS.resultBytes)
    return refused('storage_full', 'a disk is full, so only short steps and events are stored');
  return refuseMore(context, job, bytes);
}

function refused(code: Refused['code'], message: string): Refused {
  return { kind: 'refused', code, message };
}
