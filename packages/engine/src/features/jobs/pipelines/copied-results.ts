// Copies the results of brief children to their failed parent, and removes their records. They would otherwise keep a
// part of the reserve until the parent is retried. The copies are entries of the parent's history, sealed as they were.

import { cloneBytes } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import { firstKeys } from '../../../state/scans.ts';
import type { State } from '../../../state/state.ts';
import type { Row } from '../../../tables/page.ts';
import { removeJob } from '../cancellation/tombstones.ts';
import { needsChildren } from '../dependencies/kept-children.ts';
import { childrenOf, storeList } from '../dependencies/links.ts';
import { ENTRY_BYTES, appended } from '../history/append.ts';
import { chunksOf, entriesIn } from '../history/history.ts';
import type { Entry } from '../history/history.ts';
import { dataAt, loadData, sizeOfData } from '../records/data.ts';
import { SIDE, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isBrief, isFinished, isResultLost } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { COPY_DELAY_US, reviewKeptLater, setSide, storeJob } from '../records/write.ts';

/** What one item of background work covers. It takes at least one child. */
const CHILDREN_MAX = 250;
const BYTES_MAX = 256 * 1024;

const NO_RESULT = new Uint8Array(0);

/** Handles a `RESULTS` row. */
export function stepCopyResults(context: PlanContext, { key, value, deadlineUs }: Row): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  let parent = jobs.get(lastNumber(key));
  if (parent?.state !== 'failed' || !needsChildren(parent)) return setSide(context, key);
  if (context.isDiskFull) return setSide(context, key, value, state.nowUs + COPY_DELAY_US);
  const list = childrenOf(state, parent);
  const firstPosition = parent.history?.length ?? 0;
  const [entries, copied] = [[] as { json: Uint8Array }[], [] as Job[]];
  let next = lastNumber(value);
  const end = Math.min(list.length, next + CHILDREN_MAX);
  for (let left = Math.min(BYTES_MAX, context.roomBytes); next < end && left > 0; next += 1) {
    const [id, serial] = list[next]!;
    const child = serial > 0 ? jobs.get(serial) : undefined;
    if (child === undefined || !mayCopy(state, child, parent) || copied.some((it) => it.id === id))
      continue;
    left -= sizeOfData(child.result) + 4 * ENTRY_BYTES;
    entries.push({ json: child.result ? cloneBytes(loadData(state, child.result)) : NO_RESULT });
    copied.push(child);
  }
  if (copied.length > 0) {
    const marks = new Map(copied.map(({ serial }, i) => [serial, -1 - firstPosition - i]));
    if (jobs.inMemory(parent.serial) === undefined) parent = storeJob(context, parent, parent);
    const marked = list.map(([id, serial]) => [id, marks.get(serial) ?? serial] as const);
    storeList(context, parent, SIDE.CHILDREN, marked);
    const history = appended(context, parent, entries, { isStored: true });
    storeJob(context, parent, { ...parent, history });
    for (const child of copied) {
      const link = sideKey(child.tenant, SIDE.READER, child.serial, parent.serial);
      if (jobs.side.get(link) !== undefined) setSide(context, link);
      removeJob(context, child);
    }
  }
  if (next < list.length) return setSide(context, key, numbersKey(next), deadlineUs);
  setSide(context, key);
  reviewKeptLater(context, jobs.firstEdge(parent.tenant, SIDE.KEEPER, parent.serial));
}

/** Whether a child is kept only for the result that its parent may read. */
function mayCopy(state: State, child: Job, parent: Job): boolean {
  const { side } = state.feature(Jobs);
  const isOwn = (kind: string): boolean =>
    firstKeys(side, sideKey(child.tenant, kind, child.serial), 2).every(
      (it) => kind === SIDE.READER && lastNumber(it) === parent.serial,
    );
  return (
    child.parent === parent.serial &&
    child.state === 'completed' &&
    child.blockers === 0 &&
    isBrief(child) &&
    isFinished(child) &&
    !isResultLost(child) &&
    !hasFlag(child, JOB_FLAG.UNACKED) &&
    isOwn(SIDE.READER) &&
    isOwn(SIDE.WAITER)
  );
}

/** Reads copies. It keeps the last chunk, because a list names them in order. */
export class CopiedResults {
  #first = 0;
  #entries: readonly Entry[] = [];

  /** The child that the list of `parent` has with a negative number. Undefined if the copy is gone. */
  childOf(state: State, parent: Job, id: string, number: number): Job | undefined {
    const position = -1 - number;
    if (this.#entries[position - this.#first] === undefined) this.#load(state, parent, position);
    const json = this.#entries[position - this.#first]?.json;
    if (json === undefined) return undefined;
    const result = json.length === 0 ? undefined : json;
    const none = { progress: undefined, error: undefined, extra: undefined, history: undefined };
    return { ...parent, ...none, id, state: 'completed', flags: 0, result };
  }

  #load(state: State, parent: Job, position: number): void {
    [this.#first, this.#entries] = [0, []];
    for (const chunk of chunksOf(parent.history)) {
      if (position < this.#first + chunk.count)
        return void (this.#entries = entriesIn(cloneBytes(dataAt(state, chunk))));
      this.#first += chunk.count;
    }
  }
}
