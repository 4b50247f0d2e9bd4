// What the port counts. The server exports these as metrics. Labels are fixed, never taken from a request.

/** Why the port closed a connection. */
export type CloseReason =
  | 'bad_frame'
  | 'unsupported_api'
  | 'too_large'
  | 'too_many'
  | 'login'
  | 'token_expired'
  | 'tls'
  | 'slow'
  | 'idle'
  | 'request_failed';

/** Totals since the start of the process. */
export class Counters {
  /** By API name. */
  readonly requests = new Map<string, number>();
  /** Requests that failed as a whole, by API name. */
  readonly refusals = new Map<string, number>();
  readonly closes = new Map<CloseReason, number>();
  /** Produced batches by result, and the records of those that were stored. */
  readonly batches = new Map<string, number>();
  producedRecords = 0;
  receivedBytes = 0;
  sentBytes = 0;
  fetchedRecords = 0;
}

/** Adds one to a labelled count. */
export function count<Label>(counts: Map<Label, number>, label: Label): void {
  counts.set(label, (counts.get(label) ?? 0) + 1);
}
