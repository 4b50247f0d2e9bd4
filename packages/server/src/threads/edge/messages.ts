// What the core thread and a worker send each other. Both run the same build, so nothing here has a version.

import type { RingMemory } from '@queen-ts/base';
import type { TlsCredentials, WriteCommand } from '@queen-ts/cluster';
import type {
  ClockStep,
  ErrorCode,
  Id128,
  PopCommand,
  ReceiptKey,
  RequestId,
} from '@queen-ts/protocol';
import type { Config } from '../../config/config.ts';
import type { HttpLimits } from '../../http/sockets/http-server.ts';
import type { Rings } from '../rings.ts';
import type { ClaimedBytes } from './claimed-payloads.ts';
import type { LimitMemory } from '../../http/budgets/shared-limits.ts';
import type { ThreadReport } from './thread-counters.ts';
import type { TunnelMessage } from './tunnel.ts';
import type { PageRequest } from '../../http/watch/source.ts';

/** The `workerData` of a worker. */
export interface WorkerSettings {
  readonly config: Config;
  /** Of the node, but with the worker's own share of `overflowMax`. */
  readonly limits: HttpLimits;
  readonly limitMemory: LimitMemory;
  readonly rings: Rings<RingMemory>;
  /** See `RateTable`. Undefined while authentication is off. */
  readonly rateSlots?: Float64Array | undefined;
  /** From 1; the core thread is 0. A replacement takes the number of the dead worker. */
  readonly thread: number;
}

/** The replicated state that a worker's routes look at. */
export interface ClusterFacts {
  readonly hashKey: Uint32Array;
  readonly receiptKeys: readonly ReceiptKey[];
  readonly clockSteps: readonly ClockStep[];
  /** Whether another member leads. It may be stale, which costs only time. */
  readonly isFollower: boolean;
}

/** A BrokerError as plain data. */
export interface CallError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details?: Readonly<Record<string, unknown>> | undefined;
  readonly retryAfterSeconds?: number | undefined;
}

interface Call {
  readonly id: number;
  /** Counted from its arrival at the core thread, so the hand-over does not use up a short timeout. */
  readonly timeoutUs: number;
  readonly requestId?: RequestId | undefined;
}

/** A worker's use of the broker. Each {@link Call} gets one {@link BrokerReply}, also after `cancel`. */
export type BrokerCall =
  | (Call & {
      readonly kind: 'submit';
      readonly command: WriteCommand;
      /** See `RequestOptions.encodedCall`. It is in the ring of calls, and contains the command's body. */
      readonly encodedCall?: Uint8Array;
    })
  | (Call & { readonly kind: 'pop'; readonly command: PopCommand; readonly wait: boolean })
  | (Call & { readonly kind: 'readReceiptKeys' })
  /** The result is the table as JSON, or null if the worker has that one already. */
  | { readonly kind: 'readKeys'; readonly id: number; readonly from: 'node' | 'leader' }
  | {
      readonly kind: 'readPages';
      readonly id: number;
      readonly requests: readonly PageRequest[];
      readonly isOpening: boolean;
    }
  | { readonly kind: 'countWatcher'; readonly key: string; readonly change: 1 | -1 }
  | { readonly kind: 'cancel'; readonly id: number }
  | { readonly kind: 'release'; readonly leaseId: Id128 };

/** The result of a call. */
export type BrokerReply<Bytes = Uint8Array> =
  | {
      readonly kind: 'result';
      readonly id: number;
      readonly value: unknown;
      /** Of a pop that claimed something. */
      readonly payloads?: ClaimedBytes<Bytes>;
    }
  | { readonly kind: 'error'; readonly id: number; readonly error: CallError }
  /** Not the result of a call: a watched partition may have changed. */
  | { readonly kind: 'changed'; readonly key: string };

/** A JWKS that one thread has fetched. The core thread passes it to every worker. */
interface KeySetMessage {
  readonly kind: 'keySet';
  readonly text: string;
}

/** From a worker to the core thread. */
export type ToCore =
  | KeySetMessage
  | BrokerCall
  | TunnelMessage
  | { readonly kind: 'loaded' | 'listening' | 'closed' | 'connectionRefused' }
  | { readonly kind: 'report'; readonly report: ThreadReport; readonly isRequested: boolean }
  | { readonly kind: 'log'; readonly line: string }
  | {
      readonly kind: 'internalError';
      readonly work: string;
      readonly message: string;
      readonly stack: string | undefined;
    };

/** From the core thread to a worker. */
export type ToWorker<Bytes = Uint8Array> =
  | KeySetMessage
  | BrokerReply<Bytes>
  | TunnelMessage
  | { readonly kind: 'credentials'; readonly credentials: TlsCredentials }
  | { readonly kind: 'listen'; readonly host: string; readonly port: number }
  /** The first one means that the node serves. */
  | { readonly kind: 'facts'; readonly facts: ClusterFacts }
  | { readonly kind: 'requestReport' }
  | { readonly kind: 'close'; readonly graceMs: number };
