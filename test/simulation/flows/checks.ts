// What clients may see of flows. It knows only their requests and responses.

import type { Host } from '../mixed/scene.ts';
import { resultOf } from './program.ts';
import type { Entry } from './program.ts';

const HISTORIES = 'a history only grows, and has each acknowledged entry once';
const HOLDERS = 'only the holder of a job stores a step';
export const WAITS = 'a waiting job is delivered only with news, and keeps its place';
export const ENDS = 'a flow ends as its history says';
export const UNDOS = 'a job that owes an undo ends only with a result, or by force';
export const NAMES = 'a job keeps its id, its idempotency key and its pool key to itself';

/** The name of the steps that workers send after their job was delivered again, or for the history of another site. */
export const ZOMBIE = 'zombie';

/** What is known of one job. */
export class Flow {
  /** The longest history that was read. */
  entries: readonly Entry[] = [];
  /** The acknowledged entries of workers by position, and the data of acknowledged events. */
  readonly written = new Map<number, Entry>();
  readonly events = new Set<number>();
  /** Its latest acknowledged suspension: the step of that delivery, and the length of the history. */
  suspension = { step: Infinity, length: 0 };
  isCancelled = false;
  /** A cancellation of this job itself was sent. */
  isCalledOff = false;
  /** It was a spared child when the forced cancellation of its parent was acknowledged. */
  isOrphan = false;
  /** A worker has run its program to the end, without seeing a cancellation. */
  hasResult = false;
  isRetried = false;
  isErased = false;
  /** As the last read of its history gave it. */
  epoch = 0;
  /** Where it was delivered. */
  partition: string | undefined;
  readonly id: string;
  readonly #host: Host;

  constructor(host: Host, id: string) {
    this.#host = host;
    this.id = id;
  }

  /** Returns the check of a read that starts now. */
  reading(isLatest: boolean): (entries: readonly Entry[]) => void {
    const [written, events] = isLatest ? [[...this.written], [...this.events]] : [[], []];
    const lengthMin = isLatest ? this.entries.length : 0;
    return (entries) => {
      if (entries.length === 0 && this.isErased) return;
      const isPrefix = entries.every(
        (it, i) => JSON.stringify(it) === JSON.stringify(this.entries[i] ?? it),
      );
      if (!isPrefix || entries.length < lengthMin) this.#violate(HISTORIES, 'has changed', entries);
      for (const [at, { kind, name }] of written)
        if (entries[at]?.kind !== kind || entries[at]!.name !== name)
          this.#violate(HISTORIES, `lacks ${kind} ${name} at ${at}`, entries);
      for (const data of events)
        if (!entries.some((it) => it.kind === 'event' && it.data === data))
          this.#violate(HISTORIES, `lacks event ${data}`, entries);
      for (let i = this.entries.length; i < entries.length; i += 1) {
        const problem = problemOf(entries[i]!, entries.slice(0, i));
        if (problem !== undefined) this.#violate(problem[0], `${problem[1]} at ${i}`, entries);
      }
      if (entries.length > this.entries.length) this.entries = entries;
    };
  }

  /** `entries` were read after a delivery with this step. */
  delivered(step: number, entries: readonly Entry[], suspension: Flow['suspension']): void {
    if (step > suspension.step && entries.length <= suspension.length && !this.isErased)
      this.#violate(WAITS, 'was delivered without news', entries);
  }

  #violate(property: string, problem: string, entries: readonly Entry[]): void {
    const shown = entries.map(
      ({ kind, name, job, data }) => `${kind} ${job ?? name ?? data ?? ''}`,
    );
    this.#host.violate(property, `job ${this.id} ${problem}: ${shown.join(', ')}`);
  }
}

function problemOf(entry: Entry, before: readonly Entry[]): [string, string] | undefined {
  const { kind, name, job, clockMs } = entry;
  const same = before.filter((it) => it.kind === kind);
  if (name === ZOMBIE) return [HOLDERS, 'has the step of a former holder'];
  if (clockMs < (before.at(-1)?.clockMs ?? 0)) return [HISTORIES, 'goes back in time'];
  if (['run', 'sleep', 'wait'].includes(kind) && same.some((it) => it.name === name))
    return [HISTORIES, `repeats ${name}`];
  if (kind === 'event' && same.some((it) => it.data === entry.data))
    return [HISTORIES, 'repeats an event'];
  if (kind === 'cancel' && same.length > 0) return [HISTORIES, 'repeats the cancellation'];
  if (name?.startsWith('step') && before.some((it) => it.kind === 'cancel'))
    return [ENDS, 'has a step of a worker that has not seen the cancellation'];
  const isAborted = before.some((it) => it.kind === 'abort');
  if (isAborted && ['run', 'sleep', 'wait', 'call', 'abort'].includes(kind))
    return [UNDOS, `has a ${kind} after its abort`];
  if (kind === 'timer' && !isAborted && !(clockMs >= before.findLast((it) => it.dueMs)?.dueMs))
    return [WAITS, 'wakes early'];
  if (kind !== 'child') return undefined;
  const calls = before.filter((it) => it.kind === 'call' && it.job === job).length;
  if (same.filter((it) => it.job === job).length >= calls)
    return [HISTORIES, `repeats the end of ${job}`];
  const isRight = entry.state !== 'completed' || entry.result === resultOf(job);
  return isRight ? undefined : [ENDS, `has a wrong result of ${job}`];
}
