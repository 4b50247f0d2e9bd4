// Reads the entries of histories. The results are copies, and still sealed.

import type { Refused } from '@queen-ts/protocol';
import { BLOCK_READ_UNITS } from '../../../state/view.ts';
import type { EngineView, Read } from '../../../state/view.ts';
import { cutEpochOf, requireNewestGeneration } from '../../site/generations.ts';
import { jobNotFound, mayUseJob, visibleJob } from '../access.ts';
import { clockMsOf } from '../history/append.ts';
import { MARK, NO_HISTORY, chunksOf, entriesIn, hasMark } from '../history/history.ts';
import type { Entry } from '../history/history.ts';
import { dataAt } from '../records/data.ts';
import { isPipeline } from '../records/record.ts';
import { JOB_PAGE_BYTES, JOB_READ_UNITS, withPageReads } from './read.ts';

/** The entries of job `id` from position `from` on, as far as a response has room, and the `length` of its history. */
export interface HistoryPage {
  readonly id: string;
  readonly from: number;
  readonly entries: readonly Entry[];
  readonly length: number;
  readonly clockMs: number;
  readonly epoch: number;
}

interface Wanted {
  readonly id: string;
  readonly from: number;
  /** The reader is a worker that would run further steps after an `abort`. */
  readonly ignoresAbort?: boolean;
}

const MUST_UNDO: Refused = {
  kind: 'refused',
  code: 'not_supported',
  message:
    'the job is undoing its steps, which this worker cannot do: upgrade its SDK, or send "undos": true',
};

const DENIED: Refused = {
  kind: 'refused',
  code: 'scope_denied',
  message: 'the history of a job needs a grant for "read" or "consume" on its partition',
};

/** The earlier histories may leave no room for the entries of later ones. */
export function* readHistories(
  view: EngineView,
  wanted: readonly Wanted[],
): Read<(HistoryPage | Refused)[]> {
  const room = { bytes: JOB_PAGE_BYTES };
  const pages: (HistoryPage | Refused)[] = [];
  for (const it of wanted) pages.push(yield* readHistory(view, it, room));
  return pages;
}

function* readHistory(
  view: EngineView,
  { id, from, ignoresAbort }: Wanted,
  room: { bytes: number },
): Read<HistoryPage | Refused> {
  const { state, scope } = view;
  const entries: Entry[] = [];
  // An address may not outlast a slice, so each slice looks the job up again.
  for (let serial: number | undefined, units = JOB_READ_UNITS; ; units = BLOCK_READ_UNITS) {
    if (view.spend(units)) yield;
    const job = withPageReads(view, () => visibleJob(scope, id));
    if (job === undefined || job.serial !== (serial ??= job.serial)) {
      requireNewestGeneration(view);
      return jobNotFound(id);
    }
    if (!mayUseJob(scope, job, 'inspect')) return DENIED;
    if (ignoresAbort && hasMark(job.history, MARK.ABORTED)) return MUST_UNDO;
    const history = (isPipeline(job) ? undefined : job.history) ?? NO_HISTORY;
    const { length } = history;
    let skipped = from + entries.length;
    if (skipped >= length || room.bytes <= 0) {
      const [clockMs, epoch] = [clockMsOf(state), cutEpochOf(state)];
      return { id, from, entries: length === 0 ? [] : entries, length, clockMs, epoch };
    }
    const chunks = chunksOf(history);
    let i = 0;
    for (; i < chunks.length && skipped >= chunks[i]!.count; i += 1) skipped -= chunks[i]!.count;
    const bytes = new Uint8Array(i < chunks.length ? dataAt(state, chunks[i]!) : history.tail);
    view.keep(bytes.length);
    room.bytes -= bytes.length;
    for (const entry of entriesIn(bytes).slice(skipped)) entries.push(entry);
  }
}
