// What the admin methods for message traces resolve with.

/** One event. The broker repeats most fields in snake case. */
export type TraceRecord = {
  readonly traceId: string;
  readonly partitionId: string | null;
  readonly transactionId: string;
  readonly messageId: string | null;
  readonly consumerGroup: string | null;
  readonly worker: string | null;
  readonly eventType: string;
  readonly names: readonly string[];
  readonly data: unknown;
  readonly createdAt: string;
  readonly queue_name: string | null;
  readonly partition_name: string | null;
};

type Paged = {
  readonly total: number;
  readonly pagination: { readonly limit: number; readonly offset: number };
};

/** A page of events, newest first. `events` repeats `traces`. */
export type TracePage = Paged & {
  readonly traces: readonly TraceRecord[];
  readonly events: readonly TraceRecord[];
};

/** A page of names, in their order. The counts are those of the retained events. */
export type TraceNamePage = Paged & {
  readonly trace_names: readonly {
    readonly trace_name: string;
    readonly trace_count: number;
    readonly message_count: number;
    readonly last_seen: string;
  }[];
};
