// Appends entries to the history of a job (ADR 0113). The caller must store the returned history at once.

import { ByteWriter, encodeUtf8 } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import type { Reopening } from '../lifecycle/events.ts';
import { amend, raise } from '../lifecycle/raise.ts';
import { isDurable, isSuspended } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { sealEntry } from '../records/secrets.ts';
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
  /** How many of the entries count as steps. */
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
    books: old.books,
  };
  return isKept ? history : withoutTail(context, history, job.serial, context.roomBytes - bytes);
}

/** The history with an entry of the broker. */
export function withEntry(
  context: PlanContext,
  job: Job,
  entry: Uint8Array | object,
  options?: Appending,
): History {
  const json = entry instanceof Uint8Array ? entry : encodeUtf8(JSON.stringify(entry));
  return appended(context, job, [{ json }], options);
}

/** Handles a suspended job that is due. */
export function wakeJob(context: PlanContext, job: Job): void {
  const { wakeMs } = job.history!;
  if (wakeMs === 0 || wakeMs > clockMsOf(context.state)) amend(context, job, { kind: 'postponed' });
  else
    raise(context, job, { kind: 'notified', history: withEntry(context, job, { kind: 'timer' }) });
}

/** What a failed job needs to open again. */
export function reopening(context: PlanContext, job: Job): Reopening {
  const { state } = context;
  const queue = state.tenants.queuesOf(job.tenant).get(job.queue);
  const history = isDurable(job) ? withEntry(context, job, { kind: 'retry' }) : job.history;
  return { endByUs: endByUsOf(queue, Math.max(state.nowUs, job.dueUs)), history };
}
