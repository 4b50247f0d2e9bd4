// Admits commands to the planner's queue, or refuses them: the node is stopping, the disk is full or
// the queue is.

import { growsDisk } from '@queen-ts/protocol';
import type { Id128, Outcome, PopCommand } from '@queen-ts/protocol';
import type { RaftNode } from '@queen-ts/raft';
import type { PopOptions, RequestOptions, WriteCommand } from '../broker/broker.ts';
import {
  clientLeft,
  nodeFailed,
  nodeStopping,
  onStandby,
  queueFull,
  storageFull,
} from '../broker/refusals.ts';
import { PopRequest, Request } from '../broker/request.ts';
import type { PlanLoop } from '../planning/plan-loop.ts';
import { PopRetries } from '../planning/pop-retries.ts';
import type { ReplicaView } from '../replication/replica.ts';
import type { DiskGate } from './disk-gate.ts';
import type { Lifecycle } from './lifecycle.ts';

/** Dependencies of an {@link Admission}. */
export interface AdmissionParts {
  readonly raft: Pick<RaftNode, 'isMirror'>;
  readonly lifecycle: Lifecycle;
  readonly plans: PlanLoop;
  readonly replica: ReplicaView;
  readonly diskGate?: DiskGate | undefined;
}

/** Implements the methods of `Broker` with the same names. */
export class Admission {
  readonly #parts: AdmissionParts;
  readonly #retries = new PopRetries({
    unpark: (pop) => this.#parts.plans.parkedPopFinished(pop),
    release: (leaseId) => this.release(leaseId),
  });
  #ticket = 0;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
  }

  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    const request = new Request(command, options.deadlineUs, options.requestId);
    this.#enqueue(request);
    return request.outcome;
  }

  pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    this.#ticket += 1;
    const { deadlineUs, wait, signal, requestId: id } = options;
    const pop = new PopRequest(command, { deadlineUs, wait, ticket: this.#ticket, id });
    if (signal.aborted) {
      pop.fail(clientLeft());
      return pop.outcome;
    }
    signal.addEventListener('abort', () => this.#abandon(pop), { once: true });
    if (this.#retries.admit(pop)) this.#enqueue(pop);
    return pop.outcome;
  }

  release(leaseId: Id128): void {
    if (!this.#parts.lifecycle.isAccepting) return;
    const request = new Request({ kind: 'release', leaseId }, Infinity);
    // A rejection is harmless: the lease then simply expires.
    request.outcome.catch(() => {});
    this.#enqueue(request);
  }

  /** Ends a pop whose client is gone: it claims nothing more, and its long-poll slot is freed. */
  #abandon(pop: PopRequest): void {
    if (pop.state === 'finished') return;
    const isParked = pop.state === 'parked';
    pop.fail(clientLeft());
    if (isParked) this.#parts.plans.parkedPopFinished(pop);
  }

  #enqueue(request: Request): void {
    const { lifecycle, plans } = this.#parts;
    if (lifecycle.failure !== undefined) request.fail(nodeFailed(lifecycle.failure));
    else if (lifecycle.isStopping) request.fail(nodeStopping());
    else if (this.#parts.raft.isMirror) request.fail(onStandby());
    else if (this.#isRefusedGrowth(request)) request.fail(storageFull());
    else if (!plans.offer(request)) request.fail(queueFull());
    // Otherwise the loop runs when the disk write ends.
    else if (!plans.waitsForDisk) lifecycle.deferPump();
  }

  /** A retry of a write from before the disk filled up adds no data, and must get its response. */
  #isRefusedGrowth({ command, id }: Request): boolean {
    if (this.#parts.diskGate?.isClosed !== true || !growsDisk(command)) return false;
    return id === undefined || !this.#parts.replica.engine.remembers(id);
  }
}
