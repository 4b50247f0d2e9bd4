// Logs and counts the unexpected exceptions that a node survives (ADR 0068).

import { isStorageFault } from '@queen-ts/cluster';
import type { InternalError } from '@queen-ts/cluster';
import { channel } from 'node:diagnostics_channel';
import type { Logger } from 'pino';

const MESSAGE =
  'internal error: the node keeps running; please report this bug (docs/operating/runbook.md#queeninternalerror)';

/** A client can repeat a failing request at any rate, so each site logs at most this many errors a second. */
const LINES_PER_SECOND_MAX = 10;

const WORK_LENGTH_MAX = 512;

/** The test suite subscribes to this channel, so that an error in a broker that it embeds fails the run. */
const CHANNEL = channel('queen-ts:internal-error');

/** Dependencies of {@link InternalErrors}. */
interface InternalErrorParts {
  readonly log: Logger;
  /** Stops the node. */
  readonly crash: (error: unknown) => void;
  readonly stopsOnInternalError?: boolean | undefined;
}

/** The internal errors of one node since its start. */
export class InternalErrors {
  readonly counts = { request: 0, command: 0, background: 0 };
  newest: { readonly wallMs: number; readonly work: string } | undefined;
  readonly #parts: InternalErrorParts;
  /** The counts when the second of the newest error began. */
  #countsBefore = { ...this.counts };

  constructor(parts: InternalErrorParts) {
    this.#parts = parts;
  }

  /** Records an error. A storage fault stops the node instead. */
  readonly report = (report: InternalError): void => {
    const { log, crash, stopsOnInternalError } = this.#parts;
    const { site, error } = report;
    if (stopsOnInternalError === true || isStorageFault(error)) return crash(error);
    const wallMs = Date.now();
    const isNewSecond = Math.floor(wallMs / 1000) !== Math.floor((this.newest?.wallMs ?? 0) / 1000);
    if (isNewSecond) this.#countsBefore = { ...this.counts };
    const work = report.work.slice(0, WORK_LENGTH_MAX);
    this.newest = { wallMs, work };
    this.counts[site] += 1;
    if (this.counts[site] - this.#countsBefore[site] <= LINES_PER_SECOND_MAX) {
      log.error({ err: error, site, work }, MESSAGE);
    }
    CHANNEL.publish(report);
  };
}
