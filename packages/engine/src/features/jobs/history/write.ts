// Plans what a worker adds to the history of the job that it holds, and the job's suspension.

import { encodeUtf8 } from '@queen-ts/base';
import { bytesOfWrite } from '@queen-ts/protocol';
import type {
  CommandOf,
  HistoryWrite,
  HistoryWritten,
  OutcomeFor,
  Refused,
  SentEntry,
} from '@queen-ts/protocol';
import { forgetExpiries } from '../../../messaging/pop/expiries.ts';
import { refuseCost } from '../../../state/cost.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { WORK } from '../../../state/work.ts';
import { cutEpochOf } from '../../site/generations.ts';
import { NOT_HELD, jobToChange, markOf } from '../change.ts';
import { raise } from '../lifecycle/raise.ts';
import { appendSteps } from '../ranges/steps.ts';
import { deliveryOf, giveBack } from '../suspension/delivery.ts';
import type { Delivery } from '../suspension/delivery.ts';
import { retainedRow } from '../places.ts';
import { isDurable } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { ENTRY_BYTES, appended, clockMsOf, refuseEntries } from './append.ts';
import type { NewEntry } from './append.ts';
import { NO_HISTORY } from './history.ts';

const TIMER = { json: encodeUtf8('{"kind":"timer"}') };

/** The most that the effects of a write take beside its entries and its record, and how often they count that. */
const WRITE_BYTES = 1024;
const RECORD_COPIES = 4;

/** A job can still say why it fails when its history is full. */
const FAILURE_SPARE = 1 / 8;

const SEND_AGAIN: Refused = {
  kind: 'refused',
  code: 'overloaded',
  message: 'the earlier items of this request have filled its log entry: send this one again',
};

/** A write that may be stored. */
export interface Admitted extends Delivery {
  readonly job: Job;
}

/** Plans the writes of `POST /jobs/steps` that call no children. */
export function planWrites(
  context: PlanContext,
  { writes }: CommandOf<'jobHistories'>,
): OutcomeFor<'jobHistories'> {
  const startBytes = context.entryBytes;
  const positions = { stored: [] as number[], suspended: [] as number[], behind: [] as number[] };
  const refused: OutcomeFor<'jobHistories'>['refused'][number][] = [];
  const lengths = writes.map((write, position) => {
    const admitted = admitWrite(context, write, context.entryBytes - startBytes);
    const result = 'job' in admitted ? storeWrite(context, write, admitted) : admitted;
    if ('status' in result) positions[result.status].push(position);
    else refused.push({ position, code: result.code, error: result.message });
    return 'status' in result ? result.length : 0;
  });
  const { suspended, behind } = positions;
  const clockMs = clockMsOf(context.state);
  return { kind: 'jobHistories', clockMs, lengths, suspended, behind, refused };
}

/**
 * Decides a write, or gives the result of one that stores nothing.
 * @param usedBytes what its command has written before.
 */
export function admitWrite(
  context: PlanContext,
  write: HistoryWrite,
  usedBytes = 0,
): Admitted | HistoryWritten | Refused {
  const { from, entries } = write;
  const job = jobToChange(context, write.id, 'consume');
  if ('kind' in job) return job;
  const { length, written } = job.history ?? NO_HISTORY;
  const clockMs = clockMsOf(context.state);
  // The repeat of a suspension whose response was lost.
  if (write.suspends && job.state === 'waiting' && isDurable(job) && job.acker === markOf(write))
    return job.acker === undefined ? NOT_HELD : { status: 'suspended', length, clockMs };
  const delivery = deliveryOf(context, write, job);
  if (delivery === undefined) return NOT_HELD;
  if (write.epoch !== undefined && write.epoch !== cutEpochOf(context.state))
    return { status: 'behind', length, clockMs };
  if (from > length) {
    const message = `from is ${from}, but the history has ${length} entries: read it again`;
    return { kind: 'refused', code: 'bad_request', message };
  }
  if (from < written) return { status: 'behind', length, clockMs };
  const { rows } = context.state.feature(Jobs);
  const recordBytes = RECORD_COPIES * rows.sizeOf(rows.rowOf(job.serial));
  const bytes = bytesOfWrite(write) + entries.length * ENTRY_BYTES + recordBytes + WRITE_BYTES;
  const cost = (total: number): Refused | undefined =>
    refuseCost(context, { bytes: total, work: entries.length * WORK.MESSAGE });
  const isFailure = entries.length > 0 && entries.every(({ kind }) => isFailureKind(kind));
  return (
    refuseEntries(context, job, entries, {
      steps: stepsIn(entries),
      spare: isFailure ? FAILURE_SPARE : 0,
    }) ??
    cost(bytes) ??
    (cost(usedBytes + bytes) && SEND_AGAIN) ?? { job, ...delivery }
  );
}

/** `openChildren` is how many children its entries have linked, and `ends` has the entries of those that were refused. */
export function storeWrite(
  context: PlanContext,
  write: HistoryWrite,
  admitted: Admitted,
  { openChildren = 0, ends = [] }: { openChildren?: number; ends?: readonly NewEntry[] } = {},
): HistoryWritten {
  const { from, entries } = write;
  const { job, group, place } = admitted;
  const old = job.history ?? NO_HISTORY;
  const clockMs = clockMsOf(context.state);
  const wakeMs = entries.reduce(
    (earliest, { delayMs = Infinity }) => Math.min(earliest, clockMs + delayMs),
    write.dueMs ?? Infinity,
  );
  const hasNews = old.length + ends.length > from;
  const suspends = write.suspends && !hasNews && wakeMs > clockMs;
  // Any later entry shows that a wait has ended. The entry that starts the wait does not.
  const isTimerDue =
    entries.some(({ delayMs }) => delayMs === 0) ||
    (entries.length === 0 && !hasNews && wakeMs <= clockMs);
  const added = isTimerDue ? [...entries, ...ends, TIMER] : [...entries, ...ends];
  if (added.length === 0 && !suspends) return { status: 'stored', length: old.length, clockMs };
  const history = appended(context, job, added, { steps: stepsIn(entries), isRunning: !suspends });
  const written = {
    group: group.name,
    isCompensated: entries.at(-1)?.kind === 'final',
    history: {
      ...history,
      written: entries.length > 0 ? old.length + entries.length : old.written,
      openChildren: old.openChildren + openChildren,
      wakeMs: suspends ? (wakeMs < Infinity ? wakeMs : 0) : old.wakeMs,
    },
  };
  if (suspends) raise(context, job, { kind: 'suspended', ...written, acker: markOf(write) });
  else if (!appendSteps(context, job, written))
    raise(context, job, { kind: 'stepped', ...written });
  if (suspends) giveBack(context, admitted);
  else if (job.attempts > 1 && stepsIn(entries) > 0)
    forgetExpiries(context, { group, row: retainedRow(context.state, place) }, place.offset);
  return { status: suspends ? 'suspended' : 'stored', length: history.length, clockMs };
}

function isFailureKind(kind: SentEntry['kind']): boolean {
  return kind === 'failure' || kind === 'final';
}

function stepsIn(entries: readonly SentEntry[]): number {
  return entries.reduce((sum, { kind }) => sum + Number(kind === 'step' || kind === 'call'), 0);
}
