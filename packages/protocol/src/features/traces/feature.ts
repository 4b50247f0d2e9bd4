// Message traces: the command that records an event, and its effects.

import type { Id128 } from '../../commands/ids.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Limits of one event. Sizes are bytes of UTF-8. */
export const TRACE_LIMITS = { textBytes: 511, names: 32, dataBytes: 65_536 } as const;

/** Seven days. */
export const TRACE_RETENTION_SECONDS_DEFAULT = 604_800;

/** What a client says about a message. */
export interface TraceEvent {
  readonly traceId: string;
  readonly transactionId: string;
  /** Distinct, well-formed, and without NUL. */
  readonly names: readonly string[];
  readonly eventType: string;
  /** JSON text. */
  readonly data: string;
  readonly messageId: string | null;
  readonly consumerGroup: string | null;
  readonly worker: string | null;
}

/** Records one event. */
export interface TraceCommand {
  readonly kind: 'trace';
  /** The number of the message's partition; undefined when the event names none. */
  readonly partition: number | undefined;
  /** Without a `traceId`, the event gets {@link mintedId}. */
  readonly event: Omit<TraceEvent, 'traceId'> & { readonly traceId: string | undefined };
  readonly mintedId: Id128;
  readonly retentionSeconds: number;
}

// An absent id means that the caller has no such partition.
const TRACE_OUTCOME = storedRecord('trace', { traceId: field.optional(field.text) });

const TRACE: FeatureCommandTraits<TraceCommand, RecordOf<typeof TRACE_OUTCOME>> = {
  kind: 'trace',
  outcome: TRACE_OUTCOME,
  priority: 'store',
  growsDisk: true,
  // The planner resolves the partition in the caller's scope.
  namedQueues: () => [],
  payloadBytes: ({ event }) => event.data.length,
};

export const TRACES = {
  commands: [TRACE],
  effects: [
    storedRecord('traceAdd', { tenant: field.text, event: field.text, expiresUs: field.uint }),
    storedRecord('traceRemove', { key: field.bytes }),
    // Only checkpoints have these two: the sequence number of the last event, and one page of rows.
    storedRecord('traceSequence', { sequence: field.uint }),
    storedRecord('traceRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
