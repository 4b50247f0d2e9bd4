// A suspect is a message that may have crashed a worker. If the process dies while it holds one, the broker blames that
// message. While it has expiries left, it runs beside ordinary work, in its client's window. At its last delivery, a worker
// gives it back, finishes its other work, and pops it again with nothing beside it. A client's workers take turns at this.

import type { Connection } from '../core/connection.ts';
import type { Job } from './job.ts';
import type { Message } from './message.ts';
import type { PopSettings } from './pop.ts';
import { SuspectWindow } from './suspect-window.ts';

/** A worker that pops by labels cannot name a partition. It looks for its suspect in this many pops. */
const POPS_BY_LABELS_MAX = 100;

/** What the workers of a client share. `line` has those that are idle and want to run a suspect alone; the first may. */
const SHARED = new WeakMap<Connection, { line: Suspects[]; window: SuspectWindow }>();

/** How the pop for a suspect differs from the worker's other pops. */
export type SuspectPop = Pick<PopSettings, 'queue' | 'partition' | 'batch' | 'wait'>;

/** What the isolation needs of its worker. */
interface SuspectsHost {
  /** Whether it has no job, and no ack in flight. */
  isIdle(): boolean;
  /** Resolves when the pop's jobs have been created. Never rejects. */
  pop(changes: SuspectPop): Promise<void>;
  pumpSoon(): void;
}

/** The isolation of suspects in one worker. */
export class Suspects {
  /** While true, the worker starts no pop of its own. */
  isIsolating = false;
  readonly #line: Suspects[];
  readonly #window: SuspectWindow;
  readonly #client: Connection;
  readonly #host: SuspectsHost;
  /** The pop for the suspect that was last given back. Undefined once a suspect has run. */
  #wanted: SuspectPop | undefined;
  #popsLeft = 0;
  #isPopping = false;

  constructor(client: Connection, host: SuspectsHost) {
    const shared = SHARED.get(client) ?? { line: [], window: new SuspectWindow() };
    SHARED.set(client, shared);
    this.#line = shared.line;
    this.#window = shared.window;
    this.#client = client;
    this.#host = host;
  }

  /**
   * Makes the jobs of a pop, and returns those that may run. It gives the others back.
   * @param isOwnPop whether {@link advance} has started the pop.
   */
  admit(
    [first]: readonly Message[],
    asked: PopSettings,
    isOwnPop: boolean,
    makeJobs: () => Job[],
  ): Job[] {
    if (first?.isSuspect === true) {
      const nowMs = this.#client.settings.timers.now();
      const isAlone = first.expiriesLeft === 0;
      if (!this.#window.hasRoom(nowMs, isAlone) || (!isAlone && this.#line.length > 0)) {
        this.#window.postpone(makeJobs()[0]!, nowMs);
        return [];
      }
      if (!isAlone) {
        const jobs = makeJobs();
        this.#window.add(jobs[0]!, nowMs);
        return jobs;
      }
    }
    if (this.#fitsIsolation(first, asked, isOwnPop)) return makeJobs();
    for (const job of makeJobs()) job.release();
    return [];
  }

  #fitsIsolation(first: Message | undefined, { queue }: PopSettings, isOwnPop: boolean): boolean {
    if (first?.expiriesLeft !== 0) {
      if (isOwnPop && first === undefined && queue === undefined) this.#popsLeft = 0;
      return isOwnPop || first === undefined || this.#line[0] !== this;
    }
    // Another worker was faster than its last own pop. If both gave every suspect back, none would ever run.
    const isMissed = this.#wanted !== undefined && !this.isIsolating;
    this.isIsolating = true;
    if (isOwnPop || (isMissed && this.#line.length === 0 && this.#host.isIdle())) {
      if (!isOwnPop) this.#line.push(this);
      this.#wanted = undefined;
      this.#popsLeft = 0;
      return true;
    }
    const pinned = queue !== undefined && { partition: first.partition, batch: 1 };
    this.#wanted = { queue, ...pinned, wait: false };
    this.#popsLeft = pinned ? 1 : POPS_BY_LABELS_MAX;
    return false;
  }

  /** Once the worker is idle and it is its turn: pops for the suspect, or returns to normal work. */
  advance(): void {
    if (!this.isIsolating || this.#isPopping || !this.#host.isIdle()) return;
    if (!this.#line.includes(this)) this.#line.push(this);
    if (this.#line[0] !== this) return;
    if (this.#popsLeft === 0) return this.end();
    this.#popsLeft -= 1;
    this.#isPopping = true;
    void this.#host.pop(this.#wanted!).then(() => {
      this.#isPopping = false;
      this.#host.pumpSoon();
    });
  }

  /** Ends the isolation, and passes the turn on. */
  end(): void {
    this.isIsolating = false;
    const position = this.#line.indexOf(this);
    if (position >= 0) this.#line.splice(position, 1);
    const next = this.#line[0];
    if (position === 0 && next !== undefined) next.#host.pumpSoon();
  }
}
