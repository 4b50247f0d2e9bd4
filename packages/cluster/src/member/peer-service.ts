// Serves the calls of other members. A node that is not the leader rejects leader-only calls at
// once, and the caller then looks for the leader again.

import { CodecError } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { RaftStatus } from '@queen-ts/raft';
import type { WriteCommand } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { internalError, notLeading, outcomeUnknown } from '../broker/refusals.ts';
import { claimOf } from '../broker/request.ts';
import type { EphemeralService } from '../ephemeral/ephemeral-service.ts';
import { SNAPSHOT_REQUEST_KIND } from '../log-upkeep/snapshot-calls.ts';
import { POP_RESPONSE_US } from '../planning/deadlines.ts';
import type { MemberReports } from '../telemetry/member-reports.ts';
import {
  CALL,
  decodeCall,
  encodeResponse,
  encodeError,
  RESPONSE_MARGIN_US,
} from '../transport/calls/peer-calls.ts';
import type {
  DigestCall,
  DiskCall,
  HistoryCall,
  MembersCall,
  PayloadCall,
  PopCall,
  SubmitCall,
  TransferCall,
  ViewCall,
} from '../transport/calls/peer-calls.ts';
import type { PeerRequest } from '../transport/transport.ts';
import type { ClusterAdmin } from './cluster-admin.ts';
import { digestFor } from './digest-check.ts';
import type { DiskReports } from './disk-reports.ts';
import { forwardCallOf } from './forward-counters.ts';
import type { ForwardCounters } from './forward-counters.ts';
import { openValue, sealValue } from './sealed-calls.ts';
import type { Sealed } from './sealed-calls.ts';

/** How long past its deadline a caller waits. Pops get longer, because they may respond late. */
export function responseMarginUs(kind: number): number {
  return kind === CALL.POP ? POP_RESPONSE_US + RESPONSE_MARGIN_US : RESPONSE_MARGIN_US;
}

/** The most payload bytes in one response. */
const PAYLOAD_BYTES_MAX = 100 * 1024 * 1024;

/** A call of the message store, with what its member adds. */
interface SegmentsCall {
  readonly isMirror?: true;
}

/** Dependencies of a {@link PeerService}. */
export interface PeerServiceParts {
  readonly local: NodeBroker;
  /** Undefined when the node has no disk gate. */
  readonly disks: Pick<DiskReports, 'heard'> | undefined;
  readonly ephemeral: Pick<EphemeralService, 'respond'>;
  /** The default target of a leadership transfer; 0 if there is none. */
  readonly successor: () => RaftStatus['leaderId'];
  /** Changes the membership, if this node leads. */
  readonly change: ClusterAdmin['changeHere'];
  /** Returns this node's view of the cluster. */
  readonly nodeView: (call: ViewCall) => Promise<unknown>;
  /** Describes this node's log for a history check. */
  readonly history: (call: HistoryCall) => unknown;
  readonly counters: ForwardCounters;
  readonly reports: Pick<MemberReports, 'serve'>;
}

/** Serves the requests of other members. */
export class PeerService {
  readonly #parts: PeerServiceParts;

  constructor(parts: PeerServiceParts) {
    this.#parts = parts;
  }

  /** Serves one request. A BrokerError is encoded into the response instead of being thrown. */
  async respond(request: PeerRequest): Promise<Uint8Array> {
    // Snapshot calls have their own wire format.
    if (request.kind === SNAPSHOT_REQUEST_KIND) {
      return this.#parts.local.receiveSnapshot(request.from, request.bytes);
    }
    if (forwardCallOf(request.kind) !== undefined) this.#parts.counters.servedTotal += 1;
    try {
      const value = await this.#serve(request);
      const index = this.#parts.local.raftStatus.commitIndex;
      return encodeResponse({ index, value });
    } catch (error) {
      if (error instanceof BrokerError) return encodeError(error);
      if (error instanceof CodecError) throw error;
      // A stopping node closes its log before its transport. The caller treats this like a lost connection.
      if ((error as { readonly code?: unknown }).code === 'STORE_CLOSED') throw error;
      // A failure of the call itself would make the caller send it again.
      this.#parts.local.report({ site: 'request', work: `peer call ${request.kind}`, error });
      return encodeError(internalError());
    }
  }

  #serve(request: PeerRequest): Promise<unknown> {
    const { local } = this.#parts;
    const deadlineUs = request.deadlineUs - responseMarginUs(request.kind);
    switch (request.kind) {
      case CALL.SUBMIT:
        return this.#submit(decodeCall<SubmitCall | Sealed>(request), deadlineUs);
      case CALL.POP:
        return this.#pop(decodeCall<PopCall>(request), request, deadlineUs);
      case CALL.READ_INDEX:
        return local.confirmedIndex(deadlineUs);
      case CALL.PAYLOADS:
        return this.#payloads(decodeCall<PayloadCall>(request));
      case CALL.CHANGE_MEMBERS:
        return this.#parts.change(decodeCall<MembersCall>(request).change, deadlineUs);
      case CALL.TRANSFER:
        return this.#transfer(decodeCall<TransferCall>(request), deadlineUs);
      case CALL.DISK:
        this.#parts.disks?.heard(request.from, decodeCall<DiskCall>(request));
        return Promise.resolve(undefined);
      case CALL.LONG_STEP:
        local.expectLongStep?.();
        return Promise.resolve(undefined);
      case CALL.EPHEMERAL:
        return this.#parts.ephemeral.respond(request);
      case CALL.DIGEST:
        return digestFor(local, decodeCall<DigestCall>(request), deadlineUs);
      case CALL.HISTORY:
        return Promise.resolve(this.#parts.history(decodeCall<HistoryCall>(request)));
      case CALL.SEGMENTS:
        return this.#segments(decodeCall<SegmentsCall>(request));
      case CALL.REPORT:
        return this.#parts.reports.serve(decodeCall<object>(request));
      case CALL.NODE_VIEW:
        return this.#parts.nodeView(decodeCall<ViewCall>(request));
      default:
        throw new CodecError(`a call of unknown kind ${request.kind}`);
    }
  }

  /** A mirror may have entries beyond the fork of a promotion, with other bytes at the same addresses. */
  #segments(call: SegmentsCall): Promise<unknown> {
    const { local } = this.#parts;
    const isSameHistory = (call.isMirror === true) === (local.isMirror === true);
    return isSameHistory ? local.log.messages!.serve(call) : Promise.resolve('later');
  }

  #submit(call: SubmitCall | Sealed, deadlineUs: number): Promise<unknown> {
    const { local } = this.#parts;
    if (!local.isLeader) throw notLeading();
    if ('sealed' in call) {
      const outcome = this.#submit(openValue(local, call) as SubmitCall, deadlineUs);
      return outcome.then((it) => sealValue(local, it));
    }
    const { command, requestId } = call;
    if (command.kind === 'release') {
      local.release(command.leaseId);
      return Promise.resolve(undefined);
    }
    if (command.kind === 'pop') throw new CodecError('a pop cannot be submitted as a write');
    return local.submit(command satisfies WriteCommand, { deadlineUs, requestId });
  }

  async #pop(
    { command, wait, requestId }: PopCall,
    { signal }: PeerRequest,
    deadlineUs: number,
  ): Promise<unknown> {
    const { local } = this.#parts;
    if (!local.isLeader) throw notLeading();
    const outcome = await local.pop(command, { deadlineUs, wait, requestId, signal });
    const leaseId = claimOf(outcome);
    // The caller may have cancelled after the claim, when no listener was on the signal.
    if (signal.aborted && leaseId !== undefined) local.release(leaseId);
    return outcome;
  }

  async #payloads(call: PayloadCall): Promise<Uint8Array[]> {
    const { local } = this.#parts;
    const bytes = call.ranges.reduce((sum, { from, to }) => sum + to - from, 0);
    if (bytes > PAYLOAD_BYTES_MAX) throw new CodecError(`${bytes} bytes of payload asked for`);
    const ranges = call.ranges.map(({ index, from, to, stream }) => ({
      index,
      from,
      toExclusive: to,
      stream,
    }));
    await local.log.messages?.load(ranges);
    return ranges.map((range) => local.payloads.payload(range));
  }

  async #transfer({ to }: TransferCall, deadlineUs: number): Promise<unknown> {
    const { local, successor } = this.#parts;
    if (!local.isLeader) throw notLeading();
    const target = to === 0 ? successor() : (to as RaftStatus['leaderId']);
    if (target === 0) return { ok: false, refusal: 'notVoter' };
    const result = await local.transferLeadership(target, deadlineUs);
    if (!result.ok) return result;
    if (local.isLeader) throw outcomeUnknown('this node became the leader again');
    return result;
  }
}
