// The public types of streams.

import type { Message } from '../../consume/message.ts';
import type { Logger } from '../../core/log.ts';
import type { SubscriptionMode } from '../../input/arguments.ts';

/** Where a value comes from. The window's fields are set after a reducer; times are epoch milliseconds. */
export interface StreamContext {
  readonly partition: string;
  readonly partitionId: string;
  /** The result of `keyBy`, else the partition's id. */
  readonly key: string;
  /** The window's start in ISO 8601. */
  readonly windowKey?: string;
  readonly windowStart?: number;
  /** Exclusive. */
  readonly windowEnd?: number;
}

/** Options of every window. */
export interface WindowOptions<T = unknown> {
  /** Seconds that a window stays open after its end. Default: 0. */
  readonly gracePeriod?: number | undefined;
  /** How often the windows of idle partitions are closed; 0 is never. With `eventTime` it needs `idleTimeout`. */
  readonly idleFlushMs?: number | undefined;
  /** The time of a message: a Date, epoch milliseconds or a date string. Default: when it was pushed. */
  readonly eventTime?: ((message: Message<T>) => Date | number | string) | undefined;
  /** Seconds by which the watermark trails the newest event time. Default: 0. */
  readonly allowedLateness?: number | undefined;
  /** What happens to an event whose window has closed. Default: `drop`. */
  readonly onLate?: 'drop' | 'include' | undefined;
  /** An event more seconds than this after its push is reported, and does not move the watermark. Default: 3,600. */
  readonly maxFuture?: number | undefined;
  /** Seconds without events after which the watermark follows the passing of time. Default: never. */
  readonly idleTimeout?: number | undefined;
}

/** A field of `aggregate()`: a function, whose name selects the operator, or one such as `{ max: fn }`. */
export type AggregateField<Value> =
  | ((value: Value) => unknown)
  | { readonly [Operator in 'count' | 'sum' | 'min' | 'max' | 'avg']?: (value: Value) => unknown };

/** The result of `aggregate()`. `min`, `max` and `avg` are null for a window without numbers. */
export type Aggregates<Fields> = {
  -readonly [Name in keyof Fields]: (
    Fields[Name] extends (value: never) => unknown ? Name : keyof Fields[Name]
  ) extends 'min' | 'max' | 'avg'
    ? number | null
    : number;
};

/** What a gate decides with. */
export interface GateContext<State = Record<string, unknown>> extends StreamContext {
  /** Of this key; empty at first. Changes are saved only if the message is allowed. */
  state: State;
  /** The broker's clock when the batch was started, in epoch milliseconds. */
  readonly streamTimeMs: number;
}

/** A gate's decision. */
export type GateVerdict = boolean | { readonly allow: boolean };

/** Decides whether a value may pass now. */
export type Gate<Value, State = Record<string, unknown>> = (
  value: Value,
  context: GateContext<State>,
) => GateVerdict | Promise<GateVerdict>;

/** Options of `to()`. */
export interface SinkOptions<Value> {
  /** Default: the partition of the sink's builder, else one named like the source's. */
  readonly partition?: string | ((value: Value) => string | number) | undefined;
  /** Accepted for programs written for Queen MQ. This broker has no links: a result is always a copy. */
  readonly link?: boolean | undefined;
}

/** Where an error happened. */
export interface StreamErrorContext {
  readonly queryId: string;
  readonly phase: 'pop' | 'cycle' | 'flush';
  readonly partitionId?: string;
}

/** Options of `run()`. */
export interface StreamRunOptions {
  /** The name under which the broker keeps the state. All runners of a query use the same. */
  readonly queryId: string;
  /** Default: the URLs of the source's client. */
  readonly url?: string | undefined;
  /** Default: the token of the source's client. */
  readonly bearerToken?: string | null | undefined;
  /** Most messages of one pop. Default: 200. */
  readonly batchSize?: number | undefined;
  /** Most partitions of one pop. They are processed concurrently. Default: `batchSize`, or 4 with `foreach`. */
  readonly maxPartitions?: number | undefined;
  /** How long an empty pop waits. Default: 1,000. */
  readonly maxWaitMillis?: number | undefined;
  readonly subscriptionMode?: SubscriptionMode | undefined;
  readonly subscriptionFrom?: string | Date | undefined;
  readonly conflation?: boolean | undefined;
  /** False gives integers beyond 2^53 in payloads to the functions as rounded numbers, and not as `bigint`. */
  readonly bigInts?: boolean | undefined;
  /** Discards the state if the steps have changed. Without it, such a start is refused. */
  readonly reset?: boolean | undefined;
  /** Default: `streams.<queryId>`. */
  readonly consumerGroup?: string | undefined;
  /** Gets every error of the running stream. Without it they are logged. */
  readonly onError?: ((error: unknown, context: StreamErrorContext) => unknown) | undefined;
  readonly abortSignal?: AbortSignal | undefined;
  readonly logger?: Logger | undefined;
}

/** What one runner has committed. Times are epoch milliseconds of the local clock. */
export interface StreamMetrics {
  cyclesTotal: number;
  flushCyclesTotal: number;
  messagesTotal: number;
  pushItemsTotal: number;
  stateOpsTotal: number;
  lateEventsTotal: number;
  errorsTotal: number;
  lastCycleAt: number | null;
  lastFlushAt: number | null;
  lastError: string | null;
  queryId: string;
  serverQueryId: string;
}

/** A running stream. */
export interface StreamHandle extends AsyncDisposable {
  /** Resolves when the cycles in progress have ended. Open windows stay in the broker. */
  stop(): Promise<void>;
  metrics(): StreamMetrics;
}
