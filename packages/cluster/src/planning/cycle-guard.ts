// Limits what an exception in a planning cycle costs (ADR 0068). The guard finds the command or background
// item that threw, fails or sets aside only that, and returns the cycle's other requests for another attempt.

import { encodeUtf8, hash32 } from '@queen-ts/base';
import type { Engine, WorkPath } from '@queen-ts/engine';
import { describeWork, Quarantine } from '@queen-ts/engine';
import { namedQueuesOf } from '@queen-ts/protocol';
import type { Command, Outcome } from '@queen-ts/protocol';
import {
  internalError,
  nodeFailed,
  RepairPending,
  similarRequestsFailed,
} from '../broker/refusals.ts';
import type { Request } from '../broker/request.ts';
import { isStorageFault } from '../node/internal-errors.ts';
import type { ReportInternalError } from '../node/internal-errors.ts';

/**
 * After this many cycles in a row have failed outside any request or job, the node stops. That code also starts
 * and ends committed entries, so the node could not apply them either.
 */
const EMPTY_FAILURES_MAX = 5;

/** A path keeps its kind and its caller, so that one caller never causes a refusal for another. */
const CALLER_PATH_LENGTH = 2;

/** The fields of a command that the receiving node may generate anew for each attempt of a client. */
const GENERATED = new Set(['idBase', 'leaseId', 'messageId', 'txnHashes']);

const FINGERPRINT_KEY = new Uint32Array(4);

/** Guards the cycles of one planner. */
export class CycleGuard {
  readonly quarantine = new Quarantine();
  readonly #report: ReportInternalError;
  readonly #isDamaged: () => boolean;
  /** The requests that the open cycle has worked on, in order and possibly repeated. */
  #requests: Request[] = [];
  #current: Request | undefined;
  /** How many more requests get a cycle of their own, after a failure whose cause is unknown. */
  #aloneCount = 0;
  #emptyFailures = 0;
  #nowUs = 0;

  /** @param isDamaged whether the message store is repairing a segment. */
  constructor(report: ReportInternalError, isDamaged: () => boolean = () => false) {
    this.#report = report;
    this.#isDamaged = isDamaged;
  }

  /** Whether the open cycle must take no further request. */
  get isCycleFull(): boolean {
    return this.#aloneCount > 0 && this.#requests.length > 0;
  }

  /** @param nowUs the cycle's log time. */
  startCycle(nowUs: number): void {
    this.#nowUs = nowUs;
    if (!this.#isDamaged()) this.quarantine.repaired();
    this.quarantine.startCycle(nowUs);
  }

  /** Notes that the cycle ended without a failure. */
  endCycle(): void {
    this.#aloneCount = Math.max(0, this.#aloneCount - this.#requests.length);
    this.#requests = [];
    this.#emptyFailures = 0;
  }

  /** Attributes exceptions to `request` until {@link leave}. Fails it and returns false if it is set aside. */
  enter(request: Request): boolean {
    this.#current = request;
    this.#requests.push(request);
    if (!this.quarantine.affects(request.command.kind)) return true;
    const entry = this.quarantine.find(pathOf(request));
    if (entry === undefined) return true;
    const isSameRequest = entry.path[3] !== undefined;
    const seconds = Math.ceil((entry.untilUs - this.#nowUs) / 1e6);
    if (entry.awaitsRepair === true) request.refuse(new RepairPending());
    else request.refuse(isSameRequest ? internalError() : similarRequestsFailed(seconds));
    return false;
  }

  leave(): void {
    this.#current = undefined;
  }

  /**
   * Plans one step of a request. If the engine throws before it has changed anything, the request fails, the result
   * is undefined and the cycle goes on. Any other exception is rethrown.
   */
  plan(engine: Engine, request: Request, step: Command): Outcome | undefined {
    const { writeMark } = engine;
    try {
      return engine.plan(step, request.id);
    } catch (error) {
      // A pop takes partitions out of the ready ring before it writes.
      const isUnchanged = engine.writeMark === writeMark && step.kind !== 'pop';
      if (!isUnchanged || isStorageFault(error)) throw error;
      this.#fail(request, error);
      return undefined;
    }
  }

  /**
   * Handles an exception that ended the cycle. Returns the cycle's requests, of which the one at fault is finished.
   * Rethrows if the node must stop, after it has failed them all.
   */
  cycleFailed(error: unknown): Request[] {
    const requests = this.#requests;
    const { running } = this.quarantine;
    const culprit = this.#current ?? (this.isCycleFull ? requests[0] : undefined);
    this.#requests = [];
    this.#current = undefined;
    const awaitsRepair = error instanceof RepairPending;
    if (requests.length === 0 && running === undefined && !awaitsRepair) this.#emptyFailures += 1;
    if (isStorageFault(error) || this.#emptyFailures >= EMPTY_FAILURES_MAX) {
      for (const request of requests) request.refuse(nodeFailed(error));
      throw error;
    }
    if (running !== undefined) {
      this.quarantine.add(running, 1, awaitsRepair);
      this.#report({ site: 'background', work: describeWork(running), error });
    } else if (culprit !== undefined) {
      this.#aloneCount = 0;
      this.quarantine.add(pathOf(culprit), CALLER_PATH_LENGTH, awaitsRepair);
      this.#fail(culprit, error);
    } else {
      this.#aloneCount = requests.length;
      this.#report({ site: 'background', work: 'planning cycle', error });
    }
    return requests;
  }

  #fail(request: Request, error: unknown): void {
    if (request.state !== 'finished')
      request.fail(error instanceof RepairPending ? error : internalError());
    this.#report({ site: 'command', work: request.command.kind, error });
  }
}

function pathOf({ command, caller = '' }: Request): WorkPath {
  try {
    const queue = namedQueuesOf(command)?.[0] ?? '';
    return [command.kind, caller, queue, `request ${fingerprintOf(command).toString(16)}`];
  } catch {
    // The command is malformed, which planning it has reported or will report.
    return [command.kind, caller, '', 'malformed request'];
  }
}

/** A hash that recognises a repeated request. A miss is harmless: the next failure sets the queue aside. */
function fingerprintOf(value: unknown): number {
  if (ArrayBuffer.isView(value)) {
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    return hash32(FINGERPRINT_KEY, bytes, 0, bytes.length);
  }
  if (typeof value !== 'object' || value === null) return fingerprintOf(encodeUtf8(String(value)));
  let hash = 0;
  for (const [name, field] of Object.entries(value)) {
    if (field !== undefined && !GENERATED.has(name))
      hash = (Math.imul(hash, 31) + fingerprintOf(field)) >>> 0;
  }
  return hash;
}
